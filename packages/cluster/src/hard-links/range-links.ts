import { Deadline, type GroupNumber, groupName, hasCode, RingtideError, sleep } from "@ringtide/common";
import {
  type ArchivedTrash,
  type FeedPosition,
  isSamePosition,
  linkTrash,
  type ReplicaStorage,
} from "@ringtide/engine";
import { type LinkDirectory, PinnedLinks } from "../snapshot/pinned-links.ts";
import { type LinksOptions, linksWithoutRoom } from "./kept-files.ts";

/** A request for the next change range of a feed in one group. */
export interface RangeRequest {
  readonly feed: number;
  readonly group: GroupNumber;
  readonly end: FeedPosition;
  /** The name of the reader's subdirectory. */
  readonly copy: string;
  /** See `ReplicaStorage.exportRange`. */
  readonly hasEarlierDeletions?: boolean;
  /** A file of the previous links that the reader found damaged. */
  readonly damaged?: string;
}

export interface LinkedRange {
  readonly directory: string;
  /** Total size of the data files. */
  readonly bytes: number;
}

/** Returns the trash in a data directory that belongs to the change range of a feed. Only archives get any. */
export type TrashFinder = (
  feed: number,
  storage: ReplicaStorage,
  dataDirectory: string,
) => Promise<readonly ArchivedTrash[]>;

interface Pinned extends RangeRequest, LinkedRange, LinkDirectory {
  /** File sizes by name. */
  readonly files: ReadonlyMap<string, number>;
  /** The storage that the links came from. Installing a snapshot replaces it, and its files. */
  readonly storage: ReplicaStorage;
  /** The storage's epoch. A split invalidates the links, because they contain the devices of all parts. */
  readonly epoch: number;
  /** True once the replica has been compared with the others after linking. */
  isConfirmed: boolean;
}

/** Links that are not requested for this long are released. */
const KEEP_MS = 10 * 60_000;
const RETRY_MS = 100;
/** The folder for the links in each data directory. It also contains the sync clients' own files. */
const FOLDER = "sync-client";
/** Excludes names of dots only, which would escape the directory. */
const COPY_NAME = /^(?!\.+$)[\w.-]{1,200}$/;

/**
 * Provides the files of change ranges to the sync client and the export collector, which run next to the node. The
 * files are hard links, so they take no space while the group also has them. They do not pin the log.
 */
export class RangeLinks {
  readonly #options: LinksOptions;
  readonly #trashFor: TrashFinder;
  readonly #pinned: PinnedLinks<Pinned>;
  readonly #closed = new AbortController();

  constructor(options: LinksOptions, trashFor: TrashFinder) {
    this.#options = options;
    this.#trashFor = trashFor;
    const { disk, clock, logger } = options;
    const onRemovalFailure = ({ directory }: Pinned, error: unknown) =>
      logger.warn("failed to remove the hard links of a change range", { directory, reason: String(error) });
    this.#pinned = new PinnedLinks({ disk, clock, keepMs: KEEP_MS, onRemovalFailure });
  }

  /** Removes links left over from before the restart. */
  async start(): Promise<void> {
    const { disk, disks } = this.#options;
    for (const directory of disks.directories.map((one) => `${one}/${FOLDER}`)) {
      if ((await disk.stat(directory)) === undefined) continue;
      for (const copy of await disk.list(directory)) {
        const links = `${directory}/${copy}/snapshot`;
        if ((await disk.stat(links)) !== undefined) await disk.removeDir(links);
      }
    }
  }

  /**
   * Links the files of a change range, or returns the existing links. Waits up to `timeoutMs` until this replica has
   * flushed the whole range and a majority has the same state, and throws NO_CHECKPOINT after that. Throws
   * BORDER_UNKNOWN if the feed has a different range. Throws DISK_CORRUPT while a file awaits repair or the replica
   * differs from the others, because the target would keep the wrong data.
   */
  async link(request: RangeRequest, timeoutMs: number): Promise<LinkedRange> {
    checkCopyName(request.copy);
    const { clock, replicas, replicaHealth } = this.#options;
    replicaHealth.requireTrue(request.group);
    const deadline = new Deadline(clock, timeoutMs);
    if (request.damaged !== undefined) await this.#distrust(request, request.damaged);
    for (;;) {
      const { storage } = replicas.require(request.group);
      if (storage === undefined) throw new RingtideError("UNSUPPORTED", "the meta group has no change ranges");
      // The replica may have moved to another disk since the last attempt.
      const path = this.#pathOf(request);
      try {
        const pinned = await this.#pinned.change(() => this.#linked(request, path, storage));
        await this.#confirm(pinned, deadline);
        return { directory: pinned.directory, bytes: pinned.bytes };
      } catch (error) {
        const isBehind = storage.appliedIndex < request.end.index && hasCode(error, "BORDER_UNKNOWN");
        const isEarly = isBehind || hasCode(error, "NO_CHECKPOINT");
        if (!isEarly || deadline.leftMs <= RETRY_MS) throw error;
      }
      await sleep(clock, RETRY_MS);
    }
  }

