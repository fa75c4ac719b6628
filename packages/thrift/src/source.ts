import { RingtideError } from "@ringtide/common";

/** The bytes of one message, with a read position. */
export class Source {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  #at: number;
  #memoryLeft: number;

  /** `maxMemoryBytes` limits the memory of the decoded values, because a few bytes can describe large values. */
  constructor(bytes: Uint8Array, maxMemoryBytes: number) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#at = 0;
    this.#memoryLeft = maxMemoryBytes;
  }

  fail(problem: string): never {
    throw new RingtideError("FRAME_MALFORMED", `${problem} at byte ${this.#at} of ${this.bytes.length}`);
  }

  spend(bytes: number): void {
    this.#memoryLeft -= bytes;
    if (this.#memoryLeft < 0) this.fail("the values take too much memory");
  }

  /** Consumes the next `count` bytes and returns their offset. */
  take(count: number): number {
    const at = this.#at;
    if (count < 0 || count > this.bytes.length - at) this.fail(`${count} bytes expected`);
    this.#at = at + count;
    return at;
  }

  /** The next `count` bytes, without a copy. */
  raw(count: number): Uint8Array {
    const at = this.take(count);
    return this.bytes.subarray(at, at + count);
  }

  /** Checks that `count` items of at least `minBytes` each can follow, so that a bad count causes no allocation. */
  checkCount(count: number, minBytes: number): number {
    if (count < 0 || count * minBytes > this.bytes.length - this.#at) this.fail(`impossible count of ${count} items`);
    return count;
  }
}
