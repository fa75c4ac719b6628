import type { IToken, ParserMethod } from "chevrotain";
import type { ParseOptions, Place, Statement } from "../ast/ast.ts";
import { buildInsert, type Row } from "../checks/create.ts";
import { buildDeletion, explainedDeletion } from "../checks/deletions.ts";
import { copyingTags, withoutInto } from "../checks/into.ts";
import { placeBetween } from "./operand.ts";
import { TemplateRules } from "./template-rules.ts";
import { CloseRound, Comma, K, OpenRound, RootPath, Semicolon } from "./tokens.ts";

/**
 * The complete grammar, which adds the top-level statement rules. One instance serves every parse, because it keeps no
 * state between them.
 */
export class Grammar extends TemplateRules {
  constructor(skipValidations?: boolean) {
    super(skipValidations);
    this.performSelfAnalysis();
  }

  readonly statement: ParserMethod<[], Statement> = this.RULE("statement", () => {
    // DEBUG makes IoTDB log details of its reads. Ringtide ignores it.
    this.OPTION1(() => this.CONSUME(K.DEBUG));
    const statement = this.OR([
      {
        ALT: (): Statement => {
          const select = this.SUBRULE(this.select);
          const place = this.OPTION2({
            GATE: () => select.kind === "selectInto",
            DEF: () => this.SUBRULE(this.withTags),
          });
          return this.ACTION(() =>
            place !== undefined && select.kind === "selectInto" ? copyingTags(select, place) : select,
          );
        },
      },
      { ALT: () => this.SUBRULE(this.insert) },
      { ALT: () => this.SUBRULE(this.create) },
      { ALT: () => this.SUBRULE(this.set) },
      { ALT: () => this.SUBRULE(this.unsetTtl) },
      { ALT: () => this.SUBRULE(this.delete) },
      { ALT: () => this.SUBRULE(this.drop) },
      { ALT: () => this.SUBRULE(this.show) },
      { ALT: () => this.SUBRULE(this.countSome) },
      { ALT: () => this.SUBRULE(this.flush) },
      { ALT: () => this.SUBRULE(this.merge) },
      { ALT: () => this.SUBRULE(this.clearCache) },
      { ALT: () => this.SUBRULE(this.loadConfiguration) },
      { ALT: () => this.SUBRULE(this.killQuery) },
      { ALT: () => this.SUBRULE(this.alterUser) },
      // A tag may be named "data", so only the sixth token tells these two apart.
      {
        GATE: () => this.LA(4).tokenType === K.SET && this.LA(6).tokenType === K.TYPE,
        IGNORE_AMBIGUITIES: true,
        ALT: () => this.SUBRULE(this.widenTimeseries),
      },
      { ALT: () => this.SUBRULE(this.alterTimeseries) },
      // ALTER DEVICE TEMPLATE begins with the same two words.
      {
        GATE: () => this.LA(3).tokenType === RootPath,
        IGNORE_AMBIGUITIES: true,
        ALT: () => this.SUBRULE(this.alterDevice),
      },
      { ALT: () => this.SUBRULE(this.alterStorageGroup) },
      { ALT: () => this.SUBRULE(this.alterContinuousQuery) },
      { ALT: () => this.SUBRULE(this.templateStatement) },
      { ALT: () => this.SUBRULE(this.grant) },
      { ALT: () => this.SUBRULE(this.revoke) },
      { ALT: () => this.SUBRULE(this.list) },
      { ALT: () => this.SUBRULE(this.explain) },
      { ALT: () => this.SUBRULE(this.tracing) },
      { ALT: () => this.SUBRULE(this.settle) },
      { ALT: () => this.SUBRULE(this.exportSchema) },
      { ALT: () => this.SUBRULE(this.undoDeletion) },
      { ALT: () => this.SUBRULE(this.purgeDeletions) },
      { ALT: () => this.SUBRULE(this.testAlert) },
      { ALT: () => this.SUBRULE(this.pauseAlert) },
      { ALT: () => this.SUBRULE(this.resumeAlert) },
      { ALT: () => this.SUBRULE(this.reassignOwned) },
      { ALT: () => this.SUBRULE(this.refreshContinuousQuery) },
    ]);
    this.OPTION(() => this.CONSUME(Semicolon));
    return statement;
  });

