import type { ParserMethod, TokenType } from "chevrotain";
import type { Statement } from "../ast/ast.ts";
import { exactPathOf, placeOf, unquote } from "./operand.ts";
import { SeriesRules } from "./series-rules.ts";
import { Comma, DoubleQuoted, Equal, K, RootPath, refuse, SingleQuoted } from "./tokens.ts";

/** Grammar rules for the maintenance statements. */
export class MaintenanceRules extends SeriesRules {
  protected readonly flush: ParserMethod<[], Statement> = this.RULE("flush", (): Statement => {
    const storageGroups: string[] = [];
    this.CONSUME(K.FLUSH);
    this.OPTION(() =>
      this.AT_LEAST_ONE_SEP({
        SEP: Comma,
        DEF: () => {
          const path = this.CONSUME(RootPath);
          this.ACTION(() => storageGroups.push(exactPathOf(path, "database")));
        },
      }),
    );
    // In IoTDB, TRUE and FALSE select sequence or unsequence data. Ringtide has no such distinction.
    this.OPTION1(() => this.OR([{ ALT: () => this.CONSUME(K.TRUE) }, { ALT: () => this.CONSUME(K.FALSE) }]));
    this.SUBRULE(this.onNodes);
    return { kind: "flush", storageGroups };
  });

  protected readonly merge: ParserMethod<[], Statement> = this.RULE("merge", (): Statement => {
    const all = this.OPTION(() => this.CONSUME(K.FULL)) !== undefined;
    this.CONSUME(K.MERGE);
    this.SUBRULE(this.onNodes);
    return { kind: "merge", all };
  });

  protected readonly clearCache: ParserMethod<[], Statement> = this.RULE("clearCache", (): Statement => {
    this.CONSUME(K.CLEAR);
    // Ringtide has only one kind of cache, so the qualifier is ignored.
    this.OPTION(() =>
      this.OR([
        { ALT: () => this.CONSUME(K.SCHEMA) },
        { ALT: () => this.CONSUME(K.QUERY) },
        { ALT: () => this.CONSUME(K.ALL) },
      ]),
    );
    this.CONSUME(K.CACHE);
    this.SUBRULE(this.onNodes);
    return { kind: "clearCache" };
  });

  protected readonly loadConfiguration: ParserMethod<[], Statement> = this.RULE("loadConfiguration", (): Statement => {
    this.CONSUME(K.LOAD);
    this.CONSUME(K.CONFIGURATION);
    const nodes = this.SUBRULE(this.onNodes);
    return { kind: "loadConfiguration", ...(nodes === K.CLUSTER && { isForAll: true }) };
  });

  protected readonly killQuery: ParserMethod<[], Statement> = this.RULE("killQuery", (): Statement => {
    this.CONSUME(K.KILL);
    return this.OR([
      {
        ALT: (): Statement => {
          this.CONSUME(K.ALL);
          this.CONSUME(K.QUERIES);
          return { kind: "killQueries", id: undefined };
        },
      },
      {
        ALT: (): Statement => {
          this.CONSUME(K.QUERY);
          const id = this.OR1([{ ALT: () => this.CONSUME(SingleQuoted) }, { ALT: () => this.CONSUME(DoubleQuoted) }]);
          return this.ACTION((): Statement => ({ kind: "killQueries", id: unquote(id) }));
        },
      },
      {
        ALT: (): Statement => {
          this.CONSUME1(K.QUERY);
          return { kind: "killQuery", id: this.OPTION(() => this.SUBRULE(this.count, { ARGS: ["KILL QUERY", 1] })) };
        },
      },
    ]);
  });

  protected readonly undoDeletion: ParserMethod<[], Statement> = this.RULE("undoDeletion", (): Statement => {
    const ranges: { readonly first: number; readonly last: number }[] = [];
    this.CONSUME(K.UNDO);
    this.CONSUME(K.DELETION);
    this.AT_LEAST_ONE_SEP({
      SEP: Comma,
      DEF: () => {
        const first = this.SUBRULE(this.count, { ARGS: ["UNDO DELETION", 1] });
        const last = this.OPTION(() => {
          this.CONSUME(K.TO);
          return this.SUBRULE1(this.count, { ARGS: ["TO", first] });
        });
        ranges.push({ first, last: last ?? first });
      },
    });
    const into = this.OPTION1(() => {
      const word = this.CONSUME(K.INTO);
      const path = this.CONSUME(RootPath);
      return this.ACTION(() => {
        if (ranges.length > 1 || ranges.some(({ first, last }) => first < last))
          refuse(placeOf(word), "INTO takes one deletion: use a statement for each, starting with the newest");
        return exactPathOf(path, "database");
      });
    });
    return { kind: "undoDeletion", ranges, into };
  });

