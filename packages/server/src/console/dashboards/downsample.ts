/* Reduces the rows of any result with times to those that shape its plot, while they stream by. */

import { batchBytes } from "@ringtide/query";
import {
  type Column,
  type ColumnBatch,
  concatBatches,
  hasBytes,
  isPresent,
  takeRows,
  valueAt,
  valuesIn,
} from "@ringtide/tsfile";

export const MAX_PLOT_ROWS = 10_000;
export const MAX_RESULT_BYTES = 2 * 1024 * 1024;
/** The windows of a range start about as narrow as a pixel, and are joined in pairs while there are too many rows. */
const MAX_WINDOWS = 1024;
const MIN_WINDOWS = 128;
const MAX_TEXTS_PER_WINDOW = 8;

export class Downsampler {
  batches: ColumnBatch[] = [];
  /** True once a row was left out. */
  isReduced = false;
  readonly #rangeTicks: number;
  readonly #keyColumns: number;
  /** Undefined while all rows fit. */
  #windows: number | undefined;
  #rows = 0;
  #bytes = 0;

  /** The first `keyColumns` columns, such as the device, say which line a row belongs to. */
  constructor(rangeTicks: bigint, keyColumns: number) {
    this.#rangeTicks = Number(rangeTicks);
    this.#keyColumns = keyColumns;
  }

  /** Stops and returns false if the rows do not fit even with the widest windows. */
  async addAll(batches: AsyncIterable<ColumnBatch>): Promise<boolean> {
    for await (const batch of batches) if (!this.#add(batch)) return false;
    this.#compact();
    return true;
  }

  #add(batch: ColumnBatch): boolean {
    this.#keep(batch);
    if (this.#fits(1)) return true;
    this.#windows ??= MAX_WINDOWS;
    this.#compact();
    // Some room must remain, or each further batch would repeat this work.
    while (!this.#fits(0.8) && this.#windows > MIN_WINDOWS) {
      this.#windows /= 2;
      this.#compact();
    }
    return this.#fits(1);
  }

  /** Reduces the windows that span batches. */
  #compact(): void {
    if (this.#windows === undefined) return;
    // The times of a batch must have one base.
    const runs: ColumnBatch[][] = [];
    for (const batch of this.batches) {
      const run = runs.at(-1);
      if (run !== undefined && run[0]?.times?.base === batch.times?.base) run.push(batch);
      else runs.push([batch]);
    }
    this.batches = [];
    this.#rows = 0;
    this.#bytes = 0;
    for (const run of runs) this.#keep(concatBatches(run));
  }

  #fits(share: number): boolean {
    return this.#rows <= share * MAX_PLOT_ROWS && this.#bytes <= share * MAX_RESULT_BYTES;
  }

  #keep(batch: ColumnBatch): void {
    const kept =
      this.#windows === undefined ? batch : reduce(batch, this.#keyColumns, this.#rangeTicks / this.#windows);
    this.isReduced ||= kept.rows < batch.rows;
    this.batches.push(kept);
    this.#rows += kept.rows;
    this.#bytes += batchBytes(kept);
  }
}

/** Windows start at multiples of their length, so that a plot keeps its shape as time passes. */
function reduce(batch: ColumnBatch, keyColumns: number, windowTicks: number): ColumnBatch {
  if (batch.times === undefined) return batch;
  const { offsets } = batch.times;
  const phase = Number(batch.times.base) % windowTicks;
  const columns = batch.columns.slice(keyColumns);
  const kept = new Set<number>();
  for (const rows of linesOf(batch, keyColumns))
    for (let from = 0, to = 0; from < rows.length; from = to) {
      const start = Math.floor((phase + (offsets[rows[from] as number] as number)) / windowTicks) * windowTicks - phase;
      for (to++; to < rows.length; to++) {
        const offset = offsets[rows[to] as number] as number;
        if (offset < start || offset >= start + windowTicks) break;
      }
      const inWindow = rows.subarray(from, to);
      for (const column of columns) for (const row of shapingRows(column, inWindow)) kept.add(row);
    }
  return takeRows(batch, Uint32Array.from(kept).sort());
}

/** Groups the numbers of the rows by their keys. */
export function linesOf({ rows, columns }: ColumnBatch, keyColumns: number): readonly Uint32Array[] {
  if (columns.slice(0, keyColumns).every((column) => isConstant(column, rows))) {
    const all = new Uint32Array(rows);
    for (let row = 0; row < rows; row++) all[row] = row;
    return [all];
  }
  const keys = columns.slice(0, keyColumns).map(valuesIn);
  const lines = new Map<string, number[]>();
  let line: number[] = [];
  for (let row = 0; row < rows; row++) {
    if (row === 0 || keys.some((key) => key[row] !== key[row - 1])) {
      const name = keys.map((key) => key[row]).join("\0");
      line = lines.get(name) ?? [];
      lines.set(name, line);
    }
    line.push(row);
  }
  return Array.from(lines.values(), (numbers) => Uint32Array.from(numbers));
}

/** Most batches are of one device, which shows without decoding its name in each row. */
function isConstant(column: Column, rows: number): boolean {
  if (!hasBytes(column)) return false;
  const { offsets, bytes } = column.values;
  const [start = 0, second = 0] = offsets;
  const length = second - start;
  for (let row = 2; row <= rows; row++) if (offsets[row] !== start + row * length) return false;
  const end = start + rows * length;
  return Buffer.compare(bytes.subarray(start, end - length), bytes.subarray(second, end)) === 0;
}

/** Returns the rows with the first and the last value, and with the finite extremes or the first of each text. */
function shapingRows(column: Column, window: Uint32Array): Iterable<number> {
  const rows = column.present === undefined ? window : window.filter((row) => isPresent(column, row));
  if (rows.length <= 2) return rows;
  const first = rows[0] as number;
  const last = rows.at(-1) as number;
  if (hasBytes(column)) {
    const firstRows = new Map<unknown, number>();
    for (const row of rows) {
      const text = valueAt(column, row);
      if (!firstRows.has(text)) firstRows.set(text, row);
      if (firstRows.size === MAX_TEXTS_PER_WINDOW) break;
    }
    return [...firstRows.values(), last];
  }
  const min = { row: first, value: Number.POSITIVE_INFINITY };
  const max = { row: first, value: Number.NEGATIVE_INFINITY };
  const { values } = column;
  for (let at = 0; at < rows.length; at++) {
    const row = rows[at] as number;
    const value = Number(values[row]);
    if (!Number.isFinite(value)) continue;
    if (value < min.value) {
      min.row = row;
      min.value = value;
    }
    if (value > max.value) {
      max.row = row;
      max.value = value;
    }
  }
  return [first, min.row, max.row, last];
}
