import { type BlockView, type EncoderVersion, encodeBlock, eraOf, openBlock } from "@ringtide/tsfile";
import type { Device } from "../schema/schema.ts";
import { type BlockSource, blockSource, type Source } from "../sources/source.ts";
import { type Row, RowBuffer } from "./row-buffer.ts";

/** Holds one device's data in a memtable: encoded blocks, oldest first, and buffered rows newer than all of them. */
class DeviceData {
  readonly id: number;
  readonly slot: number;
  readonly blocks: BlockSource[] = [];
  rows: RowBuffer | undefined;
  /** Log position of the newest row in `rows`. */
  rowsIndex = 0;
  /** The number of values that were added, including those that were overwritten or deleted since. */
  points = 0;

  constructor({ id, slot }: Device) {
    this.id = id;
    this.slot = slot;
  }
}

/** The data of one device when its memtable is written to a file. */
export interface SealedDevice {
  readonly id: number;
  readonly slot: number;
  /** The buffered rows, if the device has no block. A flush that packs them does not need `blocks`. */
  readonly onlyRows: Source | undefined;
  /** All rows in blocks, oldest first. Encodes the buffered rows. */
  blocks(): readonly BlockSource[];
}

/** Approximate memory of a block on top of its bytes: header view, source and list entry. */
const BLOCK_OVERHEAD_BYTES = 1536;
/** Data files store a device id in 32 bits. */
const ID_SPAN = 2 ** 32;

/**
 * Holds the writes since the last FLUSH, by device. The next FLUSH freezes the memtable, which keeps serving reads
 * until its file is durable.
 */
export class Memtable {
  readonly #devices = new Map<number, DeviceData>();
  readonly #encoderVersion: EncoderVersion;
  #blockBytes = 0;
  /** Memory of the rows that are not encoded yet. */
  #rowBytes = 0;
  #minTime: bigint | undefined;

  constructor(encoderVersion: EncoderVersion) {
    this.#encoderVersion = encoderVersion;
  }

  /** Estimated memory of the memtable. */
  get sizeBytes(): number {
    return this.#blockBytes + this.#rowBytes;
  }

  /** The time of the oldest point, or undefined if the memtable is empty. */
  get minTime(): bigint | undefined {
    return this.#minTime;
  }

  /** Adds an encoded block without copying it. Column i is the series `seriesIds[i]`. */
  addBlock(device: Device, index: number, seriesIds: readonly number[], view: BlockView, bytes: Uint8Array): void {
    const data = this.#data(device);
    this.#noteTime(view.base + BigInt(view.firstTime));
    for (let column = 0; column < view.columnCount; column++) data.points += view.count(column);
    this.#sealRows(data);
    this.#push(data, blockSource(index, seriesIds, view, bytes));
  }

  addRow(device: Device, index: number, row: Row): void {
    const data = this.#data(device);
    this.#noteTime(row.time);
    // A deletion applies to the buffered rows, but not to this one. It leaves them alone, as it may cover all devices.
    if (device.deletedAt > data.rowsIndex) this.#sealRows(data);
    if (data.rows !== undefined && !data.rows.accepts(row)) this.#sealRows(data);
    data.rows ??= new RowBuffer(eraOf(row.time));
    const before = data.rows.sizeBytes;
    data.rows.add(row);
    data.points += row.values.length;
    data.rowsIndex = index;
    this.#rowBytes += data.rows.sizeBytes - before;
    if (data.rows.isFull) this.#sealRows(data);
  }

  /** Yields all devices by slot and id. The memtable must be frozen. */
  *sealedDevices(): Generator<SealedDevice> {
    const keys = new Float64Array(this.#devices.size);
    let count = 0;
    // Sorting plain numbers needs no callback.
    for (const { id, slot } of this.#devices.values()) keys[count++] = slot * ID_SPAN + id;
    for (const key of keys.sort()) {
      const data = this.#devices.get(key % ID_SPAN) as DeviceData;
      const { id, slot, blocks, rows, rowsIndex } = data;
      const onlyRows = blocks.length === 0 ? rows?.toSource(rowsIndex) : undefined;
      yield { id, slot, onlyRows, blocks: () => this.#allBlocks(data) };
    }
  }

  /** The block of the buffered rows replaces them only if it is smaller: for few rows it is not. */
  #allBlocks(data: DeviceData): readonly BlockSource[] {
    const { blocks, rows, rowsIndex } = data;
    if (rows === undefined) return blocks;
    const block = this.#blockOf(rows, rowsIndex);
    const all = [...blocks, block];
    if (block.bytes.length + BLOCK_OVERHEAD_BYTES < rows.sizeBytes) this.#sealRows(data, block);
    return all;
  }

  devices(): Iterable<{ readonly id: number; readonly points: number }> {
    return this.#devices.values();
  }

  /** The current sources of a device, oldest first. Later writes do not change the list. */
  sourcesOf(deviceId: number): Source[] {
    const data = this.#devices.get(deviceId);
    if (data === undefined) return [];
    const { blocks, rows, rowsIndex } = data;
    if (rows === undefined) return blocks.slice();
    return blocks.length === 0 ? [rows.toSource(rowsIndex)] : [...blocks, rows.toSource(rowsIndex)];
  }

  #noteTime(time: bigint): void {
    if (this.#minTime === undefined || time < this.#minTime) this.#minTime = time;
  }

  #data(device: Device): DeviceData {
    let data = this.#devices.get(device.id);
    if (data === undefined) {
      data = new DeviceData(device);
      this.#devices.set(device.id, data);
    }
    return data;
  }

  #sealRows(data: DeviceData, block?: BlockSource): void {
    const { rows } = data;
    if (rows === undefined) return;
    data.rows = undefined;
    this.#rowBytes -= rows.sizeBytes;
    this.#push(data, block ?? this.#blockOf(rows, data.rowsIndex));
  }

  #blockOf(rows: RowBuffer, index: number): BlockSource {
    const bytes = encodeBlock(rows.toBatch(), this.#encoderVersion);
    const seriesIds = rows.series.map(({ id }) => id);
    return blockSource(index, seriesIds, openBlock(bytes), bytes);
  }

  #push(data: DeviceData, block: BlockSource): void {
    data.blocks.push(block);
    this.#blockBytes += block.bytes.length + BLOCK_OVERHEAD_BYTES;
  }
}
