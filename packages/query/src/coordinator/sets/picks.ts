import type { RowPick } from "@ringtide/sql";
import { type ColumnBatch, columnAt, isPresent, sliceBatch, timeAt, type Value, valueAt } from "@ringtide/tsfile";
import type { MemoryBudget } from "../../budget.ts";
import { batchBytes } from "../../columns.ts";
import { type Collector, collectorOf } from "../../functions/collectors.ts";
import { KeptPoints } from "../../functions/gatherer.ts";
import { type Key, keysOf } from "../../functions/keys.ts";
import { comesBefore } from "../../functions/order.ts";
import type { WindowGrid } from "../../operators/window-grid.ts";
import type { PartitionedBatch } from "../../partitions.ts";
import type { SetRows } from "../../set-batch.ts";
import type { SetRun } from "./each-set.ts";
import { type ReducedRow, reduceWindows, type WindowReducer } from "./reduce-windows.ts";

/** Keeps the rows that `pick` describes. The rows must ascend in time. */
export function pickRows(rows: SetRows, pick: RowPick, grid: WindowGrid, hasWindows: boolean, run: SetRun): SetRows {
  const placeOf = (item: number) => rows.columns.findIndex((column) => column.item === item);
  const placed = { ...pick, item: placeOf(pick.item), per: pick.per.map(placeOf) };
  const begin = (window: number): WindowReducer => {
    const reducer = pick.by === "percentile" ? new PercentileRow(placed, run.budget) : new BestRows(placed, run.budget);
    if (pick.time === undefined) return reducer;
    const time = hasWindows ? grid.label(window) : pick.time;
    return {
      add: (batch, from, to) => reducer.add(batch, from, to),
      end: () => reducer.end().map(({ values }) => ({ time, values })),
    };
  };
  const types = rows.columns.map(({ type }) => type);
  return { columns: rows.columns, batches: reduceWindows(rows.batches, { grid, types, begin }, run) };
}

function rowAt(batch: ColumnBatch, row: number): ReducedRow {
  const time = batch.times === undefined ? 0n : timeAt(batch.times, row);
  return { time, values: batch.columns.map((column) => valueAt(column, row)) };
}

function compare(a: Key, b: Key): number {
  if (a === b) return 0;
  return (typeof a === "string" && typeof b === "string" ? comesBefore(a, b) : a < b) ? -1 : 1;
}

interface Ranked {
  readonly key: Key;
  readonly time: bigint;
}

type Candidate = Ranked & ReducedRow;

/** A negative result means that `a` is the better row. */
const RANKINGS: Readonly<Record<Exclude<RowPick["by"], "percentile">, (a: Ranked, b: Ranked) => number>> = {
  least: (a, b) => compare(a.key, b.key) || compare(a.time, b.time),
  greatest: (a, b) => compare(b.key, a.key) || compare(a.time, b.time),
  earliest: (a, b) => compare(a.time, b.time) || compare(b.key, a.key),
  latest: (a, b) => compare(b.time, a.time) || compare(b.key, a.key),
  distinct: (a, b) => compare(a.time, b.time) || compare(a.key, b.key),
};

/** The memory of a candidate, and of each of its values besides their text. */
const ROW_BYTES = 160;
const VALUE_BYTES = 24;

function bytesOf(values: ReducedRow["values"]): number {
  return values.reduce<number>(
    (bytes, value) => bytes + VALUE_BYTES + (typeof value === "string" ? 2 * value.length : 0),
    ROW_BYTES,
  );
}

/** Holds the best row of each group. Without groups, each row is one, and the worse rows are pruned from time to time. */
class BestRows implements WindowReducer {
  readonly #pick: RowPick;
  readonly #ranking: (a: Ranked, b: Ranked) => number;
  readonly #memory: KeptPoints;
  #best = new Map<Key, Candidate>();
  /** After pruning, a row must beat this one. */
  #worst: Ranked | undefined;
  #added = 0;

