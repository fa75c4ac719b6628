import { DataType, isBytesType, type Point, SeriesType, storedType, type Value } from "@ringtide/tsfile";
import { floorDivide } from "../ranges.ts";

/** True for types that can be interpolated. DATE cannot, because 20261231 is followed by 20270101. */
export function isInterpolated(type: SeriesType): boolean {
  return type !== DataType.BOOLEAN && type !== SeriesType.DATE && !isBytesType(storedType(type));
}

/** Interpolates linearly between two points. Returns undefined if the type cannot be interpolated. */
export function interpolate(
  type: SeriesType,
  method: "weighted" | "linear",
  [before, after]: readonly [Point, Point],
  time: bigint,
): Value | undefined {
  if (!isInterpolated(type)) return undefined;
  const passed = time - before.time;
  const whole = after.time - before.time;
  if (method === "weighted") return weightedMean(type, [before, after], passed, whole);
  if (type === DataType.INT32 || storedType(type) === DataType.INT64) {
    const from = BigInt(before.value);
    // Truncate the increment toward zero, as IoTDB does, so that falling values do not drop too early.
    const value = from + ((BigInt(after.value) - from) * passed) / whole;
    return type === DataType.INT32 ? Number(value) : value;
  }
  const from = Number(before.value);
  const added = ((Number(after.value) - from) * Number(passed)) / Number(whole);
  // The difference of very large values can overflow to infinity.
  return Number.isFinite(added) ? from + added : weightedMean(type, [before, after], passed, whole);
}

/** Weights the two values by distance. The result may differ from linear interpolation in the last digit. */
function weightedMean(
  type: SeriesType,
  [before, after]: readonly [Point, Point],
  passed: bigint,
  whole: bigint,
): Value | undefined {
  if (typeof before.value === "bigint" && typeof after.value === "bigint")
    return before.value + floorDivide((after.value - before.value) * passed, whole);
  const part = Number(passed) / Number(whole);
  const value = Number(before.value) * (1 - part) + Number(after.value) * part;
  return type === DataType.INT32 ? Math.floor(value) : value;
}
