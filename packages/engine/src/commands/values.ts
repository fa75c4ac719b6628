import { asRingtideError, RingtideError } from "@ringtide/common";
import { DataType, type SeriesType, seriesTypeOf, storedType, typedAs, typeName, type Value } from "@ringtide/tsfile";
import type { LooseValue, NumberRules, SchemaView, WrittenRow } from "../api.ts";
import { asMeant, isWrittenAsTime } from "./logical-types.ts";

/** The types that round values. */
type Real = typeof DataType.FLOAT | typeof DataType.DOUBLE;

/** Each type represents every integer up to this magnitude exactly. */
const EXACT_UP_TO: Readonly<Record<Real, number>> = { [DataType.FLOAT]: 2 ** 24, [DataType.DOUBLE]: 2 ** 53 };
/** The number of significant digits that identifies every value of the type. */
const MAX_DIGITS: Readonly<Record<Real, number>> = { [DataType.FLOAT]: 9, [DataType.DOUBLE]: 17 };

const DECIMAL = /^([+-]?)(\d*)\.?(\d*)(?:e([+-]?\d+))?$/i;

/** True when a series of `type` stores this integer unchanged. */
function keepsInteger(value: bigint, type: Real): boolean {
  return BigInt(rounded(Number(value), type)) === value;
}

/**
 * True when a series of `type` preserves the integer part of a decimal; the fraction may be rounded. A number too large
 * to be exact is compared with the shortest decimal for the stored value, because that is what users see: 1e23 is
 * preserved, 9007199254740993.5 is not. `text` is the original literal.
 */
function keepsWholePart(value: number, text: string, type: Real): boolean {
  if (!Number.isFinite(value) || Math.abs(value) < EXACT_UP_TO[type]) return true;
  const whole = wholePartOf(text);
  if (whole === undefined) return true;
  const kept = rounded(Number(whole), type);
  if (!Number.isFinite(kept)) return false;
  return BigInt(kept) === whole || wholePartOf(shortestText(kept, type)) === whole;
}

function rounded(value: number, type: Real): number {
  return type === DataType.FLOAT ? Math.fround(value) : value;
}

function shortestText(value: number, type: Real): string {
  if (type === DataType.DOUBLE) return String(value);
  for (let digits = 1; digits < MAX_DIGITS[type]; digits++) {
    const shorter = value.toPrecision(digits);
    if (rounded(Number(shorter), type) === value) return shorter;
  }
  return value.toPrecision(MAX_DIGITS[type]);
}

/**
 * Returns the integer part of a decimal, or undefined if the text is not one. The decimal must fit in a double, so the
 * result has at most 309 digits.
 */
function wholePartOf(text: string): bigint | undefined {
  const match = DECIMAL.exec(text);
  if (match === null) return undefined;
  const [, sign = "", whole = "", fraction = "", exponent = "0"] = match;
  const digits = whole + fraction;
  const length = whole.length + Number(exponent);
  const shown = digits.slice(0, Math.max(0, length)).padEnd(length, "0").replace(/^0+/, "");
  const size = BigInt(shown === "" ? "0" : shown);
  return sign === "-" ? -size : size;
}

/** Numbers in messages are truncated to this length. */
const MAX_SHOWN = 40;
const MIN_HUGE_INTEGER = 2 ** 63;

/**
 * The type of a series that an insert creates, or undefined for null. All numbers become DOUBLE, because a later value
 * may have a fraction even if the first has none.
 */
export function inferredType(value: LooseValue): DataType | undefined {
  switch (value.kind) {
    case "null":
      return undefined;
    case "boolean":
      return DataType.BOOLEAN;
    case "integer":
    case "decimal":
      return DataType.DOUBLE;
    case "text":
      return DataType.TEXT;
    case "blob":
      return DataType.BLOB;
  }
}

/** Under the `float` rules, larger integers, numbers with an exponent and NaN still create a DOUBLE series. */
const MAX_FLOAT_INTEGER = 2n ** 25n;

/** The type of a series that an insert creates under these rules. Undefined for null. */
export function newType(value: LooseValue, numbers: NumberRules): DataType | undefined {
  const type = inferredType(value);
  if (type !== DataType.DOUBLE || numbers !== "float") return type;
  const isLarge =
    value.kind === "integer"
      ? value.value > MAX_FLOAT_INTEGER
      : value.kind === "decimal" && (Number.isNaN(value.value) || /e/i.test(value.text ?? String(value.value)));
  return isLarge ? DataType.DOUBLE : DataType.FLOAT;
}

