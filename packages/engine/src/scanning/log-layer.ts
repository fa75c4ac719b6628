/* Reads the buffered rows of a memtable in the order of their arrival, for a scan of most of its devices. */

import { ERA_SPAN, pooledValues, type RowFormat } from "@ringtide/tsfile";
import type { Memtable } from "../memory/memtable.ts";
import { BufferFacts, type LoggedRows } from "../memory/row-buffer.ts";
import { type RowList, readListed, type Stretch, takeListed } from "../memory/row-columns.ts";
import type { Segment } from "../memory/row-log.ts";
import { bodyOf, formatOf, listsIds, pageOf, previousOf, seriesIdOf, startOf, startsRun } from "../memory/row-pages.ts";
import { NO_ID } from "./device-queue.ts";
import type { Selection, Shape } from "./selection.ts";
import { type Layer, LazyScanBatch, type SourcePass, type Steps } from "./source-pass.ts";

/** A batch ends at this many rows, values, or bytes of the pages that its rows are in. */
const BATCH_ROWS = 4096;
const BATCH_VALUES = 128 * 1024;
const BATCH_PAGE_BYTES = 1024 * 1024;
/** Each row is a run, so all batches share these. */
const RUN_STARTS = Uint32Array.from({ length: BATCH_ROWS + 1 }, (_, row) => row);
const ERA_TICKS = Number(ERA_SPAN);
const NO_COLUMNS: readonly number[] = [];

interface ShapeStretch extends Stretch {
  readonly shape: Shape;
}

/** The numbers that `Buffers` has for each buffer. */
const POSITION = 0;
const SHAPE = 1;
const SHIFT = 2;
const ROW_ID = 3;
const FIELDS = 4;
const NO_SHAPE = -1;

/** What a scan needs of each buffer of a memtable. Rows mostly arrive in the order of the buffers, and so is this table. */
export class Buffers {
  readonly logged: LoggedRows;
  readonly count: number;
  readonly table: Int32Array;

  /** Calls `visit` for each buffer of a selected device. The selection must be that of a whole request. */
  constructor({ buffers }: Memtable, selection: Selection, visit: (at: number, facts: BufferFacts) => void) {
    this.logged = buffers.logged();
    this.count = buffers.count;
    this.table = new Int32Array(FIELDS * buffers.count);
    const facts = new BufferFacts();
    for (let buffer = 0; buffer < this.count; buffer++) {
      buffers.describe(buffer, facts);
      const at = selection.positionOf(facts.deviceId);
      this.table[FIELDS * buffer + POSITION] = at;
      if (at < 0) continue;
      const firstId = selection.firstIds[at] as number;
      const isRegular = firstId !== NO_ID && facts.firstSeriesId !== NO_ID;
      this.table[FIELDS * buffer + SHAPE] = isRegular ? (selection.shapeOf[at] as number) : NO_SHAPE;
      this.table[FIELDS * buffer + SHIFT] = firstId - facts.firstSeriesId;
      this.table[FIELDS * buffer + ROW_ID] = facts.firstSeriesId;
      visit(at, facts);
    }
  }

  /** The position of a buffer's device in the selection, or -1. */
  positionOf(buffer: number): number {
    return this.table[FIELDS * buffer + POSITION] as number;
  }
}

/** Collects buffered rows of one era, and returns them as a batch for each list of series. */
export class RowBatcher {
  readonly #pass: SourcePass;
  readonly #logged: LoggedRows;
  readonly #table: Int32Array;
  readonly #maxRows: number;
  readonly #ids: Uint32Array;
  readonly #offsets: Float64Array;
  readonly #places: Uint16Array;
  #rows = 0;
  #era = 0;
  #pageBytes = 0;
  #stretches: ShapeStretch[] = [];
  /** A row continues the last stretch if it has its page and format, this shape, and ids that are shifted alike. */
  #open: ShapeStretch | undefined;
  #shape = NO_SHAPE;
  #shift = 0;
  /** By device: the last row whose run was searched, and the first row of that run. */
  #searched: Float64Array | undefined;

