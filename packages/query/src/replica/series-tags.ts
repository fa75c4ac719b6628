import { tagOfNode } from "@ringtide/common";
import type { Series } from "@ringtide/engine";
import { nodesOf } from "./device-paths.ts";

/*
 * The tags of a series are those that it stores, and the nodes `key:value` of its device's path. A stored tag hides one
 * in the path, and a later node hides an earlier one.
 */

/** A series, or with `tags` undefined a device. */
export type Tagged = Pick<Series, "device" | "tags">;

/** Keys that are spelled the same in a path, and cannot be mistaken for part of another node. */
const PLAIN_KEY = /^[^.:%]+$/;

/** The value of one tag. It does not split the path unless that has quotes, so it suits a walk over a fleet. */
export function tagOf({ device, tags }: Tagged, key: string): string | undefined {
  const stored = tags?.get(key);
  if (stored !== undefined || !device.includes(":")) return stored;
  if (device.includes('"') || !PLAIN_KEY.test(key)) return tagsOf({ device }).get(key);
  const at = device.lastIndexOf(`.${key}:`);
  if (at < 0) return undefined;
  const start = at + key.length + 2;
  const end = device.indexOf(".", start);
  return device.slice(start, end < 0 ? device.length : end);
}

export function tagsOf({ device, tags }: Tagged): ReadonlyMap<string, string> {
  const all = new Map<string, string>();
  for (const node of nodesOf(device)) {
    const tag = tagOfNode(node);
    if (tag !== undefined) all.set(tag[0], tag[1]);
  }
  for (const [key, value] of tags ?? []) all.set(key, value);
  return all;
}

/** Identifies the series that have the same values for these keys: a JSON array, with null for a missing tag. */
export function tagSetOf(tagged: Tagged, keys: readonly string[]): string {
  return JSON.stringify(keys.map((key) => tagOf(tagged, key) ?? null));
}

/** One representative for each set of stored tags among the series of a device. Most devices have only one. */
export function differentlyTagged(series: readonly Series[]): readonly Series[] {
  if (series.every(({ tags }) => tags === series[0]?.tags)) return series.slice(0, 1);
  return Array.from(new Map(series.map((one) => [one.tags, one])).values());
}
