import { assert, copyBytes } from "@ringtide/common";
import {
  allocateValues,
  bytesOf,
  copyBits,
  type FixedValues,
  hasBit,
  presenceBytes,
  rowsOf,
  setBit,
  sliceBits,
  widthOf,
  wordsOf,
} from "./columns.ts";
import {
  type Column,
  type ColumnBatch,
  type ColumnValues,
  DataType,
  hasBytes,
  type TextVector,
  type TimeVector,
} from "./types.ts";

/** Rows [from, to) of a column. Shares the values instead of copying them. */
export function sliceColumn(column: Column, from: number, to: number): Column {
  const present = sliceBits(column.present, from, to);
  switch (column.type) {
    case DataType.BOOLEAN:
      return { type: column.type, values: column.values.subarray(from, to), present };
    case DataType.INT32:
      return { type: column.type, values: column.values.subarray(from, to), present };
    case DataType.INT64:
      return { type: column.type, values: column.values.subarray(from, to), present };
    case DataType.FLOAT:
      return { type: column.type, values: column.values.subarray(from, to), present };
    case DataType.DOUBLE:
      return { type: column.type, values: column.values.subarray(from, to), present };
    case DataType.TEXT:
    case DataType.BLOB: {
      const { offsets, bytes } = column.values;
      return { type: column.type, values: { offsets: offsets.subarray(from, to + 1), bytes }, present };
    }
  }
}

/** Rows [from, to) of a batch. Shares the values instead of copying them. */
export function sliceBatch(batch: ColumnBatch, from: number, to: number): ColumnBatch {
  assert(0 <= from && from <= to && to <= batch.rows, "the slice must be within the batch");
  if (from === 0 && to === batch.rows) return batch;
  const { times } = batch;
  // Neighboring columns without values are often the same object: slice it once.
  let before: Column | undefined;
  let slice: Column | undefined;
  const columns = batch.columns.map((column) => {
    if (column !== before || slice === undefined) slice = sliceColumn(column, from, to);
    before = column;
    return slice;
  });
  return {
    rows: to - from,
    times: times && { base: times.base, offsets: times.offsets.subarray(from, to) },
    columns,
  };
}

/** The numbers of the rows [from, to). Taking them copies the values, whereas a slice keeps all of them in memory. */
export function rowNumbers(from: number, to: number): Uint32Array {
  const rows = new Uint32Array(to - from);
  for (let i = 0; i < rows.length; i++) rows[i] = from + i;
  return rows;
}

/** The rows with the given numbers, in that order. */
export function takeRows(batch: ColumnBatch, rows: Uint32Array): ColumnBatch {
  return {
    rows: rows.length,
    times: batch.times && takeTimes(batch.times, rows),
    columns: batch.columns.map((column) => takeColumn(column, rows)),
  };
}

/** The rows whose bit is set in `keep`, which has one bit per row like a null map. */
export function filterRows(batch: ColumnBatch, keep: Uint8Array): ColumnBatch {
  const rows = new Uint32Array(batch.rows);
  let n = 0;
  for (let i = 0; i < batch.rows; i++) if (((keep[i >>> 3] as number) >>> (i & 7)) & 1) rows[n++] = i;
  return n === batch.rows ? batch : takeRows(batch, rows.subarray(0, n));
}

export function reverseBatch(batch: ColumnBatch): ColumnBatch {
  const rows = new Uint32Array(batch.rows);
  for (let i = 0; i < rows.length; i++) rows[i] = rows.length - 1 - i;
  return takeRows(batch, rows);
}

/**
 * All rows of the batches, in the given order. The batches must have the same column types, and times of one era or
 * none.
 */
export function concatBatches(batches: readonly ColumnBatch[]): ColumnBatch {
  const [first] = batches;
  assert(first !== undefined, "there must be at least one batch");
  if (batches.length === 1) return first;
  const rows = batches.reduce((sum, batch) => sum + batch.rows, 0);
  return {
    rows,
    times: concatTimes(batches, rows),
    columns: first.columns.map((_, c) => concatColumns(batches.map((batch) => columnOf(batch, c)))),
  };
}

/** Column `c`. Asserts that it exists. */
export function columnOf(batch: ColumnBatch, c: number): Column {
  const column = batch.columns[c];
  assert(column !== undefined, "batches must have the same columns");
  return column;
}

