import { RingtideError } from "@ringtide/common";
import {
  type Column,
  type ColumnBatch,
  castColumn,
  concatBatches,
  emptyColumn,
  type SeriesType,
  sliceBatch,
  storedType,
  type TimeVector,
  takeRows,
  typeName,
} from "@ringtide/tsfile";
import type { SetsMessage, SetsOperation } from "../../model.ts";
import { rowsPerBatch } from "../../operators/merge.ts";
import type { PartitionedBatch } from "../../partitions.ts";
import { comparePaths } from "../../series.ts";
import type { TagSet } from "../../set-batch.ts";
import type { GroupReply, QueryRun } from "../reply.ts";

/** The response of one group, and where it has the merged columns. */
export interface GroupSets {
  readonly reply: GroupReply;
  /** The types of the columns that the group sends. */
  readonly types: readonly SeriesType[];
  /** For each merged column, its position in the group's messages, or −1. */
  readonly places: readonly number[];
}

export interface MergePlan extends Pick<SetsOperation, "mostRows" | "reversesSets"> {
  readonly descending: boolean;
  readonly types: readonly SeriesType[];
  /** True if the rows are partial aggregates, so that those of one set and time become one row. */
  readonly folds: boolean;
}

/** Merged rows. With `folds`, row i of the result is made of the rows before `runEnds[i]`, and `ends` counts the former. */
export interface MergedRows extends PartitionedBatch {
  readonly runEnds: readonly number[];
}

/** A place in a message: a row, or a set without rows. */
interface Place {
  readonly message: SetsMessage;
  readonly run: number;
  readonly row: number;
}

/** Compares the rows of one set by time and device. */
function compareRows({ message: a, row: i }: Place, { message: b, row: j }: Place): number {
  const [one, other] = [a.batch.times, b.batch.times];
  if (one.base !== other.base) return one.base < other.base ? -1 : 1;
  const distance = (one.offsets[i] as number) - (other.offsets[j] as number);
  if (distance !== 0 || a.devices.length === 0) return distance;
  return comparePaths(a.devices[a.deviceOfRow[i] as number] as string, b.devices[b.deviceOfRow[j] as number] as string);
}

/** The next row of one group. */
class Cursor implements Place {
  message!: SetsMessage;
  run = 0;
  row = 0;
  /** The first row that the current batch may take. */
  start = 0;
  /** The set of the next row. Undefined if the message is used up. */
  set: TagSet | undefined;
  readonly #group: GroupSets;
  readonly #plan: MergePlan;

  constructor(group: GroupSets, plan: MergePlan) {
    this.#group = group;
    this.#plan = plan;
  }

  get hasRow(): boolean {
    return this.row < (this.message.ends[this.run] as number);
  }

  /** Returns false if that was the end of the set's rows in this message. */
  advance(): boolean {
    if (this.hasRow) this.row++;
    if (this.hasRow) return true;
    this.set = this.message.sets[++this.run];
    return false;
  }

