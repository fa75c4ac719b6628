/* Requests the tag sets of GROUP BY TAGS. */

import { type GroupNumber, supports } from "@ringtide/common";
import { NOWHERE, type SelectItem } from "@ringtide/sql";
import { type Column, valueAt } from "@ringtide/tsfile";
import type { Operation, RowColumn, Rows, RowsPlan, SetsOperation, Source } from "../model.ts";
import { windowsOrRange } from "../operators/window-grid.ts";
import { partitioned } from "../partitions.ts";
import { aggregateItems, findAgain } from "../plan/select.ts";
import { intersectRanges, NO_TIMES } from "../ranges.ts";
import { findSeries, type MatchedSeries, skipKey } from "../series.ts";
import type { TagSet } from "../set-batch.ts";
import { readSets } from "./merge-sets.ts";
import { type FragmentRequest, type GroupReply, plainFragment, type QueryRun } from "./reply.ts";

/** The memory of a tag group, without its characters. */
const GROUP_BYTES = 160;

export function groupBytes(set: TagSet): number {
  return GROUP_BYTES + 2 * set.length;
}

export function reserveGroup({ budget }: QueryRun, set: TagSet): void {
  budget.reserve(groupBytes(set), "use ALIGN BY TAGS, or select fewer devices");
}

export interface SetsRequest {
  readonly fragments: ReadonlyMap<GroupNumber, FragmentRequest>;
  /** The time of a row is the position of its window among those that were requested, in ascending order. */
  read(replies: readonly GroupReply[]): Rows;
}

/** Asks for all sets, with their aggregates in these windows. Without windows, it only lists the sets. */
export function setsRequest(run: QueryRun, plan: RowsPlan, windows?: Uint32Array): SetsRequest {
  const source = findAgain(plan.source, run.cluster);
  const grid = windowsOrRange(source.windows, source.range);
  const ascending = Array.from(windows?.toSorted() ?? []);
  const firsts = ascending.map((window) => grid.first(window));
  const lasts = ascending.map((window) => grid.last(window));
  const labels = ascending.map((_, at) => BigInt(at));
  const operation: SetsOperation = {
    kind: "sets",
    keys: source.tagKeys ?? [],
    items: windows === undefined ? [] : aggregateItems(source),
    tags: [],
    windows: windows && source.windows && { kind: "listed", firsts, lasts, labels },
    maxRows: windows === undefined ? 0 : undefined,
    reversesSets: false,
    keepsEmptySets: true,
    isForTagGroups: !needsLookups(run),
  };
  const covered = windows && { from: firsts[0] as bigint, to: lasts.at(-1) as bigint };
  const range = intersectRanges(source.range, covered ?? source.range);
  const fragment = {
    ...plainFragment(run, { patterns: source.patterns, range }, operation),
    predicate: source.predicate,
    held: source.held,
    pathTags: source.pathTags && { ...source.pathTags, filtersDevices: true },
  };
  const items = source.items.map(
    ({ text, alias }): SelectItem => ({
      expression: { kind: "series", path: { text, place: NOWHERE } },
      alias,
    }),
  );
  return {
    fragments: new Map(source.groups.map((group) => [group, fragment])),
    read: (replies) => readSets(run, { ...plan, descending: false }, { by: "tag set", items, operation }, replies),
  };
}

/** True if replicas of 0.6.0 may respond. The functions below then look up what `isForTagGroups` would tell. */
export function needsLookups({ options }: QueryRun): boolean {
  return !supports(options, "tagGroupSets");
}

/** Returns the first series of each measurement in path order. */
export async function firstSeries(run: QueryRun, source: Source): Promise<MatchedSeries> {
  const { patterns, pathTags, groups } = findAgain(source, run.cluster);
  const operation: Operation = { kind: "aggregate", items: aggregateItems(source), windows: undefined, levels: [0] };
  const fragment = plainFragment(run, { patterns, range: NO_TIMES }, operation);
  // No series has the empty key, so all of them are in one tag group.
  const request = { ...fragment, pathTags, held: source.held, tagKeys: [""] };
  const replies = await run.openSelect(new Map(groups.map((group) => [group, request])));
  return findSeries(
    source,
    replies.map(({ series }) => series),
  );
}

export async function hasEmptyValue(run: QueryRun, source: Source, key: string): Promise<boolean> {
  const fragment = { ...plainFragment(run, source, { kind: "listTags", key, limit: 1 }), pathTags: source.pathTags };
  for (const reply of run.openAll(source.groups, fragment))
    for await (const { columns } of reply.batches()) if (valueAt(columns[0] as Column, 0) === "") return true;
  return false;
}

/** Returns 1 for each of the `numbered` sets that has the measurement of a column. */
export async function setsWith(
  query: QueryRun,
  plan: RowsPlan,
  found: MatchedSeries,
  { item, key }: RowColumn,
  numbered: ReadonlyMap<TagSet, number>,
): Promise<Uint8Array> {
  const { source } = plan;
  const others = source.patterns.flatMap((pattern, at) =>
    (found[at] ?? [])
      .filter(({ measurement }) => measurement !== key || source.items[item]?.patterns.includes(at) !== true)
      .map((series) => skipKey(pattern, series)),
  );
  const mask = new Uint8Array(numbered.size);
  query.budget.reserve(mask.byteLength);
  if (others.length === 0) return mask.fill(1);
  const skipped = new Set([...(source.pathTags?.skipped ?? []), ...others]);
  const pathTags = source.pathTags && { ...source.pathTags, skipped };
  await query.followUp(async (run) => {
    const request = setsRequest(run, { ...plan, source: { ...source, pathTags } });
    for await (const batch of request.read(await run.openSelect(request.fragments)).batches)
      for (const set of partitioned(batch).partitions) {
        const group = numbered.get(set);
        if (group !== undefined) mask[group] = 1;
      }
  });
  return mask;
}
