import { concatBytes } from "@ringtide/common";
import type { RowBatch } from "../rows/row-batch.ts";
import { LF } from "./bytes.ts";
import { type LineParser, MAX_LINE_BYTES } from "./parser.ts";

/** A line that is too long is skipped, but only if its end comes within this many bytes. */
const MAX_OPEN_BYTES = 4 * MAX_LINE_BYTES;
/** More chunks than this are joined, because a small one takes far more memory than its bytes. */
const MAX_OPEN_CHUNKS = 1024;

/** Feeds a parser with chunks that may end anywhere. */
export class LineStream {
  readonly #parser: LineParser;
  /** The input that has not been parsed, because its first line is incomplete. */
  #open: Uint8Array[] = [];
  #openBytes = 0;
  /** A string with line breaks is parsed again only when it has doubled, so that the total time stays linear. */
  #retryBytes = 0;

  constructor(parser: LineParser) {
    this.#parser = parser;
  }

  /** True if a line has gone on for so long that the rest of the input should not be read. */
  get isStuck(): boolean {
    return this.#openBytes > MAX_OPEN_BYTES;
  }

  /** Usually copies only the line that began in the chunk before. */
  take(batch: RowBatch, chunk: Uint8Array): void {
    const cut = this.#openBytes === 0 ? 0 : chunk.indexOf(LF) + 1;
    if (cut > 0) this.#parse(batch, chunk.subarray(0, cut));
    if (cut < chunk.length) this.#parse(batch, chunk.subarray(cut));
  }

  end(batch: RowBatch): void {
    this.#parser.parseAll(batch, concatBytes(this.#open));
  }

  #parse(batch: RowBatch, bytes: Uint8Array): void {
    this.#open.push(bytes);
    this.#openBytes += bytes.length;
    const isDue = this.#openBytes >= this.#retryBytes && bytes.includes(LF);
    if (!isDue && !this.isStuck && this.#open.length < MAX_OPEN_CHUNKS) return;
    const all = this.#open.length === 1 ? bytes : concatBytes(this.#open);
    const rest = all.subarray(this.#parser.parse(batch, all));
    this.#open = rest.length === 0 ? [] : [rest];
    this.#openBytes = rest.length;
    this.#retryBytes = rest.includes(LF) ? 2 * rest.length : 0;
  }
}
