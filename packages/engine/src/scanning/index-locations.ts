import type { Pacer } from "@ringtide/common";
import type { IndexRanges, Range } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import { entryPlaces } from "../files/entry-places.ts";
import { type CapturedDevice, isRepeated } from "./device-queue.ts";
import type { ScanTools } from "./file-layer.ts";

/** A window has about this many ranges over all files, of 12 bytes each. */
const WINDOW_RANGES = 2 * 1024 * 1024;
const MIN_WINDOW_DEVICES = 512;

/**
 * Where the data files have the indexes of a scan's devices. A directory is ordered by id and a scan by slot, so any
 * run of devices needs all of a directory. This reads it once for a large window of devices, and keeps only their ranges.
 */
export class IndexLocations {
  readonly #deviceIds: Uint32Array;
  readonly #ranges = new Map<DataFile, IndexRanges>();
  #start = 0;
  #end = 0;

  /** Positions refer to `deviceIds`, which are in the order of the scan. */
  constructor(deviceIds: Uint32Array) {
    this.#deviceIds = deviceIds;
  }

  /** The position after the window. */
  get end(): number {
    return this.#end;
  }

  /** Begins a new window if `position` is past the current one. */
  moveTo(position: number, fileCount: number): void {
    if (position < this.#end) return;
    this.#ranges.clear();
    this.#start = position;
    const devices = Math.max(MIN_WINDOW_DEVICES, Math.floor(WINDOW_RANGES / Math.max(1, fileCount)));
    this.#end = Math.min(position + devices, this.#deviceIds.length);
    while (isRepeated(this.#deviceIds, this.#end)) this.#end++;
  }

  /** Returns a function that finds the range of the device at a position of the window, if the file contains it. */
  async in(file: DataFile): Promise<(position: number) => Range | undefined> {
    const start = this.#start;
    const ids = this.#deviceIds.subarray(start, this.#end);
    const ranges = this.#ranges.get(file) ?? (await file.locate(ids)).rangesOf(ids);
    this.#ranges.set(file, ranges);
    return (position) => ranges.at(position - start);
  }

  /** Returns a function like `DataFile.entriesOf`, for these devices of the window. */
  finderFor(devices: readonly CapturedDevice[], pacer: Pacer): ScanTools["entriesOf"] {
    const positions = new Map<number, number>();
    for (const { id, position } of devices) positions.set(id, position);
    return async (file, deviceIds) => {
      const rangeAt = await this.in(file as DataFile);
      return entryPlaces({ indexOf: (id) => rangeAt(positions.get(id) as number) }, deviceIds, pacer);
    };
  }
}
