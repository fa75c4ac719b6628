import { assert, RingtideError } from "@ringtide/common";
import type { AggregateName, RowWindows } from "@ringtide/sql";
import {
  type ColumnBatch,
  columnAt,
  columnFromValues,
  DataType,
  eraOf,
  SeriesType,
  storedType,
  timeAt,
  timesFromBigints,
  typeName,
  type Value,
} from "@ringtide/tsfile";
import { aggregateOf, type Gathered, madeFrom, returnPoints } from "../functions/aggregates.ts";
import { type CollectedCall, type Collector, collectorOf } from "../functions/collectors.ts";
import { Gatherer, KeptPoints } from "../functions/gatherer.ts";
import type { AggregateItem, RowColumn, Rows } from "../model.ts";
import { aggregateColumns, keyedColumns } from "./aggregate-columns.ts";
import type { AskedRun } from "./asked-run.ts";
import { boundaryOf, Verdict } from "./boundaries.ts";
import { checkCondition } from "./expression-filter.ts";
import { isInterpolated } from "./lines.ts";
import { windowsPerBatch } from "./windows.ts";

/** An aggregate of a column. */
interface WindowFunction {
  readonly name: AggregateName;
  /** The index of the input column. */
  readonly input: number;
  readonly type: SeriesType;
  /** Set if the aggregate has several input columns instead. */
  readonly collected: CollectedCall | undefined;
}

interface Cut {
  readonly windows: RowWindows;
  /** The index of the column that determines the window boundaries. */
  readonly decider: number;
}

/** Computes aggregates in data-driven windows, whose boundaries depend on the rows (see `boundaries.ts`). */
export function windowsByRows(
  rows: Rows,
  { items, ...cut }: Cut & { readonly items: readonly AggregateItem[] },
  run: Pick<AskedRun, "budget" | "pacer">,
): Rows {
  const series = rows.columns.flatMap((column) => column.series ?? []);
  const columns = aggregateColumns(items, series, false);
  const functions = columns.map(({ name, type, series: input }) => {
    return { name, type, input, collected: rows.columns[input]?.collected };
  });
  return {
    columns: keyedColumns(columns, series, undefined).map((column) => ({ ...column, name: column.key })),
    batches: windowBatches(rows.batches, cut, functions, run),
  };
}

/**
 * Returns the column that determines window boundaries. Throws SQL_SEMANTIC unless exactly one suitable one matches.
 */
export function placeOfDecider(inputs: readonly RowColumn[], windows: RowWindows, item: number | undefined): number {
  const name = `GROUP BY ${windows.kind.toUpperCase()}`;
  const places = inputs.flatMap((column, at) => (column.item === item ? [at] : []));
  if (item !== undefined && places.length !== 1) {
    const hint = places.length === 0 ? "" : ": name one, or use ALIGN BY DEVICE";
    throw new RingtideError("SQL_SEMANTIC", `${name} takes one series, not ${places.length}${hint}`);
  }
  const place = places[0] ?? 0;
  const decider = inputs[place];
  const type = decider?.type ?? DataType.DOUBLE;
  if (windows.kind === "condition" && decider !== undefined) checkCondition(decider, name);
  if (windows.kind === "variation" && windows.delta > 0 && !isInterpolated(type)) {
    throw new RingtideError("SQL_SEMANTIC", `${name} with a difference needs numbers, not ${typeName(type)}`);
  }
  return place;
}

/**
 * Yields one row per data-driven window, and keeps state only for the open one. Rows may arrive in either time order,
 * and windows are formed in that order. A window's timestamp is that of its earliest row.
 */
async function* windowBatches(
  batches: AsyncIterable<ColumnBatch>,
  { windows, decider }: Cut,
  functions: readonly WindowFunction[],
  { budget, pacer }: Pick<AskedRun, "budget" | "pacer">,
): AsyncGenerator<ColumnBatch> {
  const boundary = boundaryOf(windows, decider);
  const points = new KeptPoints(budget, returnPoints(functions));
  const open = new OpenWindow(functions, points);
  const ended = new EndedWindows(functions, points);
  const keepsTexts = functions.some(({ type }) => storedType(type) === DataType.TEXT || type === DataType.BLOB);
  const end = () => {
    if (open.rows > 0 && boundary.takes(open.rows)) ended.add(open);
    open.clear();
    // Numeric results retain nothing of their window.
    if (!keepsTexts) points.release();
    ended.endedBytes = points.heldBytes;
  };
  for await (const batch of batches) {
    const judge = boundary.begin(batch);
    let from: number | undefined;
    for (let row = 0; row <= batch.rows; row++) {
      const verdict = row === batch.rows ? Verdict.IGNORED : judge(row);
      if (verdict === Verdict.INSIDE) {
        from ??= row;
        continue;
      }
      if (pacer.isDue) await pacer.pace();
      if (from !== undefined) open.add(batch, from, row);
      from = verdict === Verdict.FIRST ? row : undefined;
      if (verdict === Verdict.IGNORED) continue;
      end();
      if (ended.isFull) yield* ended.take();
    }
  }
  end();
  yield* ended.take();
}

