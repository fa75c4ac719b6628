import { assert } from "@ringtide/common";
import { type Column, type ColumnBatch, sliceBatch } from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../../budget.ts";
import { keepRows, rowsToRepeat, textColumn } from "../../columns.ts";
import { rowsPerBatch } from "../../operators/merge.ts";
import { sortRows } from "../../operators/sort-rows.ts";
import { type SetBatch, type TagSet, valuesOfSet } from "../../set-batch.ts";

/** What the steps of ALIGN BY TAGS need from their query. */
export interface SetRun {
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
}

/** Collects the sets of a batch that is being built. */
export class SetList {
  readonly sets: TagSet[] = [];
  readonly ends: number[] = [];

  get rows(): number {
    return this.ends.at(-1) ?? 0;
  }

  /** Gives the rows up to `end` to this set, if there are any. */
  add(set: TagSet, end: number): void {
    if (end === this.rows) return;
    if (this.sets.at(-1) === set) this.ends[this.ends.length - 1] = end;
    else {
      this.sets.push(set);
      this.ends.push(end);
    }
  }

  of({ rows, times, columns }: ColumnBatch): SetBatch {
    assert(times !== undefined && rows === this.rows, "each row has a time and a set");
    return { rows, times, columns, sets: this.sets, ends: this.ends };
  }
}

/** Returns the first row of the batch's set number `at`. */
export function startOf({ ends }: SetBatch, at: number): number {
  return at === 0 ? 0 : (ends[at - 1] as number);
}

/** Returns the rows whose mask byte is 1, and the sets that still have rows. */
export function keepSetRows(batch: SetBatch, mask: Uint8Array): SetBatch {
  const list = new SetList();
  for (let at = 0, row = 0, kept = 0; at < batch.sets.length; at++) {
    for (const end = batch.ends[at] as number; row < end; row++) kept += mask[row] as number;
    list.add(batch.sets[at] as TagSet, kept);
  }
  return list.of(keepRows(batch, mask, list.rows));
}

/** Splits a batch into parts of at most `mostRows`. */
export function* partsOfSets(batch: SetBatch, mostRows: number): Generator<SetBatch> {
  for (let from = 0, at = 0; from < batch.rows; from += mostRows) {
    const to = Math.min(batch.rows, from + mostRows);
    const list = new SetList();
    for (; (batch.ends[at] as number) < to; at++) list.add(batch.sets[at] as TagSet, (batch.ends[at] as number) - from);
    list.add(batch.sets[at] as TagSet, to - from);
    yield list.of(sliceBatch(batch, from, to));
  }
}

/**
 * Yields the parts of a batch with a column for each of these keys, in which a missing tag is null. The columns repeat a
 * set's values in every row, so the parts are shorter the longer these are.
 */
export function* withKeyColumns(batch: SetBatch, keys: readonly number[]): Generator<readonly [SetBatch, Column[]]> {
  if (keys.length === 0) return yield [batch, []];
  const longest = batch.sets.reduce((most, { length }) => Math.max(most, length), 0);
  for (const part of partsOfSets(batch, Math.min(rowsPerBatch(keys.length), rowsToRepeat(longest)))) {
    const values = part.sets.map(valuesOfSet);
    const columnOf = (key: number) => {
      const texts = new Array<string | undefined>(part.rows);
      for (const [at, ofSet] of values.entries()) texts.fill(ofSet[key] || undefined, startOf(part, at), part.ends[at]);
      return textColumn(texts);
    };
    yield [part, keys.map(columnOf)];
  }
}

/** Applies an operator for a single stream of rows to each set. It costs promises for each set, unlike the other steps. */
export async function* ofEachSet(
  batches: AsyncGenerator<SetBatch>,
  make: (rows: AsyncGenerator<ColumnBatch>) => AsyncIterable<ColumnBatch>,
): AsyncGenerator<SetBatch> {
  let [next, at] = [await batches.next(), 0];
  async function* rowsOf(set: TagSet): AsyncGenerator<ColumnBatch> {
    while (next.done !== true && next.value.sets[at] === set) {
      const batch = next.value;
      yield sliceBatch(batch, startOf(batch, at), batch.ends[at] as number);
      if (++at === batch.sets.length) [next, at] = [await batches.next(), 0];
    }
  }
  try {
    while (next.done !== true) {
      const set = next.value.sets[at] as TagSet;
      for await (const { rows, times, columns } of make(rowsOf(set))) {
        assert(times !== undefined, "the operator keeps the times");
        if (rows > 0) yield { rows, times, columns, sets: [set], ends: [rows] };
      }
      for await (const _ of rowsOf(set)); // skips the rows that `make` did not read
    }
  } finally {
    await batches.return(undefined);
  }
}

/** Sorts the rows of each set by time. Rows of one time keep their order. */
export function sortEachSet(
  batches: AsyncGenerator<SetBatch>,
  descending: boolean,
  mostRows: number | undefined,
  { budget, pacer }: SetRun,
): AsyncGenerator<SetBatch> {
  const keys = [{ column: undefined, descending, nullsFirst: false }];
  return ofEachSet(batches, (rows) => sortRows(rows, { keys, mostRows, budget, pacer }));
}
