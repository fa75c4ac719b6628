import {
  asRingtideError,
  type Disk,
  Exclusive,
  groupName,
  hasCode,
  makeDirectory,
  RingtideError,
  readSealedJson,
  sealedJson,
} from "@ringtide/common";
import type { ReplicaStorage, TrashContent, TrashHeader } from "@ringtide/engine";
import type { ListedDeletions } from "../base/deletion-record.ts";
import { type GroupDisks, isInside, TRASH_FOLDER } from "../base/group-disks.ts";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { TrashStatus } from "../base/status.ts";
import { PLENTY } from "../data/file-maintenance.ts";
import type { Replicas } from "../group/replicas.ts";
import type { DiskWatch } from "../health/disk-watch.ts";
import type { ReplicaHealth } from "../health/replica-health.ts";
import {
  type DiskMarks,
  type FolderSize,
  foldersToRelease,
  freeBytesToKeep,
  keyOf,
  sizesOf,
  sumOf,
  type TrashFolder,
} from "./trash-space.ts";

interface TrashParts extends TaskPorts {
  readonly disk: Disk;
  readonly disks: GroupDisks;
  readonly deletions: ListedDeletions;
  readonly options: DiskMarks;
  readonly diskWatch: DiskWatch;
  readonly replicas: Replicas;
  readonly replicaHealth: Pick<ReplicaHealth, "differs" | "own">;
  readonly confirmMeta: () => Promise<unknown>;
}

/** Written last, so a folder without it is incomplete. */
const MANIFEST = "manifest.json";
const FORMAT = 1;
const INTERVAL_MS = 1000;
/** The interval of retries, and how long the sizes in the status are reused. */
const SLOW_INTERVAL_MS = 10_000;
/** If writes fail for this long although the file systems report free space, a quota is exhausted. */
const QUOTA_MS = 60_000;
const LOW_SPACE = "disk space was low";
const DIFFERS = "the replica differed from the others";

/**
 * Keeps what listed deletions have removed from this node's replicas. The trash belongs to the node: it stays when a
 * group splits or moves away, and snapshots do not include it.
 */
export class Trash {
  readonly #parts: TrashParts;
  readonly #task: PeriodicTask;
  /** By directory. */
  readonly #folders = new Map<string, TrashFolder>();
  #removing: Promise<void> = Promise.resolve();
  /** The directories whose removal is pending or has failed, with the reason for removing them. */
  readonly #unremoved = new Map<string, string>();
  readonly #releasing = new Exclusive();
  #loss: TrashStatus["trashLoss"];
  #usage: TrashStatus["trash"];
  #overQuotaSinceMs: number | undefined;
  #isClosed = false;
  #nextSlowMs = 0;

