/* Lists the selected series, for the queries whose messages name each of them. */

import type { DeviceSeries, ResolvedSeries } from "../model.ts";
import { comparePaths, runsOfDevices, seriesBytes } from "../series.ts";
import { type DeviceKind, DeviceKinds } from "./device-kinds.ts";
import { DevicePaths } from "./device-paths.ts";
import { type Matched, type ReplicaContext, resolvedAs, resolvedBytes, resolveSeries } from "./resolve.ts";
import {
  cachedSelection,
  cacheSelection,
  deviceLists,
  findDevices,
  type LastSeries,
  selectionKey,
} from "./selection.ts";

/**
 * Lists the series that a fragment reads, in path order. A condition on tags chooses among those of SELECT. A filter on
 * values reads the series that satisfy it too, the other series of the chosen devices, and its own full paths. A resumed
 * fragment reads the series of the first replica; those that no longer exist have no values.
 */
export async function seriesToRead(context: ReplicaContext): Promise<readonly ResolvedSeries[]> {
  const { fragment, reader, budget, pacer } = context;
  const { resumed, operation } = fragment;
  if (resumed === undefined) return await matchingSeries(context);
  // GROUP BY LEVEL has named only one series of each column.
  if (operation.kind === "aggregate" && operation.levels !== undefined)
    return await matchingSeries({ ...context, fragment: { ...fragment, resumed: undefined } });
  for (const series of resumed.series) {
    if (pacer.isDue) await pacer.pace();
    budget.reserve(resolvedBytes(series, fragment));
    // The alias reader learns an alias when it is looked up.
    if (series.storedPath !== undefined) reader.schema.find(series.device, series.measurement);
  }
  return resumed.series;
}

async function matchingSeries(context: ReplicaContext): Promise<readonly ResolvedSeries[]> {
  const { patterns, filterPatterns, pathTags } = context.fragment;
  if (pathTags?.condition === undefined) return await resolveSeries(context);
  const list = new SeriesList(context);
  await list.addChosen(patterns, 0);
  if (filterPatterns.length > 0) {
    await list.addOfListedDevices(filterPatterns, patterns.length);
    await list.addChosen(filterPatterns, patterns.length);
    const full = new Set(pathTags.fullPatterns);
    for (const [at, text] of filterPatterns.entries())
      if (full.has(text)) await list.addAll(text, patterns.length + at);
  }
  return list.sorted();
}

/** Collects series from the kinds of their devices. `first` is the position of `patterns` in the fragment. */
class SeriesList {
  readonly #context: ReplicaContext;
  readonly #byPath = new Map<string, Matched>();

  constructor(context: ReplicaContext) {
    this.#context = context;
  }

  sorted(): readonly ResolvedSeries[] {
    return Array.from(this.#byPath.values()).sort((a, b) => comparePaths(a.path, b.path));
  }

  /** Adds the matches that satisfy the condition on tags. */
  addChosen(patterns: readonly string[], first: number): Promise<void> {
    return this.#addFound(this.#asking({ patterns }), first);
  }

  /** Adds all matches, whatever their tags. */
  addAll(pattern: string, at: number): Promise<void> {
    const { pathTags } = this.#context.fragment;
    const anyTags = pathTags?.skipped && { ...pathTags, condition: undefined, wildcardTypes: undefined };
    return this.#addFound(this.#asking({ patterns: [pattern], pathTags: anyTags }), at);
  }

  /** Adds the matches in the devices that already have a series in the list. */
  async addOfListedDevices(patterns: readonly string[], first: number): Promise<void> {
    const paths = new DevicePaths(patterns);
    const kinds = new DeviceKinds(this.#context);
    for (const device of new Set(Array.from(this.#byPath.values(), (series) => series.device))) {
      const kind = kinds.of(device, paths.patternsOf(device));
      if (kind !== undefined) await this.#add(device, kind, first);
    }
  }

  #asking(changes: Partial<ReplicaContext["fragment"]>): ReplicaContext {
    return { ...this.#context, fragment: { ...this.#context.fragment, ...changes } };
  }

  async #addFound(context: ReplicaContext, first: number): Promise<void> {
    for await (const { paths, kinds } of deviceLists(context, await findDevices(context)))
      for (const [at, device] of paths.entries()) await this.#add(device, kinds[at] as DeviceKind, first);
  }

  async #add(device: string, { series, selected }: DeviceKind, first: number): Promise<void> {
    const { fragment, reader, budget, pacer } = this.#context;
    if (pacer.isDue) await pacer.pace();
    for (const { measurement, patterns } of series.slice(0, selected)) {
      const found = reader.schema.find(device, measurement);
      if (found === undefined) continue;
      const path = `${device}.${measurement}`;
      let listed = this.#byPath.get(path);
      if (listed === undefined) {
        listed = resolvedAs(found, [], fragment);
        budget.reserve(resolvedBytes(listed, fragment));
        this.#byPath.set(path, listed);
      }
      for (const at of patterns) if (!listed.patterns.includes(first + at)) listed.patterns.push(first + at);
    }
  }
}

/** Returns the cached series, if they are current. They are charged the same memory as freshly resolved ones. */
export function cachedLastSeries(context: ReplicaContext): LastSeries | undefined {
  const { reader, budget } = context;
  const kept = cachedSelection(context, selectionKey(context))?.last;
  if (kept?.version !== reader.schema.version) return undefined;
  budget.reserve(kept.peakBytes);
  budget.release(kept.peakBytes - kept.bufferedBytes);
  return kept;
}

/** Resolves the series, and caches them with the result of `findDevices`. */
export async function resolveLastSeries(context: ReplicaContext): Promise<LastSeries> {
  const found = {
    key: selectionKey(context),
    version: context.reader.schema.version,
    ...(await listLastSeries(context)),
  };
  cacheLastSeries(context, found);
  return found;
}

async function listLastSeries(context: ReplicaContext): Promise<Omit<LastSeries, "key" | "version">> {
  const all = await seriesToRead(context);
  const devices: DeviceSeries[] = [];
  const firsts = new Map<string, ResolvedSeries>();
  let bufferedBytes = 0;
  let peakBytes = 0;
  let hasAliases = false;
  for (const { device, series } of runsOfDevices(all)) {
    devices.push({ device, series });
    for (const one of series) {
      if (context.pacer.isDue) await context.pacer.pace();
      const kind = one.patterns.join();
      if (!firsts.has(kind)) firsts.set(kind, one);
      bufferedBytes += seriesBytes(one);
      peakBytes += seriesBytes(one) * one.patterns.length;
      hasAliases ||= one.storedPath !== undefined;
    }
  }
  return { devices, named: Array.from(firsts.values()), count: all.length, hasAliases, bufferedBytes, peakBytes };
}

export function cacheLastSeries(context: ReplicaContext, last: LastSeries): void {
  const selection = cachedSelection(context, last.key);
  const isCurrent = last.version === context.reader.schema.version;
  if (isCurrent && selection?.found.version === last.version) cacheSelection(context, { ...selection, last });
}
