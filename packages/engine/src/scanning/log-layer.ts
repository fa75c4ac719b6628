/* Reads the buffered rows of a memtable in the order of their arrival, for a scan of most of its devices. */

import { ERA_SPAN, pooledValues, type RowFormat } from "@ringtide/tsfile";
import type { Memtable } from "../memory/memtable.ts";
import { BufferFacts, type LoggedRows } from "../memory/row-buffer.ts";
import { type RowList, readListed, type Stretch, takeListed } from "../memory/row-columns.ts";
import type { Segment } from "../memory/row-log.ts";
import {
  bodyOf,
  formatNumberOf,
  listedColumnOf,
  listsIds,
  pageOf,
  previousOf,
  seriesIdOf,
  startOf,
  startsRun,
} from "../memory/row-pages.ts";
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
/** How many groups of its format a row is compared with before it gets a new one. */
const COMPARED_GROUPS = 4;

/** The rows of a batch that have one page and one format, and the same series in the same columns. */
interface RowGroup extends Stretch {
  readonly series: Shape["series"];
  readonly types: Shape["types"];
  /** Its position among the groups of the batch. */
  readonly number: number;
  /** The previous group with this format and page. */
  readonly previous: RowGroup | undefined;
  /** The distance from the start of a row to its body. */
  readonly body: number;
  /** The number of series that its rows have. */
  readonly found: number;
  /** A row of this page and format belongs to it if it has this shape, and ids that are shifted alike. */
  shape: number;
  shift: number;
  rows: number;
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

/** For each row of a batch: the position of its device in the selection, its time, and its position in its page. */
interface RowArrays {
  readonly ids: Uint32Array;
  readonly offsets: Float64Array;
  readonly places: Uint16Array;
}

function rowArrays(length: number): RowArrays {
  return { ids: new Uint32Array(length), offsets: new Float64Array(length), places: new Uint16Array(length) };
}

/** Collects buffered rows of one era, and returns them as a batch for each list of series, sorted by their groups. */
export class RowBatcher {
  readonly #pass: SourcePass;
  readonly #logged: LoggedRows;
  readonly #table: Int32Array;
  readonly #added: RowArrays;
  #sorted: RowArrays | undefined;
  readonly #groupOf: Uint16Array;
  #groups: RowGroup[] = [];
  /** By the number of a format, its newest group. */
  readonly #newest: (RowGroup | undefined)[];
  readonly #columns: number[] = [];
  #rows = 0;
  #era = 0;
  #pageBytes = 0;
  /** By device: the last row whose run was searched, and the first row of that run. */
  #searched: Float64Array | undefined;

  constructor(pass: SourcePass, { logged, table }: Buffers) {
    const width = pass.selection.shapes.reduce((most, { series }) => Math.max(most, series.length), 1);
    const rows = logged.segments.reduce((sum, segment) => sum + segment.rows, 1);
    const maxRows = Math.min(BATCH_ROWS, rows, Math.ceil(BATCH_VALUES / width));
    this.#pass = pass;
    this.#logged = logged;
    this.#table = table;
    this.#added = rowArrays(maxRows);
    this.#groupOf = new Uint16Array(maxRows);
    this.#newest = new Array<RowGroup | undefined>(logged.formats.length).fill(undefined);
  }

