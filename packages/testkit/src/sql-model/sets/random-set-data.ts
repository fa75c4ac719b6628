import { tagNode } from "@ringtide/common";
import type { TypeName } from "@ringtide/sql";
import { type Point, SeriesType, typedAs, type Value } from "@ringtide/tsfile";
import type { Dice } from "../dice.ts";
import { type RandomSeries, TAG_KEYS, TAG_VALUES } from "../random-properties.ts";
import { type RandomData, randomValue } from "../random-series.ts";
import type { Subject } from "../subject.ts";

/** In some data, most devices have this alias for `d1`. */
const ALIAS = "dx";

/** The measurements that expressions can use, by their type in a query over all devices. */
export const SET_MEASUREMENTS: Subject["measurements"] = {
  BOOLEAN: ["b1"],
  INT32: ["i1"],
  INT64: ["l1", "w1"],
  FLOAT: ["f1"],
  DOUBLE: ["d1", "n1", "r1", ALIAS],
  TEXT: ["t1"],
  STRING: ["s1"],
  DATE: ["y1"],
  TIMESTAMP: ["m1"],
  BLOB: ["o1"],
};

/** The measurements whose type differs between devices. */
const MIXED: Readonly<Record<string, readonly TypeName[]>> = {
  w1: ["INT32", "INT64"],
  r1: ["FLOAT", "DOUBLE"],
  n1: ["INT32", "INT64", "FLOAT", "DOUBLE"],
};
/** A measurement that is a number on some devices and a string or a boolean on others. Only some data has it. */
export const CONFLICTING = "x1";

const COLUMNS = Object.entries(SET_MEASUREMENTS).flatMap(([type, names]) =>
  names.filter((name) => name !== ALIAS).map((name) => [name, MIXED[name] ?? [type as TypeName]] as const),
);

/** Includes prefixes of each other, the separator of tag sets, and characters that need quotes in a path. */
const ODD_VALUES = ["", "c m", "c:m", "c.m", "c-", "10", "\u{ff21}", "%3A", "null"];
const STORED_ONLY = ["c\u0001", "c\0", "c\0m", "\u00011"];

/** Zones, and a time some hours before their clocks change. The last has no changes, but an offset of 5:45. */
const ZONES = [
  ["Europe/Berlin", "2024-10-26T15:00:00Z"],
  ["America/New_York", "2024-03-09T20:00:00Z"],
  ["America/Havana", "2024-11-02T20:00:00Z"],
  ["Africa/Cairo", "2024-04-25T12:00:00Z"],
  ["Asia/Kathmandu", "2024-01-31T10:00:00Z"],
] as const;
const ERA = 2n ** 52n;

/**
 * How the rows of the devices relate. With `staggered`, no two devices share a time. With `identical`, devices that share
 * a time have the same values, so that a result does not depend on which of the rows comes first.
 */
type Timing = "staggered" | "shared" | "identical";

/** Draws devices with tags in their paths and stored tags. They differ in their measurements and in the types of those. */
export function randomSetData(dice: Dice): RandomData {
  const timing = dice.pick<Timing>(["staggered", "staggered", "shared", "shared", "identical", "identical"]);
  const devices = randomDevices(dice, dice.pick([2, 5, 9, 9, 30]));
  const span = timing === "staggered" ? 60 : Math.min(30, Math.ceil(200 / devices.length));
  const { times, ...clock } = randomTimes(dice, span);
  const senders = times.map(() => dice.pick(devices));
  const columns = dice.chance(0.1) ? [...COLUMNS, [CONFLICTING, ["INT32", "TEXT", "BOOLEAN"]] as const] : COLUMNS;
  const cellOf = randomCells(dice, timing);
  const aliasShare = dice.pick([0, 0, 0.8]);
  const lackShare = dice.pick([0, 0.1, 0.4]);
  const series = devices.flatMap((device) => {
    const density = dice.pick([0, 0.2, 0.7, 0.7, 1, 1, 1]);
    const own = times.filter((_, at) => (timing === "staggered" ? senders[at] === device : dice.chance(density)));
    return columns
      .filter(() => !dice.chance(lackShare))
      .map(([measurement, types]): RandomSeries => {
        const type = dice.pick(types);
        const points = own.flatMap((time): Point[] => {
          const value = cellOf(measurement, type, time);
          return value === undefined ? [] : [{ time, value }];
        });
        const alias = measurement === "d1" && dice.chance(aliasShare) ? ALIAS : undefined;
        return { ...device, measurement, alias, ...typedAs(SeriesType[type]), points };
      });
  });
  const expired = ["root.a", "root.b"]
    .filter((group) => series.some(({ device }) => device.startsWith(group)) && dice.chance(0.15))
    .map((storageGroup) => ({ storageGroup, from: dice.pick(times) }));
  const retagged = (one: RandomSeries) =>
    dice.chance(0.2) ? { ...one, tags: new Map([...(one.tags ?? []), ["unit", dice.pick(TAG_VALUES)]]) } : one;
  return { series: dice.chance(0.2) ? series.map(retagged) : series, expired, ...clock };
}

