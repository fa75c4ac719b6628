import { crc32c } from "@ringtide/common";
import { BlockCursor, corrupt, isPackEntry, type Pack, type Range } from "@ringtide/tsfile";
import type { DevicesRequest } from "../scans.ts";
import { RangeReads, type ReadBuffer } from "./range-reads.ts";
import type { ScannedFile } from "./scanned-file.ts";

/** A part of a file's index: the blocks of one device, or a pack, which its members share. */
export interface IndexEntry {
  readonly range: Range;
  /** The number of the range in `RangeReads`, or -1 for a pack that was cached. */
  readonly read: number;
  pack: Pack | undefined;
}

/** Holds some entries of a file's index. Each is either bytes, on which it opens a cursor, or a pack. */
export class DeviceIndexes {
  readonly #file: ScannedFile;
  readonly #cursor = new BlockCursor();
  readonly #reads: RangeReads;
  readonly #unread: IndexEntry[] = [];
  #packBytes = 0;

  constructor(file: ScannedFile, request: DevicesRequest, buffer: ReadBuffer) {
    this.#file = file;
    this.#reads = new RangeReads(file, request, buffer);
  }

  get isLoaded(): boolean {
    return this.#unread.length === 0;
  }

  get sizeBytes(): number {
    return this.#reads.wantedBytes + this.#packBytes;
  }

  /** Returns the entry at a range of the index. `load` reads it. */
  add(range: Range): IndexEntry {
    const pack = this.#file.isDamaged ? undefined : this.#file.cachedPack(range.start);
    const entry = { range, read: pack === undefined ? this.#reads.add(range.start, range.length) : -1, pack };
    if (pack === undefined) this.#unread.push(entry);
    else this.#packBytes += range.length;
    return entry;
  }

  /** Reads and verifies the indexes. */
  async load(): Promise<void> {
    const file = this.#file;
    await this.#reads.load();
    const { bytes } = this.#reads;
    this.#cursor.useIndex(bytes);
    for (const entry of this.#unread) {
      const { range } = entry;
      const at = this.#reads.positionOf(entry.read);
      const own = bytes.subarray(at, at + range.length);
      if (crc32c(own) !== range.crc)
        throw file.failureOf(corrupt(file.path, range.start, `checksum mismatch in ${range.length} bytes`));
      if (isPackEntry(own)) entry.pack = file.packOf(own, range.start);
    }
  }

  useBodies(bytes: Uint8Array): void {
    this.#cursor.useBodies(bytes);
  }

  /** Returns the shared cursor, positioned before the first block of an entry that is not a pack. */
  cursorAt({ range, read }: IndexEntry): BlockCursor {
    this.#cursor.open(this.#reads.positionOf(read), range.length, this.#file.path);
    return this.#cursor;
  }

  clear(): void {
    this.#reads.clear();
    this.#unread.length = 0;
    this.#packBytes = 0;
  }
}
