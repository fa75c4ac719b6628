import type { Pacer } from "@ringtide/common";
import {
  type ColumnBatch,
  commonType,
  compactedBlock,
  concatBatches,
  DataType,
  decodedBytesOf,
  type EncoderVersion,
  ERA_SPAN,
  encodeBlock,
  MAX_BLOCK_COLUMNS,
  MAX_INSERT_DECODED_BYTES,
  sliceBatch,
} from "@ringtide/tsfile";
import { clustersOf, mergeSources, rowsOfWidth } from "../sources/merge.ts";
import {
  areSameSeries,
  coveringDeletions,
  type Deletion,
  deletionsOf,
  haveSameTypes,
  type Source,
  type StoredBlock,
  selectedBlock,
  type Wanted,
  withoutEmptyRows,
} from "../sources/source.ts";

/** Blocks of one device with the same series, in order of time. They make one entry in the file's index. */
export interface FileEntry {
  readonly seriesIds: readonly number[];
  readonly types: readonly DataType[];
  readonly blocks: Uint8Array[];
}

/** One block of a device. It is not read or encoded until that is necessary. */
export interface MadeBlock {
  readonly seriesIds: readonly number[];
  readonly types: readonly DataType[];
  readonly rows: number;
  /** The approximate memory of its rows. */
  readonly memoryBytes: number;
  /** The size for progress reports only, or 0 if unknown. */
  readonly sizeBytes: number;
  readonly read: () => Uint8Array | Promise<Uint8Array>;
  readonly load: () => ColumnBatch | Promise<ColumnBatch>;
}

/** Encoded blocks are written out whenever they reach this size, because a device's data may not fit in memory. */
const LARGE_BYTES = 8 * 1024 * 1024;

/** Encodes the rows as one block if they fit. Otherwise halves them recursively, and a single row by columns. */
function blocksOfRows(seriesIds: readonly number[], batch: ColumnBatch, input: FileInput): readonly MadeBlock[] {
  const { encoderVersion, isThorough = false } = input;
  const { rows, times, columns } = batch;
  const part = (ids: readonly number[], some: ColumnBatch) => blocksOfRows(ids, some, input);
  const memoryBytes = decodedBytesOf(batch);
  if (memoryBytes <= MAX_INSERT_DECODED_BYTES || (rows === 1 && columns.length === 1)) {
    let block: Uint8Array | undefined;
    const read = () => {
      block ??= encodeBlock(batch, encoderVersion, { isThorough });
      return block;
    };
    return [
      {
        ...{ seriesIds, types: columns.map(({ type }) => type), rows, memoryBytes, read, load: () => batch },
        get sizeBytes() {
          return read().length;
        },
      },
    ];
  }
  if (rows > 1)
    return [
      ...part(seriesIds, sliceBatch(batch, 0, rows >> 1)),
      ...part(seriesIds, sliceBatch(batch, rows >> 1, rows)),
    ];
  const half = columns.length >> 1;
  return [
    ...part(seriesIds.slice(0, half), { rows, times, columns: columns.slice(0, half) }),
    ...part(seriesIds.slice(half), { rows, times, columns: columns.slice(half) }),
  ];
}

/** The data of one device for a file. */
export interface FileInput {
  /** Oldest first. */
  readonly blocks: readonly StoredBlock[];
  /** The deletions before the file's log position. */
  readonly deletions: readonly Deletion[];
  /** Rows of a merged block. */
  readonly blockRows: number;
  /** The encoder for merged blocks. Other blocks are copied unchanged, unless `isThorough` is set. */
  readonly encoderVersion: EncoderVersion;
  /**
   * True for a compaction from encoder version 3 on. It runs in a worker thread, and can do more for a small file: it
   * compresses texts, and encodes a bulky block once more instead of copying it.
   */
  readonly isThorough?: boolean;
  /** The types that widened series get even if all their blocks are narrower, by series id. */
  readonly widened?: ReadonlyMap<number, DataType>;
  /**
   * Merges INT32 and INT64 blocks of a series to INT64. Otherwise they become DOUBLE, which the logs of earlier releases
   * must still produce. A flush or compaction sets it if a series is a widened INT64 when its entry is applied.
   */
  readonly keepsIntegers?: boolean | undefined;
}

/**
 * A block is large if it has at least 1/8 of the rows or of the memory of a merged block. A large block that overlaps no
 * other is copied unchanged. Smaller blocks are joined with their neighbors.
 */
const LARGE_SHARE = 8;
/** A thorough merge copies only blocks of half that size. Otherwise a fleet's blocks would stop growing at an eighth. */
const THOROUGH_SHARE = 2;
/** The columns per block for a device that has more series than fit in one block. */
const SPLIT_COLUMNS = 1024;

