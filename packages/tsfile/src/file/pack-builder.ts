import { assert } from "@ringtide/common";
import { encodeBlock } from "../block/block.ts";
import { allocateValues, bytesOf, copyBits, type FixedValues, presenceBytes, widthOf } from "../columns.ts";
import type { EncoderVersion } from "../encoding/codes.ts";
import type { Effort } from "../encoding/columns.ts";
import { type Column, type ColumnBatch, type ColumnValues, DataType, hasBytes, type TimeVector } from "../types.ts";
import type { DevicePlace } from "./format.ts";
import { evenStep } from "./pack.ts";

/** The table needs a column for each value column, and four more. */
export const MAX_PACK_COLUMNS = 4000;

/** Rows [from, to) of a batch. */
export interface BatchRows {
  readonly batch: ColumnBatch;
  readonly from: number;
  readonly to: number;
}

/** A pack for `FileWriter.addPack`. */
export interface EncodedPack {
  /** In order of slot and id. */
  readonly members: readonly DevicePlace[];
  readonly base: bigint;
  /** Both are blocks without times. */
  readonly table: Uint8Array;
  readonly values: Uint8Array;
  /** The earliest and the latest time, as offsets from `base`. */
  readonly firstTime: number;
  readonly lastTime: number;
}

const TIME_BYTES = 8;

/** The memory of the rows, without null maps. It depends only on their values, not on how they were stored before. */
export function bytesOfRows({ batch, from, to }: BatchRows): number {
  let bytes = (to - from) * TIME_BYTES;
  for (const column of batch.columns) {
    bytes += (to - from) * widthOf(column.type);
    if (hasBytes(column)) bytes += (column.values.offsets[to] as number) - (column.values.offsets[from] as number);
  }
  return bytes;
}

/** Collects the rows of devices that have the same era and types, and encodes them as a pack. */
export class PackBuilder {
  readonly base: bigint;
  readonly types: readonly DataType[];
  rows = 0;
  /** The sum of `bytesOfRows`. */
  sizeBytes = 0;
  readonly #members: DevicePlace[] = [];
  readonly #rowCounts: number[] = [];
  /** By member, then column. */
  readonly #seriesIds: number[] = [];
  readonly #times = new GrowingColumn(DataType.DOUBLE);
  readonly #columns: readonly GrowingColumn[];
  /** The last rows are not copied yet: those of the next member often follow them in the same batch. */
  #pending: { readonly batch: ColumnBatch; readonly from: number; to: number } | undefined;

  constructor(base: bigint, types: readonly DataType[]) {
    assert(types.length > 0 && types.length <= MAX_PACK_COLUMNS, "a pack has a limited number of columns");
    this.base = base;
    this.types = types;
    this.#columns = types.map((type) => new GrowingColumn(type));
  }

