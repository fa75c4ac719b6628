import type { Input } from "./input.ts";
import { checkedWidth, readRuns } from "./integers.ts";
import { Numbers } from "./numbers.ts";
import { readGorilla } from "./xor.ts";

/** Marks a last block, which has too few values for a forecast. */
const SHORT = 0x80;

/**
 * SPRINTZ: blocks of a first value, and of the errors of a forecast for eight more. `isWide`: a product in the forecast does
 * not overflow, as in the writer for Python.
 */
export function readSprintz(input: Input, out: Numbers, { isFloat = false, isWide = false } = {}): void {
  while (out.wantsMore(input)) {
    const head = input.byte();
    if (head < SHORT) {
      const first = out.isLong || isFloat ? input.big(out.bits) : BigInt(input.varint());
      readErrors(input, out, BigInt.asIntN(out.bits, first), checkedWidth(head, out), isWide);
      continue;
    }
    const rest = new Numbers(out.bits, head - SHORT);
    (isFloat ? readGorilla : readRuns)(input, rest);
    const { words } = rest;
    const step = out.bits / 32;
    for (let i = 0; i < words.length; i += step) out.push(words[i + 1] ?? 0, words[i] as number);
  }
}

/** The forecast is the last step times a factor, which it learns. All numbers overflow as the writer's did. */
function readErrors(input: Input, out: Numbers, first: bigint, width: number, isWide: boolean): void {
  const wrap = (value: bigint) => BigInt.asIntN(out.bits, value);
  const [slowness, fractionBits] = out.isLong ? [3n, 16n] : [2n, 8n];
  let [value, step, learned] = [first, 0n, 0n];
  out.pushBig(first);
  for (let i = 0; i < 8; i++) {
    const code = wrap(input.big(width));
    const error = wrap(code % 2n === 0n ? -code : code + 1n) / 2n;
    const product = (learned >> slowness) * step;
    const next = wrap(value + ((isWide ? product : wrap(product)) >> fractionBits) + error);
    learned = BigInt.asIntN(32, error > 0n ? learned + step : learned - step);
    [value, step] = [next, wrap(next - value)];
    out.pushBig(value);
  }
}
