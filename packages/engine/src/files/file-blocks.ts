import { assert, type ByteWriter } from "@ringtide/common";
import {
  type BlockRef,
  type BlockRun,
  type ColumnBatch,
  type ColumnStatistics,
  clampedOffset,
  type DeviceIndex,
  EMPTY_STATISTICS,
  joinStatistics,
  type Value,
} from "@ringtide/tsfile";
import type { TimeRange } from "../api.ts";
import { ALL_TIMES } from "../reads.ts";
import type { Source, SourcePlace } from "../sources/source.ts";

/** What the blocks of a device need from their file. */
export interface BlockHolder {
  /** The log position of the file. */
  readonly index: number;
  readonly place: SourcePlace;
  /** Called when a summary has increased `sizeBytes`. */
  readonly onGrowth: (blocks: OwnBlocks) => void;
}

/** A block in a file. It is created for one read, and finds its statistics in the index on demand. */
export class FileSource implements Source {
  readonly index: number;
  readonly seriesIds: readonly number[];
  readonly rows: number;
  readonly base: bigint;
  readonly first: number;
  readonly last: number;
  readonly place: SourcePlace;
  readonly #blocks: DeviceIndex;
  readonly #run: BlockRun;
  readonly #block: number;

  constructor({ index, place }: BlockHolder, blocks: DeviceIndex, run: BlockRun, block: number) {
    this.index = index;
    this.seriesIds = run.seriesIds;
    this.rows = blocks.rows(block);
    this.base = run.base;
    this.first = blocks.firstTime(block);
    this.last = blocks.lastTime(block);
    this.place = place;
    this.#blocks = blocks;
    this.#run = run;
    this.#block = block;
  }

  get hasRegularTimes(): boolean {
    return this.#blocks.hasRegularTimes(this.#block);
  }

  statistics(column: number): ColumnStatistics {
    return this.#blocks.statistics(this.#block, column);
  }

  decodedBytes(column: number): number {
    return this.#blocks.decodedBytes(this.#block, column);
  }

  async load(columns: readonly number[]): Promise<ColumnBatch> {
    const [take] = await this.place.loadMany([{ source: this, columns }]);
    assert(take !== undefined, "a result for each request");
    return take();
  }

  /** Identifies a column within the file. */
  keyOf(column: number): number {
    return this.#blocks.columnKey(this.#block, column);
  }

  ref(): BlockRef {
    return this.#blocks.ref(this.#run, this.#block);
  }

  writeEntry(writer: ByteWriter): void {
    this.#blocks.writeEntry(this.#run, this.#block, writer);
  }
}

/** Approximate memory of a cache entry, of a summary, and of the joined statistics of a column without their texts. */
const ENTRY_BYTES = 200;
const SUMMARY_BYTES = 700;
const STATISTICS_BYTES = 300;
/** A summary of a part of an era covers this many blocks, or this many smaller summaries. */
const FAN_OUT = 16;

/** What one file has of one device. */
export interface FileBlocks {
  /** The blocks that overlap the range. Those that share a series are in time order. */
  sources(range: TimeRange): Source[];
  /**
   * Like `sources`, but summaries replace the blocks that lie within the range: one for an era that lies within it, and
   * otherwise a few for runs of blocks. An aggregate or a filter then costs a step per file instead of one per block.
   */
  summaries(range: TimeRange): Source[];
}

/** The rows of a device in a pack. */
export function memberBlocks(member: Source): FileBlocks {
  const { base, first, last } = member;
  const sources = ({ from, to }: TimeRange) =>
    first <= clampedOffset(base, to) && last >= clampedOffset(base, from) ? [member] : [];
  return { sources, summaries: sources };
}

/** The blocks that a device has for itself in one file. This is what the index cache holds. */
export class OwnBlocks implements FileBlocks {
  readonly deviceId: number;
  readonly #holder: BlockHolder;
  readonly #index: DeviceIndex;
  /** By their first block and their number of blocks. */
  #summaries: Map<string, Source> | undefined;
  #sizeBytes: number;