/** `targetRows` is the number of rows of a merged block with as many columns. */
export function isLarge(rows: number, memoryBytes: number, targetRows: number, share = LARGE_SHARE): boolean {
  return rows * share >= targetRows || memoryBytes * share >= MAX_INSERT_DECODED_BYTES;
}

/** Groups the output of `mergedBlocks` into entries of a file's index. */
export async function* entriesOf(blocks: AsyncIterable<readonly MadeBlock[]>, pacer: Pacer): AsyncGenerator<FileEntry> {
  let entries = new Map<string, FileEntry>();
  let bytes = 0;
  for await (const made of blocks) {
    for (const { seriesIds, types, read } of made) {
      const block = await read();
      bytes += block.length;
      const key = seriesIds.join();
      const entry = entries.get(key);
      if (entry === undefined) entries.set(key, { seriesIds, types, blocks: [block] });
      else entry.blocks.push(block);
    }
    await pacer.pace();
    if (bytes < LARGE_BYTES) continue;
    yield* entries.values();
    entries = new Map();
    bytes = 0;
  }
  yield* entries.values();
}

/**
 * Produces the blocks of one device, a few at a time. Overlapping versions are merged, deleted points are removed, and
 * small adjacent blocks are joined. All other blocks are copied unchanged. The result depends only on the input, so it
 * is the same on every replica. Blocks of the same series are in time order.
 */
export async function* mergedBlocks(input: FileInput, pacer: Pacer): AsyncGenerator<readonly MadeBlock[]> {
  for (const blocks of componentsOf(withoutDeletedColumns(input))) {
    const wanted = seriesOf(blocks, input);
    const width = wanted.length <= MAX_BLOCK_COLUMNS ? wanted.length : SPLIT_COLUMNS;
    for (let at = 0; at < wanted.length; at += width)
      yield* blocksOfComponent(blocks, wanted.slice(at, at + width), input, pacer);
  }
}

/** Drops the columns that a deletion covers entirely, such as those of a dropped series, without reading them. */
function withoutDeletedColumns({ blocks, deletions }: FileInput): StoredBlock[] {
  if (deletions.length === 0) return blocks.slice();
  return blocks.flatMap((block) => {
    const covering = coveringDeletions(block, deletions);
    const columns = block.seriesIds.flatMap((id, column) =>
      covering.some(({ seriesIds }) => seriesIds.has(id)) ? [] : [column],
    );
    if (columns.length === block.seriesIds.length) return [block];
    return columns.length === 0 ? [] : [selectedBlock(block, columns)];
  });
}

/** Groups the blocks that share a series, directly or through others, with a union-find. Each group is oldest first. */
function componentsOf(blocks: readonly StoredBlock[]): Iterable<StoredBlock[]> {
  const parents = blocks.map((_, i) => i);
  const rootOf = (i: number): number => {
    let root = i;
    while (parents[root] !== root) {
      parents[root] = parents[parents[root] as number] as number;
      root = parents[root] as number;
    }
    return root;
  };
  const blockWith = new Map<number, number>();
  blocks.forEach(({ seriesIds }, i) => {
    const before = blocks[i - 1];
    // Nearly all blocks take this fast path.
    if (before !== undefined && areSameSeries(seriesIds, before.seriesIds)) {
      parents[i] = rootOf(i - 1);
      return;
    }
    for (const id of seriesIds) {
      const [older, newer] = [rootOf(blockWith.get(id) ?? i), rootOf(i)].sort((a, b) => a - b) as [number, number];
      parents[newer] = older;
      blockWith.set(id, i);
    }
  });
  let at = 0;
  return Map.groupBy(blocks, () => rootOf(at++)).values();
}

/**
 * Returns the series of all blocks, in order of first appearance. Usually all blocks have the same series. A series with
 * several types was widened, so the blocks alone decide its type, whatever the schema is by now.
 */
function seriesOf(blocks: readonly StoredBlock[], { widened, keepsIntegers }: FileInput): Wanted[] {
  const types = new Map<number, Wanted>();
  let before: StoredBlock | undefined;
  for (const block of blocks) {
    const { seriesIds } = block;
    if (before !== undefined && areSameSeries(seriesIds, before.seriesIds) && haveSameTypes(block, before)) continue;
    seriesIds.forEach((id, column) => {
      const own = block.type(column);
      const known = types.get(id)?.type ?? widened?.get(id) ?? own;
      const type = known === own || keepsIntegers ? commonType(known, own) : undefined;
      types.set(id, { id, type: type ?? DataType.DOUBLE });
    });
    before = block;
  }
  return Array.from(types.values());
}

