import type { Pacer } from "@ringtide/common";
import { clampedOffset } from "@ringtide/tsfile";
import type { StatisticsOf, TimeRange } from "../../api.ts";
import type { DataFile } from "../../files/data-file.ts";
import { type FileBlocks, FileSource } from "../../files/file-blocks.ts";
import type { CapturedDevice } from "../../scanning/device-queue.ts";
import type { StatisticsUse } from "../../scans.ts";
import { columnOfSeries, loadWanted, type Source, statisticsOfWanted, type Wanted } from "../../sources/source.ts";
import type { TaskWriter } from "./task-writer.ts";

/** A device at one moment, with its index in each file that has one, oldest first. */
export interface IndexedDevice {
  readonly device: CapturedDevice;
  readonly inFiles: readonly { readonly file: DataFile; readonly blocks: FileBlocks }[];
}

interface SlicedRequest {
  readonly range: TimeRange;
  /** These two only serve to estimate the work. See `ScanRequest`. */
  readonly takesStatistics: StatisticsUse["takesSpan"] | undefined;
  readonly needsBlock: ((statisticsOf: StatisticsOf) => boolean) | undefined;
  /** Called for each member of a pack. The event loop decodes those, so the task cannot count them. */
  readonly onDecoded: (device: CapturedDevice, member: Source, file: DataFile) => void;
}

interface TimeSlice {
  readonly range: TimeRange;
  readonly values: number;
  /** The memory of the blocks that are decoded at the same time. */
  readonly decodedBytes: number;
}

/** The cost of passing a block to a thread, in values: a fixed part, and one for each column of its header. */
const BLOCK_VALUES = 256;
const COLUMN_VALUES = 16;
/** A block that spans two slices is decoded twice, so a slice is at least this many blocks long. */
const MIN_BLOCKS = 8;
const VALUE_BYTES = 8;
const BLOCKS_PER_STEP = 64;

/** Divides a read of long series by time. All slices see the same state of the devices. */
export class SlicedDevices {
  readonly #request: SlicedRequest;
  readonly #devices: readonly IndexedDevice[];
  readonly #pacer: Pacer;

  constructor(request: SlicedRequest, devices: readonly IndexedDevice[], pacer: Pacer) {
    this.#request = request;
    this.#devices = devices;
    this.#pacer = pacer;
  }

  /** Estimates the work that a thread would take over. Stops counting at `enough`. */
  async values(enough: number): Promise<number> {
    let values = 0;
    await this.#visit(this.#request.needsBlock === undefined ? "sources" : "summaries", (source, decoded) => {
      // The event loop decodes single rows and the members of packs in any case.
      if (source instanceof FileSource || "bytes" in source)
        values += Math.max(0, decoded - COLUMN_VALUES * source.seriesIds.length);
      return values < enough;
    });
    return values;
  }

  /** Divides the range into consecutive slices. They depend only on the data and on `taskValues`. */
  async slices(taskValues: number): Promise<readonly TimeSlice[]> {
    const blocks: { readonly base: bigint; readonly first: number; readonly values: number }[] = [];
    const largest = this.#devices.map(() => 0);
    await this.#visit("sources", ({ base, first, seriesIds }, decoded, device) => {
      blocks.push({ base, first, values: decoded + BLOCK_VALUES + COLUMN_VALUES * seriesIds.length });
      largest[device] = Math.max(largest[device] as number, decoded);
      return true;
    });
    blocks.sort((a, b) => (a.base === b.base ? a.first - b.first : a.base < b.base ? -1 : 1));
    const together = largest.reduce((sum, values) => sum + values, 0);
    const total = blocks.reduce((sum, { values }) => sum + values, 0);
    const target = total / Math.ceil(total / Math.max(taskValues, MIN_BLOCKS * together));
    // Each value may have a time of its own.
    const decodedBytes = 2 * VALUE_BYTES * together;
    const slices: TimeSlice[] = [];
    let [{ from }, values] = [this.#request.range, 0];
    for (const block of blocks) {
      const start = values < target ? from : block.base + BigInt(block.first);
      if (start > from) {
        slices.push({ range: { from, to: start - 1n }, values, decodedBytes });
        [from, values] = [start, 0];
      }
      values += block.values;
    }
    return [...slices, { range: { from, to: this.#request.range.to }, values, decodedBytes }];
  }

  async addTo(writer: TaskWriter, range: TimeRange): Promise<void> {
    for (const { device, inFiles } of this.#devices) {
      const isWanted = (source: Source) => isNeeded(source, device, range);
      writer.beginDevice(device, range);
      for (const { file, blocks } of inFiles) {
        const sources = blocks.sources(range).filter(isWanted);
        if (sources[0] instanceof FileSource) writer.addBlocks(file, sources as FileSource[]);
        else
          for (const member of sources) {
            const batch = await loadWanted(member, device.wanted, []);
            writer.addRows(device, member, { batch, from: 0, to: batch.rows });
            this.#request.onDecoded(device, member, file);
          }
        if (this.#pacer.isDue) await this.#pacer.pace();
      }
      for (const source of device.inMemory.filter(isWanted)) {
        writer.addInMemory(device, source);
        if (this.#pacer.isDue) await this.#pacer.pace();
      }
      writer.endDevice();
    }
  }

  /**
   * Calls `take` with each source that the read needs and the values that it will decode, until `take` returns false.
   * With `summaries`, it skips the blocks of which a summary shows that they are not decoded.
   */
  async #visit(
    unit: keyof FileBlocks,
    take: (source: Source, decoded: number, device: number) => boolean,
  ): Promise<void> {
    const { range } = this.#request;
    let steps = 0;
    for (const [at, { device, inFiles }] of this.#devices.entries()) {
      const wanted = device.wanted.filter((_, i) => device.series[i]?.isOptional !== true);
      const pending = [...inFiles.flatMap(({ blocks }) => blocks[unit](range)), ...device.inMemory].reverse();
      for (let source = pending.pop(); source !== undefined; source = pending.pop()) {
        if (++steps % BLOCKS_PER_STEP === 0 && this.#pacer.isDue) await this.#pacer.pace();
        if (!isNeeded(source, device, range)) continue;
        const decoded = this.#decodedValues(source, wanted);
        if (source.parts === undefined) {
          if (!take(source, decoded, at)) return;
        } else if (decoded > 0) for (const part of source.parts().toReversed()) pending.push(part);
      }
    }
  }

  #decodedValues(source: Source, wanted: readonly Wanted[]): number {
    const { takesStatistics, needsBlock } = this.#request;
    const columns = wanted.map(({ id }, i) => columnOfSeries(source, id, i));
    const statisticsOf = (i: number) => statisticsOfWanted(source, wanted[i] as Wanted, i);
    if (takesStatistics?.(source.base, source.first, source.last) === true || needsBlock?.(statisticsOf) === false)
      return 0;
    return columns.reduce(
      (values, column) =>
        column < 0 ? values : values + Math.max(source.rows, source.decodedBytes(column) / VALUE_BYTES),
      0,
    );
  }
}

/** True if a source may have points of a wanted series in the range that have not expired. */
export function isNeeded(source: Source, device: CapturedDevice, range: TimeRange): boolean {
  const { base, first, last } = source;
  const from = Math.max(clampedOffset(base, device.from), clampedOffset(base, range.from));
  if (last < from || first > clampedOffset(base, range.to)) return false;
  return device.series.some((_, i) => columnOfSeries(source, device.seriesId(i), i) >= 0);
}
