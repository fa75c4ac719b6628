import {
  type BlockCursor,
  type ColumnBatch,
  clampedOffset,
  concatBatches,
  EMPTY_STATISTICS,
  emptyColumn,
  lowerBound,
  type Pack,
  sliceBatch,
  sortBatchByTime,
  type TimeVector,
} from "@ringtide/tsfile";
import type { DevicesRequest, DeviceVisitor } from "../scans.ts";
import {
  columnOfSeries,
  columnsOfWanted,
  deletionsOver,
  type Source,
  type Wanted,
  wantedIn,
  withoutDeleted,
  withoutEmptyRows,
} from "../sources/source.ts";
import type { DeviceIndexes } from "./device-indexes.ts";
import type { CapturedDevice } from "./device-queue.ts";
import { PackBatches, type PackView } from "./pack-batches.ts";
import { RangeReads } from "./range-reads.ts";
import type { ScannedFile } from "./scanned-file.ts";

/** What happens to a block in a file. A block that is decoded has the number of its range in `RangeReads` instead. */
const IGNORED = -1;
const NOT_NEEDED = -2;
const STATISTICS = -3;
const DECODED = -4;
/** The device's rows in a pack. */
const MEMBER = -5;

/** A device that needs more memory than this for its bodies or its decoded rows is skipped. */
const MAX_DEVICE_BYTES = 1024 * 1024;
/** So is a device whose packs need more than this. */
const MAX_PACKS_BYTES = 16 * 1024 * 1024;
const VALUE_BYTES = 8;

export interface PlannedDevice {
  readonly device: CapturedDevice;
  readonly firstIndex: number;
  readonly endIndex: number;
  readonly firstBlock: number;
  readonly firstMember: number;
  /** The sources in memory that have wanted rows. */
  readonly inMemory: readonly Source[];
  /** True if each block begins after the one before it, so that none needs a merge. */
  readonly isInOrder: boolean;
}

/**
 * Reads the blocks of some devices in three steps: `plan` decides from the index which bodies are needed, `load` reads
 * them all, and `open` and `next` pass the data of one device to the visitor.
 */
export class DeviceBlocks {
  /** The device's rows [from, to) in the batch that `next` has returned. */
  from = 0;
  to = 0;
  readonly #indexes: DeviceIndexes;
  readonly #request: DevicesRequest;
  readonly #visitor: DeviceVisitor;
  readonly #bodies: RangeReads;
  /** One entry per block of all planned devices. */
  readonly #actions: number[] = [];
  /** For each own block of the device being planned: its number, its index, the range of its body, and its decoded size. */
  readonly #costs: number[] = [];
  readonly #packs: PackBatches;
  /** One entry per action MEMBER. */
  readonly #views: PackView[] = [];
  readonly #members: number[] = [];
  #firstPackBytes = 0;

  /** The requested time range, as offsets in the era `#base`. */
  #base: bigint | undefined;
  #fromTime: bigint | undefined;
  #from = 0;
  #to = 0;

  /** The end of the previous block of the device being planned. */
  #endBase: bigint | undefined;
  #end = 0;
  #isInOrder = true;

  /** The position of `next`. */
  #plan!: PlannedDevice;
  #cursor: BlockCursor | undefined;
  #index = 0;
  #block = 0;
  #member = 0;
  #source = 0;
  /** True if the last block is a batch that the device shares with others. */
  #isShared = false;
  #merged: ColumnBatch[] | undefined;

  constructor(indexes: DeviceIndexes, request: DevicesRequest, visitor: DeviceVisitor) {
    this.#indexes = indexes;
    this.#bodies = new RangeReads(request);
    this.#packs = new PackBatches(request);
    this.#request = request;
    this.#visitor = visitor;
  }

  get bodyBytes(): number {
    return this.#bodies.wantedBytes;
  }

  /** The memory of the packs, without those of the first device, which the following ones usually share. */
  get addedPackBytes(): number {
    return this.#packs.sizeBytes - this.#firstPackBytes;
  }

  clear(): void {
    this.#bodies.clear();
    this.#packs.clear();
    this.#actions.length = this.#views.length = this.#members.length = this.#firstPackBytes = 0;
  }

