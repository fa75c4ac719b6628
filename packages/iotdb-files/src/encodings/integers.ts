import { Input, malformed } from "./input.ts";
import { littleEndian, type Numbers } from "./numbers.ts";

/** Decodes PLAIN for all numeric types except INT32. */
export function readPlain(input: Input, out: Numbers): void {
  while (out.wantsMore(input)) out.pushBits(input, out.bits);
}

/** Decodes PLAIN for INT32. */
export function readVarints(input: Input, out: Numbers): void {
  while (out.wantsMore(input)) out.push(0, input.zigzag());
}

/** Decodes ZIGZAG: blocks of varints whose lowest bit is the sign. */
export function readZigzag(input: Input, out: Numbers): void {
  while (out.wantsMore(input)) {
    const [length, count] = [input.varint(), input.varint()];
    const block = new Input(input.bytes(length));
    for (let i = 0; i < count; i++) {
      if (out.isLong) out.pushBig(longZigzag(() => block.byte()));
      else out.push(0, block.zigzag());
    }
  }
}

/** Decodes a 64-bit zigzag varint. `next` returns seven data bits, lowest group first, below a continuation bit. */
export function longZigzag(next: () => number): bigint {
  let value = 0n;
  for (let shift = 0n; shift < 70n; shift += 7n) {
    const byte = next();
    value |= BigInt(byte & 0x7f) << shift;
    if (byte < 0x80) return BigInt.asIntN(64, (value >> 1n) ^ -(value & 1n));
  }
  throw malformed("a number has more than 64 bits");
}

/** Decodes RLE: blocks that mix runs of one value with bit-packed groups of eight values. */
export function readRuns(input: Input, out: Numbers): void {
  while (out.wantsMore(input)) {
    const block = new Input(input.bytes(input.varint()));
    const width = checkedWidth(block.byte(), out);
    const valueBytes = (width + 7) >>> 3;
    while (!block.isAtEnd) {
      const head = block.varint();
      const count = head >>> 1;
      if ((head & 1) === 1) {
        readGroups(block, out, count, width);
        continue;
      }
      // Only 32-bit numbers are little-endian.
      const low = out.isLong ? block.wide(8 * valueBytes) : littleEndian(block, valueBytes);
      for (let i = 0; i < count; i++) out.push(block.high, low);
    }
  }
}

function readGroups(block: Input, out: Numbers, groups: number, width: number): void {
  const inLast = block.byte();
  if (groups === 0 || inLast > 8) throw malformed("a bit-packed group has an invalid size");
  const packed = new Input(block.bytes(groups * width));
  for (let i = 8 * (groups - 1) + inLast; i > 0; i--) out.pushBits(packed, width);
}

export function checkedWidth(width: number, { bits }: Numbers): number {
  if (width > bits) throw malformed(`bit width ${width} is too large for ${bits}-bit values`);
  return width;
}
