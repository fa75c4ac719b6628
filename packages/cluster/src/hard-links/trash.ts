import {
  asRingtideError,
  type Clock,
  type Disk,
  groupName,
  hasCode,
  type Logger,
  makeDirectory,
  RingtideError,
  readSealedJson,
  sealedJson,
} from "@ringtide/common";
import type { TrashContent, TrashHeader } from "@ringtide/engine";
import type { ListedDeletions } from "../base/deletion-record.ts";
import type { GroupDisks } from "../base/group-disks.ts";

interface TrashParts {
  readonly disk: Disk;
  readonly disks: GroupDisks;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly deletions: ListedDeletions;
}

/** What one checkpoint of one replica has saved. */
export interface TrashFolder extends TrashHeader, TrashContent {
  readonly directory: string;
}

/** The trash of each data directory. */
const FOLDER = "trash";
/** Written last, so a folder without it is incomplete. */
const MANIFEST = "manifest.json";
const FORMAT = 1;
const INTERVAL_MS = 1000;

/**
 * Keeps what listed deletions have removed from this node's replicas. The trash belongs to the node: it stays when a
 * group splits or moves away, and snapshots do not include it.
 */
export class Trash {
  readonly #parts: TrashParts;
  /** By directory. */
  readonly #folders = new Map<string, TrashFolder>();
  #removing: Promise<void> = Promise.resolve();
  #nextMs = 0;

  constructor(parts: TrashParts) {
    this.#parts = parts;
  }

  get folders(): readonly TrashFolder[] {
    return Array.from(this.#folders.values());
  }

  /** Finds the folders of earlier runs. Call it before any replica opens. */
  async start(): Promise<void> {
    const { disk, disks } = this.#parts;
    for (const parent of disks.directories.map((one) => `${one}/${FOLDER}`)) {
      if ((await disk.stat(parent)) === undefined) continue;
      for (const name of await disk.list(parent)) await this.#load(`${parent}/${name}`);
    }
  }

  async #load(directory: string): Promise<void> {
    try {
      const fields = await readSealedJson(this.#parts.disk, `${directory}/${MANIFEST}`);
      if (fields === undefined) return await this.#remove(directory, "it is incomplete");
      if (fields["format"] !== FORMAT)
        throw new RingtideError("FORMAT_UNKNOWN", `${directory} has the unknown format ${String(fields["format"])}`);
      this.#folders.set(directory, { ...(fields as unknown as TrashFolder), directory });
    } catch (error) {
      if (!hasCode(error, "DISK_CORRUPT")) throw error;
      await this.#remove(directory, error.message);
    }
  }

  /** See `EngineOptions.saveTrash`. */
  async save(header: TrashHeader, write: (directory: string) => Promise<TrashContent>): Promise<void> {
    const { disk, disks, logger } = this.#parts;
    const directory = `${disks.directoryOf(header.group)}/${FOLDER}/${folderName(header)}`;
    // A replay finds the folder that was saved before the crash.
    if (this.#isObsolete(header) || this.#folders.has(directory)) return;
    try {
      await this.#removing;
      await makeDirectory(disk, directory);
      const content = await write(directory);
      await disk.syncDir(directory);
      await disk.replaceFile(`${directory}/${MANIFEST}`, sealedJson({ format: FORMAT, ...header, ...content }));
      this.#folders.set(directory, { ...header, ...content, directory });
    } catch (error) {
      logger.warn("failed to save deleted rows to the trash; undoing their deletion needs another replica's copy", {
        group: groupName(header.group),
        reason: asRingtideError(error).message,
      });
      await this.#remove(directory, "it is incomplete");
    }
  }

  /** A number that the list does not have yet is not obsolete, because this node's meta state may lag. */
  #isObsolete({ marks }: TrashHeader): boolean {
    const { firstNumber } = this.#parts.deletions;
    return marks.every(({ number }) => number < firstNumber);
  }

  /** The bytes that this node can write before it would release the trash of deletion `number` or a later one. */
  roomBytes(_number: number): number {
    return Number.MAX_SAFE_INTEGER;
  }

  tick(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + INTERVAL_MS;
    void this.removeObsolete();
  }

  /** Resolves when all pending removals have ended. */
  removeObsolete(): Promise<void> {
    for (const folder of this.#folders.values())
      if (this.#isObsolete(folder)) void this.#remove(folder.directory, "its deletions have left the list");
    return this.#removing;
  }

  #remove(directory: string, reason: string): Promise<void> {
    const { disk, logger } = this.#parts;
    this.#folders.delete(directory);
    this.#removing = this.#removing.then(async () => {
      try {
        await disk.unlink(`${directory}/${MANIFEST}`);
        await disk.removeDir(directory);
        logger.info("trash folder removed", { directory, reason });
      } catch (error) {
        logger.warn("failed to remove a trash folder", { directory, reason: asRingtideError(error).message });
      }
    });
    return this.#removing;
  }

  close(): Promise<void> {
    return this.#removing;
  }
}

/** All copies of a folder have this name. It includes a random part, because a forced quorum reuses log indexes. */
export function folderName({ group, index, marks }: TrashHeader): string {
  return `${group}-${index}-${marks.at(-1)?.name.toString(36)}`;
}