  async #confirm(pinned: Pinned, deadline: Deadline): Promise<void> {
    if (pinned.isConfirmed) return;
    const { group } = pinned;
    try {
      pinned.isConfirmed = await this.#options.confirmState(group, deadline.leftMs);
    } catch (error) {
      this.#drop(pinned, "the other replicas did not confirm the state");
      throw error;
    }
    if (pinned.isConfirmed) return;
    throw new RingtideError(
      "NO_CHECKPOINT",
      `${groupName(group)}: the other replicas have no checkpoint to compare with yet`,
    );
  }

  /** Releases the links and verifies the group's own file, which shares its bytes with the link. */
  async #distrust(request: RangeRequest, name: string): Promise<void> {
    await this.unlink(request);
    await this.#options.replicas.get(request.group)?.storage?.verify(this.#closed.signal, { name });
  }

  async #linked(request: RangeRequest, directory: string, storage: ReplicaStorage): Promise<Pinned> {
    const { disk, clock, logger } = this.#options;
    const { feed, group, end } = request;
    const known = this.#pinned.get(directory);
    const isSameState = known?.storage === storage && known.epoch === storage.epoch;
    if (isSameState && known.feed === feed && isSamePosition(known.end, end)) {
      this.#pinned.touch(known);
      return known;
    }
    await this.#pinned.remove(directory);
    const { epoch } = storage;
    await storage.exportRange(feed, end, directory, request.hasEarlierDeletions);
    try {
      await linkTrash(disk, await this.#trashFor(feed, storage, this.#options.disks.directoryOf(group)), directory);
    } catch (error) {
      await disk.removeDir(directory);
      throw error;
    }
    const names = (await disk.list(directory)).filter((name) => name.endsWith(".tsfile"));
    const sizeOf = async (name: string) => (await disk.stat(`${directory}/${name}`))?.sizeBytes ?? 0;
    const files = new Map(await Promise.all(names.map(async (name) => [name, await sizeOf(name)] as const)));
    const bytes = files.values().reduce((sum, size) => sum + size, 0);
    const touchedMs = clock.monotonicMs();
    const pinned = { ...request, directory, bytes, files, storage, epoch, isConfirmed: false, touchedMs };
    this.#pinned.add(pinned);
    logger.info("change range linked", { group: groupName(group), copy: request.copy, end: end.index, bytes });
    return pinned;
  }

  /** Releases the links. Returns false if there were none. */
  unlink(request: Pick<RangeRequest, "group" | "copy">): Promise<boolean> {
    const path = this.#pathOf(request);
    return this.#pinned.change(async () => {
      const isHeld = this.#pinned.get(path) !== undefined;
      await this.#pinned.remove(path);
      return isHeld;
    });
  }

  #pathOf({ group, copy }: Pick<RangeRequest, "group" | "copy">): string {
    checkCopyName(copy);
    return `${this.#options.disks.directoryOf(group)}/${FOLDER}/${copy}/snapshot/${group}`;
  }

  /** Keeps the links of this feed from expiring while they are being read. */
  keep(feed: number, group: GroupNumber): void {
    for (const pinned of this.#pinned.all)
      if (pinned.feed === feed && pinned.group === group) this.#pinned.touch(pinned);
  }

  /** Releases links that are no longer needed, or that keep obsolete files while disk space is low. */
  tick(): void {
    for (const pinned of this.#pinned.all) {
      const reason = this.#reasonToDrop(pinned);
      if (reason !== undefined) this.#drop(pinned, reason);
    }
    for (const pinned of linksWithoutRoom(this.#pinned.all, this.#options))
      this.#drop(pinned, "disk space is low and the group no longer uses the files");
  }

  #drop(pinned: Pinned, reason: string): void {
    this.#options.logger.info("change range links released", {
      group: groupName(pinned.group),
      copy: pinned.copy,
      reason,
    });
    this.#pinned.drop(pinned);
  }

  #reasonToDrop(pinned: Pinned): string | undefined {
    const { group, storage, epoch } = pinned;
    const { replicas, replicaHealth } = this.#options;
    const now = replicas.get(group)?.storage;
    if (now === undefined) return "this node no longer has a replica of the group";
    if (now.epoch !== epoch) return "the group has split";
    if (pinned.directory !== this.#pathOf(pinned)) return "the replica has moved to another disk";
    if (now !== storage || replicaHealth.differs(group)) return "the replica's state is being replaced";
    return this.#pinned.isExpired(pinned) ? "not requested for 10 minutes" : undefined;
  }

  /** Resolves when pending link and removal operations have finished. */
  close(): Promise<void> {
    this.#closed.abort(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    return this.#pinned.idle();
  }
}

function checkCopyName(copy: string): void {
  if (COPY_NAME.test(copy)) return;
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `'${copy}' is not a valid target name: use up to 200 letters, digits, '.', '-' and '_', and not only dots`,
  );
}
