import type { Precision } from "@ringtide/common";
import { DataType, ERA_SPAN, type Point, type Value } from "@ringtide/tsfile";
import type { Dice } from "../dice.ts";

/* Generates machines whose sensors send at different times, and the history of writes and deletions that stores them. */

export const PLANT = "root.plant";
export const STATES = ["running", "idle", "fault"];
export const ROLLOVER = 100;
/** The points lie within this many units after the plant's origin. */
export const SPAN_UNITS = 100;
export const TICKS_PER_SECOND: Readonly<Record<Precision, bigint>> = { ms: 1000n, us: 1_000_000n, ns: 1_000_000_000n };

export interface PlantSeries {
  readonly device: string;
  readonly measurement: string;
  readonly type: DataType;
  readonly points: readonly Point[];
}

export interface Machine {
  readonly device: string;
  /** The value of the tag `line`, which is level 2 of the path. */
  readonly line: string;
  /** The points that are neither deleted nor expired, by measurement and in time order. */
  readonly points: ReadonlyMap<string, readonly Point[]>;
}

export type PlantEvent =
  | { readonly kind: "write"; readonly series: PlantSeries }
  | { readonly kind: "delete"; readonly series: PlantSeries; readonly from: bigint; readonly to: bigint }
  | { readonly kind: "flush" | "compact" };

export interface TimeScale {
  readonly precision: Precision;
  readonly zone: string;
  readonly origin: bigint;
  readonly unit: bigint;
  /** In a zone whose clocks change, the starts of the days around the points. */
  readonly midnights?: readonly bigint[];
}

export interface Plant extends TimeScale {
  readonly now: bigint;
  /** Earlier points have expired. */
  readonly expiredBefore: bigint | undefined;
  /** In path order. */
  readonly machines: readonly Machine[];
  readonly series: readonly PlantSeries[];
  readonly history: readonly PlantEvent[];
}

/** Hours around a day on which Berlin changes its offset from UTC. */
function aroundClockChange(day: string, hoursBefore: bigint, hoursAfter: bigint): TimeScale {
  const unit = 3_600_000n;
  const start = BigInt(Date.parse(day));
  const days = Array.from({ length: 21 }, (_, at) => BigInt(at - 10));
  const midnights = days.map((number) => start + (number * 24n - (number > 0n ? hoursAfter : hoursBefore)) * unit);
  return { precision: "ms", zone: "Europe/Berlin", origin: start - 40n * unit, unit, midnights };
}

export const SPRING = aroundClockChange("2024-03-31", 1n, 2n);

export const TIME_SCALES: readonly TimeScale[] = [
  { precision: "ms", zone: "UTC", origin: 100n, unit: 1n },
  { precision: "ms", zone: "UTC", origin: -500n, unit: 10n },
  { precision: "us", zone: "UTC", origin: ERA_SPAN - 50n, unit: 1n },
  { precision: "ns", zone: "UTC", origin: 380n * ERA_SPAN - 50_000_000_000n, unit: 1_000_000_000n },
  // Values hold across several eras.
  { precision: "ns", zone: "UTC", origin: -6n * ERA_SPAN, unit: ERA_SPAN / 8n },
  SPRING,
  aroundClockChange("2024-10-27", 2n, 1n),
];

/** Usually a whole unit, so that points, window boundaries and maximum ages often coincide. */
export function randomTime(dice: Dice, { origin, unit }: TimeScale, fromUnits = 0, toUnits = SPAN_UNITS): bigint {
  return origin + BigInt(fromUnits + dice.below(toUnits - fromUnits)) * unit + dice.pick([0n, 0n, 0n, 0n, 1n, -1n]);
}

export function sortedTimes(times: Iterable<bigint>): bigint[] {
  return [...new Set(times)].sort((a, b) => (a < b ? -1 : 1));
}

function randomTimes(dice: Dice, scale: TimeScale): bigint[] {
  const start = dice.pick([0, 0, 0, 40]);
  // From 512 rows on, a device has its own blocks.
  const isDense = scale.unit >= 10n && dice.chance(0.03);
  const times = isDense
    ? Array.from({ length: 1000 }, (_, at) => scale.origin + (BigInt(at) * scale.unit) / 10n)
    : Array.from({ length: dice.pick([0, 1, 3, 8, 8, 20, 20, 50]) }, () => randomTime(dice, scale, start));
  if (dice.chance(0.15)) times.push(randomTime(dice, scale, -150, -100));
  const gap = randomTime(dice, scale);
  return sortedTimes(times).filter((time) => time < gap || time > gap + 20n * scale.unit);
}

