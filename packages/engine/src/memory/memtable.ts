import { assert } from "@ringtide/common";
import {
  type BlockView,
  type Column,
  type ColumnBatch,
  columnFromValues,
  DataType,
  type EncoderVersion,
  ERA_SPAN,
  encodeBlock,
  eraOf,
  MAX_BLOCK_COLUMNS,
  MAX_INSERT_DECODED_BYTES,
  openBlock,
  pooledValues,
  sharedMemory,
  sortBatchByTime,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import type { Device } from "../schema/schema.ts";
import { type BlockSource, blockSource, type Source, type Wanted } from "../sources/source.ts";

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
  /** The position of each series in `series`, by id. Built only when a read requests a different series order. */
  columns?: ReadonlyMap<number, number>;
  /** The values in row-major order. An array per row would use more memory than its values. */
  readonly values: Value[];
}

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
class RowBuffer {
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
    const rows = this.#offsets.length;
    const { series } = this;
    const latestRow = this.#latestRow;
    const seriesAt = (columns: readonly number[]) => columns.map((column) => series[column] as Wanted);
    return {
      index,
      seriesIds: series.map(({ id }) => id),
      rows,
      base: this.#base,
      first: this.#first,
      last: this.#last,
      statistics: () => undefined,
      valueAtLast: (column) => this.#valueIn(latestRow, series[column] as Wanted, column),
      decodedBytes: () => Math.max(rows * VALUE_BYTES, this.#sizeBytes / series.length),
      load: (columns) => Promise.resolve(this.#batchOf(rows, seriesAt(columns))),
      decode: (columns) => this.#batchOf(rows, seriesAt(columns), pooledValues),
    };
  }

  /** Returns the value as an encoded column would return it, or undefined if the row has none. */
  #valueIn(row: number, { id, type }: Wanted, guess: number): Value | undefined {
    const run = this.#runs.findLast(({ firstRow }) => firstRow <= row) as Run;
    const column = columnIn(run, id, guess);
    const value = column === undefined ? undefined : run.values[(row - run.firstRow) * run.series.length + column];
    if (type === DataType.DOUBLE && typeof value === "number") return value;
    return valueAt(columnFromValues(type, [value]), 0) ?? undefined;
  }

  /** All rows in ascending order of time, one per time, with the columns of `series`. */
  toBatch(): ColumnBatch {
    return this.#batchOf(this.#offsets.length, this.series);
  }

