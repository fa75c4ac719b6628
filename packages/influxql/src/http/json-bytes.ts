import { SeriesType, writeDigits, writeNumber } from "@ringtide/tsfile";

/** Room for any number or time, with the punctuation around it. */
const VALUE_BYTES = 64;
const [QUOTE, BACKSLASH, POINT, ZERO] = [0x22, 0x5c, 0x2e, 0x30];
const ENCODER = new TextEncoder();

/** JSON text that is written straight into bytes, so that a value needs no string. */
export class JsonBytes {
  #bytes = new Uint8Array(2048);
  /** Lower it to take text back. */
  length = 0;

  /** Returns the text so far, and starts again. */
  take(): Uint8Array {
    const taken = this.#bytes.subarray(0, this.length);
    this.#bytes = new Uint8Array(Math.min(this.#bytes.length, 2 * this.length));
    this.length = 0;
    return taken;
  }

  byte(code: number): void {
    this.#reserve(1);
    this.#bytes[this.length++] = code;
  }

  /** For short texts, a loop is faster than a call into the runtime. */
  ascii(text: string): void {
    this.#reserve(text.length);
    const bytes = this.#bytes;
    const { length } = this;
    for (let i = 0; i < text.length; i++) bytes[length + i] = text.charCodeAt(i);
    this.length += text.length;
  }

  /** Appends text that is JSON already. */
  text(text: string): void {
    this.#reserve(3 * text.length);
    this.length += ENCODER.encodeInto(text, this.#bytes.subarray(this.length)).written;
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
    this.number(SeriesType.INT64, billions > 0 ? billions : value);
    if (billions > 0) this.digits(value - billions * 1e9, 9);
  }

  /** Appends the shortest decimal that identifies the value in its type. JSON has no NaN and no infinities. */
  number(type: SeriesType, value: number): void {
    if (!Number.isFinite(value)) {
      this.ascii("null");
      return;
    }
    this.#reserve(VALUE_BYTES);
    const bytes = this.#bytes;
    const end = writeNumber(bytes, this.length, type, value);
    this.length = end - this.length > 2 && bytes[end - 1] === ZERO && bytes[end - 2] === POINT ? end - 2 : end;
  }

  /** Appends at most nine digits, with leading zeros. */
  digits(value: number, count: number): void {
    this.#reserve(count);
    this.length = writeDigits(this.#bytes, this.length, value | 0, count);
  }

  #reserve(count: number): void {
    if (this.length + count <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(2 * this.#bytes.length, this.length + count + VALUE_BYTES));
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