  constructor(pick: RowPick, budget: MemoryBudget) {
    this.#pick = pick;
    this.#ranking = RANKINGS[pick.by as keyof typeof RANKINGS];
    this.#memory = new KeptPoints(budget, true);
  }

  add(batch: PartitionedBatch, from: number, to: number): void {
    const { item, by, amount } = this.#pick;
    const column = columnAt(batch, item);
    const keyAt = keysOf(column);
    const groupAt = this.#groupsIn(batch, keyAt);
    for (let row = from; row < to; row++) {
      if (!isPresent(column, row)) continue;
      const key = keyAt(row);
      if (Number.isNaN(key)) continue;
      const group = groupAt?.(row) ?? this.#added++;
      const known = this.#best.get(group);
      const rival = known ?? this.#worst;
      if (rival !== undefined && this.#loses(key, rival, batch, row)) continue;
      const candidate = { ...rowAt(batch, row), key };
      this.#memory.reserve(bytesOf(candidate.values) - (known === undefined ? 0 : bytesOf(known.values)));
      this.#best.set(group, candidate);
      if (groupAt === undefined && by !== "distinct" && this.#best.size >= 2 * amount) this.#prune();
    }
  }

  /** Rows arrive in time order, so most are decided by their value, without computing their time. */
  #loses(key: Key, rival: Ranked, { times }: PartitionedBatch, row: number): boolean {
    const { by } = this.#pick;
    if (by === "distinct") return true;
    if (by === "least" || by === "greatest") return compare(key, rival.key) !== (by === "least" ? -1 : 1);
    return this.#ranking({ key, time: timeAt(times, row) }, rival) >= 0;
  }

  #groupsIn(batch: PartitionedBatch, keyAt: (row: number) => Key): ((row: number) => Key) | undefined {
    const { by, per } = this.#pick;
    if (by === "distinct") return keyAt;
    const columns = per.map((at) => columnAt(batch, at));
    const textOf = (value: Value | null) => JSON.stringify(String(value ?? ""));
    return per.length === 0 ? undefined : (row) => columns.map((column) => textOf(valueAt(column, row))).join();
  }

  #prune(): void {
    const ranked = [...this.#best].sort(([, a], [, b]) => this.#ranking(a, b));
    for (const [, { values }] of ranked.splice(this.#pick.amount)) this.#memory.release(bytesOf(values));
    this.#best = new Map(ranked);
    this.#worst = ranked.at(-1)?.[1];
  }

  end(): readonly ReducedRow[] {
    this.#prune();
    this.#memory.release();
    return [...this.#best.values()].sort((a, b) => compare(a.time, b.time));
  }
}

/** Holds all rows until the percentile is known, and then finds the first row with that value. */
class PercentileRow implements WindowReducer {
  readonly #item: number;
  readonly #memory: KeptPoints;
  readonly #collector: Collector;
  readonly #held: ColumnBatch[] = [];

  constructor({ item, amount }: RowPick, budget: MemoryBudget) {
    this.#item = item;
    this.#memory = new KeptPoints(budget, true);
    const parameters = new Map([["percent", String(amount)]]);
    this.#collector = collectorOf({ name: "percentile", inputs: [item], parameters }, this.#memory);
  }

  add(batch: PartitionedBatch, from: number, to: number): void {
    const rows = sliceBatch(batch, from, to);
    this.#memory.reserve(batchBytes(rows));
    this.#held.push(rows);
    this.#collector.add([columnAt(batch, this.#item)], { times: batch.times, from, to });
  }

  end(): readonly ReducedRow[] {
    const value = this.#collector.value();
    this.#memory.release();
    for (const rows of value === undefined ? [] : this.#held) {
      const column = columnAt(rows, this.#item);
      for (let row = 0; row < rows.rows; row++) if (valueAt(column, row) === value) return [rowAt(rows, row)];
    }
    return [];
  }
}
