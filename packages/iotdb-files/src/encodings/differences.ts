import { hasBit } from "@ringtide/tsfile";
import { type Input, malformed } from "./input.ts";
import { checkedWidth } from "./integers.ts";
import type { Numbers } from "./numbers.ts";

/** TS_2DIFF: differences to the value before, in blocks that have the least difference, and what exceeds it in few bits. */
export function readDeltas(input: Input, out: Numbers): void {
  while (out.wantsMore(input)) {
    const count = input.bits(32);
    const width = checkedWidth(input.bits(32), out);
    const leastLow = input.wide(out.bits) >>> 0;
    const leastHigh = input.high;
    out.pushBits(input, out.bits);
    for (let i = 0; i < count; i++) {
      const moreLow = input.wide(width) >>> 0;
      out.pushSum(leastHigh + input.high, leastLow + moreLow);
    }
    input.align();
  }
}

/** REGULAR: a first value and a step. A map of bits may say which of these values are there. */
export function readRegular(input: Input, out: Numbers): void {
  while (out.wantsMore(input)) {
    const present = input.byte() === 1 ? input.bytes(input.int32()) : undefined;
    const count = input.int32();
    const step = input.big(out.bits);
    const first = input.big(out.bits);
    if (present !== undefined && count > 8 * present.length) throw malformed("a map of values is too short");
    out.pushBig(first);
    for (let i = 1; i < count; i++) if (hasBit(present, i)) out.pushBig(first + BigInt(i) * step);
  }
}

/** Pushes the value that has this difference to the last one. */
export type Add = (out: Numbers, high: number, low: number) => void;

/** RLBE: blocks of differences, in runs that have the same number of bits. */
export function readRunsOfWidths(
  input: Input,
  out: Numbers,
  add: Add = (_, high, low) => out.pushSum(high, low >>> 0),
): void {
  while (out.wantsMore(input)) {
    const first = out.count;
    const end = first + input.bits(32);
    while (out.count < end) {
      const width = checkedWidth(input.bits(out.isLong ? 7 : 6), out);
      // The sign is not written: only negative numbers take all bits.
      const sign = width === out.bits ? 1 << 31 : 0;
      for (let left = readFibonacci(input); left > 0; left--) {
        const low = input.wide(width) ^ (out.isLong ? 0 : sign);
        if (out.count === first) out.push(input.high ^ sign, low);
        else add(out, input.high ^ sign, low);
      }
    }
    input.align();
  }
}

/** A sum of Fibonacci numbers, a bit for each. Two ones in a row end it. */
function readFibonacci(input: Input): number {
  let sum = 0;
  let wasSet = false;
  for (let [before, term] = [1, 1]; term < 2 ** 32; [before, term] = [term, before + term]) {
    const isOne = input.bits(1) === 1;
    if (isOne && wasSet) return sum;
    if (isOne) sum += term;
    wasSet = isOne;
  }
  throw malformed("the length of a run has no end");
}

const scratch = new DataView(new ArrayBuffer(8));

function floatOf(isLong: boolean, high: number, low: number): number {
  scratch.setInt32(0, isLong ? high : low);
  scratch.setInt32(4, low);
  return isLong ? scratch.getFloat64(0) : scratch.getFloat32(0);
}

/** Earlier releases took the differences of FLOAT and DOUBLE values, and not of their bits. */
export const addFloats: Add = (out, high, low) => {
  const sum = floatOf(out.isLong, out.high, out.low) + floatOf(out.isLong, high, low);
  if (out.isLong) scratch.setFloat64(0, sum);
  else scratch.setFloat32(4, sum);
  out.push(scratch.getInt32(0), scratch.getInt32(4));
};
