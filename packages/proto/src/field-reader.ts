import { RingtideError } from "@ringtide/common";
import protobuf from "protobufjs/minimal.js";

const WIRE_TYPES = { varint: 0, double: 1, bytes: 2 } as const;
const MAX_VARINT_BYTES = 10;
/** A varint of up to this many bytes is a safe integer. */
const EXACT_BYTES = 7;

/** Returns the number that precedes a field. Strings and messages are `bytes`. */
export function fieldTag(field: number, type: keyof typeof WIRE_TYPES): number {
  return (field << 3) | WIRE_TYPES[type];
}

/**
 * Reads a message of another program field by field, where generated code would create too many objects. Its methods
 * throw for invalid bytes: convert their errors with `malformed`.
 */
export class FieldReader extends protobuf.Reader {
  get hasMore(): boolean {
    return this.pos < this.len;
  }

  /** Limits the reader to the value of a `bytes` field. Returns the former limit, for `leave`. */
  enter(): number {
    const outer = this.len;
    const length = this.size();
    if (length > outer - this.pos) throw new RangeError(`a field of ${length} bytes is truncated`);
    this.len = this.pos + length;
    return outer;
  }

  /** Continues after the field that was entered. */
  leave(outer: number): void {
    this.pos = this.len;
    this.len = outer;
  }

  /** Skips a field that the caller does not read. Those numbered up to `lastKnown` can only have the wrong type. */
  skipField(tag: number, lastKnown: number): void {
    const field = tag >>> 3;
    if (field <= lastKnown) throw new RangeError(`unexpected field ${field} of wire type ${tag & 7}`);
    // A group could be of any size, which would leave the caller no chance to pause.
    if ((tag & 7) === 3) throw new RangeError(`field ${field} is a group`);
    this.skipType(tag & 7);
  }

  /** Reads an int64 without allocating a Long. Beyond ±2^53, it is rounded. */
  int64Number(): number {
    const { buf, len, pos: start } = this;
    let value = 0;
    for (let at = start, scale = 1; at < len && at < start + EXACT_BYTES; at++, scale *= 128) {
      const byte = buf[at] as number;
      value += (byte & 127) * scale;
      if (byte >= 128) continue;
      this.pos = at + 1;
      return value;
    }
    this.skip();
    if (this.pos - start > MAX_VARINT_BYTES) throw new RangeError("an integer has more than 64 bits");
    const bits = buf.subarray(start, this.pos).reduceRight((high, byte) => (high << 7n) | BigInt(byte & 127), 0n);
    return Number(BigInt.asIntN(64, bits));
  }

  /** Returns the error for something that a method has thrown. `what` names the message. */
  malformed(what: string, thrown: unknown): RingtideError {
    if (thrown instanceof RingtideError) return thrown;
    const problem = thrown instanceof Error ? thrown.message : String(thrown);
    return new RingtideError(
      "REQUEST_INVALID",
      `the body is not a valid ${what} in Protocol Buffers: ${problem}, at byte ${this.pos} of ${this.buf.length}`,
    );
  }
}
