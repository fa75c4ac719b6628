import { listedName, PathPattern } from "@ringtide/common";
import type { ParserMethod } from "chevrotain";
import type { PathText, Statement } from "../ast/ast.ts";
import { splitByTags } from "../checks/tag-conditions.ts";
import { placeBetween, placeOf } from "./operand.ts";
import { SearchRules } from "./search-rules.ts";
import { Equal, K, refuse } from "./tokens.ts";

/** Grammar rules for SHOW and COUNT. */
export class ShowRules extends SearchRules {
  protected readonly show: ParserMethod<[], Statement> = this.RULE("show", () => {
    this.CONSUME(K.SHOW);
    return this.OR([
      { ALT: () => this.SUBRULE(this.showStorageGroups) },
      { ALT: () => this.SUBRULE(this.showTimeseries) },
      { ALT: () => this.SUBRULE(this.showDevices) },
      { ALT: () => this.SUBRULE(this.showTags) },
      { ALT: () => this.SUBRULE(this.showColumns) },
      { ALT: () => this.SUBRULE(this.showExtensions) },
      { ALT: () => this.SUBRULE(this.showChildren) },
      { ALT: () => this.SUBRULE(this.showOfCluster) },
      { ALT: () => this.SUBRULE(this.showAlerts) },
      { ALT: () => this.SUBRULE(this.showAlertHistory) },
      { ALT: () => this.SUBRULE(this.showTokens) },
      { ALT: () => this.SUBRULE(this.showSubscriptions) },
      {
        ALT: (): Statement => {
          this.CONSUME(K.USAGE);
          return { kind: "showUsage", path: this.SUBRULE2(this.optionalPath) };
        },
      },
      {
        ALT: (): Statement => {
          this.CONSUME(K.ALL);
          this.CONSUME(K.TTL);
          return { kind: "showTtl", paths: undefined };
        },
      },
      {
        ALT: (): Statement => {
          this.CONSUME(K.DELETIONS);
          return { kind: "showDeletions" };
        },
      },
      {
        ALT: (): Statement => {
          this.CONSUME(K.VERSION);
          return { kind: "showVersion" };
        },
      },
      {
        ALT: (): Statement => {
          this.CONSUME(K.DATANODES);
          return { kind: "showDataNodes" };
        },
      },
      {
        ALT: (): Statement => {
          this.CONSUME1(K.TTL);
          this.CONSUME(K.ON);
          return { kind: "showTtl", paths: this.SUBRULE(this.pathsFromRoot) };
        },
      },
    ]);
  });

  private readonly showStorageGroups: ParserMethod<[], Statement> = this.RULE("showStorageGroups", (): Statement => {
    const word = this.LA(1);
    this.OR([{ ALT: () => this.SUBRULE(this.storageGroup) }, { ALT: () => this.CONSUME(K.DATABASES) }]);
    const more = this.OPTION(() =>
      this.OR1([{ ALT: () => this.CONSUME(K.DETAILS) }, { ALT: () => this.CONSUME(K.SETTINGS) }]),
    );
    const column = word.tokenType === K.DATABASES ? "Database" : "storage group";
    return {
      kind: "showStorageGroup",
      path: this.SUBRULE(this.optionalPath),
      column,
      ...(more && (more.tokenType === K.DETAILS ? { hasDetails: true } : { hasSettings: true })),
    };
  });

  private readonly showTimeseries: ParserMethod<[], Statement> = this.RULE("showTimeseries", (): Statement => {
    const latest = this.OPTION(() => this.CONSUME(K.LATEST));
    this.CONSUME(K.TIMESERIES);
    const details = this.OPTION1(() => this.CONSUME(K.DETAILS));
    const path = this.SUBRULE(this.optionalPath);
    const where = this.OPTION2(() => this.SUBRULE(this.seriesSearch));
    return {
      kind: "showTimeseries",
      path,
      ...(latest && { isLatestFirst: true }),
      ...(details && { isDetailed: true }),
      ...(where && { where }),
      ...this.SUBRULE(this.part),
    };
  });

  private readonly showChildren: ParserMethod<[], Statement> = this.RULE("showChildren", (): Statement => {
    this.CONSUME(K.CHILD);
    const what = this.OR([K.PATHS, K.NODES, K.TIMESERIES].map((word) => ({ ALT: () => this.CONSUME(word) })));
    const path = this.SUBRULE(this.optionalPath);
    const part = this.SUBRULE(this.part);
    return this.ACTION((): Statement => {
      if (what.tokenType === K.TIMESERIES) {
        const children = { text: `${path?.text ?? "root"}.*`, place: path?.place ?? placeOf(what) };
        return { kind: "showTimeseries", path: children, hasFixedDepth: true, ...part };
      }
      const kind = what.tokenType === K.NODES ? "showChildNodes" : "showChildPaths";
      return { kind, path, ...((part.limit !== undefined || part.offset > 0) && part) };
    });
  });

