import type { Series } from "@ringtide/engine";
import type { ResolvedSeries, SetsOperation } from "../../model.ts";
import { leafSeries } from "../../plan/range.ts";
import { isInPart, measurementKey } from "../../resumed.ts";
import { comparePaths } from "../../series.ts";
import { type TagSet, tagSetOf } from "../../set-batch.ts";
import { choiceKey } from "../../wire/properties.ts";
import { type DeviceKind, kindBytes, seriesOfDevice, storedSeries } from "../device-kinds.ts";
import { type DeviceList, deviceLists, findDevices } from "../found-devices.ts";
import type { ReplicaContext } from "../resolve.ts";
import { tagOf } from "../series-tags.ts";
import { filteredTags } from "./member-filter.ts";
import { paced, sortOrder } from "./sort-order.ts";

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
const DEVICES_PER_STEP = 64;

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
