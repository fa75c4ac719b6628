/* Turns the cells of a pass into result rows. */
import { assert } from "@ringtide/common";
import {
  type Column,
  type ColumnBatch,
  emptyColumn,
  type SeriesType,
  sliceBatch,
  storedType,
  unionOfTimes,
} from "@ringtide/tsfile";
import { mergePartials, usedPartsOf } from "../../functions/aggregates.ts";
import type { AggregateColumn } from "../../model.ts";
import type { Aggregation } from "../../operators/aggregation.ts";
import { MAX_ROWS, rowsPerBatch } from "../../operators/merge.ts";
import type { EraLabels } from "../../operators/window-grid.ts";
import type { DeviceKind } from "../device-kinds.ts";
import type { CellBuffer } from "./cell-buffer.ts";
import type { Layout, Pivot, PlannedShape, ReplicaPlan, ResultBatch } from "./model.ts";
import type { Pass } from "./pass.ts";
import { type ByDevice, distinctShapes } from "./shapes.ts";

/** The maximum values of a batch with a column for each series, which is a few milliseconds of work. */
const MAX_PIVOT_VALUES = 65_536;
const VALUE_BYTES = 8;
/** Each aggregate of each shape has a fixed cost per batch, so merging many shapes must not make batches shorter than this. */
const MIN_MERGED_ROWS = 64;

export function windowsPerBatch(columns: number): number {
  return rowsPerBatch(columns, MAX_PIVOT_VALUES);
}

/** The values that one shape contributes to a column. */
interface ColumnSource {
  readonly shape: PlannedShape;
  /** A column for each aggregate of the shape, and the position of the one in question. */
  readonly finished: readonly Column[];
  readonly at: number;
  /** The result row of each value. Undefined if there is a value for each row. */
  readonly targets: Uint32Array | undefined;
}

/** Only partial aggregates have several sources. */
function combine(sources: readonly ColumnSource[], type: SeriesType, rows: number): Column {
  const [first] = sources;
  if (first === undefined) return emptyColumn(type, rows);
  const column = first.finished[first.at] as Column;
  if (sources.length === 1 && first.targets === undefined && column.type === storedType(type)) return column;
  const { name } = first.shape.aggregates[first.at] as AggregateColumn;
  const usedParts = usedPartsOf(name);
  const partials = sources.map(({ shape, finished, at, targets }) => {
    // The parts that an aggregate uses follow it directly; see `partsOf`.
    const using = usedParts.map((part, i) => {
      assert(shape.aggregates[at + 1 + i]?.name === part, "a partial aggregate precedes the parts that it uses");
      return finished[at + 1 + i] as Column;
    });
    return { values: finished[at] as Column, using, ...(targets && { targets }) };
  });
  return mergePartials(name, type, rows, partials);
}

