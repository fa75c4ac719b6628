import type { TimeRange } from "@ringtide/engine";
import { ERA_SPAN } from "@ringtide/tsfile";
import type { MemoryBudget } from "../../budget.ts";
import { foldRuns, type SentColumn } from "../../operators/set-layout.ts";
import type { Work } from "../../work.ts";
import type { Members } from "../selection.ts";
import { RowStore } from "./row-store.ts";
import { isSorted, sortOrder } from "./sort-order.ts";

/**
 * A place in the order of the result. The position is a time, or for aggregates the number of a window. It is split into
 * an era and an offset, which are negated for descending order, so that keys always ascend.
 */
export interface RowKey {
  readonly set: number;
  readonly era: number;
  readonly offset: number;
  readonly member: number;
}

/** The key before all rows of a set. */
export function startOfSet(set: number): RowKey {
  return { set, era: Number.NEGATIVE_INFINITY, offset: 0, member: 0 };
}

export function isStartOfSet({ era }: RowKey): boolean {
  return era === Number.NEGATIVE_INFINITY;
}

/** What all passes of a fragment have in common. */
export interface HeldSetsPlan {
  readonly members: Members;
  readonly columns: readonly SentColumn[];
  readonly descending: boolean;
  readonly mostRows: number;
  readonly budget: MemoryBudget;
}

/** A row's key, and its entries in the arrays of a sort. */
const KEY_BYTES = 32;
/** After a compaction, the rows take at most this share of their memory. */
const KEPT_SHARE = 2 / 3;
/** From this share on, a scan that can wait compacts the rows, so that the compaction can yield. */
const NEARLY_FULL = 0.9;
/** With `mostRows`, the surplus rows may grow to this number before they are dropped. */
const SURPLUS_ROWS = 16_384;

/**
 * Holds the rows from `floor` up to `horizon`, which arrive in any order. When they fill their memory, it folds the
 * aggregates of each set and window and drops the rows beyond `mostRows`. If that is not enough, it lowers the horizon and
 * drops the rows from there on, which are left to the next pass. So the rows before the horizon are always complete.
 */
export class HeldSets {
  readonly store: RowStore;
  readonly floor: RowKey;
  horizon: RowKey;
  readonly maxBytes: number;
  readonly #plan: HeldSetsPlan;
  readonly #sign: number;
  readonly #folds: boolean;
  readonly #maxRows: number;
  readonly #members: number[] = [];
  readonly #eras: number[] = [];
  readonly #offsets: number[] = [];
  #reservedBytes = 0;

  constructor(plan: HeldSetsPlan, floor: RowKey, endSet: number) {
    const { columns, budget, descending, mostRows } = plan;
    this.store = new RowStore(columns.map(({ type }) => type));
    this.floor = floor;
    this.horizon = startOfSet(endSet);
    this.maxBytes = (budget.maxBytes - budget.usedBytes) / 2;
    this.#plan = plan;
    this.#sign = descending ? -1 : 1;
    this.#folds = columns[0]?.aggregate !== undefined;
    this.#maxRows = 2 * (endSet - floor.set) * mostRows + SURPLUS_ROWS;
  }

  get sizeBytes(): number {
    return this.store.sizeBytes + this.store.rows * KEY_BYTES;
  }

  sizeOf(row: number): number {
    return this.store.sizeOf(row) + KEY_BYTES;
  }

  get isNearlyFull(): boolean {
    return this.sizeBytes > NEARLY_FULL * this.maxBytes || this.store.rows > NEARLY_FULL * this.#maxRows;
  }

