/* Decides from the file indexes how each device of a scan is read. */

import {
  type BlockCursor,
  clampedOffset,
  EMPTY_STATISTICS,
  lacksTexts,
  type Pack,
  statisticsAs,
} from "@ringtide/tsfile";
import type { ScannedSeries, ScanRequest } from "../scans.ts";
import { columnOfSeries, deletionsOver, type Source } from "../sources/source.ts";
import type { DeviceIndexes, IndexEntry } from "./device-indexes.ts";
import { type CapturedDevice, NO_ID, requiredOf } from "./device-queue.ts";
import type { ScannedFile } from "./scanned-file.ts";

/** A device that needs more memory at once is read by itself. That then adds little, and keeps memory bounded. */
const MAX_DEVICE_BYTES = 1024 * 1024;
/** A device is also read by itself if its late rows may force it to decode this much that a filter or statistics could spare. */
const MAX_SPARED_BYTES = 128 * 1024;
const VALUE_BYTES = 8;
/** How many of a pack's views are compared with a member's series before it gets a new one. */
const COMPARED_VIEWS = 16;
const NO_SOURCES: readonly Source[] = [];
const NO_POSITIONS: readonly number[] = [];

/** A device's time range, as offsets in one era. Nearly all devices and blocks share them, which saves bigint arithmetic. */
export class OffsetRange {
  from = 0;
  to = 0;
  readonly #toTime: bigint;
  #fromTime: bigint | undefined;
  #base: bigint | undefined;

  constructor(toTime: bigint) {
    this.#toTime = toTime;
  }

  moveTo({ from }: CapturedDevice, base: bigint): this {
    if (base !== this.#base || from !== this.#fromTime) {
      this.#base = base;
      this.#fromTime = from;
      this.from = clampedOffset(base, from);
      this.to = clampedOffset(base, this.#toTime);
    }
    return this;
  }

  overlaps(first: number, last: number): boolean {
    return first <= this.to && last >= this.from && this.from <= this.to;
  }
}

export interface DevicePlan {
  readonly device: CapturedDevice;
  /**
   * - direct: its rows are returned as they are read. Its late sources are read first, and merged where they belong.
   * - merged: all its sources count as late.
   * - separate: it has too much data, and is read by itself.
   */
  method: "direct" | "merged" | "separate";
  /** The files whose rows do not begin after all older ones. The position `files.length` stands for memory. */
  latePositions: readonly number[];
  /** The sources in memory that have requested rows. */
  inMemory: readonly Source[];
  returnedRows: number;
}

/** The members of a pack that have the same requested series in the same columns. */
export interface PackView<Plan = DevicePlan> {
  readonly series: readonly ScannedSeries[];
  /** The column of each series, or -1. */
  readonly columns: readonly number[];
  /** The number of series that the members have. */
  readonly found: number;
  readonly rowBytes: number;
  /** Both have an element for each member, in ascending order. */
  readonly members: number[];
  readonly plans: Plan[];
}

export interface BlockPlan {
  /** `ignore` is for a block without requested points, and `skip` for one that the request's block filter rejects. */
  readonly action: "ignore" | "skip" | "statistics" | "decode";
  readonly firstTime: number;
  readonly lastTime: number;
  readonly bodyOffset: number;
  /** Up to the end of the last requested column. */
  readonly bodyBytes: number;
}

const IGNORED: BlockPlan = { action: "ignore", firstTime: 0, lastTime: 0, bodyOffset: 0, bodyBytes: 0 };

/** The blocks that a device has for itself in a file. */
export interface OwnBlocksPlan {
  readonly plan: DevicePlan;
  readonly entry: IndexEntry;
  readonly blocks: readonly BlockPlan[];
}

export interface FilePlan {
  readonly file: ScannedFile;
  readonly packs: Map<Pack, PackView[]>;
  readonly ownBlocks: OwnBlocksPlan[];
}

/** What some consecutive devices need from each file and from memory. */
export class ScanPlan {
  readonly files: readonly FilePlan[];
  readonly devices: DevicePlan[] = [];
  /** The memory of the rows of all late sources. */
  lateBytes = 0;
  readonly #request: ScanRequest;
  readonly #indexes: DeviceIndexes;
  readonly #range: OffsetRange;

  /** These describe the device being added: the end of its sources so far, and its memory by method. */
  #endBase: bigint | undefined;
  #end = 0;
  #hasSeveralEras = false;
  /** Whether its rows in the current file, or in memory, are late. */
  #isLate = false;
  #bytesIfDirect = 0;
  #bytesIfMerged = 0;
  #sparedBytes = 0;

  constructor(request: ScanRequest, files: readonly ScannedFile[], indexes: DeviceIndexes) {
    this.files = files.map((file) => ({ file, packs: new Map(), ownBlocks: [] }));
    this.#request = request;
    this.#indexes = indexes;
    this.#range = new OffsetRange(request.range.to);
  }

