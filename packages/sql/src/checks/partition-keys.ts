/*
 * Tags, levels and devices all divide the devices into partitions. GROUP BY LEVEL and GROUP BY TAGS alone have result
 * forms of their own. Every other combination becomes ALIGN BY TAGS, with the level and the device as further keys.
 */

import { quotedNode } from "@ringtide/common";
import type { OrderItem, Place } from "../ast/ast.ts";
import { callsIn, seriesIn } from "../ast/expressions.ts";
import { isGroupKey } from "../ast/group-keys.ts";
import { DEVICE_KEY, LEVEL_KEY } from "../ast/tag-sets.ts";
import { refuse } from "../grammar/tokens.ts";
import { isAggregated } from "./items.ts";
import { hasOver } from "./over.ts";
import { isFullPath } from "./references.ts";
import type { Clause, SelectParts } from "./select.ts";
import { checkTagKeys } from "./tag-groups.ts";

function levelsOf(clause: Clause): readonly number[] | undefined {
  return clause.kind === "groupByLevel" || clause.kind === "groupByTime" ? clause.levels : undefined;
}

function isByTags(clause: Clause): clause is Extract<Clause, { kind: "groupByTags" | "alignByTags" }> {
  return clause.kind === "groupByTags" || clause.kind === "alignByTags";
}

export function hasSetKey(clauses: readonly Clause[]): boolean {
  return clauses.some((clause) => isByTags(clause) || levelsOf(clause) !== undefined);
}

/** True if the result has a Device column. Within a tag set or level, each device has its own episodes and sessions. */
export function hasDeviceKey({ clauses, subquery }: SelectParts): boolean {
  if (clauses.some(({ kind }) => kind === "alignByDevice")) return true;
  const readsDevices =
    subquery === undefined ||
    subquery.alignByDevice ||
    subquery.pathKeys?.hasDevice === true ||
    (subquery.alignByTags !== undefined && !subquery.items.some(isAggregated));
  return (
    readsDevices &&
    clauses.some((clause) => clause.kind === "groupByRows" || (clause.kind === "groupByValue" && clause.isEpisode)) &&
    hasSetKey(clauses)
  );
}

/** In the WHERE of GROUP BY TAGS, a full path without `locf` is compared at its own points, and is no reference. */
function hasReferences({ items, where, subquery }: SelectParts): boolean {
  const held = (where === undefined ? [] : callsIn(where)).filter((call) => call.function === "locf");
  const paths = [...items.map(({ expression }) => expression), ...held].flatMap(seriesIn);
  return subquery === undefined && paths.some(isFullPath);
}

/** OVER combines rows, and a reference series is joined to each device, so neither works with a column for each level. */
function needsLevelRows({ items, clauses }: SelectParts): boolean {
  const sortKeys = clauses.flatMap((clause) => (clause.kind === "orderBy" ? clause.items : []));
  return (
    [...items, ...sortKeys].some(({ expression }) => hasOver(expression)) ||
    clauses.some((clause) => clause.kind === "having" && hasOver(clause.condition)) ||
    items.some(({ expression }) => seriesIn(expression).some(({ isReference }) => isReference))
  );
}

export function withPartitionKeys(parts: SelectParts): SelectParts {
  const { clauses, items, subquery } = parts;
  const tags = clauses.filter(isByTags);
  const [level, secondLevel] = clauses.filter((clause) => levelsOf(clause) !== undefined);
  const place = (tags[0] ?? level)?.place;
  if (place === undefined || !items.some(isAggregated)) return parts;
  const has = (kind: Clause["kind"]): boolean => clauses.some((clause) => clause.kind === kind);
  const readsReferences = has("groupByTags") && hasReferences(parts);
  const isCombined =
    items.some(({ expression }) => isGroupKey(expression)) ||
    has("groupByRows") ||
    (level !== undefined && needsLevelRows(parts)) ||
    readsReferences ||
    (tags.length > 0 ? level !== undefined || has("alignByDevice") : subquery !== undefined);
  if (!isCombined) return parts;
  if (secondLevel !== undefined) refuse(secondLevel.place, "LEVEL is given twice: write LEVEL = 1, 2");
  if (has("alignByTags") && tags.length > 1) refuse(place, "TAGS is given twice: put all keys into ALIGN BY TAGS");

  const levels = level && levelsOf(level);
  const hasDevice = hasDeviceKey(parts);
  const tagKeys = new Set(tags.flatMap((clause) => clause.keys));
  const keys = [...(levels ? [LEVEL_KEY] : []), ...tagKeys, ...(hasDevice ? [DEVICE_KEY] : [])];
  const others = clauses
    .filter((clause) => !isByTags(clause) && clause.kind !== "groupByLevel" && clause.kind !== "alignByDevice")
    .map((clause) => (clause.kind === "groupByTime" ? { ...clause, levels: undefined } : clause));
  const sets: Clause = { kind: "alignByTags", keys: checkTagKeys("GROUP BY", keys, place), place };
  return {
    ...parts,
    clauses: [...(has("alignByTags") ? others : orderedByKeys(others, keys, place)), sets],
    ...((levels !== undefined || hasDevice || readsReferences) && { pathKeys: { levels, hasDevice } }),
  };
}

/** Sorting by the keys makes LIMIT count all rows, and not those of each set. */
function orderedByKeys(clauses: readonly Clause[], keys: readonly string[], place: Place): readonly Clause[] {
  const ties = keys.map((key): OrderItem => {
    const path = { text: /^\w+$/.test(key) ? key : quotedNode(key), place };
    return { expression: { kind: "series", path }, descending: false, nullsFirst: false, place };
  });
  const order = clauses.find((clause) => clause.kind === "orderBy");
  return [
    ...clauses.filter((clause) => clause !== order),
    { kind: "orderBy", items: [...(order?.items ?? []), ...ties], place },
  ];
}
