import type { ParserMethod, TokenType } from "chevrotain";
import type { Statement } from "../ast/ast.ts";
import { StorageGroupRules } from "./storage-group-rules.ts";
import { Comma, K } from "./tokens.ts";

/** The SHOW statements that consist only of keywords. If one is a prefix of another, the longer must come first. */
const SHOWN: readonly (readonly [words: readonly TokenType[], statement: Statement])[] = [
  [[K.CLUSTER, K.DETAILS], { kind: "showCluster", what: "details" }],
  [[K.CLUSTER], { kind: "showCluster", what: "nodes" }],
  [[K.CLUSTERID], { kind: "showCluster", what: "id" }],
  [[K.CONFIGNODES], { kind: "showCluster", what: "meta group" }],
  [[K.VARIABLES], { kind: "showCluster", what: "variables" }],
  [[K.FLUSH, K.TASK, K.INFO], { kind: "showCluster", what: "closes" }],
  [[K.FLUSH, K.INFO], { kind: "showCluster", what: "closes" }],
  [[K.MERGE, K.INFO], { kind: "showCluster", what: "compactions" }],
  [[K.MERGE], { kind: "showCluster", what: "compactions" }],
  [[K.QUERY, K.RESOURCE], { kind: "showQueryMemory" }],
  [[K.CURRENT_TIMESTAMP], { kind: "showSession", what: "time" }],
  [[K.CURRENT_SQL_DIALECT], { kind: "showSession", what: "model" }],
  [[K.CURRENT_USER], { kind: "showSession", what: "user" }],
  [[K.AVAILABLE, K.URLS], { kind: "showSession", what: "addresses" }],
];
const MAX_WORDS = 3;

/** Grammar rules for the SHOW statements about the cluster, its queries and the session. */
export class ClusterRules extends StorageGroupRules {
  protected readonly showOfCluster: ParserMethod<[], Statement> = this.RULE("showOfCluster", () =>
    this.OR([
      ...SHOWN.map(([words, statement], row) => ({
        ALT: () => {
          // Chevrotain needs a distinct index for each occurrence of a token in a rule.
          for (const [at, word] of words.entries()) this.consume(row * MAX_WORDS + at, word);
          return statement;
        },
      })),
      { ALT: () => this.SUBRULE(this.showLocks) },
      { ALT: () => this.SUBRULE(this.showRegions) },
      { ALT: () => this.SUBRULE(this.showQueries) },
    ]),
  );

  private readonly showLocks: ParserMethod<[], Statement> = this.RULE("showLocks", (): Statement => {
    this.CONSUME(K.LOCK);
    this.CONSUME(K.INFO);
    this.OPTION(() => this.SUBRULE(this.pathFromRoot));
    return { kind: "showCluster", what: "locks" };
  });

  private readonly showRegions: ParserMethod<[], Statement> = this.RULE("showRegions", (): Statement => {
    const nodes: number[] = [];
    const type = this.OPTION(() =>
      this.OR([{ ALT: () => this.CONSUME(K.SCHEMA) }, { ALT: () => this.CONSUME(K.DATA) }]),
    );
    this.CONSUME(K.REGIONS);
    const paths = this.OPTION1(() => {
      this.CONSUME(K.OF);
      this.OR1([{ ALT: () => this.SUBRULE(this.storageGroup) }, { ALT: () => this.CONSUME(K.DATABASE) }]);
      return this.OPTION2(() => this.SUBRULE(this.pathsFromRoot));
    });
    this.OPTION3(() => {
      this.CONSUME(K.ON);
      this.CONSUME(K.NODEID);
      this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => nodes.push(this.SUBRULE(this.count, { ARGS: ["NODEID", 0] })) });
    });
    return { kind: "showRegions", isSchema: type?.tokenType === K.SCHEMA, paths: paths ?? [], nodes };
  });

  private readonly showQueries: ParserMethod<[], Statement> = this.RULE("showQueries", (): Statement => {
    const word = this.OR([
      { ALT: () => this.CONSUME(K.QUERIES) },
      {
        ALT: () => {
          this.CONSUME(K.QUERY);
          return this.CONSUME(K.PROCESSLIST);
        },
      },
    ]);
    const where = this.OPTION(() => {
      this.CONSUME(K.WHERE);
      return this.SUBRULE(this.condition);
    });
    const order = this.OPTION1(() => this.SUBRULE(this.orderBy));
    const before = this.OPTION2(() => this.SUBRULE(this.offset));
    const limit = this.OPTION3(() => this.SUBRULE(this.limit));
    const offset = this.OPTION4({ GATE: () => before === undefined, DEF: () => this.SUBRULE1(this.offset) }) ?? before;
    if (word.tokenType === K.PROCESSLIST && (where ?? order ?? limit ?? offset) === undefined)
      return { kind: "showQueries" };
    const orderBy = order?.kind === "orderBy" ? order.items : [];
    return { kind: "showAllQueries", where, orderBy, limit: limit?.count, offset: offset?.count ?? 0 };
  });
}
