import { assert } from "@ringtide/common";
import { allocateValues, countBits, emptyColumn, hasBit, presenceBytes, rowsOf, setBit, wordsOf } from "./columns.ts";
import { columnOf, concatBatches, sliceBatch } from "./rows.ts";
import { unionOfTimes } from "./times.ts";
import {
  type BytesType,
  type Column,
  type ColumnBatch,
  type DataType,
  hasBytes,
  isBytesType,
  type TextVector,
} from "./types.ts";

/** Where the rows of one version end up among the merged rows. */
interface Place {
  /** For each row of the version, the number of the merged row. Undefined when the version has all merged rows. */
  readonly targets: Uint32Array | undefined;
  /** One bit per merged row, set where the version has a row. */
  readonly bits: Uint8Array;
}

interface Version extends Place {
  readonly column: Column;
}

/**
 * Merges versions of the same columns, oldest first. For equal times the newest non-null value wins, column by column.
 * All versions must be in one era, and each must ascend in time. A column that is empty in a version costs little.
 */
export function mergeBatches(batches: readonly ColumnBatch[]): ColumnBatch {
  const filled = batches.filter((batch) => batch.rows > 0);
  const [first] = filled;
  if (first === undefined) {
    const [empty] = batches;
    assert(empty !== undefined, "there must be at least one batch");
    return sliceBatch(empty, 0, 0);
  }
  const byStart = filled.toSorted((a, b) => (offsetsOf(a)[0] as number) - (offsetsOf(b)[0] as number));
  if (!byStart.some((batch, i) => i > 0 && overlaps(byStart[i - 1] as ColumnBatch, batch)))
    return concatBatches(byStart);
  const base = first.times?.base;
  assert(base !== undefined && filled.every(({ times }) => times?.base === base), "batches must share a base time");
  const offsets = unionOfTimes(filled.map(offsetsOf));
  const places = filled.map((batch) => placeIn(offsetsOf(batch), offsets));
  const blanks = new Map<DataType, Column>();
  const columns = first.columns.map(({ type }, c) => {
    const versions = filled
      .map((batch, i): Version => ({ column: columnOf(batch, c), ...(places[i] as Place) }))
      .filter(({ column }) => hasValues(column));
    assert(
      versions.every(({ column }) => column.type === type),
      "batches must have the same columns",
    );
    if (versions.length > 0) return mergeColumn(type, versions, offsets.length);
    const blank = blanks.get(type) ?? emptyColumn(type, offsets.length);
    blanks.set(type, blank);
    return blank;
  });
  return { rows: offsets.length, times: { base, offsets }, columns };
}

function offsetsOf({ times }: ColumnBatch): Float64Array {
  assert(times !== undefined, "the batch must have times");
  return times.offsets;
}

function overlaps(before: ColumnBatch, after: ColumnBatch): boolean {
  return (offsetsOf(before)[before.rows - 1] as number) >= (offsetsOf(after)[0] as number);
}

function placeIn(times: Float64Array, all: Float64Array): Place {
  const bits = new Uint8Array(presenceBytes(all.length));
  if (times.length === all.length) {
    for (let i = 0; i < all.length; i++) setBit(bits, i);
    return { targets: undefined, bits };
  }
  const targets = new Uint32Array(times.length);
  let at = 0;
  for (let i = 0; i < times.length; i++) {
    while (all[at] !== times[i]) at++;
    targets[i] = at;
    setBit(bits, at);
  }
  return { targets, bits };
}

function hasValues({ present }: Column): boolean {
  if (present === undefined) return true;
  for (let i = 0; i < present.length; i++) if (present[i] !== 0) return true;
  return false;
}

