import { type Pacer, waitFor } from "@ringtide/common";
import type { Pack } from "@ringtide/tsfile";
import type { EntryPlace } from "../files/entry-places.ts";
import type { ScanOutput, ScanRequest } from "../scans.ts";
import { BlockReader } from "./block-reader.ts";
import { DeviceIndexes, type IndexEntry } from "./device-indexes.ts";
import type { CapturedDevice } from "./device-queue.ts";
import { PackViews, readPacks } from "./pack-reader.ts";
import type { ReadBuffer } from "./range-reads.ts";
import type { ScannedFile } from "./scanned-file.ts";
import { isOutput, type Layer, type SourcePass, type Steps, stepsOf } from "./source-pass.ts";

/** A device with a larger index in one file is read by itself there. */
export const MAX_INDEX_BYTES = 128 * 1024;
/** The index entries that are read at a time. */
const INDEX_BYTES = 2 * 1024 * 1024;
const MAX_ENTRIES = 4096;
const DEVICES_PER_STEP = 64;

/** What the scans of a replica and those of a task have in common. Each scan has its own. */
export interface ScanTools {
  readonly pacer: Pacer;
  readonly indexBuffer: ReadBuffer;
  readonly bodyBuffer: ReadBuffer;
  /** See `DataFile.entriesOf`. */
  entriesOf(file: ScannedFile, deviceIds: Uint32Array): Promise<readonly EntryPlace[]>;
  /** See `scanOneDevice`. */
  scanAlone(device: CapturedDevice, files: readonly ScannedFile[], request: ScanRequest): AsyncGenerator<ScanOutput>;
}

/** Entries of a file's index that are in memory together. */
export interface LoadedEntries {
  readonly indexes: DeviceIndexes;
  readonly packs: readonly Pack[];
  readonly own: readonly OwnEntry[];
}

/** A device with blocks of its own, by its position in the selection. A large index is not loaded. */
interface OwnEntry {
  readonly at: number;
  readonly entry: IndexEntry | undefined;
}

/** A data file, as a scan of many devices reads it. */
export class FileLayer<File extends ScannedFile = ScannedFile> implements Layer {
  readonly file: File;
  readonly name: string;
  readonly minTime: bigint;
  readonly maxTime: bigint;
  readonly #tools: ScanTools;

  constructor(file: File, tools: ScanTools) {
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
    const { selection } = pass;
    const places = yield* waitFor(this.#tools.entriesOf(file, pass.deviceIds));
    const indexes = new DeviceIndexes(file, pass.request, this.#tools.indexBuffer);
    for (let next = 0; next < places.length; ) {
      const loaded: IndexEntry[] = [];
      const listed: OwnEntry[] = [];
      indexes.clear();
      const end = Math.min(places.length, next + MAX_ENTRIES);
      for (; next < end && indexes.sizeBytes < INDEX_BYTES; next++) {
        const place = places[next] as EntryPlace;
        const { deviceId, start, length } = place;
        const first = deviceId === undefined ? -1 : pass.firstRead(selection.positionOf(deviceId));
        if (deviceId !== undefined && first < 0) continue;
        const isLarge = deviceId !== undefined && length > maxOwnBytes && file.cachedPack(start) === undefined;
        const entry = isLarge ? undefined : indexes.add(place);
        if (entry !== undefined) loaded.push(entry);
        for (let at = first; at >= 0; at = pass.firstRead(selection.nextListing?.[at] ?? -1))
          listed.push({ at, entry });
      }
      if (!indexes.isLoaded) yield indexes.load();
      // The entry of a single device may turn out to be a pack.
      const packs = loaded.filter(({ pack }) => pack !== undefined).map(({ pack }) => pack as Pack);
      const own = listed.filter(({ entry }) => entry?.pack === undefined);
      yield* use({ indexes, packs, own });
      yield;
    }
  }

  *#readEntries(pass: SourcePass, views: PackViews, { indexes, packs, own }: LoadedEntries): Steps {
    yield* readPacks(pass, views, this.file, packs);
    if (own.length === 0) return;
    const blocks = new BlockReader(pass, this.file, indexes, this.#tools.bodyBuffer);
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
    for (const step of stepsOf(this.#tools.scanAlone(pass.capture(at), [this.file], pass.request))) {
      if (isOutput(step) && step.kind === "rows") pass.countRows(at, step.rows);
      yield step;
      if (pass.isRead[at] === 0) return;
    }
  }
}
