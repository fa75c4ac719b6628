/** The status of a response waits for its first piece, so a short result never fails after it. */
export const FIRST_PIECE_BYTES = 64 * 1024;
/** The HTTP server writes 256 KiB at a time. This leaves room for the last row, which would need a write of its own. */
const PIECE_BYTES = 248 * 1024;
const SPARE_BYTES = 2048;
/** A buffer that one huge row has enlarged beyond this is not used again. */
const MAX_KEPT_BYTES = 1024 * 1024;
const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);
const ENCODER = new TextEncoder();

/** Text that is written straight into bytes, so that a value needs no string. */
export class TextBuffer {
  /** The buffer, and a view of it. `reserve` may replace both. */
  bytes: Uint8Array = NO_BYTES;
  view: DataView = NO_VIEW;
  /** Lower it to take text back. */
  length = 0;
  /** From this length on, the text should be taken. */
  pieceBytes = FIRST_PIECE_BYTES;

  get isFull(): boolean {
    return this.length >= this.pieceBytes;
  }

  /** Returns the text so far, and starts again in the same memory. The text is valid until the next write. */
  take(): Uint8Array {
    const taken = this.bytes.subarray(0, this.length);
    if (this.bytes.length > MAX_KEPT_BYTES) {
      this.bytes = NO_BYTES;
      this.view = NO_VIEW;
    }
    this.length = 0;
    this.pieceBytes = PIECE_BYTES;
    return taken;
  }

  byte(code: number): void {
    this.reserve(1)[this.length++] = code;
  }

  /** For short texts, a loop is faster than a call into the runtime. */
  ascii(text: string): void {
    const bytes = this.reserve(text.length);
    const { length } = this;
    for (let i = 0; i < text.length; i++) bytes[length + i] = text.charCodeAt(i);
    this.length += text.length;
  }

  /** Appends any text as UTF-8, without escapes. */
  text(text: string): void {
    const bytes = this.reserve(3 * text.length);
    const { length } = this;
    let copied = 0;
    if (text.length <= SHORT_TEXT_LENGTH)
      for (; copied < text.length && text.charCodeAt(copied) < 0x80; copied++)
        bytes[length + copied] = text.charCodeAt(copied);
    this.length += copied === text.length ? copied : ENCODER.encodeInto(text, bytes.subarray(length)).written;
  }

  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length).set(bytes, this.length);
    this.length += bytes.length;
  }

  /** Returns the buffer, with room for `count` more bytes. A caller that writes to it advances `length`. */
  reserve(count: number): Uint8Array {
    if (this.length + count > this.bytes.length) this.#grow(count);
    return this.bytes;
  }

  #grow(count: number): void {
    const larger = new Uint8Array(Math.max(2 * this.bytes.length, this.length + count) + SPARE_BYTES);
    larger.set(this.bytes.subarray(0, this.length));
    this.bytes = larger;
    this.view = new DataView(larger.buffer);
  }
}

const SHORT_TEXT_LENGTH = 32;

/** Copies whole words, so both sides must have three more bytes. Returns the end offset. */
export function copyWords(target: DataView, start: number, source: DataView, from: number, length: number): number {
  for (let at = 0; at < length; at += 4) target.setInt32(start + at, source.getInt32(from + at, true), true);
  return start + length;
}
