import { parseInt64 } from "@ringtide/sql";
import type { DataTypeName } from "@ringtide/tsfile";
import { type DecimalSign, type ReadOptions, shown, type ValueKind } from "../options.ts";
import { isMissing, plainNumber, shortDecimal, splitUnit } from "./numbers.ts";

const WHOLE = /^[+-]?\d+$/;
const BOOLEAN = /^(?:true|false)$/i;
/** Such as 007: a number would lose the zeros. */
const CODE = /^0\d+$/;
/** Such as A7 or 12-B. */
const IDENTIFIER = /^(?=.*\d)[\w-]+$/;
/** What loggers and historians write for a failed reading. */
const FAILURE = /^(?:[-?*._/]+|bad|err(?:or)?|none|nil|missing|invalid|no ?data|n\.?[ad]\.?|mm?|#.+|fault|offline)$/i;
/** Numbers that often stand for a missing value. */
const SENTINELS = new Set([
  ...[-99, -99.9, -99.99, -200, -999, -999.9, -999.99, -6999, -7999, -9999, -9999.9, -99_999, -999_999, -32_768],
  ...[99, 99.9, 99.99, 999, 999.9, 999.99, 9999, 9999.9, 99_999, 999_999, 32_767, 65_535],
]);
const MAX_INT32 = 2 ** 31 - 1;
const MAX_WORDS = 8;

/** Counts the first different keys only. */
function count<T>(counts: Map<T, number> | undefined, key: T): Map<T, number> {
  const map = counts ?? new Map<T, number>();
  const before = map.get(key);
  if (before !== undefined || map.size <= MAX_WORDS) map.set(key, (before ?? 0) + 1);
  return map;
}

/** Why a column that looks like one of measurements cannot be stored as it is. */
export interface ValueDoubt {
  readonly kind: "words" | "notFinite" | "forms";
  /** Says what and where. */
  readonly what: string;
  /** The texts that --null would remove. Empty when there are too many. */
  readonly words: readonly string[];
}

/** Looks at all values of a column, and then says what they are. */
export class ColumnSurvey {
  /** Numbers that can be read with one decimal sign only. */
  readonly only = { point: 0, comma: 0 };
  /** The first number with a point, and with a comma, that both signs read, and differently: `1.234`, `1,234`. */
  readonly twofold: Partial<Record<DecimalSign, string>> = {};
  /** True for the words of --null. */
  readonly #isNull: ((text: string) => boolean) | undefined;
  hasBareTexts = false;
  /** The words that were taken for no value. */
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

  /** `isText`: its quotes say so. */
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
    // Most values are such. They need no second reading, because the point cannot separate thousands.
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

  /** The numbers such as -9999 that lie far from all other values, with their counts. */
  get sentinels(): readonly (readonly [number, number])[] {
    const [least, most] = [this.#least, this.#most];
    const isFar = (value: number) =>
      least > most ? value < 0 || value >= 999 : value < 0 ? value < 2 * least && value < least : value > 2 * most;
    return [...(this.#sentinels ?? [])].filter(([value]) => isFar(value));
  }

  /** The unit that follows all numbers. Beside `1.2 kW`, a plain `903` may be in another unit. */
  get unit(): string | undefined {
    const [unit, cells] = this.#units?.entries().next().value ?? [];
    return this.#units?.size === 1 && (cells ?? 0) >= this.#numbers - this.#notFiniteCells ? unit : undefined;
  }

  /** The number of different texts, as far as they are counted, if the texts repeat like names. Else 0. */
  get names(): number {
    const size = this.#words?.size ?? 0;
    return this.#numbers === 0 && this.#words?.values().some((times) => times > 1) === true ? size : 0;
  }

  get #whyMixedForms(): string | undefined {
    if (this.#booleans > 0) return "it has true or false beside numbers";
    if (this.only.point > 0 && this.only.comma > 0) return "it has decimal points and decimal commas";
    if (this.#units === undefined || this.unit !== undefined) return undefined;
    const units = [...this.#units.keys()].join(", ");
    return this.#units.size === 1
      ? `only some numbers have the unit ${units}`
      : `its numbers differ in their units (${units})`;
  }

  /** Why a column that has numbers is one of texts. */
  get whyText(): string | undefined {
    if (this.#numbers === 0) return undefined;
    return this.#texts > this.#numbers ? this.#firstText : (this.#whyMixedForms ?? this.#firstText);
  }

  /** Undefined for a column of plain numbers, and for one of notes or codes in which some are numbers. */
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
    // Texts with digits, such as <0.5, are values: --null would lose them.
    const areMarkers = hasFewWords && words.every((word) => word !== "" && !/\p{Nd}/u.test(word.replace(/^#.*/, "")));
    return { kind: "words", what: this.#firstText ?? "", words: areMarkers ? [...words, ...notFinite] : [] };
  }

  /** What all values allow. As in SQL, numbers are DOUBLE, unless that would change a whole one. */
  type(wanted: ReadOptions["types"] = {}): DataTypeName {
    if (this.whyText !== undefined || this.#firstText !== undefined) return "TEXT";
    if (this.#booleans > 0) return wanted.boolean ?? "BOOLEAN";
    // As texts, a column of `NA` would create a series that makes texts of the numbers in later files.
    if (this.#numbers === 0) return this.missing === undefined ? "TEXT" : "DOUBLE";
    const kind: ValueKind = this.#hasFractions ? "double" : this.#largestWhole > MAX_INT32 ? "long" : "int";
    return wanted[kind] ?? (kind === "long" && !Number.isSafeInteger(this.#largestWhole) ? "INT64" : "DOUBLE");
  }
}