function concatTimes(batches: readonly ColumnBatch[], rows: number): TimeVector | undefined {
  const base = batches[0]?.times?.base;
  if (base === undefined) return undefined;
  const offsets = new Float64Array(rows);
  let at = 0;
  for (const { times } of batches) {
    assert(times?.base === base, "batches must share a base time");
    offsets.set(times.offsets, at);
    at += times.offsets.length;
  }
  return { base, offsets };
}

/** All rows of the columns, in the given order. The columns must have one type. */
export function concatColumns(columns: readonly Column[]): Column {
  const type = columns[0]?.type as DataType;
  let rows = 0;
  let textBytes = 0;
  for (const column of columns) {
    assert(column.type === type, "columns must have the same type");
    rows += rowsOf(column);
    if (hasBytes(column)) textBytes += textBytesOf(column.values);
  }
  assert(textBytes < 2 ** 32, "text offsets must fit in 32 bits");
  const out = allocateValues(type, rows, textBytes);
  let at = 0;
  for (const column of columns) {
    appendValues(out, at, column);
    at += rowsOf(column);
  }
  return { ...out, present: concatBits(columns, rows) };
}

function appendValues(out: ColumnValues, at: number, column: Column): void {
  if (!hasBytes(out)) {
    if (!hasBytes(column)) bytesOf(out.values).set(bytesOf(column.values), at * widthOf(out.type));
  } else if (hasBytes(column)) {
    const { offsets, bytes } = column.values;
    const start = offsets[0] as number;
    const shift = (out.values.offsets[at] as number) - start;
    out.values.bytes.set(bytes.subarray(start, offsets[offsets.length - 1]), start + shift);
    for (let i = 1; i < offsets.length; i++) out.values.offsets[at + i] = (offsets[i] as number) + shift;
  }
}

function concatBits(columns: readonly Column[], rows: number): Uint8Array | undefined {
  if (columns.every((column) => column.present === undefined)) return undefined;
  const present = new Uint8Array(presenceBytes(rows));
  let at = 0;
  for (const column of columns) {
    const count = rowsOf(column);
    copyBits(column.present, 0, count, present, at);
    at += count;
  }
  return present;
}

export function textBytesOf(values: TextVector): number {
  return (values.offsets[values.offsets.length - 1] as number) - (values.offsets[0] as number);
}

export function takeTimes(times: TimeVector, rows: Uint32Array): TimeVector {
  const offsets = new Float64Array(rows.length);
  for (let i = 0; i < rows.length; i++) offsets[i] = times.offsets[rows[i] as number] as number;
  return { base: times.base, offsets };
}

/** The rows with the given numbers of one column. */
export function takeColumn(column: Column, rows: Uint32Array, allocate = allocateValues): Column {
  const present = takeBits(column.present, rows);
  if (hasBytes(column)) return { type: column.type, values: takeTexts(column.values, rows), present };
  const out = allocate(column.type, rows.length);
  if (!hasBytes(out)) takeFixed(column.values, rows, out.values);
  return { ...out, present };
}

function takeBits(present: Uint8Array | undefined, rows: Uint32Array): Uint8Array | undefined {
  if (present === undefined) return undefined;
  const out = new Uint8Array(presenceBytes(rows.length));
  let count = 0;
  for (let i = 0; i < rows.length; i++) {
    if (!hasBit(present, rows[i] as number)) continue;
    setBit(out, i);
    count++;
  }
  return count === rows.length ? undefined : out;
}

/** Writes `values[rows[i]]` to `out[i]`, bit for bit. */
function takeFixed(values: FixedValues, rows: Uint32Array, out: FixedValues): void {
  if (values instanceof Uint8Array || out instanceof Uint8Array) {
    const source = bytesOf(values);
    const target = bytesOf(out);
    for (let i = 0; i < rows.length; i++) target[i] = source[rows[i] as number] as number;
  } else if (values.BYTES_PER_ELEMENT === 4) {
    const source = wordsOf(values);
    const target = wordsOf(out);
    for (let i = 0; i < rows.length; i++) target[i] = source[rows[i] as number] as number;
  } else {
    const source = wordsOf(values);
    const target = wordsOf(out);
    for (let i = 0; i < rows.length; i++) {
      const row = (rows[i] as number) * 2;
      target[2 * i] = source[row] as number;
      target[2 * i + 1] = source[row + 1] as number;
    }
  }
}

