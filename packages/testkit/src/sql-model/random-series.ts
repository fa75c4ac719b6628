import type { TypeName } from "@ringtide/sql";
import { type Point, SeriesType, seriesTypeOf, typedAs, typeName, type Value } from "@ringtide/tsfile";
import type { Dice } from "./dice.ts";
import { BLOBS, DATES, TEXTS } from "./random-expressions.ts";
import { type RandomSeries, withProperties } from "./random-properties.ts";

/** These devices span several storage groups and data groups. */
export const DEVICES = ["root.a.d1", "root.a.d2", "root.a.x.d3", "root.b.d1", "root.b.d2", "root.c.d1"];
export const STORAGE_GROUPS = ["root.a", "root.b", "root.c"];
export const MEASUREMENTS = {
  BOOLEAN: ["b1", "b2"],
  INT32: ["i1", "i2"],
  INT64: ["l1", "l2"],
  FLOAT: ["f1", "f2"],
  DOUBLE: ["d1", "d2"],
  TEXT: ["t1", "t2"],
  STRING: ["s1"],
  DATE: ["y1"],
  TIMESTAMP: ["m1"],
  BLOB: ["o1"],
} as const;

const TYPES = Object.keys(MEASUREMENTS) as TypeName[];

export interface RandomData {
  readonly series: readonly RandomSeries[];
  /** In these storage groups, points before `from` have expired. */
  readonly expired: readonly { readonly storageGroup: string; readonly from: bigint }[];
  readonly zone: string;
  /** Ticks between two points: one, or an hour for data around a daylight saving change. */
  readonly unit: bigint;
}

/** Rows of a device, with some of its columns. */
export interface Piece {
  readonly device: string;
  readonly columns: readonly { readonly name: string; readonly type: TypeName }[];
  readonly rows: readonly { readonly time: bigint; readonly cells: readonly (Value | null)[] }[];
}

/** Zones, and a time shortly before their clocks change: back, forward, with two midnights, without midnight. */
const CHANGES = [
  ["Europe/Berlin", "2024-10-24T01:00:00Z"],
  ["America/New_York", "2024-03-07T05:00:00Z"],
  ["America/Havana", "2024-10-31T04:00:00Z"],
  ["Africa/Cairo", "2024-04-23T22:00:00Z"],
] as const;

/**
 * Draws series with gaps; some are empty, some partly expired. Some devices are missing a measurement. If `present` is
 * given, the data sometimes begins at that time.
 */
export function randomData(dice: Dice, present?: bigint): RandomData {
  const span = dice.pick([8, 25, 25, 70]);
  const [zone, start] = dice.chance(0.2) ? dice.pick(CHANGES) : ["UTC", undefined];
  const unit = start === undefined ? 1n : 3_600_000n;
  // Sometimes around the edge of an era, where the base of batches changes.
  const early = dice.chance(0.2) ? 2n ** 52n - BigInt(span >> 1) : BigInt(dice.pick([0, -10]));
  const first = present !== undefined && dice.chance(0.3) ? present : early;
  const origin = start === undefined ? first : BigInt(Date.parse(start));
  const timeAt = (place: number) => origin + BigInt(place) * unit;
  const expired = ["root.a", "root.b"]
    .filter(() => dice.chance(0.2))
    .map((storageGroup) => ({ storageGroup, from: timeAt(dice.below(span)) }));
  const lacksSome = dice.chance(0.3);
  const series = DEVICES.flatMap((device) =>
    TYPES.flatMap((type) =>
      MEASUREMENTS[type]
        .filter(() => !lacksSome || dice.chance(0.8))
        .map((measurement): RandomSeries => {
          const density = dice.pick([0, 0.1, 0.5, 0.5, 0.9, 0.9, 1]);
          const times = Array.from({ length: span }, (_, at) => timeAt(at)).filter(() => dice.chance(density));
          const points = times.map((time) => ({ time, value: randomValue(dice, type) }));
          return { device, measurement, ...typedAs(SeriesType[type]), points };
        }),
    ),
  );
  return { series: dice.chance(0.75) ? withProperties(dice, series) : series, expired, zone, unit };
}

/** Returns the series without their expired points. */
export function living({ series, expired }: RandomData): readonly RandomSeries[] {
  return series.map((one) => {
    const from = expired.find(({ storageGroup }) => one.device.startsWith(`${storageGroup}.`))?.from;
    return from === undefined ? one : { ...one, points: one.points.filter(({ time }) => time >= from) };
  });
}

export function typeNameOf(series: RandomSeries): TypeName {
  return typeName(seriesTypeOf(series));
}

/** Returns the unexpired series once per name: under the measurement and under the alias. */
export function underAllNames(data: RandomData): readonly (RandomSeries & { readonly isAlias?: true })[] {
  return living(data).flatMap((one) =>
    one.alias === undefined ? [one] : [one, { ...one, measurement: one.alias, isAlias: true as const }],
  );
}

/** Yields variants of the data with fewer points. */
export function* smallerData(data: RandomData): Generator<RandomData> {
  if (data.expired.length > 0) yield { ...data, expired: [] };
  const times = [...new Set(data.series.flatMap(({ points }) => points.map(({ time }) => time)))];
  times.sort((a, b) => (a < b ? -1 : 1));
  const middle = times[times.length >> 1] ?? 0n;
  const tests: readonly ((point: Point) => boolean)[] = [
    ({ time }) => time < middle,
    ({ time }) => time >= middle,
    ...times.slice(0, 30).map((one) => (point: Point) => point.time !== one),
  ];
  for (const keeps of tests) {
    const series = data.series.map((one) => ({ ...one, points: one.points.filter(keeps) }));
    if (series.some(({ points }, at) => points.length < (data.series[at]?.points.length ?? 0)))
      yield { ...data, series };
  }
}

export function randomValue(dice: Dice, type: TypeName): Value {
  const small = dice.below(21) - 10;
  switch (type) {
    case "BOOLEAN":
      return dice.chance(0.5);
    case "INT32":
      return small;
    case "INT64":
      // A double cannot hold all of these.
      return dice.chance(0.1) ? dice.pick([2n ** 53n, 2n ** 60n]) + BigInt(dice.below(5)) : BigInt(small);
    case "FLOAT":
      return Math.fround(small / 10);
    case "DOUBLE":
      return small / 10;
    case "DATE":
      return dice.pick(DATES);
    case "TIMESTAMP":
      return dice.pick([0n, 1_700_000_000_000n, 2n ** 60n]) + BigInt(small);
    case "BLOB":
      return dice.pick(BLOBS);
    case "TEXT":
    case "STRING":
      return dice.chance(0.5) ? dice.pick(["a", "b", "7", "true"]) : dice.pick(TEXTS);
  }
}