async function* blocksOfComponent(
  blocks: readonly StoredBlock[],
  wanted: readonly Wanted[],
  input: FileInput,
  pacer: Pacer,
): AsyncGenerator<readonly MadeBlock[]> {
  const { deletions, blockRows, encoderVersion, isThorough } = input;
  const seriesIds = wanted.map(({ id }) => id);
  const types = wanted.map(({ type }) => type);
  const targetRows = rowsOfWidth(blockRows, wanted.length);
  const isWhole = (block: StoredBlock) =>
    areSameSeries(block.seriesIds, seriesIds) &&
    types.every((type, column) => block.type(column) === type) &&
    !deletionsOf(block, deletions).some((one) => seriesIds.some((id) => one.seriesIds.has(id)));
  const isKept = (block: StoredBlock) =>
    isLarge(block.rows, memoryOf(block), targetRows, isThorough ? THOROUGH_SHARE : LARGE_SHARE);
  for (const era of erasOf(blocks)) {
    for (const part of partsOf(era, (block) => isKept(block) && isWhole(block))) {
      const only = part.length === 1 ? part[0] : undefined;
      if (only?.read !== undefined && (isKept(only) || hasNoEmptyRow(only)) && isWhole(only)) {
        const { rows, read: readStored, storedBytes: sizeBytes = 0 } = only;
        const read = isThorough ? async () => compactedBlock(await readStored(), encoderVersion) : readStored;
        const load = () => only.load(seriesIds.map((_, column) => column));
        yield [{ seriesIds, types, rows, memoryBytes: memoryOf(only), sizeBytes, read, load }];
        continue;
      }
      const merged = mergeSources({ ...WHOLE_ERA, sources: part, wanted, deletions, targetRows, pacer });
      for await (const batch of rechunked(merged, targetRows)) yield blocksOfRows(seriesIds, batch, input);
    }
  }
}

/** Returns the memory that the block uses when all its columns are decoded. */
export function memoryOf(block: Source): number {
  return block.seriesIds.reduce((bytes, _, column) => bytes + block.decodedBytes(column), 0);
}

/** True when the statistics show that every row has a value. False when only the rows could tell. */
function hasNoEmptyRow(block: StoredBlock): boolean {
  return block.seriesIds.some((_, column) => block.statistics(column)?.count === block.rows);
}

const WHOLE_ERA = { from: 0, to: Number(ERA_SPAN) - 1, descending: false };

/**
 * Splits the blocks of an era into parts that are merged separately, in order of time. A block that overlaps no other
 * is a part by itself if `staysAlone` says so. The blocks between two of these are one part, oldest version first.
 */
function* partsOf(
  era: readonly StoredBlock[],
  staysAlone: (block: StoredBlock) => boolean,
): Generator<readonly StoredBlock[]> {
  let toMerge = new Set<StoredBlock>();
  for (const cluster of clustersOf(era)) {
    const [block] = cluster;
    if (cluster.length > 1 || block === undefined || !staysAlone(block)) {
      for (const one of cluster) toMerge.add(one);
      continue;
    }
    if (toMerge.size > 0) yield era.filter((one) => toMerge.has(one));
    toMerge = new Set();
    yield [block];
  }
  if (toMerge.size > 0) yield era.filter((one) => toMerge.has(one));
}

/** The blocks by era, eras ascending. The blocks of each era are oldest first. */
function erasOf(blocks: readonly StoredBlock[]): StoredBlock[][] {
  const eras = new Map<bigint, StoredBlock[]>();
  for (const block of blocks) {
    const known = eras.get(block.base);
    if (known === undefined) eras.set(block.base, [block]);
    else known.push(block);
  }
  return Array.from(eras)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, inEra]) => inEra);
}

/**
 * Regroups the rows into batches of `targetRows`. The last batch, and one that uses a lot of memory, may be smaller.
 * Rows without a value are dropped.
 */
async function* rechunked(batches: AsyncIterable<ColumnBatch>, targetRows: number): AsyncGenerator<ColumnBatch> {
  let pending: ColumnBatch[] = [];
  let rows = 0;
  let bytes = 0;
  for await (const batch of batches) {
    const filled = withoutEmptyRows(batch);
    if (filled.rows === 0) continue;
    pending.push(filled);
    rows += filled.rows;
    bytes += decodedBytesOf(filled);
    if (rows < targetRows && bytes < MAX_INSERT_DECODED_BYTES) continue;
    const joined = concatBatches(pending);
    const rest = bytes < MAX_INSERT_DECODED_BYTES ? rows % targetRows : 0;
    for (let at = 0; at < rows - rest; at += targetRows)
      yield sliceBatch(joined, at, Math.min(at + targetRows, rows - rest));
    pending = rest > 0 ? [sliceBatch(joined, rows - rest, rows)] : [];
    rows = rest;
    bytes = pending.reduce((sum, one) => sum + decodedBytesOf(one), 0);
  }
  if (rows > 0) yield concatBatches(pending);
}
