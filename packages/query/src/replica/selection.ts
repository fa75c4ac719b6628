/* Selects what a fragment reads: devices with their kinds. It caches them with what queries derive from them. */

import type { Series } from "@ringtide/engine";
import type { LastNames } from "@ringtide/tsfile";
import { batchBytes } from "../columns.ts";
import type { DeviceSeries, ResolvedSeries } from "../model.ts";
import { isInPart } from "../resumed.ts";
import { comparePaths, filtersEachDevice } from "../series.ts";
import type { TagSet } from "../set-batch.ts";
import { choiceKey } from "../wire/fragment.ts";
import { type DeviceKind, DeviceKinds, kindBytes } from "./device-kinds.ts";
import { DevicePaths, deviceOrderOf } from "./device-paths.ts";
import type { ReplicaContext } from "./resolve.ts";
import { checkSeriesCount, neededMeasurements } from "./resolve.ts";
import type { TagPositions } from "./series-tags.ts";
import type { ChosenDevices } from "./tag-choice.ts";
import { chosenAmong, chosenAtOnce, chosenDevices } from "./tag-index.ts";

/** Consecutive devices that a query reads, with the kind of each. */
export interface DeviceList {
  readonly paths: readonly string[];
  /** Undefined for devices that were found through their series. A scan then takes `paths`. */
  readonly ids?: Uint32Array | undefined;
  readonly kinds: readonly DeviceKind[];
}

/** The result of one walk through the schema. */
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
export const MEMORY_PARTS = 8;
export const DEVICES_PER_STEP = 64;
/** The most devices that are added to a cached selection. They are sorted without a pause. */
const MAX_NEW_DEVICES = 4096;

/** An entry of the cache. What a query derives from its devices is kept with them. */
interface Selection {
  readonly key: string;
  readonly found: FoundDevices;
  readonly kindsByKey: ReadonlyMap<string, DeviceKind>;
  readonly members?: Members | undefined;
  /** The devices that were added since `members` was derived. */
  readonly added?: DeviceList;
  readonly last?: LastSeries;
}

/** Has everything that a `Selection` depends on, except for the schema. */
export function selectionKey({ reader, fragment }: ReplicaContext): string {
  const { operation } = fragment;
  return JSON.stringify([
    reader.group,
    fragment.patterns,
    fragment.filterPatterns,
    fragment.visible,
    choiceKey(fragment),
    filtersEachDevice(fragment),
    Array.from(neededMeasurements(fragment)),
    fragment.numbersSeries,
    fragment.tagKeys,
    fragment.byDevice,
    fragment.maxMemoryBytes,
    operation.kind,
    operation.kind === "aggregate" && operation.levels,
    operation.kind === "sets" && [operation.keys, operation.tags, operation.reversesSets, fragment.descending],
    operation.kind === "sets" && operation.isForTagGroups,
  ]);
}

/** The result may be of an earlier schema version. */
export function cachedSelection({ fragment, selections: cache }: ReplicaContext, key: string): Selection | undefined {
  return fragment.resumed === undefined ? (cache.get(key) as Selection | undefined) : undefined;
}

export function cacheSelection({ fragment, reader, selections: cache }: ReplicaContext, selection: Selection): void {
  const { key, found, members, last } = selection;
  const { version, hasAliases, hasStoredTags } = reader.schema;
  if (fragment.resumed !== undefined) return;
  // A series that was added during the walk may have been selected without a test of its stored tags.
  if (hasStoredTags && found.version !== version) return;
  // An alias is bound to its series during the walk, and for one query.
  if (hasAliases && found.kinds.some(({ series }) => series.some((one) => one.storedPath !== undefined))) return;
  let bytes = kindsBytes(found.kinds);
  for (const kindKey of selection.kindsByKey.keys()) bytes += DEVICE_BYTES + kindKey.length;
  // The engine keeps ids for a list: two numbers per device and one per series.
  for (const { stored } of found.first.kinds) bytes += 28 + 4 * stored.length;
  if (members !== undefined) bytes += members.sizeBytes + members.tagPositions.sizeBytes;
  cache.put(key, selection, bytes + (last === undefined ? 0 : cachedLastBytes(last)));
}

export function kindsBytes(kinds: Iterable<DeviceKind>): number {
  let bytes = 0;
  for (const kind of kinds) bytes += kindBytes(kind);
  return bytes;
}

/**
 * Finds the kinds of all devices that the fragment's patterns and tags select. With ALIGN BY DEVICE, devices are in path
 * order. Otherwise they are in the order of their series, which decides the order of rows or columns.
 */
export async function findDevices(context: ReplicaContext): Promise<FoundDevices> {
  const key = selectionKey(context);
  let selection = cachedSelection(context, key);
  if (selection?.found.version !== context.reader.schema.version) {
    selection = await selectDevices(context, key, selection);
    cacheSelection(context, { key, found: selection.found, kindsByKey: selection.kindsByKey });
  }
  const { found } = selection;
  context.budget.reserve(kindsBytes(found.kinds) + found.first.paths.length * DEVICE_BYTES);
  return found;
}

