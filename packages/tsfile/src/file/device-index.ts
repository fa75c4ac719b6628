import type { ByteWriter } from "@ringtide/common";
import { BlockHeader, decodedBytesOfEntry, FIXED_BYTES, statisticsOfEntry } from "../block/header.ts";
import type { BlockSpan } from "../block/stored-statistics.ts";
import { TimeEncoding } from "../encoding/codes.ts";
import { lowerBound } from "../times.ts";
import type { ColumnStatistics } from "../types.ts";
import { type BlockRef, FileBlock, readBlocks } from "./file-reader.ts";
import type { Range } from "./format.ts";

/** The blocks [from, to) of an index. They have the same series and era, and are in time order. */
export interface BlockRun {
  readonly seriesIds: readonly number[];
  readonly base: bigint;
  readonly from: number;
  readonly to: number;
}

/**
 * A block with more columns keeps its parsed header. Reading such a block one series at a time would otherwise parse
 * every column's entry for each series.
 */
const WIDE_COLUMNS = 32;

/** Approximate memory of the objects around an index, of a run, and of a parsed header and each of its columns. */
const INDEX_BYTES = 1000;
const RUN_BYTES = 130;
const HEADER_BYTES = 800;
const HEADER_COLUMN_BYTES = 24;

/**
 * The index of one device in one file, kept as the bytes from `readIndex`. Tables of times and positions let a read find its
 * blocks and their statistics in place, so it takes little more memory than on disk. Blocks are numbered from 0.
 */
export class DeviceIndex {
  readonly runs: readonly BlockRun[];
  readonly sizeBytes: number;
  readonly #deviceId: number;
  readonly #start: number;
  readonly #view: DataView;
  readonly #count: number;
  /** The first times of all blocks, then their last times, then the positions of their bodies in the file. */
  readonly #numbers: Float64Array;
  /**
   * For each block, where its record begins in this array; then the records. A record has the positions of the block's
   * header and of each column's directory entry in the index.
   */
  readonly #positions: Uint32Array;
  #wide: Map<number, FileBlock> | undefined;

  /** `bytes` must have passed their checksum. Throws DISK_CORRUPT if they are not a valid index. */
  constructor(bytes: Uint8Array, deviceId: number, path: string, range: Range) {
    const blocks = readBlocks(bytes, deviceId, path, range);
    const count = blocks.length;
    const numbers = new Float64Array(3 * count);
    const positions = new Uint32Array(blocks.reduce((sum, { columnCount }) => sum + 2 + columnCount, 0));
    let sizeBytes = INDEX_BYTES + bytes.length + numbers.byteLength + positions.byteLength;
    for (let b = 0, next = count; b < count; b++) {
      const block = blocks[b] as FileBlock;
      const { header, headerBytes, bodyOffset } = block;
      const headerAt = headerBytes.byteOffset - bytes.byteOffset;
      numbers[b] = header.firstTime;
      numbers[count + b] = header.lastTime;
      numbers[2 * count + b] = bodyOffset;
      positions[b] = next;
      positions[next++] = headerAt;
      for (let c = 0; c < header.columnCount; c++) positions[next++] = headerAt + header.entryStart(c);
      if (header.columnCount <= WIDE_COLUMNS) continue;
      this.#wide ??= new Map();
      this.#wide.set(b, block);
      sizeBytes += HEADER_BYTES + header.columnCount * HEADER_COLUMN_BYTES;
    }
    this.runs = runsOf(blocks);
    this.sizeBytes = this.runs.reduce((sum, { seriesIds }) => sum + RUN_BYTES + 8 * seriesIds.length, sizeBytes);
    this.#deviceId = deviceId;
    this.#start = range.start;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#count = count;
    this.#numbers = numbers;
    this.#positions = positions;
  }

  /** The first block of the run that ends at or after an offset, or `run.to`. */
  firstFrom({ from, to }: BlockRun, offset: number): number {
    return lowerBound(this.#numbers, offset, this.#count + from, this.#count + to) - this.#count;
  }

  firstTime(block: number): number {
    return this.#numbers[block] as number;
  }

  lastTime(block: number): number {
    return this.#numbers[this.#count + block] as number;
  }

  rows(block: number): number {
    return this.#view.getUint32(this.#headerAt(block) + 4, true);
  }

  /** True if the times are evenly spaced from the first to the last. */
  hasRegularTimes(block: number): boolean {
    return this.#view.getUint8(this.#headerAt(block) + 3) === TimeEncoding.REGULAR;
  }

  statistics(block: number, column: number): ColumnStatistics {
    const span: BlockSpan = {
      rows: this.rows(block),
      firstTime: this.firstTime(block),
      lastTime: this.lastTime(block),
    };
    return statisticsOfEntry(this.#view, this.#entryAt(block, column), span);
  }

  decodedBytes(block: number, column: number): number {
    return decodedBytesOfEntry(this.#view, this.#entryAt(block, column), this.rows(block));
  }

  /** A number that no other column in the file has: the position of its directory entry. */
  columnKey(block: number, column: number): number {
    return this.#start + this.#entryAt(block, column);
  }

  /** Parses the header of one of the run's blocks, for reading its body. */
  ref({ seriesIds }: BlockRun, block: number): BlockRef {
    const wide = this.#wide?.get(block);
    if (wide !== undefined) return wide;
    const { buffer, byteOffset, byteLength } = this.#view;
    const at = this.#headerAt(block);
    const rest = new Uint8Array(buffer, byteOffset + at, byteLength - at);
    const header = new BlockHeader(rest, false);
    const bodyOffset = this.#numbers[2 * this.#count + block] as number;
    const ids = new Uint32Array(seriesIds);
    return new FileBlock(this.#deviceId, ids, header, rest.subarray(0, header.sizeBytes), bodyOffset);
  }

  /** Writes an index entry for one of the run's blocks. Any sequence of such entries is a valid index of the same file. */
  writeEntry({ seriesIds }: BlockRun, block: number, writer: ByteWriter): void {
    const at = this.#headerAt(block);
    // The fixed part has the size of the directory, which a checksum follows.
    const headerBytes = FIXED_BYTES + this.#view.getUint32(at + 12, true) + 4;
    writer
      .u53(this.#numbers[2 * this.#count + block] as number)
      .u32(1)
      .u32(seriesIds.length);
    for (const id of seriesIds) writer.u32(id);
    writer.raw(new Uint8Array(this.#view.buffer, this.#view.byteOffset + at, headerBytes));
  }

  #headerAt(block: number): number {
    return this.#positions[this.#positions[block] as number] as number;
  }

  #entryAt(block: number, column: number): number {
    return this.#positions[(this.#positions[block] as number) + 1 + column] as number;
  }
}

function runsOf(blocks: readonly FileBlock[]): readonly BlockRun[] {
  const runs: BlockRun[] = [];
  let from = 0;
  for (const [i, block] of blocks.entries()) {
    const next = blocks[i + 1];
    if (next !== undefined && continues(block, next)) continue;
    runs.push({ seriesIds: Array.from(block.seriesIds), base: block.base, from, to: i + 1 });
    from = i + 1;
  }
  // A copy has no unused capacity.
  return runs.slice();
}

function continues({ seriesIds, base, lastTime }: FileBlock, next: FileBlock): boolean {
  if (next.base !== base || next.firstTime <= lastTime || next.seriesIds.length !== seriesIds.length) return false;
  return next.seriesIds === seriesIds || next.seriesIds.every((id, i) => id === seriesIds[i]);
}
