/** Reads the values in JSON and in plain text. */
import { parseInt64 } from "@ringtide/sql";
import { SeriesType, type Value } from "@ringtide/tsfile";
import { converted } from "../rows/conversion.ts";

/** A bigint is an integer that a double cannot hold. */
export type Scalar = number | bigint | boolean | string;

/** A member is undefined once it has been used for the time or the path. */
export type JsonObject = Record<string, unknown>;

/** What firmware sends for a sensor without a reading. Stored as text, it would fix the type of a new series. */
export const NO_VALUE = /^(?:|null|none|[+-]?(?:nan|inf|infinity)|unknown|unavailable)$/i;
/** The states that Home Assistant reports for an entity without a reading. */
export const UNAVAILABLE = /^(?:unavailable|unknown)$/i;
/** In quotes, words such as `none` and `unknown` are usually states, so fewer texts mean that there is no reading. */
const NO_QUOTED_VALUE = /^\s*$|^[+-]?(?:nan|NaN|NAN|inf|Infinity)$/;

/** False for null, arrays, objects and empty text, and for what no series can hold, such as 1e999. */
export function isScalar(value: unknown): value is Scalar {
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value === "string") return !NO_QUOTED_VALUE.test(value) && value.isWellFormed();
  return typeof value === "boolean" || typeof value === "bigint";
}

/**
 * Returns the text of a value that is no scalar, but that a TEXT series stores, such as "" or "NaN". In CSV and pairs,
 * such a field is a symbol, because an unquoted `none` is one too.
 */
export function placeholderText(value: unknown): string | undefined {
  if (typeof value === "symbol") return value.description;
  return typeof value === "string" && NO_QUOTED_VALUE.test(value) ? value : undefined;
}

/** The placeholders that are states of a TEXT series, rather than gaps for the setting `availability`. */
export const CLEARED = /^(?:\s*|none)$/i;

export const INTEGER = /^[+-]?\d+$/;
const NUMBER = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
/** Digits that are more likely an identifier than a number: 0002, or the hexadecimal 14512E10. */
const CODE = /^(?:0\d+|\d{3,}e\d+|0\d+e\d+)$/i;

/** Returns the number or boolean that a text spells, or else the text. A number that would lose digits stays text. */
export function valueOfText(text: string): Scalar {
  if (NUMBER.test(text)) {
    const number = Number(text);
    if (!Number.isSafeInteger(number) && INTEGER.test(text)) return parseInt64(text) ?? text;
    return Number.isFinite(number) ? number : text;
  }
  const word = text.length <= 5 ? text.toLowerCase() : "";
  return word === "true" || word === "false" ? word === "true" : text;
}

/** Returns text without a stated type as a new series stores it. */
export function guessedValue(value: Scalar): Scalar {
  return typeof value !== "string" || CODE.test(value) ? value : valueOfText(value);
}

const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ["true", true],
  ["on", true],
  ["1", true],
  ["false", false],
  ["off", false],
  ["0", false],
]);

/** Reads text as a value of an existing series. Returns undefined if it spells none. */
export function valueOfType(text: string, type: SeriesType): Value | undefined {
  if (type === SeriesType.TEXT || type === SeriesType.STRING) return text;
  const word = text.trim();
  if (type === SeriesType.BOOLEAN) return BOOLEANS.get(word.toLowerCase());
  // Counters are padded with zeros, but no program prints a number as 04512E10.
  if (/^0\d+e/i.test(word)) return undefined;
  return converted(
    type === SeriesType.DOUBLE && /^[+-]?\d{19,308}$/.test(word) ? Number(word) : valueOfText(word),
    type,
  );
}
