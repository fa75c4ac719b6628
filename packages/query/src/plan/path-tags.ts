import { hasWildcard, knows, RingtideError } from "@ringtide/common";
import { type Expression, nodesOfTarget, type SelectStatement, seriesIn } from "@ringtide/sql";
import { seriesTypeNamed } from "@ringtide/tsfile";
import type { QueryCluster } from "../api.ts";
import type { PathTags } from "../model.ts";
import { predicateOf } from "./range.ts";

/** Describes how replicas choose series by a condition on tags, or by none. Throws if some nodes cannot. */
export function choiceByTags(
  condition: Expression | undefined,
  cluster: QueryCluster,
  { wildcardTypes, skipped }: Pick<SelectStatement, "wildcardTypes" | "skipped"> = {},
): PathTags {
  if (!knows(cluster, "pathTags"))
    throw new RingtideError("UNSUPPORTED", "queries by tag are not supported until all nodes have this version");
  return {
    condition: condition && predicateOf(condition, { now: 0n, expand: (key) => [key] }),
    fullPatterns: [],
    filtersDevices: false,
    ...(wildcardTypes && { wildcardTypes: wildcardTypes.map(seriesTypeNamed) }),
    ...(skipped && { skipped }),
  };
}

/**
 * Returns undefined if a SELECT does not need the tags in paths. While some nodes do not know them, GROUP BY TAGS keeps
 * its earlier meaning in all groups: it sees only stored tags, and a filter must hold for all devices at once.
 */
export function pathTagsOf(statement: SelectStatement, cluster: QueryCluster): PathTags | undefined {
  const { items, where, tagCondition, groupByTags, wildcardTypes, skipped } = statement;
  const isGrouped = groupByTags !== undefined && knows(cluster, "pathTags");
  if (tagCondition === undefined && !isGrouped && wildcardTypes === undefined && skipped === undefined)
    return undefined;
  // With deeper paths, the device's own series would not be those that the statement names and has privileges for.
  const namesMeasurements = () =>
    seriesIn(where).every(({ text }) => isOneNode(text) && !hasWildcard(text)) &&
    items.every(({ expression }) => seriesIn(expression).every(({ text }) => isOneNode(text)));
  return { ...choiceByTags(tagCondition, cluster, statement), filtersDevices: isGrouped && namesMeasurements() };
}

function isOneNode(path: string): boolean {
  return path !== "root" && nodesOfTarget(path).length === 1;
}