  /** Returns undefined if the device has too much data. */
  plan(device: CapturedDevice, firstIndex: number, endIndex: number): PlannedDevice | undefined {
    const firstBlock = this.#actions.length;
    const firstMember = this.#views.length;
    this.#endBase = undefined;
    this.#isInOrder = true;
    for (let index = firstIndex; index < endIndex; index++) {
      const pack = this.#indexes.packOf(index);
      if (pack !== undefined) {
        this.#planMember(device, pack, index);
        continue;
      }
      try {
        for (const cursor = this.#indexes.open(index); cursor.next(); ) this.#planBlock(device, cursor, index);
      } catch (error) {
        throw this.#indexes.fileOf(index).failureOf(error);
      }
    }
    const inMemory = device.inMemory.length === 0 ? device.inMemory : this.#planMemory(device);
    let inMemoryBytes = inMemory.length === 0 ? 0 : decodedBytesOf(inMemory, device.wanted);
    let packBytes = 0;
    for (let at = firstMember; at < this.#views.length; at++) {
      const { pack, sizeBytes } = this.#views[at] as PackView;
      packBytes += sizeBytes;
      inMemoryBytes += pack.rowsOf(this.#members[at] as number) * VALUE_BYTES * (device.wanted.length + 1);
    }
    const fits = packBytes <= MAX_PACKS_BYTES && this.#addBodies(inMemoryBytes);
    if (this.#costs.length > 0) this.#costs.length = 0;
    if (!fits) {
      this.#views.length = this.#members.length = firstMember;
      return undefined;
    }
    for (let at = firstMember; at < this.#views.length; at++)
      this.#packs.add(this.#views[at] as PackView, this.#members[at] as number);
    this.#firstPackBytes ||= packBytes;
    return { device, firstIndex, endIndex, firstBlock, firstMember, inMemory, isInOrder: this.#isInOrder };
  }

  /** Returns the sources in memory that have wanted rows. */
  #planMemory(device: CapturedDevice): readonly Source[] {
    return device.inMemory.filter((source) => {
      const { base, first, last } = source;
      const isWanted =
        this.#isInRange(device, base, first, last) &&
        device.wanted.some(({ id }, i) => columnOfSeries(source, id, i) >= 0);
      if (isWanted) this.#follow(base, first, last);
      return isWanted;
    });
  }

  /** A member has no statistics, so its rows are always read. */
  #planMember(device: CapturedDevice, pack: Pack, index: number): void {
    const member = this.#indexes.memberOf(index, device.id);
    const first = pack.firstTimes[member] as number;
    const last = pack.lastTimes[member] as number;
    const view = this.#isInRange(device, pack.base, first, last)
      ? this.#packs.viewOf(this.#indexes.fileOf(index), pack, member, device.wanted)
      : undefined;
    const isRead = view !== undefined && view.found > 0;
    this.#actions.push(isRead ? MEMBER : IGNORED);
    if (!isRead) return;
    this.#follow(pack.base, first, last);
    this.#views.push(view);
    this.#members.push(member);
  }

  #planBlock(device: CapturedDevice, cursor: BlockCursor, index: number): void {
    const { base, firstTime, lastTime, rows } = cursor;
    const { wanted } = device;
    let bodyBytes = -1;
    let decodedBytes = rows * VALUE_BYTES * (wanted.length + 1);
    if (this.#isInRange(device, base, firstTime, lastTime))
      for (let i = 0, column = -1; i < wanted.length; i++) {
        column = cursor.columnOf((wanted[i] as Wanted).id, column + 1);
        if (column < 0) continue;
        bodyBytes = Math.max(bodyBytes, cursor.endOf(column));
        decodedBytes += cursor.textBytes(column);
      }
    this.#costs.push(this.#actions.length, index, cursor.bodyOffset, bodyBytes, decodedBytes);
    if (bodyBytes >= 0) this.#follow(base, firstTime, lastTime);
    this.#actions.push(bodyBytes < 0 ? IGNORED : this.#actionFor(device, cursor, this.#indexes.fileOf(index)));
  }

  #actionFor({ at, wanted, deletions }: CapturedDevice, cursor: BlockCursor, file: ScannedFile): number {
    const { base, firstTime, lastTime } = cursor;
    const statisticsOf = (i: number) => {
      const column = cursor.columnOf((wanted[i] as Wanted).id, i);
      return column < 0 ? EMPTY_STATISTICS : cursor.statistics(column);
    };
    if (this.#visitor.needsBlock?.(at, statisticsOf) === false) return NOT_NEEDED;
    const isCovered = firstTime >= this.#from && lastTime <= this.#to;
    if (!isCovered || this.#visitor.takesStatistics?.(at, base, firstTime, lastTime) !== true) return DECODED;
    if (deletions.length === 0) return STATISTICS;
    const touching = deletionsOver(deletions, file.record.index, base + BigInt(firstTime), base + BigInt(lastTime));
    return touching.length === 0 ? STATISTICS : DECODED;
  }

  /** Also sets `#from` and `#to` for the era. */
  #isInRange({ from }: CapturedDevice, base: bigint, first: number, last: number): boolean {
    if (base !== this.#base || from !== this.#fromTime) {
      this.#base = base;
      this.#fromTime = from;
      this.#from = clampedOffset(base, from);
      this.#to = clampedOffset(base, this.#request.range.to);
    }
    return first <= this.#to && last >= this.#from && this.#from <= this.#to;
  }

  #follow(base: bigint, first: number, last: number): void {
    if (this.#endBase !== undefined && (base === this.#endBase ? first <= this.#end : base < this.#endBase))
      this.#isInOrder = false;
    this.#endBase = base;
    this.#end = last;
  }

  /** Requests the bodies of the device just planned. Returns false, and requests none, if the device is too large. */
  #addBodies(inMemoryBytes: number): boolean {
    const actions = this.#actions;
    const costs = this.#costs;
    let sizeBytes = inMemoryBytes;
    for (let at = 1; at < costs.length; at += 5) {
      const block = costs[at - 1] as number;
      // Overlapping blocks may hide each other's values, so none can be left out or replaced by its statistics.
      if (!this.#isInOrder && actions[block] !== IGNORED) actions[block] = DECODED;
      if (actions[block] === DECODED) sizeBytes += (costs[at + 2] as number) + (costs[at + 3] as number);
    }
    if (sizeBytes > MAX_DEVICE_BYTES) return false;
    for (let at = 1; at < costs.length; at += 5) {
      const block = costs[at - 1] as number;
      if (actions[block] !== DECODED) continue;
      const file = this.#indexes.fileOf(costs[at] as number);
      actions[block] = this.#bodies.add(file, costs[at + 1] as number, costs[at + 2] as number);
    }
    return true;
  }

  async load(): Promise<void> {
    await this.#bodies.load();
    await this.#packs.load();
    this.#indexes.useBodies(this.#bodies.bytes);
  }

  open(plan: PlannedDevice): void {
    this.#plan = plan;
    this.#cursor = undefined;
    this.#index = plan.firstIndex;
    this.#block = plan.firstBlock;
    this.#member = plan.firstMember;
    this.#source = 0;
    this.#merged = plan.isInOrder ? undefined : this.#mergeAll();
  }

  /** Returns the device's next rows. On the way, it passes statistics that come before them to the visitor. */
  next(): ColumnBatch | undefined {
    for (;;) {
      const batch = this.#merged === undefined ? this.#nextBlock() : this.#merged.pop();
      if (batch === undefined) return undefined;
      if (this.#isShared) {
        this.#isShared = false;
        return batch;
      }
      const rows = withoutEmptyRows(batch);
      this.from = 0;
      this.to = rows.rows;
      if (rows.rows > 0) return rows;
    }
  }

  /** Merges all blocks of the device into one batch per era, last era first. Newer values win. */
  #mergeAll(): ColumnBatch[] {
    const batches: ColumnBatch[] = [];
    for (let batch = this.#nextBlock(); batch !== undefined; batch = this.#nextBlock()) batches.push(batch);
    const eras = Array.from(Map.groupBy(batches, ({ times }) => (times as TimeVector).base));
    return eras.sort(([a], [b]) => (a < b ? 1 : -1)).map(([, ofEra]) => sortBatchByTime(concatBatches(ofEra)));
  }

  /** Decodes the next block, in the order of their versions. */
  #nextBlock(): ColumnBatch | undefined {
    const { device, endIndex, inMemory } = this.#plan;
    for (; this.#index < endIndex; this.#index++, this.#cursor = undefined) {
      if (this.#indexes.packOf(this.#index) !== undefined) {
        const batch = this.#actions[this.#block++] === MEMBER ? this.#readMember(device) : undefined;
        if (batch === undefined) continue;
        this.#index++;
        return batch;
      }
      const file = this.#indexes.fileOf(this.#index);
      try {
        this.#cursor ??= this.#indexes.open(this.#index);
        while (this.#cursor.next()) {
          const batch = this.#readBlock(device, this.#cursor, file, this.#actions[this.#block++] as number);
          if (batch !== undefined) return this.#visible(device, file.record.index, batch);
        }
      } catch (error) {
        throw file.failureOf(error);
      }
    }
    const source = inMemory[this.#source++];
    return source && this.#visible(device, source.index, wantedIn(source, device.wanted));
  }

  /** Returns the batch that the members share if the visitor can use it as it is. Otherwise returns a slice. */
  #readMember(device: CapturedDevice): ColumnBatch | undefined {
    const view = this.#views[this.#member] as PackView;
    const { file, pack, found, firstRow } = view;
    const batch = view.batch as ColumnBatch;
    const member = this.#members[this.#member++] as number;
    const start = (pack.starts[member] as number) - firstRow;
    const end = (pack.starts[member + 1] as number) - firstRow;
    if (this.#request.blocks !== undefined) this.#count(found, end - start, file, true);
    const { base, offsets } = batch.times as TimeVector;
    const first = offsets[start] as number;
    const last = offsets[end - 1] as number;
    const { deletions } = device;
    const isTouched =
      deletions.length > 0 &&
      deletionsOver(deletions, file.record.index, base + BigInt(first), base + BigInt(last)).length > 0;
    if (isTouched || this.#visitor.takesSharedRows !== true || !this.#plan.isInOrder || !view.hasFullColumn)
      return this.#visible(device, file.record.index, sliceBatch(batch, start, end));
    this.#isInRange(device, base, first, last);
    this.from = first >= this.#from ? start : lowerBound(offsets, this.#from, start, end);
    this.to = last <= this.#to ? end : lowerBound(offsets, this.#to + 1, start, end);
    this.#isShared = this.from < this.to;
    return this.#isShared ? batch : undefined;
  }

  #readBlock(
    { wanted }: CapturedDevice,
    cursor: BlockCursor,
    file: ScannedFile,
    action: number,
  ): ColumnBatch | undefined {
    if (action === IGNORED) return undefined;
    if (this.#request.blocks !== undefined)
      this.#count(wanted.filter(({ id }, i) => cursor.columnOf(id, i) >= 0).length, cursor.rows, file, action >= 0);
    if (action === NOT_NEEDED) return undefined;
    let column = -1;
    if (action === STATISTICS) {
      for (let i = 0; i < wanted.length; i++) {
        column = cursor.columnOf((wanted[i] as Wanted).id, column + 1);
        if (column >= 0) this.#visitor.statistics?.(i, cursor.base, cursor.statistics(column));
      }
      return undefined;
    }
    const { rows } = cursor;
    const bodyAt = this.#bodies.positionOf(action);
    const columns = wanted.map(({ id, type }) => {
      column = cursor.columnOf(id, column + 1);
      return column < 0 ? emptyColumn(type, rows) : cursor.column(bodyAt, column);
    });
    return { rows, times: cursor.times(bodyAt), columns };
  }

  /** Like reads of single devices, it counts a block once for rows, and once per series for aggregates. */
  #count(series: number, rows: number, file: ScannedFile, isDecoded: boolean): void {
    const { blocks } = this.#request;
    if (blocks === undefined) return;
    const isPerSeries = this.#visitor.statistics !== undefined;
    const count = isPerSeries ? series : 1;
    blocks.inRange += count;
    blocks.rows += count * rows;
    if (isDecoded) blocks.decoded += count;
    blocks.files.add(file);
  }

  /** Removes deleted points, and rows outside the range. `index` is the log position of the block. */
  #visible(device: CapturedDevice, index: number, batch: ColumnBatch): ColumnBatch {
    const { base, offsets } = batch.times as TimeVector;
    const first = offsets[0] as number;
    const last = offsets[offsets.length - 1] as number;
    let kept = batch;
    if (device.deletions.length > 0) {
      const touching = deletionsOver(device.deletions, index, base + BigInt(first), base + BigInt(last));
      kept = withoutDeleted(batch, device.wanted, touching);
    }
    this.#isInRange(device, base, first, last);
    if (first >= this.#from && last <= this.#to) return kept;
    return sliceBatch(kept, lowerBound(offsets, this.#from), lowerBound(offsets, this.#to + 1));
  }
}

/** The memory of the sources' rows, with a column for each wanted series. */
function decodedBytesOf(sources: readonly Source[], wanted: readonly Wanted[]): number {
  let bytes = 0;
  for (const source of sources) {
    const columns = columnsOfWanted(source, wanted);
    bytes += source.rows * VALUE_BYTES * (wanted.length - columns.length + 1);
    for (const column of columns) bytes += source.decodedBytes(column);
  }
  return bytes;
}
