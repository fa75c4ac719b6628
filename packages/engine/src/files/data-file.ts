import { asRingtideError, assert, type Disk, hasCode, RingtideError } from "@ringtide/common";
import {
  type BlockPart,
  type BlockRef,
  type BlockRequest,
  type ColumnBatch,
  type ColumnStatistics,
  type DevicePlace,
  FileReader,
  joinStatistics,
  partBatch,
  type Range,
} from "@ringtide/tsfile";
import type { FileIdentity, TimeRange } from "../api.ts";
import {
  areSameSeries,
  columnOfSeries,
  describeBlock,
  type Source,
  type SourcePlace,
  type SourceRequest,
} from "../sources/source.ts";
import type { FileRecord } from "../store/records.ts";
import { nameOf } from "./directory.ts";
import type { CachePart, IndexCache } from "./index-cache.ts";

/** Approximate memory of the joined statistics of a column. */
const SUMMARY_COLUMN_BYTES = 400;

/**
 * Caches the summaries of a device's blocks in one file. The key is the index cache's list, so both are evicted
 * together.
 */
const SUMMARIES = new WeakMap<readonly Source[], readonly Source[]>();

/**
 * Combines a device's blocks in one file into one source per era. Such a summary has only statistics and cannot load
 * rows. It lets an aggregate over all time cost one step per file instead of one per block.
 */
export function summariesOf(blocks: readonly Source[]): readonly Source[] {
  const known = SUMMARIES.get(blocks);
  if (known !== undefined) return known;
  const summaries = Array.from(Map.groupBy(blocks, ({ base }) => base).values(), summaryOf);
  SUMMARIES.set(blocks, summaries);
  return summaries;
}

/** Estimates the memory of these blocks' summaries. */
function summaryBytes(blocks: readonly Source[]): number {
  return blocks.length < 2 ? 0 : seriesOf(blocks).length * SUMMARY_COLUMN_BYTES;
}

/** Returns the series of all blocks. Usually all blocks have the same series. */
function seriesOf(blocks: readonly Source[]): number[] {
  const ids = new Set<number>();
  let before: readonly number[] = [];
  for (const { seriesIds } of blocks) {
    if (areSameSeries(seriesIds, before)) continue;
    for (const id of seriesIds) ids.add(id);
    before = seriesIds;
  }
  return Array.from(ids);
}

function summaryOf(blocks: readonly Source[]): Source {
  const [block] = blocks;
  if (block === undefined || blocks.length === 1) return block as Source;
  const seriesIds = seriesOf(blocks);
  const joined = new Map<number, ColumnStatistics | undefined>();
  return {
    index: block.index,
    seriesIds,
    rows: blocks.reduce((rows, one) => rows + one.rows, 0),
    base: block.base,
    first: blocks.reduce((first, one) => Math.min(first, one.first), block.first),
    last: blocks.reduce((last, one) => Math.max(last, one.last), block.last),
    statistics: (column) => {
      if (!joined.has(column)) joined.set(column, join(blocks, seriesIds[column] as number, column));
      return joined.get(column);
    },
    decodedBytes: () => 0,
    load: () => Promise.reject(new Error("a summary has no rows")),
  };
}

/** Combines the statistics of one series. Undefined if a block has none or the blocks are not in time order. */
function join(blocks: readonly Source[], seriesId: number, guess: number): ColumnStatistics | undefined {
  let joined: ColumnStatistics | undefined;
  for (const block of blocks) {
    const column = columnOfSeries(block, seriesId, guess);
    if (column < 0) continue;
    const statistics = block.statistics(column);
    if (statistics === undefined) return undefined;
    if (joined === undefined || joined.count === 0) joined = statistics;
    else if (statistics.count > 0 && statistics.firstTime <= joined.lastTime) return undefined;
    else joined = joinStatistics(joined, statistics);
  }
  return joined;
}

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
/** Approximate memory of a block's part of the index, and of each of its columns. */
const BLOCK_BYTES = 600;
const COLUMN_BYTES = 50;

interface FileSource extends Source {
  readonly ref: BlockRef;
  /** The block's cache key. Undefined when its columns should not be cached. */
  readonly name: string | undefined;
}