  private readonly withTags: ParserMethod<[], Place> = this.RULE("withTags", () => {
    const first = this.CONSUME(K.WITH);
    const last = this.CONSUME(K.TAGS);
    return this.ACTION(() => placeBetween(first, last));
  });

  private readonly explain: ParserMethod<[], Statement> = this.RULE("explain", (): Statement => {
    const word = this.CONSUME(K.EXPLAIN);
    const analyze = this.OPTION(() => this.CONSUME(K.ANALYZE));
    this.OPTION1(() => this.CONSUME(K.VERBOSE));
    const inner: Statement = this.OR([
      { ALT: () => this.SUBRULE(this.select) },
      { ALT: () => this.SUBRULE(this.delete) },
      { ALT: () => this.SUBRULE(this.drop) },
    ]);
    return this.ACTION(() =>
      inner.kind === "select" || inner.kind === "selectInto"
        ? { kind: "explain", analyze: analyze !== undefined, select: withoutInto(inner, word) }
        : explainedDeletion(inner, word, analyze),
    );
  });

  private readonly tracing: ParserMethod<[], Statement> = this.RULE("tracing", () => {
    const word = this.CONSUME(K.TRACING);
    return this.OR([
      {
        ALT: (): Statement => {
          this.CONSUME(K.ON);
          return { kind: "setTracing", on: true };
        },
      },
      {
        ALT: (): Statement => {
          this.CONSUME(K.OFF);
          return { kind: "setTracing", on: false };
        },
      },
      {
        ALT: (): Statement => {
          const asked = this.SUBRULE(this.select);
          return this.ACTION(() => {
            const select = withoutInto(asked, word);
            return this.syntax.tracesRows ? { ...select, traces: true } : { kind: "explain", analyze: true, select };
          });
        },
      },
    ]);
  });