/** Updates an outdated selection if possible, and otherwise walks the schema. The caller charges the result. */
export async function selectDevices(
  context: ReplicaContext,
  key: string,
  outdated: Selection | undefined,
): Promise<Selection> {
  const updated = outdated && (await withNewDevices(context, outdated));
  if (updated !== undefined) return updated;
  const { version } = context.reader.schema;
  const walk = new DeviceWalk(context, { maxKinds: context.fragment.maxSeries });
  const first = await walk.next();
  const hasMore = !walk.isDone;
  let seriesCount = selectedIn(first);
  while (!walk.isDone) seriesCount += selectedIn(await walk.next());
  const kinds = Array.from(walk.kinds.byKey.values());
  context.budget.release(kindsBytes(kinds));
  return { key, found: { version, kinds, seriesCount, first, hasMore }, kindsByKey: walk.kinds.byKey };
}

function selectedIn({ kinds }: DeviceList): number {
  return kinds.reduce((count, { selected }) => count + selected, 0);
}

/**
 * Visits only the devices that have new series, and returns what a full walk would. Returns undefined if series were
 * altered or removed, or if the kinds or their first devices change, because those determine the columns.
 */
async function withNewDevices(context: ReplicaContext, outdated: Selection): Promise<Selection | undefined> {
  const { key, found, kindsByKey, members } = outdated;
  const { reader, fragment, budget, pacer } = context;
  const { version } = reader.schema;
  const grown = reader.schema.grownSince(found.version);
  // For a few devices, the index is cheaper than a test of many new ones.
  if (grown === undefined || grown.length > Math.min(found.first.paths.length + DEVICES_PER_STEP, MAX_NEW_DEVICES))
    return undefined;
  const compare = deviceOrderOf(fragment);
  const walk = new DeviceWalk(context, { among: Array.from(new Set(grown)).sort(compare), kindsByKey });
  const changed = await walk.next();
  budget.release(kindsBytes(walk.kinds.byKey.values().drop(kindsByKey.size)));
  if (changed.paths.length === 0) return { key, found: { ...found, version }, kindsByKey, members };
  const { paths, kinds } = found.first;
  if (walk.kinds.byKey.size > kindsByKey.size || paths.length + changed.paths.length > maxListed(context))
    return undefined;
  const first = new ListBuilder();
  const added = new ListBuilder();
  let next = 0;
  for (const [at, device] of changed.paths.entries()) {
    const kind = changed.kinds[at] as DeviceKind;
    for (; next < paths.length && compare(paths[next] as string, device) < 0; next++) {
      first.add(paths[next] as string, kinds[next] as DeviceKind);
      if (next % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    }
    if (paths[next] === device && kinds[next] === kind) continue;
    if (paths[next] === device || compare(device, kind.series[0]?.device ?? "") < 0) return undefined;
    first.add(device, kind);
    added.add(device, kind);
  }
  for (; next < paths.length; next++) first.add(paths[next] as string, kinds[next] as DeviceKind);
  return { key, found: { ...found, version, first, seriesCount: selectedIn(first) }, kindsByKey, members, added };
}

class ListBuilder implements DeviceList {
  readonly paths: string[] = [];
  readonly kinds: DeviceKind[] = [];

  add(path: string, kind: DeviceKind): void {
    this.paths.push(path);
    this.kinds.push(kind);
  }
}

function maxListed({ budget }: ReplicaContext): number {
  return Math.max(1, Math.floor(budget.maxBytes / MEMORY_PARTS / DEVICE_BYTES));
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
  if (found.hasMore) yield* laterLists(context, found);
}

/** Yields the devices after the first list. */
export async function* laterLists(context: ReplicaContext, found: FoundDevices): AsyncGenerator<DeviceList> {
  const walk = new DeviceWalk(context, { after: found.first.paths.at(-1) });
  while (!walk.isDone) {
    const list = await walk.next();
    if (list.paths.length > 0) yield list;
  }
  context.budget.release(kindsBytes(walk.kinds.byKey.values()));
}

interface WalkOptions {
  /** Skips the devices up to this one. */
  readonly after?: string | undefined;
  /** Visits only these devices, which must be in order. */
  readonly among?: readonly string[];
  readonly kindsByKey?: ReadonlyMap<string, DeviceKind>;
  /** The walk fails with QUERY_TOO_LARGE as soon as it finds more. */
  readonly maxKinds?: number | undefined;
}

/** Visits the selected devices in order, and assigns their kinds. */
class DeviceWalk {
  readonly kinds: DeviceKinds;
  isDone = false;
  readonly #context: ReplicaContext;
  readonly #paths: DevicePaths;
  readonly #maxKinds: number | undefined;
  readonly #chunks: AsyncIterator<ChosenDevices> | undefined;
  #devices: Iterator<string>;
  #partly: ChosenDevices["partly"];
  #after: string | undefined;
  #list = new ListBuilder();

  constructor(context: ReplicaContext, { after, among, kindsByKey, maxKinds }: WalkOptions) {
    this.kinds = new DeviceKinds(context, kindsByKey);
    this.#context = context;
    this.#paths = new DevicePaths(context.fragment.patterns);
    this.#after = after;
    this.#maxKinds = maxKinds;
    const all = among === undefined ? chosenAtOnce(context, this.#paths) : undefined;
    this.#devices = (all ?? [])[Symbol.iterator]();
    if (among !== undefined) this.#chunks = chosenAmong(context, among);
    else if (all === undefined) this.#chunks = chosenDevices(context, this.#paths);
  }

  /** Returns the next list. Unless `isDone` is then set, at least one more device follows. */
  async next(): Promise<DeviceList> {
    const { pacer } = this.#context;
    const maxDevices = maxListed(this.#context);
    const list = this.#list;
    for (let steps = 1; this.#list === list && !this.isDone; steps++) {
      const step = this.#devices.next();
      if (step.done === true) {
        this.#beginChunk(this.#chunks && (await this.#chunks.next()));
        continue;
      }
      const kind = this.#kindOf(step.value);
      if (kind !== undefined) {
        checkSeriesCount(this.kinds.byKey.size, this.#maxKinds);
        if (list.paths.length === maxDevices) this.#list = new ListBuilder();
        this.#list.add(step.value, kind);
      }
      if ((steps % DEVICES_PER_STEP === 0 || (kind?.selected ?? 0) > DEVICES_PER_STEP) && pacer.isDue)
        await pacer.pace();
    }
    return list;
  }

  #beginChunk(chunk: IteratorResult<ChosenDevices> | undefined): void {
    if (chunk === undefined || chunk.done === true) {
      this.isDone = true;
      return;
    }
    this.#devices = chunk.value.devices[Symbol.iterator]();
    this.#partly = chunk.value.partly;
  }

  #kindOf(device: string): DeviceKind | undefined {
    const { fragment } = this.#context;
    if (this.#after !== undefined && deviceOrderOf(fragment)(device, this.#after) <= 0) return undefined;
    this.#after = undefined;
    if (fragment.byDevice && !isInPart(fragment.resumed?.part, device)) return undefined;
    return this.kinds.of(device, this.#paths.patternsOf(device), this.#partly?.get(device));
  }
}

/** A replica's series for SELECT LAST, cached for the next query with the same patterns and privileges. */
export interface LastSeries {
  readonly key: string;
  /** The schema version in which the series were resolved. */
  readonly version: symbol;
  readonly devices: readonly DeviceSeries[];
  /** The first series for each combination of patterns. The coordinator needs no others. */
  readonly named: readonly ResolvedSeries[];
  readonly count: number;
  /** True if an alias matched. Such results are not cached, because the reader learns aliases during resolution. */
  readonly hasAliases: boolean;
  /** The memory charged to the query, and its peak before matches of several patterns were deduplicated. */
  readonly bufferedBytes: number;
  readonly peakBytes: number;
  /** The series that had rows in the latest response, and their names. */
  readonly shown?: { readonly series: readonly ResolvedSeries[]; readonly names: LastNames };
}

/** The cache memory per series and per device, in addition to what a query is charged for the series. */
const SERIES_BYTES = 64;
const LAST_DEVICE_BYTES = 192;

function cachedLastBytes({ devices, count, peakBytes, shown }: LastSeries): number {
  const namesBytes = shown === undefined ? 0 : batchBytes(shown.names.batch);
  return peakBytes + count * SERIES_BYTES + devices.length * LAST_DEVICE_BYTES + namesBytes;
}

export type StoredTags = Series["tags"];

/**
 * The members of a group's tag sets, in the order of the result. A member is a device. If the series of a device store
 * different values for a tag that the query uses, it is several members, each with some of the series.
 */
export interface Members extends DeviceList {
  /** The stored tags of each member. */
  readonly tags: readonly StoredTags[];
  /** Orders the members of a set: the path, followed by the tag values if the device is several members. */
  readonly names: readonly string[];
  readonly sets: readonly TagSet[];
  /** Each member's position in `sets`. */
  readonly setOf: Uint32Array;
  /** The first member of each set, followed by the number of members. */
  readonly starts: readonly number[];
  readonly distinctKinds: readonly DeviceKind[];
  readonly seriesCount: number;
  /** For the tags that the query selects or filters by. */
  readonly tagPositions: TagPositions;
  /** The memory that a query is charged. */
  readonly sizeBytes: number;
}
