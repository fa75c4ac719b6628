import { RingtideError } from "@ringtide/common";
import { entryOf } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  concatBatches,
  DataType,
  emptyColumn,
  isPresent,
  type SeriesType,
  sliceBatch,
  storedType,
  type TimeVector,
} from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import { batchBytes, projectColumns, spreadColumn } from "../columns.ts";
import type { ProgramRun } from "../expressions/bound.ts";
import type { ChoiceCall } from "../expressions/choice-calls.ts";
import { runAll } from "../expressions/run.ts";
import { CHOICE_FUNCTIONS } from "../functions/choice-functions.ts";
import type { Chooser } from "../functions/choices/chooser.ts";
import { NEIGHBOUR_FUNCTIONS, type NeighbourFunctionName } from "../functions/neighbour-functions.ts";
import type { Alongside, NeighbourMaker } from "../functions/neighbours/neighbours.ts";
import { AVERAGE_FEWER, bufferedBytesOf, DescendingNeighbours } from "../functions/neighbours/neighbours.ts";
import { type Points, pointsIn, rowsOfPoints, timeColumn } from "../functions/points.ts";
import type { ComputeStep } from "../model.ts";
import {
  filterPartitions,
  mapBatches,
  mapPartitions,
  type PartitionedBatch,
  partitioned,
  splitBatch,
  startOf,
  withColumns,
} from "../partitions.ts";
import { trueRows } from "./filter.ts";
import { mergeByTime, rowsPerBatch, type TypedStream } from "./merge.ts";
import { aggregateOver } from "./over.ts";
import { Parts } from "./parts.ts";

export interface ChoiceOptions {
  /** The types of the input columns. */
  readonly types: readonly SeriesType[];
  /** The indexes of the columns that later steps need. The others may be returned as all null. */
  readonly needed: ReadonlySet<number>;
  /** Whether every row must be kept, as for windows. */
  readonly keepsRows: boolean;
  readonly descending: boolean;
  readonly hasTime: boolean;
  /** See `ComputeStep`. */
  readonly isInterleaved: boolean;
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
}

/**
 * Appends a column for each call. In ascending time order, preceding-row functions are computed immediately. Otherwise,
 * a row is buffered until all its values are final. If only the columns of calls are needed, only rows in which these
 * have a value are returned, and no others are buffered.
 */
export function addChoices(
  batches: AsyncGenerator<ColumnBatch>,
  calls: readonly ChoiceCall[],
  options: ChoiceOptions,
): AsyncGenerator<ColumnBatch> {
  const { types, needed, keepsRows, descending, isInterleaved } = options;
  const ofSeries = calls.find((call) => call.function in CHOICE_FUNCTIONS);
  if (isInterleaved && ofSeries !== undefined)
    throw new RingtideError("UNSUPPORTED", `ALIGN BY TAGS does not support ${ofSeries.function}: use ALIGN BY DEVICE`);
  const columns = [...types, ...calls.map(({ type }) => type)];
  const stages = Map.groupBy(calls, stageOf);
  let result = batches;
  for (const [stage, now] of [...stages].sort(([a], [b]) => a - b)) {
    const laterReads = new Set(calls.flatMap((call) => (stageOf(call) > stage ? call.reads : [])));
    const kept = [...columns.keys()].filter((at) => {
      const call = calls[at - types.length];
      return (call === undefined || stageOf(call) < stage) && (needed.has(at) || laterReads.has(at));
    });
    const planned = { columns, kept, keepsRows: keepsRows || kept.length > 0, calls: now };
    const kind = STAGE_KINDS[stage % STAGE_KINDS.length];
    if (kind === "over") result = addOver(result, planned, options);
    else if (kind === "neighbours" && (isInterleaved || !descending)) result = addNeighbours(result, planned, options);
    else result = mapPartitions(result, (rows) => addStage(rows, planned, options));
  }
  return result;
}

