/* Selects what a fragment reads: devices with their kinds, and from those its tag sets or its list of series. */

import type { Series } from "@ringtide/engine";
import type { Column, LastNames } from "@ringtide/tsfile";
import { batchBytes } from "../columns.ts";
import type { DeviceSeries, Predicate, ResolvedSeries, SetsOperation } from "../model.ts";
import { leafSeries } from "../plan/range.ts";
import { isInPart, measurementKey } from "../resumed.ts";
import { comparePaths, filtersEachDevice, runsOfDevices, seriesBytes } from "../series.ts";
import { type TagSet, tagSetOf } from "../set-batch.ts";
import { choiceKey } from "../wire/fragment.ts";
import type { Work } from "../work.ts";
import { paced, sortOrder } from "../work.ts";
import { type DeviceKind, DeviceKinds, kindBytes, storedSeries } from "./device-kinds.ts";
import { DevicePaths, deviceOrderOf } from "./device-paths.ts";
import { type Matched, type ReplicaContext, resolvedAs, resolvedBytes, resolveSeries } from "./resolve.ts";
import { TagPositions, tagOf } from "./series-tags.ts";
import { type ChosenDevices, chosenAmong, chosenAtOnce, chosenDevices } from "./tag-index.ts";

/** Consecutive devices that a query reads, with the kind of each. */
export interface DeviceList {
  readonly paths: readonly string[];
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
const MEMORY_PARTS = 8;
const DEVICES_PER_STEP = 64;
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
function selectionKey({ reader, fragment }: ReplicaContext): string {
  const { operation } = fragment;
  return JSON.stringify([
    reader.group,
    fragment.patterns,
    fragment.filterPatterns,
    fragment.visible,
    choiceKey(fragment),
    filtersEachDevice(fragment),
    leafSeries(fragment.predicate),
    fragment.numbersSeries,
    fragment.hasProperties,
    fragment.tagKeys,
    fragment.byDevice,
    fragment.maxMemoryBytes,
    operation.kind,
    operation.kind === "aggregate" && operation.levels,
    operation.kind === "sets" && [operation.keys, operation.tags, operation.reversesSets, fragment.descending],
  ]);
}

/** The result may be of an earlier schema version. */
function cachedSelection({ fragment, selections: cache }: ReplicaContext, key: string): Selection | undefined {
  return fragment.resumed === undefined ? (cache.get(key) as Selection | undefined) : undefined;
}

function cacheSelection({ fragment, reader, selections: cache }: ReplicaContext, selection: Selection): void {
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

function kindsBytes(kinds: Iterable<DeviceKind>): number {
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
    selection = await select(context, key, selection);
    cacheSelection(context, { key, found: selection.found, kindsByKey: selection.kindsByKey });
  }
  const { found } = selection;
  context.budget.reserve(kindsBytes(found.kinds) + found.first.paths.length * DEVICE_BYTES);
  return found;
}

/** Updates an outdated selection if possible, and otherwise walks the schema. The caller charges the result. */
async function select(context: ReplicaContext, key: string, outdated: Selection | undefined): Promise<Selection> {
  const updated = outdated && (await withNewDevices(context, outdated));
  if (updated !== undefined) return updated;
  const { version } = context.reader.schema;
  const walk = new DeviceWalk(context, {});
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

async function* laterLists(context: ReplicaContext, found: FoundDevices): AsyncGenerator<DeviceList> {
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
}

/** Visits the selected devices in order, and assigns their kinds. */
class DeviceWalk {
  readonly kinds: DeviceKinds;
  isDone = false;
  readonly #context: ReplicaContext;
  readonly #paths: DevicePaths;
  readonly #chunks: AsyncIterator<ChosenDevices> | undefined;
  #devices: Iterator<string>;
  #partly: ChosenDevices["partly"];
  #after: string | undefined;
  #list = new ListBuilder();

  constructor(context: ReplicaContext, { after, among, kindsByKey }: WalkOptions) {
    this.kinds = new DeviceKinds(context, kindsByKey);
    this.#context = context;
    this.#paths = new DevicePaths(context.fragment.patterns);
    this.#after = after;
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
  readonly heldBytes: number;
  readonly peakBytes: number;
  /** The series that had rows in the latest response, and their names. */
  readonly shown?: { readonly series: readonly ResolvedSeries[]; readonly names: LastNames };
}

/** The cache memory per series and per device, in addition to what a query is charged for the series. */
const SERIES_BYTES = 64;
const LAST_DEVICE_BYTES = 192;

/** Returns the cached series, if they are current. They are charged the same memory as freshly resolved ones. */
export function cachedLastSeries(context: ReplicaContext): LastSeries | undefined {
  const { reader, budget } = context;
  const kept = cachedSelection(context, selectionKey(context))?.last;
  if (kept?.version !== reader.schema.version) return undefined;
  budget.reserve(kept.peakBytes);
  budget.release(kept.peakBytes - kept.heldBytes);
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
  let heldBytes = 0;
  let peakBytes = 0;
  let hasAliases = false;
  for (const { device, series } of runsOfDevices(all)) {
    devices.push({ device, series });
    for (const one of series) {
      if (context.pacer.isDue) await context.pacer.pace();
      const kind = one.patterns.join();
      if (!firsts.has(kind)) firsts.set(kind, one);
      heldBytes += seriesBytes(one);
      peakBytes += seriesBytes(one) * one.patterns.length;
      hasAliases ||= one.storedPath !== undefined;
    }
  }
  return { devices, named: Array.from(firsts.values()), count: all.length, hasAliases, heldBytes, peakBytes };
}

export function cacheLastSeries(context: ReplicaContext, last: LastSeries): void {
  const selection = cachedSelection(context, last.key);
  const isCurrent = last.version === context.reader.schema.version;
  if (isCurrent && selection?.found.version === last.version) cacheSelection(context, { ...selection, last });
}

function cachedLastBytes({ devices, count, peakBytes, shown }: LastSeries): number {
  const namesBytes = shown === undefined ? 0 : batchBytes(shown.names.batch);
  return peakBytes + count * SERIES_BYTES + devices.length * LAST_DEVICE_BYTES + namesBytes;
}

type StoredTags = Series["tags"];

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

interface Member {
  readonly path: string;
  readonly kind: DeviceKind;
  readonly tags: StoredTags;
  readonly name: string;
  readonly set: TagSet;
  /** Its position in the `Members` that are being extended. */
  readonly previous: number | undefined;
}

/** The entries of a member in the lists, and the ids that the engine keeps for it. */
const MEMBER_BYTES = 64;
const SET_BYTES = 40;
const ADVICE = "select fewer devices with a condition on tags or a narrower path";

/** Finds the members. Those of an earlier query are reused, and extended by new devices. */
export async function findMembers(context: ReplicaContext, operation: SetsOperation): Promise<Members> {
  const { reader, budget, pacer } = context;
  const key = selectionKey(context);
  const cached = cachedSelection(context, key);
  if (cached?.found.version === reader.schema.version && cached.members !== undefined) {
    budget.reserve(cached.members.sizeBytes, ADVICE);
    return cached.members;
  }
  const beforeBytes = budget.usedBytes;
  const { found, kindsByKey, added, members: earlier } = await select(context, key, cached);
  let members = earlier;
  if (members === undefined || added !== undefined) {
    const listed: Member[] = [];
    const adding = addMembers(context, operation, (earlier && added) ?? found.first, listed);
    while (adding.next().done !== true) if (pacer.isDue) await pacer.pace();
    if (found.hasMore)
      for await (const list of laterLists(context, found))
        await paced(addMembers(context, operation, list, listed), pacer);
    members = await paced(orderMembers(context, operation, listed, earlier), pacer);
  }
  budget.release(budget.usedBytes - beforeBytes);
  budget.reserve(members.sizeBytes, ADVICE);
  cacheSelection(context, { key, found, kindsByKey, members });
  return members;
}

function* addMembers(
  context: ReplicaContext,
  { keys, tags: selected, reversesSets }: SetsOperation,
  { paths, kinds }: DeviceList,
  members: Member[],
): Work<void> {
  const { reader, fragment, budget } = context;
  const used = reader.schema.hasStoredTags
    ? [...new Set([...keys, ...selected, ...filteredTags(fragment.predicate)])]
    : [];
  const split = used.length === 0 ? undefined : splitter(context, used);
  const add = (path: string, kind: DeviceKind, tags: StoredTags, name: string) => {
    const set = tagSetOf(keys.map((key) => tagOf({ device: path, tags }, key) ?? ""));
    if (!isInPart(fragment.resumed?.part, set, reversesSets)) return;
    budget.reserve(MEMBER_BYTES + SET_BYTES + set.length, ADVICE);
    members.push({ path, kind, tags, name, set, previous: undefined });
  };
  for (let at = 0; at < paths.length; at++) {
    const path = paths[at] as string;
    const kind = kinds[at] as DeviceKind;
    if (split === undefined || reader.schema.ofDevice(path).every(({ tags }) => tags === undefined))
      add(path, kind, undefined, path);
    else for (const part of split(path, kind)) add(path, part.kind, part.tags, part.name);
    if ((at + 1) % DEVICES_PER_STEP === 0 || keys.length + used.length > DEVICES_PER_STEP) yield;
  }
}

/** Returns a function that groups the selected series of a device by their values for the `used` tags. */
function splitter(
  { reader, fragment, budget }: ReplicaContext,
  used: readonly string[],
): (device: string, kind: DeviceKind) => Pick<Member, "kind" | "tags" | "name">[] {
  const filtered = new Set(leafSeries(fragment.predicate).flat());
  const known = new Map<string, DeviceKind>();
  const partOf = (whole: DeviceKind, selected: readonly ResolvedSeries[]): DeviceKind => {
    const key = JSON.stringify([whole.series[0]?.path, whole.selected, selected.map(({ measurement }) => measurement)]);
    let kind = known.get(key);
    if (kind !== undefined) return kind;
    const others = whole.series.filter((one) => filtered.has(one.measurement) && !selected.includes(one));
    const series = [...selected, ...others.map((one) => ({ ...one, patterns: [] }))];
    kind = { series, selected: selected.length, stored: series.map(storedSeries) };
    budget.reserve(kindBytes(kind), ADVICE);
    known.set(key, kind);
    return kind;
  };
  return (device, kind) => {
    const tagsOf = (one: ResolvedSeries | undefined) => reader.schema.find(device, one?.measurement ?? "")?.tags;
    const groups = Map.groupBy(kind.series.slice(0, kind.selected), (one) => {
      const tagged = { device, tags: tagsOf(one) };
      return tagSetOf(used.map((key) => tagOf(tagged, key) ?? ""));
    });
    if (groups.size === 1) return [{ kind, tags: tagsOf(kind.series[0]), name: device }];
    return Array.from(groups, ([values, series]) => {
      return { kind: partOf(kind, series), tags: tagsOf(series[0]), name: `${device}\0${values}` };
    });
  };
}

/** Sorts new members among the earlier ones, and divides all into sets. */
function* orderMembers(
  { fragment, budget }: ReplicaContext,
  operation: SetsOperation,
  added: readonly Member[],
  earlier: Members | undefined,
): Work<Members> {
  const found = earlier === undefined ? added : (yield* listMembers(earlier)).concat(added);
  const setSign = operation.reversesSets ? -1 : 1;
  const nameSign = fragment.descending ? -1 : 1;
  const order = new Uint32Array(found.length);
  for (let at = 0; at < order.length; at++) order[at] = at;
  yield* sortOrder(order, (a, b) => {
    const one = found[a] as Member;
    const other = found[b] as Member;
    return setSign * comparePaths(one.set, other.set) || nameSign * comparePaths(one.name, other.name);
  });
  const kindSet = new Set(earlier?.distinctKinds);
  for (const { kind } of added) kindSet.add(kind);
  const paths: string[] = [];
  const kinds: DeviceKind[] = [];
  const tags: StoredTags[] = [];
  const names: string[] = [];
  const sets: TagSet[] = [];
  const starts: number[] = [];
  const setOf = new Uint32Array(found.length);
  const usedTags = operation.tags.concat(filteredTags(fragment.predicate));
  const tagPositions = new TagPositions({ paths, tags }, found.length, usedTags, budget.maxBytes / MEMORY_PARTS);
  let seriesCount = 0;
  let sizeBytes = found.length * MEMBER_BYTES + kindsBytes(kindSet);
  for (let at = 0; at < order.length; at++) {
    const member = found[order[at] as number] as Member;
    paths.push(member.path);
    kinds.push(member.kind);
    tags.push(member.tags);
    names.push(member.name);
    if (member.set !== sets.at(-1)) {
      sets.push(member.set);
      starts.push(at);
      sizeBytes += SET_BYTES + member.set.length;
    }
    setOf[at] = sets.length - 1;
    seriesCount += member.kind.selected;
    if (earlier !== undefined && member.previous !== undefined)
      tagPositions.copy(at, earlier.tagPositions, member.previous);
    if ((at + 1) % DEVICES_PER_STEP === 0) yield;
  }
  starts.push(found.length);
  const distinctKinds = Array.from(kindSet);
  return { paths, kinds, tags, names, sets, setOf, starts, distinctKinds, seriesCount, tagPositions, sizeBytes };
}

function* listMembers({ paths, kinds, tags, names, sets, setOf }: Members): Work<Member[]> {
  const members: Member[] = [];
  for (const [at, path] of paths.entries()) {
    const set = sets[setOf[at] as number] as TagSet;
    members.push({ path, kind: kinds[at] as DeviceKind, tags: tags[at], name: names[at] as string, set, previous: at });
    if (at % DEVICES_PER_STEP === 0) yield;
  }
  return members;
}

/** The series that determine the columns: the first with each measurement, type and patterns. */
export function namedSeries({ distinctKinds }: Members): ResolvedSeries[] {
  const firsts = new Map<string, ResolvedSeries>();
  for (const { series, selected } of distinctKinds)
    for (const one of series.slice(0, selected)) {
      const key = measurementKey(one);
      if (!firsts.has(key)) firsts.set(key, one);
    }
  return [...firsts.values()].sort((a, b) => comparePaths(a.path, b.path));
}

/** Returns undefined for a tag that is missing or empty. */
export function tagOfMember({ tagPositions }: Members, member: number, key: string): string | undefined {
  return tagPositions.value(member, key);
}

/** Returns a TEXT column with the `tagOfMember` of each row. */
export function tagColumn({ tagPositions }: Members, key: string, memberOfRow: ArrayLike<number>): Column {
  return tagPositions.column(memberOfRow, key);
}

/** The keys of the tags that a predicate reads. */
export function filteredTags(predicate: Predicate | undefined): string[] {
  if (predicate === undefined) return [];
  return [...new Set(leafSeries(predicate).flat())].flatMap((name) => /^TAGS\((.*)\)$/s.exec(name)?.[1] ?? []);
}
