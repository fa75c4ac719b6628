import { assert } from "@ringtide/common";
import type { Pairs, SchemaView, SeriesItem, SeriesProperties } from "../api.ts";
import type { ReplicaState } from "../memory/state.ts";
import { Creations, type NamingRules } from "../schema/creations.ts";
import {
  fitsLimit,
  hasDevicePairs,
  inheritanceProblem,
  isDeviceKey,
  MAX_PROPERTY_BYTES,
} from "../schema/device-pairs.ts";
import { areSame } from "./apply-schema.ts";
import { shown } from "./properties.ts";

/*
 * Merges the series properties that a sync source sends with this cluster's, key by key. A key that the source has not
 * changed keeps its local value. A change takes effect unless this cluster has set its own value for the key: that is a
 * conflict, and the local value wins.
 */

type Names = Pick<SchemaView, "find" | "findByAlias" | "factsOf">;
type Value = string | undefined;

const KINDS = { tags: "tag", attributes: "attribute", settings: "setting" } as const;

/** Creates the series that are missing, and merges the properties of all. Returns the number of new series. */
export function mergeSeries(
  state: ReplicaState,
  items: readonly SeriesItem[],
  { pathsNest, inherits, isTracked }: NamingRules & { readonly isTracked: boolean },
): number {
  const { schema } = state;
  // A new series inherits only in its turn below, because earlier items may change the tags of its device.
  const creations = new Creations(schema, { pathsNest, takesAliases: true, inherits: false });
  const whole = items.map((item) => {
    if (creations.typeOf(item.device, nameOf(item)) !== undefined) return item;
    creations.plan(item.device, nameOf(item), { ...item, alias: undefined, template: undefined });
    return asNew(item);
  });
  const created = state.create(creations);
  for (const item of whole) {
    const device = schema.device(item.device);
    const series = device?.find(nameOf(item));
    assert(device !== undefined && series !== undefined, `series ${item.path} of an import exists`);
    const own = merged(schema, item, []);
    const properties = inherits === false || hasDevicePairs(item.change?.before) ? own : device.passOn(own);
    const holder = properties.alias === undefined ? undefined : device.findByAlias(properties.alias);
    if (holder !== undefined && holder.id !== series.id)
      state.changeSeries(device, holder, { ...holder, alias: undefined }, isTracked);
    // Unaligned is the default rather than a setting, so it never overrides the local flag.
    const aligns = item.isAligned === true && !device.isAligned;
    if (aligns) device.isAligned = true;
    if (aligns || !areSame(series, properties)) state.changeSeries(device, series, properties, isTracked);
  }
  return created;
}

/** Describes the conflicts that `mergeSeries` would find in an item, for the source cluster's operator. */
export function conflictsOf(schema: Names, item: SeriesItem): readonly string[] {
  const conflicts: string[] = [];
  const namesake = schema.findByAlias(item.device, nameOf(item));
  if (namesake !== undefined && item.change?.isNameFreed !== true)
    conflicts.push(`its name was the alias of ${namesake.measurement} in the target cluster; that alias is removed`);
  const whole = schema.find(item.device, nameOf(item)) === undefined ? asNew(item) : item;
  const own = merged(schema, whole, conflicts);
  const inherited = hasDevicePairs(whole.change?.before) ? undefined : schema.factsOf(item.device)?.pairs;
  const problem = inheritanceProblem(own, inherited);
  if (problem !== undefined) conflicts.push(`in the target cluster, it ${problem}`);
  return conflicts;
}

function nameOf({ measurements }: SeriesItem): string {
  return measurements[0] ?? "";
}

/** A series that is missing here needs all properties, not only those that have changed. */
function asNew(item: SeriesItem): SeriesItem {
  return { ...item, change: { ...item.change, before: {} } };
}

function merged(schema: Names, item: SeriesItem, conflicts: string[]): SeriesProperties {
  const own: SeriesProperties = schema.find(item.device, nameOf(item)) ?? {};
  const before = item.change?.before;
  const choose = (what: string | undefined, here: Value, old: Value, sent: Value): Value => {
    if (sent === old || sent === here) return here;
    if (here === old || here === undefined) return sent;
    const atEdge = sent === undefined ? "removed it" : `set ${shown(sent)}`;
    // Without the earlier value, every change at the source would look like a conflict and never take effect.
    const outcome =
      before === undefined
        ? `was ${shown(here)} in the target cluster and is replaced:`
        : `stays ${shown(here)} in the target cluster, but`;
    if (what !== undefined) conflicts.push(`${what} ${outcome} the source cluster has ${atEdge}`);
    return before === undefined ? sent : here;
  };
  const pairsOf = (kind: keyof typeof KINDS): Pairs => {
    const [old, sent, pairs] = [before?.[kind], item[kind], new Map(own[kind])];
    for (const key of new Set([...(sent?.keys() ?? []), ...(old?.keys() ?? [])])) {
      // The conflict over a tag of the device is reported once, as that over the series' tag.
      const what = kind === "settings" && isDeviceKey(key) ? undefined : `${KINDS[kind]} ${shown(key).slice(1, -1)}`;
      const value = choose(what, pairs.get(key), old?.get(key), sent?.get(key));
      if (value === undefined) pairs.delete(key);
      else pairs.set(key, value);
    }
    return pairs;
  };
  const wanted = choose("alias", own.alias, before?.alias, item.alias);
  const alias =
    wanted === undefined || wanted === own.alias || isFree(schema, item, wanted, conflicts) ? wanted : own.alias;
  const properties = { alias, tags: pairsOf("tags"), attributes: pairsOf("attributes"), settings: pairsOf("settings") };
  if (fitsLimit(properties)) return properties;
  conflicts.push(
    `tags and attributes are not changed: those of both clusters exceed ${MAX_PROPERTY_BYTES} bytes together`,
  );
  return { alias, tags: own.tags, attributes: own.attributes, settings: own.settings };
}

function isFree(schema: Names, { device, change }: SeriesItem, alias: string, conflicts: string[]): boolean {
  const named = schema.find(device, alias);
  const holder = named ?? schema.findByAlias(device, alias);
  if (holder === undefined || (named === undefined && change?.isAliasFreed === true)) return true;
  const takes = named === undefined && change?.before === undefined;
  conflicts.push(
    takes
      ? `alias ${shown(alias)} is moved from ${holder.measurement} to this series in the target cluster`
      : `alias ${shown(alias)} is not set: in the target cluster it names the series ${holder.measurement}`,
  );
  return takes;
}
