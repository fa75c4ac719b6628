import { crc32c } from "@ringtide/common";
import { BlockCursor, corrupt, isPackEntry, type Pack, type Range } from "@ringtide/tsfile";
import type { DevicesRequest } from "../scans.ts";
import { RangeReads } from "./range-reads.ts";
import type { ScannedFile } from "./scanned-file.ts";

/** A part of a file's index: the blocks of one device, or a pack, which its members share. */
export interface IndexEntry {
  readonly file: ScannedFile;
  readonly range: Range;
  /** The number of the range in `RangeReads`, or -1 for a pack that was cached. */
  readonly read: number;
  pack: Pack | undefined;
  /** The member that was looked up last. Devices come in the order of the members. */
  member: number;
}

/** Holds the file indexes of some devices. Each is either bytes, on which it opens a cursor, or a pack. */
export class DeviceIndexes {
  readonly #cursor = new BlockCursor();
  readonly #reads: RangeReads;
  readonly #entries: IndexEntry[] = [];
  /** The distinct entries of each file, by their position in it. */
  readonly #byStart = new Map<ScannedFile, Map<number, IndexEntry>>();
  readonly #unread: IndexEntry[] = [];
  #packBytes = 0;

  constructor(request: DevicesRequest) {
    this.#reads = new RangeReads(request);
  }

  get count(): number {
    return this.#entries.length;
  }

  get isLoaded(): boolean {
    return this.#unread.length === 0;
  }

  get sizeBytes(): number {
    return this.#reads.wantedBytes + this.#packBytes;
  }

  /** True if the range is known to be the entry of a pack. Its size then says nothing about the device. */
  isShared(file: ScannedFile, { start }: Range): boolean {
    return this.#byStart.get(file)?.has(start) === true || file.cachedPack(start) !== undefined;
  }

  /** Adds one device's index in one file. Indexes are numbered from 0. */
  add(file: ScannedFile, range: Range): void {
    this.#entries.push(this.entryOf(file, range));
  }

  /** Returns the entry at a range of a file's index. `load` reads it. */
  entryOf(file: ScannedFile, range: Range): IndexEntry {
    let known = this.#byStart.get(file);
    if (known === undefined) {
      known = new Map();
      this.#byStart.set(file, known);
    }
    let entry = known.get(range.start);
    if (entry === undefined) {
      const pack = file.isDamaged ? undefined : file.cachedPack(range.start);
      const read = pack === undefined ? this.#reads.add(file, range.start, range.length) : -1;
      entry = { file, range, read, pack, member: -1 };
      known.set(range.start, entry);
      if (pack === undefined) this.#unread.push(entry);
      else this.#packBytes += range.length;
    }
    return entry;
  }

  /** Reads and verifies the indexes. */
  async load(): Promise<void> {
    if (this.#unread.length === 0) return;
    await this.#reads.load();
    const { bytes } = this.#reads;
    this.#cursor.useIndex(bytes);
    for (const entry of this.#unread) {
      const { file, range } = entry;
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

  fileOf(index: number): ScannedFile {
    return (this.#entries[index] as IndexEntry).file;
  }

  /** Undefined if the device has blocks of its own. */
  packOf(index: number): Pack | undefined {
    return (this.#entries[index] as IndexEntry).pack;
  }

  /** The member that a device is in the pack of its index. */
  memberOf(index: number, deviceId: number): number {
    const entry = this.#entries[index] as IndexEntry;
    entry.member = entry.file.memberIn(entry.pack as Pack, deviceId, entry.member + 1);
    return entry.member;
  }

  /** Returns the shared cursor, positioned before the first block of an index that is not a pack. */
  open(index: number): BlockCursor {
    return this.cursorAt(this.#entries[index] as IndexEntry);
  }

  /** Returns the shared cursor, positioned before the first block of an entry that is not a pack. */
  cursorAt({ file, range, read }: IndexEntry): BlockCursor {
    this.#cursor.open(this.#reads.positionOf(read), range.length, file.path);
    return this.#cursor;
  }

  clear(): void {
    this.#reads.clear();
    this.#byStart.clear();
    this.#entries.length = this.#unread.length = this.#packBytes = 0;
  }
}
