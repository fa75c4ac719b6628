import type { Runs } from "@ringtide/engine";
import type { RowPick } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  columnFromValues,
  DataType,
  eraOf,
  isPresent,
  type SeriesType,
  sliceBatch,
  type TimeVector,
  timeAt,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import { batchBytes } from "../columns.ts";
import type { Hold } from "../functions/accumulator.ts";
import { scrambled } from "../functions/choices/buckets.ts";
import { RankedValues } from "../functions/object-accumulators.ts";
import { comesBefore, type Key, keysOf } from "../functions/order.ts";
import type { Rows, Step } from "../model.ts";
import { type PartitionedBatch, PartitionList, startOf } from "../partitions.ts";
import { ALL_TIMES } from "../ranges.ts";
import type { CellStore } from "./aggregation.ts";
import type { StepResources } from "./context.ts";
import { rowsPerBatch } from "./merge.ts";
import { type CompleteCells, TimeWindows, windowedBatches } from "./time-windows.ts";
import { windowsOrRange } from "./window-grid.ts";

/** Keeps the rows that `pick` describes. The rows must ascend in time. */
export function pickRows(rows: Rows, step: Extract<Step, { kind: "pick" }>, run: StepResources): Rows {
  const { pick } = step;
  const hasWindows = step.windows !== undefined;
  const grid = windowsOrRange(step.windows, ALL_TIMES);
  const placeOf = (item: number) => rows.columns.findIndex((column) => column.item === item);
  const placed = { ...pick, item: placeOf(pick.item), per: pick.per.map(placeOf) };
  const { budget, pacer } = run;
  const pickers = new Pickers(budget, (hold) =>
    pick.by === "percentile" ? new PercentileRow(placed, hold) : new BestRows(placed, hold),
  );
  const types = rows.columns.map(({ type }) => type);
  function* pickedRows({ batch, cells }: CompleteCells): Generator<readonly [string, PickedRow]> {
    for (const [at, partition] of batch.partitions.entries())
      for (let window = startOf(batch, at); window < (batch.ends[at] as number); window++) {
        const time = hasWindows && pick.time !== undefined ? timeAt(batch.times, window) : pick.time;
        for (const row of pickers.rowsOf(cells[window] as number))
          yield [partition, time === undefined ? row : { time, values: row.values }];
      }
  }
  const windows = new TimeWindows(pickers, { grid, output: "sparse", maxRows: rowsPerBatch(types.length), budget });
  const finish = (complete: CompleteCells): Iterable<PartitionedBatch> => inBatches(pickedRows(complete), types);
  return { columns: rows.columns, batches: windowedBatches(rows.batches, windows, finish, pacer) };
}

interface PickedRow {
  readonly time: bigint;
  readonly values: readonly (Value | null)[];
}

type TimedBatch = ColumnBatch & { readonly times: TimeVector };

/** Picks a few of the rows of one cell. */
interface Picker {
  add(batch: TimedBatch, from: number, to: number): void;
  /** Returns the picked rows in time order. */
  end(): readonly PickedRow[];
}

/** Holds a picker for each cell with rows. */
class Pickers implements CellStore {
  readonly cellBytes = 256;
  readonly #cells = new Map<number, { readonly picker: Picker; bufferedBytes: number }>();
  readonly #budget: MemoryBudget;
  readonly #create: (hold: Hold) => Picker;

  constructor(budget: MemoryBudget, create: (hold: Hold) => Picker) {
    this.#budget = budget;
    this.#create = create;
  }

  resize(): void {
    // The map grows by itself.
  }

  update(columns: readonly Column[], times: TimeVector, { count, ids, from, to }: Runs): void {
    const batch = { rows: times.offsets.length, times, columns };
    for (let run = 0; run < count; run++)
      this.#pickerOf(ids[run] as number).add(batch, from[run] as number, to[run] as number);
  }

  #pickerOf(cell: number): Picker {
    const known = this.#cells.get(cell);
    if (known !== undefined) return known.picker;
    const hold: Hold = (bytes, advice) => {
      entry.bufferedBytes += bytes;
      this.#budget.reserve(bytes, advice);
    };
    const entry = { picker: this.#create(hold), bufferedBytes: 0 };
    this.#cells.set(cell, entry);
    return entry.picker;
  }

  rowsOf(cell: number): readonly PickedRow[] {
    return this.#pickerOf(cell).end();
  }

  release(cells: Uint32Array): void {
    for (const cell of cells) {
      this.#budget.release(this.#cells.get(cell)?.bufferedBytes ?? 0);
      this.#cells.delete(cell);
    }
  }
}

/** Texts may be long, so a batch also ends at this many characters. */
const MAX_TEXT_LENGTH = 1 << 20;

function* inBatches(
  picked: Iterator<readonly [partition: string, row: PickedRow]>,
  types: readonly SeriesType[],
): Generator<PartitionedBatch> {
  const maxRows = rowsPerBatch(types.length);
  for (let next = picked.next(); next.done !== true; ) {
    const base = eraOf(next.value[1].time);
    const list = new PartitionList();
    const rows: PickedRow[] = [];
    for (let textLength = 0; next.done !== true; next = picked.next()) {
      const [partition, row] = next.value;
      if (rows.length === maxRows || textLength > MAX_TEXT_LENGTH || eraOf(row.time) !== base) break;
      list.add(partition, rows.push(row));
      for (const value of row.values) if (typeof value === "string") textLength += value.length;
    }
    const offsets = Float64Array.from(rows, ({ time }) => Number(time - base));
    const columns = types.map((type, at) =>
      columnFromValues(
        type,
        rows.map(({ values }) => values[at]),
      ),
    );
    yield list.of({ rows: rows.length, times: { base, offsets }, columns });
  }
}

