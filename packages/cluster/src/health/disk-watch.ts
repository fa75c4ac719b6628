import {
  asRingtideError,
  bytesText,
  type Clock,
  type Disk,
  hasCode,
  type Logger,
  type NodeId,
  type OpenKv,
  RingtideError,
  type Timer,
  wrapDisk,
  wrapFile,
} from "@ringtide/common";
import type { RaftLog } from "@ringtide/raftlog";
import { isInside } from "../base/group-disks.ts";
import type { DiskLevel, TenantBytes } from "../base/liveness-report.ts";
import type { Peers } from "./peers.ts";
import { RecentDurations } from "./recent-durations.ts";

export interface DiskWatchOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The data and log directories. If they are on different file systems, the one with the least free space counts. */
  readonly directories: readonly string[];
  readonly lowWaterBytes: number;
  readonly reserveBytes: number;
}

type Space = Awaited<ReturnType<Disk["space"]>>;

const INTERVAL_MS = 1000;
/** A level ends only when free space is 10% above its threshold, so that it does not flap. */
export const HYSTERESIS = 1.1;
/**
 * After a write fails for lack of space, the disk counts as full for this long, even if the file system reports free
 * space: a quota may be the cause.
 */
const FULL_MEMORY_MS = 5000;

/** The log needs this much free space for further entries, or this share of the reserve if that is less. */
const ENTRY_ROOM = { bytes: 64 * 1024, share: 1 / 16 } as const;

type LogState = Pick<RaftLog, "isDiskFull" | "directory">;

const MESSAGES: Record<DiskLevel, string> = {
  0: "disk space recovered; all writes are accepted",
  1: "disk space is low; inserts are rejected",
  2: "disk is almost full; only writes that free space are accepted",
};

/** Monitors the free space of the node's disks. */
export class DiskWatch {
  /** The node's disk, wrapped so that a write that fails with DISK_FULL changes the level immediately. */
  readonly disk: Disk;
  readonly #options: DiskWatchOptions;
  readonly #listeners = new Set<(level: DiskLevel) => void>();
  #timer: Timer | undefined;
  #stopped = false;
  #level: DiskLevel = 0;
  #freeBytes = Number.POSITIVE_INFINITY;
  readonly #spaces = new Map<string, Space & { readonly level: DiskLevel }>();
  #fullAtMs = Number.NEGATIVE_INFINITY;
  /** True for a directory that the node does not write to now. Its lack of space must not stop writes to the others. */
  isUnused: (directory: string) => boolean = () => false;
  /** The tenant whose inserts the node rejects. `DiskShares` sets it. */
  rejectedTenant: TenantBytes | undefined;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
    this.disk = noteFull(options.disk, () => this.#noteFullDisk());
  }

  get level(): DiskLevel {
    return this.#level;
  }

  get freeBytes(): number {
    return this.#freeBytes;
  }

  /** The last measurement of one of the directories. */
  spaceOf(directory: string): Space | undefined {
    return this.#spaces.get(directory);
  }

  freeBytesOf(directory: string): number {
    return this.spaceOf(directory)?.freeBytes ?? Number.POSITIVE_INFINITY;
  }

  /** The level that one directory's free space alone would cause. */
  levelOf(directory: string): DiskLevel {
    return this.#spaces.get(directory)?.level ?? 0;
  }

