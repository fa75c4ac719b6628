/* Reads the buffered rows of a memtable in the order of their arrival, for a scan of most of its devices. */

import {
  type allocateValues,
  type ColumnReader,
  clampedOffset,
  DataType,
  ERA_SPAN,
  isBytesType,
  pooledValues,
  type RowFormat,
  type RowLayout,
  storedType,
} from "@ringtide/tsfile";
import type { Memtable } from "../memory/memtable.ts";
import type { LoggedRows } from "../memory/row-buffer.ts";
import { ListReader, type RowList, takeListed } from "../memory/row-columns.ts";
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
import type { TimeRange } from "../reads.ts";
import { ColumnLists, NO_SERIES } from "../sources/column-lists.ts";
import type { Selected } from "./hidden-points.ts";
import type { Selection } from "./selection.ts";
import { type Layer, LazyScanBatch, type RowBounds, type SourcePass, type Steps } from "./source-pass.ts";

/** A batch ends at this many rows, values, or bytes of the pages that its texts are in. */
const BATCH_ROWS = 4096;
const BATCH_VALUES = 128 * 1024;
const BATCH_PAGE_BYTES = 1024 * 1024;
const MAX_LISTED_COLUMNS = 4 * BATCH_VALUES;
/** Each row is a run, so all batches share these. */
const RUN_STARTS = Uint32Array.from({ length: BATCH_ROWS + 1 }, (_, row) => row);
/** The names in a row's format do not say where it has its series. */
const UNNAMED = -2;

/** Finds the columns in which buffered rows have the series of their devices. */
class ColumnFinder extends ColumnLists {
  readonly #logged: LoggedRows;
  readonly #selection: Selection;
  /** By shape: its `list`, or `UNNAMED` if its devices lack a series. */
  readonly #lists: readonly number[];
  /** Set if that is the same for all shapes. */
  readonly #onlyList: number | undefined;
  /** By list, the start of its columns in each layout. */
  readonly #starts = new Map<number, Map<RowLayout, number>>();
  /** By format: the list that was looked up last, plus 1, and the result. */
  readonly #recent: Int32Array;
  readonly #found: number[] = [];
  /** By device: the last row whose run was searched, and the first row of that run. */
  #searched: Float64Array | undefined;

  constructor(logged: LoggedRows, selection: Selection) {
    super();
    this.#logged = logged;
    this.#selection = selection;
    const lists = selection.shapes.map(({ list, steps }) => (steps.every((step) => step >= 0) ? list : UNNAMED));
    this.#lists = lists;
    this.#onlyList = lists.every((list) => list === lists[0]) ? lists[0] : undefined;
    this.#recent = new Int32Array(2 * logged.formats.length);
  }

  /** Returns where `columns` has those of a row, which has this format and belongs to the device at `at`. */
  startOf(at: number, format: number, address: number): number {
    const list = this.#onlyList ?? (this.#lists[this.#selection.shapeOf[at] as number] as number);
    const recent = this.#recent;
    if (recent[2 * format] !== list + 1) {
      const layout = this.#logged.layouts[format];
      recent[2 * format] = list + 1;
      recent[2 * format + 1] = layout === undefined || list === UNNAMED ? UNNAMED : this.#startByNames(at, layout);
    }
    const start = recent[2 * format + 1] as number;
    return start === UNNAMED ? this.#startByIds(at, address) : start;
  }

  /** Names are enough: dropping a series leaves a deletion, and the log is not read for a device that has one after its rows. */
  #startByNames(at: number, layout: RowLayout): number {
    const { list, series } = this.#selection.shapeAt(at);
    const starts = this.#starts.get(list) ?? new Map<RowLayout, number>();
    const known = starts.get(layout);
    if (known !== undefined) return known;
    const named = new Map(layout.measurements.map((name, column) => [name, column]));
    const columns = series.map(({ measurement }) => named.get(measurement) ?? -1);
    const start = this.add(columns, columns.length);
    this.#starts.set(list, starts.set(layout, start));
    return start;
  }

  #startByIds(at: number, address: number): number {
    const { pages, formats } = this.#logged;
    const run = this.#runOf(at, address);
    const page = pageOf(pages, run);
    const width = formatOf(formats, page, startOf(run)).columns.length;
    const { length } = this.#selection.shapeAt(at).series;
    const ids = this.#selection.seriesIdsOf(at, length);
    // Neighbors mostly have a series in the same column.
    const found = this.#found;
    for (let i = 0; i < length; i++) found[i] = columnInRun(page, startOf(run), width, ids[i] as number, found[i] ?? i);
    return this.add(found, length);
  }

  /** Only the first row of a run names its series. The search ends at the device's previous row, if that was searched. */
  #runOf(at: number, address: number): number {
    const { pages } = this.#logged;
    if (startsRun(pageOf(pages, address), startOf(address))) return address;
    this.#searched ??= new Float64Array(2 * this.#selection.deviceIds.length).fill(-1);
    const searched = this.#searched;
    let run = address;
    while (!startsRun(pageOf(pages, run), startOf(run)))
      run = run === searched[2 * at] ? (searched[2 * at + 1] as number) : previousOf(pageOf(pages, run), startOf(run));
    searched[2 * at] = address;
    searched[2 * at + 1] = run;
    return run;
  }

  /** Forgets all lists if they are many. */
  limit(): void {
    if (this.length < MAX_LISTED_COLUMNS) return;
    this.length = 0;
    this.#starts.clear();
    this.#recent.fill(0);
  }
}

