import { SeriesType, writeDigits, writeNumber } from "@ringtide/tsfile";

/** Room for any number or time, with the punctuation around it. */
const VALUE_BYTES = 64;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
/** A new buffer has this much more room than the previous one needed. */
const SPARE_BYTES = 2048;
/** A larger buffer is allocated only when it is needed. */
const MAX_EXPECTED_BYTES = 128 * 1024;
const NO_BYTES = new Uint8Array(0);
const ENCODER = new TextEncoder();

/** JSON text that is written straight into bytes, so that a value needs no string. */
export class JsonBytes {
  #bytes = NO_BYTES;
  #expectedBytes = 0;
  /** Lower it to take text back. */
  length = 0;

  /** Returns the text so far, and starts again. */
  take(): Uint8Array {
    const taken = this.#bytes.subarray(0, this.length);
    this.#bytes = NO_BYTES;
    this.#expectedBytes = Math.min(this.length, MAX_EXPECTED_BYTES);
    this.length = 0;
    return taken;
  }

  byte(code: number): void {
    this.reserve(1);
    this.#bytes[this.length++] = code;
  }

  /** For short texts, a loop is faster than a call into the runtime. */
  ascii(text: string): void {
    this.reserve(text.length);
    const bytes = this.#bytes;
    const { length } = this;
    for (let i = 0; i < text.length; i++) bytes[length + i] = text.charCodeAt(i);
    this.length += text.length;
  }

  /** Appends text that is JSON already. */
  text(text: string): void {
    this.reserve(3 * text.length);
    this.length += ENCODER.encodeInto(text, this.#bytes.subarray(this.length)).written;
  }

  /** Appends a range of UTF-8 as a string. */
  quoted(utf8: Uint8Array, from: number, to: number): void {
    const bytes = this.reserve(to - from + 2);
    let at = this.length;
    bytes[at++] = QUOTE;
    let next = from;
    for (; next < to; next++) {
      const code = utf8[next] as number;
      if (code < 0x20 || code === QUOTE || code === BACKSLASH) break;
      bytes[at++] = code;
    }
    if (next === to) bytes[at++] = QUOTE;
    this.length = at;
    if (next < to) this.#endEscaped(utf8, next, to);
  }

  #endEscaped(utf8: Uint8Array, from: number, to: number): void {
    for (let i = from; i < to; i++) {
      const code = utf8[i] as number;
      if (code >= 0x20 && code !== QUOTE && code !== BACKSLASH) this.byte(code);
      else this.ascii(JSON.stringify(String.fromCharCode(code)).slice(1, -1));
    }
    this.byte(QUOTE);
  }

  /** Appends a safe integer. */
  integer(value: number): void {
    const billions = Math.floor(value / 1e9);
    if (value < 0) this.number(SeriesType.INT64, value);
    else this.int32((billions > 0 ? billions : value) | 0);
    if (billions > 0) this.digits(value - billions * 1e9, 9);
  }

  int32(value: number): void {
    const bytes = this.reserve(VALUE_BYTES);
    let at = this.length;
    if (value < 0) bytes[at++] = MINUS;
    const size = Math.abs(value);
    let digits = 1;
    for (let limit = 10; limit <= size; limit *= 10) digits++;
    this.length = writeDigits(bytes, at, size, digits);
  }

  /** Appends the shortest decimal that identifies the value in its type. JSON has no NaN and no infinities. */
  number(type: SeriesType, value: number): void {
    if (!Number.isFinite(value)) {
      this.ascii("null");
      return;
    }
    this.reserve(VALUE_BYTES);
    const bytes = this.#bytes;
    const end = writeNumber(bytes, this.length, type, value);
    this.length = end - this.length > 2 && bytes[end - 1] === ZERO && bytes[end - 2] === POINT ? end - 2 : end;
  }

  /** Appends at most nine digits, with leading zeros. */
  digits(value: number, count: number): void {
    this.reserve(count);
    this.length = writeDigits(this.#bytes, this.length, value | 0, count);
  }

  /** Returns the buffer, with room for `count` more bytes. A caller that writes to it advances `length`. */
  reserve(count: number): Uint8Array {
    if (this.length + count > this.#bytes.length) this.#grow(count);
    return this.#bytes;
  }

  #grow(count: number): void {
    const larger = new Uint8Array(
      Math.max(2 * this.#bytes.length, this.length + count, this.#expectedBytes) + SPARE_BYTES,
    );
    larger.set(this.#bytes.subarray(0, this.length));
    this.#bytes = larger;
  }
}

/** Returns a function that indents JSON piece by piece, for `pretty=true`. */
export function indenter(): (piece: Uint8Array) => Uint8Array {
  const json = new JsonBytes();
  let depth = 0;
  let isInString = false;
  let isEscaped = false;
  const newLine = () => json.ascii(`\n${"    ".repeat(depth)}`);
  return (piece) => {
    for (const code of piece) {
      const character = isInString ? "" : String.fromCharCode(code);
      if (code === QUOTE && !isEscaped) isInString = !isInString;
      isEscaped = code === BACKSLASH && !isEscaped;
      if (character === "}" || character === "]") {
        depth--;
        newLine();
      }
      json.byte(code);
      if (character === "{" || character === "[") depth++;
      if (character === "{" || character === "[" || character === ",") newLine();
      if (character === ":") json.ascii(" ");
    }
    return json.take();
  };
}
