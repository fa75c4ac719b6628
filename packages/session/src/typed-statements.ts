/* Parses the statements that users type. Where a text has several readings, the series that the user may read decide. */

import { type BoundSql, inPolicy, Pacer, PathPattern } from "@ringtide/common";
import { findMatchingPatterns, PlainNames, parseWithCatalog } from "@ringtide/query";
import {
  type AmbiguousNames,
  findNamesInTurns,
  mayHaveAmbiguousNames,
  type ParsedStatement,
  type ParseOptions,
  PreparedSelects,
  parseInTurns,
  type SplitText,
  splitText,
} from "@ringtide/sql";
import type { Guard } from "./access/guard.ts";
import { lists } from "./access/needs.ts";
import type { View } from "./access/view.ts";
import { mayHaveAmbiguousQuotes, namesOrTexts } from "./backquotes.ts";
import type { SessionServiceOptions } from "./options.ts";
import type { Queries } from "./queries.ts";
import type { StatementRequest } from "./requests.ts";
import type { Session } from "./session.ts";
import { hasSeries } from "./templates/search.ts";

/** The parts of a statement's request that also apply to the lookup of its names. */
export type LookupLimits = Pick<StatementRequest, "consistency"> &
  Partial<Pick<StatementRequest, "statementId" | "timeoutMs" | "signal">>;

export class TypedStatements {
  readonly #options: SessionServiceOptions;
  readonly #guard: Guard;
  readonly #queries: Queries;
  readonly #quotesKeywords: boolean;
  readonly #plainNames: PlainNames;
  readonly #prepared = new PreparedSelects();
  /** Numbers the lookups that have no statement id, below the ids of clients. */
  #lastLookupId = 0;

  constructor(options: SessionServiceOptions, guard: Guard, queries: Queries, quotesKeywords: boolean) {
    this.#options = options;
    this.#guard = guard;
    this.#queries = queries;
    this.#quotesKeywords = quotesKeywords;
    this.#plainNames = new PlainNames(options.clock);
  }

  /** Without a request, lookups read at `mid`, so that they fail only if the statement would at any level. */
  parse(session: Session, typed: BoundSql, request: LookupLimits = { consistency: "mid" }): Promise<ParsedStatement> {
    const { sql, bound } = typed;
    const text = mayHaveAmbiguousQuotes(sql)
      ? undefined
      : splitText(`${session.dialect.name} ${session.zone}`, sql, bound);
    const prepared = text && this.#prepared.get(text);
    return prepared === undefined ? this.#parseText(session, typed, text, request) : Promise.resolve(prepared);
  }

  /** Only a statement with one reading is prepared, because the others depend on the user and on the series that exist. */
  async #parseText(
    session: Session,
    typed: BoundSql,
    text: SplitText | undefined,
    request: LookupLimits,
  ): Promise<ParsedStatement> {
    const isAmbiguous = session.dialect.syntax.refusesAmbiguity && mayHaveAmbiguousNames(typed.sql);
    const names = isAmbiguous ? await findNamesInTurns(typed, this.#options) : undefined;
    if (names !== undefined) return await this.#parseWithCatalog(session, typed, names, request);
    if (text === undefined) return await this.#parseQuotes(session, typed);
    return this.#prepared.parse(text, { ...this.#optionsFor(session), bound: typed.bound });
  }

  #optionsFor({ zone, dialect }: Session): ParseOptions {
    const { precision } = this.#options;
    return { precision, zone, syntax: dialect.syntax, quotesKeywords: this.#quotesKeywords, checksTimes: true };
  }

  async #parseWithCatalog(
    session: Session,
    { sql, bound }: BoundSql,
    names: AmbiguousNames,
    request: LookupLimits,
  ): Promise<ParsedStatement> {
    const limits: LookupLimits = names.use === "query" ? request : { ...request, consistency: "strong" };
    return await parseWithCatalog(sql, names, {
      parse: (spaced, seriesInQuotes) =>
        this.#parseQuotes(session, { sql: spaced.text, bound: spaced.moved(bound) }, seriesInQuotes),
      matching: (patterns) => this.#matching(session, sql, patterns, limits),
      plainNames: this.#plainNames,
      user: session.principal.name,
      pacer: new Pacer(this.#options.clock),
    });
  }

  #parseQuotes(
    session: Session,
    { sql, bound }: BoundSql,
    seriesInQuotes?: readonly number[],
  ): Promise<ParsedStatement> {
    const { dialect } = session;
    const options: ParseOptions = { ...this.#optionsFor(session), seriesInQuotes, bound };
    if (!mayHaveAmbiguousQuotes(sql)) return parseInTurns(sql, options, this.#options);
    return namesOrTexts(sql, {
      parse: (resolvesQuotedNames) => {
        const syntax = resolvesQuotedNames ? dialect.syntax : { ...dialect.syntax, resolvesQuotedNames };
        return parseInTurns(sql, { ...options, syntax }, this.#options);
      },
      hasSeries: (patterns) => hasSeries(this.#options, patterns, this.#viewOf(session, patterns)),
    });
  }

  async #matching(
    session: Session,
    sql: string,
    patterns: readonly string[],
    {
      consistency,
      statementId = --this.#lastLookupId,
      timeoutMs = 0,
      signal = new AbortController().signal,
    }: LookupLimits,
  ): Promise<ReadonlySet<string>> {
    const spellings = patterns.map((pattern) => this.#spellingsOf(pattern));
    const all = spellings.flat();
    const request = { sql, statementId, numbering: undefined, timeoutMs, consistency, signal };
    const watch = this.#guard.watchReads(session.principal, lists(all));
    const found = await this.#queries.lookUp({ session, request, watch }, (cluster, options) =>
      findMatchingPatterns(all, cluster, options),
    );
    return new Set(patterns.filter((_, at) => spellings[at]?.some((pattern) => found.has(pattern))));
  }

  /** The path of a database may stand for one of its retention policies. */
  #spellingsOf(pattern: string): readonly string[] {
    const { policies } = this.#options.cluster.metaState;
    const database = policies.map.size === 0 ? [] : new PathPattern(pattern).exactPrefix.slice(0, 2);
    const target = database.length < 2 ? undefined : policies.aliasOf(database.join("."));
    return target === undefined ? [pattern] : [pattern, inPolicy(pattern, target)];
  }

  #viewOf({ principal }: Session, patterns: readonly string[]): View | undefined {
    return this.#guard.rights.viewOf(principal.name, lists(patterns));
  }
}
