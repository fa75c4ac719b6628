/* A unit is a device or tag set whose results depend on no other. A repair recomputes only the units that have changed. */

import { hasWildcard, splitPath, tagNode, tagOfNode } from "@ringtide/common";
import { type DialectRules, findTagSets, tagSetOf, valuesOfSet } from "@ringtide/query";
import {
  expressionsOf,
  filledNodes,
  hasKeyedTargets,
  hasPlaceholder,
  levelsOf,
  nodesOfTarget,
  PATH_TAG,
  SAME,
  type SelectIntoStatement,
  type SelectStatement,
  seriesIn,
  setIntoOf,
  withoutLastTags,
} from "@ringtide/sql";
import { fleetItemOf } from "../into/fleet-query.ts";
import type { Pattern } from "../into/paths.ts";
import { withTags } from "../into/set-targets.ts";
import { callsIn, readsOtherDevices, TAKING_NULL } from "./dependences.ts";
import { PATTERN_RULES, type Read, selectOf } from "./source-reads.ts";

/** What a query's results can be divided by: the device, or some tag keys. Undefined if they cannot be. */
export type Division = "device" | readonly string[] | undefined;

export interface Unit {
  readonly devices: readonly string[];
  /** The values of the division's keys, with the empty text for a missing tag. */
  readonly values: readonly string[];
}

export function divisionOf(statement: SelectIntoStatement, rules: DialectRules): Division {
  const { select, into } = statement;
  const levels = levelsOf(select);
  const expressions = levels.flatMap(expressionsOf);
  if (readsOtherDevices(expressions)) return undefined;
  // Among fewer devices, such a column may lack its first series, or a wildcard may give the targets other columns.
  const hasFallback = expressions
    .flatMap(callsIn)
    .some((call) => TAKING_NULL.has(call.function) && new Set(seriesIn(call).map(({ text }) => text)).size > 1);
  const names = into.form === "devices" ? into.devices.flatMap(({ measurements }) => measurements) : [];
  const mapsByPosition = names.length > 1 || (select.alignByDevice && !names.every(hasPlaceholder));
  const hasWildcards = expressions.flatMap(seriesIn).some(({ text }) => hasWildcard(text));
  if (hasFallback || (hasWildcards && mapsByPosition)) return undefined;
  if (!hasKeyedTargets(select)) return fleetItemOf(statement, rules) && "device";
  if (levels.every(({ alignByDevice }) => alignByDevice))
    return setIntoOf(statement).device.some(hasPlaceholder) ? "device" : undefined;
  if (levels.some(({ pathKeys }) => pathKeys !== undefined)) return undefined;
  const keys = tagKeysOf(select);
  const isShared = levels.every((level) => keys.every((key) => tagKeysOf(level).includes(key)));
  return keys.length > 0 && isShared ? keys : undefined;
}

export function tagKeysOf({ alignByTags, groupByTags }: SelectStatement): readonly string[] {
  return alignByTags?.keys ?? groupByTags ?? [];
}

/** Lists the units that have one of the `changed` devices, or else all. It reads only the schema. */
export async function listUnits(
  read: Read,
  reads: readonly Pattern[],
  division: NonNullable<Division>,
  changed: ReadonlyMap<string, unknown> | undefined,
): Promise<readonly Unit[]> {
  if (division === "device" && changed !== undefined)
    return Array.from(changed.keys(), (device) => ({ devices: [device], values: [] }));
  const keys = division === "device" ? [] : division;
  const select = { ...selectOf(reads, {}), alignByDevice: false, alignByTags: { keys: [...keys, PATH_TAG] } };
  const sets = await read(select, (_, query) =>
    query.askVisible((cluster) => findTagSets(select, ["*"], cluster, { ...query.options, rules: PATTERN_RULES })),
  );
  const units = new Map<string, { readonly devices: string[]; readonly values: readonly string[] }>();
  for (const set of sets.keys()) {
    const values = valuesOfSet(set);
    const device = values.pop() as string;
    const key = division === "device" ? device : tagSetOf(values);
    const unit = units.get(key) ?? { devices: [], values };
    unit.devices.push(device);
    units.set(key, unit);
  }
  return Array.from(units.values()).filter(({ devices }) => devices.some((device) => changed?.has(device) ?? true));
}

/** The devices to which a statement with keyed targets writes the results of some units. */
export interface TargetDevices {
  /** Patterns of devices that cover them. */
  readonly patterns: readonly Pattern[];
  has(device: string): boolean;
}

/** `writes` is what the whole statement may write. Without `units`, all of its results count. */
export function targetDevicesOf(
  statement: SelectIntoStatement,
  writes: readonly Pattern[],
  units: readonly Unit[] | undefined,
): TargetDevices {
  const { device, keys, pathKey } = setIntoOf(statement);
  if (units === undefined && (pathKey >= 0 || device.includes(SAME) || device.some(hasPlaceholder)))
    if (statement.asLines === undefined)
      return { patterns: writes.map((nodes) => nodes.slice(0, -1)), has: () => true };
  const bases = units?.map(({ devices: [first = ""], values }) => {
    if (pathKey >= 0) return filledNodes(device, nodesOfTarget(first));
    const tags = values.flatMap((value, at) => {
      const key = keys[at] as string;
      return value === "" ? [] : { key, node: tagNode(key, value) };
    });
    return withTags(device, tags);
  }) ?? [device];
  // The rows supply the values of the other keys, which are sorted in among the last tags.
  const unitKeys = units?.[0]?.values.length ?? 0;
  const others = new Set(keys.filter((_, at) => at >= unitKeys && at !== pathKey));
  const baseOf = (nodes: Pattern): string => {
    const { length } = withoutLastTags(nodes);
    const tags = nodes.slice(length).filter((node) => !others.has(tagOfNode(node)?.[0] ?? ""));
    return [...nodes.slice(0, length), ...tags.sort()].join(".");
  };
  const known = new Set(bases.map(baseOf));
  const parents = bases.map(withoutLastTags);
  return {
    patterns: others.size === 0 ? bases : parents.flatMap((parent) => [parent, [...parent, "**"]]),
    has: (path) => known.has(baseOf(splitPath(path))),
  };
}
