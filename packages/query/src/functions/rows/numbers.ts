import { assert } from "@ringtide/common";
import { hasBytes, valuesOver } from "@ringtide/tsfile";
import { type Kernel, ofColumns, ofNumber, ofTwoNumbers, type Preparation } from "../kernel.ts";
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

/* Each function has its own loop, because a shared loop would make an indirect call per row. */

export const sign = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.sign(x[i] as number);
});
export const ceil = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.ceil(x[i] as number);
});
export const floor = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.floor(x[i] as number);
});
export const exp = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.exp(x[i] as number);
});
export const ln = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.log(x[i] as number);
});
export const log10 = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.log10(x[i] as number);
});
export const log2 = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.log2(x[i] as number);
});
export const pow = ofTwoNumbers((out, x, y) => {
  for (let i = 0; i < out.length; i++) out[i] = (x[i] as number) ** (y[i] as number);
});
export const sqrt = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.sqrt(x[i] as number);
});
export const sin = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.sin(x[i] as number);
});
export const cos = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.cos(x[i] as number);
});
export const tan = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.tan(x[i] as number);
});
export const asin = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.asin(x[i] as number);
});
export const acos = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.acos(x[i] as number);
});
export const atan = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.atan(x[i] as number);
});
export const atan2 = ofTwoNumbers((out, y, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.atan2(y[i] as number, x[i] as number);
});
export const sinh = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.sinh(x[i] as number);
});
export const cosh = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.cosh(x[i] as number);
});
export const tanh = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = Math.tanh(x[i] as number);
});

/** Degrees per radian. */
const DEGREES = 180 / Math.PI;

export const degrees = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = (x[i] as number) * DEGREES;
});
export const radians = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = (x[i] as number) / DEGREES;
});

/** A DOUBLE of this magnitude or more has no fractional part. */
const WHOLE_FROM = 2 ** 52;

/** Rounds to the nearest integer, with ties to even. */
function nearest(value: number): number {
  if (value === 0 || Math.abs(value) >= WHOLE_FROM) return value;
  // The intermediate sum has no bits for a fraction, so the CPU rounds it off.
  return value < 0 ? -(WHOLE_FROM - value - WHOLE_FROM) : value + WHOLE_FROM - WHOLE_FROM;
}

const toWhole = ofNumber((out, x) => {
  for (let i = 0; i < out.length; i++) out[i] = nearest(x[i] as number);
});

const toPlaces = ofTwoNumbers((out, x, places) => {
  for (let i = 0; i < out.length; i++) out[i] = atPlace(x[i] as number, places[i] as number);
});

function atPlace(value: number, places: number): number {
  if (places < 0) {
    const power = 10 ** -places;
    const rounded = nearest(value / power);
    return rounded === 0 ? rounded : rounded * power;
  }
  const power = 10 ** places;
  const scaled = value * power;
  // If scaling overflows, the value has no digits to round at that position.
  return Number.isFinite(scaled) ? nearest(scaled) / power : value;
}

/** The optional second input is the number of decimal places; -2 rounds to hundreds. */
export const round: Preparation = (inputs, parameters) =>
  (inputs.length === 1 ? toWhole : toPlaces)(inputs, parameters);