/** Collects buffered rows of one era, and returns them as a batch for each list of series. */
export class RowBatcher {
  readonly #pass: SourcePass;
  readonly #logged: LoggedRows;
  /** For each row: the position of its device in the selection, its time, and its entries in a `RowList`. */
  readonly #ids: Uint32Array;
  readonly #offsets: Float64Array;
  readonly #addresses: Float64Array;
  readonly #starts: Int32Array;
  readonly #finder: ColumnFinder;
  readonly #hasTexts: boolean;
  #rows = 0;
  #era = 0;
  #page: DataView | undefined;
  #pageBytes = 0;

  constructor(pass: SourcePass, logged: LoggedRows) {
    const lists = Array.from(pass.selection.lists.keys());
    const width = lists.reduce((most, series) => Math.max(most, series.length), 1);
    const rows = logged.segments.reduce((sum, segment) => sum + segment.rows, 1);
    const maxRows = Math.min(BATCH_ROWS, rows, Math.ceil(BATCH_VALUES / width));
    this.#pass = pass;
    this.#logged = logged;
    this.#ids = new Uint32Array(maxRows);
    this.#offsets = new Float64Array(maxRows);
    this.#addresses = new Float64Array(maxRows);
    this.#starts = new Int32Array(maxRows);
    this.#finder = new ColumnFinder(logged, pass.selection);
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
    const { page, address, deviceIds, places, first } = segment;
    const pass = this.#pass;
    const { selection, isRead, high, needsOnlyTimes } = pass;
    const { formats } = this.#logged;
    const isCovered = pass.covers(first, segment.last);
    const hasOneTime = first === segment.last;
    const ids = this.#ids;
    const offsets = this.#offsets;
    const addresses = this.#addresses;
    const starts = this.#starts;
    const last = Math.min(end, from + ids.length - this.#rows);
    let count = this.#rows;
    for (let row = from; row < last; row++) {
      const at = selection.positionOf(deviceIds[row] as number);
      if (at < 0 || isRead[at] === 0) continue;
      const place = places[row] as number;
      const number = formatNumberOf(page, place);
      const offset = hasOneTime ? first : offsetOf(formats[number] as RowFormat, page, place);
      if (!isCovered && (offset < pass.lowOf(at) || offset > high)) continue;
      const start = needsOnlyTimes ? 0 : this.#finder.startOf(at, number, address + place);
      if (start === NO_SERIES) continue;
      ids[count] = at;
      offsets[count] = offset;
      addresses[count] = address + place;
      starts[count++] = start;
    }
    if (count > this.#rows) this.#notePage(page);
    this.#rows = count;
    return last;
  }

  /** Adds a row of the device at `at`, unless it has none of its series, or not all with `needsAll`. */
  add(at: number, address: number, offset: number, needsAll: boolean): boolean {
    const page = pageOf(this.#logged.pages, address);
    const format = formatNumberOf(page, startOf(address));
    const start = this.#finder.startOf(at, format, address);
    if (start === NO_SERIES || (needsAll && !this.#hasAllSeries(at, start))) return false;
    const row = this.#rows++;
    this.#ids[row] = at;
    this.#offsets[row] = offset;
    this.#addresses[row] = address;
    this.#starts[row] = start;
    this.#notePage(page);
    return true;
  }

  #notePage(page: DataView): void {
    if (this.#hasTexts && page !== this.#page) this.#pageBytes += page.byteLength;
    this.#page = page;
  }

  #hasAllSeries(at: number, start: number): boolean {
    const { length } = this.#pass.selection.shapeAt(at).series;
    for (let series = 0; series < length; series++) if (this.#finder.columns[start + series] === -1) return false;
    return true;
  }

  *take(): Steps {
    const { selection, needsOnlyTimes } = this.#pass;
    const logged = this.#logged;
    const count = this.#rows;
    if (count === 0) return;
    const ids = this.#ids.subarray(0, count);
    const offsets = this.#offsets.subarray(0, count);
    const list: RowList = {
      pages: logged.pages,
      formats: logged.formats,
      addresses: this.#addresses.subarray(0, count),
      starts: this.#starts.subarray(0, count),
      columns: this.#finder.columns,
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
    this.#finder.limit();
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
  readonly #logged: LoggedRows;
  readonly #selection: Selection;

  /**
   * The memtable must have rows. Clears `isInPlace` for the devices that the log cannot serve: those with blocks, with a
   * repeated time, or with a deletion that came after their rows. The selection must list no device twice.
   */
  constructor({ serial, minTime, maxTime, buffers }: Memtable, { selection, hidden }: Selected, isInPlace: Uint8Array) {
    this.name = `m${serial}`;
    this.minTime = minTime as bigint;
    this.maxTime = maxTime as bigint;
    this.#logged = buffers.logged();
    this.#selection = selection;
    for (const deviceId of buffers.irregularDevices) {
      const at = selection.positionOf(deviceId);
      if (at >= 0) isInPlace[at] = 0;
    }
    for (const [at, deletions] of hidden.deletions) {
      const buffer = buffers.find(selection.deviceIds[at] as number);
      if (buffer !== undefined && (deletions.at(-1)?.index ?? 0) > buffers.indexOf(buffer)) isInPlace[at] = 0;
    }
  }

  /** A device's stamp is the number of its rows up to `end`. */
  *stampsOf(end: bigint, { from, to }: TimeRange): Steps<Uint32Array | undefined> {
    const inRange = yield* this.#countRows({ from, to: to < end ? to : end });
    if (inRange === undefined || (from <= this.minTime && to >= end)) return inRange;
    return yield* this.#countRows({ from: this.minTime, to: end });
  }

  /** Returns the number of each device's rows in a range, or undefined if no device has any. */
  *#countRows(range: TimeRange): Steps<Uint32Array | undefined> {
    const counts = new Uint32Array(this.#selection.deviceIds.length);
    let found = 0;
    for (const { segment, base, end } of this.#segmentsIn(range)) {
      found += this.#countIn(segment, end, clampedOffset(base, range.from), clampedOffset(base, range.to), counts);
      yield;
    }
    return found === 0 ? undefined : counts;
  }

  #countIn(segment: Segment, end: number, low: number, high: number, counts: Uint32Array): number {
    const { page, deviceIds, places } = segment;
    const isCovered = segment.first >= low && segment.last <= high;
    let found = 0;
    for (let row = 0; row < end; row++) {
      const at = this.#selection.positionOf(deviceIds[row] as number);
      const place = places[row] as number;
      const offset = isCovered ? low : offsetOf(formatOf(this.#logged.formats, page, place), page, place);
      if (at < 0 || offset < low || offset > high) continue;
      (counts[at] as number)++;
      found++;
    }
    return found;
  }

  /** The segments that overlap a range, each with the start of its era and the number of its rows in this layer. */
  *#segmentsIn({ from, to }: TimeRange): Generator<{ segment: Segment; base: bigint; end: number }> {
    const { segments, lastRows } = this.#logged;
    for (const segment of segments) {
      const base = BigInt(segment.era) * ERA_SPAN;
      if (base + BigInt(segment.first) > to || base + BigInt(segment.last) < from) continue;
      yield { segment, base, end: segment === segments.at(-1) ? lastRows : segment.rows };
    }
  }

  *read(pass: SourcePass): Steps {
    const logged = this.#logged;
    const batcher = new RowBatcher(pass, logged);
    for (const { segment, base, end } of this.#segmentsIn(pass.request.range)) {
      yield;
      const { first, last } = segment;
      const statisticsOf: RowBounds["statisticsOf"] = (series) => boundsIn(logged, segment, series);
      if (!pass.needsAnyRows({ base, first, last, statisticsOf })) continue;
      for (let row = 0; row < end; ) {
        while (!batcher.hasRoomIn(segment.era)) yield* batcher.take();
        pass.moveTo(base);
        row = batcher.addLogged(segment, row, end);
      }
    }
    yield* batcher.take();
  }
}
