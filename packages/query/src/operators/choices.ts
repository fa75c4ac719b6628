import {
  type Column,
  type ColumnBatch,
  columnAt,
  DataType,
  emptyColumn,
  type SeriesType,
  storedType,
  type TimeVector,
} from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import { batchBytes, projectColumns } from "../columns.ts";
import type { ProgramRun } from "../expressions/bound.ts";
import type { ChoiceCall } from "../expressions/choice-calls.ts";
import { runAll } from "../expressions/run.ts";
import { CHOICE_FUNCTIONS } from "../functions/choice-functions.ts";
import type { Chooser } from "../functions/choices/chooser.ts";
import { NEIGHBOUR_FUNCTIONS, type NeighbourFunctionName } from "../functions/neighbour-functions.ts";
import { DescendingNeighbours } from "../functions/neighbours/descending.ts";
import { AVERAGE_FEWER, heldBytesOf } from "../functions/neighbours/running-sums.ts";
import { type Points, pointsIn, rowsOfPoints } from "../functions/points.ts";
import { timeColumn } from "../functions/times.ts";
import { mergeByTime, type TypedStream } from "./merge.ts";
import { Parts } from "./parts.ts";
import { withOrder } from "./row-order.ts";

export interface ChoiceOptions {
  /** The types of the input columns. */
  readonly types: readonly SeriesType[];
  /** The indexes of the columns that later steps need. The others may be returned as all null. */
  readonly needed: ReadonlySet<number>;
  /** Whether every row must be kept, as for windows. */
  readonly keepsRows: boolean;
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
}

/**
 * Appends a column for each call. In ascending time order, preceding-row functions are computed immediately. Otherwise,
 * a row is buffered until all its values are final. If only the columns of calls are needed, only rows in which these
 * have a value are returned, and no others are buffered.
 */
export async function* addChoices(
  batches: AsyncIterable<ColumnBatch>,
  calls: readonly ChoiceCall[],
  { types, needed, keepsRows, ...options }: ChoiceOptions,
): AsyncGenerator<ColumnBatch> {
  const { rows, descending } = await withOrder(batches);
  const columns = [...types, ...calls.map(({ type }) => type)];
  const stages = Map.groupBy(calls, stageOf);
  let made: AsyncIterable<ColumnBatch> = rows;
  for (const [stage, now] of [...stages].sort(([a], [b]) => a - b)) {
    const laterReads = new Set(calls.flatMap((call) => (stageOf(call) > stage ? call.reads : [])));
    const kept = [...columns.keys()].filter((at) => {
      const call = calls[at - types.length];
      return (call === undefined || stageOf(call) < stage) && (needed.has(at) || laterReads.has(at));
    });
    made =
      stage % 2 === 0 && !descending
        ? addNeighbours(made, { columns, kept, calls: now }, options)
        : addStage(
            made,
            { columns, kept, keepsRows: keepsRows || kept.length > 0, calls: now },
            { ...options, descending },
          );
  }
  yield* made;
}

/** Inner calls run first. Even stages have the preceding-row functions, and odd stages the whole-series ones. */
function stageOf({ stage, function: name }: ChoiceCall): number {
  return stage * 2 + (name in NEIGHBOUR_FUNCTIONS ? 0 : 1);
}

interface Stage {
  readonly columns: readonly SeriesType[];
  /** The indexes of the columns to pass through. */
  readonly kept: readonly number[];
  /** If false, only rows in which a call has a value are returned. */
  readonly keepsRows: boolean;
  readonly calls: readonly ChoiceCall[];
}

interface StageOptions extends Pick<ChoiceOptions, "budget" | "pacer"> {
  readonly descending: boolean;
}

async function* addNeighbours(
  rows: AsyncIterable<ColumnBatch>,
  { columns, kept, calls }: Omit<Stage, "keepsRows">,
  { budget, pacer }: Pick<ChoiceOptions, "budget" | "pacer">,
): AsyncGenerator<ColumnBatch> {
  const heldBytes = heldBytesOf(calls);
  budget.reserve(heldBytes, AVERAGE_FEWER);
  const running = calls.map(({ function: name, parameters, input }): ProgramRun => {
    const run = input.begin();
    const compute = NEIGHBOUR_FUNCTIONS[name as NeighbourFunctionName](parameters);
    return function* (batch) {
      return compute(yield* run(batch), () => timeColumn(batch));
    };
  });
  const places = [...kept, ...calls.map(({ at }) => at)];
  const parts = new Parts(pacer);
  for await (const batch of rows) {
    const computed = await parts.columns(batch, (part) => runAll(running, part));
    const made = [...kept.map((at) => columnAt(batch, at)), ...computed];
    yield { rows: batch.rows, times: batch.times, columns: arranged(columns.length, batch.rows, made, places) };
  }
  budget.release(heldBytes);
}

/** Returns `count` columns, with the given ones at `places` and all-null placeholders elsewhere. */
function arranged(
  count: number,
  rows: number,
  columns: readonly Column[],
  places: readonly number[],
): readonly Column[] {
  const all = new Array<Column>(count).fill(emptyColumn(DataType.BOOLEAN, rows));
  for (const [from, to] of places.entries()) all[to] = columns[from] as Column;
  return all;
}

