import { DataType, isBytesType, type Point, SeriesType, storedType, type Value } from "@ringtide/tsfile";
import { floorDivide } from "../ranges.ts";

/** True for the types whose values have distances. The numbers of days have none: 20261231 lies next to 20270101. */
export function isInterpolated(type: SeriesType): boolean {
  return type !== DataType.BOOLEAN && type !== SeriesType.DATE && !isBytesType(storedType(type));
}

/** The value at `time` on the line between two points. Undefined for types without distances. */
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
    // A fraction is cut off from what is added, as in IoTDB. So falling values do not fall too early.
    const value = from + ((BigInt(after.value) - from) * passed) / whole;
    return type === DataType.INT32 ? Number(value) : value;
  }
  const from = Number(before.value);
  const added = ((Number(after.value) - from) * Number(passed)) / Number(whole);
  // The difference of very large values is infinite.
  return Number.isFinite(added) ? from + added : weightedMean(type, [before, after], passed, whole);
}

/** The two values, each with the weight of its distance. The sum may differ from the line in its last digit. */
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
