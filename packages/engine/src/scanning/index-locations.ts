import type { Pacer } from "@ringtide/common";
import type { IndexRanges, Range } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import { type CapturedDevice, isRepeated, NO_ID } from "./device-queue.ts";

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

  has(file: DataFile): boolean {
    return this.#ranges.has(file);
  }

  async load(files: readonly DataFile[], pacer: Pacer): Promise<void> {
    const ids = this.#deviceIds.subarray(this.#start, this.#end);
    for (const file of files) {
      if (pacer.isDue) await pacer.pace();
      if (!this.has(file)) this.#ranges.set(file, (await file.locate(ids)).rangesOf(ids));
    }
  }

  /** Returns a function that finds a device's range in each of these loaded files. It reuses its result. */
  inAll(files: readonly DataFile[]): (device: CapturedDevice) => readonly (Range | undefined)[] {
    const all = files.map((file) => this.#ranges.get(file) as IndexRanges);
    const found = all.map((): Range | undefined => undefined);
    return ({ id, position }) => {
      for (let i = 0; i < all.length; i++) found[i] = id === NO_ID ? undefined : all[i]?.at(position - this.#start);
      return found;
    };
  }

  /** The ranges of a loaded file. Undefined for a device that the file does not contain, or outside of the window. */
  in(file: DataFile): (position: number) => Range | undefined {
    const ranges = this.#ranges.get(file) as IndexRanges;
    const start = this.#start;
    return (position) => ranges.at(position - start);
  }
}
