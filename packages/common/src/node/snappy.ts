/* Snappy's raw format. A block is its decompressed length as a varint, followed by elements: literals and copies. */

import { snappyCompress } from "hyparquet-writer/src/snappy.js";
import { ByteWriter, copyRange } from "../bytes.ts";
import { VarintReader } from "./kv-format.ts";

/**
 * The element types, in the two lowest bits of the first byte. An element holds literal bytes, or copies earlier ones from
 * an offset of 1, 2 or 4 bytes.
 */
const LITERAL = 0;
const COPY_1 = 1;
const COPY_2 = 2;
/** A longer literal has its length in 1 to 4 bytes after its tag. */
const SHORT_LITERAL_BYTES = 60;

/** The generators yield after this many plain bytes, which take about a millisecond at most. */
const STEP_BYTES = 128 * 1024;

/** The decompressed size that a Snappy block claims. Throws RangeError if that number is truncated. */
export function snappyLength(compressed: Uint8Array): number {
  // The length has 32 bits at most.
  return new VarintReader(compressed.subarray(0, 5)).number();
}

/** Decompresses one block. Throws RangeError when the block is not valid. */
export function decodeSnappy(compressed: Uint8Array): Uint8Array {
  const steps = decodeSnappyInSteps(compressed);
  for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
}

/** Like `decodeSnappy`, for a caller that lets the event loop run between the steps. */
export function* decodeSnappyInSteps(compressed: Uint8Array): Generator<void, Uint8Array> {
  const length = snappyLength(compressed);
  // A copy of 64 bytes takes 3 bytes, so no valid block has a higher ratio.
  if (length > 32 * compressed.length)
    throw new RangeError(`a block of ${compressed.length} bytes claims to decompress to ${length}`);
  const out = new Uint8Array(length);
  const decoder = new Decoder(elementsOf(compressed), out);
  while (decoder.step()) yield;
  if (decoder.written !== length) throw new RangeError(`a block has ${decoder.written} bytes instead of ${length}`);
  return out;
}

/** Returns the start of a block that decompresses to `length` bytes. */
export function snappyHead(length: number): Uint8Array {
  return new ByteWriter(8).varint(length).view();
}

/**
 * Compresses bytes to the elements of a block. Copies count their offsets backward, so the results of several calls can
 * follow one `snappyHead`.
 */
export function* snappyElements(plain: Uint8Array): Generator<void, Uint8Array[]> {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < plain.length; at += STEP_BYTES) {
    parts.push(elementsOf(snappyCompress(plain.subarray(at, at + STEP_BYTES))));
    yield;
  }
  return parts;
}

function elementsOf(block: Uint8Array): Uint8Array {
  return block.subarray(block.findIndex((byte) => byte < 0x80) + 1);
}

/** A DataView throws RangeError beyond its end, which checks the bounds of the input. */
class Decoder {
  written = 0;
  #read = 0;
  readonly #input: DataView;
  readonly #out: DataView;

  constructor(elements: Uint8Array, out: Uint8Array) {
    this.#input = new DataView(elements.buffer, elements.byteOffset, elements.length);
    this.#out = new DataView(out.buffer);
  }

  /** Decodes some elements. Returns true if there are more. */
  step(): boolean {
    const input = this.#input;
    const out = this.#out;
    const inputEnd = input.byteLength;
    const outEnd = out.byteLength;
    let from = this.#read;
    let to = this.written;
    for (const pause = to + STEP_BYTES; from < inputEnd && to < pause; ) {
      const tag = input.getUint8(from++);
      const kind = tag & 3;
      let count = 1 + (tag >>> 2);
      if (kind === LITERAL) {
        if (count > SHORT_LITERAL_BYTES) {
          const lengthBytes = count - SHORT_LITERAL_BYTES;
          count = 1;
          for (let i = 0; i < lengthBytes; i++) count += input.getUint8(from++) * 2 ** (8 * i);
        }
        if (from + count > inputEnd || to + count > outEnd) throw new RangeError("a literal reaches outside the block");
        copyRange(input, from, from + count, out, to);
        from += count;
        to += count;
        continue;
      }
      let offset: number;
      if (kind === COPY_1) {
        count = 4 + ((tag >>> 2) & 7);
        offset = ((tag >>> 5) << 8) | input.getUint8(from++);
      } else {
        offset = kind === COPY_2 ? input.getUint16(from, true) : input.getUint32(from, true);
        from += kind === COPY_2 ? 2 : 4;
      }
      const end = to + count;
      if (offset === 0 || offset > to || end > outEnd) throw new RangeError("a copy reaches outside the block");
      // A copy may include bytes that it has just written. The next element replaces what a word writes beyond `end`.
      if (offset >= 4 && end + 3 <= outEnd)
        for (; to < end; to += 4) out.setInt32(to, out.getInt32(to - offset, true), true);
      else for (; to < end; to++) out.setUint8(to, out.getUint8(to - offset));
      to = end;
    }
    this.#read = from;
    this.written = to;
    return from < inputEnd;
  }
}