/** Yields a row for each window of the pass. `kinds` maps each kind of device to the partition of its cells. */
export function* pivotedResults(
  buffer: CellBuffer,
  { layout, columnsOf, beforeConversion }: Pivot,
  kinds: ReadonlyMap<DeviceKind, number>,
  shapeOf: ReplicaPlan["shapeOf"],
  { descending, maxTextBytes }: { readonly descending: boolean; readonly maxTextBytes: number },
): Generator<ResultBatch> {
  const kindsOfShapes = Map.groupBy(kinds.keys(), shapeOf);
  let values = 0;
  for (const [shape, own] of kindsOfShapes) values += own.length * shape.aggregates.length;
  const maxRows = Math.min(windowsPerBatch(layout.length), Math.max(MIN_MERGED_ROWS, windowsPerBatch(values)));
  const columnsOfKinds = new Map(kinds.keys().map((kind) => [kind, columnsOf(kind)]));
  const step = descending ? -1 : 1;
  const { from, to } = buffer.bounds;
  // The coordinator holds a batch of every group, so the texts of a whole pass would be too much.
  const maxTextRows = Math.ceil(((to - from) * maxTextBytes) / Math.max(1, buffer.valueBytes));
  for (let first = descending ? to - 1 : from; first >= from && first < to; ) {
    const labels = buffer.grid.labelsAround(first);
    const remaining = descending ? first + 1 - Math.max(from, labels.from) : Math.min(to, labels.to) - first;
    const rows = Math.min(maxRows, maxTextRows, remaining);
    const sources = layout.map((): ColumnSource[] => []);
    for (const [shape, own] of kindsOfShapes) {
      const aggregation = buffer.aggregationOf(shape);
      const cells = new Uint32Array(own.length * rows);
      own.forEach((kind, i) => {
        const partition = kinds.get(kind) as number;
        for (let row = 0; row < rows; row++) cells[i * rows + row] = aggregation.cellOf(partition, first + step * row);
      });
      const all = { rows: cells.length, times: undefined, columns: aggregation.accumulators.finish(cells) };
      own.forEach((kind, i) => {
        const finished = sliceBatch(all, i * rows, (i + 1) * rows).columns;
        for (const [at, column] of columnsOfKinds.get(kind)?.entries() ?? []) {
          beforeConversion?.(finished[at] as Column, column);
          sources[column]?.push({ shape, finished, at, targets: undefined });
        }
      });
    }
    const offsets = new Float64Array(rows).map((_, row) => labels.offsetOf(first + step * row));
    const columns = layout.map((type, at) => combine(sources[at] ?? [], type, rows));
    const batch = { rows, times: { base: labels.base, offsets }, columns };
    yield { devices: [0], rows: [rows], parts: new Map([[layout, batch]]) };
    first += step * rows;
  }
}

export interface WindowRowOptions {
  readonly keepsEmptyWindows: boolean;
  readonly maxPartitionRows: number;
  readonly maxBatchBytes: number;
}

/** Yields a row for each partition and window of the pass. `shapes` are those of its devices. */
export function* partitionedResults(
  buffer: CellBuffer,
  { list: { starts }, first, partition: firstPartition, endPartition, descending }: Pass,
  shapes: ByDevice<PlannedShape>,
  { keepsEmptyWindows, maxPartitionRows, maxBatchBytes }: WindowRowOptions,
): Generator<ResultBatch> {
  const { grid, bounds } = buffer;
  const keys = keepsEmptyWindows
    ? undefined
    : unionOfTimes(Array.from(buffer.aggregations.values(), (aggregation) => aggregation.filledCells().keys));
  const distinct = distinctShapes(shapes);
  const only = distinct.length === 1 ? distinct : undefined;
  let builder: BatchBuilder | undefined;
  let endKey = 0;
  for (let partition = firstPartition; partition < endPartition; partition++) {
    const device = starts[partition] as number;
    const end = (starts[partition + 1] as number) - first;
    const own =
      only ??
      (end === device - first + 1 ? [shapes.at(end - 1) as PlannedShape] : distinctShapes(shapes, device - first, end));
    const firstKey = endKey;
    while (keys !== undefined && endKey < keys.length && (keys[endKey] as number) < (partition + 1) * grid.count)
      endKey++;
    const count = keys === undefined ? bounds.to - bounds.from : endKey - firstKey;
    for (let row = 0; row < count && row < maxPartitionRows; row++) {
      const at = descending ? count - 1 - row : row;
      const window = keys === undefined ? bounds.from + at : (keys[firstKey + at] as number) - partition * grid.count;
      if (builder?.hasRoomFor(window) !== true) {
        if (builder !== undefined) yield builder.finish();
        builder = new BatchBuilder(buffer, grid.labelsAround(window), maxBatchBytes);
        builder.beginPartition(device, own);
      } else if (row === 0) builder.beginPartition(device, own);
      builder.addRow(partition, window);
    }
  }
  if (builder !== undefined) yield builder.finish();
}

function withZeros(finished: readonly Column[], { sendsZeros, aggregates }: PlannedShape): readonly Column[] {
  if (sendsZeros !== true) return finished;
  return finished.map((column, at) => (aggregates[at]?.name === "count" ? { ...column, present: undefined } : column));
}

/** The cells that one shape contributes to a batch, and their rows in the part for its layout. */
interface ShapeCells {
  readonly shape: PlannedShape;
  readonly aggregation: Aggregation;
  readonly cells: number[];
  readonly targets: number[];
}

