/* Runs the queries of an alert rule for one window. */
import { Pacer, RingtideError, withoutNeedlessQuotes } from "@ringtide/common";
import {
  columnOfConstant,
  type DialectRules,
  findTagSets,
  isAboutSkippedSeries,
  noteText,
  OWN_RULES,
  partitioned,
  type QueryResult,
  resolveSelectQuotes,
} from "@ringtide/query";
import { type Expression, expressionsOf, type SelectStatement, seriesIn } from "@ringtide/sql";
import { type Column, hasBit, valueAt } from "@ringtide/tsfile";
import type { Guard } from "../access/guard.ts";
import { on } from "../access/needs.ts";
import type { Queries, WorkingQuery } from "../queries.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { COUNT_ALL, type Rule, withoutPoints } from "./definition.ts";
import { HAS_POINTS, type Instance, VerdictBuilder, type VerdictOptions, type Verdicts } from "./instances.ts";
import { columnsWithoutNaN } from "./nan-readings.ts";

export interface EvaluationParts {
  readonly guard: Guard;
  readonly queries: Queries;
}

export interface RuleRun {
  readonly session: Session;
  readonly request: StatementRequest;
  /** The inclusive end of the window. */
  readonly at: bigint;
}

export interface Evaluation extends Verdicts {
  /** What the rule does not watch, although its creator may expect it to. */
  readonly warnings: readonly string[];
  /** The notes about the readings of meters in the window. */
  readonly meterNotes: readonly string[];
}

/** The `*` of SILENT must not match the devices below those of ON, and notes would cost requests in every run. */
const RULES: DialectRules = { ...OWN_RULES, fixesDepth: true, hasNotes: false };

const INSTANCES_PER_STEP = 4096;
/** The memory of a pending instance, excluding the characters of its key. */
const PENDING_BYTES = 64;

export const NO_INSTANCES = "no device matches the rule";

/** Evaluates a rule at `strong` consistency. A query that fails midway gives no verdicts at all. */
export function evaluate(parts: EvaluationParts, rule: Rule, run: RuleRun & VerdictOptions): Promise<Evaluation> {
  return withRuleQuery(parts, rule, run, async (query) => {
    const evaluator = new Evaluator(rule, rule.columns, run, query);
    const plain = await evaluator.run();
    const columns = await columnsWithoutNaN(query, rule, run.at, evaluator.sawNaN);
    if (columns === undefined) return plain;
    const covered = new Set<string>();
    const numeric = await new Evaluator(rule, columns, { ...run, onInstance: (key) => covered.add(key) }, query).run();
    // A series that is no number has no NaN, and the second query has skipped it.
    const isSkipped = ({ key }: Instance): boolean => !covered.has(key);
    return {
      ...plain,
      fired: [...numeric.fired, ...plain.fired.filter(isSkipped)],
      overflow: numeric.overflow,
      pending: new Map([...numeric.pending, ...plain.pending.entries().filter(([key]) => !covered.has(key))]),
      resolved: [...numeric.resolved, ...plain.resolved.filter(isSkipped)],
    };
  });
}

/** Calls `read` within the limits of a query. Throws NO_PERMISSION unless the user may read all paths of the rule. */
export async function withRuleQuery<T>(
  { guard, queries }: EvaluationParts,
  rule: Rule,
  { session, request, at }: RuleRun,
  read: (query: WorkingQuery) => Promise<T>,
): Promise<T> {
  await guard.require(session.principal, on("READ_TIMESERIES", rule.readPaths), request.sql);
  const statement = rule.selectAt(at, [...rule.columns, COUNT_ALL]);
  // Nothing holds from now() on, so without this tick a duration could never equal OVER.
  const now = at + 1n;
  const watch = guard.watch(session.principal, statement);
  return await queries.use({ session, statement, series: { keepsMissing: true }, request, now, watch }, read);
}

function maskOfDevice({ countColumns }: Rule, columns: readonly Column[], row: number): number {
  let mask = 0;
  for (let bit = 0; bit < countColumns.length; bit++) {
    const column = countColumns[bit];
    if (column === undefined || hasBit((columns[column] as Column).present, row)) mask |= 1 << bit;
  }
  return mask;
}

function hasPoints(counts: readonly Column[], row: number): boolean {
  for (const count of counts) if (Number(valueAt(count, row)) > 0) return true;
  return false;
}

type RowVisitor = (key: string, columns: readonly Column[], row: number) => void;

/** Runs a query that has a row for each device or tag set. */
export function openByInstance(query: WorkingQuery, select: SelectStatement): Promise<QueryResult> {
  return query.open(select, { rules: RULES, takesSets: true, takesDevices: true, mixesDevices: true });
}

