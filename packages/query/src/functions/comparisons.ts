import { RingtideError, utf8Bytes } from "@ringtide/common";
import type { Comparison, Literal } from "@ringtide/sql";
import { blobBytes, type Column, DataType, hasBytes, SeriesType, type TextVector, typeName } from "@ringtide/tsfile";
import { isNaNAt } from "./order.ts";
import { dateOf } from "./value-text.ts";

/**
 * A comparison with a literal, made exact for a column type. A literal between two values of the type is moved to one
 * of them: `i < 2.5` becomes `i <= 2`. `never` and `always` ignore the value. A null always compares false.
 */
export type TypedComparison =
  | { readonly kind: "never" }
  | { readonly kind: "always" }
  /** The constant NaN equals NaN, because sensors send it instead of a reading. */
  | { readonly kind: "nan"; readonly isEqual: boolean }
  | { readonly kind: "number"; readonly comparison: Comparison; readonly value: number }
  | { readonly kind: "int64"; readonly comparison: Comparison; readonly value: bigint }
  | { readonly kind: "text"; readonly comparison: Comparison; readonly value: Uint8Array };

/** Throws TYPE_MISMATCH if the type does not support this comparison. `name` is the series, for the message. */
export function typedComparison(
  name: string,
  type: SeriesType,
  comparison: Comparison,
  literal: Literal,
): TypedComparison {
  switch (type) {
    case DataType.TEXT:
    case SeriesType.STRING:
      if (literal.kind !== "text") throw mismatch(name, type, literal);
      return { kind: "text", comparison, value: utf8Bytes(literal.value) };
    case DataType.BLOB:
      if (literal.kind !== "blob") throw mismatch(name, type, literal);
      requireEquality(name, type, comparison);
      return { kind: "text", comparison, value: blobBytes(literal.value) ?? new Uint8Array(0) };
    case SeriesType.DATE: {
      const value = dateOf(literal);
      if (value !== undefined) return { kind: "number", comparison, value };
      throw new RingtideError("TYPE_MISMATCH", `${name} is DATE: compare it with a date such as '2026-12-31'`);
    }
    case DataType.BOOLEAN:
      if (literal.kind !== "boolean") throw mismatch(name, type, literal);
      requireEquality(name, type, comparison);
      return { kind: "number", comparison, value: literal.value ? 1 : 0 };
    case DataType.INT64:
    case SeriesType.TIMESTAMP:
      if (literal.kind === "text" && literal.ticks !== undefined)
        return { kind: "int64", comparison, value: literal.ticks };
      if (literal.kind === "integer") return { kind: "int64", comparison, value: literal.value };
      if (literal.kind === "decimal") return wholeComparison(comparison, literal.value);
      throw mismatch(name, type, literal);
    case DataType.FLOAT:
      // Round the literal to FLOAT precision, so that 1.1 means the FLOAT nearest to 1.1.
      if (literal.kind === "decimal") return decimalComparison(comparison, Math.fround(literal.value));
      if (literal.kind === "integer") return doubleComparison(comparison, literal.value);
      throw mismatch(name, type, literal);
    case DataType.INT32:
    case DataType.DOUBLE:
      if (literal.kind === "decimal") return decimalComparison(comparison, literal.value);
      if (literal.kind === "integer") return doubleComparison(comparison, literal.value);
      throw mismatch(name, type, literal);
  }
}

function requireEquality(name: string, type: SeriesType, comparison: Comparison): void {
  if (comparison === "=" || comparison === "!=") return;
  throw new RingtideError(
    "TYPE_MISMATCH",
    `${name} is ${typeName(type)}: it supports only = and !=, not ${comparison}`,
  );
}

function mismatch(name: string, type: SeriesType, literal: Literal): RingtideError {
  return new RingtideError(
    "TYPE_MISMATCH",
    `${name} is ${typeName(type)}: it cannot be compared with ${IN_WORDS[literal.kind]}`,
  );
}

const IN_WORDS: Readonly<Record<Literal["kind"], string>> = {
  null: "NULL",
  boolean: "true or false",
  integer: "a number",
  decimal: "a number",
  text: "a string",
  blob: "a BLOB",
};

const NEVER: TypedComparison = { kind: "never" };
const ALWAYS: TypedComparison = { kind: "always" };

function decimalComparison(comparison: Comparison, value: number): TypedComparison {
  if (!Number.isNaN(value)) return { kind: "number", comparison, value };
  return comparison === "=" || comparison === "!=" ? { kind: "nan", isEqual: comparison === "=" } : NEVER;
}

/** Compares 64-bit integers with a decimal. */
function wholeComparison(comparison: Comparison, value: number): TypedComparison {
  if (Number.isNaN(value)) return comparison === "!=" ? ALWAYS : NEVER;
  const below = comparison === "<" || comparison === "<=";
  if (value >= 2 ** 63) return below || comparison === "!=" ? ALWAYS : NEVER;
  if (value < -(2 ** 63)) return below || comparison === "=" ? NEVER : ALWAYS;
  if (Number.isInteger(value)) return { kind: "int64", comparison, value: BigInt(value) };
  if (comparison === "=") return NEVER;
  if (comparison === "!=") return ALWAYS;
  return below
    ? { kind: "int64", comparison: "<=", value: BigInt(Math.floor(value)) }
    : { kind: "int64", comparison: ">=", value: BigInt(Math.ceil(value)) };
}