function randomPoints(dice: Dice, measurement: string, type: DataType, times: readonly bigint[]): Point[] {
  let counter = dice.below(ROLLOVER);
  const nextValue = (): Value => {
    if (type === DataType.TEXT) return dice.pick(STATES);
    if (type === DataType.BOOLEAN) return dice.chance(0.6);
    counter = dice.chance(0.1) ? dice.below(3) : (counter + dice.below(20)) % ROLLOVER;
    const whole = measurement === "kwh" ? counter : dice.below(24) - 4;
    if (type === DataType.INT64) return BigInt(whole);
    return type === DataType.INT32 ? whole : whole + dice.pick([0, 0, 0.25]);
  };
  return times.map((time) => ({ time, value: nextValue() }));
}

function randomSeries(dice: Dice, scale: TimeScale, devices: readonly string[]): PlantSeries[] {
  const numbers = dice.shuffled([DataType.DOUBLE, DataType.FLOAT, DataType.INT32, DataType.INT64]);
  const usedNumbers = numbers.slice(0, dice.pick([1, 1, 4]));
  return devices.flatMap((device, at) => {
    const sharedTimes = dice.chance(0.2) ? randomTimes(dice, scale) : undefined;
    const types = new Map<string, DataType>([
      ["state", DataType.TEXT],
      ["ready", DataType.BOOLEAN],
      ["power", dice.pick(usedNumbers)],
      ["kwh", dice.pick(usedNumbers)],
    ]);
    if (at === 0 || dice.chance(0.7)) types.set("temp", DataType.DOUBLE);
    return Array.from(types, ([measurement, type]) => {
      const points = randomPoints(dice, measurement, type, sharedTimes ?? randomTimes(dice, scale));
      return { device, measurement, type, points };
    });
  });
}

/** Writes the points in four periods, with late rows, overwrites and deletions. */
function randomHistory(dice: Dice, scale: TimeScale, all: readonly PlantSeries[]): PlantEvent[] {
  const periods: PlantEvent[][] = [[], [], [], []];
  const lateShare = dice.pick([0, 0.05, 0.5]);
  const periodOf = ({ time }: Point): number =>
    dice.chance(lateShare) ? dice.below(4) : Math.max(0, Number((time - scale.origin) / scale.unit / 26n));
  for (const series of all) {
    for (const [period, points] of Map.groupBy(series.points, periodOf))
      periods[period]?.push({ kind: "write", series: { ...series, points } });
    if (dice.chance(lateShare)) {
      const times = series.points.map(({ time }) => time).filter(() => dice.chance(0.3));
      const points = randomPoints(dice, series.measurement, series.type, times);
      dice.pick(periods).push({ kind: "write", series: { ...series, points } });
    }
    if (dice.chance(0.3)) {
      const from = randomTime(dice, scale, -10, 70);
      dice
        .pick(periods.slice(1))
        .push({ kind: "delete", series, from, to: from + BigInt(dice.below(30)) * scale.unit });
    }
  }
  for (const events of periods) if (dice.chance(0.7)) events.push({ kind: dice.chance(0.2) ? "compact" : "flush" });
  return periods.flat();
}

function replay(history: readonly PlantEvent[], { device, measurement }: PlantSeries): Point[] {
  const stored = new Map<bigint, Point>();
  for (const event of history) {
    if (!("series" in event) || event.series.device !== device || event.series.measurement !== measurement) continue;
    if (event.kind === "write") for (const point of event.series.points) stored.set(point.time, point);
    else for (const time of stored.keys()) if (time >= event.from && time <= event.to) stored.delete(time);
  }
  return sortedTimes(stored.keys()).map((time) => stored.get(time) as Point);
}

/** `realNow` is for nodes whose clock the test does not control. Nothing expires then. */
export function randomPlant(dice: Dice, scale: TimeScale, realNow?: bigint): Plant {
  const lines = Array.from({ length: 2 + dice.below(7) }, () => dice.pick(["a", "a", "b", "c"])).sort();
  const names = lines.map((line, at) => ({ line, device: `${PLANT}.line:${line}.m${at}` }));
  const devices = names.map(({ device }) => device);
  const series = randomSeries(dice, scale, devices);
  const history = randomHistory(dice, scale, series);
  const expiredBefore = realNow === undefined && dice.chance(0.3) ? randomTime(dice, scale, 0, 40) : undefined;
  const isLive = ({ time }: Point): boolean => expiredBefore === undefined || time >= expiredBefore;
  const machines = names.map(({ line, device }): Machine => {
    const own = series.filter((one) => one.device === device);
    return { line, device, points: new Map(own.map((one) => [one.measurement, replay(history, one).filter(isLive)])) };
  });
  return { ...scale, now: realNow ?? randomTime(dice, scale, 60, 130), expiredBefore, machines, series, history };
}
