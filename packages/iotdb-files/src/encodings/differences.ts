import { hasBit } from "@ringtide/tsfile";
import { type Input, malformed } from "./input.ts";
import { checkedWidth } from "./integers.ts";
import type { Numbers } from "./numbers.ts";

/** Decodes TS_2DIFF: blocks of deltas, each stored as the block's minimum delta plus a bit-packed excess. */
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

/** Decodes REGULAR: a first value and a step, with an optional bitmap of the values that are present. */
export function readRegular(input: Input, out: Numbers): void {
  while (out.wantsMore(input)) {
    const present = input.byte() === 1 ? input.bytes(input.int32()) : undefined;
    const count = input.int32();
    const step = input.big(out.bits);
    const first = input.big(out.bits);
    if (present !== undefined && count > 8 * present.length) throw malformed("a value bitmap is too short");
    out.pushBig(first);
    for (let i = 1; i < count; i++) if (hasBit(present, i)) out.pushBig(first + BigInt(i) * step);
  }
}

/** Pushes the previous value plus this delta. */
export type Add = (out: Numbers, high: number, low: number) => void;

/** Decodes RLBE: blocks of deltas, in runs of equal bit width. */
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
      // The sign bit is implied: only negative numbers use the full width.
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

/** Reads a Fibonacci code: one bit per Fibonacci number in the sum, terminated by two consecutive ones. */
function readFibonacci(input: Input): number {
  let sum = 0;
  let wasSet = false;
  for (let [before, term] = [1, 1]; term < 2 ** 32; [before, term] = [term, before + term]) {
    const isOne = input.bits(1) === 1;
    if (isOne && wasSet) return sum;
    if (isOne) sum += term;
    wasSet = isOne;
  }
  throw malformed("a run length is not terminated");
}

const scratch = new DataView(new ArrayBuffer(8));

function floatOf(isLong: boolean, high: number, low: number): number {
  scratch.setInt32(0, isLong ? high : low);
  scratch.setInt32(4, low);
  return isLong ? scratch.getFloat64(0) : scratch.getFloat32(0);
}

/** Earlier IoTDB releases stored the deltas of FLOAT and DOUBLE values, not of their bit patterns. */
export const addFloats: Add = (out, high, low) => {
  const sum = floatOf(out.isLong, out.high, out.low) + floatOf(out.isLong, high, low);
  if (out.isLong) scratch.setFloat64(0, sum);
  else scratch.setFloat32(4, sum);
  out.push(scratch.getInt32(0), scratch.getInt32(4));
};
