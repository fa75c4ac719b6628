import { SeriesType, writeDigits, writeNumber } from "@ringtide/tsfile";

/** Room for any number or time, with the punctuation around it. */
export const VALUE_BYTES = 64;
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
const NO_VIEW = new DataView(NO_BYTES.buffer);
const ENCODER = new TextEncoder();

/** JSON text that is written straight into bytes, so that a value needs no string. */
export class JsonBytes {
  #bytes = NO_BYTES;
  #expectedBytes = 0;
  /** A view of the buffer that `reserve` has returned last. */
  view = NO_VIEW;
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

  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length).set(bytes, this.length);
    this.length += bytes.length;
  }

  /** Like `raw` for a short range, where a loop is faster. `source` must have three more bytes. */
  copy(source: DataView, from: number, to: number): void {
    this.reserve(to - from + 3);
    const { view, length } = this;
    for (let at = 0; at < to - from; at += 4) view.setInt32(length + at, source.getInt32(from + at, true), true);
    this.length += to - from;
  }

  /** Appends a range of UTF-8 as a string. */
  quoted(utf8: Uint8Array, from: number, to: number): void {
    this.byte(QUOTE);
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
    else this.length = writeInt32(this.reserve(VALUE_BYTES), this.length, (billions > 0 ? billions : value) | 0);
    if (billions > 0) this.digits(value - billions * 1e9, 9);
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
    this.view = new DataView(larger.buffer);
  }
}

/** Returns the end offset. */
export function writeInt32(bytes: Uint8Array, start: number, value: number): number {
  let at = start;
  if (value < 0) bytes[at++] = MINUS;
  const size = Math.abs(value);
  if (size < 100) {
    const tens = (size / 10) | 0;
    if (tens > 0) bytes[at++] = ZERO + tens;
    bytes[at] = ZERO + size - 10 * tens;
    return at + 1;
  }
  let digits = 3;
  for (let limit = 1000; limit <= size; limit *= 10) digits++;
  return writeDigits(bytes, at, size, digits);
}

/** The longest text that `writeShortText` writes. */
const SHORT_TEXT_BYTES = 56;

/**
 * Writes a range of UTF-8 as a string, four bytes at a time, in at most VALUE_BYTES. Returns the end offset, or `start` if
 * the text is long, or if it or the three bytes after it need escaping. `source` must have those bytes.
 */
export function writeShortText(target: DataView, start: number, source: DataView, from: number, to: number): number {
  const length = to - from;
  if (length > SHORT_TEXT_BYTES) return start;
  let special = 0;
  for (let at = 0; at < length; at += 4) {
    const word = source.getInt32(from + at, true);
    // The high bit of some byte is set if and only if a byte is below 0x20, a quote or a backslash.
    special |= ((word - 0x20202020) | ((word ^ 0x22222222) - 0x01010101) | ((word ^ 0x5c5c5c5c) - 0x01010101)) & ~word;
    target.setInt32(start + 1 + at, word, true);
  }
  if ((special & 0x80808080) !== 0) return start;
  target.setUint8(start, QUOTE);
  target.setUint8(start + 1 + length, QUOTE);
  return start + length + 2;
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