  /** A batch of the first `count` rows. */
  #batchOf(count: number, series: readonly Wanted[], pooled?: typeof pooledValues): ColumnBatch {
    assert(count > 0, "a row buffer has rows");
    const allocate =
      pooled ??
      sharedMemory(
        series.map(({ type }) => type),
        count,
      );
    const columns = series.map(
      ({ id, type }, guess): Column => columnFromValues(type, this.#valuesOf(id, guess, count), allocate),
    );
    const offsets = (pooled?.(DataType.DOUBLE, count).values as Float64Array | undefined) ?? new Float64Array(count);
    for (let row = 0; row < count; row++) offsets[row] = this.#offsets[row] as number;
    return sortBatchByTime({ rows: count, times: { base: this.#base, offsets }, columns });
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

function columnIn(run: Run, id: number, guess: number): number | undefined {
  if (run.series[guess]?.id === id) return guess;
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

/** Holds one device's data in a memtable: encoded blocks, oldest first, and buffered rows newer than all of them. */
class DeviceData {
  readonly id: number;
  readonly slot: number;
  readonly blocks: BlockSource[] = [];
  rows: RowBuffer | undefined;
  /** Log position of the newest row in `rows`. */
  rowsIndex = 0;

  constructor({ id, slot }: Device) {
    this.id = id;
    this.slot = slot;
  }
}

/** The data of one device when its memtable is written to a file: all rows are in blocks. */
export interface SealedDevice {
  readonly id: number;
  readonly slot: number;
  /** Oldest first. */
  readonly blocks: readonly BlockSource[];
}

/** Approximate memory of a block on top of its bytes: header view, source and list entry. */
const BLOCK_OVERHEAD_BYTES = 1536;

/**
 * Holds the writes since the last FLUSH, by device. The next FLUSH freezes the memtable, which keeps serving reads
 * until its file is durable.
 */
export class Memtable {
  readonly #devices = new Map<number, DeviceData>();
  readonly #encoderVersion: EncoderVersion;
  #blockBytes = 0;
  /** Memory of the rows that are not encoded yet. */
  #rowBytes = 0;
  #minTime: bigint | undefined;

  constructor(encoderVersion: EncoderVersion) {
    this.#encoderVersion = encoderVersion;
  }

  /** Estimated memory of the memtable. */
  get sizeBytes(): number {
    return this.#blockBytes + this.#rowBytes;
  }

  /** The time of the oldest point, or undefined if the memtable is empty. */
  get minTime(): bigint | undefined {
    return this.#minTime;
  }

  /** Adds an encoded block without copying it. Column i is the series `seriesIds[i]`. */
  addBlock(device: Device, index: number, seriesIds: readonly number[], view: BlockView, bytes: Uint8Array): void {
    const data = this.#data(device);
    this.#noteTime(view.base + BigInt(view.firstTime));
    this.#sealRows(data);
    this.#push(data, blockSource(index, seriesIds, view, bytes));
  }

  addRow(device: Device, index: number, row: Row): void {
    const data = this.#data(device);
    this.#noteTime(row.time);
    if (data.rows !== undefined && !data.rows.accepts(row)) this.#sealRows(data);
    data.rows ??= new RowBuffer(eraOf(row.time));
    const before = data.rows.sizeBytes;
    data.rows.add(row);
    data.rowsIndex = index;
    this.#rowBytes += data.rows.sizeBytes - before;
    if (data.rows.isFull) this.#sealRows(data);
  }

  /** Encodes the device's buffered rows as a block, so that a deletion can apply to them but not to later rows. */
  sealRowsOf(deviceId: number): void {
    const data = this.#devices.get(deviceId);
    if (data !== undefined) this.#sealRows(data);
  }

  /**
   * Yields all devices by slot and id. The memtable must be frozen. Each device's buffered rows are encoded only when
   * it is reached, which avoids one long pause.
   */
  *sealedDevices(): Generator<SealedDevice> {
    const devices = Array.from(this.#devices.values());
    for (const data of devices.sort((a, b) => a.slot - b.slot || a.id - b.id)) {
      this.#sealRows(data);
      yield data;
    }
  }

  /** The current sources of a device, oldest first. Later writes do not change the list. */
  sourcesOf(deviceId: number): Source[] {
    const data = this.#devices.get(deviceId);
    if (data === undefined) return [];
    const sources: Source[] = data.blocks.slice();
    if (data.rows !== undefined) sources.push(data.rows.toSource(data.rowsIndex));
    return sources;
  }

  #noteTime(time: bigint): void {
    if (this.#minTime === undefined || time < this.#minTime) this.#minTime = time;
  }

  #data(device: Device): DeviceData {
    let data = this.#devices.get(device.id);
    if (data === undefined) {
      data = new DeviceData(device);
      this.#devices.set(device.id, data);
    }
    return data;
  }

  #sealRows(data: DeviceData): void {
    const { rows } = data;
    if (rows === undefined) return;
    data.rows = undefined;
    this.#rowBytes -= rows.sizeBytes;
    const bytes = encodeBlock(rows.toBatch(), this.#encoderVersion);
    const seriesIds = rows.series.map(({ id }) => id);
    this.#push(data, blockSource(data.rowsIndex, seriesIds, openBlock(bytes), bytes));
  }

  #push(data: DeviceData, block: BlockSource): void {
    data.blocks.push(block);
    this.#blockBytes += block.bytes.length + BLOCK_OVERHEAD_BYTES;
  }
}
