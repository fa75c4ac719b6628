import {
  type Column,
  type ColumnBatch,
  columnAt,
  DataType,
  hasBytes,
  isPresent,
  type TextVector,
} from "@ringtide/tsfile";

export interface SortKey {
  /** The index of the column, or undefined for the row's timestamp. */
  readonly column: number | undefined;
  readonly descending: boolean;
  readonly nullsFirst: boolean;
}

/**
 * The values of a sort key, normalized to pairs of numbers: rows sort by the first, and ties by the second. Types,
 * directions and nulls are thus handled once, rather than in every comparison.
 */
export interface KeyValues {
  readonly first: Float64Array;
  readonly second: Float64Array;
  /** Set for texts, of which the numbers encode only a prefix. */
  readonly texts: TextVector | undefined;
  readonly sign: 1 | -1;
}

const { POSITIVE_INFINITY: LAST } = Number;
/** `NaN` sorts as the largest number. */
const NOT_A_NUMBER = 1;
const MISSING = 2;
/** The bytes of text that each number encodes. */
const PREFIX_BYTES = 6;
const TWO_PREFIXES = 2 * PREFIX_BYTES;

export function keyValues(batch: ColumnBatch, { column: at, descending, nullsFirst }: SortKey): KeyValues {
  const sign = descending ? -1 : 1;
  const [first, second] = [new Float64Array(batch.rows), new Float64Array(batch.rows)];
  const values: KeyValues = { first, second, texts: undefined, sign };
  if (at === undefined) {
    const base = Number(batch.times?.base ?? 0n);
    for (let row = 0; row < batch.rows; row++) setSum(values, row, base, batch.times?.offsets[row] ?? 0);
    return values;
  }
  const column = columnAt(batch, at);
  setValues(values, column);
  if (column.present !== undefined) {
    const end = nullsFirst ? -1 : 1;
    for (let row = 0; row < batch.rows; row++) {
      if (isPresent(column, row)) continue;
      first[row] = end * LAST;
      second[row] = end * MISSING;
    }
  }
  return hasBytes(column) ? { ...values, texts: column.values } : values;
}

/** Returns each row's first number, still to be multiplied by `sign`. Numeric columns are used without copying. */
export function firstNumbers(
  batch: ColumnBatch,
  key: SortKey,
): { readonly numbers: Float64Array | Float32Array | Int32Array; readonly sign: 1 | -1 } {
  const column = key.column === undefined ? undefined : columnAt(batch, key.column);
  const isPlain =
    column?.type === DataType.DOUBLE || column?.type === DataType.FLOAT || column?.type === DataType.INT32;
  if (isPlain && column.present === undefined) return { numbers: column.values, sign: key.descending ? -1 : 1 };
  return { numbers: keyValues(batch, key).first, sign: 1 };
}

type Numbers = Omit<KeyValues, "texts">;

function setValues(numbers: Numbers, column: Column): void {
  const { first, second, sign } = numbers;
  if (hasBytes(column)) {
    for (let row = 0; row < first.length; row++) {
      first[row] = sign * prefixOf(column.values, row, 0);
      second[row] = sign * prefixOf(column.values, row, PREFIX_BYTES);
    }
  } else if (column.type === DataType.INT64) {
    const { buffer, byteOffset, length } = column.values;
    const halves = new Int32Array(buffer, byteOffset, 2 * length);
    for (let row = 0; row < first.length; row++)
      setSum(numbers, row, (halves[2 * row + 1] as number) * 2 ** 32, (halves[2 * row] as number) >>> 0);
  } else {
    const { values } = column;
    for (let row = 0; row < first.length; row++) {
      const value = values[row] as number;
      first[row] = sign * value;
      if (!Number.isNaN(value)) continue;
      first[row] = sign * LAST;
      second[row] = sign * NOT_A_NUMBER;
    }
  }
}

/** The sum may exceed the 53 bits of a double, so the second number holds the rounding error. */
function setSum({ first, second, sign }: Numbers, row: number, high: number, low: number): void {
  const sum = high + low;
  first[row] = sign * sum;
  second[row] = sign * (low - (sum - high));
}

/** Encodes a prefix in base 257, so that a text that ends within it sorts before longer ones. */
function prefixOf({ offsets, bytes }: TextVector, row: number, from: number): number {
  const start = (offsets[row] as number) + from;
  const end = offsets[row + 1] as number;
  let prefix = 0;
  for (let at = start; at < start + PREFIX_BYTES; at++)
    prefix = prefix * 257 + (at < end ? (bytes[at] as number) + 1 : 0);
  return prefix;
}

/** Compares row `i` of `a` with row `j` of `b`: negative if it sorts first, 0 if they are equal. */
function compareValues(a: KeyValues, i: number, b: KeyValues, j: number): number {
  const firstOfA = a.first[i] as number;
  const firstOfB = b.first[j] as number;
  if (firstOfA !== firstOfB) return firstOfA < firstOfB ? -1 : 1;
  const secondOfA = a.second[i] as number;
  const secondOfB = b.second[j] as number;
  if (secondOfA !== secondOfB) return secondOfA < secondOfB ? -1 : 1;
  if (a.texts === undefined || b.texts === undefined || Math.abs(firstOfA) === LAST) return 0;
  return a.sign * compareEnds(a.texts, i, b.texts, j);
}

/** Compares the bytes after the prefixes. UTF-8 byte order equals code point order. */
function compareEnds(a: TextVector, i: number, b: TextVector, j: number): number {
  const endOfA = a.offsets[i + 1] as number;
  const endOfB = b.offsets[j + 1] as number;
  let atA = (a.offsets[i] as number) + TWO_PREFIXES;
  let atB = (b.offsets[j] as number) + TWO_PREFIXES;
  for (; atA < endOfA && atB < endOfB; atA++, atB++) {
    const difference = (a.bytes[atA] as number) - (b.bytes[atB] as number);
    if (difference !== 0) return difference;
  }
  return Math.max(endOfA - atA, 0) - Math.max(endOfB - atB, 0);
}

/** Compares row `i` of `a` with row `j` of `b` by all keys: negative if it sorts first. */
export function compareRows(a: readonly KeyValues[], i: number, b: readonly KeyValues[], j: number): number {
  for (let key = 0; key < a.length; key++) {
    const order = compareValues(a[key] as KeyValues, i, b[key] as KeyValues, j);
    if (order !== 0) return order;
  }
  return 0;
}