/** Rows without a time have time 0 in a `PartitionedBatch`, but for expressions their time is null. */
export function programInput(batch: ColumnBatch, { hasTime }: Pick<ComputeStep, "hasTime">): ColumnBatch {
  return hasTime === false ? { rows: batch.rows, times: undefined, columns: batch.columns } : batch;
}

const STAGE_KINDS: readonly string[] = ["neighbours", "choice", "over"];

/** Inner calls run first, and each kind of function has stages of its own. */
function stageOf({ stage, function: name }: ChoiceCall): number {
  return stage * STAGE_KINDS.length + STAGE_KINDS.indexOf(entryOf(name).kind);
}

interface Stage {
  readonly columns: readonly SeriesType[];
  /** The indexes of the columns to pass through. */
  readonly kept: readonly number[];
  /** If false, only rows in which a call has a value are returned. */
  readonly keepsRows: boolean;
  readonly calls: readonly ChoiceCall[];
}

function addOver(
  batches: AsyncIterable<ColumnBatch>,
  stage: Stage,
  options: ChoiceOptions,
): AsyncGenerator<ColumnBatch> {
  const places = [...stage.kept, ...stage.calls.map(({ at }) => at)];
  return mapBatches(aggregateOver(batches, stage, options), (batch) =>
    withColumns(batch, arranged(stage.columns.length, batch.rows, batch.columns, places)),
  );
}

async function* addNeighbours(
  batches: AsyncIterable<ColumnBatch>,
  { columns, kept, calls }: Stage,
  options: ChoiceOptions,
): AsyncGenerator<ColumnBatch> {
  const { budget, pacer } = options;
  const stateBytes = bufferedBytesOf(calls);
  budget.reserve(stateBytes, AVERAGE_FEWER);
  const runs = calls.map(({ input }) => input.begin());
  const functions = calls.map((call) => new NeighbourCall(call, options));
  const places = [...kept, ...calls.map(({ at }) => at)];
  const parts = new Parts(pacer);
  for await (const input of batches) {
    if (input.rows === 0) {
      yield input;
      continue;
    }
    for (const rows of splitBatch(partitioned(input), rowsPerBatch(columns.length)))
      for await (const [batch, inputs] of parts.slices(rows, (part) => runAll(runs, programInput(part, options)))) {
        const results = kept.map((at) => columnAt(batch, at));
        for (const [at, call] of functions.entries()) results.push(await call.next(batch, inputs[at] as Column));
        yield withColumns(batch, arranged(columns.length, batch.rows, results, places));
      }
  }
  budget.release(stateBytes);
}

/** These would divide by zero, or subtract the values of different devices, if a time repeated. */
const ONE_ROW_PER_TIME: ReadonlySet<string> = new Set([
  "derivative",
  "non_negative_derivative",
  "difference",
  "non_negative_difference",
  "diff",
]);

/** Computes a function of preceding rows, and restarts it in each partition. */
class NeighbourCall {
  readonly #call: ChoiceCall;
  readonly #options: ChoiceOptions;
  readonly #firsts: FirstOfEachTime | undefined;
  #reservedBytes = 0;
  #current: { readonly partition: string; readonly compute: Alongside } | undefined;

  constructor(call: ChoiceCall, options: ChoiceOptions) {
    this.#call = call;
    this.#options = options;
    this.#firsts = options.isInterleaved && ONE_ROW_PER_TIME.has(call.function) ? new FirstOfEachTime() : undefined;
  }

  #reserve(bytes: number): void {
    if (bytes <= this.#reservedBytes) return;
    this.#options.budget.reserve(bytes - this.#reservedBytes);
    this.#reservedBytes = bytes;
  }

