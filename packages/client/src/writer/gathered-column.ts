import { RingtideError } from "@ringtide/common";
import {
  type BytesType,
  blobBytes,
  blobText,
  bytesOf,
  type Column,
  type ColumnValues,
  clearBit,
  columnFromValues,
  DataType,
  type FixedType,
  isBytesType,
  isDate,
  MAX_TIME as MAX_INT64,
  MIN_TIME as MIN_INT64,
  parseDate,
  SeriesType,
  storedType,
  typeName,
  type Value,
  valuesOver,
  widthOf,
} from "@ringtide/tsfile";

const MIN_INT32 = -0x80000000;
const MAX_INT32 = 0x7fffffff;

/** Returns the type of a new series whose first value is `value`, or undefined if no type can hold it. */
export function inferredType(value: unknown): DataType | undefined {
  switch (typeof value) {
    case "number":
      return DataType.DOUBLE;
    case "bigint":
      return DataType.INT64;
    case "boolean":
      return DataType.BOOLEAN;
    case "string":
      return DataType.TEXT;
    default:
      return value instanceof Uint8Array ? DataType.BLOB : undefined;
  }
}

/** Converts a value to its stored form. Returns undefined if that would change it, though FLOAT may round fractions. */
export function fitValue(seriesType: SeriesType, value: unknown): Value | undefined {
  if (seriesType === SeriesType.DATE) return dateIn(value);
  switch (storedType(seriesType)) {
    case DataType.BOOLEAN:
      return typeof value === "boolean" ? value : undefined;
    case DataType.TEXT:
      return typeof value === "string" ? value : undefined;
    case DataType.BLOB:
      if (value instanceof Uint8Array) return blobText(value);
      return typeof value === "string" && blobBytes(value) !== undefined ? value : undefined;
    case DataType.INT32: {
      const number = numberOf(value);
      return Number.isInteger(number) && number >= MIN_INT32 && number <= MAX_INT32 ? number : undefined;
    }
    case DataType.INT64: {
      if (typeof value === "number") return Number.isSafeInteger(value) ? BigInt(value) : undefined;
      return typeof value === "bigint" && value >= MIN_INT64 && value <= MAX_INT64 ? value : undefined;
    }
    case DataType.FLOAT: {
      const number = numberOf(value);
      const float = Math.fround(number);
      if (Number.isNaN(number)) return typeof value === "number" ? value : undefined;
      const mustBeEqual = typeof value === "bigint" || Number.isSafeInteger(number) || !Number.isFinite(float);
      return mustBeEqual && float !== number ? undefined : float;
    }
    case DataType.DOUBLE: {
      const number = numberOf(value);
      return typeof value === "number" || !Number.isNaN(number) ? number : undefined;
    }
  }
}

function dateIn(value: unknown): number | undefined {
  if (typeof value === "string") return parseDate(value);
  return isDate(numberOf(value)) ? numberOf(value) : undefined;
}

/** Builds the error for a value that the series at `path` cannot hold. `type` is undefined if no series could. */
export function mismatchError(path: string, type: SeriesType | undefined, value: unknown): RingtideError {
  if (value instanceof Date)
    return new RingtideError(
      "TYPE_MISMATCH",
      `${path}: to write a Date, declare the series as TIMESTAMP in the writer's types`,
    );
  if (type === undefined || inferredType(value) === undefined)
    return new RingtideError(
      "TYPE_MISMATCH",
      `${path}: a value must be a number, bigint, boolean, string or Uint8Array, not ${typeof value}`,
    );
  const shown = shorten(typeof value === "string" ? JSON.stringify(value) : String(value));
  const isNumber = typeof value === "number" || typeof value === "bigint";
  const isNumeric =
    (isNumber && NUMERIC.has(storedType(type))) || (typeof value === "string" && type === SeriesType.DATE);
  const [code, why] = isNumeric
    ? (["VALUE_OUT_OF_RANGE", `${shown} is out of range`] as const)
    : (["TYPE_MISMATCH", `${shown} is a ${typeof value}`] as const);
  return new RingtideError(code, `${path} is ${typeName(type)}: ${why}`, { details: { path, want: typeName(type) } });
}

const NUMERIC: ReadonlySet<DataType> = new Set([DataType.INT32, DataType.INT64, DataType.FLOAT, DataType.DOUBLE]);

function shorten(text: string): string {
  return text.length > 40 ? `${text.slice(0, 37)}...` : text;
}

/** Returns NaN unless the value is a number, or a bigint that a number represents exactly. */
function numberOf(value: unknown): number {
  if (typeof value === "number") return value;
  if (typeof value !== "bigint") return Number.NaN;
  const number = Number(value);
  return Number.isFinite(number) && BigInt(number) === value ? number : Number.NaN;
}

type Fixed = Exclude<ColumnValues, { type: BytesType }>;

