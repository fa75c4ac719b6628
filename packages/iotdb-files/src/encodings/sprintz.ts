import type { Input } from "./input.ts";
import { checkedWidth, readRuns } from "./integers.ts";
import { Numbers } from "./numbers.ts";
import { readGorilla } from "./xor.ts";

/** Marks a final block that has too few values for a forecast. */
const SHORT = 0x80;

/**
 * Decodes SPRINTZ: each block has a first value and the forecast errors of eight more. With `isWide`, the forecast's
 * product does not overflow, as in the Python writer.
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

/** The forecast is the last delta times a learned factor. All arithmetic overflows exactly as in the writer. */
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
