/* Functions of two integers, with all 64 bits. V8 computes on the elements of a BigInt64Array without allocating. */

import { type Column, DataType } from "@ringtide/tsfile";
import { inBoth, ofColumns, type Preparation } from "../kernel.ts";
import { halvesOf } from "../numbers.ts";
import { minus, plus, remainder } from "./numbers.ts";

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

const exactPlus = ofTwoIntegers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = (a[i] as bigint) + (b[i] as bigint);
});

const exactMinus = ofTwoIntegers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = (a[i] as bigint) - (b[i] as bigint);
});

const exactRemainder = ofTwoIntegers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = b[i] === 0n ? 0n : (a[i] as bigint) % (b[i] as bigint);
});

const OPERATORS = { "+": [exactPlus, plus], "-": [exactMinus, minus], "%": [exactRemainder, remainder] } as const;

export const integerArithmetic: Preparation = (inputs, parameters) => {
  const [exact, rounded] = OPERATORS[parameters.get("operator") as keyof typeof OPERATORS];
  const areIntegers = inputs.every(({ type }) => type === DataType.INT32 || type === DataType.INT64);
  return (areIntegers ? exact : rounded)(inputs, parameters);
};
