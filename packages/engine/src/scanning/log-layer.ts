/* Reads the buffered rows of a memtable in the order of their arrival, for a scan of most of its devices. */

import {
  type allocateValues,
  type ColumnReader,
  DataType,
  ERA_SPAN,
  isBytesType,
  pooledValues,
  type RowFormat,
  type RowLayout,
  storedType,
} from "@ringtide/tsfile";
import type { Memtable } from "../memory/memtable.ts";
import { BufferFacts, type LoggedRows } from "../memory/row-buffer.ts";
import { ListReader, type RowList, takeListed, UNLISTED } from "../memory/row-columns.ts";
import type { Segment } from "../memory/row-log.ts";
import {
  bodyOf,
  columnInRun,
  formatNumberOf,
  formatOf,
  pageOf,
  previousOf,
  startOf,
  startsRun,
} from "../memory/row-pages.ts";
import { boundsIn } from "../memory/segment-bounds.ts";
import type { Selected } from "./hidden-points.ts";
import type { Selection, Shape } from "./selection.ts";
import { type Layer, LazyScanBatch, type RowBounds, type SourcePass, type Steps } from "./source-pass.ts";

/** A batch ends at this many rows, values, or bytes of the pages that its texts are in. */
const BATCH_ROWS = 4096;
const BATCH_VALUES = 128 * 1024;
const BATCH_PAGE_BYTES = 1024 * 1024;
/** Each row is a run, so all batches share these. */
const RUN_STARTS = Uint32Array.from({ length: BATCH_ROWS + 1 }, (_, row) => row);
const ERA_TICKS = Number(ERA_SPAN);

/** The numbers that `Buffers` has for each buffer. The list is `Shape.list`, or `UNLISTED` if the device lacks a series. */
const POSITION = 0;
const LIST = 1;
const FIELDS = 2;
/** The start of the columns of a row that has none of the wanted series. */
const NO_SERIES = -2;

/** What a scan needs of each buffer of a memtable. Rows mostly arrive in the order of the buffers, and so is this table. */
export class Buffers {
  readonly logged: LoggedRows;
  readonly count: number;
  readonly table: Int32Array;
  /** See `RowList`. */
  readonly columns: number[] = [];
  readonly #lists: readonly Shape["series"][];
  /** By list, the start of its columns in each layout. */
  readonly #starts: (Map<RowLayout, number> | undefined)[];
  /** By format: the list that was looked up last, plus 1, and the result. */
  readonly #recent: Int32Array;

  /** Calls `visit` for each buffer of a selected device. The selection must be that of a whole request. */
  constructor({ buffers }: Memtable, selection: Selection, visit: (at: number, facts: BufferFacts) => void) {
    this.logged = buffers.logged();
    this.count = buffers.count;
    this.table = new Int32Array(FIELDS * buffers.count);
    this.#lists = Array.from(selection.lists.keys());
    this.#starts = this.#lists.map(() => undefined);
    this.#recent = new Int32Array(2 * this.logged.formats.length);
    const lists = selection.shapes.map(({ list, steps }) => (steps.every((step) => step >= 0) ? list : UNLISTED));
    const only = lists.every((list) => list === lists[0]) ? lists[0] : undefined;
    const facts = new BufferFacts();
    for (let buffer = 0; buffer < this.count; buffer++) {
      buffers.describe(buffer, facts);
      const at = selection.positionOf(facts.deviceId);
      this.table[FIELDS * buffer + POSITION] = at;
      if (at < 0) continue;
      this.table[FIELDS * buffer + LIST] = only ?? (lists[selection.shapeOf[at] as number] as number);
      visit(at, facts);
    }
  }

  /** The position of a buffer's device in the selection, or -1. */
  positionOf(buffer: number): number {
    return this.table[FIELDS * buffer + POSITION] as number;
  }