export async function forEachRow({ batches }: QueryResult, visit: RowVisitor): Promise<void> {
  for await (const batch of batches) {
    const { rows, partitions, columns } = partitioned(batch);
    for (let row = 0; row < rows; row++) visit(partitions[row] as string, columns, row);
  }
}

class Evaluator {
  readonly #rule: Rule;
  readonly #columns: readonly Expression[];
  readonly #at: bigint;
  readonly #query: WorkingQuery;
  readonly #builder: VerdictBuilder;
  readonly #isByTags: boolean;
  /** The masks of the known instances for which the rule's SELECT has not returned a row yet. */
  #pending = new Map<string, number>();

  /** `columns` are those of the rule, or stand for them. */
  constructor(rule: Rule, columns: readonly Expression[], run: RuleRun & VerdictOptions, query: WorkingQuery) {
    this.#rule = rule;
    this.#columns = columns;
    this.#at = run.at;
    this.#query = query;
    this.#builder = new VerdictBuilder(rule, run);
    this.#isByTags = rule.statement.tagKeys !== undefined;
  }

  get sawNaN(): boolean {
    return this.#builder.sawNaN;
  }

  async run(): Promise<Evaluation> {
    const { measurements } = this.#rule;
    const columns = this.#columns;
    const result = columns.length === 0 ? undefined : await this.#open(columns);
    if (this.#isByTags) await this.#listTagSets(result?.skipped);
    if (measurements.includes("*")) await this.#countAllPoints();
    if (result !== undefined) await forEachRow(result, (key, values, row) => this.#addRow(key, values, row));
    await this.#addPending();
    this.#query.check();
    const verdicts = this.#builder.finish();
    return {
      ...verdicts,
      warnings: [
        ...(result?.notes ?? []).filter(isAboutSkippedSeries).map(noteText),
        ...(verdicts.matched === 0 ? [NO_INSTANCES] : []),
      ],
      meterNotes: result?.finalNotes?.().map(noteText) ?? [],
    };
  }

  #open(columns: readonly Expression[]): Promise<QueryResult> {
    return openByInstance(this.#query, this.#rule.selectAt(this.#at, columns));
  }

  /** ALIGN BY TAGS omits the sets without points. A skipped series has no rows either, but is not silent. */
  async #listTagSets(skipped: QueryResult["skipped"]): Promise<void> {
    const { options, askLeaders, askVisible } = this.#query;
    const { columns } = this.#rule;
    const written = this.#rule.selectAt(this.#at, columns.length === 0 ? [COUNT_ALL] : columns);
    const resolved = await askVisible((cluster) => resolveSelectQuotes(written, cluster, options));
    const names = new Set(
      expressionsOf(resolved)
        .flatMap(seriesIn)
        .map(({ text }) => text),
    );
    const measurements = this.#rule.measurements.map((name) => (names.has(name) ? name : withoutNeedlessQuotes(name)));
    this.#pending = await askLeaders((cluster) => findTagSets(resolved, measurements, cluster, options, skipped));
  }

  /** Beside other aggregates, count(*) might read raw rows, and would then skip series of unusual types. */
  async #countAllPoints(): Promise<void> {
    const bit = 1 << this.#rule.measurements.indexOf("*");
    const isWholeRule = !this.#isByTags && this.#rule.columns.length === 0;
    let bytes = 0;
    await forEachRow(await this.#open([COUNT_ALL]), (key, counts, row) => {
      const mask = hasPoints(counts, row) ? bit | HAS_POINTS : bit;
      if (isWholeRule) return this.#builder.add(key, mask, counts, row);
      bytes += PENDING_BYTES + key.length;
      if (bytes > this.#query.options.maxMemoryBytes)
        throw new RingtideError(
          "QUERY_TOO_LARGE",
          "the alert has too many devices: use a separate alert for SILENT(*)",
        );
      this.#pending.set(key, mask | (this.#pending.get(key) ?? 0));
    });
  }

  #addRow(key: string, columns: readonly Column[], row: number): void {
    const known = this.#pending.size === 0 ? undefined : this.#pending.get(key);
    if (known !== undefined) this.#pending.delete(key);
    // An instance that was deleted between two of the queries must not count as silent.
    const mask = (known ?? HAS_POINTS) | (this.#isByTags ? 0 : maskOfDevice(this.#rule, columns, row));
    this.#builder.add(key, mask, columns, row);
  }

  async #addPending(): Promise<void> {
    if (this.#pending.size === 0) return;
    const { deadline, now } = this.#query.options;
    const pacer = new Pacer(deadline.clock);
    const columns = this.#rule.columns.map((expression) => columnOfConstant(withoutPoints(expression), now));
    let count = 0;
    for (const [key, mask] of this.#pending) {
      this.#builder.add(key, mask, columns, 0);
      if (++count % INSTANCES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    }
  }
}
