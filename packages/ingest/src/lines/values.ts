import { DataType } from "@ringtide/tsfile";
import type { FieldType, ParsedRows } from "../rows/parsed-rows.ts";
import { BACKSLASH, closingQuote, DOT, endsValue, LF, MINUS, QUOTE, strictText, textOf, ZERO } from "./bytes.ts";

/** Results of parsing other than a position. */
export const BAD = -1;
export const INCOMPLETE = -2;

/** The type of an unsigned integer that INT64 cannot hold. Only its field is refused. */
export const TOO_LARGE = 255;

const SUFFIX_I = 0x69;
const SUFFIX_U = 0x75;
/** A double holds these exactly. */
const POWERS_OF_TEN = Float64Array.from({ length: 23 }, (_, power) => Number(`1e${power}`));
/** Below this, one more digit still gives a safe integer. */
const MAX_HEAD = 9e14;
const INT32_DIGITS = 9;
const MAX_TAIL_DIGITS = 5;
/** InfluxDB takes longer numbers only if they are padded with zeros. */
const MAX_INTEGER_BYTES = 64;

const FLOAT = /^-?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?$/;
const TRUE: readonly string[] = ["true", "True", "TRUE", "t", "T"];
const FALSE: readonly string[] = ["false", "False", "FALSE", "f", "F"];

/** Parses the values of fields into a batch. The input must end with a line feed. */
export class ValueReader {
  /** The type of the last value. */
  type: FieldType | typeof TOO_LARGE = DataType.DOUBLE;
  /** Why the last result was BAD. */
  problem = "";
  /** Set when a string has a line break. */
  sawLineBreak = false;

  /** Adds one value. Returns the position after it, BAD, or INCOMPLETE for a string that is still open at `end`. */
  read(batch: ParsedRows, bytes: Uint8Array, from: number, end: number): number {
    // Most values are short and unsigned. This part is small enough to be inlined, and stays in 32-bit integers.
    let at = from;
    let point = -1;
    let digits = 0;
    let byte = bytes[at] as number;
    for (; ; byte = bytes[++at] as number) {
      if ((byte - 0x30) >>> 0 < 10) digits = (Math.imul(digits, 10) + byte - 0x30) | 0;
      else if (byte === 0x2e && point < 0 && at > from) point = at + 1;
      else break;
    }
    const isInteger = byte === 0x69 && point < 0;
    if (isInteger) byte = bytes[at + 1] as number;
    if ((byte !== 0x2c && byte !== 0x20) || at === from || at - from > INT32_DIGITS)
      return this.#number(batch, bytes, from, end);
    if (isInteger) {
      this.type = DataType.INT64;
      batch.addInt32(digits);
      return at + 1;
    }
    this.type = DataType.DOUBLE;
    batch.addDouble(point < 0 ? digits : digits / (POWERS_OF_TEN[at - point] as number));
    return at;
  }

