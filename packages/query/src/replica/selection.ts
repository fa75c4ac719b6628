import type { Series } from "@ringtide/engine";
import type { LastNames } from "@ringtide/tsfile";
import { batchBytes } from "../columns.ts";
import type { DeviceSeries, Predicate, ResolvedSeries, SetsOperation } from "../model.ts";
import { leafSeries } from "../plan/range.ts";
import { isInPart, measurementKey } from "../resumed.ts";
import { comparePaths, filtersEachDevice, runsOfDevices, seriesBytes } from "../series.ts";
import { type TagSet, tagSetOf } from "../set-batch.ts";
import { choiceKey } from "../wire/fragment.ts";
import { type DeviceKind, DeviceKinds, kindBytes, seriesOfDevice, storedSeries } from "./device-kinds.ts";
import { DevicePaths } from "./device-paths.ts";
import { type Matched, type ReplicaContext, resolvedAs, resolvedBytes, resolveSeries } from "./resolve.ts";
import { tagOf } from "./series-tags.ts";
import { paced, sortOrder } from "./sets/sort-order.ts";
import { chosenDevices } from "./tag-index.ts";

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
  readonly devices: readonly (DeviceSeries & { readonly measurements: readonly string[] })[];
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

function keyOf({ fragment, reader }: ReplicaContext): string {
  const { patterns, filterPatterns, visible, numbersSeries, hasProperties, maxMemoryBytes } = fragment;
  return JSON.stringify([
    reader.group,
    patterns,
    filterPatterns,
    choiceKey(fragment),
    visible,
    numbersSeries,
    hasProperties,
    maxMemoryBytes,
  ]);
}

/** Returns the cached series, if they are current. They are charged the same memory as freshly resolved ones. */
export function cachedLastSeries(context: ReplicaContext): LastSeries | undefined {
  const { reader, budget, lastSeries: cache } = context;
  const kept = cache.get(keyOf(context)) as LastSeries | undefined;
  if (kept?.version !== reader.schema.version) return undefined;
  budget.reserve(kept.peakBytes);
  budget.release(kept.peakBytes - kept.heldBytes);
  return kept;
}

/** Resolves the series, and caches them. */
export async function resolveLastSeries(context: ReplicaContext): Promise<LastSeries> {
  const found = { key: keyOf(context), version: context.reader.schema.version, ...(await find(context)) };
  keep(context, found);
  return found;
}

