import { type Disk, forEachConcurrently, makeDirectory, parentDirectory, RingtideError } from "@ringtide/common";
import type { NamedFile } from "@ringtide/proto";
import { FILES_AT_ONCE } from "./concurrency.ts";
import { type BackedUpGroup, type Backup, bytesOf, identityOf } from "./manifest.ts";
import type { Progress } from "./progress.ts";
import { type Repository, refused } from "./repository.ts";
import { Uploads } from "./uploads.ts";
import { Examination } from "./verify.ts";

export interface FetchingOptions {
  readonly repository: Repository;
  readonly backup: Backup;
  readonly disk: Disk;
  /** Skip damaged files instead of failing. */
  readonly acceptsLoss: boolean;
  readonly progress?: Progress | undefined;
}

/** Downloads the files of a backup to a disk. */
export class Fetching {
  readonly #options: FetchingOptions;
  readonly #uploads: Uploads;
  readonly #examination: Examination;
  #doneBytes = 0;
  /** The expected total, for progress reports. */
  totalBytes = 0;

  private constructor(options: FetchingOptions, uploads: Uploads, examination: Examination) {
    this.#options = options;
    this.#uploads = uploads;
    this.#examination = examination;
  }

  /**
   * Rejects with BACKUP_DAMAGED if a file is missing. With `acceptsLoss`, reads the entire backup first instead,
   * because every node that restores a part of it must find the same losses.
   */
  static async open(options: FetchingOptions): Promise<Fetching> {
    const { repository, backup, acceptsLoss, progress } = options;
    const uploads = await Uploads.list(repository, await repository.history());
    const examination = new Examination(uploads, { isDeep: acceptsLoss, progress });
    await examination.examine(backup);
    const fetching = new Fetching(options, uploads, examination);
    await fetching.#requireNoFaults(acceptsLoss ? examination.faultsOf(backup) : []);
    for (const text of examination.faultsOf(backup)) repository.options.say(`skipped: ${text}`);
    return fetching;
  }

  async #requireNoFaults(accepted: readonly string[]): Promise<void> {
    const { repository, backup } = this.#options;
    const faults = this.#examination.faultsOf(backup);
    if (faults.length === 0) return;
    if (!(await repository.history()).backups.includes(backup.number))
      throw refused(`backup ${backup.number} was pruned while it was being read: choose another backup`);
    if (faults.length === accepted.length) return;
    for (const text of faults) repository.options.say(text);
    throw new RingtideError(
      "BACKUP_DAMAGED",
      `backup ${backup.number} has missing or corrupted files, listed above. Choose another backup with --backup, or restore the intact files with --accept-loss`,
    );
  }

  isLost(file: NamedFile): boolean {
    return this.#examination.isDamaged(file);
  }

  /** Whether the group's state file is intact. Without it, none of the group's rows can be read. */
  hasState({ stateParts }: BackedUpGroup): boolean {
    return !stateParts.some((part) => this.isLost(part));
  }

  /** Durably downloads the files that the directory does not have yet, and names each by `identityOf`. */
  async fetch(files: readonly NamedFile[], directory: string): Promise<void> {
    const { disk, backup } = this.#options;
    const accepted = this.#examination.faultsOf(backup);
    await makeDirectory(disk, directory);
    await forEachConcurrently(await missingIn(disk, directory, files), FILES_AT_ONCE, async (file) => {
      const path = `${directory}/${identityOf(file)}`;
      if (await this.#write(`${path}.part`, [file])) await disk.rename(`${path}.part`, path);
    });
    await this.#requireNoFaults(accepted);
  }

  /** Downloads a group's state file. */
  async fetchState({ stateParts }: BackedUpGroup, path: string): Promise<void> {
    const accepted = this.#examination.faultsOf(this.#options.backup);
    if (!(await this.#write(path, stateParts))) await this.#requireNoFaults(accepted);
  }

  /** Concatenates `files` into one file. Returns false if one of them is damaged. */
  async #write(path: string, files: readonly NamedFile[]): Promise<boolean> {
    const { disk, progress } = this.#options;
    await disk.unlink(path);
    const target = await disk.open(path, "create");
    try {
      let start = 0;
      for (const file of files) {
        const take = async (bytes: Uint8Array, offset: number) => {
          await target.write([bytes], start + offset);
          this.#doneBytes += bytes.length;
          progress?.(this.#doneBytes, this.totalBytes);
        };
        await this.#uploads.fetch(file, take).catch((error: unknown) => this.#examination.note(file, error));
        if (this.isLost(file)) return false;
        start += file.sizeBytes;
      }
      await target.datasync();
      return true;
    } finally {
      await target.close();
    }
  }
}

/** Returns the files that `fetch` has not yet downloaded to the directory, without duplicates. */
export async function missingIn(
  disk: Disk,
  directory: string,
  files: readonly NamedFile[],
): Promise<readonly NamedFile[]> {
  const there = new Set((await disk.stat(directory)) === undefined ? [] : await disk.list(directory));
  const once = new Map(files.map((file) => [identityOf(file), file]));
  return Array.from(once.values()).filter((file) => !there.has(identityOf(file)));
}

/** Returns the free disk space at a directory, which need not exist yet. */
export async function freeBytesAt(disk: Disk, directory: string): Promise<number> {
  let path = directory;
  while ((await disk.stat(path)) === undefined && parentDirectory(path) !== path) path = parentDirectory(path);
  return (await disk.space(path)).freeBytes;
}

export const stateBytesOf = (groups: readonly BackedUpGroup[]) => bytesOf(groups.map(({ state }) => state));
