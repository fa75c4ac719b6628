import type { TypeName } from "@ringtide/sql";
import { type Point, SeriesType, typedAs, type Value } from "@ringtide/tsfile";
import type { Dice } from "../dice.ts";
import type { RandomSeries } from "../random-properties.ts";
import type { RandomData } from "../random-series.ts";

/** All points are at the times 0 to LAST_TIME. */
export const LAST_TIME = 30;
export const STATES = ["running", "idle", "fault"];
/** A series of no machine. */
export const SUN = "root.c.site.sun";
/**
 * Every device has this measurement, with a point at every time. So they all have the same last point, at which a
 * statement without a time range ends.
 */
export const TICK = "tick";

export interface Machines extends RandomData {
  /** Each has another last node, and so its own level 2. */
  readonly devices: readonly string[];
}

const TIMES = Array.from({ length: LAST_TIME + 1 }, (_, time) => BigInt(time));

/** Draws machines in two databases, which send at different times. Some lack a series, or the nested device `motor`. */
export function randomMachines(dice: Dice): Machines {
  const devices = Array.from(
    { length: 3 + dice.below(3) },
    (_, at) => `root.${at < 2 ? "a" : dice.pick(["a", "b"])}.m${at}`,
  );
  const sun = seriesOf(
    SUN,
    "DOUBLE",
    randomPoints(dice, TIMES, () => dice.below(10)),
  );
  const lackShare = dice.pick([0, 0.15, 0.3]);
  const series = devices.flatMap((device, at) => randomMachine(dice, device, at === 0 ? 0 : lackShare));
  return { devices: devices.sort(), series: [...series, sun], expired: [], zone: "UTC", unit: 1n };
}

function randomMachine(dice: Dice, device: string, lackShare: number): readonly RandomSeries[] {
  const density = dice.pick([0.5, 0.8, 1]);
  const times = TIMES.filter(() => dice.chance(density));
  let counter = dice.below(50);
  const nextReading = (): number => {
    counter = dice.chance(0.1) ? 0 : counter + dice.below(9);
    return counter;
  };
  // Sums of quarters are exact, so no comparison depends on rounding.
  const sensors: readonly (readonly [string, TypeName, () => Value])[] = [
    ["temp", "DOUBLE", () => dice.below(40) / 4],
    ["kw", dice.pick(["INT32", "DOUBLE"] as const), () => dice.below(10)],
    ["kwh", "DOUBLE", nextReading],
    ["state", "TEXT", () => dice.pick(STATES)],
    ["ready", "BOOLEAN", () => dice.chance(0.6)],
    ["motor.rpm", "DOUBLE", () => dice.below(10)],
  ];
  const series = sensors
    .filter(() => !dice.chance(lackShare))
    .map(([name, type, nextValue]) => seriesOf(`${device}.${name}`, type, randomPoints(dice, times, nextValue)));
  const ticks = TIMES.map((time) => ({ time, value: true }));
  const devices = new Set([device, ...series.map((one) => one.device)]);
  return [...series, ...Array.from(devices, (one) => seriesOf(`${one}.${TICK}`, "BOOLEAN", ticks))];
}

function randomPoints(dice: Dice, times: readonly bigint[], nextValue: () => Value): Point[] {
  const density = dice.pick([0.4, 0.8, 0.9, 1, 1]);
  return times.filter(() => dice.chance(density)).map((time) => ({ time, value: nextValue() }));
}

function seriesOf(path: string, type: TypeName, points: readonly Point[]): RandomSeries {
  const dot = path.lastIndexOf(".");
  return { device: path.slice(0, dot), measurement: path.slice(dot + 1), ...typedAs(SeriesType[type]), points };
}