  protected readonly purgeDeletions: ParserMethod<[], Statement> = this.RULE("purgeDeletions", (): Statement => {
    this.CONSUME(K.PURGE);
    this.CONSUME(K.DELETIONS);
    return { kind: "purgeDeletions" };
  });

  /** In IoTDB, SETTLE rewrites files without their deleted rows. Here it starts compaction, for all storage groups. */
  protected readonly settle: ParserMethod<[], Statement> = this.RULE("settle", (): Statement => {
    this.CONSUME(K.SETTLE);
    this.SUBRULE(this.pathFromRoot);
    return { kind: "merge", all: false };
  });

  protected readonly exportSchema: ParserMethod<[], Statement> = this.RULE("exportSchema", (): Statement => {
    this.CONSUME(K.EXPORT);
    this.CONSUME(K.SCHEMA);
    const text = this.OR([{ ALT: () => this.CONSUME(SingleQuoted) }, { ALT: () => this.CONSUME(DoubleQuoted) }]);
    return this.ACTION((): Statement => ({ kind: "exportSchema", directory: unquote(text) }));
  });

  /** Follows CREATE. */
  protected readonly schemaSnapshot: ParserMethod<[], Statement> = this.RULE("schemaSnapshot", (): Statement => {
    this.CONSUME(K.SNAPSHOT);
    this.CONSUME(K.FOR);
    this.CONSUME(K.SCHEMA);
    return { kind: "snapshotSchema" };
  });

  /** Follows SET. */
  protected readonly treeModel: ParserMethod<[], Statement> = this.RULE("treeModel", (): Statement => {
    this.CONSUME(K.SQL_DIALECT);
    this.CONSUME(Equal);
    this.CONSUME(K.TREE);
    return { kind: "useTreeModel" };
  });

  protected readonly systemState: ParserMethod<[], Statement> = this.RULE("systemState", (): Statement => {
    this.CONSUME(K.SYSTEM);
    this.CONSUME(K.TO);
    const mode = this.OR([
      { ALT: () => this.CONSUME(K.WRITABLE) },
      { ALT: () => this.CONSUME(K.RUNNING) },
      { ALT: () => this.CONSUME(K.READONLY) },
    ]);
    const isLocal = this.SUBRULE(this.onNodes) === K.LOCAL;
    return { kind: "setMode", isReadOnly: mode.tokenType === K.READONLY, isLocal };
  });

  /** The optional ON LOCAL or ON CLUSTER of IoTDB 1.0 and later. */
  private readonly onNodes: ParserMethod<[], TokenType | undefined> = this.RULE("onNodes", () => {
    const nodes = this.OPTION(() => {
      this.CONSUME(K.ON);
      return this.OR([{ ALT: () => this.CONSUME(K.LOCAL) }, { ALT: () => this.CONSUME(K.CLUSTER) }]);
    });
    return nodes?.tokenType;
  });

  /** SHOW FUNCTIONS, TRIGGERS, CONTINUOUS QUERIES and TEMPLATES. */
  protected readonly showExtensions: ParserMethod<[], Statement> = this.RULE("showExtensions", () =>
    this.OR([
      {
        ALT: (): Statement => {
          this.CONSUME(K.FUNCTIONS);
          return { kind: "showFunctions" };
        },
      },
      {
        ALT: (): Statement => {
          this.CONSUME(K.TRIGGERS);
          return { kind: "showTriggers" };
        },
      },
      {
        ALT: (): Statement => {
          this.OR1([
            { ALT: () => this.CONSUME(K.CQS) },
            {
              ALT: () => {
                this.CONSUME(K.CONTINUOUS);
                return this.CONSUME(K.QUERIES);
              },
            },
          ]);
          return { kind: "showContinuousQueries" };
        },
      },
      {
        ALT: (): Statement => {
          this.OPTION(() => this.OR2([{ ALT: () => this.CONSUME(K.SCHEMA) }, { ALT: () => this.CONSUME(K.DEVICE) }]));
          this.CONSUME(K.TEMPLATES);
          return { kind: "showTemplates" };
        },
      },
    ]),
  );
}
