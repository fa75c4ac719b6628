/* Reorders the raw rows of a pass from the order of the files into that of the result. */

import { firstWhere } from "@ringtide/common";
import type { Runs } from "@ringtide/engine";
import {
  type Column,
  type ColumnBatch,
  castColumn,
  clampedOffset,
  columnAt,
  ERA_SPAN,
  emptyColumn,
  rowNumbers,
  type SeriesType,
  storedType,
  takeColumn,
  takeTimes,
  typeAt,
  typeName,
} from "@ringtide/tsfile";
import { projectColumns } from "../../columns.ts";
import { MAX_ROWS } from "../../operators/merge.ts";
import type { Work } from "../../work.ts";
import { rowsAt } from "../row-lists.ts";
import type { Layout, PlannedShape, ResultBatch } from "./model.ts";
import type { Pass } from "./pass.ts";
import { KEY_BYTES, RowKeys } from "./row-keys.ts";
import { RowFormat, type RowSource, RowStore } from "./row-store.ts";
import { type FilteredBatch, rowsInRuns } from "./shapes.ts";

/** After a compaction, the rows take at most this share of their memory. */
const KEPT_SHARE = 2 / 3;
/** Rows beyond the limit of their partition may grow to this number before they are dropped. */
const SURPLUS_ROWS = 16_384;
const VALUE_BYTES = 8;

/** The rows of a batch that `add` takes. It is used without a pause, so all queries share it. */
let takenRows = new Uint32Array(0);
/** The numbers from 0 on, as the targets of a batch's only shape. */
const ALL_ROWS = rowNumbers(0, MAX_ROWS);

/** Devices are numbered from the first one of the pass, except in the results. */
export class RowBuffer {
  readonly #pass: Pass;
  readonly #shapes: readonly PlannedShape[];
  readonly #maxPartitionRows: number;
  /** With a limit, the rows that each device has added. */
  readonly #addedRows: Float64Array | undefined;
  readonly #keys = new RowKeys();
  readonly #store = new RowStore();
  readonly #formats: RowFormat[] = [];
  readonly #formatOfShape = new Map<PlannedShape, RowFormat>();
  /** The number of each device's format. Undefined while there is only one. */
  #formatNumbers: Uint32Array | undefined;

  /** With a limit, the rows of each device must arrive in the order of the result. */
  constructor(pass: Pass, shapes: readonly PlannedShape[], maxPartitionRows: number) {
    this.#pass = pass;
    this.#shapes = shapes;
    this.#maxPartitionRows = maxPartitionRows;
    this.#addedRows = Number.isFinite(maxPartitionRows) ? new Float64Array(pass.end - pass.first) : undefined;
  }

  needsDevice(device: number): boolean {
    return device < this.#pass.end - this.#pass.first && (this.#addedRows?.[device] ?? 0) < this.#maxPartitionRows;
  }

