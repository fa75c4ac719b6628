import {
  type BatchRows,
  type BlockView,
  bytesOf,
  type EncoderVersion,
  encodeBlock,
  openBlock,
  type RowBatch,
  sliceBatch,
} from "@ringtide/tsfile";
import type { Device } from "../schema/schema.ts";
import { type BlockSource, blockSource, type Source } from "../sources/source.ts";
import { BufferedRows } from "./buffered-rows.ts";
import type { Marks } from "./marks.ts";
import { type BuffersCopy, RowBuffers } from "./row-buffer.ts";
import { PAGE_BYTES, type RowIds } from "./row-pages.ts";

/** What a memtable needs to know of a device. */
type WrittenDevice = Pick<Device, "id" | "slot" | "deletedAt">;

/** The device and the series of each row of a batch. */
export interface RowTargetList {
  readonly devices: readonly WrittenDevice[];
  readonly ids: readonly RowIds[];
}

/** The data of one device when its memtable is written to a file. */
export interface SealedDevice {
  readonly id: number;
  readonly slot: number;
  /** The buffered rows, if the device has no block. A flush that packs them does not need `blocks`. */
  readonly onlyRows: Source | undefined;
  /** All columns of `onlyRows`, if they were decoded together with those of other devices. They have no nulls. */
  readonly decodedRows: BatchRows | undefined;
  /** All rows in blocks, oldest first. Encodes the buffered rows. */
  blocks(): readonly BlockSource[];
}

type BlockCopy = Pick<BlockSource, "index" | "seriesIds" | "bytes"> & { readonly buffer: number };

/** A frozen memtable, for another thread. */
export interface MemtableCopy {
  /** Holds all rows and blocks, so that one transfer moves them. */
  readonly memory: ArrayBuffer;
  /** The version of the previous FLUSH, which may be older than that of the file. */
  readonly encoderVersion: EncoderVersion;
  readonly buffers: BuffersCopy;
  readonly blocks: readonly BlockCopy[];
}

/** Approximate memory of a block on top of its bytes: header view, source and list entry. */
const BLOCK_OVERHEAD_BYTES = 1536;
/** Approximate memory of a device's list of blocks. */
const LIST_BYTES = 256;
/** Only texts make a row this heavy. */
const LONG_ROW_WEIGHT = 128 * 1024;
const NO_BLOCKS: readonly BlockSource[] = [];

let lastSerial = 0;

/**
 * Holds the writes since the last FLUSH, by device: encoded blocks, oldest first, and buffered rows that are newer than
 * all of them. The next FLUSH freezes the memtable, which keeps serving reads until its file is durable.
 */
export class Memtable {
  /** Tells the memtables of a process apart, for the keys of caches. */
  readonly serial = ++lastSerial;
  /** Has a buffer for every device, even if it is empty. */
  readonly #buffers: RowBuffers;
  /** By buffer number. */
  readonly #blocks = new Map<number, BlockSource[]>();
  readonly #encoderVersion: EncoderVersion;
  readonly #marks: Marks | undefined;
  #blockBytes = 0;
  /** The weight of the rows with long texts, which is about twice their size. */
  #longRowsWeight = 0;
  #minTime: bigint | undefined;
  #maxTime: bigint | undefined;

  /** With `copy`, the memtable can only be written to a file. */
  constructor(encoderVersion: EncoderVersion, copy?: MemtableCopy, marks?: Marks) {
    this.#marks = marks;
    this.#encoderVersion = encoderVersion;
    this.#buffers = new RowBuffers(copy?.buffers);
    for (const { buffer, index, seriesIds, bytes } of copy?.blocks ?? [])
      this.#push(buffer, blockSource(index, seriesIds, openBlock(bytes), bytes));
  }

