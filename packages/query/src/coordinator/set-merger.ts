/* Merges the groups' rows of tag sets by set, time and device. */

import { type ByteCache, drive, RingtideError, type Steps, type Stream } from "@ringtide/common";
import {
  type Column,
  type ColumnBatch,
  castColumn,
  concatBatches,
  emptyColumn,
  type SeriesType,
  sliceBatch,
  storedType,
  TagColumn,
  type TaggedRows,
  takeRows,
  typeName,
} from "@ringtide/tsfile";
import type { PartitionTags } from "../messages.ts";
import type { SetsMessage, SetsOperation } from "../model.ts";
import { rowsPerBatch } from "../operators/merge.ts";
import { type PartitionedBatch, partitioned } from "../partitions.ts";
import { comparePaths } from "../series.ts";
import type { TagSet } from "../set-batch.ts";
import type { Work } from "../work.ts";
import type { GroupReply, QueryRun } from "./reply.ts";
import { DeviceRanks, mergedTags, ReceivedDevices, RenderedTags } from "./set-devices.ts";

/** The response of one group, and where it has the merged columns. */
interface GroupSets {
  readonly reply: GroupReply;
  /** The types of the columns that the group sends. */
  readonly types: readonly SeriesType[];
  /** For each merged column, its position in the group's messages, or −1. */
  readonly places: readonly number[];
}

interface MergePlan extends Pick<SetsOperation, "maxRows" | "reversesSets" | "tags"> {
  readonly descending: boolean;
  /** The last ones are those of `tags`. */
  readonly types: readonly SeriesType[];
  /** True if the rows are partial aggregates, so that those of one set and time become one row. */
  readonly hasPartials: boolean;
  readonly beforeConversion: (values: Column, column: number) => void;
  /** Says where the statement's next run finds the order of the devices. */
  readonly keptRanks: () => { readonly cache: ByteCache<unknown>; readonly key: string } | undefined;
}

export interface MergedRows extends PartitionedBatch {
  /**
   * Set if several groups have partial aggregates for one set and time. Row i of the result is then made of the rows
   * before `runEnds[i]`, and `ends` counts the rows of the result.
   */
  readonly runEnds: readonly number[] | undefined;
}

/** A place in a message: a row, or a set without rows. */
interface Place {
  readonly message: SetsMessage;
  readonly run: number;
  readonly row: number;
}

/** Compares the rows of one set by time and device. */
function compareRows(first: Place, second: Place): number {
  const one = first.message.batch.times;
  const other = second.message.batch.times;
  if (one.base !== other.base) return one.base < other.base ? -1 : 1;
  const distance = (one.offsets[first.row] as number) - (other.offsets[second.row] as number);
  return distance === 0 ? compareNames(first, second) : distance;
}

/** Partial aggregates have no devices, and are equal. */
function compareNames({ message: a, row: i }: Place, { message: b, row: j }: Place): number {
  if (a.devices.length === 0) return 0;
  return comparePaths(a.devices[a.deviceOfRow[i] as number] as string, b.devices[b.deviceOfRow[j] as number] as string);
}

/** The next row of one group. */
class Cursor implements Place {
  message!: SetsMessage;
  run = 0;
  row = 0;
  /** The set of the next row. Undefined if the message is used up. */
  set: TagSet | undefined;
  /** The entries of the current set's rows in `DeviceRanks`, if that has ranked them. */
  entries: Uint32Array | undefined;
  /** Its position among all cursors. */
  readonly number: number;
  readonly devices: ReceivedDevices;
  readonly #group: GroupSets;
  readonly #plan: MergePlan;

  constructor(number: number, group: GroupSets, plan: MergePlan, devices: ReceivedDevices) {
    this.number = number;
    this.devices = devices;
    this.#group = group;
    this.#plan = plan;
  }

