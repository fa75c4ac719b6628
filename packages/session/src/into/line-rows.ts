import { type TagSet, tagSetOf, valuesOfSet } from "@ringtide/query";
import {
  type Column,
  type ColumnBatch,
  columnFromValues,
  concatBatches,
  DataType,
  isPresent,
  sliceBatch,
  sortBatchByTime,
  type TimeVector,
  takeRows,
  timeAt,
  valueAt,
  valuesIn,
} from "@ringtide/tsfile";
import { rowsWithValues } from "./blocks.ts";
import { type Partition, rowsOfPartition } from "./partitions.ts";

type SetRows = readonly [TagSet, ColumnBatch];

/** Prepares the rows of a statement with `asLines`. Each batch that it yields has ascending and distinct times. */
export class LineRows {
  /** The rows that have a value, and how many of them were merged into an earlier row. */
  count = 0;
  mergedCount = 0;
  /** The first field with a value that may have lost digits. */
  roundedField: number | undefined;
  readonly #keyCount: number;
  readonly #fieldCount: number;
  readonly #mayRound: readonly boolean[];
  /** The last rows are held back, because the next batch may continue at their time, and writes are not ordered. */
  #held: SetRows | undefined;

  constructor(keyCount: number, fieldCount: number, mayRound: readonly boolean[]) {
    this.#keyCount = keyCount;
    this.#fieldCount = fieldCount;
    this.#mayRound = mayRound;
  }

  async *of(batches: AsyncIterable<Iterable<Partition>>): AsyncGenerator<Iterable<Partition>> {
    const partitionOf = ([key, batch]: SetRows): Partition => ({ key, batch, from: 0, to: batch.rows });
    for await (const partitions of batches) yield this.#add(partitions).map(partitionOf);
    yield this.#finish().map(partitionOf);
  }

  *#add(partitions: Iterable<Partition>): Generator<SetRows> {
    for (const one of partitions)
      for (const [set, { rows, times, columns }] of this.#byTagColumns(one.key ?? "", rowsOfPartition(one))) {
        const fields = rowsWithValues({ rows, times, columns: columns.slice(0, this.#fieldCount).map(finiteValues) });
        this.count += fields.rows;
        for (const [at, column] of fields.columns.entries())
          if (this.roundedField === undefined && this.#mayRound[at] && hasUnsafeNumber(column)) this.roundedField = at;
        if (fields.rows > 0) yield* this.#hold(set, fields);
      }
  }

  *#finish(): Generator<SetRows> {
    if (this.#held !== undefined) yield [this.#held[0], this.#merged(this.#held[1])];
    this.#held = undefined;
  }

  *#hold(set: TagSet, rows: ColumnBatch): Generator<SetRows> {
    if (this.#held?.[0] !== set) {
      yield* this.#finish();
      this.#held = [set, rows];
      return;
    }
    const [, held] = this.#held;
    const time = timeOfRow(rows, 0);
    let end = held.rows;
    while (end > 0 && timeOfRow(held, end - 1) === time) end--;
    if (end > 0) yield [set, this.#merged(sliceBatch(held, 0, end))];
    this.#held = [
      set,
      end === held.rows ? rows : concatBatches([this.#merged(sliceBatch(held, end, held.rows)), rows]),
    ];
  }

  #merged(rows: ColumnBatch): ColumnBatch {
    const merged = sortBatchByTime(rows);
    this.mergedCount += rows.rows - merged.rows;
    return merged;
  }

  #byTagColumns(set: TagSet, batch: ColumnBatch): readonly SetRows[] {
    const tags = batch.columns.slice(this.#fieldCount);
    if (tags.length === 0) return [[set, batch]];
    const values = this.#keyCount === 0 ? [] : valuesOfSet(set);
    const setOf = (row: number): TagSet => tagSetOf([...values, ...tags.map((tag) => String(valueAt(tag, row) ?? ""))]);
    const bySet = Map.groupBy(new Uint32Array(batch.rows).keys(), setOf);
    return Array.from(bySet, ([own, rows]) => [own, takeRows(batch, Uint32Array.from(rows))]);
  }
}

function hasUnsafeNumber(column: Column): boolean {
  if (column.type !== DataType.DOUBLE && column.type !== DataType.INT64) return false;
  return column.values.some(
    (value, row) => Math.abs(Number(value)) > Number.MAX_SAFE_INTEGER && isPresent(column, row),
  );
}

function timeOfRow(batch: ColumnBatch, row: number): bigint {
  return timeAt(batch.times as TimeVector, row);
}

/** Line protocol has no NaN and no infinity, and one stored NaN would spoil every later sum. */
function finiteValues(column: Column): Column {
  if (column.type !== DataType.DOUBLE && column.type !== DataType.FLOAT) return column;
  if (column.values.every(Number.isFinite)) return column;
  return columnFromValues(
    column.type,
    valuesIn(column).map((value) => (Number.isFinite(value) ? value : null)),
  );
}
