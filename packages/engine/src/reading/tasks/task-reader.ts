import { assert, ByteReader, type Pacer, type SharedFile } from "@ringtide/common";
import { type ColumnBatch, openBlock } from "@ringtide/tsfile";
import type { BlockCounts, TimeRange } from "../../api.ts";
import { type FileBlocks, memberBlocks } from "../../files/file-blocks.ts";
import { CapturedDevice } from "../../scanning/device-queue.ts";
import { MergeMemory, SLICE_DEVICES, scanSlice } from "../../scanning/fleet-scan.ts";
import { runSteps } from "../../scanning/source-pass.ts";
import type { DevicesRequest, ScanOutput, ScanRequest, TaskCounts, TaskData } from "../../scans.ts";
import { DecodedSource } from "../../sources/decoded-source.ts";
import { blockSource, type Deletion, type Source } from "../../sources/source.ts";
import { decodeDeletion } from "../../store/records.ts";
import { scanOneDevice } from "../device-scan.ts";
import type { IndexedFile } from "../eras.ts";
import { scanTools } from "../scan.ts";
import { TaskFile } from "./task-file.ts";
import { Tag } from "./task-writer.ts";

/** A device as `TaskWriter` has written it. */
interface SentDevice {
  readonly id: number;
  /** The id of the device, and then those of its series. */
  readonly ids: Uint32Array;
  readonly deletions: Deletion[];
  floor: bigint | undefined;
  /** The blocks in files, and what came before the last of them. */
  readonly inFiles: FileBlocks[];
  inMemory: Source[];
}

/** Reads the devices of a task in a worker thread, in their order, with the same code as the event loop uses. */
export class TaskReader {
  /** Placeholders for the paths of the devices of the `ScanPart`. */
  readonly devices: readonly string[];
  /** The devices that have been parsed so far. */
  readonly #sent: SentDevice[] = [];
  readonly #data: TaskData;
  readonly #files: readonly TaskFile[];
  readonly #reader: ByteReader;
  readonly #pacer: Pacer;
  readonly #blocks: BlockCounts | undefined;

  constructor(data: TaskData, files: readonly SharedFile[], pacer: Pacer, countsBlocks: boolean) {
    this.devices = Array.from({ length: data.deviceCount }, (_, at) => String(at));
    this.#data = data;
    this.#files = data.files.map((file, at) => new TaskFile(file, files[at] as SharedFile));
    this.#reader = new ByteReader(data.bytes, "scan task");
    this.#pacer = pacer;
    this.#blocks = countsBlocks ? { inRange: 0, decoded: 0, rows: 0, files: new Set() } : undefined;
  }

  get counts(): TaskCounts | undefined {
    const blocks = this.#blocks;
    return blocks && { ...blocks, files: this.#files.flatMap((file, at) => (blocks.files.has(file) ? [at] : [])) };
  }

  /** Like `EngineReader.scan`, for `devices` or for one of them. The task applies its own range, TTLs and counts. */
  async *scan(asked: ScanRequest): AsyncGenerator<ScanOutput> {
    const { range, order, limits } = this.#data;
    const request = { ...asked, range: intersect(asked.range, range), blocks: this.#blocks };
    const sent = Array.from(request.devices as ArrayLike<string | number>, (name) => this.#deviceAt(Number(name)));
    const scanAlone = (device: CapturedDevice) =>
      scanOneDevice(device, this.#filesOf(sent[device.at] as SentDevice), request, limits, this.#pacer);
    if (order === "device" || sent.length === 1) {
      for (const [at, device] of sent.entries()) yield* scanAlone(capturedOf(device, request, at));
      return;
    }
    const tools = scanTools(limits, this.#pacer);
    const memory = new MergeMemory();
    for (let first = 0; first < sent.length; first += SLICE_DEVICES) {
      const slice = sent.slice(first, first + SLICE_DEVICES).map((device, i) => capturedOf(device, request, first + i));
      const files = this.#files.filter((file) => file.mayHaveTimes(request.range));
      yield* runSteps(scanSlice(slice, files, request, tools, memory), this.#pacer, request.signal);
    }
  }

  #deviceAt(position: number): SentDevice {
    assert(position < this.devices.length, "a task reads only its own devices");
    while (this.#sent.length <= position) this.#sent.push(this.#nextDevice());
    return this.#sent[position] as SentDevice;
  }

  #filesOf({ inFiles }: SentDevice): readonly IndexedFile[] {
    if (this.#data.order === "file") return this.#files;
    return inFiles.map((blocks) => ({ mayHaveTimes: () => true, blocksOf: async () => blocks }));
  }

  #nextDevice(): SentDevice {
    const reader = this.#reader;
    const ids = new Uint32Array(1 + reader.u32());
    for (let i = 0; i < ids.length; i++) ids[i] = reader.u32();
    const id = ids[0] as number;
    const device: SentDevice = { id, ids, deletions: [], floor: undefined, inFiles: [], inMemory: [] };
    for (let tag = reader.u8(); tag !== Tag.END; tag = reader.u8()) {
      if (tag === Tag.INDEX_RANGE)
        (this.#files[reader.u32()] as TaskFile).ranges.set(id, {
          start: reader.f64(),
          length: reader.u32(),
          crc: reader.u32(),
        });
      else if (tag === Tag.ROWS) device.inMemory.push(this.#nextRows(ids));
      else if (tag === Tag.BLOCK) device.inMemory.push(this.#nextBlock());
      else if (tag === Tag.FLOOR) device.floor = reader.i64();
      else if (tag === Tag.DELETION)
        device.deletions.push(decodeDeletion({ index: reader.f64(), deviceId: id }, reader.bytes()));
      else {
        // Rows before an index come from packs of older files.
        device.inFiles.push(...device.inMemory.map(memberBlocks), this.#nextIndex(id));
        device.inMemory = [];
      }
    }
    return device;
  }

  #nextIndex(deviceId: number): FileBlocks {
    const file = this.#files[this.#reader.u32()] as TaskFile;
    return file.ownBlocks(deviceId, this.#reader.bytes());
  }

  #nextBlock(): Source {
    const reader = this.#reader;
    const index = reader.f64();
    const seriesIds = Array.from({ length: reader.u32() }, () => reader.u32());
    const bytes = reader.bytes();
    return blockSource(index, seriesIds, openBlock(bytes), bytes);
  }

  #nextRows(ids: Uint32Array): Source {
    const reader = this.#reader;
    const index = reader.f64();
    const all = this.#data.batches[reader.u32()] as ColumnBatch;
    const from = reader.u32();
    const seriesIds: number[] = [];
    // All missing series have the id 0, whatever their type.
    for (let i = 1; i < ids.length; i++) seriesIds.push((ids[i] as number) || -1);
    return new DecodedSource(index, seriesIds, { batch: all, from, to: from + reader.u32() });
  }
}

function intersect(a: TimeRange, b: TimeRange): TimeRange {
  return { from: (a.from > b.from ? a : b).from, to: (a.to < b.to ? a : b).to };
}

function capturedOf(
  { ids, inMemory, deletions, floor }: SentDevice,
  { seriesOf, range }: DevicesRequest,
  at: number,
): CapturedDevice {
  const device = new CapturedDevice(at, seriesOf(at), ids);
  assert(ids.length === 1 + device.series.length, "a task reads the series for which it was planned");
  device.inMemory = inMemory;
  device.deletions = deletions;
  device.from = floor !== undefined && floor > range.from ? floor : range.from;
  return device;
}