async function* addStage(
  rows: AsyncIterable<ColumnBatch>,
  stage: Stage,
  options: StageOptions,
): AsyncGenerator<ColumnBatch> {
  const { columns, kept, calls } = stage;
  const feed = new Feed(rows, stage, options);
  const places = [...kept, ...calls.map(({ at }) => at)];
  for await (const batch of mergeByTime(feed.streams, options)) {
    const times = feed.hasTime ? batch.times : undefined;
    yield { rows: batch.rows, times, columns: arranged(columns.length, batch.rows, batch.columns, places) };
  }
}

/** The batches that a stream has not yielded yet. */
type Waiting = ColumnBatch[];

interface RunningCall {
  readonly type: SeriesType;
  readonly run: ProgramRun;
  readonly chooser: Chooser;
  readonly found: Waiting;
}

/** Reads the input once, and feeds it to one stream for the rows and one for each call. */
class Feed {
  readonly streams: readonly TypedStream[];
  hasTime = true;
  readonly #source: AsyncIterator<ColumnBatch>;
  readonly #options: StageOptions;
  /** The indexes of the input columns to keep. Undefined if the input rows are not kept. */
  readonly #kept: readonly number[] | undefined;
  readonly #rows: Waiting = [];
  readonly #calls: readonly RunningCall[];
  readonly #advice: string;
  readonly #parts: Parts;
  #reading: Promise<void> | undefined;
  #ended = false;

  constructor(rows: AsyncIterable<ColumnBatch>, { columns, kept, keepsRows, calls }: Stage, options: StageOptions) {
    this.#source = rows[Symbol.asyncIterator]();
    this.#options = options;
    this.#parts = new Parts(options.pacer);
    this.#kept = keepsRows ? kept : undefined;
    this.#calls = calls.map((call) => ({
      type: call.type,
      run: call.input.begin(),
      chooser: chooserOf(call, options.budget),
      found: [],
    }));
    const names = calls.map((call) => call.function);
    this.#advice = `select ${names.join(", ")} without other columns, or narrow the time range`;
    const ofRows = { types: kept.map((at) => columns[at] as SeriesType), batches: this.#handOut(this.#rows) };
    const ofCalls = this.#calls.map(({ type, found }) => ({ types: [type], batches: this.#handOut(found) }));
    this.streams = keepsRows ? [ofRows, ...ofCalls] : ofCalls;
  }

  async *#handOut(waiting: Waiting): AsyncGenerator<ColumnBatch> {
    try {
      for (;;) {
        const next = waiting.shift();
        if (next !== undefined) {
          this.#options.budget.release(batchBytes(next));
          yield next;
        } else if (this.#ended) return;
        else await this.#read();
      }
    } finally {
      await this.#source.return?.();
    }
  }

  /** Reads one batch, even if several streams request more concurrently. */
  async #read(): Promise<void> {
    this.#reading ??= this.#readNext().finally(() => {
      this.#reading = undefined;
    });
    await this.#reading;
  }

  async #readNext(): Promise<void> {
    const next = await this.#source.next();
    if (next.done === true) {
      this.#ended = true;
      for (const { chooser, found } of this.#calls) this.#keepPoints(found, chooser.end());
      return;
    }
    const batch = next.value.times === undefined ? atOneTime(next.value) : next.value;
    if (batch.rows === 0 || batch.times === undefined) return;
    this.hasTime = next.value.times !== undefined;
    const runs = this.#calls.map(({ run }) => run);
    const inputs = await this.#parts.columns(batch, (part) => runAll(runs, part));
    if (this.#kept !== undefined) this.#keep(this.#rows, projectColumns(batch, this.#kept), this.#advice);
    for (const [at, call] of this.#calls.entries()) {
      this.#keepPoints(call.found, call.chooser.add(pointsIn(batch, inputs[at] as Column)));
      if (this.#kept !== undefined && !call.chooser.isOpen) this.#keepEnd(call, batch.times);
    }
  }

  #keep(waiting: Waiting, batch: ColumnBatch, advice?: string): void {
    this.#options.budget.reserve(batchBytes(batch), advice);
    waiting.push(batch);
  }

  #keepPoints(found: Waiting, points: Points | undefined): void {
    if (points !== undefined) for (const batch of rowsOfPoints(points)) this.#keep(found, batch);
  }

  /** Appends a null row to signal that values up to this time are final, so that buffered rows can be released. */
  #keepEnd({ found, type }: RunningCall, { base, offsets }: TimeVector): void {
    const last = found.at(-1)?.times;
    if (last?.base === base && last.offsets.at(-1) === offsets.at(-1)) return;
    this.#keep(found, { rows: 1, times: { base, offsets: offsets.slice(-1) }, columns: [emptyColumn(type, 1)] });
  }
}

function chooserOf({ function: name, parameters, input }: ChoiceCall, budget: MemoryBudget): Chooser {
  if (name in NEIGHBOUR_FUNCTIONS)
    return new DescendingNeighbours(() => NEIGHBOUR_FUNCTIONS[name as NeighbourFunctionName](parameters));
  return CHOICE_FUNCTIONS[name as keyof typeof CHOICE_FUNCTIONS](storedType(input.type), parameters, budget);
}

/** Gives the single row of a result without timestamps a dummy timestamp. */
function atOneTime({ rows, columns }: ColumnBatch): ColumnBatch {
  return { rows, times: { base: 0n, offsets: new Float64Array(rows) }, columns };
}