  /** `argument` has the function's input in these rows. */
  async next(rows: PartitionedBatch, argument: Column): Promise<Column> {
    const { function: name, parameters, type, flags } = this.#call;
    const input = { ...rows, columns: [argument] };
    const { descending, pacer } = this.#options;
    const make: NeighbourMaker = NEIGHBOUR_FUNCTIONS[name as NeighbourFunctionName];
    const mask = flags === undefined ? this.#firsts?.maskOf(input) : trueRows(columnAt(rows, flags), rows.rows);
    const batch = mask === undefined ? input : filterPartitions(input, mask);
    const results: ColumnBatch[] = [];
    for (const [at, partition] of batch.partitions.entries()) {
      if (pacer.isDue) await pacer.pace();
      const own = sliceBatch(batch, startOf(batch, at), batch.ends[at] as number);
      if (own.rows === 0) continue;
      if (this.#current?.partition !== partition)
        this.#current = { partition, compute: make(parameters, (bytes) => this.#reserve(bytes)) };
      const values = this.#current.compute(columnAt(own, 0), () => timesInRowOrder(own, descending));
      results.push({ rows: own.rows, times: undefined, columns: [values] });
    }
    const column = results.length === 0 ? emptyColumn(type, 0) : columnAt(concatBatches(results), 0);
    if (mask === undefined) return column;
    return spreadColumn(column, Int32Array.from(mask.keys().filter((row) => mask[row] === 1)), input.rows);
  }
}

/** The functions expect ascending times, so descending ones are mirrored. */
function timesInRowOrder(batch: ColumnBatch, descending: boolean): Column {
  const times = timeColumn(batch);
  if (descending) (times.values as BigInt64Array).set((times.values as BigInt64Array).map((time) => ~time));
  return times;
}

/** Finds the values that repeat a time within their partition. They are skipped, and do not count as gaps. */
class FirstOfEachTime {
  #partition: string | undefined;
  #base: bigint | undefined;
  #offset = Number.NaN;

  /** Returns 1 for each row to keep, or undefined if all are kept. The values are in the first column. */
  maskOf(batch: PartitionedBatch): Uint8Array | undefined {
    const { rows, times, partitions, ends } = batch;
    const column = columnAt(batch, 0);
    const mask = new Uint8Array(rows).fill(1);
    if (times.base !== this.#base) this.#offset = Number.NaN;
    this.#base = times.base;
    for (let at = 0, row = 0; at < partitions.length; at++) {
      if (partitions[at] !== this.#partition) this.#offset = Number.NaN;
      this.#partition = partitions[at];
      for (const end = ends[at] as number; row < end; row++) {
        if (!isPresent(column, row)) continue;
        if (times.offsets[row] === this.#offset) mask[row] = 0;
        this.#offset = times.offsets[row] as number;
      }
    }
    return mask.includes(0) ? mask : undefined;
  }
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

function addStage(rows: AsyncIterable<ColumnBatch>, stage: Stage, options: ChoiceOptions): AsyncGenerator<ColumnBatch> {
  const { columns, kept, calls } = stage;
  const feed = new Feed(rows, stage, options);
  const places = [...kept, ...calls.map(({ at }) => at)];
  return mapBatches(mergeByTime(feed.streams, options), (batch) =>
    withColumns(batch, arranged(columns.length, batch.rows, batch.columns, places)),
  );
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
  readonly #source: AsyncIterator<ColumnBatch>;
  readonly #options: ChoiceOptions;
  /** The indexes of the input columns to keep. Undefined if the input rows are not kept. */
  readonly #kept: readonly number[] | undefined;
  readonly #rows: Waiting = [];
  readonly #calls: readonly RunningCall[];
  readonly #advice: string;
  readonly #parts: Parts;
  #reading: Promise<void> | undefined;
  #ended = false;

  constructor(rows: AsyncIterable<ColumnBatch>, { columns, kept, keepsRows, calls }: Stage, options: ChoiceOptions) {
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
    const batch = partitioned(next.value);
    const runs = this.#calls.map(({ run }) => run);
    const inputs = await this.#parts.columns(batch, (part) => runAll(runs, programInput(part, this.#options)));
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
