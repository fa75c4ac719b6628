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
import type { Layout, PlannedShape, ResultBatch } from "./model.ts";
import type { Pass } from "./pass.ts";
import { KEY_BYTES, RowKeys } from "./row-keys.ts";
import { RowFormat, type RowSource, RowStore } from "./row-store.ts";
import { type ByDevice, type FilteredBatch, rowsInRuns } from "./shapes.ts";

/** After a compaction, the rows take at most this share of their memory. */
const KEPT_SHARE = 2 / 3;
/** Rows beyond the limit of their partition may grow to this number before they are dropped. */
const SURPLUS_ROWS = 16_384;
const VALUE_BYTES = 8;
/** If a batch has room for this many of the largest rows, their own sizes are not looked up. */
const MIN_UNMEASURED_ROWS = 1024;

/** The rows of a batch that `add` takes. It is used without a pause, so all queries share it. */
let takenRows = new Uint32Array(0);
/** The numbers from 0 on, as the targets of a batch's only shape. */
const ALL_ROWS = rowNumbers(0, MAX_ROWS);

/** Devices are numbered from the first one of the pass, except in the results. */
export class RowBuffer {
  readonly #pass: Pass;
  readonly #shapes: ByDevice<PlannedShape>;
  readonly #maxPartitionRows: number;
  /** With a limit, the rows that each device has added. */
  readonly #addedRows: Float64Array | undefined;
  readonly #keys = new RowKeys();
  readonly #store = new RowStore();
  /** The narrow format of the nth shape is at 2n, and its wide one follows. */
  readonly #formats: RowFormat[] = [];
  readonly #numberOfShape = new Map<PlannedShape, number>();
  /** The number of each device's shape. Undefined while there is only one. */
  #shapeNumbers: Uint32Array | undefined;
  /** Rows are narrow until one has an INT64 that needs both words. This is the place of that batch. */
  #wideFrom = Number.POSITIVE_INFINITY;
  #hasSeveralEras = false;

  /** With a limit, the rows of each device must arrive in the order of the result. */
  constructor(pass: Pass, shapes: ByDevice<PlannedShape>, maxPartitionRows: number) {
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
    const number = this.#shapeNumberOf(batch.runs);
    const narrow = this.#formats[2 * number] as RowFormat;
    const columns = outputsOfRows(batch, rows, narrow.shape);
    const place = this.#store.nextPlace;
    if (place < this.#wideFrom && !this.#store.add(narrow, columns.values, columns.rows)) this.#wideFrom = place;
    const format = this.#formatAt(number, place);
    if (format !== narrow) this.#store.add(format, columns.values, columns.rows);
    keys.setPlaces(first, place, format.width);

    const maxRows = 2 * (pass.endPartition - pass.partition) * this.#maxPartitionRows + SURPLUS_ROWS;
    if (this.#sizeBytes > pass.maxBytes || keys.count > maxRows) yield* this.#compact();
    pass.charge(this.#sizeBytes, "select fewer measurements", keys.capacityBytes + this.#store.capacityBytes);
  }

  /** Orders the rows by partition, time and device, up to the limit of each partition. */
  sort(): Work<void> {
    return this.#keys.sort(this.#pass, this.#maxPartitionRows);
  }

  get rowCount(): number {
    return this.#keys.count;
  }

  /** Yields copies of the first sorted rows in batches of about `maxBytes`. The buffer's memory then passes to other queries. */
  *results(count: number, maxBytes: number): Generator<ResultBatch> {
    try {
      for (let from = 0; from < count; ) {
        const to = this.#endOfBatch(from, Math.min(count, from + MAX_ROWS), maxBytes);
        yield this.#batchOf(from, to);
        from = to;
      }
    } finally {
      this.#keys.release();
      this.#store.release();
    }
  }

  get #sizeBytes(): number {
    return KEY_BYTES * this.#keys.count + this.#store.sizeBytes;
  }

  /** Returns the number of the shape of these runs, and remembers it for their devices. */
  #shapeNumberOf({ count, ids }: Runs): number {
    const shape = this.#shapes.at(ids[0] as number) as PlannedShape;
    let number = this.#numberOfShape.get(shape);
    if (number === undefined) {
      number = this.#numberOfShape.size;
      this.#numberOfShape.set(shape, number);
      this.#formats.push(new RowFormat(2 * number, shape, true), new RowFormat(2 * number + 1, shape, false));
    }
    if (number === 0) return number;
    this.#shapeNumbers ??= new Uint32Array(this.#shapes.length);
    for (let run = 0; run < count; run++) this.#shapeNumbers[ids[run] as number] = number;
    return number;
  }

  #formatAt(shapeNumber: number, place: number): RowFormat {
    return this.#formats[2 * shapeNumber + (place < this.#wideFrom ? 0 : 1)] as RowFormat;
  }

