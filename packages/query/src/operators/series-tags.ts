import { endOfNode, nameOfNode, nodesOf, siteOf, tagOfNode, tagsInPath, withoutSite } from "@ringtide/common";
import type { SchemaView, Series } from "@ringtide/engine";
import { DEVICE_TAG, LEVEL_TAG, PATH_TAG } from "@ringtide/sql";
import { levelOfDevice } from "./aggregate-columns.ts";

/*
 * The tags of a series are those that it stores, and the nodes `key:value` of its device's path. A stored tag hides one
 * in the path, and a later node hides an earlier one. But nothing hides the tag of a site, so that no site can pose as
 * another.
 */

/** A series, or with `tags` undefined a device. */
export type Tagged = Pick<Series, "device" | "tags">;

/** Keys that are spelled the same in a path. */
const PLAIN_KEY = /^[^:%"\\\n]+$/;
const QUOTE = 34;
const DOT = 46;
const COLON = 58;

/** The value of one tag. It does not split the path, so it suits a walk over a fleet. */
export function tagOf(tagged: Tagged, key: string): string | undefined {
  const { device, tags } = tagged;
  if (key === PATH_TAG) return device;
  if (key.startsWith(LEVEL_TAG)) return levelOfDevice(device, key.slice(LEVEL_TAG.length).split(",").map(Number));
  if (key === DEVICE_TAG) return tagOf(tagged, "device") ?? pathInTree(withoutSite(device));
  const site = key.endsWith("site") ? siteOf(device) : undefined;
  if (site?.key === key) return site.value;
  const stored = tags?.get(key);
  if (stored !== undefined || !device.includes(":")) return stored;
  if (!PLAIN_KEY.test(key)) return tagsInPath(device).get(key);
  let value: string | undefined;
  for (let at = device.indexOf(key); at >= 0; at = device.indexOf(key, at + 1)) {
    const colon = at + key.length;
    const start = device.charCodeAt(at - 1) === QUOTE ? at - 1 : at;
    if (device.charCodeAt(colon) !== COLON || !beginsNode(device, start)) continue;
    const end = endOfNode(device, start);
    if (colon > end) continue;
    value = start < at ? nameOfNode(device.slice(start, end)).slice(key.length + 1) : device.slice(colon + 1, end);
  }
  return value;
}

/** A dot ends a node unless it is in quotes. Quotes within a name are doubled, so an even number must precede it. */
function beginsNode(path: string, start: number): boolean {
  if (path.charCodeAt(start - 1) !== DOT) return false;
  let quotes = 0;
  for (let at = path.indexOf('"'); at >= 0 && at < start; at = path.indexOf('"', at + 1)) quotes++;
  return quotes % 2 === 0;
}

/** Returns the path, unless it is a database and a measurement followed only by tags, as line protocol writes it. */
function pathInTree(device: string): string | undefined {
  const nodes = nodesOf(device);
  const isInTree = nodes.length < 3 || nodes.some((node, at) => at >= 3 && tagOfNode(node) === undefined);
  return isInTree ? device : undefined;
}

/** The value that a series stores for a key of `tagOf`. */
export function storedTagOf({ tags }: Pick<Series, "tags">, key: string): string | undefined {
  return tags?.get(key === DEVICE_TAG ? "device" : key);
}

export function tagsOf({ device, tags }: Tagged): Map<string, string> {
  const all = tagsInPath(device);
  const site = siteOf(device);
  for (const [key, value] of tags ?? []) if (key !== site?.key) all.set(key, value);
  return all;
}

/** Identifies the series that have the same values for these keys: a JSON array, with null for a missing tag. */
export function tagGroupOf(tagged: Tagged, keys: readonly string[]): string {
  return JSON.stringify(keys.map((key) => tagOf(tagged, key) ?? null));
}

/** One representative for each set of stored tags among the series of a device. Most devices have only one. */
export function differentlyTagged(series: readonly Series[]): readonly Series[] {
  if (series.every(({ tags }) => tags === series[0]?.tags)) return series.slice(0, 1);
  return Array.from(new Map(series.map((one) => [one.tags, one])).values());
}

/** Like `differentlyTagged` for a device that exists. Over a fleet, looking up the series would take most of the time. */
export function taggedIn(schema: Pick<SchemaView, "hasStoredTags" | "ofDevice">, device: string): readonly Tagged[] {
  return schema.hasStoredTags ? differentlyTagged(schema.ofDevice(device)) : [{ device }];
}