  /**
   * Returns where `columns` has those of a list in the rows of a format. Names are enough: dropping a series leaves a
   * deletion, and the log is not read for a device that has one after its rows.
   */
  startOf(format: number, list: number): number {
    if (list === UNLISTED) return UNLISTED;
    const recent = this.#recent;
    if (recent[2 * format] !== list + 1) {
      const layout = this.logged.layouts[format];
      recent[2 * format] = list + 1;
      recent[2 * format + 1] = layout === undefined ? UNLISTED : this.#startIn(layout, list);
    }
    return recent[2 * format + 1] as number;
  }

  #startIn(layout: RowLayout, list: number): number {
    this.#starts[list] ??= new Map();
    const known = this.#starts[list].get(layout);
    if (known !== undefined) return known;
    const named = new Map(layout.measurements.map((name, column) => [name, column]));
    const columns = (this.#lists[list] as Shape["series"]).map(({ measurement }) => named.get(measurement) ?? -1);
    const start = columns.every((column) => column < 0) ? NO_SERIES : this.columns.length;
    if (start !== NO_SERIES) for (const column of columns) this.columns.push(column);
    this.#starts[list].set(layout, start);
    return start;
  }
}

/** Collects buffered rows of one era, and returns them as a batch for each list of series. */
export class RowBatcher {
  readonly #pass: SourcePass;
  readonly #buffers: Buffers;
  /** For each row: the position of its device in the selection, its time, and its entries in a `RowList`. */
  readonly #ids: Uint32Array;
  readonly #offsets: Float64Array;
  readonly #addresses: Float64Array;
  readonly #starts: Int32Array;
  /** For each row that is `UNLISTED`, the address of the row that names its series. */
  readonly #runs: Float64Array;
  readonly #hasTexts: boolean;
  #rows = 0;
  #era = 0;
  #page: DataView | undefined;
  #pageBytes = 0;
  /** By device: the last row whose run was searched, and the first row of that run. */
  #searched: Float64Array | undefined;

  constructor(pass: SourcePass, buffers: Buffers) {
    const lists = Array.from(pass.selection.lists.keys());
    const width = lists.reduce((most, series) => Math.max(most, series.length), 1);
    const rows = buffers.logged.segments.reduce((sum, segment) => sum + segment.rows, 1);
    const maxRows = Math.min(BATCH_ROWS, rows, Math.ceil(BATCH_VALUES / width));
    this.#pass = pass;
    this.#buffers = buffers;
    this.#ids = new Uint32Array(maxRows);
    this.#offsets = new Float64Array(maxRows);
    this.#addresses = new Float64Array(maxRows);
    this.#starts = new Int32Array(maxRows);
    this.#runs = new Float64Array(maxRows);
    this.#hasTexts = lists.some((series) => series.some(({ type }) => isBytesType(storedType(type))));
  }

