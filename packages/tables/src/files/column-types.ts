/* Infers the type of a CSV column from all its values. In doubt it is text, which loses nothing. */

import { isMissing, isoOf, plainNumber } from "@ringtide/bulk/csv";
import { parseInt64 } from "@ringtide/sql";
import type { ColumnType } from "../base/tables.ts";

export interface ValueFormat {
  readonly type: ColumnType;
  readonly Values: new (rows: number) => Uint8Array | Int32Array | BigInt64Array | Float64Array;
  /** Returns undefined if the text does not have this format. */
  readonly parse: (text: string) => number | bigint | undefined;
}

/** Codes such as 007, phone numbers and IP addresses. */
const CODE = /^(?:[+-]?0\d|\+\d{7,}$|\d+(?:\.\d+){3}$)/;
/** A number with a unit, such as `5 bar` or `21.5°C`. */
const QUANTITY = /^[+\u2212-]?[\d.,]*\d\s?[\p{L}%°‰€$£]\S{0,9}$/u;
const BOOLEANS: Readonly<Record<string, number>> = { FALSE: 0, TRUE: 1 };

/** In order of preference. Two formats of one type may read a text differently. */
const FORMATS: readonly ValueFormat[] = [
  { type: "bool", Values: Uint8Array, parse: (text) => BOOLEANS[text.toUpperCase()] },
  { type: "int8", Values: BigInt64Array, parse: parseInteger },
  { type: "float8", Values: Float64Array, parse: (text) => parseDouble(text, "point") },
  { type: "float8", Values: Float64Array, parse: (text) => parseDouble(text, "comma") },
  ...(["date", "timestamp", "timestamptz"] as const).flatMap((type) =>
    (["dmy", "mdy"] as const).map((order) => ({
      type,
      Values: type === "date" ? Int32Array : BigInt64Array,
      parse: (text: string) => parseTime(text, type, order),
    })),
  ),
];

function parseInteger(text: string): bigint | undefined {
  return /^[+-]?\d{1,19}$/.test(text) && !CODE.test(text) ? parseInt64(text) : undefined;
}

function parseDouble(text: string, sign: "point" | "comma"): number | undefined {
  const plain = CODE.test(text) ? undefined : plainNumber(text, sign);
  // A double would round a long serial number, and overflow on one such as 12E4567.
  return plain === undefined || /^[+-]?\d{16,}$|\de\d{3}/i.test(plain) ? undefined : Number(plain);
}

function parseTime(text: string, type: ColumnType, order: "dmy" | "mdy"): number | bigint | undefined {
  // Without a century, 1.2.10 may be a version. Dates with points never begin with the month.
  if (/^\d\d?[-/.] ?\d\d?[-/.] ?\d\d?\b/.test(text) || (order === "mdy" && /^\d\d?\./.test(text))) return undefined;
  const [, day = "", clock, fraction = "", zone] =
    /^(.{10})T(.{8})(?:\.(\d+))?(.+)?$/.exec(isoOf(text, order) ?? "") ?? [];
  const ms = Date.parse(`${day}T${clock}${zone?.replace(/^[+-]\d\d$/, "$&:00") ?? "Z"}`);
  // Date.parse accepts February 30.
  if (Number.isNaN(ms) || new Date(day).getUTCDate() !== Number(day.slice(8))) return undefined;
  if ((zone !== undefined) !== (type === "timestamptz")) return undefined;
  if (type === "date") return clock === "00:00:00" && !text.includes(":") ? ms / 86_400_000 : undefined;
  return BigInt(ms) * 1000n + BigInt(fraction.slice(0, 6).padEnd(6, "0"));
}

/** Whether a column of such values would not be text. */
function isTyped(text: string): boolean {
  return FORMATS.some(({ parse }) => parse(text) !== undefined);
}

export class TypeInference {
  /** The formats that fit all values. Undefined before the first value. */
  #formats: readonly ValueFormat[] | undefined;
  /** The first value that the two formats of a type read differently. */
  readonly #ambiguous = new Map<ColumnType, string>();
  /** The first value that left no format. */
  #misfit: string | undefined;
  /** Whether a user would expect some of the values to be compared as numbers or times. */
  #hasOrderedValues = false;

  add(text: string, line: number): void {
    if (isMissing(text)) return;
    this.#hasOrderedValues ||= /^[+\u2212.-]?\d/.test(text) && (QUANTITY.test(text) || isTyped(text));
    if (this.#formats?.length === 0) return;
    this.#hasOrderedValues ||= this.#formats !== undefined;
    let previous: number | bigint | undefined;
    this.#formats = (this.#formats ?? FORMATS).filter(({ type, parse }, at, formats) => {
      const value = parse(text);
      if (formats[at - 1]?.type === type && !Object.is(value, previous) && !this.#ambiguous.has(type))
        this.#ambiguous.set(type, text);
      previous = value;
      return value !== undefined;
    });
    if (this.#formats.length === 0) this.#misfit = `line ${line} has "${text.slice(0, 40)}"`;
  }

  /** Without a format, the column is text. */
  result(separator: string): { readonly format?: ValueFormat | undefined; readonly whyText?: string | undefined } {
    const [first, second] = this.#formats ?? [];
    const ambiguous = first !== undefined && first.type === second?.type ? this.#ambiguous.get(first.type) : undefined;
    if (ambiguous === undefined) return { format: first, whyText: this.#hasOrderedValues ? this.#misfit : undefined };
    if (first?.type !== "float8") return { whyText: `"${ambiguous}" may begin with the day or the month: use to_date` };
    // Spreadsheets separate fields by semicolons where the decimal separator is a comma.
    if (ambiguous.includes(separator === ";" ? "," : ".")) return { format: separator === ";" ? second : first };
    return { whyText: `"${ambiguous}" may have a decimal separator or a thousands separator` };
  }
}