  private readonly insert: ParserMethod<[], Statement> = this.RULE("insert", () => {
    const columns: IToken[] = [];
    const rows: Row[] = [];
    this.CONSUME(K.INSERT);
    this.CONSUME(K.INTO);
    const device = this.CONSUME(RootPath);
    this.CONSUME(OpenRound);
    this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => columns.push(this.SUBRULE(this.column)) });
    this.CONSUME(CloseRound);
    const aligned = this.OPTION(() => this.CONSUME(K.ALIGNED));
    this.CONSUME(K.VALUES);
    this.AT_LEAST_ONE_SEP1({ SEP: Comma, DEF: () => rows.push(this.SUBRULE(this.row)) });
    return this.ACTION(() => ({
      ...buildInsert(device, columns, rows, this.options),
      ...(aligned && { isAligned: true }),
    }));
  });

  private readonly row: ParserMethod<[], Row> = this.RULE("row", () => {
    const values: Row["values"][number][] = [];
    const open = this.CONSUME(OpenRound);
    this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => values.push(this.SUBRULE(this.value)) });
    const close = this.CONSUME(CloseRound);
    return this.ACTION(() => ({ values, place: placeBetween(open, close) }));
  });

  private readonly create: ParserMethod<[], Statement> = this.RULE("create", () => {
    this.CONSUME(K.CREATE);
    return this.OR([
      { ALT: () => this.SUBRULE(this.newStorageGroup) },
      { ALT: () => this.SUBRULE(this.newDatabase) },
      { ALT: () => this.SUBRULE(this.newTimeseries) },
      { ALT: () => this.SUBRULE(this.newAlignedTimeseries) },
      { ALT: () => this.SUBRULE(this.newSeriesOfTemplate) },
      { ALT: () => this.SUBRULE(this.newUser) },
      { ALT: () => this.SUBRULE(this.newRole) },
      { ALT: () => this.SUBRULE(this.newToken) },
      { ALT: () => this.SUBRULE(this.schemaSnapshot) },
      { ALT: () => this.SUBRULE(this.newContinuousQuery) },
      { ALT: () => this.SUBRULE(this.createAlert) },
      { ALT: () => this.SUBRULE(this.createSubscription) },
    ]);
  });

  private readonly set: ParserMethod<[], Statement> = this.RULE("set", () => {
    this.CONSUME(K.SET);
    return this.OR([
      { ALT: () => this.SUBRULE(this.newStorageGroup) },
      { ALT: () => this.SUBRULE(this.setTtl) },
      { ALT: () => this.SUBRULE(this.treeModel) },
      { ALT: () => this.SUBRULE(this.systemState) },
    ]);
  });

  private readonly delete: ParserMethod<[], Statement> = this.RULE("delete", () => {
    this.CONSUME(K.DELETE);
    return this.OR([
      { ALT: () => this.SUBRULE(this.oldStorageGroup) },
      { ALT: () => this.SUBRULE(this.oldTimeseries) },
      { ALT: () => this.SUBRULE(this.oldSeriesOfTemplate) },
      { ALT: () => this.SUBRULE(this.deleteData) },
    ]);
  });

  private readonly drop: ParserMethod<[], Statement> = this.RULE("drop", () => {
    this.CONSUME(K.DROP);
    return this.OR([
      { ALT: () => this.SUBRULE(this.oldStorageGroup) },
      { ALT: () => this.SUBRULE(this.oldTimeseries) },
      { ALT: () => this.SUBRULE(this.oldSeriesOfTemplate) },
      { ALT: () => this.SUBRULE(this.oldUser) },
      { ALT: () => this.SUBRULE(this.oldRole) },
      { ALT: () => this.SUBRULE(this.oldToken) },
      { ALT: () => this.SUBRULE(this.oldContinuousQuery) },
      { ALT: () => this.SUBRULE(this.dropAlert) },
      { ALT: () => this.SUBRULE(this.dropSubscription) },
    ]);
  });

  private readonly oldStorageGroup: ParserMethod<[], Statement> = this.RULE("oldStorageGroup", (): Statement => {
    this.OR([{ ALT: () => this.SUBRULE(this.storageGroup) }, { ALT: () => this.CONSUME(K.DATABASE) }]);
    return { kind: "deleteStorageGroup", paths: this.SUBRULE(this.pathsFromRoot) };
  });

  private readonly oldTimeseries: ParserMethod<[], Statement> = this.RULE("oldTimeseries", (): Statement => {
    this.CONSUME(K.TIMESERIES);
    return this.SUBRULE(this.deleted, { ARGS: ["deleteTimeseries"] });
  });

  private readonly deleteData: ParserMethod<[], Statement> = this.RULE("deleteData", () => {
    this.CONSUME(K.FROM);
    return this.SUBRULE(this.deleted, { ARGS: ["deleteData"] });
  });

  private readonly deleted = this.RULE("deleted", (kind: "deleteData" | "deleteTimeseries"): Statement => {
    const paths = this.SUBRULE(this.pathsFromRoot);
    const first = this.LA(2);
    const where = this.OPTION(() => {
      this.CONSUME(K.WHERE);
      return this.SUBRULE(this.conditionWithTags);
    });
    return this.ACTION(() => buildDeletion(kind, paths, where, placeBetween(first, this.LA(0)), this.syntax));
  });

  /** Prepares the parser for the tokens of another statement. */
  begin(tokens: IToken[], options: ParseOptions): void {
    this.input = tokens;
    this.options = options;
    this.restart();
  }
}

let built: Grammar | undefined;

/** Builds the grammar on first use. That takes a tenth of a second, which worker threads and most programs never need. */
export function loadGrammar(): Grammar {
  built ??= new Grammar();
  return built;
}
