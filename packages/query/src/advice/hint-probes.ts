/* What hints are built from: the first rows of a result, further queries, and edits of the statement's text. */

import { abortWith, RingtideError } from "@ringtide/common";
import {
  type Expression,
  isTimeName,
  oneLine,
  type PathText,
  PLAIN_SELECT,
  type Place,
  parse,
  type SelectStatement,
  type Statement,
} from "@ringtide/sql";
import type { ColumnBatch } from "@ringtide/tsfile";
import type { Binder } from "../bind/binder.ts";
import { readPaths } from "../bind/read-paths.ts";
import { batchBytes } from "../columns.ts";
import type { RunPlan } from "../coordinator/fill.ts";
import { QueryRun } from "../coordinator/reply.ts";
import type { Finding } from "../findings.ts";
import type { Plan, RowColumn, Rows } from "../model.ts";
import { type PartitionedBatch, partitioned } from "../partitions.ts";
import { planOf } from "../plan/plan.ts";
import { withinRange } from "../plan/range.ts";
import { noteMeasurements } from "./notes.ts";

/** A suggestion repeats the statement, and must fit into an HTTP header. */
const MAX_STATEMENT_LENGTH = 1500;
const MAX_PREVIEW_BYTES = 128 * 1024;
const MAX_PREVIEW_BATCHES = 256;
/** The time limit for all probes of one query. */
const MAX_PROBE_MS = 1000;
const SAMPLE_ROWS = 256;
const TIMED_OUT = new RingtideError("QUERY_CANCELLED", "the check for a hint took too long");

export interface CheckedSelect {
  readonly run: QueryRun;
  /** The statement, or one of its subqueries. */
  readonly select: SelectStatement;
  readonly probes: Probes;
  /** The plan of the whole statement. */
  readonly plan: Plan;
}

/** The findings of one kind. */
export interface FindingSummary {
  readonly run: QueryRun;
  readonly select: SelectStatement;
  readonly findings: readonly Finding[];
  /** Such as "12" or "at least 1000". */
  readonly count: string;
  /** The earliest of `findings`. */
  readonly example: Finding;
  /** The series and the time of the example, as in "root.a.kwh at 2026-01-01T06:00:00.000Z". */
  readonly place: string;
}

/** The first batches of a result. They are read ahead, because notes are sent before the rows. */
export class Preview {
  readonly columns: readonly RowColumn[];
  readonly batches: ColumnBatch[] = [];
  isComplete = false;
  /** An error is thrown by `replay`, after the rows that preceded it. */
  failure: { readonly error: unknown } | undefined;
  readonly #rest: AsyncGenerator<ColumnBatch>;

  constructor({ columns, batches }: Rows) {
    this.columns = columns;
    this.#rest = batches;
  }

  /** Reads one batch, and more for as long as `needsMore` accepts the last one. */
  async read(needsMore: (batch: ColumnBatch) => boolean): Promise<void> {
    try {
      for (let bytes = 0; bytes < MAX_PREVIEW_BYTES && this.batches.length < MAX_PREVIEW_BATCHES; ) {
        const next = await this.#rest.next();
        this.isComplete = next.done === true;
        if (next.done === true) return;
        this.batches.push(next.value);
        if (!needsMore(next.value)) return;
        bytes += batchBytes(next.value);
      }
    } catch (error) {
      this.failure = { error };
    }
  }

  /** Yields the whole result. */
  async *replay(): AsyncGenerator<ColumnBatch> {
    try {
      while (this.batches.length > 0) yield this.batches.shift() as ColumnBatch;
      if (this.failure !== undefined) throw this.failure.error;
      yield* this.#rest;
    } finally {
      await this.#rest.return(undefined);
    }
  }
}

/** Runs the queries that confirm a hint, with the privileges and the remaining memory of the user's query. */
export class Probes {
  readonly #run: QueryRun;
  readonly #binder: Binder;
  readonly #runPlan: RunPlan;
  #endMs: number | undefined;

  constructor(run: QueryRun, binder: Binder, runPlan: RunPlan) {
    this.#run = run;
    this.#binder = binder;
    this.#runPlan = runPlan;
  }

