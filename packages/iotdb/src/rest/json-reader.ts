import { RingtideError } from "@ringtide/common";

/** Why not JSON.parse: it rounds integers above 2^53, creates an object per number, and cannot yield. */

export const Token = { NULL: 0, BOOLEAN: 1, NUMBER: 2, STRING: 3 } as const;
export type Token = (typeof Token)[keyof typeof Token];

const MAX_DEPTH = 32;
/** A double holds every integer of this many digits, so dividing it by a power of ten rounds correctly. */
const EXACT_DIGITS = 15;
const POWERS_OF_TEN = Float64Array.from({ length: EXACT_DIGITS + 1 }, (_, n) => Number(`1e${n}`));
const STEPS_PER_YIELD = 256;

const [SPACE, QUOTE, COMMA, MINUS, POINT, ZERO, NINE, BACKSLASH] = [0x20, 0x22, 0x2c, 0x2d, 0x2e, 0x30, 0x39, 0x5c];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];
const [LETTER_E, LOWER_CASE] = [0x65, 0x20];

const NUMBER = /-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
/** Matches text without brackets, except within simple strings. */
const UNTIL_BRACKET = /(?:[^"[\]{}]+|"[^"\\]*"){0,256}/y;

/** The last three are not JSON, but Python writes them by default. */
const WORDS: readonly (readonly [string, Token, number])[] = [
  ["null", Token.NULL, 0],
  ["true", Token.BOOLEAN, 1],
  ["false", Token.BOOLEAN, 0],
  ["NaN", Token.NUMBER, Number.NaN],
  ["Infinity", Token.NUMBER, Number.POSITIVE_INFINITY],
  ["-Infinity", Token.NUMBER, Number.NEGATIVE_INFINITY],
];

/** Reads JSON one token at a time. Throws REQUEST_INVALID where the text is not what the caller expects. */
export class JsonReader {
  readonly #text: string;
  /** The field that is being read, for error messages. */
  readonly name: string;
  #at: number;
  #start = 0;
  /** The value of the last number, or 0 or 1 for a boolean. */
  number = Number.NaN;
  /** True if the last number had so few digits that none was rounded off. */
  isShort = false;

  constructor(text: string, name: string, at = 0) {
    this.#text = text;
    this.name = name;
    this.#at = at;
  }

  /** The last token, as it was written. */
  get written(): string {
    return this.#text.slice(this.#start, this.#at);
  }

  /** The value of the last string. Unlike a slice, it does not keep the whole body in memory. */
  get string(): string {
    try {
      return JSON.parse(this.written) as string;
    } catch {
      this.#at = this.#start;
      throw this.expected("a string with valid escapes and no control characters");
    }
  }

  expected(what: string): RingtideError {
    const found = this.#at < this.#text.length ? `at character ${this.#at + 1}` : "but the body ends";
    return new RingtideError("REQUEST_INVALID", `${this.name}: expected ${what} ${found}`);
  }

  /** Returns a second reader at the same position. */
  fork(name: string): JsonReader {
    return new JsonReader(this.#text, name, this.#at);
  }

  /** Skips white space, and returns the code of the next character, or -1 at the end. */
  #peek(): number {
    const text = this.#text;
    for (; this.#at < text.length; this.#at++) {
      const code = text.charCodeAt(this.#at);
      if (code > SPACE) return code;
    }
    return -1;
  }

  /** Consumes `text` if it comes next. */
  takes(text: string): boolean {
    this.#peek();
    // Comparing a slice is several times faster than startsWith.
    if (this.#text.slice(this.#at, this.#at + text.length) !== text) return false;
    this.#at += text.length;
    return true;
  }

  expect(text: string): void {
    if (!this.takes(text)) throw this.expected(`'${text}'`);
  }

  expectEnd(): void {
    if (this.#peek() >= 0) throw this.expected("the end of the body");
  }

  /** Enters an array. Returns false if it is empty. Use as `for (let more = open(); more; more = next())`. */
  open(): boolean {
    if (this.#peek() !== OPEN_ARRAY) throw this.expected("an array");
    this.#at++;
    if (this.#peek() !== CLOSE_ARRAY) return true;
    this.#at++;
    return false;
  }

  /** Moves to the array's next item. Returns false after the last one. */
  next(): boolean {
    const code = this.#peek();
    if (code !== COMMA && code !== CLOSE_ARRAY) throw this.expected("',' or ']'");
    this.#at++;
    return code === COMMA;
  }

  /** Reads a value that is neither an array nor an object. */
  token(): Token {
    const code = this.#peek();
    this.#start = this.#at;
    if (((code >= ZERO && code <= NINE) || code === MINUS) && this.#readNumber(code === MINUS)) return Token.NUMBER;
    if (code === QUOTE) {
      this.#skipString();
      return Token.STRING;
    }
    for (const [word, token, number] of WORDS) {
      if (word.charCodeAt(0) !== code || !this.takes(word)) continue;
      this.number = number;
      this.isShort = false;
      return token;
    }
    throw this.expected("a number, a string, true, false or null");
  }

  #readNumber(isNegative: boolean): boolean {
    const text = this.#text;
    const first = isNegative ? this.#at + 1 : this.#at;
    let digits = 0;
    let point = -1;
    let code = 0;
    let at = first;
    for (; at < text.length; at++) {
      code = text.charCodeAt(at);
      if (code >= ZERO && code <= NINE) digits = digits * 10 + (code - ZERO);
      else if (code === POINT && point < 0) point = at;
      else break;
    }
    if (at === first || point === first || point === at - 1) return false;
    this.isShort = at - first <= (point < 0 ? EXACT_DIGITS : EXACT_DIGITS + 1);
    if ((code | LOWER_CASE) === LETTER_E) {
      NUMBER.lastIndex = this.#start;
      this.#at = NUMBER.test(text) ? NUMBER.lastIndex : at;
    } else this.#at = at;
    if (this.isShort && this.#at === at) {
      const size = point < 0 ? digits : digits / (POWERS_OF_TEN[at - point - 1] as number);
      this.number = isNegative ? -size : size;
    } else this.number = Number(this.written);
    return true;
  }

  #skipString(): void {
    const text = this.#text;
    for (let end = text.indexOf('"', this.#at + 1); end >= 0; end = text.indexOf('"', end + 1)) {
      let escapes = 0;
      while (text.charCodeAt(end - escapes - 1) === BACKSLASH) escapes++;
      if (escapes % 2 === 1) continue;
      this.#at = end + 1;
      return;
    }
    throw this.expected("a string with a closing quote");
  }

  readString(): string {
    if (this.#peek() !== QUOTE) throw this.expected("a string");
    this.token();
    return this.string;
  }

  /** Reads an array of strings. `written` is then the whole array. */
  readStrings(maxItems: number): string[] {
    this.#peek();
    const start = this.#at;
    const strings: string[] = [];
    for (let more = this.open(); more; more = this.next()) {
      if (strings.length === maxItems) throw tooMany(this.name, maxItems, "names");
      strings.push(this.readString());
    }
    this.#start = start;
    return strings;
  }

  /** Skips any value. Within arrays and objects, it checks only the number of brackets. */
  *skip(): Generator<void, void> {
    const first = this.#peek();
    if (first !== OPEN_ARRAY && first !== OPEN_OBJECT) return void this.token();
    for (let depth = 0, steps = 1; ; steps++) {
      const code = this.#peek();
      if (code === QUOTE) this.#skipString();
      else if (code === OPEN_ARRAY || code === OPEN_OBJECT) {
        if (++depth > MAX_DEPTH) throw this.expected(`at most ${MAX_DEPTH} levels of nesting`);
        this.#at++;
      } else if (code === CLOSE_ARRAY || code === CLOSE_OBJECT) {
        this.#at++;
        if (--depth === 0) return;
      } else if (code < 0) throw this.expected("a closing bracket");
      UNTIL_BRACKET.lastIndex = this.#at;
      if (UNTIL_BRACKET.test(this.#text)) this.#at = UNTIL_BRACKET.lastIndex;
      if (steps % STEPS_PER_YIELD === 0) yield;
    }
  }
}

export function tooMany(name: string, limit: number, what: string): RingtideError {
  return new RingtideError("TABLET_TOO_LARGE", `${name}: more than ${limit} ${what}. Send smaller requests`);
}
