import {
  asRingtideError,
  assert,
  type Disk,
  hasCode,
  type Pacer,
  RingtideError,
  type SharedFile,
} from "@ringtide/common";
import {
  type BlockPart,
  type BlockRequest,
  type ColumnBatch,
  type ColumnStatistics,
  DeviceIndex,
  type DeviceLocator,
  type FileReader,
  isPackEntry,
  Pack,
  PackRows,
  partBatch,
  type Range,
} from "@ringtide/tsfile";
import type { FileIdentity, TimeRange } from "../api.ts";
import { ALL_TIMES } from "../reads.ts";
import type { MemberColumns } from "../sources/column-lists.ts";
import { bytesOfLasts, lastsIn, type PackLasts } from "../sources/pack-lasts.ts";
import { memberIn, type PackHolder, PackMember } from "../sources/pack-member.ts";
import type { Source, SourcePlace, SourceRequest } from "../sources/source.ts";
import type { FileRecord } from "../store/records.ts";
import { nameOf } from "./directory.ts";
import { DirectoryCache } from "./directory-cache.ts";
import { type EntryPlace, entryPlaces } from "./entry-places.ts";
import {
  type BlockHolder,
  type FileBlocks,
  type FileSource,
  memberBlocks,
  OwnBlocks,
  statisticsBytes,
} from "./file-blocks.ts";
import type { CachePart, IndexCache } from "./index-cache.ts";
import { openReader } from "./open-reader.ts";

/** The directory of a group's data files, and what these files share. */
export interface FilePlace {
  readonly disk: Disk;
  readonly directory: string;
  readonly group: number;
  readonly indexCache: IndexCache;
  /** Called once for each file that is found damaged. */
  readonly onDamage: (file: DataFile, reason: RingtideError) => void;
}

const NO_SOURCES: readonly Source[] = [];
const NO_BLOCKS: FileBlocks = { sources: () => [], summaries: () => [] };

/** Approximate memory of a cached column, on top of its encoded and decoded bytes. */
const CACHED_COLUMN_BYTES = 800;
const CACHED_RANGE_BYTES = 300;
/** Approximate memory of an entry of cached statistics, without its key and its statistics. */
const CACHED_STATISTICS_BYTES = 200;
const ENTRY_PLACE_BYTES = 80;
/** From this share of the devices on, looking at all packs costs less than finding those of each device. */
const LISTED_SHARE = 1 / 4;

/**
 * Reads one data file of the manifest. A read that hits corruption fails, but other parts stay readable because each
 * has its own checksum. If the whole file is known to differ from the manifest, every read that may need it fails.
 */
export class DataFile implements SourcePlace {
  readonly record: FileRecord;
  readonly name: string;
  readonly path: string;
  readonly #place: FilePlace;
  /** The open reader. Undefined if the file could not be opened or is closed. */
  #reader: FileReader | undefined;
  readonly #directory: DirectoryCache | undefined;
  /** Each opened file gets a new cache partition, so it never sees entries of the copy that it replaced. */
  readonly #cache: CachePart<OwnBlocks>;
  readonly #holder: BlockHolder & PackHolder;
  /** Tables, decoded rows and last points of packs, by `Pack.start`. */
  readonly #packs: CachePart<Pack>;
  readonly #packRows: CachePart<PackRows>;
  readonly #packLasts: CachePart<PackLasts>;
  /** Cached single-column batches. Whatever a read has decoded stays decoded. */
  readonly #columns: CachePart<ColumnBatch>;
  /** Raw bytes that small scans have read, and the bodies of packs, by their offset. */
  readonly #ranges: CachePart<Uint8Array>;
  /** Cached with the indexes, so that the columns from which they are computed do not evict them. */
  readonly #statistics: CachePart<readonly ColumnStatistics[], string>;
  /** Has one entry, with the places of all index entries. */
  readonly #places: CachePart<readonly EntryPlace[]>;
  /** What scans have found out about devices whose rows overlap older ones. */
  readonly overlaps: CachePart<Uint32Array, string>;
  /** Where the members of packs have the series that scans have read, if that differs between them. */
  readonly memberColumns: CachePart<MemberColumns, string>;
  #isDamaged = false;
  /** Set when nothing of the file may be read. The error says why. */
  #refusal: RingtideError | undefined;
  #reads = 0;
  #isClosing = false;
  #whenIdle: (() => void) | undefined;