  /** True if `test` accepts a batch of the result. */
  some(
    select: SelectStatement,
    test: (batch: PartitionedBatch, columns: readonly RowColumn[]) => boolean,
  ): Promise<boolean> {
    return this.#attempt(async (run) => {
      const plan = await this.#plan(select, run);
      const { columns, batches } = await this.#runPlan(run, plan);
      for await (const batch of batches) if (test(partitioned(batch), columns)) return true;
      return false;
    });
  }

  /** Passes each batch of the result to `visit`. Returns false if the query did not finish. */
  forEach(
    select: SelectStatement,
    visit: (batch: PartitionedBatch, columns: readonly RowColumn[]) => void,
  ): Promise<boolean> {
    return this.#attempt(async (run) => {
      const plan = await this.#plan(select, run);
      const { columns, batches } = await this.#runPlan(run, plan);
      for await (const batch of batches) visit(partitioned(batch), columns);
      return true;
    });
  }

  /** Like `suggest`, but also returns undefined if the planner refuses the statement. */
  async suggestValid(original: SelectStatement, edits: readonly Edit[]): Promise<string | undefined> {
    const suggestion = suggest(this.#run, original, edits);
    if (suggestion === undefined) return undefined;
    const { select, text } = suggestion;
    const { cluster, options, signal } = this.#run;
    const { progress: _, ...rest } = options;
    const run = new QueryRun(cluster, { ...rest, signal });
    try {
      // With a bounded range, planning does not search for the first point.
      const where = withinRange(select.where, { from: options.now - 1n, to: options.now });
      await this.#plan({ ...select, where }, run);
      return text;
    } catch (error) {
      if (error instanceof RingtideError) return undefined;
      throw error;
    } finally {
      await run.close();
    }
  }

  /** Adds notes about the names that no device of FROM has. Returns true if there are any. */
  noteUnknown(from: readonly string[], names: readonly string[]): Promise<boolean> {
    return this.#attempt(async (run) => {
      await noteMeasurements(run, from, names);
      this.#run.notes.push(...run.notes);
      return run.notes.length > 0;
    });
  }

  async #plan(statement: SelectStatement, run: QueryRun): Promise<Plan> {
    return await planOf(await this.#binder.bindSimilar(statement, run, this.#runPlan), run);
  }

  /** A probe that fails or times out confirms nothing. The user's result does not depend on it. */
  async #attempt(probe: (run: QueryRun) => Promise<boolean>): Promise<boolean> {
    const { cluster, budget, signal, rules } = this.#run;
    const { progress: _, ...options } = this.#run.options;
    const { clock, leftMs } = options.deadline;
    this.#endMs ??= clock.monotonicMs() + Math.min(MAX_PROBE_MS, leftMs / 4);
    const timeoutMs = this.#endMs - clock.monotonicMs();
    if (timeoutMs <= 0) return false;
    const abort = new AbortController();
    const detach = abortWith(abort, signal);
    const timer = clock.setTimer(timeoutMs, () => abort.abort(TIMED_OUT));
    const run = new QueryRun(cluster, {
      ...options,
      signal: abort.signal,
      rules: { ...rules, hasNotes: false },
      maxMemoryBytes: budget.maxBytes - budget.usedBytes,
      mixesDevices: true,
    });
    try {
      return await probe(run);
    } catch (error) {
      if (error instanceof RingtideError) return false;
      throw error;
    } finally {
      timer.cancel();
      detach();
      await run.close();
    }
  }
}

export type Scope = Pick<SelectStatement, "from" | "tagCondition" | "alignByDevice">;

/** Builds a query for the first rows of some expressions. */
export function sampleOf(
  scope: Scope,
  expressions: readonly Expression[],
  where: Expression | undefined,
): SelectStatement {
  return {
    ...PLAIN_SELECT,
    items: expressions.map((expression) => ({ expression, alias: undefined })),
    from: scope.from,
    where,
    ...(scope.tagCondition && { tagCondition: scope.tagCondition }),
    alignByDevice: scope.alignByDevice,
    limit: SAMPLE_ROWS,
  };
}

/** Replaces the text at `place`, with `text` or with a call of `name` on the text at `argument`. */
export type Edit =
  | { readonly place: Place; readonly text: string }
  | { readonly place: Place; readonly name: string; readonly argument: Place };

export function withLocf({ place }: PathText): Edit {
  return { place, name: "locf", argument: place };
}

export function textAt({ options: { sql = "" } }: QueryRun, place: Place): string {
  return sliceOf(sql, place);
}

function sliceOf(sql: string, { offset, length }: Place): string {
  return sql.slice(offset, offset + length);
}

export interface Suggestion {
  readonly text: string;
  readonly select: SelectStatement;
}

/** Edits the user's text. Returns undefined if nothing changes, or the outcome is invalid. */
export function suggest(
  { options: { sql = "", precision, zone } }: QueryRun,
  original: SelectStatement,
  edits: readonly Edit[],
): Suggestion | undefined {
  if (sql.length > MAX_STATEMENT_LENGTH || edits.length === 0) return undefined;
  try {
    const text = oneLine(applyEdits(sql, edits)).replace(/ ?;$/, "").trim();
    const statement = parse(text, { precision, zone });
    const parsed = selectIn(statement, original);
    if (parsed === undefined) return undefined;
    // The original may be a second attempt, in which the `time` of `SELECT time, x` is no longer a series.
    const items = parsed.items.flatMap((item) =>
      isTimeName(item.expression)
        ? original.items.filter(
            ({ alias, expression }) => alias === item.alias && (alias !== undefined || isTimeName(expression)),
          )
        : [item],
    );
    const select = { ...parsed, items };
    // Privileges were checked only for the paths of the original.
    const allowed = new Set(readPaths(original));
    if (!readPaths(select).every((path) => allowed.has(path))) return undefined;
    return { text, select };
  } catch (error) {
    if (error instanceof RingtideError) return undefined;
    throw error;
  }
}

/** Returns the query that a statement runs. `original` supplies the parts that a stored statement leaves open. */
function selectIn(statement: Statement, original: SelectStatement): SelectStatement | undefined {
  if (statement.kind === "selectInto") return statement.select;
  if (statement.kind === "createContinuousQuery") return { ...statement.body.select, groupBy: original.groupBy };
  if (statement.kind !== "createAlert") return statement.kind === "select" ? statement : undefined;
  return { ...original, items: [{ expression: statement.when, alias: undefined }] };
}

function applyEdits(sql: string, edits: readonly Edit[]): string {
  let edited = "";
  let end = 0;
  for (const edit of edits.toSorted((a, b) => a.place.offset - b.place.offset)) {
    const { place } = edit;
    // Aliases and BETWEEN put the same text into the tree twice.
    if (place.offset < end) continue;
    edited += sql.slice(end, place.offset);
    edited += "text" in edit ? edit.text : `${edit.name}(${sliceOf(sql, edit.argument)})`;
    end = place.offset + place.length;
  }
  return edited + sql.slice(end);
}
