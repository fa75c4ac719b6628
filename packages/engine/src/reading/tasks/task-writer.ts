import { ByteWriter, hasCode, type SharedFile } from "@ringtide/common";
import {
  type BatchRows,
  bytesOfRows,
  type ColumnBatch,
  concatBatches,
  type Range,
  selectColumns,
  sliceBatch,
} from "@ringtide/tsfile";
import type { BlockCounts, TimeRange } from "../../api.ts";
import type { DataFile } from "../../files/data-file.ts";
import type { FileSource } from "../../files/file-blocks.ts";
import { addCounts } from "../../reads.ts";
import type { CapturedDevice } from "../../scanning/device-queue.ts";
import { MemoryRows } from "../../scanning/memory-rows.ts";
import type { ScannedSeries, ScanTask, TaskCounts, TaskData } from "../../scans.ts";
import { type BlockSource, columnsOfWanted, type Source } from "../../sources/source.ts";
import { encodeDeletion } from "../../store/records.ts";
import type { ReadLimits } from "../eras.ts";

/** The records that follow a device in `TaskData.bytes`, oldest version first. The format never leaves the process. */
export const Tag = {
  END: 0,
  DELETION: 1,
  /** The place of the device's index in a file. */
  INDEX_RANGE: 2,
  /** The part of that index that the task needs. */
  INDEX: 3,
  /** An encoded block of a memtable. */
  BLOCK: 4,
  /** Rows in `TaskData.batches`. */
  ROWS: 5,
  /** The start of the range, if a TTL has moved it. */
  FLOOR: 6,
} as const;

/** Decoded rows with the same types and era, which become one batch. */
interface RowGroup {
  readonly number: number;
  readonly series: readonly ScannedSeries[];
  readonly base: bigint;
  /** Few and large: `recent` is joined from time to time, so that no single step is long. */
  readonly joined: ColumnBatch[];
  recent: { readonly batch: ColumnBatch; readonly from: number; to: number }[];
  rows: number;
}

const RECENT_BATCHES = 128;

const sliceOf = ({ batch, from, to }: BatchRows): ColumnBatch => sliceBatch(batch, from, to);

/** Collects the data of a task. It copies everything, because caches and memtables keep using their buffers. */
export class TaskWriter implements ScanTask {
  readonly #limits: ReadLimits;
  readonly #range: TimeRange;
  readonly #order: TaskData["order"];
  readonly #writer = new ByteWriter(4096);
  readonly #files = new Map<DataFile, number>();
  readonly #groups = new Map<string, RowGroup>();
  #lastGroup: RowGroup | undefined;
  #rowBytes = 0;
  #decodedBytes = 0;
  #deviceCount = 0;

  constructor(limits: ReadLimits, range: TimeRange, order: TaskData["order"]) {
    this.#range = range;
    this.#order = order;
    this.#limits = limits;
  }

  get sizeBytes(): number {
    return this.#writer.length + this.#rowBytes + this.#decodedBytes;
  }

  /** Makes `sizeBytes` include this much for what the thread decodes at a time. */
  reserveDecoded(bytes: number): void {
    this.#decodedBytes = Math.max(this.#decodedBytes, bytes);
  }

  /** The position of a file in the task. The first call adds it. */
  numberOf(file: DataFile): number {
    const number = this.#files.get(file) ?? this.#files.size;
    this.#files.set(file, number);
    return number;
  }

  beginDevice(device: CapturedDevice, range: TimeRange): void {
    const writer = this.#writer.u32(device.series.length).u32(device.id);
    this.#deviceCount++;
    for (let i = 0; i < device.series.length; i++) writer.u32(device.seriesId(i));
    if (device.from > range.from) writer.u8(Tag.FLOOR).i64(device.from);
    for (const one of device.deletions)
      if (one.from <= range.to && one.to >= range.from)
        writer.u8(Tag.DELETION).f64(one.index).bytes(encodeDeletion(one));
  }