  /** Adds a device's rows. The parts are in time order, have at least one row together, and must not change later. */
  add({ id, slot }: DevicePlace, seriesIds: readonly number[], parts: readonly BatchRows[]): void {
    assert(seriesIds.length === this.types.length, "each column must have a series");
    const before = this.rows;
    for (const part of parts) {
      const { batch, from, to } = part;
      if (this.#pending?.batch === batch && this.#pending.to === from) this.#pending.to = to;
      else {
        this.#copyPending();
        this.#pending = { batch, from, to };
      }
      this.rows += to - from;
      this.sizeBytes += bytesOfRows(part);
    }
    assert(this.rows > before, "a member has rows");
    this.#members.push({ id, slot });
    this.#rowCounts.push(this.rows - before);
    for (const seriesId of seriesIds) this.#seriesIds.push(seriesId);
  }

  #copyPending(): void {
    if (this.#pending === undefined) return;
    const { batch, from, to } = this.#pending;
    const { base, offsets } = batch.times as TimeVector;
    assert(base === this.base, "the members of a pack have one era");
    this.#times.append({ type: DataType.DOUBLE, values: offsets, present: undefined }, from, to);
    const columns = this.#columns;
    for (let c = 0; c < columns.length; c++) columns[c]?.append(batch.columns[c] as Column, from, to);
    this.#pending = undefined;
  }

  /** Call it once. */
  finish(version: EncoderVersion, effort?: Effort): EncodedPack {
    this.#copyPending();
    const members = this.#members;
    const times = this.#times.finish();
    const { firstTimes, spans } = subtractEvenTimes(times.values as Float64Array, this.#rowCounts);
    const table: Column[] = [
      { type: DataType.INT32, values: Int32Array.from(members, ({ id }) => id), present: undefined },
      { type: DataType.INT32, values: Int32Array.from(this.#rowCounts), present: undefined },
      { type: DataType.DOUBLE, values: firstTimes, present: undefined },
      { type: DataType.DOUBLE, values: spans, present: undefined },
      ...this.types.map((_, column) => this.#seriesDifferences(column)),
    ];
    const values = [times, ...this.#columns.map((column) => column.finish())];
    return {
      members,
      base: this.base,
      table: encodeBlock({ rows: members.length, times: undefined, columns: table }, version, effort),
      values: encodeBlock({ rows: this.rows, times: undefined, columns: values }, version, effort),
      firstTime: firstTimes.reduce((least, first) => Math.min(least, first)),
      lastTime: spans.reduce((most, span, m) => Math.max(most, (firstTimes[m] as number) + span), 0),
    };
  }

  /** Series that were created together have consecutive ids, so most of these columns are constant. */
  #seriesDifferences(column: number): Column {
    const ids = this.#seriesIds;
    const values = new Int32Array(this.#members.length);
    for (let m = 0, at = column; m < values.length; m++, at += this.types.length)
      values[m] = (ids[at] as number) - (column === 0 ? 0 : (ids[at - 1] as number));
    return { type: DataType.INT32, values, present: undefined };
  }
}

/** Replaces each member's times by their differences from evenly spaced times. */
function subtractEvenTimes(
  times: Float64Array,
  rowCounts: readonly number[],
): { readonly firstTimes: Float64Array; readonly spans: Float64Array } {
  const firstTimes = new Float64Array(rowCounts.length);
  const spans = new Float64Array(rowCounts.length);
  for (let m = 0, at = 0; m < rowCounts.length; m++) {
    const rows = rowCounts[m] as number;
    const first = times[at] as number;
    const last = times[at + rows - 1] as number;
    const step = evenStep(first, last, rows);
    firstTimes[m] = first;
    spans[m] = last - first;
    for (let row = 0, before = -1; row < rows; row++, at++) {
      const time = times[at] as number;
      assert(time > before, "the times of a member ascend");
      before = time;
      times[at] = time - (first + row * step);
    }
  }
  return { firstTimes, spans };
}

/** Up to this many values are copied one by one, which is faster than creating a view of them. */
const FEW_VALUES = 64;
const GROWTH = 4;

/** A column to which rows are appended. */
export class GrowingColumn {
  #column: ColumnValues;
  #capacity = 0;
  #rows = 0;
  /** Undefined until a source has a null map. */
  #present: Uint8Array | undefined;

  constructor(type: DataType) {
    this.#column = allocateValues(type, 0);
  }

  append(source: Column, from: number, to: number): void {
    assert(source.type === this.#column.type, "a column must have the type of its series");
    const at = this.#rows;
    if (at + to - from > this.#capacity) this.#grow(Math.max(at + to - from, GROWTH * this.#capacity));
    if (hasBytes(source)) this.#appendBytes(source.values.offsets, source.values.bytes, from, to);
    else if (!this.#copyFewDoubles(source, from, to))
      (this.#column.values as Uint8Array).set((source.values as Uint8Array).subarray(from, to), at);
    if (source.present !== undefined && this.#present === undefined) {
      this.#present = new Uint8Array(presenceBytes(this.#capacity));
      copyBits(undefined, 0, at, this.#present, 0);
    }
    if (this.#present !== undefined) copyBits(source.present, from, to - from, this.#present, at);
    this.#rows += to - from;
  }

  /** Gives up at a NaN, because an assignment need not keep its bits. */
  #copyFewDoubles(source: ColumnValues, from: number, to: number): boolean {
    if (source.type !== DataType.DOUBLE || to - from > FEW_VALUES) return false;
    const { values } = source;
    const out = this.#column.values as Float64Array;
    for (let row = from, at = this.#rows; row < to; row++, at++) {
      const value = values[row] as number;
      if (Number.isNaN(value)) return false;
      out[at] = value;
    }
    return true;
  }

  #appendBytes(sourceOffsets: Uint32Array, sourceBytes: Uint8Array, from: number, to: number): void {
    assert(hasBytes(this.#column), "the column has texts");
    const { type, values } = this.#column;
    const { offsets } = values;
    let { bytes } = values;
    const used = offsets[this.#rows] as number;
    const added = sourceBytes.subarray(sourceOffsets[from], sourceOffsets[to]);
    if (used + added.length > bytes.length) {
      bytes = new Uint8Array(2 * (used + added.length));
      bytes.set(values.bytes.subarray(0, used));
      this.#column = { type, values: { offsets, bytes } };
    }
    bytes.set(added, used);
    const shift = used - (sourceOffsets[from] as number);
    for (let row = from + 1; row <= to; row++)
      offsets[this.#rows + row - from] = (sourceOffsets[row] as number) + shift;
  }

  #grow(capacity: number): void {
    const old = this.#column;
    this.#capacity = capacity;
    if (hasBytes(old)) {
      const offsets = new Uint32Array(capacity + 1);
      offsets.set(old.values.offsets);
      this.#column = { type: old.type, values: { offsets, bytes: old.values.bytes } };
    } else {
      this.#column = allocateValues(old.type, capacity);
      bytesOf(this.#column.values as FixedValues).set(bytesOf(old.values));
    }
    if (this.#present === undefined) return;
    const present = new Uint8Array(presenceBytes(capacity));
    present.set(this.#present);
    this.#present = present;
  }

  /** Removes all rows, but keeps the memory. Later rows overwrite the result of `finish`. */
  clear(): void {
    this.#rows = 0;
    this.#present = undefined;
  }

  finish(): Column {
    const column = this.#column;
    const rows = this.#rows;
    const present = this.#present?.subarray(0, presenceBytes(rows));
    if (!hasBytes(column)) return { type: column.type, values: column.values.subarray(0, rows), present } as Column;
    const { offsets, bytes } = column.values;
    const values = { offsets: offsets.subarray(0, rows + 1), bytes: bytes.subarray(0, offsets[rows]) };
    return { type: column.type, values, present };
  }
}
