import { exactValue, isDate, SeriesType, storedType, type Value } from "@ringtide/tsfile";

const INT64_END = 2 ** 63;
/** A FLOAT is identified by this many significant digits. */
const FLOAT_DIGITS = 9;

/** Returns the value as a series of this type stores it, or undefined if something would be lost. */
export function converted(value: Value, type: SeriesType): Value | undefined {
  if (typeof value === "boolean") return type === SeriesType.BOOLEAN ? value : undefined;
  if (typeof value === "string") return type === SeriesType.TEXT || type === SeriesType.STRING ? value : undefined;
  const stored = storedType(type);
  const exact = exactValue(value, stored);
  if (exact !== undefined) return type !== SeriesType.DATE || isDate(exact as number) ? exact : undefined;
  // A sender writes decimal text instead of a stored value, so two more cases lose nothing.
  const number = exactValue(value, SeriesType.DOUBLE) as number | undefined;
  if (number === undefined) return undefined;
  if (stored === SeriesType.FLOAT) return asFloat(number);
  const isInt64 = Number.isInteger(number) && number >= -INT64_END && number < INT64_END;
  return stored === SeriesType.INT64 && isInt64 ? BigInt(number) : undefined;
}

/** A FLOAT cannot hold 98.2 exactly, but nothing is lost if its shortest decimal form is 98.2 again. */
function asFloat(number: number): number | undefined {
  const float = Math.fround(number);
  for (let digits = 1; digits <= FLOAT_DIGITS; digits++) {
    const shown = Number(float.toPrecision(digits));
    if (Math.fround(shown) === float) return shown === number ? float : undefined;
  }
  return undefined;
}