  addIndexRange(file: number, { start, length, crc }: Range): void {
    this.#writer.u8(Tag.INDEX_RANGE).u32(file).f64(start).u32(length).u32(crc);
  }

  addBlocks(file: DataFile, blocks: readonly FileSource[]): void {
    const writer = this.#writer.u8(Tag.INDEX).u32(this.numberOf(file)).u32(0);
    const start = writer.length;
    for (const block of blocks) block.writeEntry(writer);
    writer.memory.setUint32(start - 4, writer.length - start, true);
  }

  addInMemory(device: CapturedDevice, source: Source, memory = new MemoryRows()): void {
    if (!("bytes" in source)) {
      this.addRows(device, source, memory.rowsOf(device, source));
      return;
    }
    const { bytes, seriesIds, index } = source as BlockSource;
    const own = Array.from(new Set(columnsOfWanted(source, device.wanted)));
    const isWhole = own.length === seriesIds.length;
    const writer = this.#writer.u8(Tag.BLOCK).f64(index).u32(own.length);
    for (const id of isWhole ? seriesIds : own.map((column) => seriesIds[column] as number)) writer.u32(id);
    writer.bytes(isWhole ? bytes : selectColumns(bytes, own));
  }

  /** `batch` has the source's rows, with a column for each wanted series. */
  addRows(device: CapturedDevice, source: Source, { batch, from, to }: BatchRows): void {
    const rows = to - from;
    const group = this.#groupOf(device.series, source.base);
    this.#writer.u8(Tag.ROWS).f64(source.index).u32(group.number).u32(group.rows).u32(rows);
    group.rows += rows;
    const last = group.recent.at(-1);
    if (last?.batch === batch && last.to === from) last.to = to;
    else if (group.recent.push({ batch, from, to }) === RECENT_BATCHES) {
      group.joined.push(concatBatches(group.recent.map(sliceOf)));
      group.recent = [];
    }
    this.#rowBytes += bytesOfRows({ batch, from, to });
  }

  #groupOf(series: readonly ScannedSeries[], base: bigint): RowGroup {
    const last = this.#lastGroup;
    const isSame = last?.base === base && last.series.length === series.length;
    if (isSame && series.every(({ type }, i) => type === last.series[i]?.type)) return last;
    const key = `${base} ${series.map(({ type }) => type)}`;
    const group = this.#groups.get(key) ?? { number: this.#groups.size, series, base, joined: [], recent: [], rows: 0 };
    this.#groups.set(key, group);
    this.#lastGroup = group;
    return group;
  }

  endDevice(): void {
    this.#writer.u8(Tag.END);
  }

  async run<T>(work: (data: TaskData, files: readonly SharedFile[]) => Promise<T>): Promise<T> {
    const files = Array.from(this.#files.keys());
    const data = {
      files: files.map(({ record, name, path, minTime, maxTime }) => ({
        index: record.index,
        name,
        path,
        minTime,
        maxTime,
      })),
      bytes: this.#writer.finish() as Uint8Array<ArrayBuffer>,
      batches: Array.from(this.#groups.values(), ({ joined, recent }) =>
        concatBatches([...joined, ...recent.map(sliceOf)]),
      ),
      deviceCount: this.#deviceCount,
      range: this.#range,
      order: this.#order,
      limits: this.#limits,
    };
    const ended = Promise.withResolvers<void>();
    try {
      const shared = files.map((file) => file.lend(ended.promise));
      return await work(data, shared).catch((error: unknown) => {
        const damaged = hasCode(error, "DISK_CORRUPT") && files.find(({ path }) => path === error.details["path"]);
        throw damaged ? damaged.failureOf(error) : error;
      });
    } finally {
      ended.resolve();
    }
  }

  addCounts(counts: TaskCounts, to: BlockCounts): void {
    const files = Array.from(this.#files.keys()).filter((_, number) => counts.files.includes(number));
    addCounts({ ...counts, files: new Set(files) }, to);
  }
}
