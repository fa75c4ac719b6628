/* Orders the selected devices by tag set, for ALIGN BY TAGS. */

import { drive, type Steps } from "@ringtide/common";
import type { DeviceTags } from "@ringtide/tsfile";
import { splitLastNode } from "../expressions/held.ts";
import type { Predicate, ResolvedSeries, SetsOperation } from "../model.ts";
import { leafSeries } from "../plan/range.ts";
import { isInPart, measurementKey } from "../resumed.ts";
import { comparePaths } from "../series.ts";
import type { TagSet } from "../set-batch.ts";
import { type DeviceKind, kindBytes, RowKinds, storedSeries } from "./device-kinds.ts";
import { type DevicePaths, devicePathsOf } from "./device-paths.ts";
import { DEVICES_PER_STEP, DeviceRows, type RowsView, type StoredTags, sharedRows } from "./device-rows.ts";
import { DeviceWalk } from "./device-walk.ts";
import { neededMeasurements, type ReplicaContext } from "./resolve.ts";
import { type ColumnSource, columnOf, encodedColumn, type RowColumn, tagSetSource } from "./row-columns.ts";
import { joined, rowsAt } from "./row-lists.ts";
import {
  type DeviceList,
  isReusable,
  isSameState,
  kindsBytes,
  listOf,
  selectedIn,
  selectionKey,
  stateOf,
  type TableState,
} from "./selection.ts";

/**
 * The members of a group's tag sets, in the order of the result. A member is a device. If the series of a device store
 * different values for a tag that the query uses, it is several members, each with some of the series.
 */
interface OrderedMembers extends DeviceList {
  /** Each member's row in the table. */
  readonly rows: Uint32Array;
  /** Orders the members of a set: the path, followed by the tag values if the device is several members. */
  readonly names: readonly string[];
  readonly sets: readonly TagSet[];
  /** Each member's position in `sets`. */
  readonly setOf: Uint32Array;
  /** The first member of each set, followed by the number of members. */
  readonly starts: Uint32Array;
  readonly distinctKinds: readonly DeviceKind[];
  readonly seriesCount: number;
  /** The memory that a query is charged. */
  readonly sizeBytes: number;
}

export interface Members extends OrderedMembers {
  /** A row keeps its number and its tags while devices are added, so that what is derived from them stays valid. */
  readonly table: DeviceTags & Pick<DeviceRows, "key" | "paths" | "hasStoredTags" | "tagsAt" | "maxPathLength">;
  /** Names the table in a cache. Its successors have the same key. */
  readonly tableKey: string;
}

/** It does not refer to a shared table, which it would keep in memory after its eviction. */
interface CachedMembers {
  readonly version: symbol;
  readonly state: TableState | undefined;
  readonly ordered: OrderedMembers;
  readonly ownTable: DeviceRows | undefined;
}

/** The entries of a member in the lists, and the arrays that scans keep by position. */
const MEMBER_BYTES = 64;
const SET_BYTES = 40;
const ADVICE = "select fewer devices with a condition on tags or a narrower path";

/** Finds the members. Those of an earlier query are reused if none of the candidates has changed. */
export function findMembers(context: ReplicaContext, operation: SetsOperation): Members | Promise<Members> {
  return drive(selectMembers(context, operation), context.pacer);
}

function* selectMembers(context: ReplicaContext, operation: SetsOperation): Steps<Members> {
  const { fragment, reader, budget, selections: cache } = context;
  const key = `members ${selectionKey(context)}`;
  const { version } = reader.schema;
  const cached = fragment.resumed === undefined ? (cache.get(key) as CachedMembers | undefined) : undefined;
  let found = cached?.version === version && cached.ownTable && { ordered: cached.ordered, table: cached.ownTable };
  if (!found) {
    const paths = devicePathsOf(context);
    const shared = yield* sharedRows(context, paths);
    if (cached !== undefined && shared !== undefined && isSameState(cached.state, shared))
      found = { ordered: cached.ordered, table: cached.ownTable ?? shared.table };
    else {
      const beforeBytes = budget.usedBytes;
      found = yield* orderMembers(context, operation, yield* listDevices(context, paths, shared));
      budget.release(budget.usedBytes - beforeBytes);
      const { ordered, table } = found;
      const ownTable = table === shared?.table ? undefined : table;
      const entry: CachedMembers = { version, state: stateOf(shared), ordered, ownTable };
      if (isReusable(context, version, ordered.distinctKinds))
        cache.put(key, entry, ordered.sizeBytes + (ownTable?.sizeBytes ?? 0));
    }
  }
  budget.reserve(found.ordered.sizeBytes, ADVICE);
  return { ...found.ordered, table: found.table, tableKey: found.table.key ?? key };
}

