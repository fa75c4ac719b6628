import { type Disk, inLanes, makeDirectory, RingtideError } from "@ringtide/common";
import type { NamedFile } from "@ringtide/proto";
import { FILES_AT_ONCE } from "./lanes.ts";
import { type BackedUpGroup, type Backup, bytesOf, identityOf } from "./manifest.ts";
import type { Progress } from "./progress.ts";
import { type Repository, refused } from "./repository.ts";
import { Uploads } from "./uploads.ts";
import { Examination } from "./verify.ts";

export interface FetchingOptions {
  readonly repository: Repository;
  readonly backup: Backup;
  readonly disk: Disk;
  /** Goes on without what is damaged. */
  readonly acceptsLoss: boolean;
  readonly progress?: Progress | undefined;
}

/** Brings the files of a backup to a disk. */
export class Fetching {
  readonly #options: FetchingOptions;
  readonly #uploads: Uploads;
  readonly #examination: Examination;
  #doneBytes = 0;
  /** What is to come in all. */
  totalBytes = 0;

  private constructor(options: FetchingOptions, uploads: Uploads, examination: Examination) {
    this.#options = options;
    this.#uploads = uploads;
    this.#examination = examination;
  }

  /**
   * BACKUP_DAMAGED when a file is not there, unless that is accepted. Then all of the backup is read first: whoever restores
   * a part of it has to know of the same losses as all others.
   */
  static async open(options: FetchingOptions): Promise<Fetching> {
    const { repository, backup, acceptsLoss, progress } = options;
    const uploads = await Uploads.list(repository, await repository.history());
    const examination = new Examination(uploads, { isDeep: acceptsLoss, progress });
    await examination.examine(backup);
    const fetching = new Fetching(options, uploads, examination);
    await fetching.#requireNoFaults(acceptsLoss ? examination.faultsOf(backup) : []);
    for (const text of examination.faultsOf(backup)) repository.options.say(`left out: ${text}`);
    return fetching;
  }

  async #requireNoFaults(accepted: readonly string[]): Promise<void> {
    const { repository, backup } = this.#options;
    const faults = this.#examination.faultsOf(backup);
    if (faults.length === 0) return;
    if (!(await repository.history()).backups.includes(backup.number))
      throw refused(`a tidying has removed backup ${backup.number} meanwhile: take another one`);
    if (faults.length === accepted.length) return;
    for (const text of faults) repository.options.say(text);
    throw new RingtideError(
      "BACKUP_DAMAGED",
      `backup ${backup.number} lacks what is named above. Take another one with --backup, or all the rest with --accept-loss`,
    );
  }

  isLost(file: NamedFile): boolean {
    return this.#examination.isDamaged(file);
  }

  /** Without its state, no row of a group can be read. */
  hasState({ stateParts }: BackedUpGroup): boolean {
    return !stateParts.some((part) => this.isLost(part));
  }

  /** Fetches those files into the directory that are not there yet. Each is named by `identityOf`, and is durable. */
  async fetch(files: readonly NamedFile[], directory: string): Promise<void> {
    const { disk, backup } = this.#options;
    const accepted = this.#examination.faultsOf(backup);
    await makeDirectory(disk, directory);
    await inLanes(await missingIn(disk, directory, files), FILES_AT_ONCE, async (file) => {
      const path = `${directory}/${identityOf(file)}`;
      if (await this.#write(`${path}.part`, [file])) await disk.rename(`${path}.part`, path);
    });
    await this.#requireNoFaults(accepted);
  }

  /** Writes the state file of a group. */
  async fetchState({ stateParts }: BackedUpGroup, path: string): Promise<void> {
    const accepted = this.#examination.faultsOf(this.#options.backup);
    if (!(await this.#write(path, stateParts))) await this.#requireNoFaults(accepted);
  }

  /** Writes files one after the other into one. False when one of them is damaged. */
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

/** The files that `fetch` has not brought to the directory yet, each once. */
export async function missingIn(
  disk: Disk,
  directory: string,
  files: readonly NamedFile[],
): Promise<readonly NamedFile[]> {
  const there = new Set((await disk.stat(directory)) === undefined ? [] : await disk.list(directory));
  const once = new Map(files.map((file) => [identityOf(file), file]));
  return Array.from(once.values()).filter((file) => !there.has(identityOf(file)));
}

/** The free space where a directory is, or would be made. */
export async function freeBytesAt(disk: Disk, directory: string): Promise<number> {
  let path = directory;
  while ((await disk.stat(path)) === undefined && path.length > 1) path = path.slice(0, path.lastIndexOf("/")) || "/";
  return (await disk.space(path)).freeBytes;
}

export const stateBytesOf = (groups: readonly BackedUpGroup[]) => bytesOf(groups.map(({ state }) => state));