/** Compares doubles with a 64-bit integer, which may fall between two doubles. */
function doubleComparison(comparison: Comparison, literal: bigint): TypedComparison {
  const value = Number(literal);
  const rounded = BigInt(value);
  if (rounded === literal) return { kind: "number", comparison, value };
  if (comparison === "=") return NEVER;
  if (comparison === "!=") return ALWAYS;
  const below = comparison === "<" || comparison === "<=";
  // `value` is the literal rounded to a double, so adjust the operator to the direction of rounding.
  if (rounded < literal) return { kind: "number", comparison: below ? "<=" : ">", value };
  return { kind: "number", comparison: below ? "<" : ">=", value };
}

/** Sets mask[row] to 1 where the comparison holds, and to 0 elsewhere, including null rows. */
export function compareColumn(column: Column, rows: number, test: TypedComparison, mask: Uint8Array): void {
  if (test.kind === "never") {
    mask.fill(0);
    return;
  }
  if (test.kind === "always") mask.fill(1);
  else if (test.kind === "nan") {
    for (let row = 0; row < rows; row++) mask[row] = isNaNAt(column, row) === test.isEqual ? 1 : 0;
  } else if (test.kind === "text") {
    if (hasBytes(column)) compareTexts(column.values, rows, test.comparison, test.value, mask);
  } else if (test.kind === "int64") {
    if (column.type === DataType.INT64) compareInt64(column.values, rows, test.comparison, test.value, mask);
  } else if (!hasBytes(column) && column.type !== DataType.INT64) {
    compareNumbers(column.values, rows, test.comparison, test.value, mask);
  }
  clearMissing(column.present, rows, mask);
}

/** Sets the mask to 0 in null rows. */
export function clearMissing(present: Uint8Array | undefined, rows: number, mask: Uint8Array): void {
  if (present === undefined) return;
  for (let row = 0; row < rows; row++) {
    mask[row] = (mask[row] as number) & ((present[row >>> 3] as number) >>> (row & 7)) & 1;
  }
}

type Numbers = Uint8Array | Int32Array | Float32Array | Float64Array;

/** Each comparison has its own loop, which keeps the loops fast. */
function compareNumbers(values: Numbers, rows: number, comparison: Comparison, value: number, mask: Uint8Array): void {
  switch (comparison) {
    case "<":
      for (let i = 0; i < rows; i++) mask[i] = (values[i] as number) < value ? 1 : 0;
      return;
    case "<=":
      for (let i = 0; i < rows; i++) mask[i] = (values[i] as number) <= value ? 1 : 0;
      return;
    case ">":
      for (let i = 0; i < rows; i++) mask[i] = (values[i] as number) > value ? 1 : 0;
      return;
    case ">=":
      for (let i = 0; i < rows; i++) mask[i] = (values[i] as number) >= value ? 1 : 0;
      return;
    case "=":
      for (let i = 0; i < rows; i++) mask[i] = (values[i] as number) === value ? 1 : 0;
      return;
    case "!=":
      for (let i = 0; i < rows; i++) mask[i] = (values[i] as number) !== value ? 1 : 0;
      return;
  }
}

/** The result of the comparison for a value that is less, equal or greater. */
function verdicts(comparison: Comparison): readonly [less: number, equal: number, greater: number] {
  switch (comparison) {
    case "<":
      return [1, 0, 0];
    case "<=":
      return [1, 1, 0];
    case ">":
      return [0, 0, 1];
    case ">=":
      return [0, 1, 1];
    case "=":
      return [0, 1, 0];
    case "!=":
      return [1, 0, 1];
  }
}

const SIGN_BIT = 1 << 31;

/** Compares 32-bit halves: reading a BigInt would allocate an object for each row. */
function compareInt64(
  values: BigInt64Array,
  rows: number,
  comparison: Comparison,
  value: bigint,
  mask: Uint8Array,
): void {
  const [less, equal, greater] = verdicts(comparison);
  const results = less | (equal << 1) | (greater << 2);
  const high = Number(value >> 32n) | 0;
  // With the highest bit flipped, unsigned numbers have the order of signed ones.
  const low = Number(value & 0xffffffffn) ^ SIGN_BIT;
  const halves = new Int32Array(values.buffer, values.byteOffset, values.length * 2);
  for (let i = 0; i < rows; i++) {
    const h = halves[(i << 1) + 1] as number;
    const l = (halves[i << 1] as number) ^ SIGN_BIT;
    // The processor could not predict a branch on the low halves.
    const order = h === high ? +(l >= low) + +(l > low) : 2 * +(h > high);
    mask[i] = (results >> order) & 1;
  }
}

/** Compares texts by their UTF-8 bytes. */
function compareTexts(
  texts: TextVector,
  rows: number,
  comparison: Comparison,
  value: Uint8Array,
  mask: Uint8Array,
): void {
  const [less, equal, greater] = verdicts(comparison);
  const { bytes, offsets } = texts;
  for (let i = 0; i < rows; i++) {
    const start = offsets[i] as number;
    const length = (offsets[i + 1] as number) - start;
    const shared = Math.min(length, value.length);
    let at = 0;
    while (at < shared && bytes[start + at] === value[at]) at++;
    if (at < shared) mask[i] = (bytes[start + at] as number) < (value[at] as number) ? less : greater;
    else mask[i] = length === value.length ? equal : length < value.length ? less : greater;
  }
}
