import { parseInt64 } from "@ringtide/sql";
import { blobBytes, parseDate, type SeriesTypeName, type Value } from "@ringtide/tsfile";
import { type DecimalSign, Refusal, shown } from "../options.ts";
import type { TimeReader } from "../times/time-reader.ts";
import { isMissing, LIKE_THOUSANDS, plainNumber, shortDecimal } from "./numbers.ts";

/** Parses a field. Returns null if the row has no value in this column. */
export type ValueReader = (field: string, isQuoted: boolean) => Value | null | Refusal;

export interface ValueForm {
  /** The decimal separator, if the values reveal it. */
  readonly decimal: DecimalSign | undefined;
  /** All text in the column is quoted, so an unquoted `null` means null. */
  readonly hasNullWord: boolean;
  /** A space follows each separator and is not part of the text. */
  readonly isPadded: boolean;
  /** The file is a sheet of a workbook, whose unquoted numbers have no thousands separators. */
  readonly isSheet?: boolean | undefined;
  /** The unit that follows each number. */
  readonly unit?: string | undefined;
  /** Match the words of --null: `isNullText` in a text column, `isNull` in any other. */
  readonly isNullText?: ((text: string) => boolean) | undefined;
  readonly isNull?: ((text: string) => boolean) | undefined;
}

const BOOLEANS = new Map([
  ["true", true],
  ["false", false],
  ["1", true],
  ["0", false],
]);
const FLOAT_DIGITS = [1, 2, 3, 4, 5, 6, 7, 8, 9];

export function valueReader(type: SeriesTypeName, form: ValueForm, times: TimeReader): ValueReader {
  const { decimal, hasNullWord, isPadded, isSheet, unit, isNull, isNullText } = form;
  if (type === "TEXT" || type === "STRING")
    return (field, isQuoted) => {
      if (isNullText?.(field.trim()) === true) return null;
      if (isQuoted) return field;
      const text = isPadded && field.startsWith(" ") ? field.slice(1) : field;
      return text === "" || (hasNullWord && text === "null") ? null : text;
    };
  const read =
    decimal === undefined
      ? eitherReader(readerOf(type, "point", times), readerOf(type, "comma", times))
      : readerOf(type, decimal, times);
  const readExact = readerOf(type, "point", times);
  const readField: ValueReader = (field, isQuoted) => {
    const text = field.trim();
    if (isMissing(text) || isNull?.(text) === true) return null;
    const number = unit !== undefined && text.endsWith(unit) ? text.slice(0, -unit.length).trimEnd() : text;
    const isExact = isSheet === true && !isQuoted && LIKE_THOUSANDS.test(field);
    return (isExact ? readExact : read)(number) ?? new Refusal(`${shown(text)} is not a valid ${type}`);
  };
  const isPlain = type === "DOUBLE" && decimal === "point" && isNull === undefined;
  return isPlain ? (field, isQuoted) => shortDecimal(field) ?? readField(field, isQuoted) : readField;
}

type TextReader = (text: string) => Value | Refusal | undefined;

/** Accepts only values that are the same with both decimal separators. */
function eitherReader(withPoint: TextReader, withComma: TextReader): TextReader {
  return (text) => {
    const value = withPoint(text);
    if (value instanceof Refusal || Object.is(value, withComma(text))) return value;
    return new Refusal(
      `${shown(text)} could have a decimal or a thousands separator: pass --decimal point or --decimal comma`,
    );
  };
}

function readerOf(
  type: Exclude<SeriesTypeName, "TEXT" | "STRING">,
  decimal: DecimalSign,
  times: TimeReader,
): TextReader {
  switch (type) {
    case "BOOLEAN":
      return (text) => BOOLEANS.get(text.toLowerCase());
    case "INT32":
      return (text) => int32Of(plainNumber(text, decimal));
    case "INT64":
      return (text) => int64Of(plainNumber(text, decimal));
    case "FLOAT":
      return (text) => floatOf(plainNumber(text, decimal));
    case "DOUBLE":
      return (text) => doubleOf(plainNumber(text, decimal));
    case "BLOB":
      return (text) => (blobBytes(text) === undefined ? undefined : text);
    case "DATE":
      return (text) => dayOf(/^\d{8}$/.test(text) ? text.replace(/(....)(..)/, "$1-$2-") : times.isoOfValue(text));
    case "TIMESTAMP":
      return (text) => (/^-?\d+$/.test(text) ? parseInt64(text) : times.ticksOfValue(text));
  }
}

function int32Of(plain: string | undefined): number | undefined {
  const value = Number(plain);
  return (value | 0) === value ? value : undefined;
}

function int64Of(plain: string | undefined): bigint | undefined {
  const digits = /^([+-]?\d+)(?:\.0*)?$/.exec(plain ?? "")?.[1];
  if (digits !== undefined) return parseInt64(digits);
  return /e/i.test(plain ?? "") && Number.isSafeInteger(Number(plain)) ? BigInt(Number(plain)) : undefined;
}

function doubleOf(plain: string | undefined): number | undefined {
  if (plain === undefined) return undefined;
  const value = Number(plain);
  return Number.isFinite(value) || !/\d/.test(plain) ? value : undefined;
}

/** A FLOAT may round fractions, but an integer must read back as it was written. */
function floatOf(plain: string | undefined): number | undefined {
  const value = doubleOf(plain);
  if (value === undefined || !Number.isFinite(value)) return value;
  const rounded = Math.fround(value);
  if (rounded === value || !Number.isSafeInteger(value)) return Number.isFinite(rounded) ? rounded : undefined;
  return FLOAT_DIGITS.some((digits) => Number(rounded.toPrecision(digits)) === value) ? rounded : undefined;
}

/** Converts 2026-01-31 to 20260131. Ignores a time of midnight, which spreadsheets add to dates. */
function dayOf(iso: string | Refusal | undefined): number | Refusal | undefined {
  return typeof iso === "string" ? parseDate(iso.replace(/T00:00:00$/, "")) : iso;
}
