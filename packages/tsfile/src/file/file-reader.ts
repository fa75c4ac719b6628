import {
  asRingtideError,
  assert,
  ByteReader,
  crc32c,
  type Disk,
  type DiskFile,
  type SharedFile,
} from "@ringtide/common";
import { BlockPart, partOfBody } from "../block/block-batch.ts";
import { type BlockFacts, BlockHeader, HeaderFacts } from "../block/header.ts";
import { malformed } from "../types.ts";
import { check, readAt, readInto, readRanges } from "./checked-reads.ts";
import { DeviceLocator, FileDirectory } from "./directory.ts";
import {
  corrupt,
  type DevicePlace,
  type FileContent,
  type FileMeta,
  HEADER_BYTES,
  type Range,
  readHeader,
  readTrailer,
  TRAILER_BYTES,
} from "./format.ts";
import { INDEX_STEP_BYTES, readIndex } from "./index-reads.ts";
import { isPackEntry, Pack, PackRows } from "./pack.ts";

/** A block in a file, as the file's index describes it. The block's body has not been read yet. */
export interface BlockRef extends BlockFacts {
  readonly deviceId: number;
  /** The series of each column, by id. */
  readonly seriesIds: Uint32Array;
  /** Position of the block's body in the file. */
  readonly bodyOffset: number;
}

export class FileBlock extends HeaderFacts implements BlockRef {
  readonly deviceId: number;
  readonly seriesIds: Uint32Array;
  /** The block's header and directory. It may be abridged. */
  readonly headerBytes: Uint8Array;
  readonly bodyOffset: number;

  constructor(
    deviceId: number,
    seriesIds: Uint32Array,
    header: BlockHeader,
    headerBytes: Uint8Array,
    bodyOffset: number,
  ) {
    super(header);
    this.deviceId = deviceId;
    this.seriesIds = seriesIds;
    this.headerBytes = headerBytes;
    this.bodyOffset = bodyOffset;
  }
}

/**
 * Parses the index of one device. The blocks of one `addDevice` call are in time order. `bytes` must have passed
 * their checksum.
 */
export function readBlocks(bytes: Uint8Array, deviceId: number, path: string, { start }: Range): FileBlock[] {
  const blocks: FileBlock[] = [];
  const reader = new ByteReader(bytes, path);
  try {
    while (reader.remaining > 0) readEntry(reader, bytes, deviceId, blocks);
    return blocks;
  } catch (error) {
    // The checksum matched, but the content is invalid.
    throw corrupt(path, start, `damaged index: ${asRingtideError(error).message}`, error);
  }
}

/** Parses one entry: the blocks of one `addDevice` call, which have the same series. */
function readEntry(reader: ByteReader, bytes: Uint8Array, deviceId: number, blocks: FileBlock[]): void {
  let bodyOffset = reader.u53();
  const count = reader.u32();
  if (count === 0) throw malformed("an entry has no blocks");
  const seriesIds = new Uint32Array(reader.count(4));
  for (let s = 0; s < seriesIds.length; s++) seriesIds[s] = reader.u32();
  for (let b = 0; b < count; b++) {
    const header = new BlockHeader(bytes.subarray(reader.offset), false);
    const headerBytes = reader.raw(header.sizeBytes);
    blocks.push(new FileBlock(deviceId, seriesIds, header, headerBytes, bodyOffset));
    bodyOffset += header.bodyBytes;
  }
}

/** Size of a read of several blocks in `readsInOrder`. */
const RUN_BYTES = 256 * 1024;

/** Adjacent blocks whose bodies are at [start, end) of the file. */
interface Run {
  readonly start: number;
  end: number;
  readonly refs: BlockRef[];
}

function runsOf(refs: readonly BlockRef[]): readonly Run[] {
  const runs: Run[] = [];
  for (const ref of refs) {
    const { header, bodyOffset: start } = asFileBlock(ref);
    const end = start + header.bodyBytes;
    const last = runs.at(-1);
    if (last !== undefined && last.end === start && end - last.start <= RUN_BYTES) {
      last.end = end;
      last.refs.push(ref);
    } else runs.push({ start, end, refs: [ref] });
  }
  return runs;
}

/** A request for some columns of a block. */
export interface BlockRequest {
  readonly ref: BlockRef;
  readonly columns: readonly number[];
}

/**
 * Reads one immutable data file. Opening it loads only the directory of the index. Damage is
 * reported as DISK_CORRUPT with file and offset. Reads may run concurrently, but not during `close`.
 */
export class FileReader {
  readonly meta: FileMeta;
  readonly content: FileContent;
  readonly sizeBytes: number;
  readonly directory: FileDirectory;
  readonly path: string;
  readonly #file: DiskFile;
  /** Undefined after `takeDirectoryPages`. */
  #pages: readonly DataView[] | undefined;
  #locator: DeviceLocator | undefined;