  /** Copies the memtable in small steps. It must be frozen. */
  *copy(): Generator<void, MemtableCopy> {
    // The size omits the free part of one page.
    const memory = new Uint8Array(this.sizeBytes + PAGE_BYTES);
    let used = 0;
    const keep = (view: ArrayBufferView): Uint8Array<ArrayBuffer> => {
      memory.set(bytesOf(view), used);
      used += view.byteLength;
      return memory.subarray(used - view.byteLength, used);
    };
    const buffers = yield* this.#buffers.copy(keep);
    const blocks: BlockCopy[] = [];
    for (const [buffer, own] of this.#blocks)
      for (const { index, seriesIds, bytes } of own) {
        blocks.push({ buffer, index, seriesIds, bytes: keep(bytes) });
        yield;
      }
    return { memory: memory.buffer, encoderVersion: this.#encoderVersion, buffers, blocks };
  }

  /**
   * True if most of its memory holds rows that are not encoded yet. Long texts do not count: encoding only copies them,
   * and their blocks take up to three times their memory.
   */
  get isMostlyRows(): boolean {
    return this.#buffers.sizeBytes > this.#blockBytes + this.#longRowsWeight;
  }

  /** The memory of the memtable. It decides when the leader flushes, and never where a block ends. */
  get sizeBytes(): number {
    return this.#blockBytes + LIST_BYTES * this.#blocks.size + this.#buffers.sizeBytes;
  }

  /** The time of the oldest point, or undefined if the memtable is empty. */
  get minTime(): bigint | undefined {
    return this.#minTime;
  }

  get maxTime(): bigint | undefined {
    return this.#maxTime;
  }

  /** For scans of the rows of all devices. */
  get buffers(): Pick<
    RowBuffers,
    "count" | "rowsPerBuffer" | "irregularDevices" | "find" | "indexOf" | "describe" | "logged"
  > {
    return this.#buffers;
  }

  /** Adds an encoded block without copying it. Column i is the series `seriesIds[i]`. */
  addBlock(
    device: WrittenDevice,
    index: number,
    seriesIds: readonly number[],
    view: BlockView,
    bytes: Uint8Array,
  ): void {
    const buffer = this.#buffers.open(device);
    this.#noteTimes(view.base + BigInt(view.firstTime), view.base + BigInt(view.lastTime));
    for (let column = 0; column < view.columnCount; column++) this.#buffers.countPoints(buffer, view.count(column));
    this.#sealRows(buffer);
    this.#push(buffer, blockSource(index, seriesIds, view, bytes));
    this.#marks?.addBlock(device.id, index, view);
  }

  /** Copies the rows of a batch as they are, narrow or not. */
  addRows(index: number, batch: RowBatch<string | number>, { devices, ids }: RowTargetList): void {
    const buffers = this.#buffers;
    for (let i = 0; i < devices.length; i++) {
      const device = devices[i] as WrittenDevice;
      const buffer = buffers.open(device);
      const row = buffers.prepare(batch, i, ids[i] as RowIds);
      // A deletion applies to the buffered rows, but not to this one. It leaves them alone, as it may cover all devices.
      if (device.deletedAt > buffers.indexOf(buffer) || !buffers.accepts(buffer, row)) this.#sealRows(buffer);
      buffers.add(buffer, index, row);
      if (row.weight > LONG_ROW_WEIGHT) this.#longRowsWeight += row.weight;
      if (buffers.isFull(buffer)) this.#sealRows(buffer);
    }
    if (batch.rows > 0) this.#noteTimes(batch.timeRange.from, batch.timeRange.to);
    this.#marks?.addRows(index, batch, devices);
  }

  /** Encodes a device's buffered rows, so that later rows may have other types. */
  sealRowsOf(deviceId: number): void {
    const buffer = this.#buffers.find(deviceId);
    if (buffer !== undefined) this.#sealRows(buffer);
  }

  /** Yields all devices by slot and id. The memtable must be frozen. */
  *sealedDevices(): Generator<SealedDevice> {
    for (const some of this.#buffers.inFileOrder()) {
      const only = some.map(({ buffer, rows }) => (this.#blocks.has(buffer) ? undefined : rows));
      const decoded = BufferedRows.decodeTogether(only);
      for (let i = 0; i < some.length; i++) {
        const { id, slot, buffer, rows } = some[i] as (typeof some)[number];
        const stored = this.#blocks.get(buffer) ?? NO_BLOCKS;
        const blocks = () => (rows === undefined ? stored : [...stored, this.#blockOf(rows, decoded[i])]);
        yield { id, slot, onlyRows: only[i], decodedRows: decoded[i], blocks };
      }
    }
  }

  /** `points` is the number of values that were added, including those that were overwritten or deleted since. */
  devices(): Iterable<{ readonly id: number; readonly points: number }> {
    return this.#buffers.devices();
  }

  has(deviceId: number): boolean {
    return this.#buffers.find(deviceId) !== undefined;
  }

  /**
   * The current sources of a device, oldest first. Later writes do not change the list. Buffered rows keep the rows of
   * all devices in memory, so a read that lasts as long as its client likes needs `copiedSourcesOf`.
   */
  sourcesOf(deviceId: number): Source[] {
    const buffer = this.#buffers.find(deviceId);
    return buffer === undefined ? [] : this.#sources(buffer, this.#buffers.rowsOf(buffer));
  }

  /** Like `sourcesOf`, with a copy of the buffered rows. */
  copiedSourcesOf(deviceId: number): Source[] {
    const buffer = this.#buffers.find(deviceId);
    return buffer === undefined ? [] : this.#sources(buffer, this.#buffers.rowsOf(buffer)?.copy());
  }

  /** The wanted blocks of a device, oldest first. Encodes its buffered rows. The memtable must be frozen. */
  blocksOf(deviceId: number, isWanted: (source: Source) => boolean): readonly BlockSource[] {
    const buffer = this.#buffers.find(deviceId);
    if (buffer === undefined) return NO_BLOCKS;
    const blocks = (this.#blocks.get(buffer) ?? NO_BLOCKS).filter(isWanted);
    const rows = this.#buffers.rowsOf(buffer);
    return rows !== undefined && isWanted(rows) ? [...blocks, this.#blockOf(rows)] : blocks;
  }

  #sources(buffer: number, rows: Source | undefined): Source[] {
    const blocks = this.#blocks.get(buffer) ?? NO_BLOCKS;
    if (rows === undefined) return blocks.slice();
    return blocks.length === 0 ? [rows] : [...blocks, rows];
  }

  #noteTimes(first: bigint, last: bigint): void {
    if (this.#minTime === undefined || first < this.#minTime) this.#minTime = first;
    if (this.#maxTime === undefined || last > this.#maxTime) this.#maxTime = last;
  }

  #sealRows(buffer: number): void {
    const rows = this.#buffers.rowsOf(buffer);
    if (rows === undefined) return;
    this.#push(buffer, this.#blockOf(rows));
    this.#buffers.clear(buffer);
  }

  #blockOf(rows: BufferedRows, decoded?: BatchRows): BlockSource {
    const batch = decoded === undefined ? rows.toBatch() : sliceBatch(decoded.batch, decoded.from, decoded.to);
    const bytes = encodeBlock(batch, this.#encoderVersion);
    return blockSource(rows.index, rows.seriesIds, openBlock(bytes), bytes);
  }

  #push(buffer: number, block: BlockSource): void {
    const blocks = this.#blocks.get(buffer);
    this.#buffers.noteBlock(buffer);
    if (blocks === undefined) this.#blocks.set(buffer, [block]);
    else blocks.push(block);
    const { length } = block.bytes;
    // Long texts count twice, because writing and flushing them leaves as much garbage between two collections.
    this.#blockBytes += (length > LONG_ROW_WEIGHT * block.rows ? 2 * length : length) + BLOCK_OVERHEAD_BYTES;
  }
}
