/* Regroups, merges and joins the rows of inner queries. */

import {
  type Column,
  type ColumnBatch,
  columnAt,
  columnFromValues,
  concatBatches,
  emptyColumn,
  isPresent,
  type SeriesType,
  sliceBatch,
  takeColumn,
  takeRows,
  valueAt,
} from "@ringtide/tsfile";
import { spreadColumn } from "../columns.ts";
import type { Rows, Step } from "../model.ts";
import { mapBatches, mapPartitions, type PartitionedBatch, PartitionList, partitioned } from "../partitions.ts";
import { firstKeysOf, type TagSet } from "../set-batch.ts";
import type { StepResources } from "./context.ts";
import { rowsPerBatch } from "./merge.ts";
import { sortRows } from "./sort.ts";
import { KeyReader } from "./value-groups.ts";

/** Implements the step `regroup`. */
export function regroupRows(rows: Rows, step: Extract<Step, { kind: "regroup" }>, run: StepResources): Rows {
  const { keys, sorts, descending = false, maxRows } = step;
  const batches = mapBatches(rows.batches, (batch) => withFewerKeys(partitioned(batch), keys));
  return { ...rows, batches: sorts ? sortedByTime(batches, descending, run, maxRows) : batches };
}

export function sortedByTime(
  batches: AsyncGenerator<ColumnBatch>,
  descending: boolean,
  { budget, pacer }: StepResources,
  maxRows?: number,
): AsyncGenerator<PartitionedBatch> {
  const byTime = { keys: [{ column: undefined, descending, nullsFirst: false }], maxRows, budget, pacer };
  return mapPartitions(batches, (own) => sortRows(own, byTime));
}

export function withFewerKeys(batch: PartitionedBatch, keys: number): PartitionedBatch {
  const list = new PartitionList();
  for (const [at, set] of batch.partitions.entries()) list.add(firstKeysOf(set, keys), batch.ends[at] as number);
  return list.of(batch);
}

/**
 * Joins the consecutive rows that agree in their time and keys. `isAdded` has an entry for each column before the keys, and
 * says whether its values are added up. In the others, the rows have at most one distinct value.
 */
export async function* joinAdjacentRows(
  batches: AsyncIterable<ColumnBatch>,
  isAdded: readonly boolean[],
): AsyncGenerator<ColumnBatch> {
  // The last row of a batch waits, because the next batch may continue it.
  let last: ColumnBatch | undefined;
  for await (const batch of batches) {
    if (last !== undefined && last.times?.base !== batch.times?.base) {
      yield last;
      last = undefined;
    }
    const rows = joinWithinBatch(partitioned(last === undefined ? batch : concatBatches([last, batch])), isAdded);
    if (rows.rows > 1) yield sliceBatch(rows, 0, rows.rows - 1);
    last = sliceBatch(rows, rows.rows - 1, rows.rows);
  }
  if (last !== undefined) yield last;
}

function joinWithinBatch(batch: PartitionedBatch, isAdded: readonly boolean[]): ColumnBatch {
  const { rows, times } = batch;
  const keys = new KeyReader([...batch.columns.keys()].slice(isAdded.length));
  keys.begin(batch);
  const starts: number[] = [];
  for (let row = 0; row < rows; row++)
    if (keys.read(row) || times.offsets[row] !== times.offsets[row - 1]) starts.push(row);
  const firstRows = Uint32Array.from(starts);
  const columns = batch.columns.map((column, place) => {
    if (isAdded[place]) return sumsOf(column, starts, rows);
    const rowsWithValue = firstRows.map((first, at) => {
      let row = (starts[at + 1] ?? rows) - 1;
      while (row > first && !isPresent(column, row)) row--;
      return row;
    });
    return takeColumn(column, rowsWithValue);
  });
  return { ...takeRows({ rows, times, columns: [] }, firstRows), columns };
}

function sumsOf(column: Column, starts: readonly number[], rows: number): Column {
  const sums = starts.map((first, at) => {
    let sum: number | undefined;
    for (let row = first; row < (starts[at + 1] ?? rows); row++)
      if (isPresent(column, row)) sum = (sum ?? 0) + Number(valueAt(column, row));
    return sum;
  });
  return columnFromValues(column.type, sums);
}

interface MergedSource {
  readonly batches: AsyncGenerator<PartitionedBatch>;
  /** For each column of the result, the source's column, or undefined if it has none. */
  readonly places: readonly (number | undefined)[];
}

interface MergeOptions {
  readonly types: readonly SeriesType[];
  /** If true, rows of different sources with the same set and time become one, and each column has one source. */
  readonly joins: boolean;
  readonly descending: boolean;
  readonly reversesSets: boolean;
}