  constructor(parts: TrashParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts, {
      name: "trash",
      failureMessage: "failed to check the trash's disk space",
      intervalMs: INTERVAL_MS,
      run: () => this.#maintain(parts.clock.monotonicMs()),
    });
  }

  get folders(): readonly TrashFolder[] {
    return Array.from(this.#folders.values());
  }

  /** True if a disk of this node is too full to keep trash of any size. */
  get isLimited(): boolean {
    return this.#parts.diskWatch.freeBytes < this.#ampleBytes;
  }

  get #ampleBytes(): number {
    return freeBytesToKeep(Number.POSITIVE_INFINITY, this.#parts.options);
  }

  /** Finds the folders of earlier runs. Call it before any replica opens. */
  async start(): Promise<void> {
    const { disk, disks } = this.#parts;
    for (const parent of disks.directories.map((one) => `${one}/${TRASH_FOLDER}`)) {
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
    const { disk, disks, logger, diskWatch, replicaHealth } = this.#parts;
    const dataDirectory = disks.directoryOf(header.group);
    const directory = `${dataDirectory}/${TRASH_FOLDER}/${folderName(header)}`;
    // A replay finds the folder that was saved before the crash.
    if (this.#isObsolete(header) || this.#folders.has(directory)) return;
    try {
      if (diskWatch.levelOf(dataDirectory) > 0) throw new RingtideError("DISK_FULL", LOW_SPACE);
      if (replicaHealth.differs(header.group)) throw new RingtideError("DISK_CORRUPT", DIFFERS);
      if (this.#unremoved.delete(directory)) {
        await this.#removing;
        await disk.removeDir(directory);
      }
      await makeDirectory(disk, directory);
      const content = await write(directory);
      await disk.syncDir(directory);
      await disk.replaceFile(`${directory}/${MANIFEST}`, sealedJson({ format: FORMAT, ...header, ...content }));
      this.#folders.set(directory, { ...header, ...content, directory });
      this.#usage = undefined;
    } catch (error) {
      this.#noteLoss(header, asRingtideError(error).message);
      logger.warn("failed to save deleted rows to the trash; undoing their deletion needs another replica's copy", {
        group: groupName(header.group),
        reason: asRingtideError(error).message,
      });
      void this.#remove(directory, "it is incomplete");
    }
  }

  /** A number that the list does not have yet is not obsolete, because this node's meta state may lag. */
  #isObsolete({ marks }: TrashHeader): boolean {
    const { firstNumber } = this.#parts.deletions;
    return marks.every(({ number }) => number < firstNumber);
  }

  #listedNumbers({ marks }: Pick<TrashHeader, "marks">): readonly number[] {
    return marks.flatMap(({ number, name }) => (this.#parts.deletions.find(number)?.name === name ? [number] : []));
  }

  /** Omits the tiny folders of deletions that matched nothing. Without them, UNDO would report their slots as missing. */
  #sizesIn(dataDirectory: string): readonly FolderSize[] {
    const { replicas, disks } = this.#parts;
    const folders = this.folders.filter(
      ({ directory, marks }) => isInside(directory, dataDirectory) && marks.some(({ devices }) => devices > 0),
    );
    if (folders.length === 0) return [];
    const here = replicas.all().filter(({ raft }) => disks.directoryOf(raft.group) === dataDirectory);
    return sizesOf(
      folders,
      here.flatMap(({ storage }) => storage?.files() ?? []),
    );
  }

  status(): TrashStatus {
    const { disks, deletions } = this.#parts;
    this.#usage ??= disks.directories.flatMap((directory) => {
      const sizes = this.#sizesIn(directory);
      return sizes.length === 0 ? [] : [{ directory, bytes: sumOf(sizes), sharedBytes: sumOf(sizes, "sharedBytes") }];
    });
    return {
      ...(this.#usage.length > 0 && { trash: this.#usage }),
      ...(this.#loss !== undefined && deletions.find(this.#loss.number) !== undefined && { trashLoss: this.#loss }),
    };
  }

  /** Returns the indexes of a replica's files that the trash links, or may link at the next checkpoint. */
  linkedFiles(storage: ReplicaStorage): ReadonlySet<number> {
    const unsaved = this.#listedNumbers({ marks: storage.unsavedMarks().filter(({ devices }) => devices > 0) });
    const linked = new Set(this.#folders.values().flatMap(({ files }) => files.map(keyOf)));
    const files = storage.files().filter((file) => unsaved.length > 0 || linked.has(keyOf(file)));
    return new Set(files.map(({ index }) => index));
  }

  /** The bytes that this node can write before it would release the trash of deletion `number` or a later one. */
  async roomBytes(number: number): Promise<number> {
    const { disk, disks, options } = this.#parts;
    let roomBytes = Number.MAX_SAFE_INTEGER;
    for (const directory of disks.directories) {
      const sizes = this.#sizesIn(directory);
      const needed = sizes.filter(({ newestNumber }) => newestNumber >= number);
      if (needed.length === 0) continue;
      const freeBytes = (await disk.space(directory)).freeBytes + sumOf(sizes) - sumOf(needed);
      const afterCompactions = freeBytesToKeep(sumOf(needed) + sumOf(needed, "sharedBytes"), options);
      const endOfPostponing = Math.min(afterCompactions, PLENTY * options.diskLowWaterBytes);
      // Shared files are at risk below these marks. If the disk is there already, refusing to write would not save them.
      const ahead = [afterCompactions, endOfPostponing].filter((bytes) => bytes < freeBytes);
      roomBytes = Math.min(roomBytes, freeBytes - Math.max(freeBytesToKeep(sumOf(needed), options), ...ahead));
    }
    return Math.max(0, Math.floor(roomBytes));
  }

  /** Releases the trash that a disk has no room for, and more if that leaves `wantedBytes` free. Returns the free space. */
  makeRoom(directory: string, wantedBytes: number): Promise<number> {
    const knownBytes = this.#parts.diskWatch.freeBytesOf(directory);
    if (this.#folders.size === 0 || knownBytes >= Math.max(wantedBytes, this.#ampleBytes))
      return Promise.resolve(knownBytes);
    return this.#releasing.run(() => this.#releaseFor(directory, wantedBytes));
  }

  async #releaseFor(directory: string, wantedBytes: number): Promise<number> {
    const { disk, options } = this.#parts;
    // The measurement must include earlier removals, or the same shortage would release trash twice.
    await this.#removing;
    const { freeBytes } = await disk.space(directory);
    const released = foldersToRelease(this.#sizesIn(directory), freeBytes, wantedBytes, options);
    if (released.length === 0) return freeBytes;
    for (const folder of released) this.#release(folder, LOW_SPACE);
    await this.#removing;
    return (await disk.space(directory)).freeBytes;
  }

  tick(): void {
    const { replicaHealth } = this.#parts;
    // At every tick, because a small replica is replaced within a second.
    if (replicaHealth.own.size > 0)
      for (const folder of this.#folders.values())
        if (replicaHealth.differs(folder.group)) this.#release(folder, DIFFERS);
    this.#task.tick();
  }

  async #maintain(nowMs: number): Promise<void> {
    const { disks, diskWatch, options } = this.#parts;
    const isOverQuota = diskWatch.level === 2 && diskWatch.freeBytes > freeBytesToKeep(0, options);
    this.#overQuotaSinceMs = isOverQuota ? (this.#overQuotaSinceMs ?? nowMs) : undefined;
    if (nowMs - (this.#overQuotaSinceMs ?? nowMs) >= QUOTA_MS)
      for (const folder of this.#folders.values()) this.#release(folder, LOW_SPACE);
    const isSlowDue = nowMs >= this.#nextSlowMs;
    if (isSlowDue) {
      this.#nextSlowMs = nowMs + SLOW_INTERVAL_MS;
      this.#usage = undefined;
      void this.#removeUnlisted();
    }
    if (isSlowDue || this.#unremoved.size === 0) await this.removeObsolete();
    for (const directory of disks.directories) await this.makeRoom(directory, 0);
  }

  /** Removes the folders of deletions that a forced quorum has lost. The list may never reach their numbers. */
  async #removeUnlisted(): Promise<void> {
    const isUnlisted = (folder: TrashFolder): boolean => this.#listedNumbers(folder).length === 0;
    const unknown = this.folders.filter((folder) => !this.#isObsolete(folder) && isUnlisted(folder));
    if (unknown.length === 0) return;
    try {
      await this.#parts.confirmMeta();
    } catch (error) {
      return this.#parts.logger.debug("failed to confirm the list of deletions", { reason: String(error) });
    }
    for (const { directory } of unknown.filter(isUnlisted))
      await this.#remove(directory, "its deletions are not listed");
  }

  /** Also retries failed removals. Resolves when all pending removals have ended. */
  removeObsolete(): Promise<void> {
    for (const [directory, reason] of this.#unremoved) void this.#remove(directory, reason);
    for (const folder of this.#folders.values())
      if (this.#isObsolete(folder)) void this.#remove(folder.directory, "its deletions have left the list");
    return this.#removing;
  }

  #release(folder: TrashFolder, reason: string): void {
    const { directory } = folder;
    this.#parts.logger.warn("trash released early; undoing its deletions needs another replica's copy", {
      directory,
      reason,
    });
    this.#noteLoss(folder, reason);
    void this.#remove(directory, reason);
  }

  #noteLoss({ marks }: TrashHeader, reason: string): void {
    for (const { number } of marks) if (number >= (this.#loss?.number ?? 0)) this.#loss = { number, reason };
  }

  #remove(directory: string, reason: string): Promise<void> {
    const { disk, logger } = this.#parts;
    if (this.#isClosed) return this.#removing;
    this.#folders.delete(directory);
    this.#unremoved.set(directory, reason);
    this.#usage = undefined;
    this.#removing = this.#removing.then(async () => {
      if (!this.#unremoved.has(directory)) return;
      try {
        await disk.unlink(`${directory}/${MANIFEST}`);
        await disk.removeDir(directory);
        this.#unremoved.delete(directory);
        logger.info("trash folder removed", { directory, reason });
      } catch (error) {
        logger.warn("failed to remove a trash folder; retrying later", {
          directory,
          reason: asRingtideError(error).message,
        });
      }
    });
    return this.#removing;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#removing;
  }
}

/** All copies of a folder have this name. It includes a random part, because a forced quorum reuses log indexes. */
export function folderName({ group, index, marks }: TrashHeader): string {
  return `${group}-${index}-${marks.at(-1)?.name.toString(36)}`;
}
