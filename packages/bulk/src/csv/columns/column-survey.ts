import { parseInt64 } from "@ringtide/sql";
import type { DataTypeName } from "@ringtide/tsfile";
import { type DecimalSign, type ReadOptions, shown, type ValueKind } from "../options.ts";
import { isMissing, plainNumber, shortDecimal, splitUnit } from "./numbers.ts";

const WHOLE = /^[+-]?\d+$/;
const BOOLEAN = /^(?:true|false)$/i;
/** A code such as 007, whose leading zeros a number would lose. */
const CODE = /^0\d+$/;
/** An identifier such as A7 or 12-B. */
const IDENTIFIER = /^(?=.*\d)[\w-]+$/;
/** The markers that data loggers and historians write for a failed reading. */
const FAILURE = /^(?:[-?*._/]+|bad|err(?:or)?|none|nil|missing|invalid|no ?data|n\.?[ad]\.?|mm?|#.+|fault|offline)$/i;
/** The markers that have no other meaning among numbers: dashes, stars, and errors such as #DIV/0! and #-1. */
const NO_VALUE = /^(?:[-\u2013\u2014?*]+|#+|#[A-Z/0]+[!?]|#-\d+)$/;
/** How older C libraries on Windows print the result of a failed calculation. */
const WINDOWS_NAN = /^-?1[.,]#(?:QNAN|IND)0*$/;
/** Numbers that often stand for a missing value. */
const SENTINELS = new Set([
  ...[-99, -99.9, -99.99, -200, -999, -999.9, -999.99, -6999, -7999, -9999, -9999.9, -99_999, -999_999, -32_768],
  ...[99, 99.9, 99.99, 999, 999.9, 999.99, 9999, 9999.9, 99_999, 999_999, 32_767, 65_535],
]);
const MAX_INT32 = 2 ** 31 - 1;
const MAX_WORDS = 8;

/** Counts occurrences, but only of the first few distinct keys. */
function count<T>(counts: Map<T, number> | undefined, key: T): Map<T, number> {
  const map = counts ?? new Map<T, number>();
  const before = map.get(key);
  if (before !== undefined || map.size <= MAX_WORDS) map.set(key, (before ?? 0) + 1);
  return map;
}

/** Why a column that looks numeric cannot be stored as is. */
export interface ValueDoubt {
  readonly kind: "words" | "notFinite" | "forms";
  /** The problem and its location. */
  readonly what: string;
  /** The words to suggest for --null. Empty if there are too many. */
  readonly words: readonly string[];
}

/** Collects statistics on all values of a column to infer its type. */
export class ColumnSurvey {
  /** Counts the numbers that are valid with only one decimal separator. */
  readonly only = { point: 0, comma: 0 };
  /** The first numbers such as `1.234` and `1,234`, whose value depends on the decimal separator. */
  readonly twofold: Partial<Record<DecimalSign, string>> = {};
  /** Matches the words of --null. */
  readonly #isNull: ((text: string) => boolean) | undefined;
  hasBareTexts = false;
  /** Counts the words that were read as null. */
  missing: Map<string, number> | undefined;
  #numbers = 0;
  #notFiniteCells = 0;
  #booleans = 0;
  #texts = 0;
  #identifiers = 0;
  #hasCodes = false;
  #hasFractions = false;
  #largestWhole = 0;
  #least = Infinity;
  #most = -Infinity;
  #firstText: string | undefined;
  #firstNotFinite: string | undefined;
  #words: Map<string, number> | undefined;
  #notFinite: Map<string, number> | undefined;
  #units: Map<string, number> | undefined;
  #sentinels: Map<number, number> | undefined;

  constructor(isNull?: (text: string) => boolean) {
    this.#isNull = isNull;
  }

  /** `isText` means that the field's quotes mark it as text. */
  add(field: string, isQuoted: boolean, isText: boolean, line: number): void {
    const text = field.trim();
    if (text === "" && !isText) return;
    if (this.#isNull?.(text) === true || (!isText && isMissing(text))) {
      this.missing = count(this.missing, text);
      return;
    }
    if (!isText && this.#addValue(text, line)) return;
    this.hasBareTexts ||= !isQuoted;
    const [number, unit] = (isText ? undefined : splitUnit(text)) ?? [];
    if (unit !== undefined && this.#addValue(number ?? "", line)) {
      this.#units = count(this.#units, unit);
      return;
    }
    this.#firstText ??= `line ${line} has ${shown(field)}`;
    this.#texts++;
    this.#words = count(this.#words, text.slice(0, 100));
    if (text.length > 100 || IDENTIFIER.test(text)) this.#identifiers++;
    this.#hasCodes ||= CODE.test(text);
  }

  #addValue(text: string, line: number): boolean {
    const short = shortDecimal(text);
    const pointAt = short === undefined ? -1 : text.indexOf(".");
    // Fast path for most values: the point cannot be a thousands separator, so there is only one reading.
    if (short !== undefined && pointAt >= 0 && text.length - pointAt !== 4) {
      this.only.point++;
      this.#numbers++;
      this.#hasFractions = true;
      this.#addToRange(short);
      return true;
    }
    if (WHOLE.test(text)) return !CODE.test(text) && this.#addNumber(text);
    const [point, comma] = [plainNumber(text, "point"), plainNumber(text, "comma")];
    const plain = point ?? comma;
    if (plain === undefined) {
      if (BOOLEAN.test(text)) this.#booleans++;
      return BOOLEAN.test(text);
    }
    if (!/\d/.test(plain)) {
      this.#firstNotFinite ??= `line ${line} has ${shown(text)}`;
      this.#notFiniteCells++;
      this.#notFinite = count(this.#notFinite, text);
    } else if (point === undefined || comma === undefined) this.only[point === undefined ? "comma" : "point"]++;
    else if (point !== comma) {
      this.twofold[text.includes(".") ? "point" : "comma"] ??= `line ${line}: ${shown(text)}`;
      this.#hasFractions = true;
    }
    return this.#addNumber(plain);
  }

  #addNumber(plain: string): boolean {
    const value = Number(plain);
    if (!WHOLE.test(plain)) this.#hasFractions = true;
    else if (plain.length > 18 && parseInt64(plain) === undefined) return false;
    else this.#largestWhole = Math.max(this.#largestWhole, Math.abs(value));
    this.#numbers++;
    this.#addToRange(value);
    return true;
  }

  #addToRange(value: number): void {
    const isOutside = value < this.#least || value > this.#most;
    if (isOutside && SENTINELS.has(value)) this.#sentinels = count(this.#sentinels, value);
    else if (isOutside) [this.#least, this.#most] = [Math.min(this.#least, value), Math.max(this.#most, value)];
  }

  /** The words of a numeric column, if all of them plainly mean that a value is missing. */
  get noValueMarks(): readonly string[] {
    const words = [...(this.#words?.keys() ?? [])];
    if (words.length > MAX_WORDS) return [];
    // Only a numeric column has failed calculations, even if it has nothing else.
    if (words.every((word) => WINDOWS_NAN.test(word))) return words;
    const areMarks = words.every((word) => NO_VALUE.test(word) || WINDOWS_NAN.test(word));
    return areMarks && this.doubt?.kind === "words" ? words : [];
  }

  get hasNumbers(): boolean {
    return this.#numbers > 0;
  }

  /** Counts the column's words as null if all of them are among the marks, and returns whether it did. */
  readAsNull(marks: ReadonlySet<string>): boolean {
    const words = this.#words;
    if (words === undefined || words.size > MAX_WORDS || !words.keys().every((word) => marks.has(word))) return false;
    this.missing = new Map([...(this.missing ?? []), ...words]);
    this.#words = undefined;
    this.#firstText = undefined;
    this.#texts = 0;
    return true;
  }

  /** The column's text, if it is one short word that is the same in all rows that have one. */
  get onlyWord(): string | undefined {
    const [word, other] = [...(this.#words?.keys() ?? [])].filter((one) => !NO_VALUE.test(one));
    return other === undefined && this.#numbers === 0 && /^\S{1,12}$/.test(word ?? "") ? word : undefined;
  }

  /** The numbers such as -9999 that are far from all other values, with their counts. */
  get sentinels(): readonly (readonly [number, number])[] {
    const [least, most] = [this.#least, this.#most];
    const isFar = (value: number) =>
      least > most ? value < 0 || value >= 999 : value < 0 ? value < 2 * least && value < least : value > 2 * most;
    return [...(this.#sentinels ?? [])].filter(([value]) => isFar(value));
  }

  /** The unit, if all numbers have the same one. Next to `1.2 kW`, a bare `903` may be in another unit. */
  get unit(): string | undefined {
    const [unit, cells] = this.#units?.entries().next().value ?? [];
    return this.#units?.size === 1 && (cells ?? 0) >= this.#numbers - this.#notFiniteCells ? unit : undefined;
  }

  /** The number of distinct strings (capped) if they repeat like identifiers, otherwise 0. */
  get names(): number {
    const size = this.#words?.size ?? 0;
    return this.#numbers === 0 && this.#words?.values().some((times) => times > 1) === true ? size : 0;
  }

  get #whyMixedForms(): string | undefined {
    if (this.#booleans > 0) return "it mixes booleans and numbers";
    if (this.only.point > 0 && this.only.comma > 0) return "it mixes decimal points and decimal commas";
    if (this.#units === undefined || this.unit !== undefined) return undefined;
    const units = [...this.#units.keys()].join(", ");
    return this.#units.size === 1
      ? `only some numbers have the unit ${units}`
      : `its numbers have different units (${units})`;
  }

  /** Why a column that contains numbers is inferred as text. */
  get whyText(): string | undefined {
    if (this.#numbers === 0) return undefined;
    return this.#texts > this.#numbers ? this.#firstText : (this.#whyMixedForms ?? this.#firstText);
  }

  /**
   * Why the column looks numeric but cannot be stored as is. Undefined for a plain numeric column, and for a column of
   * notes or codes that has some numbers.
   */
  get doubt(): ValueDoubt | undefined {
    const notFinite = [...(this.#notFinite?.keys() ?? [])];
    if (this.whyText === undefined)
      return this.#firstNotFinite === undefined
        ? undefined
        : { kind: "notFinite", what: this.#firstNotFinite, words: notFinite };
    const words = [...(this.#words?.keys() ?? [])];
    const hasFewWords = words.length <= MAX_WORDS && this.#identifiers === 0;
    const isMostlyNumbers = this.#numbers >= this.#texts && (this.#hasFractions || this.#identifiers === 0);
    const hasFailures = hasFewWords && (this.#hasFractions || words.every((word) => FAILURE.test(word)));
    if (this.#hasCodes || !(isMostlyNumbers || hasFailures)) return undefined;
    const forms = this.#whyMixedForms;
    const areMeasured = this.#hasFractions || this.#units !== undefined;
    if (forms !== undefined) return areMeasured ? { kind: "forms", what: forms, words: [] } : undefined;
    // Text with digits, such as <0.5, is a value that --null would lose.
    const areMarkers = hasFewWords && words.every((word) => word !== "" && !/\p{Nd}/u.test(word.replace(/^#.*/, "")));
    return { kind: "words", what: this.#firstText ?? "", words: areMarkers ? [...words, ...notFinite] : [] };
  }

  /** Infers a type that fits all values. As in SQL, numbers are DOUBLE, unless that would change an integer. */
  type(wanted: ReadOptions["types"] = {}): DataTypeName {
    if (this.whyText !== undefined || this.#firstText !== undefined) return "TEXT";
    if (this.#booleans > 0) return wanted.boolean ?? "BOOLEAN";
    // As TEXT, a column of only `NA` would create a series that stores the numbers of later files as text.
    if (this.#numbers === 0) return this.missing === undefined ? "TEXT" : "DOUBLE";
    const kind: ValueKind = this.#hasFractions ? "double" : this.#largestWhole > MAX_INT32 ? "long" : "int";
    return wanted[kind] ?? (kind === "long" && !Number.isSafeInteger(this.#largestWhole) ? "INT64" : "DOUBLE");
  }
}