/** Devices or members, as rows of one table. Without `names`, each is named by its path. */
interface MemberRows {
  readonly table: DeviceRows;
  readonly rows: Uint32Array;
  readonly kinds: readonly DeviceKind[];
  readonly names?: readonly string[] | undefined;
}

/** Returns all selected devices in path order. Those of several tables are copied into one. */
function* listDevices(context: ReplicaContext, paths: DevicePaths, shared: RowsView | undefined): Steps<MemberRows> {
  const walk = new DeviceWalk(context, paths, shared);
  const rowKinds = new RowKinds(context, paths, context.fragment.maxSeries);
  const rowLists: Uint32Array[] = [];
  let kinds: readonly DeviceKind[] = [];
  let table: DeviceRows | undefined;
  for (let chosen = yield* walk.next(); chosen !== undefined; chosen = yield* walk.next()) {
    const selected = yield* rowKinds.of(chosen);
    const { rows } = selected;
    context.budget.reserve(rows.length * MEMBER_BYTES, ADVICE);
    table ??= walk.isLastTable ? selected.table : new DeviceRows();
    for (let at = 0; table !== selected.table && at < rows.length; at++) {
      rows[at] = table.copy(selected.table, rows[at] as number);
      if ((at + 1) % (DEVICES_PER_STEP * DEVICES_PER_STEP) === 0) yield;
    }
    rowLists.push(rows);
    kinds = kinds.length === 0 ? selected.kinds : kinds.concat(selected.kinds);
  }
  table ??= new DeviceRows();
  const rows = rowLists.length === 1 ? (rowLists[0] as Uint32Array) : joined(rowLists);
  const positions = context.fragment.byDevice ? undefined : yield* table.inPathOrder(rows);
  return membersAt({ table, rows, kinds }, positions);
}

function membersAt(members: MemberRows, positions: Uint32Array | undefined): MemberRows {
  if (positions === undefined) return members;
  const { table, rows, kinds, names } = members;
  return {
    table,
    rows: rowsAt(rows, positions),
    kinds: itemsAt(kinds, positions),
    names: names && itemsAt(names, positions),
  };
}

function itemsAt<T>(items: readonly T[], positions: Uint32Array): T[] {
  const taken = new Array<T>(positions.length);
  for (let at = 0; at < positions.length; at++) taken[at] = items[positions[at] as number] as T;
  return taken;
}

/** Replaces each device whose series store different values for a tag that the query uses by its parts. */
function* splitDevices(context: ReplicaContext, operation: SetsOperation, devices: MemberRows): Steps<MemberRows> {
  const { table } = devices;
  if (!table.hasMixedTags) return devices;
  const used = [...new Set([...operation.keys, ...operation.tags, ...filteredTags(context.fragment.predicate)])];
  if (used.length === 0) return devices;
  const split = splitter(context, operation, used);
  const rows: number[] = [];
  const kinds: DeviceKind[] = [];
  const names: string[] = [];
  for (const [at, row] of devices.rows.entries()) {
    const whole = { kind: devices.kinds[at] as DeviceKind, tags: table.tagsAt(row), name: table.paths[row] as string };
    const parts = table.isMixed(row) ? split(whole.name, whole.kind) : [whole];
    context.budget.reserve((parts.length - 1) * MEMBER_BYTES, ADVICE);
    for (const { kind, tags, name } of parts.sort((a, b) => comparePaths(a.name, b.name))) {
      rows.push(table.rowWithTags(row, tags));
      kinds.push(kind);
      names.push(name);
    }
    if ((at + 1) % DEVICES_PER_STEP === 0 || used.length > DEVICES_PER_STEP) yield;
  }
  return { table, rows: new Uint32Array(rows), kinds, names };
}

interface DevicePart {
  readonly kind: DeviceKind;
  readonly tags: StoredTags;
  readonly name: string;
}

/** Returns a function that groups the selected series of a device by their values for the `used` tags. */
function splitter(
  { reader, fragment, budget }: ReplicaContext,
  operation: SetsOperation,
  used: readonly string[],
): (device: string, kind: DeviceKind) => DevicePart[] {
  const filtered = neededMeasurements(fragment);
  const { textOf } = tagSetSource(used, operation.isForTagGroups);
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
    const groups = Map.groupBy(subjects, (one) => textOf({ device, tags: tagsOf(one) }));
    if (groups.size <= 1) return [{ kind, tags: tagsOf(subjects[0] ?? kind.series[0]), name: device }];
    return Array.from(groups, ([values, series]) => {
      return { kind: partOf(kind, series), tags: tagsOf(series[0]), name: `${device}\0${values}` };
    });
  };
}

