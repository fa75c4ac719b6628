import { assert } from "@ringtide/common";
import {
  allocateValues,
  bitsOfRows,
  bytesOf,
  copyBits,
  type FixedValues,
  fullPresence,
  presenceBytes,
  rowsOf,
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
  // It has no branch on the bits, which the processor could not predict.
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i] as number;
    const bit = ((present[row >>> 3] as number) >>> (row & 7)) & 1;
    (out[i >>> 3] as number) |= bit << (i & 7);
    count += bit;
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

/**
 * Joins ranges of rows that come from different columns. Range i is the rows of `sources[choices[i]]` from the end of the
 * previous range up to `ends[i]`. There must be a range, and all sources must have one type.
 */
export function spliceColumns(
  sources: readonly Column[],
  choices: readonly number[],
  ends: readonly number[],
  allocate = allocateValues,
): Column {
  const { type } = sources[0] as Column;
  const rows = ends.at(-1) as number;
  if (widthOf(type) !== 8 && type !== DataType.INT32 && type !== DataType.FLOAT) {
    const slices: Column[] = [];
    for (let i = 0, from = 0; i < ends.length; i++) {
      if (choices[i] === choices[i + 1]) continue;
      slices.push(sliceColumn(sources[choices[i] as number] as Column, from, ends[i] as number));
      from = ends[i] as number;
    }
    return concatColumns(slices);
  }
  const { values } = allocate(type, rows);
  const out = wordsOf(values as WordValues);
  const shift = widthOf(type) >> 3;
  const views = sources.map((source) => wordsOf(source.values as WordValues));
  const maps = sources.map((source) => source.present);
  const present = maps.some((map) => map !== undefined) ? fullPresence(rows) : undefined;
  // One copy of the source that has most ranges is faster than a loop over them.
  const copied = mostFrequent(choices, sources.length);
  out.set((views[copied] as Int32Array).subarray(0, out.length));
  for (let i = 0, from = 0; i < ends.length; from = ends[i++] as number) {
    const words = views[choices[i] as number] as Int32Array;
    const map = maps[choices[i] as number];
    const to = ends[i] as number;
    if (choices[i] !== copied)
      for (let word = from << shift; word < to << shift; word++) out[word] = words[word] as number;
    if (map !== undefined) copyNulls(map, from, to, present as Uint8Array);
  }
  return { type, values, present } as Column;
}

/** The choices are below `count`. */
function mostFrequent(choices: readonly number[], count: number): number {
  const uses = new Array<number>(count).fill(0);
  for (const choice of choices) (uses[choice] as number)++;
  return uses.indexOf(Math.max(...uses));
}

type WordValues = Exclude<FixedValues, Uint8Array>;

/** Clears the bits of those rows in [from, to) that have no value in `source`. */
function copyNulls(source: Uint8Array, from: number, to: number, out: Uint8Array): void {
  for (let byte = from >>> 3; byte << 3 < to; byte++)
    (out[byte] as number) &= (source[byte] as number) | ~bitsOfRows(byte, from, to);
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