  /** Copies the rows of a batch, whose devices must have one shape. */
  *add(batch: FilteredBatch): Work<void> {
    const pass = this.#pass;
    const keys = this.#keys;
    const first = keys.count;
    const rows = this.#addKeys(batch);
    if (rows.length === 0) return;
    const format = this.#formatFor(batch.runs);
    const columns = outputsOfRows(batch, rows, format.shape);
    const place = this.#store.add(format, columns.values, columns.rows);
    fillPlaces(keys.places, first, keys.count, place, format.width);

    const maxRows = 2 * (pass.endPartition - pass.partition) * this.#maxPartitionRows + SURPLUS_ROWS;
    if (this.#sizeBytes > pass.maxBytes || keys.count > maxRows) yield* this.#compact();
    pass.charge(this.#sizeBytes, "select fewer measurements", keys.capacityBytes + this.#store.capacityBytes);
  }

  /** Returns the rows of the result in order: by partition, time and device, up to the limit of each partition. */
  sort(): Work<Uint32Array> {
    return this.#keys.sort(this.#pass, this.#maxPartitionRows);
  }

  /** Yields copies of these rows in batches of about `maxBytes`. The buffer's memory then passes to other queries. */
  *results(order: Uint32Array, maxBytes: number): Generator<ResultBatch> {
    try {
      for (let from = 0; from < order.length; ) {
        const candidates = order.subarray(from, from + MAX_ROWS);
        const rows = candidates.subarray(0, this.#rowsInBatch(candidates, maxBytes));
        yield this.#batchOf(rows);
        from += rows.length;
      }
    } finally {
      this.#keys.release();
      this.#store.release();
    }
  }

  get #sizeBytes(): number {
    return KEY_BYTES * this.#keys.count + this.#store.sizeBytes;
  }

  /** Returns the format of the devices of these runs, and remembers it for them. */
  #formatFor({ count, ids }: Runs): RowFormat {
    const shape = this.#shapes[ids[0] as number] as PlannedShape;
    let format = this.#formatOfShape.get(shape);
    if (format === undefined) {
      format = new RowFormat(this.#formats.length, shape);
      this.#formats.push(format);
      this.#formatOfShape.set(shape, format);
    }
    if (format.number === 0) return format;
    this.#formatNumbers ??= new Uint32Array(this.#shapes.length);
    for (let run = 0; run < count; run++) this.#formatNumbers[ids[run] as number] = format.number;
    return format;
  }

  #formatOfRow(row: number): RowFormat {
    const numbers = this.#formatNumbers;
    return this.#formats[
      numbers === undefined ? 0 : (numbers[this.#keys.devices[row] as number] as number)
    ] as RowFormat;
  }

  /** Records the device and time of the rows that the pass needs, and returns their numbers in the batch. */
  #addKeys({ times: { base, offsets }, runs }: FilteredBatch): Uint32Array {
    const keys = this.#keys;
    const maxRows = rowsInRuns(runs);
    keys.reserve(maxRows);
    if (takenRows.length < maxRows) takenRows = new Uint32Array(maxRows);
    const taken = takenRows;
    const { count: first, devices, offsets: times } = keys;
    // The pass may have been narrowed since the scan began.
    const earliest = clampedOffset(base, this.#pass.positions.from);
    const latest = clampedOffset(base, this.#pass.positions.to);
    const endDevice = this.#pass.end - this.#pass.first;
    const addedRows = this.#addedRows;
    let count = 0;
    for (let run = 0; run < runs.count; run++) {
      const device = runs.ids[run] as number;
      if (device >= endDevice) continue;
      const from = runs.from[run] as number;
      let end = runs.to[run] as number;
      if (addedRows !== undefined) {
        end = Math.min(end, from + this.#maxPartitionRows - (addedRows[device] as number)) | 0;
        (addedRows[device] as number) += end - from;
      }
      for (let row = from; row < end; row++) {
        const offset = offsets[row] as number;
        if (offset < earliest || offset > latest) {
          // The device's later rows are outside too.
          if (addedRows !== undefined) addedRows[device] = this.#maxPartitionRows;
          continue;
        }
        devices[first + count] = device;
        times[first + count] = offset;
        taken[count++] = row;
      }
    }
    const era = Number(base / ERA_SPAN);
    keys.eras.fill(era, first, first + count);
    keys.hasSeveralEras ||= count > 0 && era !== keys.eras[0];
    keys.count += count;
    return taken.subarray(0, count);
  }

  /** How many of these rows are in the era of the first, and fill a batch. */
  #rowsInBatch(order: Uint32Array, maxBytes: number): number {
    const { eras, hasSeveralEras } = this.#keys;
    const first = order[0] as number;
    const areAlike = this.#formats.length === 1 && this.#formatOfRow(first).textWords.length === 0;
    if (areAlike && !hasSeveralEras) return Math.ceil(maxBytes / this.#bytesInResult(first));
    let count = 0;
    for (let bytes = 0; count < order.length && bytes < maxBytes; count++) {
      const row = order[count] as number;
      if (hasSeveralEras && eras[row] !== eras[first]) break;
      bytes += this.#bytesInResult(row);
    }
    return count;
  }

  #bytesInResult(row: number): number {
    const { layout, outputs } = this.#formatOfRow(row).shape;
    return this.#bytesOf(row) + VALUE_BYTES * (layout.length - outputs.length);
  }

  #bytesOf(row: number): number {
    return KEY_BYTES + this.#store.bytesOf(this.#formatOfRow(row), this.#keys.places[row] as number);
  }

  #batchOf(order: Uint32Array): ResultBatch {
    const keys = this.#keys;
    const base = BigInt(keys.eras[order[0] as number] as number) * ERA_SPAN;
    const deviceOfRow = rowsAt(keys.devices, order);
    const parts = new Map<Layout, ColumnBatch>();
    for (const [layout, { rows, sources }] of this.#partsOf(order, deviceOfRow)) {
      const columns = this.#store.gather(layout, sources, rows.length);
      parts.set(layout, { rows: rows.length, times: takeTimes({ base, offsets: keys.offsets }, rows), columns });
    }
    const { devices, rows } = runsOf(deviceOfRow, this.#pass.first);
    return { devices, rows, parts, isCopy: true };
  }

  /** Groups rows by their layout, and those of a layout by their format. */
  #partsOf(order: Uint32Array, deviceOfRow: Uint32Array): Iterable<readonly [Layout, Part]> {
    const places = rowsAt(this.#keys.places, order);
    if (this.#formatNumbers !== undefined)
      return partsByFormat(order, places, rowsAt(this.#formatNumbers, deviceOfRow), this.#formats);
    const format = this.#formats[0] as RowFormat;
    const source = { format, places, targets: ALL_ROWS.subarray(0, order.length) };
    return [[format.shape.layout, { rows: order, sources: [source] }]];
  }

  /** Drops the rows beyond the limits. If that does not free enough memory, it also ends the pass earlier. */
  *#compact(): Work<void> {
    const pass = this.#pass;
    const keys = this.#keys;
    const order = yield* this.sort();
    let count = 0;
    for (let bytes = 0; count < order.length && bytes <= KEPT_SHARE * pass.maxBytes; count++)
      bytes += this.#bytesOf(order[count] as number);
    const next = order[count];
    if (next !== undefined) {
      pass.endBeforeRow(pass.first + (keys.devices[next] as number), this.#timeOf(next));
      count = firstWhere(0, count, (at) => !this.#isInPass(order[at] as number));
    }
    yield;
    // In the order of their arrival, the rows can move in place.
    keys.keep(order.subarray(0, count).sort());
    yield;
    this.#store.keep(keys.places.subarray(0, count), (row) => this.#formatOfRow(row));
  }

  #isInPass(row: number): boolean {
    const { first, end, positions } = this.#pass;
    const time = this.#timeOf(row);
    return first + (this.#keys.devices[row] as number) < end && time >= positions.from && time <= positions.to;
  }

  #timeOf(row: number): bigint {
    return BigInt(this.#keys.eras[row] as number) * ERA_SPAN + BigInt(this.#keys.offsets[row] as number);
  }
}

/** The rows of a batch that have one layout. */
interface Part {
  readonly rows: Uint32Array;
  readonly sources: readonly RowSource[];
}

/** A part or a source that is being filled, with the number of its rows so far. */
interface GrowingPart extends Part {
  count: number;
}

interface GrowingSource extends RowSource {
  count: number;
}

/** `places` and `numbers` have the place and the number of the format for each row of `order`. */
function partsByFormat(
  order: Uint32Array,
  places: Uint32Array,
  numbers: Uint32Array,
  formats: readonly RowFormat[],
): ReadonlyMap<Layout, Part> {
  const counts = new Uint32Array(formats.length);
  const used: RowFormat[] = [];
  for (let at = 0; at < numbers.length; at++) {
    const number = numbers[at] as number;
    if ((counts[number] as number)++ === 0) used.push(formats[number] as RowFormat);
  }
  const parts = new Map<Layout, Part>();
  const ofFormats = new Array<{ readonly part: GrowingPart; readonly source: GrowingSource }>(formats.length);
  for (const [layout, own] of Map.groupBy(used, ({ shape }) => shape.layout)) {
    const sources = own.map((format): GrowingSource => {
      const rows = counts[format.number] as number;
      return { format, places: new Uint32Array(rows), targets: new Uint32Array(rows), count: 0 };
    });
    const part = {
      rows: new Uint32Array(sources.reduce((rows, one) => rows + one.places.length, 0)),
      sources,
      count: 0,
    };
    for (const source of sources) ofFormats[source.format.number] = { part, source };
    parts.set(layout, part);
  }
  for (let at = 0; at < numbers.length; at++) {
    const { part, source } = ofFormats[numbers[at] as number] as (typeof ofFormats)[number];
    source.places[source.count] = places[at] as number;
    source.targets[source.count++] = part.count;
    part.rows[part.count++] = order[at] as number;
  }
  return parts;
}

function fillPlaces(places: Uint32Array, from: number, to: number, first: number, width: number): void {
  for (let row = from, place = first; row < to; row++, place += width) places[row] = place;
}

/** Joins consecutive rows of one device. */
function runsOf(deviceOfRow: Uint32Array, first: number): Pick<ResultBatch, "devices" | "rows"> {
  const devices = new Uint32Array(deviceOfRow.length);
  const rows = new Uint32Array(deviceOfRow.length);
  let last = -1;
  for (let at = 0; at < deviceOfRow.length; at++) {
    const device = first + (deviceOfRow[at] as number);
    if (last < 0 || devices[last] !== device) devices[++last] = device;
    (rows[last] as number)++;
  }
  return { devices: devices.subarray(0, last + 1), rows: rows.subarray(0, last + 1) };
}

/** Returns the shape's outputs, and where they have these rows. A conversion must not see the other rows of the batch. */
function outputsOfRows(
  batch: ColumnBatch,
  rows: Uint32Array,
  shape: PlannedShape,
): { readonly values: readonly Column[]; readonly rows: Uint32Array } {
  if (hasResultTypes(batch, shape)) return { values: shape.outputs.map(({ source }) => columnAt(batch, source)), rows };
  const values = shape.outputs.map(({ column, source }) =>
    converted(takeColumn(columnAt(batch, source), rows), column, shape),
  );
  return { values, rows: rowNumbers(0, rows.length) };
}

/** Converts the columns of a device's series to those of the result. A block that needs no change stays encoded. */
export function withLayout(batch: ColumnBatch, shape: PlannedShape): ColumnBatch {
  return withNullColumns(outputColumns(batch, shape), shape);
}

/** Returns a column for each of the shape's outputs, with the type that it has in the result. */
function outputColumns(batch: ColumnBatch, shape: PlannedShape): ColumnBatch {
  const sources = shape.outputs.map(({ source }) => source);
  if (hasResultTypes(batch, shape)) return projectColumns(batch, sources);
  const columns = shape.outputs.map(({ column, source }) => converted(columnAt(batch, source), column, shape));
  return { rows: batch.rows, times: batch.times, columns };
}

function hasResultTypes(batch: ColumnBatch, { layout, outputs }: PlannedShape): boolean {
  return outputs.every(({ column, source }) => typeAt(batch, source) === storedType(layout[column] as SeriesType));
}

function converted(values: Column, column: number, { layout, beforeConversion }: PlannedShape): Column {
  beforeConversion?.(values, column);
  return castColumn(values, typeName(layout[column] as SeriesType)) ?? values;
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
