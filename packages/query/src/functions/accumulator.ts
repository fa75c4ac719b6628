/*
 * The interface of aggregate state. A cell is one partition in one window, and is addressed by number. An accumulator
 * holds one kind of state for all cells, so that one loop can process a whole batch.
 */

import type { Runs } from "@ringtide/engine";
import {
  aggregateRange,
  type Column,
  type ColumnStatistics,
  DataType,
  hasBytes,
  type SeriesType,
  type TimeVector,
} from "@ringtide/tsfile";
import { doublesOf, halvesOf, roundedAt } from "./numbers.ts";

/** Charges memory to the query, or releases it if `bytes` is negative. It throws if the query exceeds its limit. */
export type Hold = (bytes: number, advice?: string) => void;

/** The state of some cells, in a form that can be sent to another thread. */
export interface CellStates {
  readonly numbers: Float64Array;
  readonly texts?: readonly string[];
}

/** The first and the last time of a window, inclusive. */
export interface WindowSpan {
  readonly first: bigint;
  readonly last: bigint;
}

/** Bounds for the times of some rows, as offsets from `base`. */
export interface TimeBounds {
  readonly base: bigint;
  readonly first: number;
  readonly last: number;
}

export interface Accumulator {
  /** The memory of each cell. Anything more is charged through `Hold`. */
  readonly cellBytes: number;
  /** Set if `updateFromStatistics` with the result of `aggregateRange` is equivalent to reading each value. */
  readonly scansFor?: "sum" | "extreme";
  /** True if it keeps the values of single points. Of statistics, it then needs `first` or `last`. */
  readonly keepsValues?: boolean;
  /** Grows the capacity. New cells are empty. */
  resize(cells: number): void;
  /**
   * Tells a new cell its window, and the partition's last earlier cell. It is called only for windows without gaps or
   * overlaps, and only if a function has `spansWindows`. Results are then final only at the end of the partition.
   */
  link?(cell: number, window: WindowSpan, previous: number | undefined): void;
  /** Says that the next rows of a cell do not directly follow its previous ones. */
  interrupt?(cell: number): void;
  update(rows: InputRows): void;
  /** The statistics describe at least one point. */
  updateFromStatistics?(cell: number, base: bigint, statistics: ColumnStatistics): void;
  /** True if no points within these statistics and times can change the cell. */
  ignores?(cell: number, statistics: ColumnStatistics, times: TimeBounds): boolean;
  state?(cells: Uint32Array): CellStates;
  merge?(state: CellStates, cells: Uint32Array): void;
  /** Makes the cells empty again. */
  release(cells: Uint32Array): void;
}

/** The number of rows that are summed naively. These partial sums are then added with compensation. */
export const SUMMED_ROWS = 4096;

/** From this average length on, runs are faster in the SIMD loop of `aggregateRange`. */
const LONG_RUN_ROWS = 256;

/** The converted values of the current `InputRows`. It grows to the largest batch. */
let scratch = new Float64Array(0);

/**
 * The rows of one update. The ids of the runs are cells. Runs may overlap and come in any time order. Within a run, the
 * times either ascend or descend, and may repeat.
 */
export class InputRows {
  readonly columns: readonly Column[];
  /** The first column, which for most functions is the only one. */
  readonly column: Column;
  readonly times: TimeVector;
  readonly runs: Runs;
  #doubles: Float64Array | undefined;
  #secondDoubles: Float64Array | undefined;

  constructor(columns: readonly Column[], times: TimeVector, runs: Runs) {
    this.columns = columns;
    this.column = columns[0] as Column;
    this.times = times;
    this.runs = runs;
  }

  /**
   * The values of `column` as doubles, so that each loop sees one array type. Only the rows of the runs are valid, and
   * only during this update.
   */
  get doubles(): Float64Array {
    this.#doubles ??= doublesOfRuns(this.column, this.runs);
    return this.#doubles;
  }

  /** The values of the second column, converted once for all runs. */
  get secondDoubles(): Float64Array {
    const column = this.columns[1] as Column;
    this.#secondDoubles ??= hasBytes(column) ? new Float64Array(0) : doublesOf(column);
    return this.#secondDoubles;
  }
}

function doublesOfRuns(column: Column, { count, from, to }: Runs): Float64Array {
  if (column.type === DataType.DOUBLE) return column.values;
  // A missing series may be a TEXT column. All its rows are null, so none is read.
  if (hasBytes(column)) return scratch;
  if (scratch.length < column.values.length) scratch = new Float64Array(column.values.length);
  const halves = column.type === DataType.INT64 ? halvesOf(column.values) : undefined;
  for (let run = 0; run < count; ) {
    const start = from[run] as number;
    let end = to[run++] as number;
    // Converting the rows of a small gap is cheaper than another call.
    while (run < count && (from[run] as number) >= start && (from[run] as number) <= end + 64)
      end = Math.max(end, to[run++] as number);
    if (column.type === DataType.INT64) convertIntegers(halves as Int32Array, start, end, scratch);
    else scratch.set(column.values.subarray(start, end), start);
  }
  return scratch;
}

function convertIntegers(halves: Int32Array, from: number, to: number, out: Float64Array): void {
  for (let row = from; row < to; row++) out[row] = roundedAt(halves, row);
}

/** The accumulators of one input. The functions of that input share them. */
export class InputAccumulators {
  readonly type: SeriesType;
  readonly hold: Hold;
  readonly all: Accumulator[] = [];
  readonly #keys: string[] = [];
  #findsExtremes = false;

  constructor(type: SeriesType, hold: Hold) {
    this.type = type;
    this.hold = hold;
  }

  /** Returns the accumulator with this key, if an earlier function has created it. */
  find<T extends Accumulator>(key: string): T | undefined {
    const at = this.#keys.indexOf(key);
    return at < 0 ? undefined : (this.all[at] as T);
  }

  /** Returns the accumulator with this key, and creates it for the first function that needs it. */
  shared<T extends Accumulator>(key: string, create: () => T): T {
    const known = this.find<T>(key);
    if (known !== undefined) return known;
    const accumulator = create();
    this.#keys.push(key);
    this.all.push(accumulator);
    this.#findsExtremes ||= accumulator.scansFor === "extreme";
    return accumulator;
  }

  update(rows: InputRows): void {
    // A sum alone gains nothing from SIMD, because its additions keep their order.
    const usesSimd = this.#findsExtremes && suitsSimd(rows);
    if (usesSimd) this.#scanOnce(rows);
    for (const accumulator of this.all) if (!usesSimd || accumulator.scansFor === undefined) accumulator.update(rows);
  }

  /** Finds the minimum, the maximum and the sum in one pass. */
  #scanOnce({ column, runs }: InputRows): void {
    for (let run = 0; run < runs.count; run++) {
      const end = runs.to[run] as number;
      for (let row = runs.from[run] as number; row < end; row += SUMMED_ROWS) {
        const statistics = aggregateRange(column, undefined, row, Math.min(end, row + SUMMED_ROWS));
        for (const accumulator of this.all)
          if (accumulator.scansFor !== undefined)
            accumulator.updateFromStatistics?.(runs.ids[run] as number, 0n, statistics);
      }
    }
  }
}

function suitsSimd({ column, runs }: InputRows): boolean {
  if (column.present !== undefined || column.type === DataType.INT64) return false;
  let rows = 0;
  for (let run = 0; run < runs.count; run++) rows += (runs.to[run] as number) - (runs.from[run] as number);
  return rows > runs.count * LONG_RUN_ROWS;
}
