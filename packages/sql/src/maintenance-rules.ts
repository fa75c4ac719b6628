import type { ParserMethod } from "chevrotain";
import type { Statement } from "./ast.ts";
import { ContinuousRules } from "./continuous-rules.ts";
import { exactPathOf } from "./operand.ts";
import { Comma, K, RootPath } from "./tokens.ts";

/** Rules of the statements that look after a running cluster. */
export class MaintenanceRules extends ContinuousRules {
  protected readonly flush: ParserMethod<[], Statement> = this.RULE("flush", (): Statement => {
    const storageGroups: string[] = [];
    this.CONSUME(K.FLUSH);
    this.OPTION(() =>
      this.AT_LEAST_ONE_SEP({
        SEP: Comma,
        DEF: () => {
          const path = this.CONSUME(RootPath);
          this.ACTION(() => storageGroups.push(exactPathOf(path, "storage group")));
        },
      }),
    );
    // IoTDB's files for rows in the order of their times, or for the others. There is no such difference here.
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
    this.CONSUME(K.CACHE);
    this.SUBRULE(this.onNodes);
    return { kind: "clearCache" };
  });

  protected readonly loadConfiguration: ParserMethod<[], Statement> = this.RULE("loadConfiguration", (): Statement => {
    this.CONSUME(K.LOAD);
    this.CONSUME(K.CONFIGURATION);
    return { kind: "loadConfiguration" };
  });

  protected readonly killQuery: ParserMethod<[], Statement> = this.RULE("killQuery", (): Statement => {
    this.CONSUME(K.KILL);
    this.CONSUME(K.QUERY);
    return { kind: "killQuery", id: this.OPTION(() => this.SUBRULE(this.count, { ARGS: ["KILL QUERY", 1] })) };
  });

  protected readonly systemState: ParserMethod<[], Statement> = this.RULE("systemState", (): Statement => {
    this.CONSUME(K.SYSTEM);
    this.CONSUME(K.TO);
    const mode = this.OR([
      { ALT: () => this.CONSUME(K.WRITABLE) },
      { ALT: () => this.CONSUME(K.RUNNING) },
      { ALT: () => this.CONSUME(K.READONLY) },
    ]);
    const isLocal = this.SUBRULE(this.onNodes);
    return { kind: "setMode", isReadOnly: mode.tokenType === K.READONLY, isLocal };
  });

  /** Releases from 1.0 on may name the nodes that do it. True for ON LOCAL. */
  private readonly onNodes: ParserMethod<[], boolean> = this.RULE("onNodes", () => {
    const nodes = this.OPTION(() => {
      this.CONSUME(K.ON);
      return this.OR([{ ALT: () => this.CONSUME(K.LOCAL) }, { ALT: () => this.CONSUME(K.CLUSTER) }]);
    });
    return nodes?.tokenType === K.LOCAL;
  });

  /** What IoTDB can be extended by. */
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
