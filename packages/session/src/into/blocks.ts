import { RingtideError } from "@ringtide/common";
import type { DeviceBlock } from "@ringtide/engine";
import type { ResultSet } from "@ringtide/query";
import {
  blockBatch,
  type Column,
  type ColumnBatch,
  canWiden,
  castColumn,
  columnAt,
  countBits,
  decodedBytesOf,
  type EncoderVersion,
  encodeBlock,
  filterRows,
  lowerBound,
  presenceBytes,
  reverseBatch,
  sliceBatch,
  sortBatchByTime,
  takeRows,
  typeName,
  valueAt,
} from "@ringtide/tsfile";
import { exactNumbers } from "./exact-numbers.ts";
import type { SkippedTargets } from "./skipped-targets.ts";
import type { Target } from "./targets.ts";

const BLOCK_ROWS = 8192;
const BLOCK_COLUMNS = 1024;
/** The limit on a block's decoded size. Only a block of one row may exceed it. */
const BLOCK_BYTES = 1024 * 1024;

/** A block, and how many points it has for each of its targets. */
export interface TargetBlock {
  readonly block: DeviceBlock;
  readonly targets: readonly Target[];
  readonly points: readonly number[];
  readonly encoderVersion: EncoderVersion;
}

export interface BlockStyle extends Pick<ResultSet, "timesOrdered" | "descending"> {
  readonly skipped: SkippedTargets;
  readonly encoderVersion: EncoderVersion;
}

/** Converts result batches to blocks for their targets. A target without values appears in no block. */
export class TargetBlocks {
  /** For each source device, the sets of targets that share a block. */
  readonly #together = new Map<string | undefined, readonly (readonly Target[])[]>();
  readonly #style: BlockStyle;

  constructor(targets: readonly Target[], style: BlockStyle) {
    this.#style = style;
    for (const [source, ofSource] of Map.groupBy(targets, ({ sourceDevice }) => sourceDevice))
      this.#together.set(source, [...Map.groupBy(ofSource, blockKeyOf).values()].flatMap(inBlockWidths));
  }

  *of(batch: ColumnBatch): Generator<TargetBlock> {
    if (batch.rows === 0) return;
    for (const [source, rows] of this.#bySource(batch))
      for (const targets of this.#together.get(source) ?? []) yield* blocksOfDevice(rows, targets, this.#style);
  }

  #bySource(batch: ColumnBatch): Iterable<readonly [string | undefined, ColumnBatch]> {
    if (this.#together.has(undefined)) return [[undefined, batch]];
    const devices = columnAt(batch, 0);
    if (this.#style.timesOrdered) return [[String(valueAt(devices, 0)), batch]];
    // ORDER BY has interleaved the devices.
    const rows = Map.groupBy(new Uint32Array(batch.rows).keys(), (row) => String(valueAt(devices, row)));
    return Array.from(rows, ([device, some]) => [device, takeRows(batch, Uint32Array.from(some))]);
  }
}

/** Returns the blocks for targets of one device and one range. */
export function* blocksOfDevice(
  rows: ColumnBatch,
  all: readonly Target[],
  { descending, encoderVersion, skipped }: BlockStyle,
): Generator<TargetBlock> {
  const targets = all.filter((target) => !skipped.has(target));
  if (targets.length === 0) return;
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
    const [have, want] = [typeName(own.type), typeName(type)];
    if (have === want || canWiden(have, want)) return castColumn(own, want) ?? own;
    const { column, unfit } = exactNumbers(own, type);
    if (unfit === undefined) return column;
    const message = `INTO: ${path} is ${want}, but its column ${target.column.name} has the value ${unfit}: use CAST, or another target`;
    const details = { path, have, want, column: target.column.name };
    skipped.addValues(target, new RingtideError("TYPE_MISMATCH", message, { details }));
    return column;
  });
  return rowsWithValues({ rows: batch.rows, times: batch.times, columns });
}

/** Returns the blocks with only these targets. */
export function blocksWith(blocks: readonly TargetBlock[], kept: ReadonlySet<Target>): readonly TargetBlock[] {
  return blocks.flatMap((whole) => {
    const targets = whole.targets.filter((target) => kept.has(target));
    if (targets.length === whole.targets.length) return whole;
    if (targets.length === 0) return [];
    const { rows, times, columns: all } = blockBatch(whole.block.block);
    const columns = all.filter((_, at) => kept.has(whole.targets[at] as Target));
    return encode(rowsWithValues({ rows, times, columns }), targets, whole.encoderVersion);
  });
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
  return { block: { device, measurements, block, meanings }, targets, points, encoderVersion };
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

export function inBlockWidths(targets: readonly Target[]): (readonly Target[])[] {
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

function rowsWithValues(batch: ColumnBatch): ColumnBatch {
  const any = new Uint8Array(presenceBytes(batch.rows));
  for (const { present } of batch.columns) {
    if (present === undefined) return batch;
    for (let at = 0; at < any.length; at++) any[at] = (any[at] as number) | (present[at] as number);
  }
  return filterRows(batch, any);
}