  private constructor(place: FilePlace, record: FileRecord, reader: FileReader | undefined) {
    this.#place = place;
    this.record = record;
    this.name = nameOf(place.group, record);
    this.path = `${place.directory}/${this.name}`;
    this.#reader = reader;
    this.#directory = reader && new DirectoryCache(reader, place.indexCache.part());
    this.#cache = place.indexCache.part();
    this.#columns = place.indexCache.columnPart();
    this.#ranges = place.indexCache.columnPart();
    this.#statistics = place.indexCache.part();
    this.#places = place.indexCache.part();
    this.overlaps = place.indexCache.part();
    this.memberColumns = place.indexCache.columnPart();
    this.#packs = place.indexCache.part();
    this.#packRows = place.indexCache.packPart();
    this.#packLasts = place.indexCache.part();
    this.#holder = {
      index: record.index,
      path: this.path,
      place: this,
      onGrowth: (blocks) => this.#keep(blocks),
      withRows: (pack, use) => this.withRows(pack, use),
      withCachedRows: (pack, use) => this.withCachedRows(pack, use),
    };
  }

  /** Throws DISK_CORRUPT like `openReader`. */
  static async open(place: FilePlace, record: FileRecord): Promise<DataFile> {
    const { disk, directory, group } = place;
    return new DataFile(place, record, await openReader(disk, `${directory}/${nameOf(group, record)}`, group, record));
  }

  /** Like `open`, but marks a missing or damaged file and refuses its reads. */
  static async openAnyway(place: FilePlace, record: FileRecord): Promise<DataFile> {
    try {
      return await DataFile.open(place, record);
    } catch (error) {
      if (!hasCode(error, "DISK_CORRUPT")) throw error;
      const file = new DataFile(place, record, undefined);
      file.refuse(error);
      return file;
    }
  }

  get identity(): FileIdentity {
    const { sizeBytes, digest } = this.record;
    return { name: this.name, sizeBytes, digest };
  }

  get isDamaged(): boolean {
    return this.#isDamaged;
  }

  /** Marks the file as damaged and rejects all further reads. For a file that does not match the manifest. */
  refuse(reason: RingtideError): void {
    this.#refusal ??= this.#damaged(reason);
  }

  /** Marks the file as damaged. Returns the error for the read that found it. */
  #damaged(reason: RingtideError): RingtideError {
    const error = new RingtideError("DISK_CORRUPT", reason.message, {
      details: { ...reason.details, file: this.name },
      cause: reason,
    });
    if (!this.#isDamaged) {
      this.#isDamaged = true;
      this.#place.onDamage(this, error);
    }
    return error;
  }

  /** Returns the blocks of a device that overlap the range. Blocks that share a series are in time order. */
  async sources(deviceId: number, range = ALL_TIMES): Promise<readonly Source[]> {
    return (await this.blocksOf(deviceId))?.sources(range) ?? NO_SOURCES;
  }

  /** Returns a device's index from the cache or the disk. Undefined if the file does not contain the device. */
  async blocksOf(deviceId: number): Promise<FileBlocks | undefined> {
    if (!this.#readable.has(deviceId)) return undefined;
    const own = this.#cache.get(deviceId);
    if (own !== undefined) return own;
    const range =
      this.#directory?.cachedRange(deviceId) ?? ((await this.locate([deviceId])).indexOf(deviceId) as Range);
    const known = this.cachedPack(range.start);
    const found = known ?? (await this.#readEntry(deviceId, range, (one) => this.#readable.readIndex(one)));
    if (known === undefined) this.#keep(found);
    return this.#blocksIn(found, deviceId);
  }

  /** Like `blocksOf`, but undefined if the index has to be read, and empty if the file does not contain the device. */
  cachedBlocksOf(deviceId: number): FileBlocks | undefined {
    if (!this.#readable.has(deviceId)) return NO_BLOCKS;
    const own = this.#cache.get(deviceId);
    if (own !== undefined) return own;
    const range = this.#directory?.cachedRange(deviceId);
    const pack = range && this.cachedPack(range.start);
    return pack && this.#blocksIn(pack, deviceId);
  }

  #keep(found: OwnBlocks | Pack): void {
    if (this.#isClosing) return;
    if (found instanceof Pack) this.#packs.put(found.start, found, found.sizeBytes);
    else this.#cache.put(found.deviceId, found, found.sizeBytes);
  }

  #readEntry(deviceId: number, range: Range, read: (range: Range) => Promise<Uint8Array>): Promise<OwnBlocks | Pack> {
    return this.#use(async () => {
      const bytes = await read(range);
      if (isPackEntry(bytes)) return Pack.read(bytes, this.path, range.start);
      return new OwnBlocks(this.#holder, deviceId, new DeviceIndex(bytes, deviceId, this.path, range));
    });
  }

  #blocksIn(found: OwnBlocks | Pack, deviceId: number): FileBlocks {
    return found instanceof Pack
      ? memberBlocks(new PackMember(this.#holder, found, this.memberIn(found, deviceId)))
      : found;
  }

  /** Like `sources`, for callers that iterate over the devices in file order. Only packs enter the index cache. */
  sourcesInOrder(): (deviceId: number) => Promise<readonly Source[]> {
    const read = this.#readable.indexesInOrder();
    let last: Pack | undefined;
    let locator: DeviceLocator | undefined;
    return async (deviceId) => {
      locator ??= await this.locate();
      const range = locator.indexOf(deviceId);
      if (range === undefined) return NO_SOURCES;
      const known = last?.start === range.start ? last : this.cachedPack(range.start);
      const found = known ?? (await this.#readEntry(deviceId, range, read));
      if (found instanceof Pack) {
        if (known === undefined) this.#keep(found);
        last = found;
      }
      return this.#blocksIn(found, deviceId).sources(ALL_TIMES);
    };
  }

  /** The pack whose index entry is at `start`, if it is in the cache. */
  cachedPack(start: number): Pack | undefined {
    return this.#packs.get(start);
  }

  /** Parses and caches the entry of a pack, which has passed its checksum. `start` is its position in the file. */
  packOf(entry: Uint8Array, start: number): Pack {
    try {
      const pack = Pack.read(entry, this.path, start);
      this.#keep(pack);
      return pack;
    } catch (error) {
      throw this.failureOf(error);
    }
  }

  /** The member that a device is in the pack that the directory has led to. `guess` is tried first. */
  memberIn(pack: Pack, deviceId: number, guess?: number): number {
    try {
      return memberIn(pack, deviceId, this.path, guess);
    } catch (error) {
      throw this.failureOf(error);
    }
  }

  /** Calls `use` with the rows of a pack. Its body, and the columns that `use` decodes, are cached. */
  async withRows<T>(pack: Pack, use: (rows: PackRows) => T): Promise<T> {
    const { path } = this.#readable;
    const known = this.#isDamaged ? undefined : this.#packRows.get(pack.start);
    return this.#useRows(known ?? new PackRows(pack, await this.#bodyOf(pack), path), known?.sizeBytes, use);
  }

  /** Like `withRows`, but returns undefined if the pack has to be read. */
  withCachedRows<T>(pack: Pack, use: (rows: PackRows) => T): T | undefined {
    const known = this.#isDamaged ? undefined : this.#packRows.get(pack.start);
    return known && this.#useRows(known, known.sizeBytes, use);
  }

  /** The last points of a pack's members that are in the cache, by column. They ignore deletions and TTLs. */
  cachedLasts(pack: Pack): PackLasts {
    return (this.#isDamaged ? undefined : this.#packLasts.get(pack.start)) ?? [];
  }

  /** Like `cachedLasts`, but has at least these columns. */
  async loadLasts(pack: Pack, columns: readonly number[]): Promise<PackLasts> {
    const lasts = this.cachedLasts(pack).slice();
    if (columns.every((column) => lasts[column] !== undefined)) return lasts;
    await this.withRows(pack, (rows) => {
      for (const column of columns) lasts[column] ??= lastsIn(rows, column);
    });
    if (!this.#isClosing) this.#packLasts.put(pack.start, lasts, bytesOfLasts(pack, lasts));
    return lasts;
  }

  /** `before` is the size with which the rows are cached, if they are. */
  #useRows<T>(rows: PackRows, before: number | undefined, use: (rows: PackRows) => T): T {
    const { pack } = rows;
    try {
      return use(rows);
    } catch (error) {
      throw this.failureOf(error);
    } finally {
      if (rows.sizeBytes !== before && !this.#isClosing)
        this.#packRows.put(pack.start, rows, rows.sizeBytes + pack.sizeBytes);
    }
  }

  /** A body is a tenth of its decoded rows, so it stays cached for longer. */
  async #bodyOf(pack: Pack): Promise<Uint8Array> {
    const known = this.#isDamaged ? undefined : this.#ranges.get(pack.bodyOffset);
    if (known !== undefined && known.length >= pack.header.bodyBytes) return known;
    const { body } = await this.#use((reader) => reader.readPack(pack));
    if (!this.#isClosing) this.#ranges.put(pack.bodyOffset, body, body.length + CACHED_RANGE_BYTES);
    return body;
  }

  /** False only if the file certainly has no data for the device. True if the file's directory cannot be read. */
  mayHave(deviceId: number): boolean {
    return this.#refusal !== undefined || this.#readable.has(deviceId);
  }

  /**
   * Returns what finds these devices in the file, or all devices. It takes 20 bytes for each device of the directory's
   * pages that it needs.
   */
  locate(deviceIds?: Iterable<number>): Promise<DeviceLocator> {
    return this.#use(() => (this.#directory as DirectoryCache).locate(deviceIds));
  }

  /** The index entries of these devices, in the order of the file. For many devices, it returns those of all. */
  async entriesOf(deviceIds: Uint32Array, pacer: Pacer): Promise<readonly EntryPlace[]> {
    if (deviceIds.length < LISTED_SHARE * this.#readable.directory.devices.size)
      return entryPlaces(await this.locate(deviceIds), deviceIds, pacer);
    const known = this.#places.get(0);
    if (known !== undefined) return known;
    const all = await entryPlaces(await this.locate(), this.deviceIds(), pacer);
    if (!this.#isClosing) this.#places.put(0, all, ENTRY_PLACE_BYTES * all.length);
    return all;
  }

  /** In ascending order. */
  deviceIds(): Uint32Array {
    return this.#readable.directory.devices.ids();
  }

  /** The slots of evenly chosen devices; of all, if there are few. */
  get slotSample(): Uint32Array {
    return this.#readable.directory.slotSample;
  }

  /** Marks the file for repair. Its intact parts stay readable. */
  reportDamage(reason: RingtideError): void {
    this.#damaged(reason);
  }

  cachedStatistics(key: string): readonly ColumnStatistics[] | undefined {
    return this.#statistics.get(key);
  }

  cacheStatistics(key: string, statistics: readonly ColumnStatistics[]): void {
    const sizeBytes = statistics.reduce((sum, one) => sum + statisticsBytes(one), CACHED_STATISTICS_BYTES + key.length);
    if (!this.#isClosing) this.#statistics.put(key, statistics, sizeBytes);
  }

  /**
   * Caches single-column reads, because queries over recent data read the same blocks repeatedly. Also caches reads of
   * the times alone, which all series of a block share.
   */
  async loadMany(requests: readonly SourceRequest[]): Promise<(() => ColumnBatch)[]> {
    const keys = requests.map(cacheKeyOf);
    const known = keys.map((key) => (key === undefined ? undefined : this.#columns.get(key)));
    const missing = requests.filter((_, i) => known[i] === undefined);
    const taken =
      missing.length === 0
        ? []
        : await this.#read(missing.map(({ source, columns }) => ({ ref: (source as FileSource).ref(), columns })));
    const results: (() => ColumnBatch)[] = [];
    let next = 0;
    for (const [i, batch] of known.entries()) {
      const take = batch === undefined ? taken[next++] : undefined;
      if (batch !== undefined) results.push(() => batch);
      else if (take !== undefined) results.push(() => this.#batchOf(take, keys[i]));
      else break; // the read-ahead failed
    }
    return results;
  }

  #batchOf(take: () => BlockPart, key: number | undefined): ColumnBatch {
    const failed = (error: unknown) => this.failureOf(error);
    try {
      const part = take();
      if (key === undefined) return partBatch(part, failed);
      const batch = partBatch(part.copy(), failed);
      this.#columns.put(key, batch, part.encodedBytes + part.decodedBytes + CACHED_COLUMN_BYTES);
      return batch;
    } catch (error) {
      throw failed(error);
    }
  }

  /** Returns the error for a failed read, and marks the file if that is damage. Malformed bytes count as damage too. */
  failureOf(error: unknown): RingtideError {
    const known = asRingtideError(error);
    return known !== this.#refusal && hasCode(known, "DISK_CORRUPT", "BLOCK_MALFORMED") ? this.#damaged(known) : known;
  }

  /** No point in the file is earlier. */
  get minTime(): bigint {
    return this.#readable.content.minTime;
  }

  /** No point in the file is later. */
  get maxTime(): bigint {
    return this.#readable.content.maxTime;
  }

  /** False only if the file certainly has no point in the range. A file that could not be opened has unknown times. */
  mayHaveTimes({ from, to }: TimeRange): boolean {
    return this.#refusal !== undefined || (this.minTime <= to && this.maxTime >= from);
  }

  /** The average over the file's devices. */
  get pointsPerDevice(): number {
    const { content, directory } = this.#readable;
    return content.points / Math.max(1, directory.devices.size);
  }

  /** Reads raw bytes. The caller must verify their checksums, and pass any error to `failureOf`. */
  readInto(offset: number, into: Uint8Array): Promise<void> {
    return this.#use((reader) => reader.readInto(offset, into));
  }

  /** See `FileReader.indexesInOrder`. It bypasses the cache. */
  indexesInOrder(): (range: Range) => Promise<Uint8Array> {
    const read = this.#readable.indexesInOrder();
    return (range) => this.#use(() => read(range));
  }

  /** Like `readInto`, but through the cache. */
  async readCached(offset: number, into: Uint8Array): Promise<void> {
    const known = this.#isDamaged ? undefined : this.#ranges.get(offset);
    if (known !== undefined && known.length >= into.length) return into.set(known.subarray(0, into.length));
    await this.readInto(offset, into);
    this.#ranges.put(offset, into.slice(), into.length + CACHED_RANGE_BYTES);
  }

  /** Keeps the file open for a task until `ended` resolves. The caller must pass the task's damage to `failureOf`. */
  lend(ended: Promise<void>): SharedFile {
    const { shared } = this.#readable;
    void this.#use(() => ended);
    return shared;
  }

  get #readable(): FileReader {
    if (this.#refusal !== undefined) throw this.#refusal;
    if (this.#isClosing) throw new RingtideError("SHUTTING_DOWN", `${this.path} was closed during a read`);
    assert(this.#reader !== undefined, "a file that is not open refuses reads");
    return this.#reader;
  }

  async #read(requests: readonly BlockRequest[]): Promise<(() => BlockPart)[]> {
    return this.#use(async (reader) => {
      try {
        return await reader.readMany(requests);
      } catch (error) {
        // The damage may be in a block that was only read ahead, which must not fail this read. Retry with the first
        // request alone.
        if (requests.length > 1) return await reader.readMany(requests.slice(0, 1));
        throw error;
      }
    });
  }

  /** Runs one read of the file. `close` waits for it. */
  async #use<T>(read: (reader: FileReader) => Promise<T>): Promise<T> {
    const reader = this.#readable;
    this.#reads++;
    try {
      return await read(reader);
    } catch (error) {
      throw this.failureOf(error);
    } finally {
      this.#reads--;
      if (this.#reads === 0) this.#whenIdle?.();
    }
  }

  /** Closes the file after the reads in progress, and rejects later ones. */
  async close(): Promise<void> {
    assert(!this.#isClosing, "a file is closed once");
    this.#isClosing = true;
    if (this.#reads > 0)
      await new Promise<void>((resolve) => {
        this.#whenIdle = resolve;
      });
    await this.#reader?.close();
    this.#reader = undefined;
    this.#directory?.clear();
    this.#cache.clear();
    this.#columns.clear();
    this.#ranges.clear();
    this.#statistics.clear();
    this.#places.clear();
    this.overlaps.clear();
    this.memberColumns.clear();
    this.#packs.clear();
    this.#packRows.clear();
    this.#packLasts.clear();
  }

  /** Closes the file after another copy has replaced it. Reads that still use it fail and can be retried. */
  async retire(): Promise<void> {
    this.#isDamaged = true;
    this.#refusal ??= new RingtideError("DISK_CORRUPT", `${this.path} was replaced during the read; retry the read`, {
      details: { file: this.name, path: this.path },
    });
    await this.close();
  }
}

/** The key of a request in the column cache. Undefined if it has several columns. */
function cacheKeyOf({ source, columns }: SourceRequest): number | undefined {
  if (columns.length > 1) return undefined;
  const key = (source as FileSource).keyOf(columns[0] ?? 0);
  return columns.length === 0 ? -key : key;
}