  /** Returns false at the end of the response. After a failover, it skips the rows that the first replica has sent. */
  async refill(): Promise<boolean> {
    const message: SetsMessage | undefined = this.message;
    const last = message && { message, run: message.sets.length - 1, row: message.batch.rows - 1 };
    while (this.set === undefined) {
      const next = await this.#group.reply.nextSets();
      if (next === undefined) return false;
      this.#check(next.batch);
      [this.message, this.run, this.row, this.set] = [next, 0, 0, next.sets[0]];
      while (last !== undefined && this.set !== undefined && !this.#isAfter(last)) this.advance();
    }
    return true;
  }

  /** The rows from `start` to the next one, with the merged columns. */
  slice(): ColumnBatch {
    const { rows, times, columns } = sliceBatch(this.message.batch, this.start, this.row);
    const blanks = new Map<SeriesType, Column>();
    const merged = this.#plan.types.map((type, at): Column => {
      const column = columns[this.#group.places[at] as number];
      if (column !== undefined) return castColumn(column, typeName(type)) ?? column;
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

/** Merges the responses of the groups by set, time and device. It holds one message per group. */
export async function* mergeSets(
  { pacer }: QueryRun,
  groups: readonly GroupSets[],
  plan: MergePlan,
): AsyncGenerator<MergedRows> {
  let open = groups.map((group) => new Cursor(group, plan));
  const merger = new Merger(plan);
  for (;;) {
    const hasMore = await Promise.all(open.map((cursor) => cursor.refill()));
    open = open.filter((_, at) => hasMore[at]);
    if (open.length === 0) return;
    const batch = merger.take(open);
    if (batch.partitions.length > 0) yield batch;
    if (pacer.isDue) await pacer.pace();
  }
}

/** The rows that one batch takes from the cursors, in order. */
interface Picks {
  readonly cursors: Cursor[];
  readonly rows: number[];
  readonly runEnds: number[];
  base: bigint | undefined;
}

class Merger {
  readonly #plan: MergePlan;
  /** The latest set of the result, and its rows so far. */
  #set: TagSet | undefined;
  #rowsOfSet = 0;

  constructor(plan: MergePlan) {
    this.#plan = plan;
  }

  /** Takes rows until the message of a group is used up, or a batch is full. */
  take(open: readonly Cursor[]): MergedRows {
    const picks: Picks = { cursors: [], rows: [], runEnds: [], base: undefined };
    const [sets, ends]: [TagSet[], number[]] = [[], []];
    for (const cursor of open) cursor.start = cursor.row;
    for (let set = this.#nextSet(open), hasRoom = true; hasRoom && set !== undefined; set = this.#nextSet(open)) {
      const isNew = set !== this.#set;
      if (isNew) [this.#set, this.#rowsOfSet] = [set, 0];
      const same = open.filter((cursor) => cursor.set === set);
      const empty = same.find((cursor) => !cursor.hasRow);
      const before = picks.runEnds.length;
      if (empty === undefined) hasRoom = this.#pick(same, picks);
      else empty.advance();
      if (picks.runEnds.length === before && !(isNew && empty !== undefined)) continue;
      if (sets.at(-1) !== set) sets.push(set);
      ends[sets.length - 1] = picks.runEnds.length;
    }
    return { ...this.#batchOf(picks), partitions: sets, ends, runEnds: picks.runEnds };
  }

  /** Undefined if a group must be read before the next set is known. */
  #nextSet(open: readonly Cursor[]): TagSet | undefined {
    let next: TagSet | undefined;
    for (const { set } of open) {
      if (set === undefined) return undefined;
      if (next === undefined || (this.#plan.reversesSets ? set > next : set < next)) next = set;
    }
    return next;
  }

  /** Picks rows of one set until a cursor has no more of them. Returns false if the batch must end. */
  #pick(same: readonly Cursor[], picks: Picks): boolean {
    const { descending, folds, types, mostRows = Number.POSITIVE_INFINITY } = this.#plan;
    const [sign, maxRows] = [descending ? -1 : 1, rowsPerBatch(types.length)];
    const tied: Cursor[] = [];
    for (let goesOn = true; goesOn; ) {
      let [least, count] = [same[0] as Cursor, 0];
      for (const cursor of same) {
        const order = cursor === least ? -1 : sign * compareRows(cursor, least);
        if (order < 0) least = cursor;
        if (order < 0) count = 0;
        if (order < 0 || (order === 0 && folds)) tied[count++] = cursor;
      }
      const isKept = this.#rowsOfSet < mostRows;
      if (isKept) {
        const { base } = least.message.batch.times;
        if (picks.rows.length >= maxRows || base !== (picks.base ?? base)) return false;
        picks.base = base;
        picks.runEnds.push(picks.rows.length + count);
        this.#rowsOfSet++;
      }
      for (let at = 0; at < count; at++) {
        const cursor = tied[at] as Cursor;
        if (isKept) picks.cursors.push(cursor);
        if (isKept) picks.rows.push(cursor.row);
        if (!cursor.advance()) goesOn = false;
      }
    }
    return true;
  }

  #batchOf({ cursors, rows }: Picks): ColumnBatch & { readonly times: TimeVector } {
    const used = [...new Set(cursors)];
    const none = { base: 0n, offsets: new Float64Array(0) };
    if (used.length === 0)
      return { rows: 0, times: none, columns: this.#plan.types.map((type) => emptyColumn(type, 0)) };
    let batch = concatBatches(used.map((cursor) => cursor.slice()));
    if (used.length > 1 || batch.rows > rows.length) {
      const shifts = new Map<Cursor, number>();
      let end = 0;
      for (const cursor of used) {
        shifts.set(cursor, end - cursor.start);
        end += cursor.row - cursor.start;
      }
      const order = new Uint32Array(rows.length);
      for (let at = 0; at < rows.length; at++)
        order[at] = (rows[at] as number) + (shifts.get(cursors[at] as Cursor) as number);
      batch = takeRows(batch, order);
    }
    return { rows: batch.rows, times: batch.times ?? none, columns: batch.columns };
  }
}