  /** Rows of an era may be added only after it has returned true. `take` makes room. */
  hasRoomIn(era: number): boolean {
    if (this.#groups.length === 0) this.#era = era;
    const maxRows = this.#groupOf.length;
    return (
      this.#rows < maxRows && this.#groups.length < maxRows && era === this.#era && this.#pageBytes < BATCH_PAGE_BYTES
    );
  }

  /** Adds the rows of a segment that the pass needs, until the batch is full. Returns the next row. */
  addLogged(segment: Segment, from: number, end: number): number {
    const { page, address, buffers, places } = segment;
    const pass = this.#pass;
    const { isRead, high, needsOnlyTimes } = pass;
    const isCovered = pass.covers(segment.first, segment.last);
    const table = this.#table;
    const newest = this.#newest;
    const { ids, offsets, places: taken } = this.#added;
    const groupOf = this.#groupOf;
    // Each row may need a group, even if it is left out.
    const last = Math.min(end, from + groupOf.length - Math.max(this.#rows, this.#groups.length));
    let count = this.#rows;
    for (let row = from; row < last; row++) {
      const buffer = (buffers[row] as number) | 0;
      const at = table[FIELDS * buffer + POSITION] as number;
      if (at < 0 || isRead[at] === 0) continue;
      const place = places[row] as number;
      let group = newest[formatNumberOf(page, place)];
      if (group === undefined || !isKnownToFit(group, page, table, buffer))
        group = this.#findGroup(buffer, address + place);
      if (group.found === 0 && !needsOnlyTimes) continue;
      const offset = group.format.offsetAt(page, place + group.body);
      if (!isCovered && (offset < pass.lowOf(at) || offset > high)) continue;
      group.rows++;
      ids[count] = at;
      offsets[count] = offset;
      taken[count] = place;
      groupOf[count++] = group.number;
    }
    this.#rows = count;
    return last;
  }

  /** Adds a row of a buffer, unless it has none of the device's series, or not all with `needsAll`. */
  add(buffer: number, address: number, offset: number, needsAll: boolean): boolean {
    const page = pageOf(this.#logged.pages, address);
    let group = this.#newest[formatNumberOf(page, startOf(address))];
    if (group === undefined || !isKnownToFit(group, page, this.#table, buffer))
      group = this.#findGroup(buffer, address);
    if (group.found === 0 || (needsAll && group.found < group.columns.length)) return false;
    const row = this.#rows++;
    group.rows++;
    this.#added.ids[row] = this.#table[FIELDS * buffer + POSITION] as number;
    this.#added.offsets[row] = offset;
    this.#added.places[row] = startOf(address);
    this.#groupOf[row] = group.number;
    return true;
  }

  /** Looks up the series of a row, and returns a group that has them in the same columns. */
  #findGroup(buffer: number, address: number): RowGroup {
    const table = this.#table;
    const at = table[FIELDS * buffer + POSITION] as number;
    const page = pageOf(this.#logged.pages, address);
    const formatNumber = formatNumberOf(page, startOf(address));
    const format = this.#logged.formats[formatNumber] as RowFormat;
    const { series, types } = this.#pass.selection.shapeAt(at);
    const width = this.#pass.needsOnlyTimes ? 0 : series.length;
    const known = this.#newest[formatNumber];
    const previous = known?.page === page ? known : undefined;
    const rowId = (table[FIELDS * buffer + ROW_ID] as number) >>> 0;
    const found =
      width === 0 ? 0 : this.#findColumns(at, address, format.columns.length, rowId, width, previous?.columns);
    let group = previous;
    for (let compared = 1; group !== undefined && !(group.series === series && this.#hasColumns(group)); compared++)
      group = compared < COMPARED_GROUPS ? group.previous : undefined;
    if (group === undefined) {
      const number = this.#groups.length;
      if (format.texts.length > 0 && this.#groups[number - 1]?.page !== page) this.#pageBytes += page.byteLength;
      const columns = this.#columns.slice(0, width);
      const body = bodyOf(0, format);
      group = {
        page,
        format,
        body,
        columns,
        to: 0,
        series,
        types,
        number,
        previous,
        found,
        shape: 0,
        shift: 0,
        rows: 0,
      };
      this.#groups.push(group);
      this.#newest[formatNumber] = group;
    }
    group.shape = table[FIELDS * buffer + SHAPE] as number;
    group.shift = table[FIELDS * buffer + SHIFT] as number;
    return group;
  }

  #hasColumns({ columns }: RowGroup): boolean {
    for (let i = 0; i < columns.length; i++) if (columns[i] !== this.#columns[i]) return false;
    return true;
  }

  /** Fills `#columns` with the column that each of a device's series has in a row, or -1. Returns how many it has. */
  #findColumns(
    at: number,
    address: number,
    rowWidth: number,
    rowId: number,
    width: number,
    guesses: readonly number[] | undefined,
  ): number {
    const ids = this.#pass.selection.seriesIdsOf(at, width);
    const columns = this.#columns;
    const run = rowId === NO_ID ? this.#runOf(at, address) : address;
    const page = pageOf(this.#logged.pages, run);
    const start = startOf(run);
    const isListed = rowId === NO_ID && listsIds(page, start);
    const firstId = rowId === NO_ID ? seriesIdOf(page, start, 0) : rowId;
    let found = 0;
    for (let i = 0, next = 0; i < width; i++) {
      const id = ids[i] as number;
      const guess = guesses !== undefined && i < guesses.length ? (guesses[i] as number) : next;
      const column = isListed ? listedColumnOf(page, start, rowWidth, id, guess) : id - firstId;
      const isFound = id !== NO_ID && column >= 0 && column < rowWidth;
      columns[i] = isFound ? column | 0 : -1;
      if (!isFound) continue;
      found++;
      next = column + 1;
    }
    return found;
  }

  /** Only the first row of a run names its series. The search ends at the device's previous row, if that was searched. */
  #runOf(at: number, address: number): number {
    const { pages } = this.#logged;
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
    const groups = this.#groups.filter(({ rows }) => rows > 0);
    const lists = Array.from(Map.groupBy(groups, ({ series }) => series).values());
    const arrays = this.#sort(lists);
    let from = 0;
    for (const own of lists) {
      let rows = 0;
      for (const group of own) {
        rows += group.rows;
        group.to = rows;
      }
      yield this.#batchOf(own, arrays, from, from + rows);
      from += rows;
    }
    this.#newest.fill(undefined);
    this.#groups = [];
    this.#rows = 0;
    this.#pageBytes = 0;
  }

  /** Returns the rows in the order of these groups. Those of a uniform fleet have it already. */
  #sort(lists: readonly (readonly RowGroup[])[]): RowArrays {
    const groupOf = this.#groupOf;
    const count = this.#rows;
    if (lists.length <= 1 && ascends(groupOf, count)) return this.#added;
    const next = new Uint32Array(this.#groups.length);
    let start = 0;
    for (const own of lists)
      for (const { number, rows } of own) {
        next[number] = start;
        start += rows;
      }
    this.#sorted ??= rowArrays(groupOf.length);
    const { ids, offsets, places } = this.#sorted;
    const added = this.#added;
    for (let row = 0; row < count; row++) {
      const to = (next[groupOf[row] as number] as number)++;
      ids[to] = added.ids[row] as number;
      offsets[to] = added.offsets[row] as number;
      places[to] = added.places[row] as number;
    }
    return this.#sorted;
  }

  #batchOf(
    stretches: readonly RowGroup[],
    { ids, offsets, places }: RowArrays,
    from: number,
    to: number,
  ): LazyScanBatch {
    const count = to - from;
    const types = this.#pass.needsOnlyTimes ? [] : (stretches[0] as RowGroup).types;
    const allocate = this.#pass.beginSource();
    const all: RowList = { stretches, places: places.subarray(from, to) };
    let taken: { readonly rows: Uint32Array; readonly list: RowList } | undefined;
    const read = (series: number, rows?: Uint32Array) => {
      const type = types[series] as (typeof types)[number];
      if (rows === undefined) return readListed(all, series, type, allocate);
      if (taken?.rows !== rows) taken = { rows, list: takeListed(all, rows) };
      return readListed(taken.list, series, type, pooledValues);
    };
    const times = { base: BigInt(this.#era) * ERA_SPAN, offsets: offsets.subarray(from, to) };
    return new LazyScanBatch(times, types, read, {
      count,
      ids: ids.subarray(from, to),
      from: RUN_STARTS.subarray(0, count),
      to: RUN_STARTS.subarray(1, count + 1),
    });
  }
}

function isKnownToFit({ page, shape, shift }: RowGroup, rowPage: DataView, table: Int32Array, buffer: number): boolean {
  const fields = FIELDS * buffer;
  return page === rowPage && shape === table[fields + SHAPE] && shift === table[fields + SHIFT] && shape !== NO_SHAPE;
}

function ascends(numbers: Uint16Array, count: number): boolean {
  for (let i = 1; i < count; i++) if ((numbers[i] as number) < (numbers[i - 1] as number)) return false;
  return true;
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
        while (!batcher.hasRoomIn(segment.era)) yield* batcher.take();
        pass.moveTo(base);
        row = batcher.addLogged(segment, row, end);
      }
      yield;
    }
    yield* batcher.take();
  }
}
