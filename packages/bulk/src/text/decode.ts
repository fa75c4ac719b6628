import { decoderFor, RingtideError } from "@ringtide/common";

/** Longer than any statement that a node accepts. */
const LONGEST_LINE_BYTES = 64 * 1024 * 1024;
const LINE_FEED = 0x0a;

/** Whether this is a WHATWG encoding name, such as utf-8, gbk, latin1, shift_jis or utf-16le. */
export function isEncoding(name: string): boolean {
  try {
    new TextDecoder(name);
    return true;
  } catch {
    return false;
  }
}

/**
 * Decodes bytes into complete lines, using the byte order mark, otherwise `encoding`, otherwise UTF-8. Invalid bytes
 * are not replaced: the lines before them are yielded, and then SQL_SYNTAX reports their position.
 */
export async function* decodeLines(
  pieces: AsyncIterable<Uint8Array>,
  encoding: string | undefined,
): AsyncGenerator<string> {
  let waiting: Uint8Array[] = [];
  let waitingBytes = 0;
  let lines: LineDecoder | undefined;
  for await (const piece of pieces) {
    waiting.push(piece);
    waitingBytes += piece.length;
    if (!piece.includes(LINE_FEED) && waitingBytes <= LONGEST_LINE_BYTES) continue;
    const bytes = Buffer.concat(waiting);
    lines ??= new LineDecoder(bytes, encoding);
    const end = lines.endIn(bytes);
    if (bytes.length - end > LONGEST_LINE_BYTES)
      throw new RingtideError("SQL_SYNTAX", `line ${lines.line} exceeds the maximum statement length`);
    yield* lines.decode(bytes.subarray(0, end));
    waiting = [bytes.subarray(end)];
    waitingBytes = bytes.length - end;
  }
  const bytes = Buffer.concat(waiting);
  lines ??= new LineDecoder(bytes, encoding);
  yield* lines.decode(bytes);
}

class LineDecoder {
  readonly #encoding: string;
  /** The size of a line feed. */
  readonly #unitBytes: 1 | 2;
  readonly #isGiven: boolean;
  /** The lines and bytes decoded so far. */
  #lines = 0;
  #bytes = 0;

  constructor(start: Uint8Array, given: string | undefined) {
    this.#encoding = decoderFor(start, given).encoding;
    this.#unitBytes = this.#encoding.startsWith("utf-16") ? 2 : 1;
    this.#isGiven = given !== undefined;
  }

  get line(): number {
    return this.#lines + 1;
  }

  /** Returns the offset after the last complete line. */
  endIn(bytes: Buffer): number {
    let at = bytes.lastIndexOf(LINE_FEED);
    while (at >= 0 && !this.#isLineFeed(bytes, at)) at = at === 0 ? -1 : bytes.lastIndexOf(LINE_FEED, at - 1);
    return at < 0 ? 0 : at + (this.#encoding === "utf-16le" ? 2 : 1);
  }

  /** In UTF-16, a line feed has a zero byte before or after it, depending on the byte order. */
  #isLineFeed(bytes: Buffer, at: number): boolean {
    if (this.#unitBytes === 1) return true;
    return this.#encoding === "utf-16le" ? at % 2 === 0 && bytes[at + 1] === 0 : at % 2 === 1 && bytes[at - 1] === 0;
  }

  *decode(bytes: Buffer): Generator<string> {
    const text = this.#textOf(bytes);
    if (text !== undefined) {
      yield text;
      this.#lines += text.split("\n").length - 1;
      this.#bytes += bytes.length;
      return;
    }
    for (let from = 0; from < bytes.length; ) {
      const length = this.#lineLength(bytes.subarray(from));
      const line = bytes.subarray(from, from + length);
      const good = this.#textOf(line);
      if (good === undefined) throw this.#refusal(line);
      yield good;
      this.#lines++;
      this.#bytes += length;
      from += length;
    }
  }

  #lineLength(bytes: Buffer): number {
    let at = bytes.indexOf(LINE_FEED);
    while (at >= 0 && !this.#isLineFeed(bytes, at)) at = bytes.indexOf(LINE_FEED, at + 1);
    return at < 0 ? bytes.length : at + (this.#encoding === "utf-16le" ? 2 : 1);
  }

  #textOf(bytes: Uint8Array): string | undefined {
    try {
      return new TextDecoder(this.#encoding, { fatal: true }).decode(bytes);
    } catch {
      return undefined;
    }
  }

  #refusal(line: Uint8Array): RingtideError {
    const at = firstBadByte(line, this.#encoding);
    const byte = `0x${(line[at] ?? 0).toString(16).toUpperCase().padStart(2, "0")}`;
    const place = `line ${this.line}: byte ${at + 1} of the line (${byte}, byte ${this.#bytes + at + 1} of the input)`;
    const hint = this.#isGiven
      ? "check --encoding"
      : "specify the encoding with --encoding, for example --encoding gbk or --encoding latin1";
    return new RingtideError("SQL_SYNTAX", `${place} is not valid ${this.#encoding.toUpperCase()}: ${hint}`);
  }
}

/** Returns the offset of the first invalid character. Decodes byte by byte, so it runs only on a rejected line. */
function firstBadByte(line: Uint8Array, encoding: string): number {
  const decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true });
  let begin = 0;
  for (let at = 0; at < line.length; at++) {
    try {
      if (decoder.decode(line.subarray(at, at + 1), { stream: true }) !== "") begin = at + 1;
    } catch {
      return begin;
    }
  }
  return begin; // the line ends within a character
}