  constructor(holder: BlockHolder, deviceId: number, index: DeviceIndex) {
    this.deviceId = deviceId;
    this.#holder = holder;
    this.#index = index;
    this.#sizeBytes = ENTRY_BYTES + index.sizeBytes;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  sources(range: TimeRange): Source[] {
    const sources: Source[] = [];
    for (const run of this.#index.runs) this.#addBlocks(sources, run, range);
    return sources;
  }

  summaries(range: TimeRange): Source[] {
    const { runs } = this.#index;
    const sources: Source[] = [];
    for (const ofEra of runs.length === 1 ? [runs] : Map.groupBy(runs, ({ base }) => base).values()) {
      const { from, to } = ofEra[0] as BlockRun;
      const hasSeveral = ofEra.length > 1 || to - from > 1;
      if (hasSeveral && ofEra.every((run) => this.#isWithin(run, range))) sources.push(this.#summaryOf(ofEra));
      else for (const run of ofEra) this.#addSummaries(sources, run, range, Number.POSITIVE_INFINITY);
    }
    return sources;
  }

  /** Summaries begin at multiples of their length, so that all ranges share them. None has more than `maxBlocks`. */
  #addSummaries(sources: Source[], run: BlockRun, range: TimeRange, maxBlocks: number): void {
    const index = this.#index;
    const from = clampedOffset(run.base, range.from);
    const to = clampedOffset(run.base, range.to);
    const fits = (block: number, count: number): boolean =>
      count <= maxBlocks && block % count === 0 && block + count <= run.to && index.lastTime(block + count - 1) <= to;
    for (let block = index.firstFrom(run, from); block < run.to && index.firstTime(block) <= to; ) {
      let count = 1;
      if (index.firstTime(block) >= from) while (fits(block, count * FAN_OUT)) count *= FAN_OUT;
      if (count === 1) sources.push(new FileSource(this.#holder, index, run, block));
      else sources.push(this.#summaryOf([{ ...run, from: block, to: block + count }]));
      block += count;
    }
  }

  #addBlocks(sources: Source[], run: BlockRun, range: TimeRange): void {
    const index = this.#index;
    const to = clampedOffset(run.base, range.to);
    let block = index.firstFrom(run, clampedOffset(run.base, range.from));
    for (; block < run.to && index.firstTime(block) <= to; block++)
      sources.push(new FileSource(this.#holder, index, run, block));
  }

  #isWithin({ base, from, to }: BlockRun, range: TimeRange): boolean {
    return (
      this.#index.firstTime(from) >= clampedOffset(base, range.from) &&
      this.#index.lastTime(to - 1) <= clampedOffset(base, range.to)
    );
  }

  #summaryOf(runs: readonly BlockRun[]): Source {
    const { base, from: firstBlock } = runs[0] as BlockRun;
    const blocks = runs.reduce((count, { from, to }) => count + to - from, 0);
    const key = `${firstBlock} ${blocks}`;
    const known = this.#summaries?.get(key);
    if (known !== undefined) return known;
    const index = this.#index;
    const seriesIds = Array.from(new Set(runs.flatMap((run) => run.seriesIds)));
    const joined = new Map<number, ColumnStatistics | undefined>();
    let rows = 0;
    for (const { from, to } of runs) for (let block = from; block < to; block++) rows += index.rows(block);
    const summary: Source = {
      index: this.#holder.index,
      seriesIds,
      rows,
      base,
      first: runs.reduce((first, { from }) => Math.min(first, index.firstTime(from)), Number.POSITIVE_INFINITY),
      last: runs.reduce((last, { to }) => Math.max(last, index.lastTime(to - 1)), 0),
      statistics: (column) => {
        if (joined.has(column)) return joined.get(column);
        const statistics = join(index, runs, seriesIds[column] as number, column);
        joined.set(column, statistics);
        this.#grow(statisticsBytes(statistics));
        return statistics;
      },
      decodedBytes: () => 0,
      load: () => Promise.reject(new Error("a summary has no rows")),
      parts: () => {
        const parts: Source[] = [];
        for (const run of runs) this.#addSummaries(parts, run, ALL_TIMES, blocks - 1);
        return parts;
      },
      place: this.#holder.place,
    };
    this.#summaries ??= new Map();
    this.#summaries.set(key, summary);
    this.#grow(SUMMARY_BYTES + 8 * seriesIds.length);
    return summary;
  }

  #grow(bytes: number): void {
    this.#sizeBytes += bytes;
    this.#holder.onGrowth(this);
  }
}

/** Combines the statistics of one series. Undefined if its blocks are not in time order. */
function join(
  index: DeviceIndex,
  runs: readonly BlockRun[],
  seriesId: number,
  guess: number,
): ColumnStatistics | undefined {
  let joined = EMPTY_STATISTICS;
  for (const { seriesIds, from, to } of runs) {
    const column = seriesIds[guess] === seriesId ? guess : seriesIds.indexOf(seriesId);
    if (column < 0) continue;
    for (let block = from; block < to; block++) {
      const statistics = index.statistics(block, column);
      if (joined.count > 0 && statistics.count > 0 && statistics.firstTime <= joined.lastTime) return undefined;
      joined = joinStatistics(joined, statistics);
    }
  }
  return joined;
}

/** The approximate memory of statistics that are cached. */
export function statisticsBytes(statistics: ColumnStatistics | undefined): number {
  return STATISTICS_BYTES + textBytes(statistics?.first) + textBytes(statistics?.last);
}

/** The memory of a value beyond its slot. */
export function textBytes(value: Value | undefined): number {
  return typeof value === "string" ? 2 * value.length : 0;
}
