/* A vertical scale for one or more curves. */

import type { ScaledValues } from "./curve.ts";
import { withUnit } from "./names.ts";
import type { Mark } from "./time.ts";

export interface Scale {
  readonly marks: readonly Mark[];
  /** For each curve: converts its `ys` to fractions of the height. */
  readonly places: readonly ((y: number) => number)[];
}

export interface ScaleOptions {
  readonly height: number;
  readonly fontSize: number;
  readonly isFromZero: boolean;
  readonly format: ((value: number) => string) | undefined;
}

/** In multiples of the font size. */
const MARK_SPACING = 4;
/** A longer unit is only in the legend. */
const MAX_AXIS_UNIT_LENGTH = 6;
const NUMBER = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 15 });

export function numberText(value: number): string {
  const size = Math.abs(value);
  if (size !== 0 && (size < 1e-5 || size >= 1e13)) return Number(value.toPrecision(14)).toExponential();
  return NUMBER.format(value === 0 ? 0 : value);
}

export function hasBars(curves: readonly ScaledValues[]): boolean {
  return curves.some(({ barWidths }) => barWidths !== undefined);
}

/** The extent of the curves on a common scale, relative to a common origin. */
function extentOf(curves: readonly ScaledValues[]): { origin: bigint; low: number; high: number } {
  const drawn = curves.filter(({ low, high }) => low <= high);
  const origin = drawn.every((curve) => curve.origin !== 0n) && !hasBars(curves) ? (drawn[0]?.origin ?? 0n) : 0n;
  const ends = drawn.flatMap((curve) => [curve.low, curve.high].map((y) => y + Number(curve.origin - origin)));
  return ends.length === 0 ? { origin, low: 0, high: 0 } : { origin, low: Math.min(...ends), high: Math.max(...ends) };
}

/** Whether a common scale would flatten a curve. */
export function flattensAny(curves: readonly ScaledValues[]): boolean {
  const { low, high } = extentOf(curves);
  return curves.some((curve) => curve.high > curve.low && curve.high - curve.low < (high - low) / 30);
}

/** About `count` round values between twice `low` and twice `high`. A scale cannot be read with fewer than two. */
function roundValues(low: number, high: number, count: number, isWhole: boolean): number[] {
  const least = ((high - low) / count) * 2;
  const power = 10 ** Math.floor(Math.log10(least));
  const step = Math.max(isWhole ? 1 : 0, power * ([1, 2, 5].find((each) => each * power >= least) ?? 10));
  const first = Math.ceil((low / step) * 2);
  const length = Math.floor((high / step) * 2) - first + 1;
  const values = Array.from({ length }, (_, at) => (first + at) * step).filter(Number.isFinite);
  return values.length < 2 && count < 10 ? roundValues(low, high, 2 * count, isWhole) : values;
}

export function scaleOf(curves: readonly ScaledValues[], options: ScaleOptions): Scale {
  const { height, fontSize, format } = options;
  // The length of a bar is its value, so its scale must include zero.
  const isFromZero = options.isFromZero || hasBars(curves);
  const { origin, ...extent } = extentOf(curves);
  const isWhole = curves.every(({ kind }) => kind !== "real");
  // Halves, because the difference of two doubles can overflow.
  let [low, high] = [extent.low / 2, extent.high / 2];
  if (isFromZero) [low, high] = [Math.min(0, low), Math.max(0, high)];
  const isFlat = high - low <= Math.max(1e-300, Math.abs(high) * 1e-14);
  const margin = isFlat ? Math.max(Math.abs(high) / 20, isWhole || high === 0 ? 0.5 : 1e-300) : (high - low) * 0.06;
  if (!isFromZero || low < 0) low -= margin;
  high += margin;
  const place = (y: number): number => (y / 2 - low) / (high - low);
  const values = roundValues(low, high, Math.max(2.5, height / fontSize / MARK_SPACING), isWhole);
  const isCrowded = (values.length + 1) * 1.3 * fontSize > height;
  const unit = curves[0]?.unit ?? "";
  const hasUnit = unit.length <= MAX_AXIS_UNIT_LENGTH && curves.every((curve) => curve.unit === unit);
  const marks = values
    .filter((_, at) => !isCrowded || at === 0 || at === values.length - 1)
    .map((y): Mark => {
      const text = origin === 0n ? (format ?? numberText)(y + 0) : (origin + BigInt(y)).toLocaleString("en-US");
      return [place(y), hasUnit ? withUnit(text, unit) : text];
    });
  const shifts = curves.map((curve) => Number(curve.origin - origin));
  return { marks, places: shifts.map((shift) => (y) => place(y + shift)) };
}
