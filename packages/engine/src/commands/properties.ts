import { isNode, RingtideError, splitSeries } from "@ringtide/common";
import type { Alteration, BirthUnits, DeviceAlteration, Pairs, SeriesProperties } from "../api.ts";
import { fitsLimit, MAX_PROPERTY_BYTES, sizeOf, withInherited, withoutKeys } from "../schema/device-pairs.ts";

/** Throws PROPERTY_INVALID if the properties are too large. */
export function checkSize(path: string, properties: SeriesProperties): void {
  if (fitsLimit(properties)) return;
  const bytes = sizeOf(properties);
  throw invalid(path, `would have ${bytes} bytes of tags and attributes; the limit is ${MAX_PROPERTY_BYTES}`);
}

/** Throws PATH_INVALID unless the alias is a valid measurement name for the device. */
export function checkAlias(device: string, alias: string): void {
  if (!isNode(alias))
    throw new RingtideError("PATH_INVALID", `'${alias}' is not a valid alias: it must be a single path node`);
  splitSeries(`${device}.${alias}`);
}

function invalid(path: string, reason: string): RingtideError {
  return new RingtideError("PROPERTY_INVALID", `${path} ${reason}`, { details: { path } });
}

/** Keys in messages are truncated to this length, because the request table stores the messages. */
const MAX_SHOWN = 100;

export function shown(key: string): string {
  return `'${key.length > MAX_SHOWN ? `${key.slice(0, MAX_SHOWN).toWellFormed()}…` : key}'`;
}

/**
 * Returns the properties of the series at `path` after a change, or throws PROPERTY_INVALID.
 *
 * Do not reword the errors, or change how `invalid` and `shown` format them: the IoTDB port of other nodes, including
 * older releases, matches them (iotdb/src/apply-errors.ts).
 */
export function altered(
  path: string,
  old: SeriesProperties,
  alteration: Exclude<Alteration, DeviceAlteration | BirthUnits>,
): SeriesProperties {
  const [tags, attributes] = [new Map(old.tags), new Map(old.attributes)];
  const holderOf = (key: string) => {
    if (!tags.has(key) && !attributes.has(key)) throw invalid(path, `has no tag or attribute ${shown(key)}`);
    return tags.has(key) ? tags : attributes;
  };
  const add = (to: Map<string, string>, what: string, pairs: Pairs) => {
    for (const [key, value] of pairs) {
      if (to.has(key)) throw invalid(path, `has the ${what} ${shown(key)} already`);
      to.set(key, value);
    }
  };
  let { alias } = old;
  switch (alteration.kind) {
    case "rename": {
      const { from, to } = alteration;
      if (tags.has(to) || attributes.has(to)) throw invalid(path, `has a tag or attribute ${shown(to)} already`);
      const holder = holderOf(from);
      holder.set(to, holder.get(from) as string).delete(from);
      break;
    }
    case "set":
      for (const [key, value] of alteration.pairs) holderOf(key).set(key, value);
      break;
    case "drop":
      for (const key of alteration.keys) (tags.has(key) ? tags : attributes).delete(key);
      break;
    case "addTags":
      add(tags, "tag", alteration.pairs);
      break;
    case "addAttributes":
      add(attributes, "attribute", alteration.pairs);
      break;
    case "upsert":
      alias = alteration.alias ?? alias;
      for (const [key, value] of alteration.tags ?? []) tags.set(key, value);
      for (const [key, value] of alteration.attributes ?? []) attributes.set(key, value);
      break;
  }
  const properties = { alias, tags, attributes, settings: old.settings };
  checkSize(path, properties);
  return properties;
}

/** Returns the properties of a series after a change to its device. */
export function alteredByDevice(old: SeriesProperties, { pairs, dropped, mode }: DeviceAlteration): SeriesProperties {
  switch (mode) {
    case "replace":
      return withInherited(withoutKeys(old, [...dropped, ...pairs.keys()]), pairs);
    case "addMissing":
      return withInherited(old, new Map(pairs.entries().filter(([key]) => old.settings?.has(key) !== true)));
    case "deviceOnly":
      return { ...old, settings: new Map([...(old.settings ?? []), ...pairs]) };
  }
}