async function find(context: ReplicaContext): Promise<Omit<LastSeries, "key" | "version">> {
  const all = await seriesToRead(context);
  const devices: LastSeries["devices"][number][] = [];
  const firsts = new Map<string, ResolvedSeries>();
  let [heldBytes, peakBytes, hasAliases] = [0, 0, false];
  for (const { device, series } of runsOfDevices(all)) {
    devices.push({ device, series, measurements: series.map(({ measurement }) => measurement) });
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

export function keep({ reader, lastSeries: cache }: ReplicaContext, found: LastSeries): void {
  const { key, version, devices, count, hasAliases, peakBytes, shown } = found;
  if (hasAliases || version !== reader.schema.version) return;
  const namesBytes = shown === undefined ? 0 : batchBytes(shown.names.batch);
  cache.put(
    key,
    found,
    2 * key.length + peakBytes + count * SERIES_BYTES + devices.length * LAST_DEVICE_BYTES + namesBytes,
  );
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
}

interface Cached {
  readonly version: symbol;
  readonly members: Members;
  readonly bytes: number;
}

interface Member {
  readonly path: string;
  readonly kind: DeviceKind;
  readonly tags: StoredTags;
  readonly name: string;
  readonly set: TagSet;
}

/** The entries of a member in the lists, and the ids that the engine keeps for it. */
const MEMBER_BYTES = 64;
const SET_BYTES = 40;
const ADVICE = "select fewer devices with a condition on tags or a narrower path";

/** Finds the members, or takes them from the cache if the schema is unchanged. */
export async function findMembers(context: ReplicaContext, operation: SetsOperation): Promise<Members> {
  const { reader, fragment, budget, lastSeries: cache } = context;
  const { patterns, visible, predicate, descending } = fragment;
  const { keys, tags, reversesSets } = operation;
  const asked = [patterns, visible, choiceKey(fragment), leafSeries(predicate), keys, tags, descending, reversesSets];
  const key = JSON.stringify(["sets", reader.group, ...asked]);
  const { version, hasAliases } = reader.schema;
  const isCacheable = fragment.resumed === undefined;
  const cached = isCacheable ? (cache.get(key) as Cached | undefined) : undefined;
  if (cached?.version === version) {
    budget.reserve(cached.bytes, ADVICE);
    return cached.members;
  }
  const beforeBytes = budget.usedBytes;
  const members = await ordered(context, operation, await collect(context, operation));
  budget.release(budget.usedBytes - beforeBytes);
  let bytes = members.paths.length * MEMBER_BYTES;
  for (const set of members.sets) bytes += SET_BYTES + set.length;
  for (const kind of members.distinctKinds) bytes += kindBytes(kind);
  budget.reserve(bytes, ADVICE);
  // The alias reader learns the aliases during the walk, so a later query must walk again.
  if (isCacheable && !hasAliases && version === reader.schema.version)
    cache.put(key, { version, members, bytes }, 2 * key.length + bytes);
  return members;
}

async function collect(context: ReplicaContext, operation: SetsOperation): Promise<Member[]> {
  const { keys, tags: selected, reversesSets } = operation;
  const { reader, fragment, budget, pacer } = context;
  const used = [...new Set([...keys, ...selected, ...filteredTags(fragment.predicate)])];
  const split = splitter(context, used);
  const members: Member[] = [];
  const add = (path: string, kind: DeviceKind, tags: StoredTags, name: string) => {
    const set = tagSetOf(keys.map((key) => tagOf({ device: path, tags }, key) ?? ""));
    if (!isInPart(fragment.resumed?.part, set, reversesSets)) return;
    budget.reserve(MEMBER_BYTES + SET_BYTES + set.length, ADVICE);
    members.push({ path, kind, tags, name, set });
  };
  for await (const { paths, kinds } of deviceLists(context, await findDevices(context)))
    for (const [at, path] of paths.entries()) {
      if ((at % DEVICES_PER_STEP === 0 || used.length > DEVICES_PER_STEP) && pacer.isDue) await pacer.pace();
      const kind = kinds[at] as DeviceKind;
      if (used.length === 0 || reader.schema.ofDevice(path).every(({ tags }) => tags === undefined))
        add(path, kind, undefined, path);
      else for (const part of split(path, kind)) add(path, part.kind, part.tags, part.name);
    }
  return members;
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

async function ordered(
  { fragment, pacer }: ReplicaContext,
  { reversesSets }: SetsOperation,
  found: readonly Member[],
): Promise<Members> {
  const [setSign, nameSign] = [reversesSets ? -1 : 1, fragment.descending ? -1 : 1];
  const order = new Uint32Array(found.length).map((_, at) => at);
  const compare = (a: number, b: number) => {
    const [one, other] = [found[a] as Member, found[b] as Member];
    return setSign * comparePaths(one.set, other.set) || nameSign * comparePaths(one.name, other.name);
  };
  await paced(sortOrder(order, compare), pacer);
  const members = Array.from(order, (at) => found[at] as Member);
  const [sets, starts]: [TagSet[], number[]] = [[], []];
  const setOf = new Uint32Array(members.length);
  let seriesCount = 0;
  for (const [at, { set, kind }] of members.entries()) {
    if (set !== sets.at(-1)) starts[sets.push(set) - 1] = at;
    setOf[at] = sets.length - 1;
    seriesCount += kind.selected;
  }
  starts.push(members.length);
  const kinds = members.map(({ kind }) => kind);
  return {
    paths: members.map(({ path }) => path),
    kinds,
    tags: members.map(({ tags }) => tags),
    names: members.map(({ name }) => name),
    sets,
    setOf,
    starts,
    distinctKinds: [...new Set(found.map(({ kind }) => kind))],
    seriesCount,
  };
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

export function seriesOfMember({ paths, kinds }: Members, member: number): readonly ResolvedSeries[] {
  return seriesOfDevice(kinds[member] as DeviceKind, paths[member] as string);
}

/** Returns undefined for a tag that is missing or empty. */
export function tagOfMember({ paths, tags }: Members, member: number, key: string): string | undefined {
  return tagOf({ device: paths[member] as string, tags: tags[member] }, key) || undefined;
}

/** The keys of the tags that a predicate reads. */
export function filteredTags(predicate: Predicate | undefined): string[] {
  return [...new Set(leafSeries(predicate).flat())].flatMap((name) => /^TAGS\((.*)\)$/s.exec(name)?.[1] ?? []);
}
