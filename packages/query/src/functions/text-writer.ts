import { RingtideError } from "@ringtide/common";
import { type Column, DataType, MAX_BLOCK_DECODED_BYTES } from "@ringtide/tsfile";

/** Shorter pieces are copied faster byte by byte. */
const LONG_PIECE_BYTES = 32;

/** Throws QUERY_TOO_LARGE if a function produces more text for these rows than a block can hold. */
export function checkTextBytes(bytes: number, rows: number): void {
  if (bytes <= MAX_BLOCK_DECODED_BYTES) return;
  throw new RingtideError(
    "QUERY_TOO_LARGE",
    `a function produces more than ${MAX_BLOCK_DECODED_BYTES} bytes of text for ${rows} rows: produce shorter strings, or narrow the time range`,
  );
}

/** Builds a TEXT column row by row. */
export class TextWriter {
  readonly #offsets: Uint32Array;
  #bytes: Uint8Array;
  #rows = 0;
  #length = 0;

  constructor(rows: number, expectedBytes: number) {
    this.#offsets = new Uint32Array(rows + 1);
    this.#bytes = new Uint8Array(Math.min(expectedBytes, MAX_BLOCK_DECODED_BYTES));
  }

  /** Appends bytes [from, to) to the current text. */
  add(bytes: Uint8Array, from = 0, to = bytes.length): void {
    const length = this.#length + to - from;
    if (length > this.#bytes.length) this.#grow(length);
    if (to - from >= LONG_PIECE_BYTES) this.#bytes.set(bytes.subarray(from, to), this.#length);
    else for (let i = from; i < to; i++) this.#bytes[this.#length + i - from] = bytes[i] as number;
    this.#length = length;
  }

  endText(): void {
    this.#offsets[++this.#rows] = this.#length;
  }

  column(present: Column["present"]): Column {
    return { type: DataType.TEXT, values: { offsets: this.#offsets, bytes: this.#bytes }, present };
  }

  #grow(needed: number): void {
    checkTextBytes(needed, this.#offsets.length - 1);
    const grown = new Uint8Array(Math.min(MAX_BLOCK_DECODED_BYTES, Math.max(needed, 2 * this.#bytes.length)));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }
}
