import { Input, malformed } from "./input.ts";
import { littleEndian } from "./numbers.ts";

/** A match with this distance marks the end of the stream. */
const END = 16_384;
/** Stands for any run of four or more literals. */
const MANY = 4;

/** A length of 0 continues in the following bytes. */
function lengthOf(input: Input, code: number, mask: number): number {
  if ((code & mask) !== 0) return code & mask;
  let length = mask;
  let byte = input.byte();
  for (; byte === 0; byte = input.byte()) length += 255;
  return length + byte;
}

/** Reads a match and the count of literals after it, or undefined at the end. `before` counts the preceding ones. */
function readRepetition(input: Input, code: number, before: number) {
  if (code >= 64)
    return { length: (code >>> 5) + 1, distance: (input.byte() << 3) + ((code >>> 2) & 7) + 1, plain: code & 3 };
  if (code < 16) {
    const distance = (input.byte() << 2) + (code >>> 2) + (before === MANY ? 2049 : 1);
    return { length: before === MANY ? 3 : 2, distance, plain: code & 3 };
  }
  const length = 2 + lengthOf(input, code, code >= 32 ? 31 : 7);
  const word = littleEndian(input, 2);
  const distance = (word >>> 2) + (code >= 32 ? 1 : END + ((code & 8) << 11));
  return code < 32 && distance === END ? undefined : { length, distance, plain: word & 3 };
}

/** Decompresses LZO1X to at most `size` bytes. Only the C++ and Python writers use it. */
export function decompressLzo(from: Uint8Array, size: number): Uint8Array {
  const input = new Input(from);
  const out = new Uint8Array(size);
  let at = 0;
  const takePlain = (count: number) => {
    if (count > size - at) throw malformed("the output exceeds the declared size");
    out.set(input.bytes(count), at);
    at += count;
    return Math.min(count, MANY);
  };
  let before = (from[0] ?? 0) > 17 ? takePlain(input.byte() - 17) : 0;
  for (;;) {
    const code = input.byte();
    if (code < 16 && before === 0) {
      before = takePlain(3 + lengthOf(input, code, 15));
      continue;
    }
    const { length, distance = 0, plain = 0 } = readRepetition(input, code, before) ?? {};
    if (length === undefined) return out.subarray(0, at);
    if (distance > at || length > size - at) throw malformed("a match is out of range");
    for (const end = at + length; at < end; at++) out[at] = out[at - distance] as number;
    before = takePlain(plain);
  }
}