  constructor(pass: SourcePass, { logged, table }: Buffers) {
    const width = pass.selection.shapes.reduce((most, { series }) => Math.max(most, series.length), 1);
    const rows = logged.segments.reduce((sum, segment) => sum + segment.rows, 1);
    this.#pass = pass;
    this.#logged = logged;
    this.#table = table;
    this.#maxRows = Math.min(BATCH_ROWS, rows, Math.ceil(BATCH_VALUES / width));
    this.#ids = new Uint32Array(this.#maxRows);
    this.#offsets = new Float64Array(this.#maxRows);
    this.#places = new Uint16Array(this.#maxRows);
  }

  /** If it is false, `take` must be called before the next row is added. */
  hasRoomIn(era: number): boolean {
    if (this.#rows === 0) this.#era = era;
    return this.#rows < this.#maxRows && era === this.#era && this.#pageBytes < BATCH_PAGE_BYTES;
  }

  /** Adds the rows of a segment that the pass needs, until the batch is full. Returns the next row. */
  addLogged(segment: Segment, from: number, end: number): number {
    const { page, address, era, buffers, places } = segment;
    const pass = this.#pass;
    let row = from;
    while (row < end && this.hasRoomIn(era)) {
      const buffer = buffers[row] as number;
      const at = this.#table[FIELDS * buffer + POSITION] as number;
      const place = places[row++] as number;
      if (at < 0 || pass.isRead[at] === 0) continue;
      const format = formatOf(this.#logged.formats, page, place);
      const offset = format.offsetAt(page, bodyOf(place, format));
      if (offset < pass.lowOf(at) || offset > pass.high) continue;
      if (this.add(buffer, address + place, offset, false) && this.#shape !== NO_SHAPE)
        row = this.#extend(segment, row, end);
    }
    return row;
  }

  /** Like `addLogged`, while the rows continue the last stretch. Most do, so this loop keeps its state in variables. */
  #extend({ page, buffers, places }: Segment, from: number, end: number): number {
    const pass = this.#pass;
    const { isRead, high } = pass;
    const { formats } = this.#logged;
    const open = this.#open as ShapeStretch;
    const { format } = open;
    const body = bodyOf(0, format);
    const table = this.#table;
    const shape = this.#shape;
    const shift = this.#shift;
    const ids = this.#ids;
    const offsets = this.#offsets;
    const taken = this.#places;
    let count = this.#rows;
    let row = from;
    for (; row < end && count < ids.length; row++) {
      const fields = FIELDS * ((buffers[row] as number) | 0);
      const at = table[fields + POSITION] as number;
      if (at < 0 || isRead[at] === 0) continue;
      const place = places[row] as number;
      if (
        table[fields + SHAPE] !== shape ||
        table[fields + SHIFT] !== shift ||
        formatOf(formats, page, place) !== format
      )
        break;
      const offset = format.offsetAt(page, place + body);
      if (offset < pass.lowOf(at) || offset > high) continue;
      ids[count] = at;
      offsets[count] = offset;
      taken[count++] = place;
    }
    this.#rows = count;
    open.to = count;
    return row;
  }

  /** Adds a row of a buffer, unless it has none of the device's series, or not all with `needsAll`. */
  add(buffer: number, address: number, offset: number, needsAll: boolean): boolean {
    const at = this.#table[FIELDS * buffer + POSITION] as number;
    const shape = this.#table[FIELDS * buffer + SHAPE] as number;
    const shift = this.#table[FIELDS * buffer + SHIFT] as number;
    const page = pageOf(this.#logged.pages, address);
    const format = formatOf(this.#logged.formats, page, startOf(address));
    let open = this.#open;
    const continues = shape !== NO_SHAPE && shape === this.#shape && shift === this.#shift;
    if (!continues || open?.format !== format || open.page !== page || (needsAll && open.columns.includes(-1))) {
      open = this.#stretchFor(
        at,
        page,
        address,
        format,
        (this.#table[FIELDS * buffer + ROW_ID] as number) >>> 0,
        needsAll,
      );
      if (open === undefined) return false;
      this.#shape = shape;
      this.#shift = shift;
    }
    const row = this.#rows++;
    this.#ids[row] = at;
    this.#offsets[row] = offset;
    this.#places[row] = startOf(address);
    open.to = row + 1;
    return true;
  }

  #stretchFor(
    at: number,
    page: DataView,
    address: number,
    format: RowFormat,
    rowId: number,
    needsAll: boolean,
  ): ShapeStretch | undefined {
    const { selection, needsOnlyTimes } = this.#pass;
    const shape = selection.shapeAt(at);
    const columns = needsOnlyTimes ? NO_COLUMNS : this.#columnsOf(at, address, format.columns.length, rowId);
    if (!needsOnlyTimes && (columns.every((column) => column < 0) || (needsAll && columns.includes(-1))))
      return undefined;
    const open = this.#open;
    const isAlike = open?.page === page && open.format === format && open.shape.series === shape.series;
    if (isAlike && columns.every((column, i) => column === open.columns[i])) return open;
    if (open?.page !== page && format.texts.length > 0) this.#pageBytes += page.byteLength;
    this.#open = { page, format, columns, shape, to: this.#rows };
    this.#stretches.push(this.#open);
    return this.#open;
  }

  /** The column that each series of a device has in a row of this width, or -1. */
  #columnsOf(at: number, address: number, width: number, rowId: number): number[] {
    const { selection } = this.#pass;
    const run = rowId === NO_ID ? this.#runOf(at, address) : address;
    const page = pageOf(this.#logged.pages, run);
    const start = startOf(run);
    const isListed = rowId === NO_ID && listsIds(page, start);
    const firstId = rowId === NO_ID ? seriesIdOf(page, start, 0) : rowId;
    const columns: number[] = [];
    for (let i = 0, { length } = selection.shapeAt(at).series, guess = 0; i < length; i++) {
      const id = selection.seriesId(at, i);
      const column = isListed ? findListed(page, start, width, id, guess) : id - firstId;
      const isFound = id !== NO_ID && column >= 0 && column < width;
      columns.push(isFound ? column : -1);
      if (isFound) guess = column + 1;
    }
    return columns;
  }

  /** Only the first row of a run names its series. The search ends at the device's previous row, if that was searched. */
  #runOf(at: number, address: number): number {
    const { pages } = this.#logged;
    this.#searched ??= new Float64Array(2 * this.#pass.isRead.length).fill(-1);
    const searched = this.#searched;
    let run = address;
    while (!startsRun(pageOf(pages, run), startOf(run)))
      run = run === searched[2 * at] ? (searched[2 * at + 1] as number) : previousOf(pageOf(pages, run), startOf(run));
    searched[2 * at] = address;
    searched[2 * at + 1] = run;
    return run;
  }

  *take(): Steps {
    const stretches = this.#stretches;
    const rows = this.#rows;
    const series = stretches[0]?.shape.series;
    if (stretches.some(({ shape }) => shape.series !== series))
      for (const own of Map.groupBy(stretches.keys(), (i) => stretches[i]?.shape.series).values())
        yield this.#batchOfSome(own);
    else if (rows > 0)
      yield this.#batchOf(
        stretches,
        this.#ids.subarray(0, rows),
        this.#offsets.subarray(0, rows),
        this.#places.subarray(0, rows),
      );
    this.#stretches = [];
    this.#open = undefined;
    this.#rows = 0;
    this.#pageBytes = 0;
  }

  /** Copies the rows of these stretches. */
  #batchOfSome(numbers: readonly number[]): LazyScanBatch {
    const all = this.#stretches;
    const rows: number[] = [];
    const stretches = numbers.map((number) => {
      const { page, format, columns, shape, to } = all[number] as ShapeStretch;
      for (let row = all[number - 1]?.to ?? 0; row < to; row++) rows.push(row);
      return { page, format, columns, shape, to: rows.length };
    });
    const ids = new Uint32Array(rows.map((row) => this.#ids[row] as number));
    const offsets = new Float64Array(rows.map((row) => this.#offsets[row] as number));
    return this.#batchOf(stretches, ids, offsets, new Uint16Array(rows.map((row) => this.#places[row] as number)));
  }

  #batchOf(
    stretches: readonly ShapeStretch[],
    ids: Uint32Array,
    offsets: Float64Array,
    places: Uint16Array,
  ): LazyScanBatch {
    const count = ids.length;
    const types = this.#pass.needsOnlyTimes ? [] : (stretches[0] as ShapeStretch).shape.types;
    const allocate = this.#pass.beginSource();
    const all: RowList = { stretches, places };
    let taken: { readonly rows: Uint32Array; readonly list: RowList } | undefined;
    const read = (series: number, rows?: Uint32Array) => {
      const type = types[series] as (typeof types)[number];
      if (rows === undefined) return readListed(all, series, type, allocate);
      if (taken?.rows !== rows) taken = { rows, list: takeListed(all, rows) };
      return readListed(taken.list, series, type, pooledValues);
    };
    const runs = { count, ids, from: RUN_STARTS.subarray(0, count), to: RUN_STARTS.subarray(1, count + 1) };
    return new LazyScanBatch({ base: BigInt(this.#era) * ERA_SPAN, offsets }, types, read, runs);
  }
}

/** The column of a series in a row that lists its ids, or -1. The search begins at `guess`. */
function findListed(page: DataView, at: number, width: number, id: number, guess: number): number {
  for (let i = 0; i < width; i++) if (seriesIdOf(page, at, (guess + i) % width) === id) return (guess + i) % width;
  return -1;
}

/** The buffered rows that a memtable had when the layer was created. */
export class LogLayer implements Layer {
  readonly name: string;
  readonly minTime: bigint;
  readonly maxTime: bigint;
  readonly #buffers: Buffers;
  /** By device. */
  readonly #stamps: Uint32Array;

  /**
   * The memtable must have rows, and older layers must end by `olderEnd`. Sets `isLeft` to 1 for the devices that the log
   * cannot serve: those with blocks, with a repeated time, or with a deletion that came after their rows.
   */
  constructor(memtable: Memtable, selection: Selection, olderEnd: bigint, isLeft: Uint8Array) {
    const stamps = new Uint32Array(isLeft.length);
    // Rounding times to doubles keeps their order, so a row that is not after the end never seems to be.
    const end = Number(olderEnd);
    this.name = `m${memtable.serial}`;
    this.minTime = memtable.minTime as bigint;
    this.maxTime = memtable.maxTime as bigint;
    this.#stamps = stamps;
    this.#buffers = new Buffers(memtable, selection, (at, facts) => {
      const isDeletedFrom = selection.hasDeletions && (selection.deletionsOf(at).at(-1)?.index ?? 0) > facts.index;
      if (facts.hasBlocks || facts.mayRepeatTime || isDeletedFrom) isLeft[at] = 1;
      const base = facts.era * ERA_TICKS;
      // Once a buffer has a row after the older layers, only a late row can overlap them.
      if (base + facts.first <= end)
        stamps[at] = base + facts.last > end ? 2 * (facts.lateRows + 1) : 2 * facts.rows + 1;
    });
  }

  stampOf(at: number): number {
    return this.#stamps[at] as number;
  }

  *read(pass: SourcePass): Steps {
    const { segments, lastRows } = this.#buffers.logged;
    const { from, to } = pass.request.range;
    const batcher = new RowBatcher(pass, this.#buffers);
    for (const segment of segments) {
      const base = BigInt(segment.era) * ERA_SPAN;
      if (base + BigInt(segment.first) > to || base + BigInt(segment.last) < from) continue;
      const end = segment === segments.at(-1) ? lastRows : segment.rows;
      for (let row = 0; row < end; ) {
        if (!batcher.hasRoomIn(segment.era)) yield* batcher.take();
        pass.moveTo(base);
        row = batcher.addLogged(segment, row, end);
      }
      yield;
    }
    yield* batcher.take();
  }
}
