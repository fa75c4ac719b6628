import { isDate, SeriesType, type Value } from "@ringtide/tsfile";

const INT64_END = 2 ** 63;
/** A FLOAT is identified by this many significant digits. */
const FLOAT_DIGITS = 9;

/** Returns the value as a series of this type stores it, or undefined if something would be lost. */
export function converted(value: Value, type: SeriesType): Value | undefined {
  if (typeof value === "boolean") return type === SeriesType.BOOLEAN ? value : undefined;
  if (typeof value === "string") return type === SeriesType.TEXT || type === SeriesType.STRING ? value : undefined;
  if (type === SeriesType.INT64 || type === SeriesType.TIMESTAMP) {
    if (typeof value === "bigint") return value;
    return Number.isInteger(value) && value >= -INT64_END && value < INT64_END ? BigInt(value) : undefined;
  }
  const number = Number(value);
  if (typeof value === "bigint" && BigInt(number) !== value) return undefined;
  if (type === SeriesType.DOUBLE) return number;
  if (type === SeriesType.FLOAT) return asFloat(number);
  if ((number | 0) !== number) return undefined;
  return type === SeriesType.INT32 || (type === SeriesType.DATE && isDate(number)) ? number | 0 : undefined;
}

/** A FLOAT cannot hold 98.2 exactly, but nothing is lost if its shortest decimal form is 98.2 again. */
function asFloat(number: number): number | undefined {
  const float = Math.fround(number);
  if (float === number) return float;
  for (let digits = 1; digits <= FLOAT_DIGITS; digits++) {
    const shown = Number(float.toPrecision(digits));
    if (Math.fround(shown) === float) return shown === number ? float : undefined;
  }
  return undefined;
}