export function rowAt(batch: ColumnBatch, row: number): PickedRow {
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

type Candidate = Ranked & PickedRow;

/** A negative result means that `a` is the better row. */
const RANKINGS: Readonly<Record<Exclude<RowPick["by"], "percentile">, (a: Ranked, b: Ranked) => number>> = {
  least: (a, b) => compare(a.key, b.key) || compare(a.time, b.time),
  greatest: (a, b) => compare(b.key, a.key) || compare(a.time, b.time),
  earliest: (a, b) => compare(a.time, b.time) || compare(b.key, a.key),
  latest: (a, b) => compare(b.time, a.time) || compare(b.key, a.key),
  random: (a, b) => compare(a.key, b.key),
  distinct: (a, b) => compare(a.time, b.time) || compare(a.key, b.key),
};

/** The memory of a candidate, and of each of its values besides their text. */
const ROW_BYTES = 160;
const VALUE_BYTES = 24;

function bytesOf(values: PickedRow["values"]): number {
  return values.reduce<number>(
    (bytes, value) => bytes + VALUE_BYTES + (typeof value === "string" ? 2 * value.length : 0),
    ROW_BYTES,
  );
}

/** Holds the best row of each group. Without groups, each row is one, and the worse rows are pruned from time to time. */
class BestRows implements Picker {
  readonly #pick: RowPick;
  readonly #ranking: (a: Ranked, b: Ranked) => number;
  readonly #hold: Hold;
  #best = new Map<Key, Candidate>();
  /** After pruning, a row must beat this one. */
  #worst: Ranked | undefined;
  #added = 0;

  constructor(pick: RowPick, hold: Hold) {
    this.#pick = pick;
    this.#ranking = RANKINGS[pick.by as keyof typeof RANKINGS];
    this.#hold = hold;
  }

  add(batch: TimedBatch, from: number, to: number): void {
    const { item, by, amount, seed = 0 } = this.#pick;
    const column = columnAt(batch, item);
    // The rows with the least random keys are a uniform sample. Their times make it differ between windows.
    const randomAt = (row: number): Key =>
      scrambled(scrambled(scrambled(seed) + this.#added) ^ (batch.times.offsets[row] as number));
    const keyAt = by === "random" ? randomAt : keysOf(column);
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
      this.#hold(bytesOf(candidate.values) - (known === undefined ? 0 : bytesOf(known.values)));
      this.#best.set(group, candidate);
      if (groupAt === undefined && by !== "distinct" && this.#best.size >= 2 * amount) this.#prune();
    }
  }

  /** Rows arrive in time order, so most are decided by their value, without computing their time. */
  #loses(key: Key, rival: Ranked, { times }: TimedBatch, row: number): boolean {
    const { by } = this.#pick;
    if (by === "distinct") return true;
    if (by === "random") return key >= rival.key;
    if (by === "least" || by === "greatest") return compare(key, rival.key) !== (by === "least" ? -1 : 1);
    return this.#ranking({ key, time: timeAt(times, row) }, rival) >= 0;
  }

  #groupsIn(batch: TimedBatch, keyAt: (row: number) => Key): ((row: number) => Key) | undefined {
    const { by, per } = this.#pick;
    if (by === "distinct") return keyAt;
    const columns = per.map((at) => columnAt(batch, at));
    const textOf = (value: Value | null) => JSON.stringify(String(value ?? ""));
    return per.length === 0 ? undefined : (row) => columns.map((column) => textOf(valueAt(column, row))).join();
  }

  #prune(): void {
    const ranked = [...this.#best].sort(([, a], [, b]) => this.#ranking(a, b));
    for (const [, { values }] of ranked.splice(this.#pick.amount)) this.#hold(-bytesOf(values));
    this.#best = new Map(ranked);
    this.#worst = ranked.at(-1)?.[1];
  }

  end(): readonly PickedRow[] {
    this.#prune();
    return [...this.#best.values()].sort((a, b) => compare(a.time, b.time));
  }
}

/** Holds all rows until the percentile is known, and then finds the first row with that value. */
class PercentileRow implements Picker {
  readonly #pick: RowPick;
  readonly #hold: Hold;
  readonly #held: ColumnBatch[] = [];
  #values: RankedValues | undefined;

  constructor(pick: RowPick, hold: Hold) {
    this.#pick = pick;
    this.#hold = hold;
  }

  add(batch: TimedBatch, from: number, to: number): void {
    const rows = sliceBatch(batch, from, to);
    const column = columnAt(batch, this.#pick.item);
    this.#hold(batchBytes(rows));
    this.#held.push(rows);
    this.#values ??= new RankedValues(this.#hold, this.#pick.amount, column.type === DataType.INT64);
    this.#values.add({ column }, from, to);
  }

  end(): readonly PickedRow[] {
    const value = this.#values?.value();
    for (const rows of value === undefined ? [] : this.#held) {
      const column = columnAt(rows, this.#pick.item);
      for (let row = 0; row < rows.rows; row++) if (valueAt(column, row) === value) return [rowAt(rows, row)];
    }
    return [];
  }
}