function randomTimes(dice: Dice, span: number): Pick<RandomData, "zone" | "unit"> & { readonly times: bigint[] } {
  const from = (origin: bigint, unit: bigint) => Array.from({ length: span }, (_, at) => origin + BigInt(at) * unit);
  if (dice.chance(0.25)) {
    const [zone, start] = dice.pick(ZONES);
    return { zone, unit: 3_600_000n, times: from(BigInt(Date.parse(start)), 3_600_000n) };
  }
  // In the tests of the query package, now() is 1000.
  const middle = dice.pick([0n, 995n, 995n, ERA, 1_700_000_000_000n]);
  const times = from(middle - BigInt(span >> 1), 1n);
  return { zone: "UTC", unit: 1n, times: dice.chance(0.15) ? [-ERA - 5n, ...times, 3n * ERA + 1n] : times };
}

function randomCells(dice: Dice, timing: Timing): (name: string, type: TypeName, time: bigint) => Value | undefined {
  const known = new Map<string, Value | undefined>();
  const [nullShare, nanShare] = [dice.pick([0, 0.2, 0.6]), dice.pick([0, 0, 0.05])];
  return (name, type, time) => {
    const key = `${name} ${type} ${time}`;
    if (timing === "identical" && known.has(key)) return known.get(key);
    const isNan = (type === "DOUBLE" || type === "FLOAT") && dice.chance(nanShare);
    known.set(key, dice.chance(nullShare) ? undefined : isNan ? Number.NaN : randomValue(dice, type));
    return known.get(key);
  };
}

/** Some devices are nested in others, and some have a key twice in their path, or both in their path and stored. */
function randomDevices(dice: Dice, count: number): Pick<RandomSeries, "device" | "tags" | "isAligned">[] {
  const values = [...dice.shuffled(TAG_VALUES).slice(0, 2), ...dice.shuffled(ODD_VALUES).slice(0, dice.below(3))];
  const stored = [...values, "c", ...dice.shuffled(STORED_ONLY).slice(0, dice.below(3))];
  const storedShare = dice.pick([0, 0.2, 0.6]);
  const paths = new Set<string>();
  while (paths.size < count) {
    const nodes = Array.from({ length: dice.below(4) }, () => tagNode(randomKey(dice), dice.pick(values)));
    const last = dice.chance(0.4) ? [`e${dice.below(count)}`] : [];
    paths.add([dice.pick(["root.a.cpu", "root.a.cpu", "root.b.cpu", "root.c.mem"]), ...nodes, ...last].join("."));
  }
  return Array.from(paths, (device) => {
    const pairs = TAG_KEYS.filter(() => dice.chance(storedShare)).map((key) => [key, dice.pick(stored)] as const);
    return { device, tags: pairs.length === 0 ? undefined : new Map(pairs), isAligned: dice.chance(0.5) };
  });
}

/** Prefers two of the keys, so that most devices have them. */
export function randomKey(dice: Dice): string {
  return dice.pick(dice.chance(0.7) ? TAG_KEYS.slice(0, 2) : TAG_KEYS);
}