  /** True if the log has no space even for the entry of a deletion. */
  isLogFull(log: LogState): boolean {
    const neededBytes = Math.min(ENTRY_ROOM.bytes, this.#options.reserveBytes * ENTRY_ROOM.share);
    return log.isDiskFull || this.freeBytesOf(log.directory) < neededBytes;
  }

  /** Calls the listener with the current level and on every change. Returns a function that unsubscribes. */
  heed(listener: (level: DiskLevel) => void): () => void {
    this.#listeners.add(listener);
    listener(this.#level);
    return () => this.#listeners.delete(listener);
  }

  /** Measures the free space now and every second until `stop`. */
  async start(): Promise<void> {
    await this.#measure();
    if (this.#stopped) return;
    this.#timer = this.#options.clock.setTimer(INTERVAL_MS, () => {
      this.start().catch((error: unknown) => {
        this.#options.logger.error("free space monitoring stopped", { reason: asRingtideError(error).message });
      });
    });
  }

  async #measure(): Promise<void> {
    const { disk, directories, logger } = this.#options;
    let freeBytes = Number.POSITIVE_INFINITY;
    for (const directory of directories) {
      try {
        const space = await disk.space(directory);
        this.#spaces.set(directory, { ...space, level: this.#levelAt(space.freeBytes, this.levelOf(directory)) });
        if (!this.isUnused(directory)) freeBytes = Math.min(freeBytes, space.freeBytes);
      } catch (error) {
        const { code, message } = asRingtideError(error);
        logger.warn("failed to read the free disk space", { code, directory, reason: message });
        return;
      }
    }
    this.#freeBytes = freeBytes;
    this.#update();
  }

  #noteFullDisk(): void {
    this.#fullAtMs = this.#options.clock.monotonicMs();
    this.#update();
  }

  #update(): void {
    const level = this.#levelNow();
    if (level === this.#level) return;
    const { logger, lowWaterBytes, reserveBytes, directories } = this.#options;
    const low = directories.filter((directory) => this.levelOf(directory) > 0);
    const fields = {
      directories: low.length > 0 ? low : directories,
      freeBytes: this.#freeBytes,
      lowWaterBytes,
      reserveBytes,
    };
    if (level > this.#level) logger.warn(MESSAGES[level], { code: "DISK_FULL", ...fields });
    else logger.info(MESSAGES[level], fields);
    this.#level = level;
    for (const listener of this.#listeners) listener(level);
  }

  #levelNow(): DiskLevel {
    if (this.#options.clock.monotonicMs() - this.#fullAtMs < FULL_MEMORY_MS) return 2;
    return this.#levelAt(this.#freeBytes, this.#level);
  }

  #levelAt(freeBytes: number, before: DiskLevel): DiskLevel {
    const { lowWaterBytes, reserveBytes } = this.#options;
    const isBelow = (mark: number, level: DiskLevel): boolean => freeBytes < mark * (before >= level ? HYSTERESIS : 1);
    if (isBelow(reserveBytes, 2)) return 2;
    return isBelow(lowWaterBytes, 1) ? 1 : 0;
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }
}

/** Wraps a disk so that `onFull` is called whenever an operation fails with DISK_FULL. */
function noteFull(inner: Disk, onFull: () => void): Disk {
  const note = (error: unknown): never => {
    if (hasCode(error, "DISK_FULL")) onFull();
    throw error;
  };
  const noted = <T>(call: Promise<T>): Promise<T> => call.catch(note);
  return wrapDisk(inner, {
    open: async (path, mode) => {
      const file = await noted(inner.open(path, mode));
      return wrapFile(file, {
        write: (parts, position) => noted(file.write(parts, position)),
        datasync: () => noted(file.datasync()),
        writeDurably: (parts, position) => noted(file.writeDurably(parts, position)),
        truncate: (sizeBytes) => noted(file.truncate(sizeBytes)),
      });
    },
    replaceFile: (path, content, options) => noted(inner.replaceFile(path, content, options)),
    rename: (from, to) => noted(inner.rename(from, to)),
    link: (existing, added) => noted(inner.link(existing, added)),
    mkdir: (path) => noted(inner.mkdir(path)),
    syncDir: (path) => noted(inner.syncDir(path)),
  });
}

interface DiskSpaceParts {
  readonly self: NodeId;
  readonly groupName: string;
  readonly voters: () => readonly NodeId[];
  readonly diskWatch: DiskWatch;
  readonly log: LogState;
  readonly peers: Pick<Peers, "diskLevelOf" | "isLogFull" | "livenessOf">;
}

/** What a write does to the disk: it adds rows, changes schema or settings, or helps to free space. */
export type SpaceUse = "rows" | "schema" | "freeing";

/** Checks that the leader and a majority of a group have disk space for a write. */
export class DiskSpace {
  readonly #parts: DiskSpaceParts;