  #number(batch: ParsedRows, bytes: Uint8Array, from: number, end: number): number {
    const isNegative = bytes[from] === MINUS;
    const first = isNegative ? from + 1 : from;
    let at = first;
    let head = 0;
    let digit = (bytes[at] as number) - ZERO;
    for (; digit >>> 0 < 10 && head < MAX_HEAD; digit = (bytes[++at] as number) - ZERO) head = head * 10 + digit;
    if (at === first) return this.#other(batch, bytes, from, end);
    if (digit === SUFFIX_I - ZERO && endsValue(bytes, at + 1)) {
      this.type = DataType.INT64;
      batch.addInteger(isNegative ? -head : head);
      return at + 1;
    }
    if (digit === DOT - ZERO) {
      const point = ++at;
      digit = (bytes[at] as number) - ZERO;
      for (; digit >>> 0 < 10 && head < MAX_HEAD; digit = (bytes[++at] as number) - ZERO) head = head * 10 + digit;
      const tailStart = at;
      let tail = 0;
      for (; digit >>> 0 < 10; digit = (bytes[++at] as number) - ZERO) tail = tail * 10 + digit;
      if (at - point >= POWERS_OF_TEN.length || at - tailStart > MAX_TAIL_DIGITS)
        return this.#other(batch, bytes, from, end);
      const divisor = POWERS_OF_TEN[at - point] as number;
      head = at === tailStart ? head / divisor : quotient(head, POWERS_OF_TEN[at - tailStart] as number, tail, divisor);
    }
    if (!endsValue(bytes, at) || Number.isNaN(head)) return this.#other(batch, bytes, from, end);
    this.type = DataType.DOUBLE;
    batch.addDouble(isNegative ? -head : head);
    return at;
  }

  /** Parses what is not a plain decimal number. */
  #other(batch: ParsedRows, bytes: Uint8Array, from: number, end: number): number {
    if (bytes[from] === QUOTE) return this.#string(batch, bytes, from + 1, end);
    let to = from;
    while (!endsValue(bytes, to)) to++;
    if (to === from) return this.#fail("missing field value");
    const isTrue = isOneOf(TRUE, bytes, from, to);
    if (isTrue || isOneOf(FALSE, bytes, from, to)) {
      this.type = DataType.BOOLEAN;
      batch.addBoolean(isTrue);
      return to;
    }
    const text = textOf(bytes, from, to);
    const suffix = bytes[to - 1];
    if ((suffix === SUFFIX_I || suffix === SUFFIX_U) && /^(?:-?\d+i|\d+u)$/.test(text))
      return this.#integer(batch, text, suffix === SUFFIX_U) ? to : this.#fail("the integer does not fit in 64 bits");
    if (!FLOAT.test(text))
      return this.#fail(
        /^[-+]?(?:[\d.]|nan$|inf)/i.test(text) ? "invalid number" : "invalid value: put a string in double quotes",
      );
    const number = Number(text);
    if (!Number.isFinite(number)) return this.#fail("the number is too large for a 64-bit float");
    this.type = DataType.DOUBLE;
    batch.addDouble(number);
    return to;
  }

  #integer(batch: ParsedRows, text: string, isUnsigned: boolean): boolean {
    if (text.length > MAX_INTEGER_BYTES) return false;
    const value = BigInt(text.slice(0, -1));
    const fits = BigInt.asIntN(64, value) === value;
    if (!fits && !(isUnsigned && BigInt.asUintN(64, value) === value)) return false;
    this.type = fits ? DataType.INT64 : TOO_LARGE;
    batch.addInteger(value);
    return true;
  }

  #string(batch: ParsedRows, bytes: Uint8Array, from: number, end: number): number {
    const to = closingQuote(bytes, from, end);
    if (to < 0) return INCOMPLETE;
    if (!endsValue(bytes, to + 1)) return this.#fail('unbalanced quotes: close the string, and write " in it as \\"');
    let bits = 0;
    let hasEscapes = false;
    for (let at = from; at < to; at++) {
      const byte = bytes[at] as number;
      bits |= byte;
      if (byte === BACKSLASH) hasEscapes = true;
      else if (byte === LF) this.sawLineBreak = true;
    }
    const text = bits < 0x80 && !hasEscapes ? "" : strictText(bytes, from, to);
    if (text === undefined) return this.#fail("a string is not valid UTF-8");
    this.type = DataType.TEXT;
    if (hasEscapes) batch.addText(text.replaceAll(/\\(["\\])/g, "$1"));
    else batch.addUtf8(bytes, from, to);
    return to + 1;
  }

  #fail(problem: string): number {
    this.problem = problem;
    return BAD;
  }
}

function isOneOf(words: readonly string[], bytes: Uint8Array, from: number, to: number): boolean {
  for (const word of words) {
    let i = 0;
    if (word.length === to - from) while (i < word.length && word.charCodeAt(i) === bytes[from + i]) i++;
    if (i === word.length) return true;
  }
  return false;
}

/**
 * Returns (head × scale + tail) / divisor, correctly rounded, or NaN if it is too close to a tie to tell. Senders print
 * floats with up to 17 digits, which one double cannot collect, and `Number` would need a string for each.
 */
function quotient(head: number, scale: number, tail: number, divisor: number): number {
  const product = head * scale;
  const estimate = product / divisor;
  const back = estimate * divisor;
  const rest = product - back - productError(estimate, divisor, back) + (productError(head, scale, product) + tail);
  const correction = rest / divisor;
  const result = estimate + correction * (1 + 1e-9);
  return result === estimate + correction * (1 - 1e-9) ? result : Number.NaN;
}

/** Splits a double into two halves of 26 bits. */
const SPLITTER = 2 ** 27 + 1;

/** Returns a × b − product exactly, where `product` is the rounded result (Dekker's algorithm). */
function productError(a: number, b: number, product: number): number {
  const aHigh = SPLITTER * a - (SPLITTER * a - a);
  const bHigh = SPLITTER * b - (SPLITTER * b - b);
  const aLow = a - aHigh;
  const bLow = b - bHigh;
  return aHigh * bHigh - product + aHigh * bLow + aLow * bHigh + aLow * bLow;
}
