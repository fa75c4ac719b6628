import { assert, ByteWriter, crc32c, type Disk, type DiskFile } from "@ringtide/common";
import { abridgedHeader, isLongHeader } from "../block/abridged-headers.ts";
import { BlockHeader } from "../block/header.ts";
import type { DataType } from "../types.ts";
import { createDigest, type Digest } from "./digest.ts";
import { type PlacedHeader, readBlock } from "./file-reader.ts";
import {
  type DevicePlace,
  type DirectoryEntry,
  type FileContent,
  type FileMeta,
  writeDirectory,
  writeHeader,
  writeTrailer,
} from "./format.ts";
import type { EncodedPack } from "./pack-builder.ts";

const PIECE_BYTES = 512 * 1024;
/** Long headers are kept whole up to this total. Further ones are abridged, and restored from the file at its end. */
const MAX_LONG_HEADER_BYTES = 2 * 1024 * 1024;

export interface FinishedFile extends FileContent {
  readonly name: string;
  readonly sizeBytes: number;
  /** Files with the same content have the same digest. */
  readonly digest: string;
}

/**
 * Writes one immutable data file. It is named `<name>.tmp` until `finish`, so a crash leaves either the complete file
 * or none. Calls must not overlap. Call `abort` after an error, or to cancel.
 */
export class FileWriter {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #name: string;
  readonly #file: DiskFile;
  readonly #digest: Digest;
  readonly #pause: (bytes: number) => Promise<void>;
  readonly #piece = new Uint8Array(PIECE_BYTES);
  /** The index is kept in parts, so that it is never copied or checksummed in one long step. */
  readonly #indexParts: (Uint8Array | PlacedHeader)[] = [];
  /** Their size in the file. */
  #indexPartsBytes = 0;
  #longHeaderBytes = 0;
  /** The last part of the index. */
  #index = new ByteWriter(64 * 1024);
  /** Where the entries of the current device or pack begin in the index, and the CRC of what `#indexParts` has of them. */
  #entriesStart = 0;
  #entriesCrc = 0;
  #pieceLength = 0;
  /** The number of bytes written to the disk. The current piece comes after them. */
  #written = 0;
  readonly #entries: DirectoryEntry[] = [];
  /** The device that was added last. It has no entry in the directory yet. */
  #device: DevicePlace | undefined;
  /** The last device with blocks of its own. */
  #before: DevicePlace | undefined;
  #points = 0;
  #minTime: bigint | undefined;
  #maxTime: bigint | undefined;
  #isClosed = false;

  private constructor(
    disk: Disk,
    directory: string,
    name: string,
    file: DiskFile,
    digest: Digest,
    pause: (bytes: number) => Promise<void>,
  ) {
    this.#disk = disk;
    this.#directory = directory;
    this.#name = name;
    this.#file = file;
    this.#digest = digest;
    this.#pause = pause;
  }

  /**
   * Starts writing `directory/name`, after removing the leftovers of an earlier attempt. `pause` is called after each
   * write and can limit the rate.
   */
  static async create(
    disk: Disk,
    directory: string,
    name: string,
    meta: FileMeta,
    pause: (bytes: number) => Promise<void> = () => Promise.resolve(),
  ): Promise<FileWriter> {
    const digest = await createDigest();
    const temporary = `${directory}/${name}.tmp`;
    await disk.unlink(temporary);
    const file = await disk.open(temporary, "create");
    const writer = new FileWriter(disk, directory, name, file, digest, pause);
    await writer.#write(writeHeader(meta));
    return writer;
  }

  /**
   * Adds blocks of one device in time order. Column i of each block is the series `seriesIds[i]` of type `types[i]`.
   * Devices must be added in order of slot, then id. A device may be added several times in a row, with different
   * series.
   */
  async addDevice(
    slot: number,
    deviceId: number,
    seriesIds: readonly number[],
    types: readonly DataType[],
    blocks: readonly Uint8Array[],
  ): Promise<void> {
    const before = this.#before;
    const isAgain = this.#device?.id === deviceId && this.#device.slot === slot;
    const isNext = before === undefined || slot > before.slot || (slot === before.slot && deviceId > before.id);
    assert(isAgain || isNext, "devices must be ordered by slot and id");
    assert(blocks.length > 0, "a device must have blocks");
    if (isNext) {
      this.#endDevice();
      this.#device = { id: deviceId, slot };
      this.#before = this.#device;
    }
    this.#index.u53(this.#position).u32(blocks.length).u32(seriesIds.length);
    for (const id of seriesIds) this.#index.u32(id);
    let last: BlockHeader | undefined;
    // The blocks are written one by one: a device may have thousands, and each write lets other work run.
    for (const block of blocks) {
      const header = new BlockHeader(block, true);
      checkTypes(header, types);
      if (last !== undefined) assert(startOf(header) > endOf(last), "a device's blocks must be in time order");
      this.#addHeader(header, block);
      for (let c = 0; c < header.columnCount; c++) this.#points += header.count(c);
      this.#include(startOf(header), endOf(header));
      await this.#write(block.subarray(header.sizeBytes));
      last = header;
    }
  }

  /** Adds a pack between two devices. Its members must have nothing else in the file. */
  async addPack({ members, base, table, values, firstTime, lastTime }: EncodedPack): Promise<void> {
    this.#endDevice();
    const header = new BlockHeader(values, true);
    this.#index.u53(this.#position).u32(0).i64(base).bytes(table);
    this.#addHeader(header, values);
    this.#endEntries(members);
    for (let c = 1; c < header.columnCount; c++) this.#points += header.count(c);
    this.#include(base + BigInt(firstTime), base + BigInt(lastTime));
    await this.#write(values.subarray(header.sizeBytes));
  }

