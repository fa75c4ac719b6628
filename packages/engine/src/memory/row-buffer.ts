import { assert } from "@ringtide/common";
import {
  type Column,
  type ColumnBatch,
  columnFromValues,
  DataType,
  ERA_SPAN,
  MAX_BLOCK_COLUMNS,
  MAX_INSERT_DECODED_BYTES,
  pooledValues,
  sharedMemory,
  sortBatchByTime,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import type { Source, Wanted } from "../sources/source.ts";

/** One row: its series, each once, and a value for each. */
export interface Row {
  readonly time: bigint;
  readonly series: readonly Wanted[];
  readonly values: readonly Value[];
}

/** Consecutive rows with values of the same series. */
interface Run {
  readonly firstRow: number;
  readonly series: readonly Wanted[];
  /** The position of each series in `series`, by id. Built only when a read of a wide run requests another order. */
  columns?: ReadonlyMap<number, number>;
  /** The values in row-major order. An array per row would use more memory than its values. */
  readonly values: Value[];
}

const FEW_SERIES = 32;
const MAX_ROWS = 1024;
const MAX_BYTES = 2 * 1024 * 1024;
/** The maximum number of cells, including empty ones, in the block that is encoded from the rows. */
const MAX_CELLS = MAX_INSERT_DECODED_BYTES / 8;
/** Approximate memory of a row, a run and a value, excluding text characters. */
const ROW_BYTES = 32;
const RUN_BYTES = 128;
const VALUE_BYTES = 16;
const TEXT_UNIT_BYTES = 2;

/** Collects single rows of one device and one era, in the order of arrival, until they are encoded as a block. */
export class RowBuffer {
  readonly #base: bigint;
  readonly #end: bigint;
  /** Times, as offsets from the start of the era. */
  #offsets: number[] = [];
  #first = Number.POSITIVE_INFINITY;
  #last = Number.NEGATIVE_INFINITY;
  /** The most recently added row whose time is `#last`. */
  #latestRow = 0;
  #runs: Run[] = [];
  /** All series by id, in order of first use. Undefined while the first run has all of them. */
  #series: Map<number, Wanted> | undefined;
  #sizeBytes = 0;

  /** `base` is the start of the era. */
  constructor(base: bigint) {
    this.#base = base;
    this.#end = base + ERA_SPAN;
  }

  /** Estimated memory of the buffer. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The series of the columns of `toBatch`, in order of first use. */
  get series(): readonly Wanted[] {
    return this.#series === undefined ? (this.#runs[0]?.series ?? []) : Array.from(this.#series.values());
  }

  get isFull(): boolean {
    return this.#offsets.length >= MAX_ROWS || this.#sizeBytes >= MAX_BYTES;
  }

  /**
   * False when the row needs a new buffer: it is in another era, is too large, or would add too many columns or cells
   * (even empty ones) for a block.
   */
  accepts(row: Row): boolean {
    if (row.time < this.#base || row.time >= this.#end || this.#sizeBytes + rowBytes(row) > MAX_BYTES) return false;
    const known = this.#series?.size ?? this.#runs[0]?.series.length ?? 0;
    if (this.#fits(known + row.series.length)) return true;
    const ids = new Set(this.series.map(({ id }) => id));
    for (const { id } of row.series) ids.add(id);
    return this.#fits(ids.size);
  }

  #fits(columns: number): boolean {
    return columns <= MAX_BLOCK_COLUMNS && columns * (this.#offsets.length + 1) <= MAX_CELLS;
  }

  add(row: Row): void {
    const { time, series, values } = row;
    const offset = Number(time - this.#base);
    this.#first = Math.min(this.#first, offset);
    if (offset >= this.#last) this.#latestRow = this.#offsets.length;
    this.#last = Math.max(this.#last, offset);
    this.#sizeBytes += rowBytes(row);
    const run = this.#runs.at(-1);
    if (run === undefined) {
      // An array literal has no unused capacity. That saves memory, because many devices have a single row.
      this.#offsets = [offset];
      this.#runs = [{ firstRow: 0, series, values: values.slice() }];
      return;
    }
    const firstRow = this.#offsets.push(offset) - 1;
    if (hasSameSeries(run, series)) for (const value of values) run.values.push(value);
    else this.#begin({ firstRow, series, values: values.slice() });
  }

  /** Starts a new run, for rows whose series differ from the previous row's. */
  #begin(run: Run): void {
    this.#series ??= new Map(this.series.map((each) => [each.id, each]));
    for (const each of run.series) if (!this.#series.has(each.id)) this.#series.set(each.id, each);
    this.#runs.push(run);
    this.#sizeBytes += RUN_BYTES;
  }

  /**
   * The current rows as a source for reads. A read decodes only the columns that it asks for. `index` is the log
   * position of the newest row.
   */
  toSource(index: number): Source {
    const times = { base: this.#base, first: this.#first, last: this.#last };
    return new BufferedRows(this, index, this.#offsets.length, this.#latestRow, times);
  }

  /** Returns the value as an encoded column would return it, or undefined if the row has none. */
  valueIn(row: number, { id, type }: Wanted, guess: number): Value | undefined {
    const runs = this.#runs;
    const run = (runs.length === 1 ? runs[0] : runs.findLast(({ firstRow }) => firstRow <= row)) as Run;
    const column = columnIn(run, id, guess);
    const value = column === undefined ? undefined : run.values[(row - run.firstRow) * run.series.length + column];
    if (type === DataType.DOUBLE && typeof value === "number") return value;
    return valueAt(columnFromValues(type, [value]), 0) ?? undefined;
  }

  /** All rows in ascending order of time, one per time, with the columns of `series`. */
  toBatch(): ColumnBatch {
    return this.batchOf(this.#offsets.length, this.series);
  }

  /** A batch of the first `count` rows. */
  batchOf(count: number, series: readonly Wanted[], pooled?: typeof pooledValues): ColumnBatch {
    assert(count > 0, "a row buffer has rows");
    const allocate =
      pooled ??
      sharedMemory(
        series.map(({ type }) => type),
        count,
      );
    const columns = series.map(
      ({ id, type }, guess): Column =>
        (type === DataType.DOUBLE ? this.#doublesOf(id, guess, count, allocate) : undefined) ??
        columnFromValues(type, this.#valuesOf(id, guess, count), allocate),
    );
    const offsets = (pooled?.(DataType.DOUBLE, count).values as Float64Array | undefined) ?? new Float64Array(count);
    for (let row = 0; row < count; row++) offsets[row] = this.#offsets[row] as number;
    return sortBatchByTime({ rows: count, times: { base: this.#base, offsets }, columns });
  }

  /** The fast path of `batchOf`. Undefined unless the first run has all `count` rows and the series. */
  #doublesOf(id: number, guess: number, count: number, allocate: typeof pooledValues): Column | undefined {
    const run = this.#runs[0] as Run;
    const width = run.series.length;
    const column = run.values.length < count * width ? undefined : columnIn(run, id, guess);
    if (column === undefined) return undefined;
    const values = allocate(DataType.DOUBLE, count).values as Float64Array;
    for (let row = 0; row < count; row++) values[row] = run.values[row * width + column] as number;
    return { type: DataType.DOUBLE, values, present: undefined };
  }

  /**
   * The values of one series in the first `count` rows; undefined where a row has none. `guess` is the likely position
   * of the series within a run.
   */
  #valuesOf(id: number, guess: number, count: number): (Value | undefined)[] {
    const found: (Value | undefined)[] = new Array(count).fill(undefined);
    for (const run of this.#runs) {
      const { firstRow, series, values } = run;
      if (firstRow >= count) break;
      const column = columnIn(run, id, guess);
      if (column === undefined) continue;
      for (let row = firstRow, i = column; row < count && i < values.length; row++, i += series.length)
        found[row] = values[i];
    }
    return found;
  }
}

/** The rows that a buffer had when a read began. It is a class because a fleet query creates one per device. */
class BufferedRows implements Source {
  readonly index: number;
  readonly seriesIds: readonly number[];
  readonly rows: number;
  readonly base: bigint;
  readonly first: number;
  readonly last: number;
  readonly #buffer: RowBuffer;
  readonly #series: readonly Wanted[];
  readonly #latestRow: number;

  constructor(buffer: RowBuffer, index: number, rows: number, latestRow: number, times: Times) {
    this.#buffer = buffer;
    this.#series = buffer.series;
    this.#latestRow = latestRow;
    this.index = index;
    this.seriesIds = this.#series.map(({ id }) => id);
    this.rows = rows;
    this.base = times.base;
    this.first = times.first;
    this.last = times.last;
  }

  statistics(): undefined {
    return undefined;
  }

  valueAtLast(column: number): Value | undefined {
    return this.#buffer.valueIn(this.#latestRow, this.#series[column] as Wanted, column);
  }

  decodedBytes(): number {
    return Math.max(this.rows * VALUE_BYTES, this.#buffer.sizeBytes / this.#series.length);
  }

  load(columns: readonly number[]): Promise<ColumnBatch> {
    return Promise.resolve(this.#batchOf(columns));
  }

  decode(columns: readonly number[]): ColumnBatch {
    return this.#batchOf(columns, pooledValues);
  }

  #batchOf(columns: readonly number[], pooled?: typeof pooledValues): ColumnBatch {
    const series = columns.map((column) => this.#series[column] as Wanted);
    return this.#buffer.batchOf(this.rows, series, pooled);
  }
}

type Times = Pick<Source, "base" | "first" | "last">;

function columnIn(run: Run, id: number, guess: number): number | undefined {
  if (run.series[guess]?.id === id) return guess;
  // A map would stay in memory for each device that a query has read.
  if (run.series.length <= FEW_SERIES) {
    const column = run.series.findIndex((each) => each.id === id);
    return column < 0 ? undefined : column;
  }
  run.columns ??= new Map(run.series.map((each, i) => [each.id, i]));
  return run.columns.get(id);
}

function hasSameSeries(run: Run, series: readonly Wanted[]): boolean {
  if (run.series === series) return true;
  if (run.series.length !== series.length) return false;
  for (let i = 0; i < series.length; i++) if (run.series[i]?.id !== series[i]?.id) return false;
  return true;
}

function rowBytes({ values }: Row): number {
  let bytes = ROW_BYTES + values.length * VALUE_BYTES;
  for (const value of values) if (typeof value === "string") bytes += value.length * TEXT_UNIT_BYTES;
  return bytes;
}
