import { type ByteCache, PathPattern, splitSeries } from "@ringtide/common";
import type { EngineReader, Series } from "@ringtide/engine";
import { seriesTypeOf } from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import type { DeviceSeries, Fragment, ResolvedSeries } from "../model.ts";
import { mergeSorted } from "../operators/merge.ts";
import { leafSeries } from "../plan/range.ts";
import { byDevice, columnBytes, seriesBytes } from "../series.ts";
import type { NamedSeries } from "./alias-reader.ts";

/** What a running fragment works with. */
export interface ReplicaContext {
  readonly fragment: Fragment;
  readonly reader: EngineReader;
  readonly budget: MemoryBudget;
  readonly signal: AbortSignal;
  /** Gives other tasks a turn in loops over many series. */
  readonly pacer: QueryPacer;
  /** What `lastSeries` keeps for all fragments of the node. */
  readonly lastSeries: ByteCache<unknown>;
}

type Matched = ResolvedSeries & { readonly patterns: number[] };

/**
 * The group's series that match the fragment's patterns: each once, in path order. When there are too many, the query
 * ends before all are found.
 */
export async function resolveSeries(context: ReplicaContext): Promise<readonly ResolvedSeries[]> {
  const { patterns, filterPatterns } = context.fragment;
  const found: (readonly Matched[])[] = [];
  for (const [at, text] of [...patterns, ...filterPatterns].entries()) found.push(await matchesOf(context, text, at));
  if (found.length === 1) return found[0] as readonly Matched[];
  return await joinSame(context, await mergeSorted(found, ({ path }) => path, context.pacer));
}

/** The series that match one pattern, in path order, which is the order of the schema. */
async function matchesOf(context: ReplicaContext, text: string, at: number): Promise<Matched[]> {
  const { fragment, reader, budget, pacer } = context;
  const found: Matched[] = [];
  for (const series of matching(text, reader)) {
    if (pacer.isDue) await pacer.pace();
    const resolved = resolvedAs(series, [at], fragment);
    budget.reserve(resolvedBytes(resolved, fragment));
    found.push(resolved);
  }
  return found;
}

/**
 * GROUP BY LEVEL folds each series as it reads it, so the series needs no column memory. With a value filter it does:
 * then all series are read side by side.
 */
function resolvedBytes(series: ResolvedSeries, fragment: Fragment): number {
  const { operation, predicate } = fragment;
  const isFolded = operation.kind === "aggregate" && operation.levels !== undefined && predicate === undefined;
  return seriesBytes(series) + (isFolded ? 0 : columnBytes(fragment));
}

/** Joins the entries of a series that several patterns have found. */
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

function resolvedAs(series: NamedSeries, patterns: number[], { numbersSeries, tagKeys }: Fragment): Matched {
  const { id, device, measurement, storedPath, tags } = series;
  const resolved = { path: `${device}.${measurement}`, device, measurement, type: seriesTypeOf(series), patterns };
  if (!numbersSeries && storedPath === undefined && tagKeys === undefined) return resolved;
  return {
    ...resolved,
    ...(numbersSeries && { number: id }),
    ...(storedPath !== undefined && { storedPath }),
    ...(tagKeys !== undefined && { tags: JSON.stringify(tagKeys.map((key) => tags?.get(key) ?? null)) }),
  };
}

function matching(text: string, reader: EngineReader): Iterable<Series> {
  const pattern = new PathPattern(text);
  if (!pattern.isExact) return reader.schema.match(pattern, { prefix: false });
  if (pattern.nodes.length < 3) return [];
  const { device, measurement } = splitSeries(text);
  const series = reader.schema.find(device, measurement);
  return series === undefined ? [] : [series];
}

/**
 * True while the series is as the query found it. It may have been dropped since, and even have come back with another
 * type: then it has no values for this query. Ask in the same step in which you begin to read.
 */
export function isThere({ schema }: EngineReader, { device, measurement, type }: ResolvedSeries): boolean {
  const series = schema.find(device, measurement);
  return series !== undefined && seriesTypeOf(series) === type;
}

/**
 * The series that are read together: all, or with ALIGN BY DEVICE those of one device after the other, in path order.
 */
export async function* readTogether(
  { fragment, reader, pacer }: ReplicaContext,
  series: readonly ResolvedSeries[],
): AsyncGenerator<{ readonly device: number; readonly series: readonly ResolvedSeries[] }> {
  if (!fragment.byDevice) {
    yield { device: 0, series };
    return;
  }
  for (const [device, part] of (await byDevice(pacer, series)).entries()) {
    await pacer.pace();
    yield { device, series: withFilterSeries(part, fragment, reader) };
  }
}

/** The series of the device, then those that only the predicate reads. */
function withFilterSeries(part: DeviceSeries, fragment: Fragment, reader: EngineReader): ResolvedSeries[] {
  const named = new Set(leafSeries(fragment.predicate).flat());
  for (const { measurement } of part.series) named.delete(measurement);
  const others = [...named].flatMap((name) => reader.schema.find(part.device, name) ?? []);
  return [...part.series, ...others.map((series) => resolvedAs(series, [], fragment))];
}