/** Approximate memory of a cached column, on top of its encoded and decoded bytes. */
const CACHED_COLUMN_BYTES = 800;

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
  /** Each opened file gets a new cache partition, so it never sees entries of the copy that it replaced. */
  readonly #cache: CachePart<readonly Source[]>;
  /** Cached single-column batches. Whatever a read has decoded stays decoded. */
  readonly #columns: CachePart<ColumnBatch>;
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
    this.#cache = place.indexCache.part();
    this.#columns = place.indexCache.columnPart();
  }

  /**
   * Opens a file. Throws DISK_CORRUPT if it is missing, differs from the manifest, or has a damaged header, directory
   * or trailer.
   */
  static async open(place: FilePlace, record: FileRecord): Promise<DataFile> {
    const { disk, directory, group } = place;
    const { maker = group } = record;
    const path = `${directory}/${nameOf(group, record)}`;
    const reader = await openReader(disk, path);
    const { meta, sizeBytes } = reader;
    if (meta.group !== maker || meta.index !== record.index || sizeBytes !== record.sizeBytes) {
      await reader.close();
      throw new RingtideError(
        "DISK_CORRUPT",
        `${path} does not match the manifest: found ${sizeBytes} bytes of group ${meta.group}, index ${meta.index}; expected ${record.sizeBytes} bytes of group ${maker}, index ${record.index}`,
      );
    }
    return new DataFile(place, record, reader);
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

  /** Returns the blocks of a device. Blocks that share a series are in time order. */
  async sources(deviceId: number): Promise<readonly Source[]> {
    if (!this.#readable.has(deviceId)) return NO_SOURCES;
    return this.#cache.get(deviceId) ?? this.#readSources(deviceId);
  }

  async #readSources(deviceId: number): Promise<readonly Source[]> {
    const blocks = await this.#use((reader) => reader.blocks(deviceId));
    const sizeBytes = blocks.reduce(
      (bytes, { columnCount, indexBytes }) => bytes + BLOCK_BYTES + columnCount * COLUMN_BYTES + indexBytes,
      0,
    );
    const sources = blocks.map((ref, i) => this.#source(ref, `${deviceId}/${i}`));
    this.#cache.put(deviceId, sources, sizeBytes + summaryBytes(sources));
    return sources;
  }

  /** Like `sources`, for callers that iterate over the devices in file order. Bypasses the cache. */
  sourcesInOrder(): (deviceId: number) => Promise<readonly Source[]> {
    const read = this.#readable.blocksInOrder();
    return async (deviceId) => (await this.#use(() => read(deviceId))).map((ref) => this.#source(ref));
  }

  /** False only if the file certainly has no data for the device. True if the file's directory cannot be read. */
  mayHave(deviceId: number): boolean {
    return this.#refusal !== undefined || this.#readable.has(deviceId);
  }

  /** The devices in this file, in the order of the file. */
  devices(): readonly DevicePlace[] {
    return this.#readable.devices();
  }

  /** Marks the file for repair. Its intact parts stay readable. */
  reportDamage(reason: RingtideError): void {
    this.#damaged(reason);
  }

  #source(ref: BlockRef, name?: string): FileSource {
    const source: FileSource = {
      ...describeBlock(this.record.index, Array.from(ref.seriesIds), ref),
      ref,
      name,
      place: this,
      load: async (columns) => {
        const [take] = await this.loadMany([{ source, columns }]);
        assert(take !== undefined, "a result for each request");
        return take();
      },
    };
    return source;
  }

  /** Caches single-column reads, because queries over recent data read the same blocks repeatedly. */
  async loadMany(requests: readonly SourceRequest[]): Promise<(() => ColumnBatch)[]> {
    const names = requests.map(({ source, columns }) => {
      const { name } = source as FileSource;
      return name === undefined || columns.length !== 1 ? undefined : `${name}/${columns[0]}`;
    });
    const known = names.map((name) => (name === undefined ? undefined : this.#columns.get(name)));
    const missing = requests.filter((_, i) => known[i] === undefined);
    const taken =
      missing.length === 0
        ? []
        : await this.#read(missing.map(({ source, columns }) => ({ ref: (source as FileSource).ref, columns })));
    const results: (() => ColumnBatch)[] = [];
    let next = 0;
    for (const [i, batch] of known.entries()) {
      const take = batch === undefined ? taken[next++] : undefined;
      if (batch !== undefined) results.push(() => batch);
      else if (take !== undefined) results.push(() => this.#batchOf(take, names[i]));
      else break; // the read-ahead failed
    }
    return results;
  }

  #batchOf(take: () => BlockPart, name: string | undefined): ColumnBatch {
    const failed = (error: unknown) => this.failureOf(error);
    try {
      const part = take();
      if (name === undefined) return partBatch(part, failed);
      const batch = partBatch(part.copy(), failed);
      this.#columns.put(name, batch, part.encodedBytes + part.decodedBytes + CACHED_COLUMN_BYTES);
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
    const { content, deviceCount } = this.#readable;
    return content.points / deviceCount;
  }

  /** The location of a device's index. Undefined if the file does not contain the device. */
  indexOf(deviceId: number): Range | undefined {
    return this.#readable.indexOf(deviceId);
  }

  /** Reads raw bytes. The caller must verify their checksums, and pass any error to `failureOf`. */
  readInto(offset: number, into: Uint8Array): Promise<void> {
    return this.#use((reader) => reader.readInto(offset, into));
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
    // The cache may keep this object alive for a while. Release the file's in-memory directory now.
    this.#reader = undefined;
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

async function openReader(disk: Disk, path: string): Promise<FileReader> {
  try {
    return await FileReader.open(disk, path);
  } catch (error) {
    if (!hasCode(error, "DISK_NOT_FOUND")) throw error;
    throw new RingtideError("DISK_CORRUPT", `${path} is in the manifest but missing`, { cause: error });
  }
}