  #formatOfRow(row: number): RowFormat {
    const numbers = this.#shapeNumbers;
    const keys = this.#keys;
    return this.#formatAt(numbers === undefined ? 0 : (numbers[keys.deviceOf(row)] as number), keys.placeOf(row));
  }

  /** Records the device and time of the rows that the pass needs, and returns their numbers in the batch. */
  #addKeys({ times: { base, offsets }, runs }: FilteredBatch): Uint32Array {
    const keys = this.#keys;
    const maxRows = rowsInRuns(runs);
    keys.reserve(maxRows);
    if (takenRows.length < maxRows) takenRows = new Uint32Array(maxRows);
    const taken = takenRows;
    const era = Number(base / ERA_SPAN);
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
        keys.add(device, era, offsets, row);
        taken[count++] = row;
      }
    }
    this.#hasSeveralEras ||= count > 0 && era !== keys.eraOf(0);
    return taken.subarray(0, count);
  }

  /** Returns the end of the rows among [from, end) that are in the era of the first, and fill a batch. */
  #endOfBatch(from: number, end: number, maxBytes: number): number {
    const keys = this.#keys;
    const store = this.#store;
    const unmeasured = Math.ceil(maxBytes / (KEY_BYTES + VALUE_BYTES * store.maxColumns + store.maxTextBytes));
    if (!this.#hasSeveralEras && unmeasured >= MIN_UNMEASURED_ROWS) return Math.min(end, from + unmeasured);
    const era = keys.eraOf(from);
    let row = from;
    for (let bytes = 0; row < end && bytes < maxBytes && keys.eraOf(row) === era; row++) {
      const format = this.#formatOfRow(row);
      bytes += KEY_BYTES + VALUE_BYTES * format.shape.layout.length + store.textBytesOf(format, keys.placeOf(row));
    }
    return row;
  }

  #bytesOf(row: number): number {
    const format = this.#formatOfRow(row);
    return KEY_BYTES + 4 * format.width + this.#store.textBytesOf(format, this.#keys.placeOf(row));
  }

  #batchOf(from: number, to: number): ResultBatch {
    const times = this.#keys.timesOf(from, to);
    const parts = new Map<Layout, ColumnBatch>();
    for (const [layout, { rows, sources }] of this.#partsOf(from, to)) {
      const columns = this.#store.gather(layout, sources, rows.length);
      const own = rows.length === to - from ? times : takeTimes(times, rows);
      parts.set(layout, { rows: rows.length, times: own, columns });
    }
    const { devices, rows } = runsOf(this.#keys, from, to, this.#pass.first);
    return { devices, rows, parts, isCopy: true };
  }

  /** Groups rows by their layout, and those of a layout by their format. */
  #partsOf(from: number, to: number): Iterable<readonly [Layout, Part]> {
    const places = this.#keys.placesOf(from, to);
    if (this.#shapeNumbers === undefined && (this.#wideFrom === 0 || this.#wideFrom >= this.#store.nextPlace)) {
      const format = this.#formatOfRow(from);
      const rows = ALL_ROWS.subarray(0, places.length);
      return [[format.shape.layout, { rows, sources: [{ format, places, targets: rows }] }]];
    }
    const numbers = new Uint32Array(places.length);
    for (let row = from; row < to; row++) numbers[row - from] = this.#formatOfRow(row).number;
    return partsByFormat(places, numbers, this.#formats);
  }

  /** Drops the rows beyond the limits. If that does not free enough memory, it also ends the pass earlier. */
  *#compact(): Work<void> {
    const pass = this.#pass;
    const keys = this.#keys;
    yield* this.sort();
    const sorted = keys.count;
    let count = 0;
    for (let bytes = 0; count < sorted && bytes <= KEPT_SHARE * pass.maxBytes; count++) bytes += this.#bytesOf(count);
    if (count < sorted) {
      pass.endBeforeRow(pass.first + keys.deviceOf(count), keys.timeOf(count));
      count = firstWhere(0, count, (row) => !this.#isInPass(row));
    }
    yield;
    // In the order of their arrival, the rows can move in place.
    keys.count = count;
    yield* keys.sortByPlace();
    yield;
    const places = keys.placesOf(0, count);
    const narrowRows = firstWhere(0, count, (row) => keys.placeOf(row) >= this.#wideFrom);
    this.#store.keep(places, (row) => this.#formatOfRow(row));
    for (let row = 0; row < count; row++) keys.setPlace(row, places[row] as number);
    if (Number.isFinite(this.#wideFrom)) this.#wideFrom = places[narrowRows] ?? this.#store.nextPlace;
  }

  #isInPass(row: number): boolean {
    const { first, end, positions } = this.#pass;
    const time = this.#keys.timeOf(row);
    return first + this.#keys.deviceOf(row) < end && time >= positions.from && time <= positions.to;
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

/** `places` and `numbers` have the place and the number of the format for each row of a batch. */
function partsByFormat(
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
    part.rows[part.count++] = at;
  }
  return parts;
}

/** Joins consecutive rows of one device. */
function runsOf(keys: RowKeys, from: number, to: number, first: number): Pick<ResultBatch, "devices" | "rows"> {
  const devices = new Uint32Array(to - from);
  const rows = new Uint32Array(to - from);
  let last = -1;
  for (let row = from; row < to; row++) {
    const device = first + keys.deviceOf(row);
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
