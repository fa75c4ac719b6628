import type { Input } from "./input.ts";
import { littleEndian, type Numbers } from "./numbers.ts";

/*
 * These encodings store the XOR of each value with an earlier one, without its leading and trailing zeros. A sentinel
 * (NaN or the minimum integer) ends the sequence. It can also be a real value, so only timestamps rely on it.
 */

/** The last number decoded. */
interface Current {
  high: number;
  low: number;
}

/** Returns false if this value is the sentinel at the end. */
function goesOn(out: Numbers, high: number, low: number): boolean {
  return out.wanted === undefined ? high !== 1 << 31 || low !== 0 : out.count < out.wanted;
}

/** The writer always appends its current byte, even if no bit of it is used. */
function passLastByte(input: Input): void {
  if (input.bitOffset % 8 === 0 && !input.isAtEnd) input.byte();
  input.align();
}

/** Collects values from `next` until there are enough, and consumes the sentinel. */
function readUntilEnd(input: Input, out: Numbers, value: Current, next: () => void): void {
  do {
    out.push(value.high, value.low);
    next();
  } while (goesOn(out, value.high, value.low));
  passLastByte(input);
}

function firstOf(input: Input, { bits }: Numbers): Current {
  const low = input.wide(bits);
  return { high: input.high, low };
}

function flip(value: Current, input: Input, width: number, trailing: number): void {
  value.low ^= input.wide(width, trailing);
  value.high ^= input.high;
}

/** Decodes GORILLA, IoTDB's default for floats. It has its own loop, because calling `next` per value is slow. */
export function readGorilla(input: Input, out: Numbers): void {
  let { high, low } = firstOf(input, out);
  const countBits = out.isLong ? 6 : 5;
  let width = 0;
  let trailing = 0;
  do {
    out.push(high, low);
    if (input.bits(1) === 0) continue;
    if (input.bits(1) === 1) {
      const leading = input.bits(countBits);
      width = input.bits(countBits) + 1;
      trailing = out.bits - leading - width;
    }
    low ^= input.wide(width, trailing);
    high ^= input.high;
  } while (goesOn(out, high, low));
  passLastByte(input);
}

const trailingZeros = (word: number) => (word === 0 ? 32 : 31 - Math.clz32(word & -word));

/** Decodes GORILLA_V1. A value without its own zero counts uses the leading and trailing zeros of the previous one. */
export function readFirstGorilla(input: Input, out: Numbers): void {
  const { isLong, bits } = out;
  const value = { low: littleEndian(input, 4), high: isLong ? littleEndian(input, 4) : 0 };
  readUntilEnd(input, out, value, () => {
    if (input.bits(1) === 0) return;
    if (input.bits(1) === 1) {
      const leading = input.bits(isLong ? 6 : 5);
      const width = input.bits(isLong ? 7 : 6);
      flip(value, input, width, bits - leading - width);
      return;
    }
    const { high, low } = value;
    if (high === 0 && low === 0) return;
    const leading = high === 0 ? bits - 32 + Math.clz32(low) : Math.clz32(high);
    const trailing = low === 0 ? 32 + trailingZeros(high) : trailingZeros(low);
    flip(value, input, bits - leading - trailing, trailing);
  });
}

/** The leading zero counts that CHIMP's 3-bit codes stand for. */
const LEADING = [0, 8, 12, 16, 18, 20, 22, 24];
const Chimp = { EARLIER: 0, NEAR_EARLIER: 1, SAME_ZEROS: 2, OTHER_ZEROS: 3 } as const;

/** Decodes CHIMP, in which a value may also refer to one of the last 64 or 128 values. */
export function readChimp(input: Input, out: Numbers): void {
  const value = firstOf(input, out);
  const indexBits = out.isLong ? 7 : 6;
  const [highs, lows] = [new Int32Array(2 ** indexBits), new Int32Array(2 ** indexBits)];
  let leading = 0;
  readUntilEnd(input, out, value, () => {
    const last = (out.count - 1) % lows.length;
    highs[last] = value.high;
    lows[last] = value.low;
    const kind = input.bits(2);
    if (kind === Chimp.EARLIER || kind === Chimp.NEAR_EARLIER) {
      const earlier = input.bits(indexBits);
      value.high = highs[earlier] as number;
      value.low = lows[earlier] as number;
    }
    if (kind === Chimp.EARLIER) return;
    if (kind !== Chimp.SAME_ZEROS) leading = LEADING[input.bits(3)] as number;
    const width = kind === Chimp.NEAR_EARLIER ? input.bits(indexBits - 1) || out.bits : out.bits - leading;
    flip(value, input, width, out.bits - leading - width);
  });
}
