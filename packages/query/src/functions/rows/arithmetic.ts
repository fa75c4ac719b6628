import { assert } from "@ringtide/common";
import { hasBytes, valuesOver } from "@ringtide/tsfile";
import { type Kernel, ofColumns, ofTwoNumbers, type Preparation } from "../kernel.ts";
import { halvesOf } from "../numbers.ts";

export const plus = ofTwoNumbers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = (a[i] as number) + (b[i] as number);
});
export const minus = ofTwoNumbers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = (a[i] as number) - (b[i] as number);
});
export const times = ofTwoNumbers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = (a[i] as number) * (b[i] as number);
});
export const over = ofTwoNumbers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = (a[i] as number) / (b[i] as number);
});
/** The remainder has the sign of the dividend. */
export const remainder = ofTwoNumbers((out, a, b) => {
  for (let i = 0; i < out.length; i++) out[i] = (a[i] as number) % (b[i] as number);
});

/** Defines a function that preserves the input type. Both loops modify a copy of the values in place. */
function keepingType(
  change: (values: Int32Array | Float32Array | Float64Array) => void,
  changeInt64: (halves: Int32Array) => void,
): Preparation {
  const kernel: Kernel = ([column]) => {
    assert(column !== undefined && !hasBytes(column), "the column is numeric");
    const values = column.values.slice();
    if (values instanceof BigInt64Array) changeInt64(halvesOf(values));
    else if (!(values instanceof Uint8Array)) change(values);
    return { ...valuesOver(column.type, values.buffer), present: column.present };
  };
  const computation = ofColumns([0], kernel);
  return () => computation;
}

/** The minimum INT32 and INT64 values are unchanged, because their negation overflows. */
export const negate = keepingType(
  (values) => {
    for (let i = 0; i < values.length; i++) values[i] = -(values[i] as number);
  },
  (halves) => {
    for (let i = 0; i < halves.length; i += 2) negateHalves(halves, i);
  },
);

export const abs = keepingType(
  (values) => {
    for (let i = 0; i < values.length; i++) values[i] = Math.abs(values[i] as number);
  },
  (halves) => {
    for (let i = 0; i < halves.length; i += 2) if ((halves[i + 1] as number) < 0) negateHalves(halves, i);
  },
);

/** Works on 32-bit halves, because a BigInt per row is slow. */
function negateHalves(halves: Int32Array, low: number): void {
  const high = halves[low + 1] as number;
  halves[low + 1] = halves[low] === 0 ? -high : ~high;
  halves[low] = -(halves[low] as number);
}