/** Converts a value to its log form for a series of this type. Throws TYPE_MISMATCH or VALUE_OUT_OF_RANGE. */
export function fitLoose(value: LooseValue, seriesType: SeriesType, path: string): LooseValue {
  const type = storedType(seriesType);
  const fitting = convertLoose(asMeant(value, seriesType, path), type);
  if ((type === DataType.INT32 || type === DataType.INT64) && isHugeInteger(fitting))
    throw outOfRange(path, fitting.text ?? fitting.value, typeName(seriesType));
  castLoose(fitting, seriesType, path);
  return fitting;
}

/** Like `fitLoose`, but also throws VALUE_OUT_OF_RANGE if rounding would change a number's integer part. */
export function fitExactly(value: LooseValue, type: SeriesType, path: string): LooseValue {
  const fitted = fitLoose(value, type, path);
  refuseChange(fitted, type, path);
  return fitted;
}

/** Integers beyond 64 bits arrive as decimals. */
function isHugeInteger(value: LooseValue): value is Extract<LooseValue, { readonly kind: "decimal" }> {
  return (
    value.kind === "decimal" &&
    Math.abs(value.value) >= MIN_HUGE_INTEGER &&
    /^[+-]?\d+$/.test(value.text ?? String(value.value))
  );
}

/** A TEXT series accepts any value but a BLOB as text. A BOOLEAN series accepts 0 and 1 as false and true. */
function convertLoose(value: LooseValue, type: DataType): LooseValue {
  if (value.kind === "null" || value.kind === "text" || value.kind === "blob") return value;
  if (type === DataType.TEXT) return { kind: "text", value: value.text ?? String(value.value) };
  if (type !== DataType.BOOLEAN || value.kind !== "integer" || (value.value !== 0n && value.value !== 1n)) return value;
  return { kind: "boolean", value: value.value === 1n };
}

/** Throws VALUE_OUT_OF_RANGE, naming a suitable type, if a series of `type` would round the integer part. */
function refuseChange(value: LooseValue, type: SeriesType, path: string): void {
  if (type !== DataType.FLOAT && type !== DataType.DOUBLE) return;
  if (value.kind === "integer" && !keepsInteger(value.value, type)) throw changed(path, value.value, type, "INT64");
  if (value.kind !== "decimal") return;
  const text = value.text ?? String(value.value);
  if (!keepsWholePart(value.value, text, type)) throw changed(path, text, type, "TEXT");
}

function changed(path: string, value: bigint | string, type: Real, keeps: "INT64" | "TEXT"): RingtideError {
  const fitsDouble =
    typeof value === "bigint"
      ? keepsInteger(value, DataType.DOUBLE)
      : keepsWholePart(Number(value), value, DataType.DOUBLE);
  const want = type === DataType.FLOAT && fitsDouble ? "DOUBLE" : keeps;
  return new RingtideError(
    "VALUE_OUT_OF_RANGE",
    `${path}: a series of type ${typeName(type)} cannot store ${shorten(String(value))} exactly; create it as ${want} for such values`,
    { details: { path, have: typeName(type), want } },
  );
}

function shorten(text: string): string {
  return text.length > MAX_SHOWN ? `${text.slice(0, MAX_SHOWN)}…` : text;
}

/**
 * Converts a value to what the series at `path` stores, or undefined for null. `apply` uses this function, so its rules
 * must never change: reject unwanted values before they enter the log. Integers are compatible with every numeric type,
 * and decimals with FLOAT and DOUBLE. Throws TYPE_MISMATCH or VALUE_OUT_OF_RANGE.
 */
export function castLoose(value: LooseValue, seriesType: SeriesType, path: string): Value | undefined {
  const type = storedType(seriesType);
  switch (value.kind) {
    case "null":
      return undefined;
    case "boolean":
      if (type === DataType.BOOLEAN) return value.value;
      break;
    case "text":
      if (type === DataType.TEXT) return value.value;
      break;
    case "blob":
      if (type === DataType.BLOB) return value.value;
      break;
    case "decimal":
      if (type === DataType.DOUBLE) return value.value;
      if (type === DataType.FLOAT) return toFloat(value.value, path);
      break;
    case "integer":
      if (type === DataType.DOUBLE) return Number(value.value);
      if (type === DataType.FLOAT) return toFloat(Number(value.value), path);
      if (type === DataType.INT64) return value.value;
      if (type === DataType.INT32) return toInt32(value.value, path);
      break;
  }
  throw typeMismatch(path, value.kind, seriesType);
}