  private readonly showDevices: ParserMethod<[], Statement> = this.RULE("showDevices", (): Statement => {
    this.CONSUME(K.DEVICES);
    const details = this.OPTION1(() => this.CONSUME(K.DETAILS));
    const path = this.SUBRULE(this.optionalPath);
    const groupColumn = this.OPTION(() => {
      this.CONSUME(K.WITH);
      return this.OR([
        {
          ALT: () => {
            this.CONSUME(K.DATABASE);
            return "Database" as const;
          },
        },
        {
          ALT: () => {
            this.SUBRULE(this.storageGroup);
            return "storage group" as const;
          },
        },
      ]);
    });
    const where = this.OPTION2(() => this.SUBRULE(this.deviceSearch));
    return {
      kind: "showDevices",
      path,
      ...(details && { isDetailed: true }),
      ...(groupColumn && { groupColumn }),
      ...(where && { where }),
      ...this.SUBRULE(this.part),
    };
  });

  private readonly showTags: ParserMethod<[], Statement> = this.RULE("showTags", (): Statement => {
    this.CONSUME(K.TAG);
    const listed = this.OR([
      {
        ALT: () => {
          this.CONSUME(K.KEYS);
          return { path: this.SUBRULE(this.optionalPath), key: undefined };
        },
      },
      {
        ALT: () => {
          this.CONSUME(K.VALUES);
          const path = this.SUBRULE1(this.optionalPath);
          this.CONSUME(K.WITH);
          this.CONSUME(K.KEY);
          this.CONSUME(Equal);
          return { path, key: this.SUBRULE(this.tagText) };
        },
      },
    ]);
    const tagCondition = this.OPTION(() => {
      const first = this.CONSUME(K.WHERE);
      const written = this.SUBRULE(this.conditionWithTags);
      return this.ACTION(() => {
        const condition = splitByTags(written, "SHOW TAG can only filter by tags: write TAGS(key) = value");
        if (condition.where === undefined) return condition.tagCondition;
        return refuse(placeBetween(first, this.LA(0)), "SHOW TAG can only filter by tags: write TAGS(key) = value");
      });
    });
    return { kind: "showTags", ...listed, ...(tagCondition && { tagCondition }), ...this.SUBRULE(this.part) };
  });

  private readonly showColumns: ParserMethod<[], Statement> = this.RULE("showColumns", (): Statement => {
    this.CONSUME(K.MEASUREMENT);
    this.CONSUME(K.COLUMNS);
    const path = this.SUBRULE(this.optionalPath);
    const limit = this.OPTION(() => {
      this.CONSUME(K.SLIMIT);
      return this.SUBRULE(this.count, { ARGS: ["SLIMIT", 1] });
    });
    return this.ACTION((): Statement => {
      const { isExact, exactPrefix: nodes } = new PathPattern(path?.text ?? "root");
      if (path !== undefined && (!isExact || nodes.length > 3))
        refuse(path.place, "the path must be a database or a measurement without wildcards, such as root.plant.pumps");
      const measurements = nodes[2] === undefined ? undefined : [listedName(nodes[2])];
      return { kind: "summary", of: "columns", databases: [nodes.slice(0, 2).join(".")], measurements, limit };
    });
  });

  /** LIMIT and OFFSET of a list. */
  private readonly part: ParserMethod<[], { readonly limit: number | undefined; readonly offset: number }> = this.RULE(
    "part",
    () => {
      const limit = this.OPTION(() => this.SUBRULE(this.limit));
      const offset = this.OPTION1(() => this.SUBRULE(this.offset));
      return { limit: limit?.count, offset: offset?.count ?? 0 };
    },
  );

  private readonly optionalPath: ParserMethod<[], PathText | undefined> = this.RULE("optionalPath", () =>
    this.OPTION(() => this.SUBRULE(this.pathFromRoot)),
  );

  protected readonly countSome: ParserMethod<[], Statement> = this.RULE("countSome", () => {
    this.CONSUME(K.COUNT);
    return this.OR([
      { ALT: () => this.SUBRULE(this.countTimeseries) },
      {
        ALT: (): Statement => {
          this.CONSUME(K.NODES);
          const path = this.SUBRULE(this.optionalPath);
          return { kind: "countNodes", path, level: this.SUBRULE(this.level) };
        },
      },
      {
        ALT: (): Statement => {
          this.CONSUME(K.DEVICES);
          const path = this.SUBRULE1(this.optionalPath);
          const where = this.OPTION(() => this.SUBRULE(this.deviceSearch));
          return { kind: "countDevices", path, ...(where && { where }) };
        },
      },
      {
        ALT: (): Statement => {
          this.OR1([{ ALT: () => this.SUBRULE(this.storageGroup) }, { ALT: () => this.CONSUME(K.DATABASES) }]);
          return { kind: "countStorageGroups", path: this.SUBRULE2(this.optionalPath) };
        },
      },
    ]);
  });

  private readonly countTimeseries: ParserMethod<[], Statement> = this.RULE("countTimeseries", (): Statement => {
    this.CONSUME(K.TIMESERIES);
    const path = this.SUBRULE(this.optionalPath);
    const where = this.OPTION1(() => this.SUBRULE(this.seriesSearch));
    const level = this.OPTION(() => {
      this.CONSUME(K.GROUP);
      this.CONSUME(K.BY);
      return this.SUBRULE(this.level);
    });
    return { kind: "countTimeseries", path, ...(where && { where }), level };
  });
}
