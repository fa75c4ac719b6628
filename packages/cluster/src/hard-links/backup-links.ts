import { ByteRate, Deadline, type GroupNumber, groupName, hasCode, RingtideError, sleep } from "@ringtide/common";
import { dataFilesOf, type FileIdentity, type ReplicaStorage, stateFileOf } from "@ringtide/engine";
import { BACKUP_LINKS_MS, BACKUP_READ_BYTES, type LinkedFile, type LinkedGroup } from "@ringtide/proto";
import { FileReader, readAt } from "@ringtide/tsfile";
import { temporaryLinksIn } from "../disks/temporary-links.ts";
import { type LinkDirectory, PinnedLinks } from "../snapshot/pinned-links.ts";
import { type LinksOptions, linksWithoutRoom } from "./kept-files.ts";

export interface BackupLinksOptions extends LinksOptions {
  /** Called when a linked file turns out to be corrupted. */
  readonly onRotten: (group: GroupNumber, name: string) => void;
  readonly snapshotBytesPerSecond: number;
}

/** Identifies the links of one backup run for one group. */
interface OfLinks {
  readonly run: number;
  readonly group: GroupNumber;
}

interface LinkRequest extends OfLinks {
  /** The files must belong to this epoch: after the group's last split and before its next. */
  readonly epoch: number;
  /** The files must cover the log up to this index. */
  readonly index: number;
}

interface Pinned extends OfLinks, LinkDirectory {
  /** File sizes by name. */
  readonly files: ReadonlyMap<string, number>;
  readonly state: FileIdentity;
}

/** A replica that takes longer than this to flush is lagging, and the backup tries another one. */
const LINK_MS = 15_000;
const LOOK_MS = 20;
/** Limits disk usage: every run has its own state file for each group. */
const MAX_RUNS = 8;

/**
 * Serves the files of replicas to the backup program. The files are hard links, so they take no space while the group
 * also has them. Unlike snapshots, they do not pin the log. They stay valid when the group splits or moves away.
 */
export class BackupLinks {
  readonly #options: BackupLinksOptions;
  readonly #pinned: PinnedLinks<Pinned>;
  readonly #rate: ByteRate;
  readonly #closed = new AbortController();
  #made = 0;

  constructor(options: BackupLinksOptions) {
    this.#options = options;
    const { disk, clock, logger } = options;
    const onRemovalFailure = ({ directory }: Pinned, error: unknown) =>
      logger.warn("failed to remove the backup's hard links", { directory, reason: String(error) });
    this.#pinned = new PinnedLinks({ disk, clock, keepMs: BACKUP_LINKS_MS, onRemovalFailure });
    this.#rate = new ByteRate(options.clock, options.snapshotBytesPerSecond);
  }

