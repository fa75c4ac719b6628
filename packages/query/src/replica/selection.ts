/* Selects what a fragment reads: devices with their kinds. It caches them with what queries derive from them. */

import { drive, type Steps } from "@ringtide/common";
import type { LastNames } from "@ringtide/tsfile";
import { batchBytes } from "../columns.ts";
import type { DeviceSeries, ResolvedSeries } from "../model.ts";
import { comparePaths, filtersEachDevice } from "../series.ts";
import { choiceKey } from "../wire/fragment.ts";
import { type DeviceKind, kindBytes, RowKinds, type SelectedRows } from "./device-kinds.ts";
import { type DevicePaths, devicePathsOf } from "./device-paths.ts";
import { type RowsView, sharedRows } from "./device-rows.ts";
import { DEVICE_BYTES, DeviceWalk, maxListed } from "./device-walk.ts";
import type { ReplicaContext } from "./resolve.ts";
import { neededMeasurements } from "./resolve.ts";
import { joined, rowsAt } from "./row-lists.ts";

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

/** The state of the shared table from which something was selected. A change of other devices leaves it the same. */
export interface TableState {
  readonly tableId: number;
  readonly revision: number;
}

export function stateOf(view: RowsView | undefined): TableState | undefined {
  return view && { tableId: view.table.id, revision: view.revision };
}

export function isSameState(state: TableState | undefined, view: RowsView | undefined): boolean {
  return state !== undefined && state.tableId === view?.table.id && state.revision === view.revision;
}

/** An entry of the cache. What a query derives from its devices is kept with them. */
interface Selection {
  readonly key: string;
  readonly found: FoundDevices;
  readonly state: TableState | undefined;
  readonly last?: LastSeries | undefined;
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

/** False if a later query may not use what was selected, with these kinds, from this version of the schema. */
export function isReusable(
  { fragment, reader }: ReplicaContext,
  version: symbol,
  kinds: readonly DeviceKind[],
): boolean {
  const { schema } = reader;
  if (fragment.resumed !== undefined) return false;
  // A series that was added during the walk may have been selected without a test of its stored tags.
  if (schema.hasStoredTags && version !== schema.version) return false;
  // An alias is bound to its series during the walk, and for one query.
  return !schema.hasAliases || kinds.every(({ series }) => series.every((one) => one.storedPath === undefined));
}

/** A device of a cached list: its path, id and kind. */
const CACHED_DEVICE_BYTES = 28;

export function cacheSelection(context: ReplicaContext, selection: Selection): void {
  const { key, found, last } = selection;
  if (!isReusable(context, found.version, found.kinds)) return;
  const bytes = kindsBytes(found.kinds) + found.first.paths.length * CACHED_DEVICE_BYTES;
  context.selections.put(key, selection, bytes + (last === undefined ? 0 : cachedLastBytes(last)));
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
export function findDevices(context: ReplicaContext): FoundDevices | Promise<FoundDevices> {
  return drive(selectDevices(context), context.pacer);
}

function* selectDevices(context: ReplicaContext): Steps<FoundDevices> {
  const key = selectionKey(context);
  const cached = cachedSelection(context, key);
  const { version } = context.reader.schema;
  let found = cached?.found;
  if (found?.version !== version) {
    const paths = devicePathsOf(context);
    const shared = yield* sharedRows(context, paths);
    const isSame = found !== undefined && isSameState(cached?.state, shared);
    found = found && isSame ? { ...found, version } : yield* walkDevices(context, paths, shared, version);
    const last = isSame && cached?.last !== undefined ? { ...cached.last, version } : undefined;
    cacheSelection(context, { key, found, state: stateOf(shared), last });
  }
  context.budget.reserve(kindsBytes(found.kinds) + found.first.paths.length * DEVICE_BYTES);
  return found;
}

/** The caller charges the result. */
function* walkDevices(
  context: ReplicaContext,
  paths: DevicePaths,
  shared: RowsView | undefined,
  version: symbol,
): Steps<FoundDevices> {
  const rowKinds = new RowKinds(context, paths, context.fragment.maxSeries);
  const lists = new ListReader(new DeviceWalk(context, paths, shared), rowKinds, maxListed(context));
  const first = yield* lists.next();
  const hasMore = !lists.isDone;
  let seriesCount = selectedIn(first.kinds);
  while (!lists.isDone) seriesCount += selectedIn((yield* lists.next()).kinds);
  const kinds = Array.from(rowKinds.kinds.byKey.values());
  context.budget.release(kindsBytes(kinds));
  return { version, kinds, seriesCount, first, hasMore };
}

export function selectedIn(kinds: readonly DeviceKind[]): number {
  let count = 0;
  for (let at = 0; at < kinds.length; at++) count += (kinds[at] as DeviceKind).selected;
  return count;
}

/** Divides the selected devices into lists. */
class ListReader {
  isDone = false;
  readonly #walk: DeviceWalk;
  readonly #kinds: RowKinds;
  readonly #maxDevices: number;
  /** The devices that did not fit in the last list. */
  #rest: DeviceList | undefined;

  constructor(walk: DeviceWalk, kinds: RowKinds, maxDevices: number) {
    this.#walk = walk;
    this.#kinds = kinds;
    this.#maxDevices = maxDevices;
  }

  /** Unless `isDone` is then set, at least one more device follows. */
  *next(): Steps<DeviceList> {
    const parts = this.#rest === undefined ? [] : [this.#rest];
    for (let count = this.#rest?.paths.length ?? 0; count <= this.#maxDevices && !this.isDone; ) {
      const chosen = yield* this.#walk.next();
      const list = chosen && listOf(yield* this.#kinds.of(chosen));
      this.isDone = list === undefined;
      if (list === undefined || list.paths.length === 0) continue;
      parts.push(list);
      count += list.paths.length;
    }
    const all = parts.length === 1 ? (parts[0] as DeviceList) : joinLists(parts);
    this.#rest = this.isDone ? undefined : partOfList(all, this.#maxDevices, all.paths.length);
    return partOfList(all, 0, this.#maxDevices);
  }
}

export function listOf({ table, rows, kinds }: SelectedRows): DeviceList {
  const paths = new Array<string>(rows.length);
  for (let at = 0; at < rows.length; at++) paths[at] = table.paths[rows[at] as number] as string;
  return { paths, ids: rowsAt(table.ids, rows), kinds };
}

function joinLists(lists: readonly DeviceList[]): DeviceList {
  const paths = ([] as string[]).concat(...lists.map((list) => list.paths));
  const kinds = ([] as DeviceKind[]).concat(...lists.map((list) => list.kinds));
  return { paths, ids: joined(lists.map(({ ids }) => ids as Uint32Array)), kinds };
}

/** Returns devices [from, to) of a list. A complete list keeps its identity. */
export function partOfList(list: DeviceList, from: number, to: number): DeviceList {
  const { paths, ids, kinds } = list;
  if (from === 0 && to >= paths.length) return list;
  return { paths: paths.slice(from, to), ids: ids?.slice(from, to), kinds: kinds.slice(from, to) };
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
  const { budget, pacer } = context;
  const paths = devicePathsOf(context);
  const shared = await drive(sharedRows(context, paths), pacer);
  const rowKinds = new RowKinds(context, paths);
  const walk = new DeviceWalk(context, paths, shared, found.first.paths.at(-1));
  const lists = new ListReader(walk, rowKinds, maxListed(context));
  while (!lists.isDone) {
    const list = await drive(lists.next(), pacer);
    if (list.paths.length > 0) yield list;
  }
  budget.release(kindsBytes(rowKinds.kinds.byKey.values()));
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