/** `versions` is not empty. */
function mergeColumn(type: DataType, versions: readonly Version[], rows: number): Column {
  const newest = versions.at(-1);
  // The newest version has a value in every merged row, so no older value is left.
  if (newest?.targets === undefined && newest?.column.present === undefined && newest !== undefined)
    return newest.column;
  const present = new Uint8Array(presenceBytes(rows));
  const values = isBytesType(type)
    ? mergeTexts(type, versions, rows, present)
    : mergeFixed(type, versions, rows, present);
  return { ...values, present: countBits(present, 0, rows) === rows ? undefined : present } as Column;
}

function mergeFixed(type: DataType, versions: readonly Version[], rows: number, present: Uint8Array) {
  const out = allocateValues(type, rows);
  assert(!hasBytes(out), "string columns must be merged by mergeTexts");
  const target = out.values instanceof Uint8Array ? out.values : wordsOf(out.values);
  for (const { column, targets, bits } of versions) {
    if (hasBytes(column)) continue;
    const source = column.values instanceof Uint8Array ? column.values : wordsOf(column.values);
    const units = source.length / column.values.length;
    if (column.present !== undefined) copySome(source, target, units, column.present, targets, present);
    else {
      copyAll(source, target, units, targets);
      for (let i = 0; i < bits.length; i++) present[i] = (present[i] as number) | (bits[i] as number);
    }
  }
  return out;
}

/** Values as bytes or as 32-bit words. A value has one or two words. */
type Units = Uint8Array | Int32Array;

function copyAll(source: Units, target: Units, units: number, targets: Uint32Array | undefined): void {
  if (targets === undefined) {
    target.set(source);
  } else if (units === 1) {
    for (let i = 0; i < targets.length; i++) target[targets[i] as number] = source[i] as number;
  } else {
    for (let i = 0; i < targets.length; i++) {
      const at = 2 * (targets[i] as number);
      target[at] = source[2 * i] as number;
      target[at + 1] = source[2 * i + 1] as number;
    }
  }
}

/** Copies the rows that have a value, and sets their bits in `merged`. */
function copySome(
  source: Units,
  target: Units,
  units: number,
  present: Uint8Array,
  targets: Uint32Array | undefined,
  merged: Uint8Array,
): void {
  const rows = source.length / units;
  for (let i = 0; i < rows; i++) {
    if ((((present[i >>> 3] as number) >>> (i & 7)) & 1) === 0) continue;
    const row = targets === undefined ? i : (targets[i] as number);
    merged[row >>> 3] = (merged[row >>> 3] as number) | (1 << (row & 7));
    target[row * units] = source[i * units] as number;
    if (units === 2) target[2 * row + 1] = source[2 * i + 1] as number;
  }
}

function mergeTexts(type: BytesType, versions: readonly Version[], rows: number, present: Uint8Array) {
  const vectors: TextVector[] = [];
  /**
   * For each merged row: the number of the vector that has its text (from 1, 0 = no text), and the row in that vector.
   */
  const owners = new Uint32Array(rows);
  const places = new Uint32Array(rows);
  for (const { column, targets } of versions) {
    if (!hasBytes(column)) continue;
    const owner = vectors.push(column.values);
    for (let i = 0; i < rowsOf(column); i++) {
      if (!hasBit(column.present, i)) continue;
      const row = targets === undefined ? i : (targets[i] as number);
      setBit(present, row);
      owners[row] = owner;
      places[row] = i;
    }
  }
  const offsets = new Uint32Array(rows + 1);
  const textOf = (row: number): Uint8Array | undefined => {
    const vector = vectors[(owners[row] as number) - 1];
    const place = places[row] as number;
    return vector?.bytes.subarray(vector.offsets[place], vector.offsets[place + 1]);
  };
  let length = 0;
  for (let row = 0; row < rows; row++) {
    length += textOf(row)?.length ?? 0;
    offsets[row + 1] = length;
  }
  assert(length < 2 ** 32, "text offsets must fit in 32 bits");
  const bytes = new Uint8Array(length);
  for (let row = 0; row < rows; row++) {
    const text = textOf(row);
    if (text !== undefined && text.length > 0) bytes.set(text, offsets[row]);
  }
  return { type, values: { offsets, bytes } };
}
