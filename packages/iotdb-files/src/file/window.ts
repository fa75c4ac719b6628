import type { DiskFile } from "@ringtide/common";
import { Input, MAX_INPUT_BYTES, malformed } from "../encodings/input.ts";

const WINDOW_BYTES = 1024 * 1024;

/** A parsed value and the file offset after it. */
export interface Parsed<T> {
  readonly value: T;
  readonly end: number;
}

/** Buffers a file, so that many small reads cost few large ones. */
export class Window {
  readonly sizeBytes: number;
  readonly #file: DiskFile;
  #from = 0;
  #bytes = new Uint8Array(0);

  constructor(file: DiskFile, sizeBytes: number) {
    this.#file = file;
    this.sizeBytes = sizeBytes;
  }

  /** Returns the buffered bytes from `at` on: `least` or more, if the file has them. They are never overwritten. */
  async #fill(at: number, least: number): Promise<Uint8Array> {
    if (at < 0 || at > this.sizeBytes) throw malformed("an offset is outside the file");
    if (least > MAX_INPUT_BYTES) throw malformed(`${least} bytes exceed the size limit for one read`);
    const leftBytes = this.sizeBytes - at;
    if (at < this.#from || at + Math.min(least, leftBytes) > this.#from + this.#bytes.length) {
      const bytes = new Uint8Array(Math.min(Math.max(least, WINDOW_BYTES), leftBytes));
      if ((await this.#file.read(bytes, at)) < bytes.length) throw malformed("the file shrank while it was being read");
      this.#bytes = bytes;
      this.#from = at;
    }
    return this.#bytes.subarray(at - this.#from);
  }

  async bytes(at: number, count: number): Promise<Uint8Array> {
    if (count < 0 || at + count > this.sizeBytes) throw malformed("unexpected end of data");
    return (await this.#fill(at, count)).subarray(0, count);
  }

  /** Parses a value of unknown size. If `read` runs out of bytes, it is called again with more. */
  async parse<T>(at: number, read: (input: Input) => T): Promise<Parsed<T>> {
    for (let least = 1; ; ) {
      const bytes = await this.#fill(at, least);
      const input = new Input(bytes);
      try {
        const value = read(input);
        return { value, end: at + input.offset };
      } catch (error) {
        if (!input.wasShort || at + bytes.length === this.sizeBytes) throw error;
        least = 2 * bytes.length;
      }
    }
  }
}