/** A source with its next row, and the places in the result of the rows before that. */
interface Cursor extends MergedSource {
  batch: PartitionedBatch;
  row: number;
  at: number;
  targets: number[];
}

/** Merges sources whose rows are all in the same order of sets and times. */
export async function* mergeSubqueries(
  sources: readonly MergedSource[],
  options: MergeOptions,
  { pacer }: StepResources,
): AsyncGenerator<PartitionedBatch> {
  const refilled = async (source: MergedSource): Promise<Cursor[]> => {
    const next = await source.batches.next();
    return next.done === true ? [] : [{ ...source, batch: next.value, row: 0, at: 0, targets: [] }];
  };
  try {
    let cursors: Cursor[] = [];
    for (const source of sources) cursors.push(...(await refilled(source)));
    while (cursors.length > 0) {
      if (pacer.isDue) await pacer.pace();
      yield nextBatch(cursors, options);
      const all = cursors;
      cursors = [];
      for (const cursor of all) cursors.push(...(cursor.row < cursor.batch.rows ? [cursor] : await refilled(cursor)));
    }
  } finally {
    for (const { batches } of sources) await batches.return(undefined);
  }
}

function compare(a: Cursor, b: Cursor, { descending, reversesSets }: MergeOptions): number {
  const [setA, setB] = [a.batch.partitions[a.at] as TagSet, b.batch.partitions[b.at] as TagSet];
  if (setA !== setB) return setA < setB === reversesSets ? 1 : -1;
  const [timesA, timesB] = [a.batch.times, b.batch.times];
  const order =
    timesA.base === timesB.base
      ? (timesA.offsets[a.row] as number) - (timesB.offsets[b.row] as number)
      : Number(timesA.base - timesB.base);
  return descending ? -order : order;
}

/** Takes rows until the batch of one source ends, or the era changes. */
function nextBatch(cursors: readonly Cursor[], options: MergeOptions): PartitionedBatch {
  const list = new PartitionList();
  const offsets: number[] = [];
  const batchRows = rowsPerBatch(Math.max(options.types.length, cursors.length));
  let base: bigint | undefined;
  for (let isOver = false; !isOver && offsets.length < batchRows; ) {
    let first = cursors[0] as Cursor;
    for (const cursor of cursors) if (compare(cursor, first, options) < 0) first = cursor;
    const { batch, row, at } = first;
    if (batch.times.base !== (base ?? batch.times.base)) break;
    base = batch.times.base;
    for (const cursor of options.joins ? cursors.filter((one) => compare(one, first, options) === 0) : [first]) {
      cursor.targets.push(offsets.length);
      if (++cursor.row === cursor.batch.ends[cursor.at]) cursor.at++;
      isOver ||= cursor.row === cursor.batch.rows;
    }
    list.add(batch.partitions[at] as TagSet, offsets.push(batch.times.offsets[row] as number));
  }
  const parts = cursors.map(({ batch, row, targets, places }) => ({
    taken: sliceBatch(batch, row - targets.length, row),
    targets: Int32Array.from(targets.splice(0)),
    places,
  }));
  const rows = offsets.length;
  const columns = options.joins ? joined(parts, options.types, rows) : interleaved(parts, options.types, rows);
  return list.of({ rows, times: { base: base ?? 0n, offsets: Float64Array.from(offsets) }, columns });
}

/** The rows that a source gives to a batch. */
interface Part extends Pick<MergedSource, "places"> {
  readonly taken: ReturnType<typeof sliceBatch>;
  readonly targets: Int32Array;
}

function joined(parts: readonly Part[], types: readonly SeriesType[], rows: number): readonly Column[] {
  return types.map((type, at) => {
    const part = parts.find(({ places }) => places[at] !== undefined);
    if (part === undefined) return emptyColumn(type, rows);
    return spreadColumn(columnAt(part.taken, part.places[at] as number), part.targets, rows);
  });
}

function interleaved(parts: readonly Part[], types: readonly SeriesType[], rows: number): readonly Column[] {
  const order = new Uint32Array(rows);
  let next = 0;
  for (const { targets } of parts) for (const target of targets) order[target] = next++;
  const alike = parts.map(({ taken, places }) => ({
    rows: taken.rows,
    times: undefined,
    columns: types.map((type, at) => {
      const place = places[at];
      return place === undefined ? emptyColumn(type, taken.rows) : columnAt(taken, place);
    }),
  }));
  return takeRows(concatBatches(alike), order).columns;
}
