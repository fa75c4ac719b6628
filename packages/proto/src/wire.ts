import { RingtideError } from "@ringtide/common";
import protobuf from "protobufjs/minimal.js";

const MAX_UINT32 = 2 ** 32 - 1;

/**
 * Reads 64-bit fields as JavaScript numbers. Rejects a varint above 2^53 − 1, so that no integer is silently rounded.
 * Drops unknown fields from newer versions.
 */
export class WireReader extends protobuf.Reader {
  constructor(bytes: Uint8Array) {
    super(bytes);
    this.discardUnknown = true;
  }

  // The base class declares that it returns a Long. Without Long in `util` (see below) it returns a number too, but
  // loses the bits above 2^53.
  override uint64(): never {
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 8; i++) {
      if (this.pos >= this.len) throw new RangeError(`integer truncated at byte ${this.pos}`);
      const byte = this.buf[this.pos++] as number;
      value += (byte & 127) * scale;
      if (byte < 128) {
        if (value > Number.MAX_SAFE_INTEGER) break;
        return value as never;
      }
      scale *= 128;
    }
    throw new RangeError(`integer above 2^53 before byte ${this.pos}`);
  }
}

/**
 * Writes 64-bit fields from JavaScript numbers, and throws VALUE_OUT_OF_RANGE for anything but a safe integer ≥ 0. A
 * writer can be reused for many messages, one at a time.
 */
export class WireWriter extends protobuf.BufferWriter {
  /** Resets the writer for the next message, even after an error. */
  clear(): void {
    this.pos = 0;
    this.states = null;
  }

  override uint64(value: unknown): this {
    if (!Number.isSafeInteger(value) || (value as number) < 0)
      throw new RingtideError("VALUE_OUT_OF_RANGE", `${String(value)} is not an integer in [0, 2^53)`);
    // The bytes are the same, and the base class splits a 64-bit value in an object of its own.
    if ((value as number) <= MAX_UINT32) this.uint32(value as number);
    else super.uint64(value as number);
    return this;
  }

  /** Writes a bytes field. Unlike the base class, it accepts the bytes as a list of parts too. */
  override bytes(value: string | Uint8Array | readonly Uint8Array[]): this {
    // `instanceof Uint8Array` would be false for arrays from another JavaScript context, such as a test runner's.
    if (!Array.isArray(value)) {
      super.bytes(value as string | Uint8Array);
      return this;
    }
    const parts: readonly Uint8Array[] = value;
    this.uint32(parts.reduce((sum, part) => sum + part.length, 0));
    for (const part of parts) this.raw(part);
    return this;
  }
}

/**
 * The generated code imports this instead of protobufjs. It has our reader and writer, and no Long, so that defaults
 * are numbers.
 * @public
 */
export default { Reader: WireReader, Writer: WireWriter, util: { ...protobuf.util, Long: undefined }, roots: {} };
