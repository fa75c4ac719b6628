import { parseInt64 } from "@ringtide/sql";
import type { DataTypeName } from "@ringtide/tsfile";
import { isMissing, plainNumber } from "./numbers.ts";
import { type DecimalSign, type ReadOptions, shown, type ValueKind } from "./options.ts";

const WHOLE = /^[+-]?\d+$/;
/** Most values are such. They need no second reading, because the point cannot separate thousands. */
const SURE_FRACTION = /^-?\d+\.(?:\d\d?|\d{4,})$/;
const BOOLEAN = /^(?:true|false)$/i;
/** Such as 007: a number would lose the zeros. */
const CODE = /^0\d+$/;
const MAX_INT32 = 2 ** 31 - 1;

/** Looks at all values of a column, and then says what they are. */
export class ColumnSurvey {
  /** Numbers that can be read with one decimal sign only. */
  readonly only = { point: 0, comma: 0 };
  /** The first number with a point, and with a comma, that both signs read, and differently: `1.234`, `1,234`. */
  readonly twofold: Partial<Record<DecimalSign, string>> = {};
  hasBareTexts = false;
  #numbers = 0;
  #booleans = 0;
  #hasFractions = false;
  #hasMissingWords = false;
  #largestWhole = 0;
  #firstText: string | undefined;

  /** `isText`: its quotes say so. */
  add(field: string, isQuoted: boolean, isText: boolean, line: number): void {
    const text = field.trim();
    if (!isText && isMissing(text)) {
      this.#hasMissingWords ||= text !== "";
      return;
    }
    if (!isText && this.#addValue(text, line)) return;
    this.hasBareTexts ||= !isQuoted;
    this.#firstText ??= `line ${line} has ${shown(field)}`;
  }

  #addValue(text: string, line: number): boolean {
    if (SURE_FRACTION.test(text)) {
      this.only.point++;
      this.#numbers++;
      this.#hasFractions = true;
      return true;
    }
    if (WHOLE.test(text)) return !CODE.test(text) && this.#addNumber(text);
    const [point, comma] = [plainNumber(text, "point"), plainNumber(text, "comma")];
    const plain = point ?? comma;
    if (plain === undefined) {
      if (BOOLEAN.test(text)) this.#booleans++;
      return BOOLEAN.test(text);
    }
    if (point === undefined || comma === undefined) this.only[point === undefined ? "comma" : "point"]++;
    else if (point !== comma) {
      this.twofold[text.includes(".") ? "point" : "comma"] ??= `line ${line}: ${shown(text)}`;
      this.#hasFractions = true;
    }
    return this.#addNumber(plain);
  }

  #addNumber(plain: string): boolean {
    if (!WHOLE.test(plain)) this.#hasFractions = true;
    else if (plain.length > 18 && parseInt64(plain) === undefined) return false;
    else this.#largestWhole = Math.max(this.#largestWhole, Math.abs(Number(plain)));
    this.#numbers++;
    return true;
  }

  /** Why a column that has numbers is one of texts. */
  get whyText(): string | undefined {
    if (this.#numbers === 0) return undefined;
    if (this.#booleans > 0) return "it has true or false beside numbers";
    return this.only.point > 0 && this.only.comma > 0 ? "it has decimal points and decimal commas" : this.#firstText;
  }

  /** What all values allow. As in SQL, numbers are DOUBLE, unless that would change a whole one. */
  type(wanted: ReadOptions["types"] = {}): DataTypeName {
    if (this.whyText !== undefined || this.#firstText !== undefined) return "TEXT";
    if (this.#booleans > 0) return wanted.boolean ?? "BOOLEAN";
    // As texts, a column of `NA` would create a series that makes texts of the numbers in later files.
    if (this.#numbers === 0) return this.#hasMissingWords ? "DOUBLE" : "TEXT";
    const kind: ValueKind = this.#hasFractions ? "double" : this.#largestWhole > MAX_INT32 ? "long" : "int";
    return wanted[kind] ?? (kind === "long" && !Number.isSafeInteger(this.#largestWhole) ? "INT64" : "DOUBLE");
  }
}