/** Buffers the values of one series, row by row. The presence bitmap is allocated at the first missing value. */
export class GatheredColumn {
  /** The key in the caller's rows. */
  readonly key: string;
  /** The last node of the series' path. */
  readonly name: string;
  readonly type: SeriesType;
  /** Number of rows that have a value. */
  count = 0;
  /** FLOAT values are rounded only when they are sent, because their series may have been widened to DOUBLE. */
  #fixed: Fixed | undefined;
  readonly #texts: (string | undefined)[] = [];
  /** One bit per row. Undefined while exactly the first `count` rows have a value. */
  #present: Uint8Array | undefined;

  constructor(key: string, name: string, type: SeriesType, capacity: number) {
    this.key = key;
    this.name = name;
    this.type = type;
    const stored = bufferedType(type);
    if (!isBytesType(stored)) this.#fixed = allocate(stored, capacity);
  }

  grow(capacity: number): void {
    if (this.#fixed !== undefined) {
      const larger = allocate(this.#fixed.type, capacity);
      bytesOf(larger.values).set(bytesOf(this.#fixed.values));
      this.#fixed = larger;
    }
    if (this.#present !== undefined) this.#present = enlarged(this.#present, capacity);
  }

  /** Sets the value of the newest row. Returns false and changes nothing if the column's type cannot hold it. */
  set(row: number, value: unknown, capacity: number): boolean {
    const fixed = this.#fixed;
    if (this.type === DataType.DOUBLE && fixed?.type === DataType.DOUBLE && typeof value === "number")
      fixed.values[row] = value;
    else if (!this.#setFitting(row, value)) return false;
    if (this.#present !== undefined || this.count !== row) this.#note(row, capacity);
    this.count++;
    return true;
  }

  #setFitting(row: number, given: unknown): boolean {
    const value = fitValue(this.type, given);
    if (value === undefined) return false;
    if (this.#fixed === undefined) this.#texts[row] = value as string;
    else if (this.#fixed.type === DataType.INT64) this.#fixed.values[row] = value as bigint;
    else this.#fixed.values[row] = Number(this.type === DataType.FLOAT ? given : value);
    return true;
  }

  #note(row: number, capacity: number): void {
    this.#present ??= firstBits(this.count, capacity);
    this.#present[row >>> 3] = (this.#present[row >>> 3] as number) | (1 << (row & 7));
  }

  has(row: number): boolean {
    if (this.#present === undefined) return row < this.count;
    return (((this.#present[row >>> 3] as number) >>> (row & 7)) & 1) === 1;
  }

  /** Removes the value of the newest row, if there is one. */
  unset(row: number): void {
    if (!this.has(row)) return;
    this.count--;
    if (this.#present !== undefined) clearBit(this.#present, row);
    if (this.#fixed === undefined) this.#texts.length = row;
    else if (this.#fixed.type === DataType.INT64) this.#fixed.values[row] = 0n;
    else this.#fixed.values[row] = 0;
  }

  valueAt(row: number): Value | Uint8Array | undefined {
    if (!this.has(row)) return undefined;
    if (this.type === DataType.BLOB) return blobBytes(this.#texts[row] ?? "");
    if (this.#fixed === undefined) return this.#texts[row];
    return this.type === DataType.BOOLEAN ? this.#fixed.values[row] === 1 : this.#fixed.values[row];
  }

  /** True if `column` changes one of the values. */
  get isRounded(): boolean {
    if (this.type !== DataType.FLOAT || this.#fixed?.type !== DataType.DOUBLE) return false;
    return this.#fixed.values.some((value) => !Object.is(Math.fround(value), value));
  }

  column(rows: number): Column {
    if (this.#fixed === undefined)
      return columnFromValues(
        this.type,
        Array.from({ length: rows }, (_, i) => this.#texts[i]),
      );
    const present =
      this.count === rows ? undefined : (this.#present ?? firstBits(this.count, rows)).slice(0, (rows + 7) >>> 3);
    const values = this.#fixed.values.subarray(0, rows);
    if (this.type === DataType.FLOAT)
      return { type: this.type, values: new Float32Array(values as Float64Array), present };
    return { ...this.#fixed, values, present } as Column;
  }
}

function bufferedType(type: SeriesType): DataType {
  return type === DataType.FLOAT ? DataType.DOUBLE : storedType(type);
}

/** Returns the bytes needed for `capacity` values. Strings are counted separately, as they are added. */
export function fixedBytes(seriesType: SeriesType, capacity: number): number {
  const type = bufferedType(seriesType);
  return isBytesType(type) ? 0 : capacity * widthOf(type);
}

function allocate(type: FixedType, capacity: number): Fixed {
  return valuesOver(type, new ArrayBuffer(capacity * widthOf(type))) as Fixed;
}

function enlarged(bits: Uint8Array, capacity: number): Uint8Array {
  const larger = new Uint8Array((capacity + 7) >>> 3);
  larger.set(bits);
  return larger;
}

function firstBits(count: number, capacity: number): Uint8Array {
  const bits = new Uint8Array((capacity + 7) >>> 3);
  bits.fill(0xff, 0, count >>> 3);
  if ((count & 7) !== 0) bits[count >>> 3] = (1 << (count & 7)) - 1;
  return bits;
}
