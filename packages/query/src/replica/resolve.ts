import {
  type ByteCache,
  type Compute,
  hasWildcard,
  PathPattern,
  type Random,
  type ReadMessage,
  RingtideError,
  type SentFragment,
  splitSeries,
} from "@ringtide/common";
import type { BlockCounts, EngineReader, Series } from "@ringtide/engine";
import { seriesIn } from "@ringtide/sql";
import { seriesTypeOf } from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import type { Findings } from "../findings.ts";
import { OWN_SERIES } from "../held-model.ts";
import type { DeviceSeries, Fragment, ResolvedSeries } from "../model.ts";
import { mergeSorted } from "../operators/merge.ts";
import { tagGroupOf } from "../operators/series-tags.ts";
import { leafSeries } from "../plan/range.ts";
import { columnBytes, isSkipped, seriesBytes } from "../series.ts";
import { encodeSeries } from "../wire/message.ts";
import type { NamedSeries } from "./alias-schema.ts";

/** What reads of points need. A task in a worker thread has this too. */
export interface ScanContext {
  readonly fragment: Fragment;
  readonly reader: Pick<EngineReader, "scan" | "fileStarts" | "storedTimes">;
  readonly budget: MemoryBudget;
  readonly signal: AbortSignal;
  readonly pacer: QueryPacer;
  readonly findings: Findings;
}

/** The worker threads that aggregate for all fragments on a node. */
export interface ScanThreads {
  readonly compute: Compute;
  readonly count: number;
  /** For tests with little data: the work of a task. Reads then use the threads even where that does not pay. */
  readonly testTaskValues?: number | undefined;
}

/** What a fragment needs to use the threads. */
export interface FragmentThreads extends ScanThreads {
  /** The work of one task, in decoded values. Reads with less stay on the event loop. */
  readonly taskValues: number;
  /** Threads get the fragment encoded, which is cheaper to pass than its objects. */
  readonly sent: SentFragment;
  readonly blocks: BlockCounts | undefined;
}

/** The state of a running fragment. */
export interface ReplicaContext extends ScanContext {
  readonly reader: Omit<EngineReader, "hold" | "appliedIndex">;
  /** Undefined if everything runs on the event loop. */
  readonly threads?: FragmentThreads | undefined;
  /** The cache of `selection.ts`, shared by all fragments on the node. */
  readonly selections: ByteCache<unknown>;
  /** The cache of `derivedFrom`, also shared. */
  readonly derived: ByteCache<unknown>;
  /** Names the tables of devices that coordinators copy. Without it, they get no copies. */
  readonly random?: Random | undefined;
}

export type Matched = ResolvedSeries & { readonly patterns: number[] };

/**
 * Returns the group's series that match the fragment's patterns, deduplicated and in path order. Fails as soon as they
 * exceed the memory budget.
 */
export async function resolveSeries(context: ReplicaContext): Promise<readonly ResolvedSeries[]> {
  const { patterns, filterPatterns } = context.fragment;
  const found: (readonly Matched[])[] = [];
  for (const [at, text] of [...patterns, ...filterPatterns].entries()) found.push(await matchesOf(context, text, at));
  if (found.length === 1) return found[0] as readonly Matched[];
  return await joinSame(context, await mergeSorted(found, ({ path }) => path, context.pacer));
}

/** Returns the series that match one pattern, in path order, which is the schema's own order. */
async function matchesOf(context: ReplicaContext, text: string, at: number): Promise<Matched[]> {
  const { fragment, reader, budget, pacer } = context;
  const found: Matched[] = [];
  const isWildcard = at < fragment.patterns.length && hasWildcard(new PathPattern(text).nodes.at(-1) ?? "");
  for (const series of matching(new PathPattern(text), reader)) {
    if (pacer.isDue) await pacer.pace();
    if (isWildcard && !isForWildcards(series, fragment)) continue;
    const resolved = resolvedAs(series, [at], fragment);
    if (isSkipped(fragment, text, resolved)) continue;
    budget.reserve(resolvedBytes(resolved, fragment));
    found.push(resolved);
    checkSeriesCount(found.length, fragment.maxSeries);
  }
  return found;
}

export function checkSeriesCount(count: number, maxSeries: number | undefined): void {
  if (maxSeries !== undefined && count > maxSeries)
    throw new RingtideError("QUERY_TOO_LARGE", `the fragment matches more than ${maxSeries} series`);
}

export function isForWildcards(series: Series, { pathTags }: Fragment): boolean {
  return pathTags?.wildcardTypes?.includes(seriesTypeOf(series)) !== false;
}

export function resolvedBytes(series: ResolvedSeries, fragment: Fragment): number {
  return seriesBytes(series) + columnBytes(fragment);
}

/** Merges the entries of a series that matched several patterns. */
async function joinSame({ fragment, budget, pacer }: ReplicaContext, sorted: readonly Matched[]): Promise<Matched[]> {
  const joined: Matched[] = [];
  for (const series of sorted) {
    if (pacer.isDue) await pacer.pace();
    const before = joined.at(-1);
    if (before?.path !== series.path) {
      joined.push(series);
      continue;
    }
    before.patterns.push(...series.patterns);
    budget.release(resolvedBytes(series, fragment));
  }
  return joined;
}

export function resolvedAs(series: NamedSeries, patterns: number[], fragment: Fragment): Matched {
  const { numbersSeries, tagKeys } = fragment;
  const { id, device, measurement, storedPath } = series;
  const resolved = { path: `${device}.${measurement}`, device, measurement, type: seriesTypeOf(series), patterns };
  if (!numbersSeries && storedPath === undefined && tagKeys === undefined) return resolved;
  return {
    ...resolved,
    ...(numbersSeries && { number: id }),
    ...(storedPath !== undefined && { storedPath }),
    ...(tagKeys !== undefined && { tags: tagGroupOf(series, tagKeys) }),
  };
}

function matching(pattern: PathPattern, reader: ReplicaContext["reader"]): Iterable<Series> {
  if (!pattern.isExact) return reader.schema.match(pattern, { prefix: false });
  if (pattern.nodes.length < 3) return [];
  const { device, measurement } = splitSeries(pattern.text);
  const series = reader.schema.find(device, measurement);
  return series === undefined ? [] : [series];
}

/** The measurements that are read from each selected device, for its filter or for the arguments of its aggregates. */
export function neededMeasurements({ predicate, held }: Fragment): Set<string> {
  if (held === undefined) return new Set(leafSeries(predicate).flat());
  const paths = [held.where, ...held.inputs.values()].flatMap(seriesIn);
  return new Set(paths.map(({ text }) => text).filter((text) => text !== OWN_SERIES));
}

/** Returns the device's selected series, followed by its other `neededMeasurements`. */
export function withFilterSeries(
  part: DeviceSeries,
  fragment: Fragment,
  reader: ReplicaContext["reader"],
): ResolvedSeries[] {
  const named = neededMeasurements(fragment);
  for (const { measurement } of part.series) named.delete(measurement);
  const others = [...named].flatMap((name) => reader.schema.find(part.device, name) ?? []);
  return [...part.series, ...others.map((series) => resolvedAs(series, [], fragment))];
}

/** The first messages of a SELECT, which name series. `total` counts all selected series, if only some are named. */
export async function* seriesMessages(
  { pacer }: ReplicaContext,
  series: readonly ResolvedSeries[],
  total?: number,
): AsyncGenerator<ReadMessage> {
  for (const message of encodeSeries(series, total)) {
    yield message;
    await pacer.pace();
  }
}
