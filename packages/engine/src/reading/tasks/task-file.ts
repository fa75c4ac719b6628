import { asRingtideError, type Pacer, RingtideError, type SharedFile } from "@ringtide/common";
import {
  type ColumnBatch,
  DeviceIndex,
  isPackEntry,
  Pack,
  PackRows,
  partBatch,
  type Range,
  readAt,
  readBlockParts,
  readIndex,
  readInto,
} from "@ringtide/tsfile";
import { type EntryPlace, entryPlaces } from "../../files/entry-places.ts";
import { type FileBlocks, type FileSource, memberBlocks, OwnBlocks } from "../../files/file-blocks.ts";
import type { TimeRange } from "../../reads.ts";
import type { ScannedFile } from "../../scanning/scanned-file.ts";
import type { TaskData } from "../../scans.ts";
import { memberIn, PackMember } from "../../sources/pack-member.ts";
import type { SourcePlace, SourceRequest } from "../../sources/source.ts";

/** A scan goes through a file once, with a pack open for each kind of device. */
const KEPT_PACKS = 16;

/** A data file in a worker thread. It has no directory and no cache: the event loop has found the places to read. */
export class TaskFile implements ScannedFile, SourcePlace {
  readonly record: { readonly index: number };
  readonly name: string;
  readonly path: string;
  readonly minTime: bigint;
  readonly maxTime: bigint;
  readonly isDamaged = false;
  /** The place of each device's index. */
  readonly ranges = new Map<number, Range>();
  readonly #file: SharedFile;
  readonly #packs = new Map<number, Pack>();

  constructor({ index, name, path, minTime, maxTime }: TaskData["files"][number], file: SharedFile) {
    this.record = { index };
    this.name = name;
    this.path = path;
    this.minTime = minTime;
    this.maxTime = maxTime;
    this.#file = file;
  }

  /** Damage names the file's path, by which the event loop marks it. */
  readonly failureOf = (error: unknown): RingtideError => {
    const known = asRingtideError(error);
    if (known.code !== "DISK_CORRUPT" && known.code !== "BLOCK_MALFORMED") return known;
    return new RingtideError("DISK_CORRUPT", known.message, { details: { ...known.details, path: this.path } });
  };

  mayHaveTimes({ from, to }: TimeRange): boolean {
    return this.minTime <= to && this.maxTime >= from;
  }

  entriesOf(deviceIds: Uint32Array, pacer: Pacer): Promise<readonly EntryPlace[]> {
    return entryPlaces({ indexOf: (deviceId) => this.ranges.get(deviceId) }, deviceIds, pacer);
  }

  readInto(offset: number, into: Uint8Array): Promise<void> {
    return readInto(this.#file, this.path, offset, into);
  }

  readCached(offset: number, into: Uint8Array): Promise<void> {
    return this.readInto(offset, into);
  }

  cachedPack(start: number): Pack | undefined {
    return this.#packs.get(start);
  }

  packOf(entry: Uint8Array, start: number): Pack {
    const pack = Pack.read(entry, this.path, start);
    this.#packs.set(start, pack);
    if (this.#packs.size > KEPT_PACKS) this.#packs.delete(this.#packs.keys().next().value as number);
    return pack;
  }

  withCachedRows(): undefined {
    return undefined;
  }

  async withRows<T>(pack: Pack, use: (rows: PackRows) => T): Promise<T> {
    const body = await readAt(this.#file, this.path, pack.bodyOffset, pack.header.bodyBytes);
    try {
      return use(new PackRows(pack, body, this.path));
    } catch (error) {
      throw this.failureOf(error);
    }
  }

  /** Reads the index of a device that is too large for a scan by file. */
  async blocksOf(deviceId: number): Promise<FileBlocks | undefined> {
    const { path, record } = this;
    const range = this.ranges.get(deviceId);
    if (range === undefined) return undefined;
    let pack = this.cachedPack(range.start);
    if (pack === undefined) {
      const bytes = await readIndex(this.#file, path, range);
      if (!isPackEntry(bytes)) return this.ownBlocks(deviceId, bytes, range.start);
      pack = this.packOf(bytes, range.start);
    }
    const holder = { index: record.index, path, place: this, withRows: this.withRows.bind(this) };
    return memberBlocks(new PackMember(holder, pack, memberIn(pack, deviceId, path)));
  }

  /** `bytes` are index entries that have passed their checksum. */
  ownBlocks(deviceId: number, bytes: Uint8Array, start = 0): FileBlocks {
    const index = new DeviceIndex(bytes, deviceId, this.path, { start, length: bytes.length, crc: 0 });
    return new OwnBlocks({ index: this.record.index, place: this, onGrowth: () => undefined }, deviceId, index);
  }

  async loadMany(requests: readonly SourceRequest[]): Promise<(() => ColumnBatch)[]> {
    const blocks = requests.map(({ source, columns }) => ({ ref: (source as FileSource).ref(), columns }));
    const parts = await readBlockParts(this.#file, this.path, blocks);
    return parts.map((take) => () => partBatch(take(), this.failureOf));
  }

  cachedStatistics(): undefined {
    return undefined;
  }

  cacheStatistics(): void {
    // A task reads each block once.
  }
}
