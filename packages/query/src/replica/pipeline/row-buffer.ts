/* Reorders the raw rows of a pass from the order of the files into that of the result. */

import { firstWhere } from "@ringtide/common";
import {
  type Column,
  type ColumnBatch,
  castColumn,
  clampedOffset,
  columnAt,
  concatBatches,
  concatColumns,
  ERA_SPAN,
  emptyColumn,
  hasBytes,
  type SeriesType,
  storedType,
  takeColumn,
  takeRows,
  typeAt,
  typeName,
  widthOf,
} from "@ringtide/tsfile";
import { projectColumns } from "../../columns.ts";
import { MAX_ROWS } from "../../operators/merge.ts";
import { isSorted, sortByIntegers, sortOrder, type Work } from "../../work.ts";
import type { Layout, PlannedShape, ResultBatch } from "./model.ts";
import type { Pass } from "./pass.ts";
import type { FilteredBatch } from "./shapes.ts";

/** A row's key, and its entries in the arrays of a sort. */
const KEY_BYTES = 40;
/** After a compaction, the rows take at most this share of their memory. */
const KEPT_SHARE = 2 / 3;
/** Rows beyond the limit of their partition may grow to this number before they are dropped. */
const SURPLUS_ROWS = 16_384;
/** A batch has much overhead if it has few rows, so this many are joined into one. */
const JOINED_BATCHES = 16;
/** From this many rows on, a radix sort is faster than comparing them. */
const RADIX_SORT_ROWS = 512;
const VALUE_BYTES = 8;

/** The values of the rows of one shape, in the order of their arrival. It stores only the columns that the shape has. */
class RowValues {
  rows = 0;
  #joined: ColumnBatch[] = [];
  readonly #recent: ColumnBatch[] = [];