/** Sorts devices that are in path order by their tag sets, by counting. */
function* orderMembers(
  context: ReplicaContext,
  operation: SetsOperation,
  devices: MemberRows,
): Steps<{ readonly ordered: OrderedMembers; readonly table: DeviceRows }> {
  const { fragment } = context;
  const { keys, isForTagGroups, reversesSets } = operation;
  const all = yield* splitDevices(context, operation, devices);
  const { table } = all;
  const column = yield* setColumn(context, all, tagSetSource(keys, isForTagGroups));
  const sorted = yield* column.sortedCodes();
  const counts = countCodes(column, all.rows);
  const part = fragment.resumed?.part;
  for (let code = 0; part !== undefined && code < counts.length; code++)
    if (!isInPart(part, column.values[code] as string, reversesSets)) counts[code] = 0;
  const { sets, starts } = numberSets(column, reversesSets ? sorted.toReversed() : sorted, counts);
  yield;
  const { positions, setOf } = sortBySet(all.rows, column.codes, counts, starts, fragment.descending);
  const { rows, kinds, names } = membersAt(all, positions);
  yield;
  const { paths, ids } = listOf({ table, rows, kinds });
  const distinctKinds = distinctKindsOf(part === undefined ? all.kinds : kinds);
  const sizeBytes =
    rows.length * MEMBER_BYTES + sets.length * (SET_BYTES + column.averageLength) + kindsBytes(distinctKinds);
  const seriesCount = selectedIn(kinds);
  return {
    ordered: {
      paths,
      ids,
      kinds,
      rows,
      names: names ?? paths,
      sets,
      setOf,
      starts,
      distinctKinds,
      seriesCount,
      sizeBytes,
    },
    table,
  };
}

/** Fails with QUERY_TOO_LARGE if the sets that the column has lacked exceed the query's memory. */
function* setColumn(context: ReplicaContext, { table, rows }: MemberRows, source: ColumnSource): Steps<RowColumn> {
  const { budget } = context;
  const column = columnOf(context, table, source);
  // A dictionary takes up to twice the memory that its values take in a result.
  const maxBytes = column.sizeBytes + 2 * budget.maxBytes;
  yield* encodedColumn(context, table, rows, source, maxBytes, column);
  if (column.sizeBytes > maxBytes) budget.reserve(budget.maxBytes + 1, ADVICE);
  return column;
}

function countCodes({ codes, values }: RowColumn, rows: Uint32Array): Uint32Array {
  const counts = new Uint32Array(values.length);
  for (let at = 0; at < rows.length; at++) (counts[codes[rows[at] as number] as number] as number)++;
  return counts;
}

/** Numbers the codes that have members, in this order. It replaces each count by the number of the set plus 1. */
function numberSets({ values }: RowColumn, order: Uint32Array, counts: Uint32Array): Pick<Members, "sets" | "starts"> {
  let setCount = 0;
  for (let code = 0; code < counts.length; code++) if (counts[code] !== 0) setCount++;
  const sets = new Array<TagSet>(setCount);
  const starts = new Uint32Array(setCount + 1);
  for (let at = 0, set = 0; at < order.length; at++) {
    const code = order[at] as number;
    if (counts[code] === 0) continue;
    sets[set] = values[code] as TagSet;
    starts[set + 1] = (starts[set] as number) + (counts[code] as number);
    counts[code] = ++set;
  }
  return { sets, starts };
}

/** The members of a set keep their order, or get the reverse. `positions` is undefined if all keep their places. */
function sortBySet(
  rows: Uint32Array,
  codes: Uint32Array,
  setOfCode: Uint32Array,
  starts: Uint32Array,
  isReversed: boolean,
): { readonly positions: Uint32Array | undefined; readonly setOf: Uint32Array } {
  const next = starts.slice();
  const positions = new Uint32Array(starts.at(-1) as number);
  const setOf = new Uint32Array(positions.length);
  let hasMoved = positions.length < rows.length;
  for (let step = 0; step < rows.length; step++) {
    const at = isReversed ? rows.length - 1 - step : step;
    const set = (setOfCode[codes[rows[at] as number] as number] as number) - 1;
    if (set < 0) continue;
    const member = (next[set] as number)++;
    positions[member] = at;
    setOf[member] = set;
    if (member !== at) hasMoved = true;
  }
  return { positions: hasMoved ? positions : undefined, setOf };
}

function distinctKindsOf(kinds: readonly DeviceKind[]): readonly DeviceKind[] {
  const distinct = new Set<DeviceKind>();
  for (let at = 0; at < kinds.length; at++)
    if (at === 0 || kinds[at] !== kinds[at - 1]) distinct.add(kinds[at] as DeviceKind);
  return Array.from(distinct);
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
export function tagOfMember({ table, rows }: Members, member: number, key: string): string | undefined {
  return table.value(rows[member] as number, key);
}

/** The keys of the tags that a predicate reads. */
export function filteredTags(predicate: Predicate | undefined): string[] {
  if (predicate === undefined) return [];
  return [...new Set(leafSeries(predicate).flat())].flatMap((name) => /^TAGS\((.*)\)$/s.exec(name)?.[1] ?? []);
}