  private constructor(
    path: string,
    file: DiskFile,
    sizeBytes: number,
    meta: FileMeta,
    content: FileContent,
    directory: FileDirectory,
    pages: readonly DataView[],
  ) {
    this.path = path;
    this.#file = file;
    this.sizeBytes = sizeBytes;
    this.meta = meta;
    this.content = content;
    this.directory = directory;
    this.#pages = pages;
  }

  static async open(disk: Disk, path: string): Promise<FileReader> {
    const file = await disk.open(path, "read");
    try {
      const sizeBytes = await file.sizeBytes();
      if (sizeBytes < HEADER_BYTES + TRAILER_BYTES) throw corrupt(path, sizeBytes, "too short for a data file");
      const meta = readHeader(await readAt(file, path, 0, HEADER_BYTES), path);
      const trailerAt = sizeBytes - TRAILER_BYTES;
      const { directory: range, content } = readTrailer(
        await readAt(file, path, trailerAt, TRAILER_BYTES),
        path,
        trailerAt,
      );
      const { start, length, crc } = range;
      const bytes = await readAt(file, path, start, length);
      if (crc32c(bytes) !== crc) throw corrupt(path, start, "checksum mismatch in the directory");
      const directory = new FileDirectory(bytes, path, start);
      const pages = Array.from({ length: directory.pageCount }, (_, page) => ownView(directory.pageIn(bytes, page)));
      return new FileReader(path, file, sizeBytes, meta, content, directory, pages);
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /** For a task in a worker thread. */
  get shared(): SharedFile {
    return this.#file;
  }

  /** Finds all devices of the file. */
  get locator(): DeviceLocator {
    assert(this.#pages !== undefined, "the reader still has its directory");
    this.#locator ??= new DeviceLocator(this.directory, this.#pages);
    return this.#locator;
  }

  /** The devices in the order of the file: by slot, then by id. */
  devices(): readonly DevicePlace[] {
    return this.locator.devices();
  }

  has(deviceId: number): boolean {
    return this.directory.devices.placeOf(deviceId) >= 0;
  }

  /** The location of a device's index, for a `BlockCursor`. Undefined if the file does not contain the device. */
  indexOf(deviceId: number): Range | undefined {
    return this.locator.indexOf(deviceId);
  }

  /** Hands the directory's pages to a caller that keeps the file open for long. The reader then locates no devices. */
  takeDirectoryPages(): readonly DataView[] {
    const pages = this.#pages;
    assert(pages !== undefined, "the reader still has its directory");
    this.#pages = undefined;
    this.#locator = undefined;
    return pages;
  }

  /** Reads and verifies the pages [from, to) of the directory. */
  async readDirectoryPages(from: number, to: number): Promise<readonly DataView[]> {
    const ranges = Array.from({ length: to - from }, (_, i) => this.directory.rangeOfPage(from + i));
    const bytesOf = await readRanges(this.#file, this.path, ranges);
    return ranges.map((range) => {
      const bytes = bytesOf(range);
      this.#check(bytes, range.crc, range.start);
      return ownView(bytes);
    });
  }

  /** Reads raw bytes. The caller must verify their checksums. */
  readInto(offset: number, into: Uint8Array): Promise<void> {
    return readInto(this.#file, this.path, offset, into);
  }

  /**
   * The pack of which a device is a member, or else its blocks. The blocks of one `addDevice` call are in time order,
   * and the calls are in their original order. Each call reads the index from the disk.
   */
  async contentOf(deviceId: number): Promise<Pack | readonly BlockRef[]> {
    const range = this.indexOf(deviceId);
    if (range === undefined) return [];
    const bytes = await this.readIndex(range);
    return isPackEntry(bytes)
      ? Pack.read(bytes, this.path, range.start)
      : readBlocks(bytes, deviceId, this.path, range);
  }

  /** Reads the body of a pack. Its columns are verified when they are decoded. */
  async readPack(pack: Pack): Promise<PackRows> {
    return new PackRows(pack, await readAt(this.#file, this.path, pack.bodyOffset, pack.header.bodyBytes), this.path);
  }

  /** See `readIndex`. `range` comes from `indexOf`. */
  readIndex(range: Range): Promise<Uint8Array> {
    return readIndex(this.#file, this.path, range);
  }

  /** Like `readIndex`, for callers that request devices in file order. */
  indexesInOrder(): (range: Range) => Promise<Uint8Array> {
    let from = 0;
    let step: Uint8Array = new Uint8Array(0);
    return async (range) => {
      const { start, length, crc } = range;
      if (length > INDEX_STEP_BYTES) return this.readIndex(range);
      if (start < from || start + length > from + step.length) {
        from = start;
        step = await readAt(this.#file, this.path, start, Math.min(INDEX_STEP_BYTES, this.sizeBytes - start));
      }
      const bytes = step.subarray(start - from, start - from + length);
      this.#check(bytes, crc, start);
      return bytes;
    };
  }

  /** The bytes of a block, as they were added. Checks all checksums. */
  read(ref: BlockRef): Promise<Uint8Array> {
    return readBlock(this.#file, this.path, asFileBlock(ref));
  }

  /**
   * Returns a function like `read` for each block of `refs`, which are in file order. It suits callers that read most
   * of them sequentially: small adjacent blocks share one read, and only the last such read stays in memory.
   */
  readsInOrder(refs: readonly BlockRef[]): readonly (() => Promise<Uint8Array>)[] {
    let last: { readonly run: Run; readonly bytes: Promise<Uint8Array> } | undefined;
    return runsOf(refs).flatMap((run) =>
      run.refs.map((ref) => async () => {
        if (run.refs.length === 1) return this.read(ref);
        if (last?.run !== run) last = { run, bytes: readAt(this.#file, this.path, run.start, run.end - run.start) };
        const bytes = await last.bytes;
        const { header, bodyOffset } = asFileBlock(ref);
        const block = new Uint8Array(header.sizeBytes + header.bodyBytes);
        const from = bodyOffset - run.start;
        block.set(bytes.subarray(from, from + header.bodyBytes), header.sizeBytes);
        return withHeader(this.path, asFileBlock(ref), block);
      }),
    );
  }

  /**
   * Builds a block from the times and only these columns, in this order. Other columns are not read, except to bridge
   * small gaps.
   */
  async readColumns(ref: BlockRef, columns: readonly number[]): Promise<Uint8Array> {
    const [take] = await this.readMany([{ ref, columns }]);
    assert(take !== undefined, "each request must have a result");
    return bytesOfPart(take(), this.path, ref.bodyOffset);
  }

  /** See `readBlockParts`. */
  readMany(requests: readonly BlockRequest[]): Promise<(() => BlockPart)[]> {
    return readBlockParts(this.#file, this.path, requests);
  }

  #check(bytes: Uint8Array, crc: number, offset: number): void {
    check(this.path, bytes, crc, offset);
  }

  async close(): Promise<void> {
    await this.#file.close();
  }
}

/** A header, which may be abridged, and the position of its body in a file. */
export type PlacedHeader = Pick<FileBlock, "header" | "headerBytes" | "bodyOffset">;

/** Reads and verifies a body, and returns the original bytes of its block. */
export async function readBlock(file: SharedFile, path: string, placed: PlacedHeader): Promise<Uint8Array> {
  const { header, bodyOffset } = placed;
  const block = new Uint8Array(header.sizeBytes + header.bodyBytes);
  await readInto(file, path, bodyOffset, block.subarray(header.sizeBytes));
  return withHeader(path, placed, block);
}

/** Adds the header to a buffer that already holds the block's body, and verifies the body. */
function withHeader(path: string, { header, headerBytes, bodyOffset }: PlacedHeader, block: Uint8Array): Uint8Array {
  block.set(headerBytes);
  const body = block.subarray(header.sizeBytes);
  check(path, body.subarray(0, header.timeBytes), header.timeCrc, bodyOffset);
  for (let c = 0; c < header.columnCount; c++) {
    const start = header.columnStart(c);
    check(path, body.subarray(start, start + header.columnBytes(c)), header.columnCrc(c), bodyOffset + start);
  }
  if (header.omittedBytes === 0) return block;
  const all = Array.from({ length: header.columnCount }, (_, c) => c);
  return bytesOfPart(partOfBody(header, headerBytes, all, body), path, bodyOffset);
}

function bytesOfPart(part: BlockPart, path: string, bodyOffset: number): Uint8Array {
  try {
    return part.toBytes();
  } catch (error) {
    throw corrupt(path, bodyOffset, asRingtideError(error).message, error);
  }
}

/**
 * Reads some columns of several blocks, combining reads where the blocks are adjacent. Returns one function per
 * request. Each verifies the checksums of its own block, so damage fails only the caller that needs that block.
 */
export async function readBlockParts(
  file: SharedFile,
  path: string,
  requests: readonly BlockRequest[],
): Promise<(() => BlockPart)[]> {
  const ranges = requests.map(({ ref, columns }) => rangesOf(asFileBlock(ref), columns));
  const bytesOf = await readRanges(file, path, ranges.flat());
  return requests.map(({ ref, columns }, i) => () => {
    const { header, headerBytes } = asFileBlock(ref);
    const pieces = (ranges[i] as readonly Range[]).map((range) => {
      const bytes = bytesOf(range);
      check(path, bytes, range.crc, range.start);
      return bytes;
    });
    return new BlockPart(header, headerBytes, columns, pieces);
  });
}

/** The range of the times, then those of the columns in the given order. */
function rangesOf({ header, bodyOffset }: FileBlock, columns: readonly number[]): Range[] {
  const ranges: Range[] = [{ start: bodyOffset, length: header.timeBytes, crc: header.timeCrc }];
  for (const c of columns)
    ranges.push({
      start: bodyOffset + header.columnStart(c),
      length: header.columnBytes(c),
      crc: header.columnCrc(c),
    });
  return ranges;
}

/** A copy, so that a cached page does not keep the others in memory. */
function ownView(bytes: Uint8Array): DataView {
  return new DataView(bytes.slice().buffer);
}

function asFileBlock(ref: BlockRef): FileBlock {
  assert(ref instanceof FileBlock, "the block must come from a file");
  return ref;
}