  add(batch: ColumnBatch): void {
    this.rows += batch.rows;
    if (this.#recent.push(batch) === JOINED_BATCHES) this.#joined.push(concatBatches(this.#recent.splice(0)));
  }

  take(rows: readonly number[]): ColumnBatch {
    const all = concatBatches([...this.#joined, ...this.#recent.splice(0)]);
    this.#joined = [all];
    return takeRows(all, new Uint32Array(rows));
  }
}

/** Devices are numbered from the first one of the pass, except in the results. */
export class RowBuffer {
  readonly #pass: Pass;
  readonly #shapes: readonly PlannedShape[];
  readonly #maxPartitionRows: number;
  /** The rows that each device may still add. */
  readonly #remaining: Float64Array;
  #values = new Map<PlannedShape, RowValues>();
  #sizeBytes = 0;
  /** For each row: its device, its time as era number and offset, its position in `#values`, and its memory. */
  readonly #devices: number[] = [];
  readonly #eras: number[] = [];
  readonly #offsets: number[] = [];
  readonly #places: number[] = [];
  readonly #sizes: number[] = [];

  constructor(pass: Pass, shapes: readonly PlannedShape[], maxPartitionRows: number) {
    this.#pass = pass;
    this.#shapes = shapes;
    this.#maxPartitionRows = maxPartitionRows;
    this.#remaining = new Float64Array(shapes.length).fill(maxPartitionRows);
  }

  needsDevice(device: number): boolean {
    return (this.#remaining[device] as number) > 0;
  }

  /** The rows of each device must arrive in the order of the result. */
  *add(batch: FilteredBatch): Work<void> {
    const pass = this.#pass;
    const rows = this.#addKeys(batch);
    if (rows.length === 0) return;
    const shape = this.#shapes[batch.runs.ids[0] as number] as PlannedShape;
    const all = { rows: batch.rows, times: undefined, columns: batch.columns };
    const isReusable = batch.isCopy === true && rows.length === batch.rows;
    const copy = outputColumns(isReusable ? all : takeRows(all, new Uint32Array(rows)), shape);
    const values = this.#values.get(shape) ?? new RowValues();
    const sizeOf = rowSizes(copy);
    for (let row = 0; row < copy.rows; row++) {
      const sizeBytes = KEY_BYTES + sizeOf(row);
      this.#places.push(values.rows + row);
      this.#sizes.push(sizeBytes);
      this.#sizeBytes += sizeBytes;
    }
    values.add(copy);
    this.#values.set(shape, values);

    const maxRows = 2 * (pass.endPartition - pass.partition) * this.#maxPartitionRows + SURPLUS_ROWS;
    if (this.#sizeBytes > pass.maxBytes || this.#devices.length > maxRows) yield* this.#compact();
    pass.charge(this.#sizeBytes, "select fewer measurements");
  }

  /** Returns the rows of the result in order: by partition, time and device, up to the limit of each partition. */
  *sort(): Work<Uint32Array> {
    const { list, first, end, partition: firstPartition, endPartition, descending } = this.#pass;
    const devices = this.#devices;
    const ends = new Uint32Array(end - first + 1);
    for (const device of devices) (ends[device + 1] as number)++;
    for (let at = 1; at < ends.length; at++) (ends[at] as number) += ends[at - 1] as number;
    const order = new Uint32Array(devices.length);
    for (let row = 0; row < devices.length; row++) order[(ends[devices[row] as number] as number)++] = row;

    const eras = this.#eras;
    const offsets = this.#offsets;
    const sign = descending ? -1 : 1;
    const compare = (a: number, b: number): number =>
      sign * ((eras[a] as number) - (eras[b] as number) || (offsets[a] as number) - (offsets[b] as number));
    let kept = 0;
    for (let partition = firstPartition, from = 0; partition < endPartition; partition++) {
      const to = ends[Math.min(end, list.starts[partition + 1] as number) - first - 1] as number;
      if (!isSorted(order, from, to, compare)) {
        const own = order.subarray(from, to);
        if (own.length < RADIX_SORT_ROWS) yield* sortOrder(own, compare);
        else for (const keys of [offsets, eras]) yield* sortByIntegers(own, keys, descending);
      }
      const rows = Math.min(to - from, this.#maxPartitionRows);
      if (kept < from) order.copyWithin(kept, from, from + rows);
      kept += rows;
      from = to;
    }
    return order.subarray(0, kept);
  }

  /** Yields these rows in batches of about `maxBytes`. */
  *results(order: Uint32Array, maxBytes: number): Generator<ResultBatch> {
    for (let from = 0, to = 0; from < order.length; from = to) {
      const era = this.#eras[order[from] as number] as number;
      const end = Math.min(order.length, from + MAX_ROWS);
      for (let bytes = 0; to < end && bytes < maxBytes && this.#eras[order[to] as number] === era; to++) {
        const row = order[to] as number;
        const { layout, outputs } = this.#shapeOf(row);
        bytes += (this.#sizes[row] as number) + VALUE_BYTES * (layout.length - outputs.length);
      }
      yield this.#batchOf(order.subarray(from, to), BigInt(era) * ERA_SPAN);
    }
  }

  #batchOf(order: Uint32Array, base: bigint): ResultBatch {
    const devices: number[] = [];
    const rows: number[] = [];
    for (const row of order) {
      const device = this.#pass.first + (this.#devices[row] as number);
      if (devices.at(-1) === device) (rows[rows.length - 1] as number)++;
      else {
        devices.push(device);
        rows.push(1);
      }
    }
    const parts = new Map<Layout, ColumnBatch>();
    for (const [layout, own] of this.#group(order, (shape) => shape.layout)) {
      const offsets = new Float64Array(own.map((row) => this.#offsets[row] as number));
      parts.set(layout, { rows: own.length, times: { base, offsets }, columns: this.#columnsOf(layout, own) });
    }
    return { devices, rows, parts, isCopy: true };
  }

  /** Builds the result columns of rows that have this layout. */
  #columnsOf(layout: Layout, rows: readonly number[]): readonly Column[] {
    const first = this.#shapeOf(rows[0] as number);
    if (this.#values.size === 1 || rows.every((row) => this.#shapeOf(row) === first))
      return withNullColumns(this.#take(first, rows), first).columns;
    const pieces: (ColumnPiece[] | undefined)[] = new Array(layout.length);
    for (const [shape, targets] of Map.groupBy(rows.keys(), (at) => this.#shapeOf(rows[at] as number))) {
      const own = targets.map((at) => rows[at] as number);
      const { columns } = this.#take(shape, own);
      for (const [at, { column }] of shape.outputs.entries()) {
        pieces[column] ??= [];
        pieces[column].push({ values: columns[at] as Column, targets });
      }
    }
    return nullColumns(layout, rows.length).map((nulls, at) =>
      pieces[at] === undefined ? nulls : interleave(pieces[at], nulls.type, rows.length),
    );
  }

  /** Groups rows by their shape or its layout. Most passes have only one. */
  #group<Key>(rows: Uint32Array, keyOf: (shape: PlannedShape) => Key): Iterable<readonly [Key, readonly number[]]> {
    if (this.#values.size > 1 || rows.length === 0) return Map.groupBy(rows, (row) => keyOf(this.#shapeOf(row)));
    const all = new Array<number>(rows.length);
    for (let at = 0; at < rows.length; at++) all[at] = rows[at] as number;
    return [[keyOf(this.#shapeOf(all[0] as number)), all]];
  }

  #shapeOf(row: number): PlannedShape {
    return this.#shapes[this.#devices[row] as number] as PlannedShape;
  }

  #take(shape: PlannedShape, rows: readonly number[]): ColumnBatch {
    return (this.#values.get(shape) as RowValues).take(rows.map((row) => this.#places[row] as number));
  }

  /** Records the device and time of the rows that the pass needs, and returns their numbers in the batch. */
  #addKeys({ times: { base, offsets }, runs }: FilteredBatch): number[] {
    const era = Number(base / ERA_SPAN);
    const earliest = clampedOffset(base, this.#pass.positions.from);
    const latest = clampedOffset(base, this.#pass.positions.to);
    const rows: number[] = [];
    for (let run = 0; run < runs.count; run++) {
      const device = runs.ids[run] as number;
      let remaining = this.#remaining[device] as number;
      for (let row = runs.from[run] as number, end = runs.to[run] as number; row < end && remaining > 0; row++) {
        const offset = offsets[row] as number;
        // The pass has been narrowed since the scan began.
        if (offset < earliest || offset > latest) remaining = 0;
        else {
          remaining--;
          rows.push(row);
          this.#devices.push(device);
          this.#eras.push(era);
          this.#offsets.push(offset);
        }
      }
      this.#remaining[device] = remaining;
    }
    return rows;
  }

  /** Drops the rows beyond the limits. If that does not free enough memory, it also ends the pass earlier. */
  *#compact(): Work<void> {
    const pass = this.#pass;
    const order = yield* this.sort();
    let count = 0;
    for (let bytes = 0; count < order.length && bytes <= KEPT_SHARE * pass.maxBytes; count++)
      bytes += this.#sizes[order[count] as number] as number;
    const next = order[count];
    if (next !== undefined) {
      pass.endBeforeRow(pass.first + (this.#devices[next] as number), this.#timeOf(next));
      this.#remaining.fill(0, pass.end - pass.first);
      count = firstWhere(0, count, (at) => !this.#isInPass(order[at] as number));
    }
    yield;

    // The order of arrival keeps the rows of each device in order, and lets the keys move in place.
    const kept = order.subarray(0, count).sort();
    const compacted = new Map<PlannedShape, RowValues>();
    for (const [shape, rows] of this.#group(kept, (shape) => shape)) {
      yield;
      const values = new RowValues();
      values.add(this.#take(shape, rows));
      compacted.set(shape, values);
      for (let place = 0; place < rows.length; place++) this.#places[rows[place] as number] = place;
    }
    this.#values = compacted;
    for (const keys of [this.#devices, this.#eras, this.#offsets, this.#places, this.#sizes]) {
      for (let at = 0; at < count; at++) keys[at] = keys[kept[at] as number] as number;
      keys.length = count;
      yield;
    }
    this.#sizeBytes = this.#sizes.reduce((sum, bytes) => sum + bytes, 0);
  }

  #isInPass(row: number): boolean {
    const { first, end, positions } = this.#pass;
    const time = this.#timeOf(row);
    return first + (this.#devices[row] as number) < end && time >= positions.from && time <= positions.to;
  }

  #timeOf(row: number): bigint {
    return BigInt(this.#eras[row] as number) * ERA_SPAN + BigInt(this.#offsets[row] as number);
  }
}

/** The values that one shape contributes to a column, and their rows in it. */
interface ColumnPiece {
  readonly values: Column;
  readonly targets: readonly number[];
}

function interleave(pieces: readonly ColumnPiece[], type: SeriesType, rows: number): Column {
  // Position 0 is the null for the rows of other shapes.
  const positions = new Uint32Array(rows);
  let position = 1;
  for (const { targets } of pieces) for (const row of targets) positions[row] = position++;
  return takeColumn(concatColumns([emptyColumn(type, 1), ...pieces.map(({ values }) => values)]), positions);
}

/** Converts the columns of a device's series to those of the result. A block that needs no change stays encoded. */
export function withLayout(batch: ColumnBatch, shape: PlannedShape): ColumnBatch {
  return withNullColumns(outputColumns(batch, shape), shape);
}

/** Returns a column for each of the shape's outputs, with the type that it has in the result. */
function outputColumns(batch: ColumnBatch, { layout, outputs, beforeConversion }: PlannedShape): ColumnBatch {
  const sources = outputs.map(({ source }) => source);
  if (outputs.every(({ column, source }) => typeAt(batch, source) === storedType(layout[column] as SeriesType)))
    return projectColumns(batch, sources);
  const columns = outputs.map(({ column, source }) => {
    const values = columnAt(batch, source);
    beforeConversion?.(values, column);
    return castColumn(values, typeName(layout[column] as SeriesType)) ?? values;
  });
  return { rows: batch.rows, times: batch.times, columns };
}

/** Adds the columns of the layout that are not among the shape's outputs. */
function withNullColumns(batch: ColumnBatch, { layout, outputs }: PlannedShape): ColumnBatch {
  if (outputs.length === layout.length) return batch;
  const columns = nullColumns(layout, batch.rows);
  for (const [at, { column }] of outputs.entries()) columns[column] = columnAt(batch, at);
  return { rows: batch.rows, times: batch.times, columns };
}

function nullColumns(layout: Layout, rows: number): Column[] {
  const ofType: Column[] = [];
  return layout.map((type) => {
    ofType[type] ??= emptyColumn(type, rows);
    return ofType[type];
  });
}

/** Returns a function for the memory of a row's values. */
export function rowSizes({ columns }: ColumnBatch): (row: number) => number {
  const fixedBytes = columns.reduce((bytes, { type }) => bytes + widthOf(type), 0);
  const texts = columns.filter(hasBytes).map(({ values }) => values.offsets);
  return (row) => {
    let bytes = fixedBytes;
    for (const offsets of texts) bytes += (offsets[row + 1] as number) - (offsets[row] as number);
    return bytes;
  };
}