  /** False if all rows of the member are beyond the horizon. */
  wants(member: number): boolean {
    return !this.isBeyond(member, -this.#sign * Number.MAX_VALUE, 0);
  }

  isBeyond(member: number, era: number, offset: number): boolean {
    return this.#compare(member, era, offset, this.horizon) >= 0;
  }

  /** Returns the number of a new row in `store`, or −1 if it is not between the floor and the horizon. */
  addRow(member: number, era: number, offset: number): number {
    // Statistics and last points arrive in calls that cannot wait, so this compaction runs without pauses.
    if (this.sizeBytes > this.maxBytes || this.store.rows > this.#maxRows) Array.from(this.compact());
    if (this.#compare(member, era, offset, this.floor) < 0 || this.isBeyond(member, era, offset)) return -1;
    const row = this.store.addRow();
    this.#members[row] = member;
    this.#eras[row] = this.#sign * era;
    this.#offsets[row] = this.#sign * offset;
    return row;
  }

  memberOf(row: number): number {
    return this.#members[row] as number;
  }

  eraOf(row: number): number {
    return this.#sign * (this.#eras[row] as number);
  }

  offsetOf(row: number): number {
    return this.#sign * (this.#offsets[row] as number);
  }

  keyOf(row: number): RowKey {
    const member = this.memberOf(row);
    const set = this.#plan.members.setOf[member] as number;
    return { set, era: this.#eras[row] as number, offset: this.#offsets[row] as number, member: this.#tieOf(member) };
  }

  /** The positions that can lie between the floor and the horizon in the member's set, within `all`. */
  positionsOf(member: number, all: TimeRange): TimeRange {
    const set = this.#plan.members.setOf[member];
    const [near, far] = [this.floor, this.horizon].map((key) =>
      key.set === set && !isStartOfSet(key) ? BigInt(this.#sign) * distanceOf(key) : undefined,
    );
    const [from = all.from, to = all.to] = this.#plan.descending ? [far, near] : [near, far];
    return { from, to };
  }

  /** Charges the rows to the query's memory. */
  account(): void {
    const addedBytes = this.sizeBytes - this.#reservedBytes;
    this.#reservedBytes += addedBytes;
    this.#plan.budget.reserve(addedBytes, "select fewer measurements");
  }

  release(): void {
    this.#plan.budget.release(this.#reservedBytes);
  }

  /** Returns the rows of the result in order. The store keeps the others. */
  *finish(): Work<Uint32Array> {
    const order = yield* this.#sort();
    return this.#limit(this.#folds ? yield* this.#fold(order) : order);
  }

  /** Makes room for more rows. */
  *compact(): Work<void> {
    const { store } = this;
    const order = yield* this.finish();
    const mask = new Uint8Array(store.rows);
    let kept = 0;
    for (let bytes = 0; kept < order.length && bytes <= KEPT_SHARE * this.maxBytes; kept++)
      bytes += this.sizeOf(order[kept] as number);
    if (kept < order.length) {
      const key = this.keyOf(order[kept] as number);
      // A pass that begins inside a set reads only that set, so a later set is not divided.
      this.horizon = key.set === this.floor.set ? key : startOfSet(key.set);
    }
    for (const row of order.subarray(0, kept))
      if (!this.isBeyond(this.memberOf(row), this.eraOf(row), this.offsetOf(row))) mask[row] = 1;
    yield;
    for (const keys of [this.#members, this.#eras, this.#offsets])
      for (let row = 0, to = 0; row < mask.length; row++) if (mask[row] === 1) keys[to++] = keys[row] as number;
    store.keep(mask);
  }

  /** The aggregates of a window become one row, so their members do not order them. */
  #tieOf(member: number): number {
    return this.#folds ? 0 : member;
  }

  #compare(member: number, era: number, offset: number, key: RowKey): number {
    const set = this.#plan.members.setOf[member] as number;
    return (
      set - key.set ||
      this.#sign * era - key.era ||
      this.#sign * offset - key.offset ||
      this.#tieOf(member) - key.member
    );
  }

  /** Orders the rows by member with a counting sort, and then the rows of each set by position. */
  *#sort(): Work<Uint32Array> {
    const { starts } = this.#plan.members;
    const [members, eras, offsets, rows] = [this.#members, this.#eras, this.#offsets, this.store.rows];
    const endSet = this.horizon.set + (isStartOfSet(this.horizon) ? 0 : 1);
    const first = starts[this.floor.set] as number;
    const next = new Uint32Array((starts[endSet] as number) - first + 1);
    for (let row = 0; row < rows; row++) (next[(members[row] as number) - first + 1] as number)++;
    for (let at = 1; at < next.length; at++) (next[at] as number) += next[at - 1] as number;
    const order = new Uint32Array(rows);
    for (let row = 0; row < rows; row++) order[(next[(members[row] as number) - first] as number)++] = row;
    const compare = (a: number, b: number) =>
      (eras[a] as number) - (eras[b] as number) || (offsets[a] as number) - (offsets[b] as number);
    for (let set = this.floor.set, from = 0; set < endSet; set++) {
      const to = next[(starts[set + 1] as number) - first - 1] as number;
      if (!isSorted(order, from, to, compare)) yield* sortOrder(order.subarray(from, to), compare);
      from = to;
    }
    return order;
  }

  /** Folds the rows of each set and window into the first of them, and returns those. */
  *#fold(order: Uint32Array): Work<Uint32Array> {
    const { columns, members } = this.#plan;
    const [rows, ends]: [number[], number[]] = [[], []];
    let kept = 0;
    for (let from = 0, to = 1; from < order.length; from = to++) {
      const first = order[from] as number;
      const set = members.setOf[this.memberOf(first)];
      for (; to < order.length; to++) {
        const row = order[to] as number;
        if (this.#offsets[row] !== this.#offsets[first] || members.setOf[this.memberOf(row)] !== set) break;
      }
      if (to - from > 1) {
        for (let at = from; at < to; at++) rows.push(order[at] as number);
        ends.push(rows.length);
      }
      order[kept++] = first;
    }
    const runs = { rows, ends, valueAt: (row: number, column: number) => this.store.valueAt(row, column) };
    // A fold may read other columns, so those that use others go first.
    const folded = [...columns.entries()].sort(([, a], [, b]) => b.using.length - a.using.length);
    for (const [column] of ends.length === 0 ? [] : folded) {
      for (const [run, value] of foldRuns(columns, column, runs).entries())
        this.store.put(rows[ends[run - 1] ?? 0] as number, column, value);
      yield;
    }
    return order.subarray(0, kept);
  }

  /** Keeps the first `mostRows` of each set. */
  #limit(order: Uint32Array): Uint32Array {
    const { mostRows, members } = this.#plan;
    if (order.length <= mostRows) return order;
    let [set, count, kept] = [-1, 0, 0];
    for (const row of order) {
      const own = members.setOf[this.memberOf(row)] as number;
      count = own === set ? count + 1 : 1;
      set = own;
      if (count <= mostRows) order[kept++] = row;
    }
    return order.subarray(0, kept);
  }
}

/** The position of a key as one number, which is negated for descending order. */
export function distanceOf({ era, offset }: RowKey): bigint {
  return BigInt(era) * ERA_SPAN + BigInt(offset);
}

/** The number of the era that contains a time. */
export function eraNumber(time: bigint): number {
  return Number(time >> 52n);
}