/** Accumulates the rows of the current window. */
class OpenWindow {
  readonly #gatherers: ReadonlyMap<number, Gatherer>;
  readonly #gathered = new Map<number, Gathered | undefined>();
  readonly #calls: readonly CollectedCall[];
  readonly #points: KeptPoints;
  readonly #collected = new Map<CollectedCall, Collector>();
  rows = 0;
  /** The times of the first and last row, in arrival order. */
  #begin = 0n;
  #end = 0n;

  constructor(functions: readonly WindowFunction[], points: KeptPoints) {
    this.#points = points;
    this.#calls = functions.flatMap(({ collected }) => collected ?? []);
    const ofInputs = Map.groupBy(
      functions.filter(({ collected }) => collected === undefined),
      ({ input }) => input,
    );
    this.#gatherers = new Map(
      Array.from(ofInputs, ([input, own]) => [
        input,
        new Gatherer(
          points,
          madeFrom(
            own,
            own.some(({ type }) => type === SeriesType.STRING),
          ),
        ),
      ]),
    );
  }

  get isDescending(): boolean {
    return this.#end < this.#begin;
  }

  get earliest(): bigint {
    return this.isDescending ? this.#end : this.#begin;
  }

  /** Adds the rows [from, to). */
  add(batch: ColumnBatch, from: number, to: number): void {
    const { times } = batch;
    assert(times !== undefined, "rows have times");
    if (this.rows === 0) this.#begin = timeAt(times, from);
    this.#end = timeAt(times, to - 1);
    this.rows += to - from;
    for (const [input, gatherer] of this.#gatherers) {
      const column = columnAt(batch, input);
      this.#gathered.set(input, gatherer.withRows(this.#gathered.get(input), column, { times, from, to }));
    }
    for (const call of this.#calls) {
      const collector = this.#collected.get(call) ?? collectorOf(call, this.#points);
      this.#collected.set(call, collector);
      collector.add(
        call.inputs.map((input) => columnAt(batch, input)),
        { times, from, to },
      );
    }
  }

  valueOf({ name, input, collected }: WindowFunction): Value | undefined {
    if (collected !== undefined) return this.#collected.get(collected)?.value();
    const { value, withoutPoints } = aggregateOf(name);
    const gathered = this.#gathered.get(input);
    if (gathered === undefined) return withoutPoints;
    return value(this.isDescending ? turned(gathered) : gathered);
  }

  clear(): void {
    this.rows = 0;
    this.#gathered.clear();
    this.#collected.clear();
  }
}

/** Converts a summary that was built in descending time order to its ascending equivalent. */
function turned({ firstBase, lastBase, statistics, ...parts }: Gathered): Gathered {
  // A NumberSummary computes its extremes in getters, which spreading does not copy.
  const { first, last, firstTime, lastTime, min, max } = statistics;
  return {
    ...parts,
    firstBase: lastBase,
    lastBase: firstBase,
    statistics: { ...statistics, min, max, first: last, last: first, firstTime: lastTime, lastTime: firstTime },
  };
}

/** Buffers the result rows of finished windows until they are sent. */
class EndedWindows {
  readonly #functions: readonly WindowFunction[];
  readonly #points: KeptPoints;
  readonly #most: number;
  #begins: bigint[] = [];
  #values: (Value | undefined)[][] = [];
  /** The memory of the point values that finished windows retain. */
  endedBytes = 0;

  constructor(functions: readonly WindowFunction[], points: KeptPoints) {
    this.#functions = functions;
    this.#points = points;
    this.#most = windowsPerBatch(functions.length);
    this.#clear();
  }

  #clear(): void {
    this.#begins = [];
    this.#values = this.#functions.map(() => []);
  }

  get isFull(): boolean {
    return this.#begins.length >= this.#most;
  }

  add(window: OpenWindow): void {
    this.#begins.push(window.earliest);
    for (const [at, one] of this.#functions.entries()) this.#values[at]?.push(window.valueOf(one));
  }

  /** Yields the buffered rows, split so that each batch stays within one era. */
  *take(): Generator<ColumnBatch> {
    const begins = this.#begins;
    for (let from = 0, to = 0; from < begins.length; from = to) {
      const era = eraOf(begins[from] as bigint);
      while (to < begins.length && eraOf(begins[to] as bigint) === era) to++;
      const columns = this.#functions.map(({ type }, at) =>
        columnFromValues(type, this.#values[at]?.slice(from, to) ?? []),
      );
      yield {
        rows: to - from,
        times: timesFromBigints(begins.slice(from, to)),
        columns,
      };
    }
    this.#clear();
    this.#points.release(this.endedBytes);
    this.endedBytes = 0;
  }
}