  /**
   * Links the files of this node's replica. Throws SLOT_NOT_OWNED if the group has split since the epoch, NO_CHECKPOINT
   * if this replica or a majority lags, and DISK_CORRUPT if a file is damaged or the replica differs from the others.
   */
  async link(request: LinkRequest): Promise<LinkedGroup> {
    const { group } = request;
    const deadline = new Deadline(this.#options.clock, LINK_MS);
    const storage = await this.#storageAt(request, deadline);
    const { pinned, linked } = await this.#pinned.change(() => this.#export(request, storage));
    try {
      if (!(await this.#options.confirmState(group, deadline.leftMs)))
        throw new RingtideError(
          "NO_CHECKPOINT",
          `${groupName(group)}: the other replicas have no checkpoint to compare with yet`,
        );
    } catch (error) {
      this.#drop(pinned, "the other replicas did not confirm the state");
      throw error;
    }
    return linked;
  }

  async #storageAt({ group, epoch, index }: LinkRequest, deadline: Deadline): Promise<ReplicaStorage> {
    const { replicas, replicaHealth, clock } = this.#options;
    for (;;) {
      const { storage, raft } = replicas.require(group);
      if (storage === undefined) throw new RingtideError("UNSUPPORTED", "the meta group has no files to link");
      if (raft.stopped !== undefined) throw raft.stopped;
      replicaHealth.requireTrue(group);
      if (storage.epoch > epoch) throw new RingtideError("SLOT_NOT_OWNED", `${groupName(group)} has split`);
      if (storage.epoch === epoch && storage.checkpointIndex >= index) return storage;
      if (deadline.isOver)
        throw new RingtideError("NO_CHECKPOINT", `this replica of ${groupName(group)} is behind the others`);
      await sleep(clock, LOOK_MS, this.#closed.signal);
    }
  }

  async #export({ run, group }: OfLinks, storage: ReplicaStorage) {
    const { disk, clock, logger } = this.#options;
    this.#closed.signal.throwIfAborted();
    const runs = new Set(this.#pinned.all.map((pinned) => pinned.run));
    if (runs.add(run).size > MAX_RUNS) throw new RingtideError("OVERLOADED", `${MAX_RUNS} backups are already running`);
    const before = this.#find({ run, group });
    if (before !== undefined) this.#drop(before, "replaced by newer links");
    const directory = `${temporaryLinksIn(this.#options.disks.directoryOf(group))}/${group}-${++this.#made}`;
    try {
      const manifest = await storage.exportSnapshot(directory);
      const described: LinkedFile[] = [];
      for (const file of dataFilesOf(manifest)) described.push(await this.#describe(group, directory, file));
      const files = new Map(described.map(({ name, sizeBytes }) => [name, sizeBytes]));
      const state = stateFileOf(manifest);
      const pinned = { run, group, directory, files, state, touchedMs: clock.monotonicMs() };
      this.#pinned.add(pinned);
      const { index, groupState } = manifest;
      logger.info("files linked for a backup", { group: groupName(group), index, files: files.size });
      return { pinned, linked: { index, groupState, state, files: described } };
    } catch (error) {
      await disk.removeDir(directory);
      throw error;
    }
  }

  async #describe(group: GroupNumber, directory: string, file: FileIdentity): Promise<LinkedFile> {
    const reader = await this.#reading(
      group,
      file.name,
      FileReader.open(this.#options.disk, `${directory}/${file.name}`),
    );
    const { content } = reader;
    const devices = reader.directory.devices.size;
    await reader.close();
    return { ...file, points: content.points, devices, from: String(content.minTime), to: String(content.maxTime) };
  }

  /** Reports the file to the replica for verification if the read finds corruption. */
  async #reading<T>(group: GroupNumber, name: string, read: Promise<T>): Promise<T> {
    try {
      return await read;
    } catch (error) {
      if (hasCode(error, "DISK_CORRUPT")) this.#options.onRotten(group, name);
      throw error;
    }
  }

  #find({ run, group }: OfLinks): Pinned | undefined {
    return this.#pinned.all.find((pinned) => pinned.run === run && pinned.group === group);
  }

  /** Reads the next chunk of a linked file. Throws DISK_NOT_FOUND if the links were released. */
  async read(request: OfLinks & { readonly name: string; readonly offset: number }): Promise<Uint8Array> {
    const { group, name, offset } = request;
    const { disk } = this.#options;
    const pinned = this.#find(request);
    const sizeBytes = name === pinned?.state.name ? pinned.state.sizeBytes : pinned?.files.get(name);
    if (pinned === undefined || sizeBytes === undefined)
      throw new RingtideError("DISK_NOT_FOUND", `the backup's hard links for ${groupName(group)} were released`);
    this.#pinned.touch(pinned);
    const length = Math.max(0, Math.min(BACKUP_READ_BYTES, sizeBytes - offset));
    await this.#rate.passed(length, this.#closed.signal);
    const path = `${pinned.directory}/${name}`;
    const file = await disk.open(path, "read");
    try {
      return await this.#reading(group, name, readAt(file, path, offset, length));
    } finally {
      await file.close();
    }
  }

  /** Called when the backup program read a file that does not match its digest. */
  distrust(links: OfLinks, name: string): void {
    const pinned = this.#find(links);
    if (pinned === undefined) return;
    if (pinned.files.has(name)) this.#options.onRotten(pinned.group, name);
    this.#drop(pinned, `${name} is damaged`);
  }

  /** Keeps the run's links from expiring. */
  keep(run: number): void {
    for (const pinned of this.#pinned.all) if (pinned.run === run) this.#pinned.touch(pinned);
  }

  hasLinksOf(run: number): boolean {
    return this.#pinned.all.some((pinned) => pinned.run === run);
  }

  /** Releases the run's links, and resolves when they are removed. */
  unlink(run: number): Promise<void> {
    for (const pinned of this.#pinned.all) if (pinned.run === run) this.#drop(pinned, "the backup has ended");
    return this.#pinned.idle();
  }

  /** Releases links that are no longer needed, or that keep obsolete files while disk space is low. */
  tick(): void {
    const { replicaHealth } = this.#options;
    for (const pinned of this.#pinned.all) {
      if (this.#pinned.isExpired(pinned)) this.#drop(pinned, "the backup program stopped renewing them");
      else if (replicaHealth.differs(pinned.group)) this.#drop(pinned, "the replica differs from the others");
    }
    for (const pinned of linksWithoutRoom(this.#pinned.all, this.#options))
      this.#drop(pinned, "disk space is low and the group no longer uses the files");
  }

  #drop(pinned: Pinned, reason: string): void {
    if (!this.#pinned.has(pinned)) return;
    this.#options.logger.info("backup hard links released", { group: groupName(pinned.group), reason });
    this.#pinned.drop(pinned);
  }

  /** Resolves when pending link and removal operations have finished. */
  close(): Promise<void> {
    this.#closed.abort(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    return this.#pinned.idle();
  }
}