/** Like `takeColumn`, but value i is row `rows[i]` of `sources[sourceOf[i]]`. These must have the given type. */
export function takeFromColumns(
  type: DataType,
  sources: readonly (Column | undefined)[],
  sourceOf: Uint16Array,
  rows: Uint32Array,
  allocate = allocateValues,
): Column {
  const bits = sources.map((source) => source?.present);
  const present = bits.some((one) => one !== undefined) ? takeBitsFrom(bits, sourceOf, rows) : undefined;
  const out = allocate(type, rows.length);
  if (hasBytes(out)) return { type: out.type, values: takeTextsFrom(sources, sourceOf, rows), present };
  const unitsOf = (values: FixedValues) => (values instanceof Uint8Array ? values : wordsOf(values));
  const units = sources.map((source) => source && unitsOf(source.values as FixedValues));
  (widthOf(type) === 8 ? takePairsFrom : takeUnitsFrom)(units, sourceOf, rows, unitsOf(out.values));
  return { type, values: out.values, present } as Column;
}

type Units = Uint8Array | Int32Array;

function takeBitsFrom(
  sources: readonly (Uint8Array | undefined)[],
  sourceOf: Uint16Array,
  rows: Uint32Array,
): Uint8Array | undefined {
  const out = new Uint8Array(presenceBytes(rows.length));
  let count = 0;
  for (let i = 0; i < rows.length; i++) {
    const bits = sources[sourceOf[i] as number];
    const row = rows[i] as number;
    const bit = bits === undefined ? 1 : ((bits[row >>> 3] as number) >>> (row & 7)) & 1;
    (out[i >>> 3] as number) |= bit << (i & 7);
    count += bit;
  }
  return count === rows.length ? undefined : out;
}

function takeUnitsFrom(
  sources: readonly (Units | undefined)[],
  sourceOf: Uint16Array,
  rows: Uint32Array,
  out: Units,
): void {
  for (let i = 0; i < rows.length; i++) out[i] = (sources[sourceOf[i] as number] as Units)[rows[i] as number] as number;
}

function takePairsFrom(
  sources: readonly (Units | undefined)[],
  sourceOf: Uint16Array,
  rows: Uint32Array,
  out: Units,
): void {
  for (let i = 0; i < rows.length; i++) {
    const source = sources[sourceOf[i] as number] as Units;
    const row = (rows[i] as number) << 1;
    out[2 * i] = source[row] as number;
    out[2 * i + 1] = source[row + 1] as number;
  }
}

function takeTextsFrom(sources: readonly (Column | undefined)[], sourceOf: Uint16Array, rows: Uint32Array): TextVector {
  const textsAt = (i: number) => sources[sourceOf[i] as number]?.values as TextVector;
  const offsets = new Uint32Array(rows.length + 1);
  for (let i = 0; i < rows.length; i++) {
    const own = textsAt(i).offsets;
    const row = rows[i] as number;
    offsets[i + 1] = (offsets[i] as number) + (own[row + 1] as number) - (own[row] as number);
  }
  const bytes = new Uint8Array(offsets[rows.length] as number);
  for (let i = 0; i < rows.length; i++) {
    const own = textsAt(i);
    const row = rows[i] as number;
    copyBytes(own.bytes, own.offsets[row] as number, own.offsets[row + 1] as number, bytes, offsets[i] as number);
  }
  return { offsets, bytes };
}

/** Copies the texts of the given rows into a new vector. */
function takeTexts(values: TextVector, rows: Uint32Array): TextVector {
  const offsets = new Uint32Array(rows.length + 1);
  let length = 0;
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i] as number;
    length += (values.offsets[row + 1] as number) - (values.offsets[row] as number);
    offsets[i + 1] = length;
  }
  const bytes = new Uint8Array(length);
  let at = 0;
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i] as number;
    const end = values.offsets[row + 1] as number;
    for (let k = values.offsets[row] as number; k < end; k++) bytes[at++] = values.bytes[k] as number;
  }
  return { offsets, bytes };
}
