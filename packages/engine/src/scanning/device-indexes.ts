import { crc32c } from "@ringtide/common";
import { BlockCursor, corrupt, type Range } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { DevicesRequest } from "../scans.ts";
import { RangeReads } from "./range-reads.ts";

/** Holds the file indexes of some devices as bytes, and opens a cursor on each. */
export class DeviceIndexes {
  readonly #cursor = new BlockCursor();
  readonly #reads: RangeReads;
  readonly #files: DataFile[] = [];
  /** The checksum of each index. Undefined once it has been verified. */
  readonly #crcs: (number | undefined)[] = [];
  readonly #starts: number[] = [];
  readonly #lengths: number[] = [];

  constructor(request: DevicesRequest) {
    this.#reads = new RangeReads(request);
  }

  get count(): number {
    return this.#files.length;
  }

  get sizeBytes(): number {
    return this.#reads.wantedBytes;
  }

  /** Adds one device's index in one file. Indexes are numbered from 0. */
  add(file: DataFile, { start, length, crc }: Range): void {
    this.#reads.add(file, start, length);
    this.#files.push(file);
    this.#crcs.push(crc);
    this.#starts.push(start);
    this.#lengths.push(length);
  }

  async load(): Promise<void> {
    await this.#reads.load();
    this.#cursor.useIndex(this.#reads.bytes);
  }

  useBodies(bytes: Uint8Array): void {
    this.#cursor.useBodies(bytes);
  }

  fileOf(index: number): DataFile {
    return this.#files[index] as DataFile;
  }

  /** Returns the shared cursor, positioned before the first block of an index. */
  open(index: number): BlockCursor {
    const at = this.#reads.positionOf(index);
    const length = this.#lengths[index] as number;
    const { path } = this.fileOf(index);
    const crc = this.#crcs[index];
    if (crc !== undefined && crc32c(this.#reads.bytes.subarray(at, at + length)) !== crc)
      throw corrupt(path, this.#starts[index] as number, `checksum mismatch in ${length} bytes`);
    this.#crcs[index] = undefined;
    this.#cursor.open(at, length, path);
    return this.#cursor;
  }

  clear(): void {
    this.#reads.clear();
    this.#files.length = this.#crcs.length = this.#starts.length = this.#lengths.length = 0;
  }
}
