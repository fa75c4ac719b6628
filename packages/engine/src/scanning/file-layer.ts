import { type Pacer, waitFor } from "@ringtide/common";
import type { Pack } from "@ringtide/tsfile";
import type { EntryPlace } from "../files/entry-places.ts";
import type { ScanOutput, ScanRequest } from "../scans.ts";
import { BlockReader } from "./block-reader.ts";
import { DeviceIndexes, type IndexEntry } from "./device-indexes.ts";
import type { CapturedDevice } from "./device-queue.ts";
import { PackViews, readPacks } from "./pack-reader.ts";
import type { ScannedFile } from "./scanned-file.ts";
import { isOutput, type Layer, type SourcePass, type Steps, stepsOf } from "./source-pass.ts";

/** A device with a larger index in one file is read by itself there. */
export const MAX_INDEX_BYTES = 128 * 1024;
/** The index entries that are read at a time. */
const INDEX_BYTES = 2 * 1024 * 1024;
const MAX_ENTRIES = 4096;
const DEVICES_PER_STEP = 64;

/** What the scans of a replica and those of a task have in common. */
export interface ScanTools {
  readonly pacer: Pacer;
  /** See `DataFile.entriesOf`. */
  entriesOf(file: ScannedFile, deviceIds: Uint32Array): Promise<readonly EntryPlace[]>;
  /** See `scanOneDevice`. */
  scanAlone(device: CapturedDevice, files: readonly ScannedFile[], request: ScanRequest): AsyncGenerator<ScanOutput>;
}

/** Entries of a file's index that are in memory together. */
export interface LoadedEntries {
  readonly indexes: DeviceIndexes;
  readonly packs: readonly Pack[];
  /** The devices with blocks of their own, as positions in the selection. A large index is not loaded. */
  readonly own: readonly { readonly at: number; readonly entry: IndexEntry | undefined }[];
}

/** A data file, as a scan of many devices reads it. */
export class FileLayer implements Layer {
  readonly file: ScannedFile;
  readonly name: string;
  readonly minTime: bigint;
  readonly maxTime: bigint;
  readonly #tools: ScanTools;

  constructor(file: ScannedFile, tools: ScanTools) {
    this.file = file;
    this.name = String(file.record.index);
    this.minTime = file.minTime;
    this.maxTime = file.maxTime;
    this.#tools = tools;
  }

  read(pass: SourcePass): Steps {
    const views = new PackViews(pass);
    return this.forEachEntry(pass, MAX_INDEX_BYTES, (entries) => this.#readEntries(pass, views, entries));
  }

  /** Loads the entries of the pass's devices, some at a time. An entry of one device is loaded only up to `maxOwnBytes`. */
  *forEachEntry(pass: SourcePass, maxOwnBytes: number, use: (entries: LoadedEntries) => Steps): Steps {
    const { file } = this;
    const { selection, isRead } = pass;
    const places = yield* waitFor(this.#tools.entriesOf(file, pass.deviceIds));
    const indexes = new DeviceIndexes(file, pass.request);
    for (let next = 0; next < places.length; ) {
      const found: { readonly listings: readonly number[]; readonly entry: IndexEntry | undefined }[] = [];
      indexes.clear();
      const end = Math.min(places.length, next + MAX_ENTRIES);
      for (; next < end && indexes.sizeBytes < INDEX_BYTES; next++) {
        const place = places[next] as EntryPlace;
        const { deviceId, length } = place;
        const listings = deviceId === undefined ? [] : selection.listingsOf(deviceId).filter((at) => isRead[at] === 1);
        if (deviceId !== undefined && listings.length === 0) continue;
        const isLarge = deviceId !== undefined && length > maxOwnBytes && file.cachedPack(place.start) === undefined;
        found.push({ listings, entry: isLarge ? undefined : indexes.add(place) });
      }
      if (!indexes.isLoaded) yield indexes.load();
      const packs: Pack[] = [];
      const own: LoadedEntries["own"][number][] = [];
      for (const { listings, entry } of found)
        if (entry?.pack !== undefined) packs.push(entry.pack);
        else for (const at of listings) own.push({ at, entry });
      yield* use({ indexes, packs, own });
      yield;
    }
  }

  *#readEntries(pass: SourcePass, views: PackViews, { indexes, packs, own }: LoadedEntries): Steps {
    yield* readPacks(pass, views, this.file, packs);
    if (own.length === 0) return;
    const blocks = new BlockReader(pass, this.file, indexes);
    const alone: number[] = [];
    for (const [i, { at, entry }] of own.entries()) {
      if (entry === undefined || !blocks.add(at, entry)) alone.push(at);
      if (blocks.isFull) yield* blocks.read();
      else if (i % DEVICES_PER_STEP === 0) yield;
    }
    yield* blocks.read();
    if (pass.needsOnlyTimes) pass.unread.push(...alone);
    else for (const at of alone) yield* this.#readAlone(pass, at);
  }

  *#readAlone(pass: SourcePass, at: number): Steps {
    const { selection, request } = pass;
    for (const step of stepsOf(
      this.#tools.scanAlone(selection.capture(at, request.range.from), [this.file], request),
    )) {
      if (isOutput(step) && step.kind === "rows") pass.countRows(at, step.rows);
      yield step;
      if (pass.isRead[at] === 0) return;
    }
  }
}