  constructor(parts: DiskSpaceParts) {
    this.#parts = parts;
  }

  /** True if the disks have space for rows. */
  get acceptsRows(): boolean {
    return !this.#lacksSpace(this.#parts.self, "rows") && this.#fullMajority("rows") === undefined;
  }

  /** Throws DISK_FULL unless the disks have space for such a write. */
  require(use: SpaceUse): void {
    const { self, groupName, diskWatch } = this.#parts;
    const key = use === "rows" ? "disk_low_water_bytes" : "disk_reserve_bytes";
    if (this.#lacksSpace(self, use)) {
      const why = use === "freeing" ? "its log has no space for the entry" : `of ${key}`;
      throw new RingtideError(
        "DISK_FULL",
        `node ${self} has ${diskWatch.freeBytes} bytes of disk left and rejects this write because ${why}: free some space, and writes resume automatically`,
      );
    }
    const full = this.#fullMajority(use);
    if (full === undefined) return;
    const lack = use === "freeing" ? "no space for an entry in their logs" : `less free space than their ${key}`;
    throw new RingtideError(
      "DISK_FULL",
      `${groupName}: nodes ${full.join(", ")} have ${lack}, so no majority can accept the write: free some space there`,
    );
  }

  /**
   * Returns the tenants whose rows no majority of the voters accepts, each with a function that builds its error, or
   * undefined if there is none. As with a full disk, a minority stops nobody.
   */
  tenantRefusals(voters: readonly NodeId[]): ReadonlyMap<string, () => RingtideError> | undefined {
    let refusals: Map<string, () => RingtideError> | undefined;
    for (const node of voters) {
      const rejected = this.#rejectedTenantOf(node);
      if (rejected === undefined) continue;
      const accepting = voters.filter(
        (voter) => !this.#lacksSpace(voter, "rows") && this.#rejectedTenantOf(voter)?.tenant !== rejected.tenant,
      );
      if (accepting.length > voters.length / 2) continue;
      refusals ??= new Map();
      refusals.set(rejected.tenant, () => diskShareError(node, rejected));
    }
    return refusals;
  }

  #rejectedTenantOf(node: NodeId): TenantBytes | undefined {
    const { self, diskWatch, peers } = this.#parts;
    return node === self ? diskWatch.rejectedTenant : peers.livenessOf(node)?.diskTenant;
  }

  /** Returns the voters that lack space, if the others are no majority. */
  #fullMajority(use: SpaceUse): readonly NodeId[] | undefined {
    const voters = this.#parts.voters();
    const full = voters.filter((voter) => this.#lacksSpace(voter, use));
    return voters.length - full.length > voters.length / 2 ? undefined : full;
  }

  #lacksSpace(node: NodeId, use: SpaceUse): boolean {
    const { self, diskWatch, log, peers } = this.#parts;
    if (use === "freeing") return node === self ? diskWatch.isLogFull(log) : peers.isLogFull(node);
    const level = node === self ? diskWatch.level : peers.diskLevelOf(node);
    return level >= (use === "rows" ? 1 : 2);
  }
}

/** `details.tenant` tells senders that the rows of other tenants can still be written. */
function diskShareError(node: NodeId, { tenant, bytes }: TenantBytes): RingtideError {
  return new RingtideError(
    "DISK_FULL",
    `${tenant} holds ${bytesText(bytes)}, over half of the data on node ${node}, which has less than twice disk_low_water_bytes free and keeps the rest for other tenants: delete data of ${tenant}, shorten its TTL or free some space, and its inserts resume automatically`,
    { details: { tenant, node, bytes } },
  );
}

/** A call to a disk that has not returned yet. */
export interface PendingCall {
  readonly path: string;
  readonly sinceMs: number;
}

export interface SyncWatchOptions {
  readonly disk: Disk;
  readonly openKv: OpenKv;
  readonly clock: Clock;
  /** The next start reuses the files in these directories as they are. */
  readonly resumedDirectories: readonly string[];
  /** Called when the node cannot continue and the process must exit. */
  readonly onFatal: (error: Error) => void;
}

