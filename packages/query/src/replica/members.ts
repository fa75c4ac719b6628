import { splitLastNode } from "../expressions/held.ts";
import type { Predicate, ResolvedSeries, SetsOperation } from "../model.ts";
import { leafSeries } from "../plan/range.ts";
import { isInPart, measurementKey } from "../resumed.ts";
import { comparePaths } from "../series.ts";
import { markedValue, type TagSet, tagSetOf } from "../set-batch.ts";
import type { Work } from "../work.ts";
import { paced, sortOrder } from "../work.ts";
import { type DeviceKind, kindBytes, storedSeries } from "./device-kinds.ts";
import type { ReplicaContext } from "./resolve.ts";
import { neededMeasurements } from "./resolve.ts";
import {
  cachedSelection,
  cacheSelection,
  DEVICES_PER_STEP,
  type DeviceList,
  kindsBytes,
  laterLists,
  MEMORY_PARTS,
  type Members,
  type StoredTags,
  selectDevices,
  selectionKey,
} from "./selection.ts";
import { type Tagged, TagPositions, tagOf } from "./series-tags.ts";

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
  const { found, kindsByKey, added, members: earlier } = await selectDevices(context, key, cached);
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
  operation: SetsOperation,
  { paths, kinds }: DeviceList,
  members: Member[],
): Work<void> {
  const { keys, tags: selected, reversesSets } = operation;
  const { reader, fragment, budget } = context;
  const used = reader.schema.hasStoredTags
    ? [...new Set([...keys, ...selected, ...filteredTags(fragment.predicate)])]
    : [];
  const split = used.length === 0 ? undefined : splitter(context, operation, used);
  const add = (path: string, kind: DeviceKind, tags: StoredTags, name: string) => {
    const set = tagSetFor({ device: path, tags }, keys, operation);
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

function tagSetFor(tagged: Tagged, keys: readonly string[], { isForTagGroups }: SetsOperation): TagSet {
  const values = keys.map((key) => tagOf(tagged, key));
  return tagSetOf(values.map((value) => (isForTagGroups === true ? markedValue(value) : (value ?? ""))));
}

/** Returns a function that groups the selected series of a device by their values for the `used` tags. */
function splitter(
  { reader, fragment, budget }: ReplicaContext,
  operation: SetsOperation,
  used: readonly string[],
): (device: string, kind: DeviceKind) => Pick<Member, "kind" | "tags" | "name">[] {
  const filtered = neededMeasurements(fragment);
  const known = new Map<string, DeviceKind>();
  const companions = new Set(fragment.pathTags?.companions);
  const isNamed = (pattern: number): boolean => companions.has(splitLastNode(fragment.patterns[pattern] ?? "").name);
  const isCompanion = (one: ResolvedSeries): boolean => companions.has(one.measurement) && one.patterns.every(isNamed);
  const partOf = (whole: DeviceKind, own: readonly ResolvedSeries[]): DeviceKind => {
    const key = JSON.stringify([whole.series[0]?.path, whole.selected, own.map(({ measurement }) => measurement)]);
    let kind = known.get(key);
    if (kind !== undefined) return kind;
    const selected = whole.series.slice(0, whole.selected).flatMap((one) => {
      if (own.includes(one)) return [one];
      return companions.has(one.measurement) ? [{ ...one, patterns: one.patterns.filter(isNamed) }] : [];
    });
    const others = whole.series.filter((one) => filtered.has(one.measurement) && !selected.includes(one));
    const series = [...selected, ...others.map((one) => ({ ...one, patterns: [] }))];
    kind = { series, selected: selected.length, stored: series.map(storedSeries) };
    budget.reserve(kindBytes(kind), ADVICE);
    known.set(key, kind);
    return kind;
  };
  return (device, kind) => {
    const tagsOf = (one: ResolvedSeries | undefined) => reader.schema.find(device, one?.measurement ?? "")?.tags;
    const subjects = kind.series.slice(0, kind.selected).filter((one) => !isCompanion(one));
    const groups = Map.groupBy(subjects, (one) => tagSetFor({ device, tags: tagsOf(one) }, used, operation));
    if (groups.size <= 1) return [{ kind, tags: tagsOf(subjects[0] ?? kind.series[0]), name: device }];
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
export function namedSeries({ distinctKinds }: Members, { isForTagGroups }: SetsOperation): ResolvedSeries[] {
  const firsts = new Map<string, ResolvedSeries>();
  for (const { series, selected } of distinctKinds)
    for (const one of series.slice(0, selected)) {
      const key = isForTagGroups === true ? `${one.device.includes(":")} ${measurementKey(one)}` : measurementKey(one);
      const known = firsts.get(key);
      if (known === undefined || (isForTagGroups === true && one.path < known.path)) firsts.set(key, one);
    }
  return [...firsts.values()].sort((a, b) => comparePaths(a.path, b.path));
}

/** Returns undefined for a tag that is missing or empty. */
export function tagOfMember({ tagPositions }: Members, member: number, key: string): string | undefined {
  return tagPositions.value(member, key);
}

/** The keys of the tags that a predicate reads. */
export function filteredTags(predicate: Predicate | undefined): string[] {
  if (predicate === undefined) return [];
  return [...new Set(leafSeries(predicate).flat())].flatMap((name) => /^TAGS\((.*)\)$/s.exec(name)?.[1] ?? []);
}
