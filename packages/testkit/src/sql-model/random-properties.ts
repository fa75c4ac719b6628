import type { Point, Typed } from "@ringtide/tsfile";
import type { Dice } from "./dice.ts";

export interface RandomSeries extends Typed {
  readonly device: string;
  readonly measurement: string;
  readonly alias?: string | undefined;
  readonly tags?: ReadonlyMap<string, string> | undefined;
  readonly attributes?: ReadonlyMap<string, string> | undefined;
  readonly template?: string | undefined;
  /** Whether the device is aligned. All series of a device have the same value. */
  readonly isAligned?: boolean;
  /** In order of time. */
  readonly points: readonly Point[];
}

/** Includes keys that are special to JavaScript, to JSON and to the grammar. */
export const TAG_KEYS = ["unit", "hall 2", "__proto__", "10", "9", "time"];
export const TAG_VALUES = ["C", "c", "cm", "7", `a "b", 'c'.\\`, "泵\u{1f30a}"];
/** Maps each template to the path that it is set on. */
export const TEMPLATES = { t1: "root.b", t2: "root.a.x", t3: "root.c.d1" } as const;

/** The alias that one series of each type gets: `bx` for `b1` or `b2`. */
export function aliasOf(measurement: string): string {
  return `${measurement.slice(0, -1)}x`;
}

/** Adds aliases, tags and attributes to the series. Makes some devices aligned, and gives some a template. */
export function withProperties(dice: Dice, series: readonly RandomSeries[]): readonly RandomSeries[] {
  const devices = Map.groupBy(series, ({ device }) => device);
  const described = [...devices.values()].flatMap((ofDevice) => ofOneDevice(dice, ofDevice));
  return Object.entries(TEMPLATES)
    .filter(() => dice.chance(0.4))
    .reduce((all, [name, path]) => withTemplate(dice, all, name, path), described);
}

/** Gives one series of each type the alias. Sometimes an extra series gets that as its name instead. */
function ofOneDevice(dice: Dice, series: readonly RandomSeries[]): RandomSeries[] {
  const isAligned = dice.chance(0.5);
  const ofTypes = Map.groupBy(series, ({ measurement }) => aliasOf(measurement));
  return [...ofTypes].flatMap(([alias, some]) => {
    const chosen = dice.chance(0.95) ? dice.pick(some) : undefined;
    const named = chosen !== undefined && dice.chance(0.15) ? [{ ...chosen, measurement: alias }] : [];
    return [...some, ...named].map((one) => ({
      ...one,
      alias: one === chosen && named.length === 0 ? alias : undefined,
      tags: randomPairs(dice, TAG_KEYS),
      attributes: randomPairs(dice, ["maker"]),
      isAligned,
    }));
  });
}

function randomPairs(dice: Dice, keys: readonly string[]): ReadonlyMap<string, string> | undefined {
  const pairs = keys.filter(() => dice.chance(0.4)).map((key) => [key, dice.pick(TAG_VALUES)] as const);
  return pairs.length === 0 ? undefined : new Map(pairs);
}

/** Puts some of the measurements that all devices at and below the path share into a template. */
function withTemplate(dice: Dice, all: readonly RandomSeries[], template: string, path: string): RandomSeries[] {
  const isBelow = ({ device }: RandomSeries) => `${device}.`.startsWith(`${path}.`);
  const below = all.filter(isBelow);
  const devices = new Set(below.map(({ device }) => device)).size;
  const shared = [...Map.groupBy(below, ({ measurement }) => measurement)]
    .filter(([, same]) => same.length === devices && dice.chance(0.4))
    .map(([measurement]) => measurement);
  const isAligned = dice.chance(0.5);
  return all.map((one) => {
    if (!isBelow(one)) return one;
    return { ...one, isAligned, template: shared.includes(one.measurement) ? template : undefined };
  });
}