  /** The block's body must be written next. */
  #addHeader(header: BlockHeader, block: Uint8Array): void {
    const bytes = block.subarray(0, header.sizeBytes);
    const isLong = isLongHeader(bytes.length, header.columnCount);
    if (isLong) this.#longHeaderBytes += bytes.length;
    if (!isLong || this.#longHeaderBytes <= MAX_LONG_HEADER_BYTES) {
      this.#index.raw(bytes);
      return;
    }
    this.#entriesCrc = crc32c(bytes, this.#crcOfEntries());
    this.#endIndexPart();
    const headerBytes = abridgedHeader(bytes);
    this.#indexParts.push({ header: new BlockHeader(headerBytes, false), headerBytes, bodyOffset: this.#position });
    this.#indexPartsBytes += bytes.length;
  }

  /** The CRC of the entries of the current device or pack, up to the end of the index. */
  #crcOfEntries(): number {
    const from = Math.max(0, this.#entriesStart - this.#indexPartsBytes);
    return crc32c(this.#index.view().subarray(from), this.#entriesCrc);
  }

  #endIndexPart(nextCapacityBytes?: number): void {
    this.#indexParts.push(this.#index.finish());
    this.#indexPartsBytes += this.#index.length;
    this.#index = new ByteWriter(nextCapacityBytes);
  }

  #include(start: bigint, end: bigint): void {
    if (this.#minTime === undefined || start < this.#minTime) this.#minTime = start;
    if (this.#maxTime === undefined || end > this.#maxTime) this.#maxTime = end;
  }

  get #position(): number {
    return this.#written + this.#pieceLength;
  }

  async #write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      const part = bytes.subarray(at, at + PIECE_BYTES - this.#pieceLength);
      this.#piece.set(part, this.#pieceLength);
      this.#pieceLength += part.length;
      at += part.length;
      if (this.#pieceLength === PIECE_BYTES) await this.#writePiece();
    }
  }

  async #writePiece(): Promise<void> {
    const piece = this.#piece.subarray(0, this.#pieceLength);
    this.#digest.update(piece);
    await this.#file.write([piece], this.#written);
    this.#written += piece.length;
    this.#pieceLength = 0;
    await this.#pause(piece.length);
  }

  #endDevice(): void {
    if (this.#device === undefined) return;
    this.#endEntries([this.#device]);
    this.#device = undefined;
  }

  /** Lists the devices in the directory, with the index from `#entriesStart` to its end. */
  #endEntries(devices: readonly DevicePlace[]): void {
    const start = this.#entriesStart;
    const end = this.#indexPartsBytes + this.#index.length;
    const crc = this.#crcOfEntries();
    for (const { id, slot } of devices) this.#entries.push({ id, slot, start, length: end - start, crc });
    this.#entriesStart = end;
    this.#entriesCrc = 0;
    if (this.#index.length >= PIECE_BYTES) this.#endIndexPart(2 * PIECE_BYTES);
  }

  /** Throws DISK_CORRUPT if the disk does not return the body as it was written. */
  async #restoreHeader(placed: PlacedHeader): Promise<Uint8Array> {
    const { header, bodyOffset } = placed;
    if (bodyOffset + header.bodyBytes > this.#written) await this.#writePiece();
    const block = await readBlock(this.#file, `${this.#directory}/${this.#name}.tmp`, placed);
    return block.subarray(0, header.sizeBytes + header.omittedBytes);
  }

  /** Writes index, directory and trailer and makes the file durable. Then renames it to its final name, durably. */
  async finish(): Promise<FinishedFile> {
    this.#endDevice();
    const directory = writeDirectory(this.#position, this.#entries);
    const content = { points: this.#points, minTime: this.#minTime ?? 0n, maxTime: this.#maxTime ?? -1n };
    for (const part of [...this.#indexParts, this.#index.view()])
      await this.#write("header" in part ? await this.#restoreHeader(part) : part);
    const start = this.#position;
    await this.#write(directory);
    await this.#write(writeTrailer({ start, length: directory.length, crc: crc32c(directory) }, content));
    await this.#writePiece();
    await this.#file.datasync();
    this.#isClosed = true;
    await this.#file.close();
    const path = `${this.#directory}/${this.#name}`;
    await this.#disk.rename(`${path}.tmp`, path);
    await this.#disk.syncDir(this.#directory);
    return { name: this.#name, sizeBytes: this.#written, digest: this.#digest.hex(), ...content };
  }

  /** Removes the unfinished file. */
  async abort(): Promise<void> {
    if (!this.#isClosed) await this.#file.close();
    this.#isClosed = true;
    await this.#disk.unlink(`${this.#directory}/${this.#name}.tmp`);
  }
}

function checkTypes(header: BlockHeader, types: readonly DataType[]): void {
  assert(header.hasTimes && header.rows > 0, "blocks of a file must have rows with times");
  assert(header.columnCount === types.length, "each column must have a series");
  types.forEach((type, c) => {
    assert(header.type(c) === type, "a column must have the type of its series");
  });
}

function startOf(header: BlockHeader): bigint {
  return header.base + BigInt(header.firstTime);
}

function endOf(header: BlockHeader): bigint {
  return header.base + BigInt(header.lastTime);
}
