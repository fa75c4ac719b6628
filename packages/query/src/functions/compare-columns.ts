import { assert } from "@ringtide/common";
import type { Comparison } from "@ringtide/sql";
import { type Column, DataType, hasBytes, type TextVector } from "@ringtide/tsfile";
import { doublesIn, halvesOf } from "./numbers.ts";

/** The results to output when a value is less than, equal to or greater than another. */
interface Order {
  readonly less: number;
  readonly equal: number;
  readonly greater: number;
}

/** `unordered` is the result when either value is NaN. */
interface Verdicts extends Order {
  readonly unordered: number;
}

const VERDICTS: Readonly<Record<Comparison, Verdicts>> = {
  "<": { less: 1, equal: 0, greater: 0, unordered: 0 },
  "<=": { less: 1, equal: 1, greater: 0, unordered: 0 },
  ">": { less: 0, equal: 0, greater: 1, unordered: 0 },
  ">=": { less: 0, equal: 1, greater: 1, unordered: 0 },
  "=": { less: 0, equal: 1, greater: 0, unordered: 0 },
  "!=": { less: 1, equal: 0, greater: 1, unordered: 1 },
};

/**
 * Returns 1 for each row where the comparison holds, and 0 otherwise; the result for null rows is unspecified. Numbers
 * must be DOUBLE or INT64, and are compared exactly.
 */
export function compareColumns(left: Column, comparison: Comparison, right: Column): Uint8Array {
  const verdicts = VERDICTS[comparison];
  if (hasBytes(left) || hasBytes(right)) {
    assert(hasBytes(left) && hasBytes(right), "strings can be compared only with strings");
    return compareTexts(left.values, right.values, verdicts);
  }
  if (left.type === DataType.INT64) {
    if (right.type === DataType.INT64) return compareInt64s(left.values, right.values, verdicts);
    return compareInt64sWithDoubles(left.values, doublesIn(right), verdicts);
  }
  if (right.type === DataType.INT64) {
    const flipped = { ...verdicts, less: verdicts.greater, greater: verdicts.less };
    return compareInt64sWithDoubles(right.values, doublesIn(left), flipped);
  }
  return compareDoubles(doublesIn(left), comparison, doublesIn(right));
}

function compareDoubles(a: Float64Array, comparison: Comparison, b: Float64Array): Uint8Array {
  const out = new Uint8Array(a.length);
  switch (comparison) {
    case ">":
      return compareDoubles(b, "<", a);
    case ">=":
      return compareDoubles(b, "<=", a);
    case "<":
      for (let i = 0; i < out.length; i++) out[i] = (a[i] as number) < (b[i] as number) ? 1 : 0;
      return out;
    case "<=":
      for (let i = 0; i < out.length; i++) out[i] = (a[i] as number) <= (b[i] as number) ? 1 : 0;
      return out;
    case "=":
      for (let i = 0; i < out.length; i++) out[i] = a[i] === b[i] ? 1 : 0;
      return out;
    case "!=":
      for (let i = 0; i < out.length; i++) out[i] = a[i] !== b[i] ? 1 : 0;
      return out;
  }
}

function compareInt64s(a: BigInt64Array, b: BigInt64Array, { less, equal, greater }: Verdicts): Uint8Array {
  const out = new Uint8Array(a.length);
  const [halvesA, halvesB] = [halvesOf(a), halvesOf(b)];
  for (let i = 0; i < out.length; i++) {
    const highA = halvesA[i * 2 + 1] as number;
    const highB = halvesB[i * 2 + 1] as number;
    const lowA = (halvesA[i * 2] as number) >>> 0;
    const lowB = (halvesB[i * 2] as number) >>> 0;
    if (highA === highB) out[i] = lowA === lowB ? equal : lowA < lowB ? less : greater;
    else out[i] = highA < highB ? less : greater;
  }
  return out;
}

function compareInt64sWithDoubles(a: BigInt64Array, b: Float64Array, verdicts: Verdicts): Uint8Array {
  const { less, equal, greater, unordered } = verdicts;
  const out = new Uint8Array(a.length);
  const halves = halvesOf(a);
  for (let i = 0; i < out.length; i++) {
    const high = halves[i * 2 + 1] as number;
    const low = (halves[i * 2] as number) >>> 0;
    const double = b[i] as number;
    const rounded = high * 2 ** 32 + low;
    if (rounded < double) out[i] = less;
    else if (rounded > double) out[i] = greater;
    else if (rounded !== double) out[i] = unordered;
    else {
      // The INT64 may equal the double only after rounding, so compare the exact difference.
      const lost = high - Math.floor(double / 2 ** 32);
      const rest = low - (double - Math.floor(double / 2 ** 32) * 2 ** 32);
      const difference = lost === 0 ? rest : lost;
      out[i] = difference === 0 ? equal : difference < 0 ? less : greater;
    }
  }
  return out;
}

/** Compares texts by their UTF-8 bytes. */
export function compareTexts(a: TextVector, b: TextVector, { less, equal, greater }: Order): Uint8Array {
  const out = new Uint8Array(a.offsets.length - 1);
  for (let i = 0; i < out.length; i++) {
    const startA = a.offsets[i] as number;
    const startB = b.offsets[i] as number;
    const lengthA = (a.offsets[i + 1] as number) - startA;
    const lengthB = (b.offsets[i + 1] as number) - startB;
    const shared = Math.min(lengthA, lengthB);
    let at = 0;
    while (at < shared && a.bytes[startA + at] === b.bytes[startB + at]) at++;
    if (at < shared) out[i] = (a.bytes[startA + at] as number) < (b.bytes[startB + at] as number) ? less : greater;
    else out[i] = lengthA === lengthB ? equal : lengthA < lengthB ? less : greater;
  }
  return out;
}