/** Describing and building a column costs about as much as this many values. */
const COLUMN_VALUES = 16;

class BatchBuilder {
  readonly #buffer: CellBuffer;
  readonly #labels: EraLabels;
  readonly #devices: number[] = [];
  readonly #rows: number[] = [];
  readonly #cellsOfShapes = new Map<PlannedShape, ShapeCells>();
  readonly #offsetsOfLayouts = new Map<Layout, number[]>();
  readonly #maxValues: number;
  #remainingValues: number;
  #remainingRows = MAX_ROWS;
  /** These belong to the current partition. */
  #cells: readonly ShapeCells[] = [];
  #offsets: number[] = [];
  #rowValues = 0;

  constructor(buffer: CellBuffer, labels: EraLabels, maxBytes: number) {
    this.#buffer = buffer;
    this.#labels = labels;
    this.#maxValues = maxBytes / VALUE_BYTES;
    this.#remainingValues = this.#maxValues;
  }

  hasRoomFor(window: number): boolean {
    const isInEra = window >= this.#labels.from && window < this.#labels.to;
    return isInEra && this.#remainingValues > 0 && this.#remainingRows > 0;
  }

  /** The shapes of a partition have the same layout. */
  beginPartition(device: number, shapes: readonly PlannedShape[]): void {
    this.#devices.push(device);
    this.#rows.push(0);
    if (shapes.length === 1 && this.#cells.length === 1 && this.#cells[0]?.shape === shapes[0]) return;
    const { layout } = shapes[0] as PlannedShape;
    this.#offsets = this.#offsetsOfLayouts.get(layout) ?? [];
    if (this.#offsets.length === 0 && this.#offsetsOfLayouts.size > 0)
      this.#remainingValues -= COLUMN_VALUES * layout.length;
    this.#offsetsOfLayouts.set(layout, this.#offsets);
    this.#cells = shapes.map((shape) => this.#cellsOf(shape));
    const aggregates = shapes.reduce((count, shape) => count + shape.aggregates.length, 0);
    this.#rowValues = 1 + Math.max(layout.length, Math.min(aggregates, this.#maxValues / MIN_MERGED_ROWS));
  }

  addRow(partition: number, window: number): void {
    for (const { aggregation, cells, targets } of this.#cells) {
      cells.push(aggregation.cellOf(partition, window));
      targets.push(this.#offsets.length);
    }
    this.#offsets.push(this.#labels.offsetOf(window));
    (this.#rows[this.#rows.length - 1] as number)++;
    this.#remainingValues -= this.#rowValues;
    this.#remainingRows--;
  }

  finish(): ResultBatch {
    const parts = new Map<Layout, ColumnBatch>();
    for (const [layout, own] of Map.groupBy(this.#cellsOfShapes.values(), ({ shape }) => shape.layout)) {
      const offsets = new Float64Array(this.#offsetsOfLayouts.get(layout) ?? []);
      const rows = offsets.length;
      const sources = layout.map((): ColumnSource[] => []);
      for (const { shape, aggregation, cells, targets: listed } of own) {
        const finished = withZeros(aggregation.accumulators.finish(new Uint32Array(cells)), shape);
        const targets = listed.length === rows ? undefined : new Uint32Array(listed);
        for (const { column, source: at } of shape.outputs) {
          shape.beforeConversion?.(finished[at] as Column, column);
          sources[column]?.push({ shape, finished, at, targets });
        }
      }
      const columns = layout.map((type, at) => combine(sources[at] ?? [], type, rows));
      parts.set(layout, { rows, times: { base: this.#labels.base, offsets }, columns });
    }
    return { devices: this.#devices, rows: this.#rows, parts, isCopy: true };
  }

  #cellsOf(shape: PlannedShape): ShapeCells {
    let cells = this.#cellsOfShapes.get(shape);
    if (cells === undefined) {
      cells = { shape, aggregation: this.#buffer.aggregationOf(shape), cells: [], targets: [] };
      this.#cellsOfShapes.set(shape, cells);
    }
    return cells;
  }
}
