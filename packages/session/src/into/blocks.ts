import { type Pacer, RingtideError } from "@ringtide/common";
import type { DeviceBlock } from "@ringtide/engine";
import { batchBytes, type ResultSet } from "@ringtide/query";
import {
  anyLayoutOf,
  blockBatch,
  bytesAt,
  type Column,
  type ColumnBatch,
  columnAt,
  convertExactly,
  countBits,
  decodedBytesOf,
  type EncoderVersion,
  encodeBlock,
  filterRows,
  isPlain,
  layoutOf,
  lowerBound,
  presenceBytes,
  type RowBatch,
  RowBuilder,
  type RowLayout,
  reverseBatch,
  type SeriesType,
  seriesTypeOf,
  setBit,
  sliceBatch,
  sortBatchByTime,
  type TextVector,
  type TimeVector,
  timeAt,
  typeName,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import { type Partition, rowsOfPartition } from "./partitions.ts";
import type { SkippedTargets } from "./skipped-targets.ts";
import { CHECKED_TARGETS } from "./target-checks.ts";
import type { Target } from "./targets.ts";

const BLOCK_ROWS = 8192;
const BLOCK_COLUMNS = 1024;
/** The limit on a block's decoded size. Only a block of one row may exceed it. */
const BLOCK_BYTES = 1024 * 1024;

/** Up to this many rows of a device are sent in a row batch. Replicas would decode so small a block into rows anyway. */
const MAX_PLAIN_ROWS = 16;
const MAX_PLAIN_BYTES = 16 * 1024;

/** Rows wait until they have CHECKED_TARGETS targets, or this size, so that many partitions share one series lookup. */
const BUFFERED_BYTES = 1024 * 1024;

/** Rows of one target device, and how many points they have for each of its targets. */
export type TargetBlock = EncodedBlock | PlainBlock;

interface BlockOfTargets {
  readonly targets: readonly Target[];
  readonly points: readonly number[];
  /** An estimate of the size in a write. */
  readonly sizeBytes: number;
}

interface EncodedBlock extends BlockOfTargets {
  readonly block: DeviceBlock;
  readonly encoderVersion: EncoderVersion;
}

interface PlainBlock extends BlockOfTargets {
  /** Each row has a value for at least one target. */
  readonly rows: readonly PlainValues[];
  readonly layout: RowLayout;
}

interface PlainValues {
  readonly time: bigint;
  readonly values: readonly (Value | null)[];
}

interface BlockStyle extends Pick<ResultSet, "descending"> {
  readonly skipped: SkippedTargets;
  readonly encoderVersion: EncoderVersion;
  readonly usesRowBatches: boolean;
}

/** Rows, and the targets that they can have in one block. */
export type Piece = readonly [partition: Partition, targets: readonly Target[]];

/** Assigns the partitions of a result to their targets. */
export interface Routing {
  /** Returns groups of targets that can share a block. */
  readonly targetsOf: (partition: Partition) => readonly (readonly Target[])[];
  /** Checks new targets, or widens targets. It is called before the pieces are converted. */
  readonly check?: (pieces: readonly Piece[]) => Promise<void>;
}

/** Converts the partitions of a result to blocks. A target without values appears in no block. */
export async function* blocksOf(
  batches: AsyncIterable<Iterable<Partition>>,
  { targetsOf, check }: Routing,
  style: BlockStyle,
  pacer: Pacer,
): AsyncGenerator<Iterable<TargetBlock>> {
  const buffered: Piece[] = [];
  let targetCount = 0;
  let sizeBytes = 0;
  const flush = async (): Promise<Iterable<TargetBlock>> => {
    const pieces = buffered.splice(0);
    targetCount = 0;
    sizeBytes = 0;
    await check?.(pieces);
    return pieces.values().flatMap((piece) => blocksOfPiece(piece, style));
  };
  for await (const partitions of batches) {
    for (const partition of partitions) {
      if (partition.batch !== buffered.at(-1)?.[0].batch) sizeBytes += batchBytes(partition.batch);
      for (const targets of targetsOf(partition)) {
        buffered.push([partition, targets]);
        targetCount += targets.length;
      }
      if (targetCount >= CHECKED_TARGETS) yield await flush();
      if (pacer.isDue) await pacer.pace();
    }
    if (check === undefined || sizeBytes >= BUFFERED_BYTES) yield await flush();
  }
  yield await flush();
}

function blocksOfPiece([partition, all]: Piece, style: BlockStyle): Iterable<TargetBlock> {
  const { batch, from, to } = partition;
  const targets = all.filter((target) => !style.skipped.has(target));
  if (targets.length === 0) return [];
  const isSmall = style.usesRowBatches && to - from <= MAX_PLAIN_ROWS;
  const rows = isSmall ? plainValues(batch, targets, from, to) : undefined;
  if (rows?.length === 0) return [];
  const plain = rows && plainBlock(style.descending ? rows.toReversed() : rows, targets);
  if (plain !== undefined && plain.sizeBytes <= MAX_PLAIN_BYTES) return [plain];
  return encodedBlocks(rowsOfPartition(partition), targets, style);
}

/** Returns the rows that have values and are in range, or undefined if a value needs a conversion or a block. */
function plainValues(
  batch: ColumnBatch,
  targets: readonly Target[],
  from: number,
  to: number,
): readonly PlainValues[] | undefined {
  const range = targets[0]?.range;
  const rows: PlainValues[] = [];
  for (let row = from; row < to; row++) {
    const time = batch.times === undefined ? 0n : timeAt(batch.times, row);
    if (range !== undefined && (time < range.start || time >= range.end)) continue;
    const values: (Value | null)[] = [];
    for (const target of targets) {
      const column = columnAt(batch, target.place);
      const value = valueAt(column, row);
      if (value !== null && (column.type !== target.type || !isPlain(value, seriesTypeOf(target.column))))
        return undefined;
      // Decoding a text removes a byte order mark.
      if (typeof value === "string" && bytesAt(column.values as TextVector, row)[0] === 0xef) return undefined;
      values.push(value);
    }
    if (values.some((value) => value !== null)) rows.push({ time, values });
  }
  return rows;
}

/** Leaves out the targets without values. Returns undefined if a row batch cannot have the others. */
function plainBlock(rows: readonly PlainValues[], targets: readonly Target[]): PlainBlock | undefined {
  const points = targets.map((_, at) => rows.reduce((sum, { values }) => sum + Number(values[at] !== null), 0));
  if (points.includes(0)) return plainBlockWith(rows, targets, (_, at) => points[at] !== 0);
  const types: readonly SeriesType[] = targets.map(({ column }) => seriesTypeOf(column));
  const layout = layoutOf(
    targets.map(({ measurement }) => measurement),
    types,
  );
  if (layout === undefined) return undefined;
  const formatBytes = layout.bytes.length + 32;
  let sizeBytes = 3 * (targets[0] as Target).device.length + formatBytes;
  for (const { values } of rows) {
    sizeBytes += 16 + (values.includes(null) ? formatBytes : 0);
    for (const value of values) sizeBytes += typeof value === "string" ? 4 + 3 * value.length : 8;
  }
  return { targets, points, sizeBytes, rows, layout };
}

function plainBlockWith(
  rows: readonly PlainValues[],
  targets: readonly Target[],
  isKept: (_: unknown, at: number) => boolean,
): PlainBlock | undefined {
  const narrowed = rows.map(({ time, values }) => ({ time, values: values.filter(isKept) }));
  const withValues = narrowed.filter(({ values }) => values.some((value) => value !== null));
  return plainBlock(withValues, targets.filter(isKept));
}

/** Returns the content of one write. Either all blocks are encoded or none is. */
export function contentOf(
  blocks: readonly TargetBlock[],
): { kind: "blocks"; blocks: readonly DeviceBlock[] } | { kind: "batch"; batch: RowBatch; hasWaited: true } {
  if (blocks.every((one) => "block" in one)) return { kind: "blocks", blocks: blocks.map(({ block }) => block) };
  const builder = RowBuilder.shared();
  for (const { targets, rows, layout } of blocks as readonly PlainBlock[])
    for (const { time, values } of rows) {
      const hasValue = (_: unknown, at: number) => values[at] !== null;
      const own = values.includes(null)
        ? anyLayoutOf(layout.measurements.filter(hasValue), layout.types.filter(hasValue))
        : layout;
      builder.addRow(
        (targets[0] as Target).device,
        own,
        time,
        values.filter((value) => value !== null),
      );
    }
  // With few writes in flight, waiting for `commit_delay_ms` would make a large statement time out.
  return { kind: "batch", batch: builder.finish(), hasWaited: true };
}

function* encodedBlocks(
  rows: ColumnBatch,
  targets: readonly Target[],
  { descending, encoderVersion, skipped }: BlockStyle,
): Generator<TargetBlock> {
  const columns = targets.map(({ place }) => columnAt(rows, place));
  // Aggregates without windows have no timestamp, and are written at time 0.
  const times = rows.times ?? { base: 0n, offsets: new Float64Array(rows.rows) };
  const batch = rowsWithValues({ rows: rows.rows, times, columns });
  const ascending = batch.rows < 2 ? batch : sortBatchByTime(descending ? reverseBatch(batch) : batch);
  const converted = withTargetTypes(rowsWithin(ascending, targets[0]?.range), targets, skipped);
  for (const part of inBlockSizes(converted)) yield encode(part, targets, encoderVersion);
}

function withTargetTypes(batch: ColumnBatch, targets: readonly Target[], skipped: SkippedTargets): ColumnBatch {
  if (targets.every(({ type }, at) => type === columnAt(batch, at).type)) return batch;
  const columns = targets.map((target, at) => {
    const { path, type } = target;
    const own = columnAt(batch, at);
    const { column, unfit } = convertExactly(own, type);
    if (unfit === undefined) return column;
    const have = typeName(own.type);
    const want = typeName(type);
    const message = `INTO: ${path} is ${want}, but its column ${target.column.name} has the value ${unfit}: use CAST, or another target`;
    const details = { path, have, want, column: target.column.name };
    skipped.addValues(target, new RingtideError("TYPE_MISMATCH", message, { details }));
    return column;
  });
  return rowsWithValues({ rows: batch.rows, times: batch.times, columns });
}

/** Returns the blocks with only these targets. */
export function blocksWith(blocks: readonly TargetBlock[], kept: ReadonlySet<Target>): readonly TargetBlock[] {
  return blocks.flatMap<TargetBlock>((whole) => {
    const targets = whole.targets.filter((target) => kept.has(target));
    if (targets.length === whole.targets.length) return whole;
    if (targets.length === 0) return [];
    const isKept = (_: unknown, at: number) => kept.has(whole.targets[at] as Target);
    if ("rows" in whole) return plainBlockWith(whole.rows, whole.targets, isKept) as PlainBlock;
    const { rows, times, columns: all } = blockBatch(whole.block.block);
    const columns = all.filter(isKept);
    return encode(rowsWithValues({ rows, times, columns }), targets, whole.encoderVersion);
  });
}

/** Returns the block with only the points that pass the test of their target. */
export function blockWithPoints(
  block: TargetBlock,
  testOf: (target: Target) => (time: bigint, value: Value) => boolean,
): readonly TargetBlock[] {
  const { targets } = block;
  const tests = targets.map(testOf);
  if ("rows" in block) {
    const rows = block.rows.map(({ time, values }) => ({
      time,
      values: values.map((value, at) => (value !== null && tests[at]?.(time, value) ? value : null)),
    }));
    const withValues = rows.filter(({ values }) => values.some((value) => value !== null));
    return withValues.length === 0 ? [] : [plainBlock(withValues, targets) as PlainBlock];
  }
  const { rows, times, columns: all } = blockBatch(block.block.block);
  const columns = all.map((column, at): Column => {
    const present = new Uint8Array(presenceBytes(rows));
    for (let row = 0; row < rows; row++) {
      const value = valueAt(column, row);
      if (value !== null && tests[at]?.(timeAt(times as TimeVector, row), value)) setBit(present, row);
    }
    return { ...column, present };
  });
  const kept = rowsWithValues({ rows, times, columns });
  return kept.rows === 0 ? [] : [encode(kept, targets, block.encoderVersion)];
}

function encode(
  { rows, times, columns: all }: ColumnBatch,
  ofColumns: readonly Target[],
  encoderVersion: EncoderVersion,
): TargetBlock {
  const targets: Target[] = [];
  const columns: Column[] = [];
  const points: number[] = [];
  for (const [at, column] of all.entries()) {
    const count = column.present === undefined ? rows : countBits(column.present, 0, rows);
    if (count === 0) continue;
    const target = ofColumns[at] as Target;
    targets.push(target);
    columns.push(column);
    points.push(count);
  }
  const { device } = ofColumns[0] as Target;
  const measurements = targets.map(({ measurement }) => measurement);
  const block = encodeBlock({ rows, times, columns }, encoderVersion);
  const meanings = targets.map(({ column }) => column.meaning);
  const sizeBytes = block.length + device.length + 64 * (measurements.length + 1);
  return { block: { device, measurements, block, meanings }, targets, points, sizeBytes, encoderVersion };
}

function blockKeyOf({ device, range }: Target): string {
  return range === undefined ? device : `${range.start} ${range.end} ${device}`;
}

/** Returns the rows of a time-ordered batch that are within the range. */
export function rowsWithin(batch: ColumnBatch, range: Target["range"]): ColumnBatch {
  const { times, rows } = batch;
  if (range === undefined || times === undefined || rows === 0) return batch;
  const rowAt = (time: bigint) => lowerBound(times.offsets, Number(time - times.base), 0, rows);
  const from = rowAt(range.start);
  return sliceBatch(batch, from, Math.max(from, rowAt(range.end)));
}

/** Divides targets into groups that can share a block, which has one device and one range. */
export function inBlockGroups(targets: readonly Target[]): readonly (readonly Target[])[] {
  const [first] = targets;
  if (targets.every(({ device, range }) => device === first?.device && range === first.range))
    return inBlockWidths(targets);
  return Array.from(Map.groupBy(targets, blockKeyOf).values()).flatMap(inBlockWidths);
}

function inBlockWidths(targets: readonly Target[]): (readonly Target[])[] {
  return Array.from({ length: Math.ceil(targets.length / BLOCK_COLUMNS) }, (_, at) =>
    targets.slice(at * BLOCK_COLUMNS, (at + 1) * BLOCK_COLUMNS),
  );
}

function* inBlockSizes(batch: ColumnBatch): Generator<ColumnBatch> {
  const { rows } = batch;
  if (rows === 0) return;
  if (rows === 1 || (rows <= BLOCK_ROWS && decodedBytesOf(batch) <= BLOCK_BYTES)) {
    yield batch;
    return;
  }
  yield* inBlockSizes(sliceBatch(batch, 0, rows >>> 1));
  yield* inBlockSizes(sliceBatch(batch, rows >>> 1, rows));
}

export function rowsWithValues(batch: ColumnBatch): ColumnBatch {
  const any = new Uint8Array(presenceBytes(batch.rows));
  for (const { present } of batch.columns) {
    if (present === undefined) return batch;
    for (let at = 0; at < any.length; at++) any[at] = (any[at] as number) | (present[at] as number);
  }
  return filterRows(batch, any);
}