  /** `entries[first + i]` is the device's index in file i. */
  add(device: CapturedDevice, entries: readonly (IndexEntry | undefined)[], first: number): DevicePlan {
    const { files } = this;
    const plan: DevicePlan = {
      device,
      method: "direct",
      latePositions: NO_POSITIONS,
      inMemory: NO_SOURCES,
      returnedRows: 0,
    };
    this.#endBase = undefined;
    this.#hasSeveralEras = false;
    this.#bytesIfDirect = 0;
    this.#bytesIfMerged = 0;
    this.#sparedBytes = 0;
    let lateBytes = 0;
    for (let position = 0; position <= files.length; position++) {
      const bytesBefore = this.#bytesIfMerged;
      this.#isLate = false;
      if (position < files.length) this.#addEntry(plan, entries[first + position], files[position] as FilePlan);
      else if (device.inMemory.length > 0)
        plan.inMemory = device.inMemory.filter((one) => this.#addInMemory(plan, one));
      if (!this.#isLate) continue;
      plan.latePositions = [...plan.latePositions, position];
      lateBytes += this.#bytesIfMerged - bytesBefore;
    }
    // A descending scan reverses the order of the files, but not that of the blocks within a file or in memory.
    const isDescending = this.#request.descending === true;
    if (isDescending && plan.inMemory.length > 1) plan.method = "merged";
    // Late rows are placed among the others by their offsets, in ascending order.
    if (plan.latePositions.length > 0 && (isDescending || this.#hasSeveralEras)) plan.method = "merged";
    const isLarge =
      plan.method === "merged" || plan.latePositions.length > 0
        ? this.#bytesIfMerged > MAX_DEVICE_BYTES || this.#sparedBytes > MAX_SPARED_BYTES
        : this.#bytesIfDirect > MAX_DEVICE_BYTES;
    if (isLarge) plan.method = "separate";
    else this.lateBytes += plan.method === "merged" ? this.#bytesIfMerged : lateBytes;
    this.devices.push(plan);
    return plan;
  }

  #checkOrder(base: bigint, first: number, last: number): void {
    if (base === this.#endBase) {
      this.#isLate ||= first <= this.#end;
      this.#end = Math.max(this.#end, last);
      return;
    }
    if (this.#endBase !== undefined) {
      this.#hasSeveralEras = true;
      this.#isLate ||= base < this.#endBase;
    }
    this.#endBase = base;
    this.#end = last;
  }

  #addEntry(plan: DevicePlan, entry: IndexEntry | undefined, file: FilePlan): void {
    if (entry === undefined) return;
    if (entry.pack === undefined) this.#addBlocks(plan, entry, file);
    else this.#addMember(plan, entry, entry.pack, file);
  }

  /** A member has no statistics, so its rows are always read. */
  #addMember(plan: DevicePlan, entry: IndexEntry, pack: Pack, { file, packs }: FilePlan): void {
    const { device } = plan;
    const member = file.memberIn(pack, device.id, entry.member + 1);
    entry.member = member;
    const first = pack.firstTimes[member] as number;
    const last = pack.lastTimes[member] as number;
    if (!this.#range.moveTo(device, pack.base).overlaps(first, last)) return;
    let views = packs.get(pack);
    if (views === undefined) {
      views = [];
      packs.set(pack, views);
    }
    const view = viewOf(views, pack, member, device);
    if (view.found === 0) return;
    view.members.push(member);
    view.plans.push(plan);
    const bytes = pack.rowsOf(member) * view.rowBytes;
    this.#bytesIfDirect = Math.max(this.#bytesIfDirect, bytes);
    this.#bytesIfMerged += bytes;
    this.#checkOrder(pack.base, first, last);
  }

  #addBlocks(plan: DevicePlan, entry: IndexEntry, { file, ownBlocks }: FilePlan): void {
    const blocks: BlockPlan[] = [];
    let inRange = 0;
    try {
      for (const cursor = this.#indexes.cursorAt(entry); cursor.next(); ) {
        const block = this.#planBlock(plan, cursor, file);
        blocks.push(block);
        if (block !== IGNORED) inRange++;
      }
    } catch (error) {
      throw file.failureOf(error);
    }
    if (inRange > 0) ownBlocks.push({ plan, entry, blocks });
    if (inRange > 1 && this.#request.descending === true) plan.method = "merged";
  }

  #planBlock(plan: DevicePlan, cursor: BlockCursor, file: ScannedFile): BlockPlan {
    const { device } = plan;
    const { base, firstTime, lastTime, rows, bodyOffset } = cursor;
    if (!this.#range.moveTo(device, base).overlaps(firstTime, lastTime)) return IGNORED;
    let bodyBytes = -1;
    const { length } = seriesToRead(device, cursor);
    let decodedBytes = rows * VALUE_BYTES * (length + 1);
    for (let i = 0, column = -1; i < length; i++) {
      column = cursor.columnOf(device.seriesId(i), column + 1);
      if (column < 0) continue;
      bodyBytes = Math.max(bodyBytes, cursor.endOf(column));
      decodedBytes += cursor.textBytes(column);
    }
    if (bodyBytes < 0) return IGNORED;
    this.#checkOrder(base, firstTime, lastTime);
    const action = this.#actionFor(device, cursor, file);
    this.#bytesIfMerged += bodyBytes + decodedBytes;
    if (action === "decode") this.#bytesIfDirect += bodyBytes + decodedBytes;
    else this.#sparedBytes += bodyBytes + decodedBytes;
    return { action, firstTime, lastTime, bodyOffset, bodyBytes };
  }

  #actionFor(device: CapturedDevice, cursor: BlockCursor, file: ScannedFile): BlockPlan["action"] {
    const { needsBlock, statistics } = this.#request;
    const { at, series, deletions } = device;
    const { base, firstTime, lastTime } = cursor;
    const statisticsOf = (i: number) => {
      const column = cursor.columnOf(device.seriesId(i), i);
      return column < 0 ? EMPTY_STATISTICS : statisticsAs(cursor.statistics(column), (series[i] as ScannedSeries).type);
    };
    if (needsBlock?.(at, statisticsOf) === false) return "skip";
    if (statistics === undefined || firstTime < this.#range.from || lastTime > this.#range.to) return "decode";
    if (cursor.mayLackTexts && series.some((_, i) => lacksTexts(statisticsOf(i)))) return "decode";
    if (!statistics.isOneWindow && !statistics.takesSpan(base, firstTime, lastTime)) return "decode";
    if (!series.every((_, i) => statistics.takesSeries(at, i))) return "decode";
    if (statistics.countsRows === true && statisticsOf(0).count < cursor.rows) return "decode";
    if (deletions.length === 0) return "statistics";
    const touching = deletionsOver(deletions, file.record.index, base + BigInt(firstTime), base + BigInt(lastTime));
    return touching.length === 0 ? "statistics" : "decode";
  }

  /** Returns false if the source has no requested rows. */
  #addInMemory(plan: DevicePlan, source: Source): boolean {
    const { device } = plan;
    const { base, first, last, rows } = source;
    if (!this.#range.moveTo(device, base).overlaps(first, last)) return false;
    let bytes = rows * VALUE_BYTES;
    let hasSeries = false;
    for (let i = 0, column = -1; i < device.series.length; i++) {
      column = columnOfSeries(source, device.seriesId(i), column + 1);
      hasSeries ||= column >= 0;
      bytes += column < 0 ? rows * VALUE_BYTES : source.decodedBytes(column);
    }
    if (!hasSeries) return false;
    this.#bytesIfDirect += bytes;
    this.#bytesIfMerged += bytes;
    this.#checkOrder(base, first, last);
    return true;
  }
}

/** Leaves out the optional series if the first one has all rows of the cursor's block. */
export function seriesToRead(device: CapturedDevice, cursor: BlockCursor): readonly ScannedSeries[] {
  const required = requiredOf(device.series);
  if (required === device.series || device.deletions.length > 0) return device.series;
  const column = cursor.columnOf(device.seriesId(0), 0);
  return column >= 0 && cursor.count(column) === cursor.rows ? required : device.series;
}

/** Finds the view for a member, or adds one. */
export function viewOf<Plan>(
  views: PackView<Plan>[],
  pack: Pack,
  member: number,
  device: CapturedDevice,
): PackView<Plan> {
  for (let at = views.length - 1; at >= 0 && at >= views.length - COMPARED_VIEWS; at--)
    if (fitsView(views[at] as PackView<Plan>, pack, member, device)) return views[at] as PackView<Plan>;
  const { series } = device;
  const { header } = pack;
  const columns = series.map((_, i) => pack.columnOf(member, device.seriesId(i), i));
  let found = 0;
  let rowBytes = VALUE_BYTES;
  for (const column of columns) {
    if (column >= 0) found++;
    rowBytes += column < 0 ? VALUE_BYTES : Math.ceil(header.decodedColumnBytes(column + 1) / header.rows);
  }
  const view: PackView<Plan> = { series, columns, found, rowBytes, members: [], plans: [] };
  views.push(view);
  return view;
}

function fitsView(
  { series, columns, members }: PackView<unknown>,
  pack: Pack,
  member: number,
  device: CapturedDevice,
): boolean {
  // A request may list a device twice, but the runs of a batch must not overlap.
  if (series !== device.series || (members.at(-1) ?? -1) >= member) return false;
  for (let i = 0; i < columns.length; i++) {
    const column = columns[i] as number;
    const id = device.seriesId(i);
    if (column >= 0 ? pack.seriesId(member, column) !== id : id !== NO_ID && pack.columnOf(member, id, 0) >= 0)
      return false;
  }
  return true;
}
