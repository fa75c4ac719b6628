import { asRingtideError, type Clock, type Disk, type Logger, RingtideError, sleep } from "@ringtide/common";
import { digestFile } from "@ringtide/tsfile";
import type { FileIdentity } from "../api.ts";
import type { FileRecord } from "../store/records.ts";
import { DataFile, type FilePlace } from "./data-file.ts";
import { linkIncoming, takeIncoming } from "./directory.ts";
import type { IndexCache } from "./index-cache.ts";

/** Tracks the reads that need the files of their start time to stay open. */
class Holds {
  readonly #open = new Set<PromiseWithResolvers<void>>();

  /** Returns a function that ends the hold. */
  begin(): () => void {
    const hold = Promise.withResolvers<void>();
    this.#open.add(hold);
    return () => {
      this.#open.delete(hold);
      hold.resolve();
    };
  }

  /** Resolves when all holds that are open now have ended. */
  async ended(): Promise<void> {
    await Promise.all(Array.from(this.#open, ({ promise }) => promise));
  }

  endAll(): void {
    for (const { resolve } of this.#open) resolve();
    this.#open.clear();
  }
}

/** The pause between freeing two deleted files. Freeing a lot of space at once delays the log's fsyncs. */
const GIVE_BACK_PAUSE_MS = 50;

export interface DataFilesOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly directory: string;
  readonly group: number;
  readonly logger: Logger;
  readonly indexCache: IndexCache;
}

/** Manages the open data files of a replica, including damaged ones. */
export class DataFiles {
  readonly #options: DataFilesOptions;
  readonly #place: FilePlace;
  readonly #listeners: ((file: FileIdentity) => void)[] = [];
  readonly #holds = new Holds();
  #list: readonly DataFile[] = [];
  /** Resolves when the files that were replaced are closed. */
  #closing: Promise<void> = Promise.resolve();
  #losses = 0;

  private constructor(options: DataFilesOptions) {
    const { disk, directory, group, indexCache } = options;
    this.#options = options;
    const onDamage = (file: DataFile, reason: RingtideError) => this.#damaged(file, reason);
    this.#place = { disk, directory, group, indexCache, onDamage };
  }

  /** Opens the files of the manifest, oldest first. Marks those that are missing or damaged. */
  static async open(options: DataFilesOptions, records: readonly FileRecord[]): Promise<DataFiles> {
    const files = new DataFiles(options);
    const list: DataFile[] = [];
    try {
      for (const record of records) list.push(await DataFile.openAnyway(files.#place, record));
    } catch (error) {
      await Promise.all(list.map((file) => file.close()));
      throw error;
    }
    files.#list = list;
    return files;
  }

  /** The files, oldest first. The list is replaced, never mutated, so a read keeps the list that it started with. */
  get list(): readonly DataFile[] {
    return this.#list;
  }

  /**
   * Counts the changes of the list that may have removed points: salvages, and compactions that wrote fewer points than
   * they read. While it stays the same, every point that was in a file still is.
   */
  get losses(): number {
    return this.#losses;
  }

  get damaged(): readonly DataFile[] {
    return this.#list.filter((file) => file.isDamaged);
  }

  onDamage(listener: (file: FileIdentity) => void): void {
    this.#listeners.push(listener);
  }

  #damaged(file: DataFile, reason: RingtideError): void {
    this.#options.logger.error("a data file is damaged", { file: file.name, reason: reason.message });
    if (!this.#list.includes(file)) return;
    for (const listener of this.#listeners) listener(file.identity);
  }

  /** Opens a file that was just written. `add` puts it into the list. */
  async openWritten(record: FileRecord): Promise<DataFile> {
    return DataFile.open(this.#place, record);
  }

  /** Like `openWritten`. Marks the file if it is missing or damaged. */
  async openAnyway(record: FileRecord): Promise<DataFile> {
    return DataFile.openAnyway(this.#place, record);
  }

  add(file: DataFile): void {
    this.#list = [...this.#list, file];
  }

  /** Keeps all current files open, also those that others replace, until the returned function is called. */
  hold(): () => void {
    return this.#holds.begin();
  }

  /** Resolves when all holds that are open now have ended. */
  released(): Promise<void> {
    return this.#holds.ended();
  }

  /** Replaces the inputs of a compaction with its output in the list. */
  swap(gone: readonly DataFile[], made: DataFile | undefined): void {
    if (gone.reduce((points, { record }) => points + record.points, 0) !== (made?.record.points ?? 0)) this.#losses++;
    const list = this.#list.filter((file) => !gone.includes(file));
    this.#list = (made === undefined ? list : [...list, made]).sort((a, b) => a.record.order - b.record.order);
  }

  /** Replaces damaged files with salvaged ones. Reports those missing on this node, so that they are repaired. */
  exchange(gone: readonly DataFile[], made: readonly DataFile[]): void {
    if (gone.length > 0) this.#losses++;
    const list = this.#list.filter((file) => !gone.includes(file));
    this.#list = [...list, ...made].sort((a, b) => a.record.order - b.record.order);
    for (const { isDamaged, identity } of made)
      if (isDamaged) for (const listener of this.#listeners) listener(identity);
  }

  /** Deletes files that are no longer in the list. Their contents stay readable until all current holds have ended. */
  async remove(gone: readonly DataFile[]): Promise<void> {
    const { disk, directory } = this.#options;
    try {
      for (const { path } of gone) await disk.unlink(path);
      await disk.syncDir(directory);
    } finally {
      const closed = this.#holds.ended().then(() => this.#giveBack(gone));
      this.#closing = Promise.all([this.#closing, closed]).then(() => undefined);
    }
  }

  /** Closes deleted files one at a time, which frees their disk space. */
  async #giveBack(gone: readonly DataFile[]): Promise<void> {
    const { clock, logger } = this.#options;
    for (const [i, file] of gone.entries()) {
      if (i > 0) await sleep(clock, GIVE_BACK_PAUSE_MS);
      await file.close().catch((error: unknown) => {
        logger.warn("failed to close a deleted data file", { file: file.name, reason: String(error) });
      });
    }
  }

  clearCache(): void {
    this.#place.indexCache.clear();
  }

  find(name: string): DataFile {
    const found = this.#list.find((file) => file.name === name);
    if (found === undefined)
      throw new RingtideError("DISK_NOT_FOUND", `${name} is not in the manifest of group ${this.#options.group}`, {
        details: { file: name },
      });
    return found;
  }

  /** Replaces a file with the copy at `path`, which must already be verified. */
  async replace(name: string, path: string): Promise<void> {
    const { disk, directory, logger } = this.#options;
    const { identity, record } = this.find(name);
    await linkIncoming(disk, directory, path, identity);
    await takeIncoming(disk, directory, identity);
    await disk.syncDir(directory);
    const opened = await DataFile.open(this.#place, record);
    const before = this.find(name);
    this.#list = this.#list.map((file) => (file === before ? opened : file));
    logger.info("data file replaced with an intact copy", { file: name });
    await before.retire();
  }

  async close(): Promise<void> {
    this.#holds.endAll();
    await this.#closing;
    await closeAll(this.#list);
  }
}

async function closeAll(files: readonly DataFile[]): Promise<void> {
  await Promise.all(files.map((file) => file.close()));
}

/** Computes the digest of the file at a path. */
type FileDigester = (path: string) => Promise<string>;

/** Returns a digester that calls `pause` after each chunk, so that other work can run. */
export function pacedDigester(disk: Disk, pause: (bytes: number) => Promise<void>): FileDigester {
  return async (path) => (await digestFile(disk, path, pause)).digest;
}

/** Compares the file at `path` with `file`. Returns an error that describes the difference, or undefined. */
export async function findFault(
  disk: Disk,
  path: string,
  file: FileIdentity,
  digester: FileDigester,
): Promise<RingtideError | undefined> {
  const fault = (problem: string, cause?: RingtideError) =>
    new RingtideError("DISK_CORRUPT", `${path} does not match ${file.name} in the manifest: ${problem}`, {
      details: { path, file: file.name },
      ...(cause === undefined ? {} : { cause }),
    });
  try {
    const stat = await disk.stat(path);
    if (stat === undefined) return fault("it is missing");
    if (stat.sizeBytes !== file.sizeBytes) return fault(`it has ${stat.sizeBytes} bytes, not ${file.sizeBytes}`);
    const digest = await digester(path);
    return digest === file.digest ? undefined : fault(`its digest is ${digest}, not ${file.digest}`);
  } catch (error) {
    const known = asRingtideError(error);
    if (known.code === "DISK_CORRUPT" || known.code === "DISK_NOT_FOUND") return fault(known.message, known);
    throw error;
  }
}