  /** Rows of an era may be added only after it has returned true. `take` makes room. */
  hasRoomIn(era: number): boolean {
    if (this.#rows === 0) this.#era = era;
    return (
      this.#rows === 0 || (this.#rows < this.#ids.length && era === this.#era && this.#pageBytes < BATCH_PAGE_BYTES)
    );
  }

  /** Adds the rows of a segment that the pass needs, until the batch is full. Returns the next row. */
  addLogged(segment: Segment, from: number, end: number): number {
    const { page, address, buffers, places, first } = segment;
    const pass = this.#pass;
    const { isRead, high, needsOnlyTimes } = pass;
    const { table, logged } = this.#buffers;
    const isCovered = pass.covers(first, segment.last);
    const hasOneTime = first === segment.last;
    const ids = this.#ids;
    const offsets = this.#offsets;
    const addresses = this.#addresses;
    const starts = this.#starts;
    const last = Math.min(end, from + ids.length - this.#rows);
    let count = this.#rows;
    for (let row = from; row < last; row++) {
      const fields = FIELDS * ((buffers[row] as number) | 0);
      const at = table[fields + POSITION] as number;
      if (at < 0 || isRead[at] === 0) continue;
      const place = places[row] as number;
      const number = formatNumberOf(page, place);
      const offset = hasOneTime ? first : offsetOf(logged.formats[number] as RowFormat, page, place);
      if (!isCovered && (offset < pass.lowOf(at) || offset > high)) continue;
      const start = needsOnlyTimes ? 0 : this.#buffers.startOf(number, table[fields + LIST] as number);
      ids[count] = at;
      offsets[count] = offset;
      addresses[count] = address + place;
      starts[count] = start;
      if (start >= 0 || this.#hasSeries(count, false)) count++;
    }
    if (count > this.#rows) this.#notePage(page);
    this.#rows = count;
    return last;
  }

  /** Adds a row of a buffer, unless it has none of the device's series, or not all with `needsAll`. */
  add(buffer: number, address: number, offset: number, needsAll: boolean): boolean {
    const { table, logged } = this.#buffers;
    const row = this.#rows;
    const page = pageOf(logged.pages, address);
    const start = this.#buffers.startOf(
      formatNumberOf(page, startOf(address)),
      table[FIELDS * buffer + LIST] as number,
    );
    this.#ids[row] = table[FIELDS * buffer + POSITION] as number;
    this.#offsets[row] = offset;
    this.#addresses[row] = address;
    this.#starts[row] = start;
    if ((start < 0 || needsAll) && !this.#hasSeries(row, needsAll)) return false;
    this.#notePage(page);
    this.#rows++;
    return true;
  }

  #notePage(page: DataView): void {
    if (this.#hasTexts && page !== this.#page) this.#pageBytes += page.byteLength;
    this.#page = page;
  }

  /** Whether a row has one of its device's series, or all. It prepares the row for `#search`. */
  #hasSeries(row: number, needsAll: boolean): boolean {
    const at = this.#ids[row] as number;
    const start = this.#starts[row] as number;
    if (start === NO_SERIES) return false;
    if (start === UNLISTED) this.#runs[row] = this.#runOf(at, this.#addresses[row] as number);
    const { length } = this.#pass.selection.shapeAt(at).series;
    for (let series = 0; series < length; series++) {
      const column = start === UNLISTED ? this.#search(row, series, series) : this.#buffers.columns[start + series];
      if ((column === -1) === needsAll) return !needsAll;
    }
    return needsAll && length > 0;
  }

  readonly #search: RowList["search"] = (row, series, guess) => {
    const { pages, formats } = this.#buffers.logged;
    const run = this.#runs[row] as number;
    const page = pageOf(pages, run);
    const id = this.#pass.selection.seriesId(this.#ids[row] as number, series);
    return columnInRun(page, startOf(run), formatOf(formats, page, startOf(run)).columns.length, id, guess);
  };

  /** Only the first row of a run names its series. The search ends at the device's previous row, if that was searched. */
  #runOf(at: number, address: number): number {
    const { pages } = this.#buffers.logged;
    if (startsRun(pageOf(pages, address), startOf(address))) return address;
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
    const { selection, needsOnlyTimes } = this.#pass;
    const { logged, columns } = this.#buffers;
    const count = this.#rows;
    if (count === 0) return;
    const ids = this.#ids.subarray(0, count);
    const offsets = this.#offsets.subarray(0, count);
    const list: RowList = {
      pages: logged.pages,
      formats: logged.formats,
      addresses: this.#addresses.subarray(0, count),
      starts: this.#starts.subarray(0, count),
      columns,
      search: this.#search,
    };
    if (needsOnlyTimes || selection.lists.size === 1) yield this.#batchOf(list, ids, offsets, this.#pass.beginSource());
    else
      for (const rows of rowsBySeries(selection, ids)) {
        const allocate = this.#pass.beginSource();
        const own = takeListed(list, rows, allocate);
        const ownOffsets = allocate(DataType.DOUBLE, rows.length).values as Float64Array;
        const ownIds = new Uint32Array(rows.length);
        for (let i = 0; i < rows.length; i++) {
          ownIds[i] = ids[rows[i] as number] as number;
          ownOffsets[i] = offsets[rows[i] as number] as number;
        }
        yield this.#batchOf(own, ownIds, ownOffsets, allocate);
      }
    this.#rows = 0;
    this.#page = undefined;
    this.#pageBytes = 0;
  }

  #batchOf(list: RowList, ids: Uint32Array, offsets: Float64Array, allocate: typeof allocateValues): LazyScanBatch {
    const { selection, needsOnlyTimes } = this.#pass;
    const count = ids.length;
    const types = needsOnlyTimes ? [] : selection.shapeAt(ids[0] as number).types;
    let all: ListReader | undefined;
    let taken: { readonly rows: Uint32Array; readonly reader: ListReader } | undefined;
    const read: ColumnReader = (series, rows) => {
      const type = types[series] as DataType;
      if (rows === undefined) {
        all ??= new ListReader(list, allocate);
        return all.read(series, type, allocate);
      }
      if (taken?.rows !== rows) taken = { rows, reader: new ListReader(takeListed(list, rows, allocate), allocate) };
      return taken.reader.read(series, type, pooledValues);
    };
    const runs = { count, ids, from: RUN_STARTS.subarray(0, count), to: RUN_STARTS.subarray(1, count + 1) };
    return new LazyScanBatch({ base: BigInt(this.#era) * ERA_SPAN, offsets }, types, read, runs);
  }
}

function offsetOf(format: RowFormat, page: DataView, at: number): number {
  return format.offsetAt(page, bodyOf(at, format));
}

/** Divides rows by the list of series of their devices, which are at these positions. */
function rowsBySeries(selection: Selection, ids: Uint32Array): Uint32Array[] {
  const counts = new Uint32Array(selection.lists.size);
  const used: number[] = [];
  for (let row = 0; row < ids.length; row++) {
    const { list } = selection.shapeAt(ids[row] as number);
    if ((counts[list] as number)++ === 0) used.push(list);
  }
  const order = new Uint32Array(ids.length);
  let end = 0;
  const parts = used.map((list) => {
    const start = end;
    end += counts[list] as number;
    counts[list] = start;
    return order.subarray(start, end);
  });
  for (let row = 0; row < ids.length; row++)
    order[(counts[selection.shapeAt(ids[row] as number).list] as number)++] = row;
  return parts;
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
  constructor(memtable: Memtable, { selection, hidden }: Selected, olderEnd: bigint, isLeft: Uint8Array) {
    const stamps = new Uint32Array(isLeft.length);
    // Rounding times to doubles keeps their order, so a row that is not after the end never seems to be.
    const end = Number(olderEnd);
    this.name = `m${memtable.serial}`;
    this.minTime = memtable.minTime as bigint;
    this.maxTime = memtable.maxTime as bigint;
    this.#stamps = stamps;
    this.#buffers = new Buffers(memtable, selection, (at, facts) => {
      const isDeletedFrom = hidden.hasDeletions && (hidden.deletionsOf(at).at(-1)?.index ?? 0) > facts.index;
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
    const { logged } = this.#buffers;
    const { segments, lastRows } = logged;
    const { from, to } = pass.request.range;
    const batcher = new RowBatcher(pass, this.#buffers);
    for (const segment of segments) {
      yield;
      const base = BigInt(segment.era) * ERA_SPAN;
      if (base + BigInt(segment.first) > to || base + BigInt(segment.last) < from) continue;
      const { first, last } = segment;
      const statisticsOf: RowBounds["statisticsOf"] = (series) => boundsIn(logged, segment, series);
      if (!pass.needsAnyRows({ base, first, last, statisticsOf })) continue;
      const end = segment === segments.at(-1) ? lastRows : segment.rows;
      for (let row = 0; row < end; ) {
        while (!batcher.hasRoomIn(segment.era)) yield* batcher.take();
        pass.moveTo(base);
        row = batcher.addLogged(segment, row, end);
      }
    }
    yield* batcher.take();
  }
}
