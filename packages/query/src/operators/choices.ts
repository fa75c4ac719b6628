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
import { type Points, pointsIn, rowsOfPoints } from "../functions/points.ts";
import { timeColumn } from "../functions/times.ts";
import { mergeByTime, type TypedStream } from "./merge.ts";
import { Parts } from "./parts.ts";
import { withOrder } from "./row-order.ts";

export interface ChoiceOptions {
  /** The types of the columns of the rows. */
  readonly types: readonly SeriesType[];
  /** The places of the columns that are needed afterwards. The others may come out without values. */
  readonly needed: ReadonlySet<number>;
  /** All rows stay, as those of windows do. */
  readonly keepsRows: boolean;
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
}

/**
 * Adds the columns of the calls behind those of the rows. In ascending order of time, functions of neighbours know their
 * values at once. Otherwise a row waits until all of its values are certain. When only columns of calls are needed, only
 * rows in which these have a value come out, and no others wait.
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
        ? addNeighbours(made, { columns, kept, calls: now }, options.pacer)
        : addStage(
            made,
            { columns, kept, keepsRows: keepsRows || kept.length > 0, calls: now },
            { ...options, descending },
          );
  }
  yield* made;
}

/** Inner calls come first. Even stages have functions of neighbours, odd ones the others. */
function stageOf({ stage, function: name }: ChoiceCall): number {
  return stage * 2 + (name in NEIGHBOUR_FUNCTIONS ? 0 : 1);
}

interface Stage {
  readonly columns: readonly SeriesType[];
  /** The places of the columns that the rows keep. */
  readonly kept: readonly number[];
  /** False: only rows with a value of a call come out. */
  readonly keepsRows: boolean;
  readonly calls: readonly ChoiceCall[];
}

interface StageOptions extends Pick<ChoiceOptions, "budget" | "pacer"> {
  readonly descending: boolean;
}

async function* addNeighbours(
  rows: AsyncIterable<ColumnBatch>,
  { columns, kept, calls }: Omit<Stage, "keepsRows">,
  pacer: QueryPacer,
): AsyncGenerator<ColumnBatch> {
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
}

/** So many columns, with those that are needed at their places. */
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

/** Batches that a stream has not handed out yet. */
type Waiting = ColumnBatch[];

interface RunningCall {
  readonly type: SeriesType;
  readonly run: ProgramRun;
  readonly chooser: Chooser;
  readonly found: Waiting;
}

/** Reads the rows once, for a stream of the rows and one for each call. */
class Feed {
  readonly streams: readonly TypedStream[];
  hasTime = true;
  readonly #source: AsyncIterator<ColumnBatch>;
  readonly #options: StageOptions;
  /** Undefined: the rows are not kept. */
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

  /** Reads one batch, however many streams ask for more at a time. */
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

  /** A last row without a value says that the values up to there are certain, so that rows need not wait for others. */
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

/** Results without times have one row. */
function atOneTime({ rows, columns }: ColumnBatch): ColumnBatch {
  return { rows, times: { base: 0n, offsets: new Float64Array(rows) }, columns };
}
