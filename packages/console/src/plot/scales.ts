/* The vertical axis. It has one lane for all curves, or one lane for each, and each lane has its own scale. */

import type { Curve } from "./curve.ts";
import type { Mark } from "./time.ts";

export interface Scales {
  readonly marks: readonly Mark[];
  /** For each curve: converts its `ys` to fractions of the plot's height. */
  readonly places: readonly ((y: number) => number)[];
}

interface ScaleOptions {
  readonly height: number;
  readonly isSeparate: boolean;
  readonly isFromZero: boolean;
  readonly format: ((value: number) => string) | undefined;
}

const MARK_PIXELS = 44;
const MOST_AUTOMATIC_LANES = 8;
const NUMBER = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 15 });

function numberText(value: number): string {
  const size = Math.abs(value);
  if (size !== 0 && (size < 1e-5 || size >= 1e13)) return Number(value.toPrecision(14)).toExponential();
  return NUMBER.format(value === 0 ? 0 : value);
}

/** The extent of the curves on a common scale, relative to a common origin. */
function extentOf(curves: readonly Curve[]): { origin: bigint; low: number; high: number } {
  const drawn = curves.filter(({ low, high }) => low <= high);
  const origin = drawn.every((curve) => curve.origin !== 0n) ? (drawn[0]?.origin ?? 0n) : 0n;
  const ends = drawn.flatMap((curve) => [curve.low, curve.high].map((y) => y + Number(curve.origin - origin)));
  return ends.length === 0 ? { origin, low: 0, high: 0 } : { origin, low: Math.min(...ends), high: Math.max(...ends) };
}

/** Whether a common scale would flatten a curve, or mix numbers with true and false. */
export function needsSeparateScales(curves: readonly Curve[]): boolean {
  const { low, high } = extentOf(curves);
  const isFlattened = (curve: Curve): boolean =>
    curve.kind === "boolean" || (curve.high > curve.low && curve.high - curve.low < (high - low) / 30);
  return curves.length > 1 && curves.length <= MOST_AUTOMATIC_LANES && curves.some(isFlattened);
}

function laneOf(curves: readonly Curve[], { height, isFromZero, format }: ScaleOptions): Scales {
  if (curves.length > 0 && curves.every(({ kind }) => kind === "boolean")) {
    const place = (y: number): number => 0.15 + 0.7 * y;
    return { marks: [0, 1].map((y) => [place(y), String(y === 1)]), places: curves.map(() => place) };
  }
  const { origin, ...extent } = extentOf(curves);
  const isWhole = curves.every(({ kind }) => kind !== "real");
  // Halves, because the difference of two doubles can overflow.
  let [low, high] = [(isFromZero ? Math.min(0, extent.low) : extent.low) / 2, extent.high / 2];
  const isFlat = high - low <= Math.max(1e-300, Math.abs(high) * 1e-14);
  const margin = isFlat ? Math.max(Math.abs(high) / 20, isWhole || high === 0 ? 0.5 : 1e-300) : (high - low) * 0.06;
  if (!isFromZero || low < 0) low -= margin;
  high += margin;
  const place = (y: number): number => (y / 2 - low) / (high - low);
  const least = ((high - low) / Math.max(2.5, height / MARK_PIXELS)) * 2;
  const power = 10 ** Math.floor(Math.log10(least));
  const step = Math.max(isWhole ? 1 : 0, power * ([1, 2, 5].find((each) => each * power >= least) ?? 10));
  const first = Math.ceil((low / step) * 2);
  const marks = Array.from({ length: Math.floor((high / step) * 2) - first + 1 }, (_, at) => (first + at) * step)
    .filter(Number.isFinite)
    .map(
      (y): Mark => [
        place(y),
        origin === 0n ? (format ?? numberText)(y + 0) : (origin + BigInt(y)).toLocaleString("en-US"),
      ],
    );
  const shifts = curves.map((curve) => Number(curve.origin - origin));
  return { marks, places: shifts.map((shift) => (y) => place(y + shift)) };
}

export function scalesOf(curves: readonly Curve[], options: ScaleOptions): Scales {
  if (!options.isSeparate || curves.length < 2) return laneOf(curves, options);
  const height = options.height / curves.length;
  const lanes = curves.map((curve, index) => {
    const { marks, places } = laneOf([curve], { ...options, height });
    const inLane = (at: number): number => (curves.length - 1 - index + 0.08 + 0.84 * at) / curves.length;
    return {
      marks: height < MARK_PIXELS ? [] : marks.map(([at, label]): Mark => [inLane(at), label]),
      places: places.map((place) => (y: number) => inLane(place(y))),
    };
  });
  return { marks: lanes.flatMap(({ marks }) => marks), places: lanes.flatMap(({ places }) => places) };
}