/** Clients convert their values to `details.want`. It names the storage type, as released clients know no others. */
export function typeMismatch(path: string, have: string, want: SeriesType): RingtideError {
  const { type, meaning } = typedAs(want);
  return new RingtideError("TYPE_MISMATCH", `${path} is ${typeName(want)}, the value is ${have}`, {
    details: { path, have, want: typeName(type), ...(meaning !== undefined && { meaning }) },
  });
}

function noSeriesForTime(path: string): RingtideError {
  const message = `${path} does not exist: create it as TIMESTAMP or DATE, or quote the date to store it as TEXT`;
  return new RingtideError("TYPE_MISMATCH", message, { details: { path } });
}

function toFloat(value: number, path: string): number {
  const float = Math.fround(value);
  if (Number.isFinite(value) && !Number.isFinite(float)) throw outOfRange(path, value, "FLOAT");
  return float;
}

function toInt32(value: bigint, path: string): number {
  if (BigInt.asIntN(32, value) !== value) throw outOfRange(path, value, "INT32");
  return Number(value);
}

function outOfRange(path: string, value: number | bigint | string, type: string): RingtideError {
  return new RingtideError("VALUE_OUT_OF_RANGE", `${path} is ${type}: ${shorten(String(value))} does not fit`, {
    details: { path, want: type },
  });
}

/** An entry of `details.refused`: a series that rejected its values. */
interface RefusedValues {
  readonly path: string;
  readonly message: string;
  /** The type of the block's values (`have`) and of the series (`want`). */
  readonly have?: string;
  readonly want?: string;
  /** The times of the rows with such values. */
  readonly times?: string[];
}

/** Returns the error of the first rejected series, with all of them listed in its details. */
export function refusalOf(first: RingtideError, refused: readonly RefusedValues[]): RingtideError {
  return new RingtideError(first.code, first.message, { details: { ...first.details, refused } });
}

/** Collects incompatible values, so that one error can report them all. */
class Mismatches {
  #first: RingtideError | undefined;
  readonly #refused = new Map<string, RefusedValues & { readonly times: string[] }>();

  /** Returns the converted value. If the series rejects it, records the error and returns the value unchanged. */
  fit(value: LooseValue, type: SeriesType, path: string, time: bigint | undefined): LooseValue {
    try {
      return fitLoose(value, type, path);
    } catch (thrown) {
      const error = asRingtideError(thrown);
      this.#first ??= error;
      const times = this.#refused.get(path)?.times ?? [];
      times.push(String(time));
      this.#refused.set(path, { path, message: error.message, times });
      return value;
    }
  }

  throwIfAny(): void {
    if (this.#first !== undefined) throw refusalOf(this.#first, Array.from(this.#refused.values()));
  }
}

/**
 * Converts rows to their log form. Entries are applied as they are, so each value must be compatible with its existing
 * or new series; otherwise this throws TYPE_MISMATCH or VALUE_OUT_OF_RANGE. Unless `numbers` is "exact",
 * `details.refused` then lists all such series with the times of their rows.
 */
export function fitRows(
  rows: readonly WrittenRow[],
  schema: Pick<SchemaView, "find">,
  numbers: NumberRules = "exact",
): WrittenRow[] {
  /** The types of the series that these rows create, by path. */
  const created = new Map<string, SeriesType>();
  const mismatches = new Mismatches();
  const fitting = rows.map((row) => {
    const { device, measurements, time } = row;
    const values = row.values.map((value, i) => {
      const measurement = measurements[i] as string;
      const path = `${device}.${measurement}`;
      const series = schema.find(device, measurement);
      const known = series === undefined ? created.get(path) : seriesTypeOf(series);
      const type = known ?? newType(value, numbers);
      if (type === undefined || value.kind === "null") return value;
      if (known === undefined) created.set(path, type);
      if (numbers !== "exact") return mismatches.fit(value, type, path, time);
      if (known === undefined && isWrittenAsTime(value)) throw noSeriesForTime(path);
      return fitExactly(value, type, path);
    });
    return { ...row, values };
  });
  mismatches.throwIfAny();
  return fitting;
}
