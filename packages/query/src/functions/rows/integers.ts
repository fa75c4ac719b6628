/* Functions of two integers, with all 64 bits. V8 computes on the elements of a BigInt64Array without allocating. */

import { type Column, DataType } from "@ringtide/tsfile";
import { inBoth, ofColumns, ofTwoNumbers, type Preparation } from "../kernel.ts";
import { halvesOf } from "../numbers.ts";
import { minus, plus } from "./numbers.ts";

function ofTwoIntegers(loop: (out: BigInt64Array, a: BigInt64Array, b: BigInt64Array) => void): Preparation {
  return () =>
    ofColumns([0, 1], ([left, right], { rows }) => {
      const values = new BigInt64Array(rows);
      loop(values, int64sOf(left as Column), int64sOf(right as Column));
      return { type: DataType.INT64, values, present: inBoth(left?.present, right?.present) };
    });
}

function int64sOf(column: Column): BigInt64Array {
  if (column.type === DataType.INT64) return column.values;
  const narrow = column.values as Int32Array;
  const wide = new BigInt64Array(narrow.length);
  const halves = halvesOf(wide);
  for (let i = 0; i < narrow.length; i++) {
    halves[2 * i] = narrow[i] as number;
    halves[2 * i + 1] = (narrow[i] as number) >> 31;
  }
  return wide;
}

export const bitwiseAnd = ofTwoIntegers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = (a[i] as bigint) & (b[i] as bigint);
});

export const bitwiseOr = ofTwoIntegers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = (a[i] as bigint) | (b[i] as bigint);
});

export const bitwiseXor = ofTwoIntegers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = (a[i] as bigint) ^ (b[i] as bigint);
});

/** Rounds only the result, so that a small difference of large integers is exact. A DOUBLE cannot wrap around. */
function sumWithSign(sign: 1 | -1): Preparation {
  return () =>
    ofColumns([0, 1], ([left, right], { rows }, allocate) => {
      const a = halvesOf(int64sOf(left as Column));
      const b = halvesOf(int64sOf(right as Column));
      const values = allocate(rows);
      for (let i = 0; i < rows; i++) {
        const low = ((a[2 * i] as number) >>> 0) + sign * ((b[2 * i] as number) >>> 0);
        values[i] = ((a[2 * i + 1] as number) + sign * (b[2 * i + 1] as number)) * 2 ** 32 + low;
      }
      return { type: DataType.DOUBLE, values, present: inBoth(left?.present, right?.present) };
    });
}

const remainder = ofTwoNumbers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = (a[i] as number) % (b[i] as number) || 0;
});

const exactRemainder = ofTwoIntegers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = b[i] === 0n ? 0n : (a[i] as bigint) % (b[i] as bigint);
});

const OPERATORS = {
  "+": [sumWithSign(1), plus],
  "-": [sumWithSign(-1), minus],
  "%": [exactRemainder, remainder],
} as const;

export const integerArithmetic: Preparation = (inputs, parameters) => {
  const [exact, rounded] = OPERATORS[parameters.get("operator") as keyof typeof OPERATORS];
  const areIntegers = inputs.every(({ type }) => type === DataType.INT32 || type === DataType.INT64);
  return (areIntegers ? exact : rounded)(inputs, parameters);
};
