import { utf8Bytes } from "@ringtide/common";
import type { Pairs, SeriesProperties } from "../api.ts";

/*
 * The tags and attributes of a device, which its later series inherit. Each series of the device has a copy among its
 * settings, so snapshots, splits, backups, sync and the trash carry them like any other property.
 *
 * Users cannot write these keys, because their settings are stored in upper case. No log before cluster version 6 has
 * one, so such logs replay without inheritance.
 */

type PairKind = "tags" | "attributes";

/** These prefixes are stored. */
const PREFIXES = { tags: "device tag ", attributes: "device attribute " } as const satisfies Record<PairKind, string>;
const KINDS: readonly PairKind[] = ["tags", "attributes"];

/** Limits the UTF-8 size of a series' keys and values together. `apply` depends on it, so it must never change. */
export const MAX_PROPERTY_BYTES = 64 * 1024;

/** The device's pairs count separately, so that an inherited tag does not count twice. */
export function sizeOf({ tags, attributes, settings }: SeriesProperties, bytesOf = exactBytesOf): number {
  let ownBytes = 0;
  let deviceBytes = 0;
  for (const pairs of [tags, attributes]) for (const [key, value] of pairs ?? []) ownBytes += bytesOf(key, value);
  for (const [setting, value] of settings ?? []) {
    if (isDeviceKey(setting)) deviceBytes += bytesOf(parseKey(setting).key, value);
    else ownBytes += bytesOf(setting, value);
  }
  return Math.max(ownBytes, deviceBytes);
}

/** Encodes the texts only if they are long enough to exceed the limit. */
export function fitsLimit(properties: SeriesProperties): boolean {
  return sizeOf(properties, maxBytesOf) <= MAX_PROPERTY_BYTES || sizeOf(properties) <= MAX_PROPERTY_BYTES;
}

/** Says why a series cannot get the pairs of its device, if so. */
export function inheritanceProblem(series: SeriesProperties, pairs: Pairs | undefined): string | undefined {
  if (pairs === undefined || fitsLimit(withInherited(series, pairs))) return undefined;
  return `does not get the tags and attributes of its device, because they exceed ${MAX_PROPERTY_BYTES} bytes together with its own: drop some, and repeat ALTER DEVICE`;
}

/** A UTF-16 unit takes at most three bytes in UTF-8. */
function maxBytesOf(key: string, value: string): number {
  return 3 * (key.length + value.length);
}

function exactBytesOf(key: string, value: string): number {
  return utf8Bytes(key).length + utf8Bytes(value).length;
}

/** Returns the key of the setting that stores a tag or an attribute of a device. */
export function deviceKey(kind: PairKind, key: string): string {
  return PREFIXES[kind] + key;
}

export function isDeviceKey(setting: string): boolean {
  return setting.startsWith(PREFIXES.tags) || setting.startsWith(PREFIXES.attributes);
}

function parseKey(setting: string): { readonly kind: PairKind; readonly key: string } {
  const kind = setting.startsWith(PREFIXES.tags) ? "tags" : "attributes";
  return { kind, key: setting.slice(PREFIXES[kind].length) };
}

export function hasDevicePairs(properties: SeriesProperties | undefined): boolean {
  return properties?.settings?.keys().some(isDeviceKey) === true;
}

/** Returns the device's pairs as this series has them, by `deviceKey`. */
export function devicePairsOf({ settings }: SeriesProperties): Pairs {
  return new Map(settings?.entries().filter(([setting]) => isDeviceKey(setting)));
}

/** Returns the tags and attributes that a series created now would get from `pairs`. */
export function inheritedFrom(pairs: Pairs): SeriesProperties {
  return withInherited({}, pairs);
}

/** The inverse of `inheritedFrom`. */
export function toDevicePairs(properties: SeriesProperties): Pairs {
  const pairs = new Map<string, string>();
  for (const kind of KINDS) for (const [key, value] of properties[kind] ?? []) pairs.set(deviceKey(kind, key), value);
  return pairs;
}

function copyOf({ tags, attributes, settings }: SeriesProperties): Record<PairKind | "settings", Map<string, string>> {
  return { tags: new Map(tags), attributes: new Map(attributes), settings: new Map(settings) };
}

/**
 * Returns a series as it joins a device. Its own values win. A value that it has inherited before, in a sync source or
 * before it was deleted, follows the device.
 */
export function withInherited<T extends SeriesProperties>(series: T, pairs: Pairs): T {
  if (pairs.size === 0) return series;
  const copy = copyOf(series);
  for (const [setting, value] of pairs) {
    const { kind, key } = parseKey(setting);
    if (copy[kind].get(key) === copy.settings.get(setting)) copy[kind].set(key, value);
    copy.settings.set(setting, value);
  }
  return { ...series, ...copy };
}

/** Removes what a series has inherited, except for the keys of `kept`. */
export function withoutInherited<T extends SeriesProperties>(series: T, kept?: Pairs): T {
  if (!hasDevicePairs(series)) return series;
  const copy = copyOf(series);
  for (const [setting, value] of devicePairsOf(series)) {
    if (kept?.has(setting)) continue;
    const { kind, key } = parseKey(setting);
    if (copy[kind].get(key) === value) copy[kind].delete(key);
    copy.settings.delete(setting);
  }
  return { ...series, ...copy };
}

/** Removes these pairs of the device, and the series' tags and attributes with the same keys. */
export function withoutKeys(series: SeriesProperties, settings: Iterable<string>): SeriesProperties {
  const copy = copyOf(series);
  for (const setting of settings) {
    const { kind, key } = parseKey(setting);
    copy[kind].delete(key);
    copy.settings.delete(setting);
  }
  return { ...series, ...copy };
}

/** Turns inherited values into the series' own, for a destination that does not take the device's pairs. */
export function withoutDevicePairs<T extends SeriesProperties>(series: T): T {
  if (!hasDevicePairs(series)) return series;
  const settings = new Map(series.settings?.entries().filter(([setting]) => !isDeviceKey(setting)));
  return { ...series, settings: settings.size === 0 ? undefined : settings };
}