/**
 * Tracks how long writes and syncs take, and whether a sync fails. After a failed sync, the kernel may mark pages as
 * clean that never reached the disk. The next sync then succeeds and reads return the bytes, but a power failure loses
 * them. Any failed sync therefore stops the node. A full disk is the exception, because callers then rewrite
 * everything.
 */
export class SyncWatch {
  /** The node's disk and key-value store, wrapped for monitoring. */
  readonly disk: Disk;
  readonly openKv: OpenKv;
  readonly #options: SyncWatchOptions;
  /** Calls that have not returned, oldest first. */
  readonly #pending = new Set<PendingCall>();
  readonly #durations: RecentDurations;

  constructor(options: SyncWatchOptions) {
    this.#options = options;
    this.#durations = new RecentDurations(options.clock);
    this.disk = this.#watchDisk(options.disk);
    this.openKv = async (directory) => {
      const kv = await options.openKv(directory);
      return {
        get: (key) => kv.get(key),
        entries: (range) => kv.entries(range),
        findDamage: () => kv.findDamage(),
        write: (changes, how) =>
          how.sync ? this.#sync(() => kv.write(changes, how), directory) : kv.write(changes, how),
        close: () => kv.close(),
      };
    };
  }

  oldestPending(): PendingCall | undefined {
    const [oldest] = this.#pending;
    return oldest;
  }

  /** The age of the oldest pending write or sync, or 0 if there is none. */
  oldestPendingMs(): number {
    const oldest = this.oldestPending();
    return oldest === undefined ? 0 : this.#options.clock.monotonicMs() - oldest.sinceMs;
  }

  /** The median time of the recent syncs of open files, most of which are the log's. Undefined if there was none. */
  medianSyncMs(): number | undefined {
    return this.#durations.medianMs();
  }

  #watchDisk(inner: Disk): Disk {
    return wrapDisk(inner, {
      open: async (path, mode) => {
        const file = await inner.open(path, mode);
        return wrapFile(file, {
          write: (parts, position) => this.#timed(() => file.write(parts, position), path),
          datasync: () => this.#sync(() => file.datasync(), path, true),
          writeDurably: (parts, position) => this.#sync(() => file.writeDurably(parts, position), path, true),
        });
      },
      replaceFile: (path, content, options) => this.#sync(() => inner.replaceFile(path, content, options), path),
      syncDir: (path) => this.#sync(() => inner.syncDir(path), path),
    });
  }

  async #timed<T>(call: () => Promise<T>, path: string): Promise<T> {
    const pending = { path, sinceMs: this.#options.clock.monotonicMs() };
    this.#pending.add(pending);
    try {
      return await call();
    } finally {
      this.#pending.delete(pending);
    }
  }

  /**
   * After a failed sync, a file may have bytes that are not on disk, so it is removed if the next start would reuse it.
   */
  #sync(call: () => Promise<void>, path: string, isOpenFile = false): Promise<void> {
    const pending = { path, sinceMs: this.#options.clock.monotonicMs() };
    const called = call();
    this.#pending.add(pending);
    return called.then(
      () => {
        this.#pending.delete(pending);
        if (isOpenFile) this.#durations.addSince(pending.sinceMs);
      },
      async (error: unknown) => {
        try {
          const { resumedDirectories, disk } = this.#options;
          if (isOpenFile && resumedDirectories.some((directory) => isInside(path, directory))) await disk.unlink(path);
        } finally {
          this.#pending.delete(pending);
          this.#endNodeUnlessFull(error);
        }
        throw error;
      },
    );
  }

  #endNodeUnlessFull(error: unknown): void {
    // A file or directory that does not exist had nothing to lose.
    if (hasCode(error, "DISK_FULL", "DISK_NOT_FOUND")) return;
    const { code, message, details } = asRingtideError(error);
    const advice =
      "written data may not be on disk and a later sync would not reveal that, so the node exits; check the disk, then restart the node to recover";
    this.#options.onFatal(new RingtideError(code, `${message}: ${advice}`, { details, cause: error }));
  }
}
