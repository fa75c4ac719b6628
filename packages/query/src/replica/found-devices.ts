import type { ResolvedSeries } from "../model.ts";
import { leafSeries } from "../plan/range.ts";
import { isInPart } from "../resumed.ts";
import { comparePaths, filtersEachDevice } from "../series.ts";
import { choiceKey } from "../wire/properties.ts";
import { type DeviceKind, DeviceKinds, kindBytes } from "./device-kinds.ts";
import { DevicePaths } from "./device-paths.ts";
import type { ReplicaContext } from "./resolve.ts";
import { chosenDevices } from "./tag-choice.ts";

/** Consecutive devices that a query reads, with the kind of each. */
export interface DeviceList {
  readonly paths: readonly string[];
  readonly kinds: readonly DeviceKind[];
}

/** The result of one walk through the schema. It is cached for the next query with the same patterns. */
export interface FoundDevices {
  /** The schema version that was walked. */
  readonly version: symbol;
  readonly kinds: readonly DeviceKind[];
  readonly seriesCount: number;
  /** The first devices. Only these are kept, so that memory does not grow with the fleet. */
  readonly first: DeviceList;
  readonly hasMore: boolean;
}

/** The memory of a listed device: its list entries, and the arrays that scans keep by position. */
const DEVICE_BYTES = 64;
/** A list may take an eighth of the query's memory: 131,072 devices by default. */
const MEMORY_PARTS = 8;
const DEVICES_PER_STEP = 64;

/**
 * Finds the kinds of all devices that the fragment's patterns and tags select. With ALIGN BY DEVICE, devices are in path
 * order. Otherwise they are in the order of their series, which decides the order of rows or columns.
 */
export async function findDevices(context: ReplicaContext): Promise<FoundDevices> {
  const { reader, budget, lastSeries: cache } = context;
  const key = cacheKey(context);
  const { version, hasAliases } = reader.schema;
  const isCacheable = context.fragment.resumed === undefined;
  const cached = isCacheable ? (cache.get(key) as FoundDevices | undefined) : undefined;
  if (cached?.version === version) {
    budget.reserve(kindsBytes(cached) + cached.first.paths.length * DEVICE_BYTES);
    return cached;
  }
  const kinds = new DeviceKinds(context);
  let first: DeviceList | undefined;
  let [seriesCount, hasMore] = [0, false];
  for await (const list of walk(context, kinds, undefined)) {
    hasMore = first !== undefined;
    first ??= list;
    for (const { selected } of list.kinds) seriesCount += selected;
  }
  const found = { version, kinds: kinds.all, seriesCount, first: first ?? { paths: [], kinds: [] }, hasMore };
  budget.reserve(found.first.paths.length * DEVICE_BYTES);
  // The alias reader learns the aliases during the walk, so a later query must walk again.
  if (isCacheable && !hasAliases && version === reader.schema.version)
    cache.put(key, found, 2 * key.length + kindsBytes(found) + cachedBytes(found.first));
  return found;
}

/** Includes the ids that the engine keeps for a list: two numbers per device and one per series. */
function cachedBytes({ kinds }: DeviceList): number {
  return kinds.reduce((bytes, { stored }) => bytes + 28 + 4 * stored.length, 0);
}

function kindsBytes({ kinds }: FoundDevices): number {
  return kinds.reduce((bytes, kind) => bytes + kindBytes(kind), 0);
}

function cacheKey({ reader, fragment }: ReplicaContext): string {
  const { patterns, visible, numbersSeries, tagKeys, operation, predicate, byDevice, maxMemoryBytes } = fragment;
  const levels = operation.kind === "aggregate" ? operation.levels : undefined;
  const filtered = filtersEachDevice(fragment) ? leafSeries(predicate) : [];
  return JSON.stringify([
    "devices",
    reader.group,
    patterns,
    visible,
    numbersSeries,
    tagKeys,
    choiceKey(fragment),
    levels,
    filtered,
    byDevice,
    maxMemoryBytes,
  ]);
}

/** Returns devices [from, to) of a list. A complete list keeps its identity, so that the engine recognizes it. */
export function partOfList(list: DeviceList, from: number, to: number): DeviceList {
  const { paths, kinds } = list;
  return from === 0 && to >= paths.length ? list : { paths: paths.slice(from, to), kinds: kinds.slice(from, to) };
}

/** The selected series of each kind's first device, in path order. They determine the columns of the result. */
export function namedSeriesOf({ kinds }: FoundDevices): ResolvedSeries[] {
  return kinds
    .flatMap(({ series, selected }) => series.slice(0, selected))
    .sort((a, b) => comparePaths(a.path, b.path));
}

/** Yields all devices. Those after the first list are found again, so they may have kinds that are new. */
export async function* deviceLists(context: ReplicaContext, found: FoundDevices): AsyncGenerator<DeviceList> {
  yield found.first;
  if (!found.hasMore) return;
  const kinds = new DeviceKinds(context);
  yield* walk(context, kinds, found.first.paths.at(-1));
  context.budget.release(kindsBytes({ ...found, kinds: kinds.all }));
}

async function* walk(
  context: ReplicaContext,
  found: DeviceKinds,
  after: string | undefined,
): AsyncGenerator<DeviceList> {
  const { fragment, budget, pacer } = context;
  const maxDevices = Math.max(1, Math.floor(budget.maxBytes / MEMORY_PARTS / DEVICE_BYTES));
  const candidates = new DevicePaths(fragment.patterns);
  const { byDevice } = fragment;
  const part = byDevice ? fragment.resumed?.part : undefined;
  let skipsTo = after !== undefined && !byDevice ? `${after}.` : after;
  let [paths, kinds]: [string[], DeviceKind[]] = [[], []];
  let steps = 0;
  for await (const { devices, partly } of chosenDevices(context, candidates))
    for (const device of devices) {
      if (++steps % DEVICES_PER_STEP === 0 || (kinds.at(-1)?.selected ?? 0) > DEVICES_PER_STEP) await pacer.pace();
      if (skipsTo !== undefined && (byDevice ? device : `${device}.`) <= skipsTo) continue;
      skipsTo = undefined;
      if (!isInPart(part, device)) continue;
      const kind = found.of(device, candidates.patternsOf(device), partly?.get(device));
      if (kind === undefined) continue;
      if (paths.length === maxDevices) {
        yield { paths, kinds };
        [paths, kinds] = [[], []];
      }
      paths.push(device);
      kinds.push(kind);
    }
  if (paths.length > 0) yield { paths, kinds };
}