  /** The devices of the message's tag columns, unless those are plain texts. */
  get taggedRows(): TaggedRows | undefined {
    const last = (this.message as SetsMessage | undefined)?.batch.columns.at(-1);
    return last instanceof TagColumn ? last.rows : undefined;
  }

  get batch(): SetsMessage["batch"] {
    return this.message.batch;
  }

  /** The remaining rows of the current set in this message. */
  get rowsLeft(): number {
    return (this.message.ends[this.run] as number) - this.row;
  }

  get hasRow(): boolean {
    return this.rowsLeft > 0;
  }

  /** Returns false if that was the end of the set's rows in this message. */
  advance(rows = 1): boolean {
    if (this.hasRow) this.row += rows;
    if (this.hasRow) return true;
    this.set = this.message.sets[++this.run];
    this.entries = undefined;
    return false;
  }

  /** Leaves `set` undefined at the end of the response. After a failover, it skips the rows that were already sent. */
  *refill(): Steps<void> {
    const message: SetsMessage | undefined = this.message;
    const last = message && { message, run: message.sets.length - 1, row: message.batch.rows - 1 };
    while (this.set === undefined) {
      const received = yield* this.#group.reply.nextSets();
      if (received === undefined) return;
      const next = this.devices.complete(received);
      if (next.sets.length === 0) continue;
      this.#check(next.batch);
      this.message = next;
      this.run = 0;
      this.row = 0;
      this.set = next.sets[0];
      while (last !== undefined && this.set !== undefined && !this.#isAfter(last)) this.advance();
    }
  }

  /** Returns rows of the message with the merged columns, except for the last `omitted`. */
  project(from: number, to: number, omitted: number): ColumnBatch {
    const { batch } = this;
    const { types } = this.#plan;
    const kept = { ...batch, columns: batch.columns.slice(0, batch.columns.length - omitted) };
    const { rows, times, columns } = sliceBatch(kept, from, to);
    const blanks = new Map<SeriesType, Column>();
    const merged = types.slice(0, types.length - omitted).map((type, at): Column => {
      const column = columns[this.#group.places[at] as number];
      if (column !== undefined) {
        if (column.type === type) return column;
        this.#plan.beforeConversion(column, at);
        return castColumn(column, typeName(type)) ?? column;
      }
      blanks.set(type, blanks.get(type) ?? emptyColumn(type, rows));
      return blanks.get(type) as Column;
    });
    return { rows, times, columns: merged };
  }

  #isAfter(last: Place): boolean {
    const { sets, ends } = last.message;
    const order = comparePaths(this.set as TagSet, sets[last.run] as TagSet);
    if (order !== 0 || !this.hasRow) return order === (this.#plan.reversesSets ? -1 : 1);
    return last.row < (ends[last.run - 1] ?? 0) || compareRows(this, last) * (this.#plan.descending ? -1 : 1) > 0;
  }

  #check({ columns }: ColumnBatch): void {
    const { types, reply } = this.#group;
    if (columns.length === types.length && types.every((type, at) => columns[at]?.type === storedType(type))) return;
    throw new RingtideError("FRAME_MALFORMED", `group ${reply.group} sent tag sets with other columns than it named`);
  }
}

/** Holds one message per group. */
export function* mergeSets(
  { pacer, budget }: QueryRun,
  groups: readonly GroupSets[],
  plan: MergePlan,
  finish: (merged: MergedRows) => PartitionedBatch,
): Stream<PartitionedBatch> {
  const rendered = new RenderedTags(budget);
  const cursors = groups.map(
    (group, at) => new Cursor(at, group, plan, new ReceivedDevices(group.reply, plan.tags, budget, rendered)),
  );
  const merger = new Merger(plan, cursors, rendered);
  try {
    for (let open = cursors; ; ) {
      const refills = open.filter(({ set }) => set === undefined).map((cursor) => cursor.refill());
      // The failure of one group must not wait for the response of another.
      if (refills.length === 1) yield* refills[0] as Steps<void>;
      else yield Promise.all(refills.map(async (refill) => await drive(refill, pacer)));
      open = open.filter(({ set }) => set !== undefined);
      if (open.length === 0) return;
      const ranking = merger.rank(open);
      if (ranking !== undefined) yield* ranking;
      const batch = merger.take(open);
      if (batch.partitions.length > 0) yield finish(batch);
      yield;
    }
  } finally {
    rendered.release();
    for (const { devices } of cursors) devices.release();
  }
}

/** The rows that one batch takes from the cursors, in order, and their partitions. */
class Picks {
  /** Each run is a cursor's number, the first row and the number of rows. */
  readonly runs: number[] = [];
  readonly partitions: TagSet[] = [];
  readonly ends: number[] = [];
  /** For each partition, a cursor's number and the position of the set in its message. */
  readonly origins: number[] = [];
  rows = 0;
  base: bigint | undefined;
  runEnds: number[] | undefined;

  get resultRows(): number {
    return this.runEnds?.length ?? this.rows;
  }

  /** Adds the cursor's next rows. With `isTied`, its next row belongs to the same result row as the previous one. */
  add({ number, row: from }: Cursor, rows: number, isTied: boolean): void {
    const { runs } = this;
    const last = runs.length - 3;
    if (last >= 0 && runs[last] === number && (runs[last + 1] as number) + (runs[last + 2] as number) === from)
      (runs[last + 2] as number) += rows;
    else runs.push(number, from, rows);
    if (isTied) {
      this.runEnds ??= Array.from({ length: this.rows }, (_, row) => row + 1);
      this.runEnds.pop();
    }
    if (this.runEnds !== undefined) for (let row = 1; row <= rows; row++) this.runEnds.push(this.rows + row);
    this.rows += rows;
  }
}

/** The devices of a set with fewer rows in the current messages are compared by name. */
const MIN_RANKED_ROWS = 1024;

interface RankedSet {
  readonly set: TagSet;
  readonly devices: DeviceRanks;
  /** The entries of the set's rows in each message. */
  readonly entries: WeakMap<SetsMessage, Uint32Array>;
}

class Merger {
  readonly #plan: MergePlan;
  readonly #cursors: readonly Cursor[];
  readonly #rendered: RenderedTags;
  readonly #batchRows: number;
  /** The cursors that have the next set. */
  readonly #same: Cursor[] = [];
  #sameCount = 0;
  /** The cursors whose rows come next. It is reused for all rows. */
  readonly #tied: Cursor[] = [];
  /** The latest set of the result, and how many more rows it may have. */
  #set: TagSet | undefined;
  #rowsLeft = 0;
  #ranked: RankedSet | undefined;
  #ranks: Uint32Array = new Uint32Array(0);

  constructor(plan: MergePlan, cursors: readonly Cursor[], rendered: RenderedTags) {
    this.#plan = plan;
    this.#cursors = cursors;
    this.#rendered = rendered;
    this.#batchRows = rowsPerBatch(plan.types.length);
  }

  /** Returns the work of ranking the devices of the next set, if several groups have many of its rows. */
  rank(open: readonly Cursor[]): Work<void> | undefined {
    for (const cursor of open) cursor.entries = undefined;
    const set = this.#findSet(open) as TagSet;
    if (this.#ranked?.set !== set) this.#ranked = undefined;
    if (this.#sameCount < 2 || this.#plan.hasPartials) return undefined;
    const same = this.#same.slice(0, this.#sameCount);
    const rows = same.reduce((sum, { rowsLeft }) => sum + rowsLeft, 0);
    return rows < MIN_RANKED_ROWS ? undefined : this.#rankDevices(set, same);
  }

  *#rankDevices(set: TagSet, same: readonly Cursor[]): Work<void> {
    const messages = same.map(({ message }) => message);
    const kept = messages.every(({ keepsDevices }) => keepsDevices === true) ? this.#plan.keptRanks() : undefined;
    const earlier = this.#ranked?.devices ?? (kept?.cache.get(kept.key) as DeviceRanks | undefined);
    const devices = earlier?.suits(messages) === true ? earlier : new DeviceRanks();
    const entries = devices === this.#ranked?.devices ? this.#ranked.entries : new WeakMap<SetsMessage, Uint32Array>();
    for (const cursor of same) {
      const { message, row, rowsLeft } = cursor;
      cursor.entries = entries.get(message) ?? devices.entriesOf({ message, from: row, to: row + rowsLeft });
      entries.set(message, cursor.entries);
    }
    this.#ranked = { set, devices, entries };
    this.#ranks = yield* devices.ranks();
    kept?.cache.put(kept.key, devices, devices.sizeBytes);
  }

  /** Takes rows until the message of a group is used up, or a batch is full. */
  take(open: readonly Cursor[]): MergedRows {
    const picks = new Picks();
    const { partitions, ends } = picks;
    for (let set = this.#findSet(open), hasRoom = true; hasRoom && set !== undefined; set = this.#findSet(open)) {
      const isNew = set !== this.#set;
      if (isNew && this.#sameCount === 1 && this.#pickUnsharedSets(open, picks)) continue;
      if (isNew) this.#rowsLeft = this.#plan.maxRows ?? Number.POSITIVE_INFINITY;
      this.#set = set;
      const empty = this.#findEmpty();
      const before = picks.rows;
      const { number, run } = this.#same[0] as Cursor;
      if (empty === undefined) hasRoom = this.#pick(picks);
      else empty.advance();
      if (picks.rows === before && !(isNew && empty !== undefined)) continue;
      if (isNew || partitions.at(-1) !== set) {
        partitions.push(set);
        picks.origins.push(number, run);
      }
      ends[partitions.length - 1] = picks.resultRows;
    }
    const { rows, times, columns } = partitioned(this.#join(picks));
    return { rows, times, columns, partitions, ends, tags: this.#tagsOfSets(picks, open), runEnds: picks.runEnds };
  }

  /** Returns the keys of the partitions as numbers, if all groups have such. */
  #tagsOfSets({ origins }: Picks, open: readonly Cursor[]): PartitionTags | undefined {
    const first = open[0]?.message.setTags;
    if (first === undefined || open.some(({ message }) => message.setTags === undefined)) return undefined;
    const ofGroups = this.#cursors.map(({ message }) => (message as SetsMessage | undefined)?.setTags?.rows);
    const devices = new Uint32Array(origins.length / 2);
    for (let at = 0; at < devices.length; at++) {
      const group = origins[2 * at] as number;
      const device = (ofGroups[group] as TaggedRows).deviceOfRow[origins[2 * at + 1] as number] as number;
      devices[at] = device * ofGroups.length + group;
    }
    return { rows: mergedTags(ofGroups, devices, this.#rendered), keys: first.keys };
  }

  /** Returns the next set, and finds its cursors. Undefined if a group must be read before that is known. */
  #findSet(open: readonly Cursor[]): TagSet | undefined {
    let next: TagSet | undefined;
    let count = 0;
    for (const cursor of open) {
      const { set } = cursor;
      if (set === undefined) return undefined;
      if (set === next) this.#same[count++] = cursor;
      else if (this.#precedes(set, next)) {
        next = set;
        this.#same[0] = cursor;
        count = 1;
      }
    }
    this.#sameCount = count;
    return next;
  }

  #precedes(set: TagSet, other: TagSet | undefined): boolean {
    return other === undefined || (this.#plan.reversesSets ? set > other : set < other);
  }

  #findEmpty(): Cursor | undefined {
    for (let at = 0; at < this.#sameCount; at++) if (this.#same[at]?.hasRow === false) return this.#same[at];
    return undefined;
  }

  /**
   * Picks the next sets, as far as only one group has each and they fit. Returns false if there is none. The sets of a fleet
   * alternate between the groups, so the cursors are kept in order instead of being searched for each.
   */
  #pickUnsharedSets(open: readonly Cursor[], picks: Picks): boolean {
    const order = open.toSorted((a, b) => (this.#precedes(a.set as TagSet, b.set) ? -1 : 1));
    const before = picks.partitions.length;
    while (this.#pickWholeSets(order[0] as Cursor, order[1]?.set, picks)) {
      const cursor = order[0] as Cursor;
      const { set } = cursor;
      if (set === undefined) break;
      let at = 0;
      for (; at + 1 < order.length && !this.#precedes(set, order[at + 1]?.set); at++)
        order[at] = order[at + 1] as Cursor;
      order[at] = cursor;
    }
    return picks.partitions.length > before;
  }

  /** Picks the cursor's next sets that precede `otherSet` and fit. Returns false if there is none. */
  #pickWholeSets(cursor: Cursor, otherSet: TagSet | undefined, picks: Picks): boolean {
    const { sets, ends, batch } = cursor.message;
    if (picks.base !== undefined && picks.base !== batch.times.base) return false;
    const maxRows = this.#plan.maxRows ?? Number.POSITIVE_INFINITY;
    const maxEnd = cursor.row + this.#batchRows - picks.rows;
    const shift = picks.resultRows - cursor.row;
    let { run, row: end } = cursor;
    let lastRows = 0;
    for (; run < sets.length; run++) {
      const set = sets[run] as TagSet;
      const next = ends[run] as number;
      if (next > maxEnd || next - end > maxRows || !this.#precedes(set, otherSet)) break;
      picks.partitions.push(set);
      picks.origins.push(cursor.number, run);
      picks.ends.push(next + shift);
      lastRows = next - end;
      end = next;
    }
    if (run === cursor.run) return false;
    if (end > cursor.row) {
      picks.base = batch.times.base;
      picks.add(cursor, end - cursor.row, false);
    }
    this.#set = sets[run - 1];
    this.#rowsLeft = maxRows - lastRows;
    cursor.run = run - 1;
    cursor.row = end;
    cursor.advance();
    return true;
  }

  /** Picks rows of one set until a cursor has no more of them. Returns false if the batch must end. */
  #pick(picks: Picks): boolean {
    const same = this.#same;
    const sameCount = this.#sameCount;
    // Comparing bigints for each row would take as long as the rest.
    const { base } = (same[0] as Cursor).batch.times;
    const isOneEra = same.every((cursor, at) => at >= sameCount || cursor.batch.times.base === base);
    for (let isFirst = true; this.#rowsLeft > 0; isFirst = false) {
      const count = this.#findNext(isOneEra);
      const first = this.#tied[0] as Cursor;
      if (isFirst || !isOneEra) {
        picks.base ??= first.batch.times.base;
        if (picks.base !== first.batch.times.base) return false;
      }
      if (picks.rows >= this.#batchRows) return false;
      // The rows of a set that only one group has need no comparisons.
      const rows = sameCount === 1 ? Math.min(first.rowsLeft, this.#rowsLeft, this.#batchRows - picks.rows) : 1;
      this.#rowsLeft -= rows;
      let hasMore = true;
      for (let at = 0; at < count; at++) {
        const cursor = this.#tied[at] as Cursor;
        picks.add(cursor, rows, at > 0);
        if (!cursor.advance(rows)) hasMore = false;
      }
      if (!hasMore) return true;
    }
    for (const cursor of same.slice(0, sameCount)) cursor.advance(cursor.rowsLeft);
    return true;
  }

  /** Puts the cursors that have the next result row at the start of `#tied`, and returns their number. */
  #findNext(isOneEra: boolean): number {
    const { descending, hasPartials } = this.#plan;
    const tied = this.#tied;
    tied[0] = this.#same[0] as Cursor;
    let count = 1;
    for (let at = 1; at < this.#sameCount; at++) {
      const cursor = this.#same[at] as Cursor;
      const order = isOneEra ? this.#compareInEra(cursor, tied[0]) : compareRows(cursor, tied[0]);
      const isBefore = descending ? order > 0 : order < 0;
      if (isBefore) count = 0;
      if (isBefore || (order === 0 && hasPartials)) tied[count++] = cursor;
    }
    return count;
  }

  #compareInEra(a: Cursor, b: Cursor): number {
    const time = a.message.batch.times.offsets[a.row] as number;
    const otherTime = b.message.batch.times.offsets[b.row] as number;
    if (time !== otherTime) return time < otherTime ? -1 : 1;
    if (a.entries === undefined || b.entries === undefined) return compareNames(a, b);
    return (this.#ranks[a.entries[a.row] as number] as number) - (this.#ranks[b.entries[b.row] as number] as number);
  }

  /** Returns the picked rows. Tags stay numbers if all their groups sent numbers. */
  #join({ runs, rows }: Picks): ColumnBatch {
    if (rows === 0) return { rows, times: undefined, columns: [] };
    const { tags } = this.#plan;
    const spans = spansOf(runs, this.#cursors);
    const used = spans.filter(({ from, to }) => from < to);
    const areNumbers = tags.length > 0 && used.every(({ cursor }) => cursor.taggedRows !== undefined);
    let slicedRows = 0;
    const slices = used.map((span) => {
      span.shift = slicedRows - span.from;
      slicedRows += span.to - span.from;
      return span.cursor.project(span.from, span.to, areNumbers ? tags.length : 0);
    });
    const all = concatBatches(slices);
    const values = runs.length === 3 ? all : takeRows(all, orderOf(runs, spans, rows));
    if (!areNumbers) return values;
    const tagged = this.#taggedRows(runs, used, rows);
    return { ...values, columns: [...values.columns, ...tags.map((key) => new TagColumn(tagged, key))] };
  }

  #taggedRows(runs: readonly number[], used: readonly Span[], rows: number): TaggedRows {
    const cursors = this.#cursors;
    if (runs.length === 3) {
      const { cursor, from, to } = used[0] as Span;
      const own = cursor.taggedRows as TaggedRows;
      return { ...own, deviceOfRow: own.deviceOfRow.subarray(from, to) };
    }
    const ofGroups = cursors.map(({ taggedRows }) => taggedRows);
    const merged = new Uint32Array(rows);
    for (let at = 0, row = 0; at < runs.length; at += 3) {
      const group = runs[at] as number;
      const own = (ofGroups[group] as TaggedRows).deviceOfRow;
      for (let from = runs[at + 1] as number, end = row + (runs[at + 2] as number); row < end; row++)
        merged[row] = (own[from++] as number) * cursors.length + group;
    }
    return mergedTags(ofGroups, merged, this.#rendered);
  }
}

/** The rows of a cursor's message that a batch takes from, and where they are among those of all cursors. */
interface Span {
  readonly cursor: Cursor;
  from: number;
  to: number;
  shift: number;
}

function spansOf(runs: readonly number[], cursors: readonly Cursor[]): Span[] {
  const spans = cursors.map((cursor) => ({ cursor, from: 0, to: 0, shift: 0 }));
  for (let at = 0; at < runs.length; at += 3) {
    const span = spans[runs[at] as number] as Span;
    if (span.to === 0) span.from = runs[at + 1] as number;
    span.to = (runs[at + 1] as number) + (runs[at + 2] as number);
  }
  return spans;
}

function orderOf(runs: readonly number[], spans: readonly Span[], rows: number): Uint32Array {
  const order = new Uint32Array(rows);
  for (let at = 0, row = 0; at < runs.length; at += 3) {
    let from = (runs[at + 1] as number) + (spans[runs[at] as number] as Span).shift;
    for (const end = row + (runs[at + 2] as number); row < end; row++) order[row] = from++;
  }
  return order;
}
