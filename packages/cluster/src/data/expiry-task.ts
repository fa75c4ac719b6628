import {
  batchesByPath,
  Deadline,
  type GroupNumber,
  groupName,
  isPrefixPath,
  PathPattern,
  ttlTopOf,
} from "@ringtide/common";
import {
  type Command,
  type DeadFile,
  type Expired,
  type ExpiredDevices,
  type ExpiredFiles,
  encodeCommand,
  later,
  type ReplicaStorage,
} from "@ringtide/engine";
import type { ChangeFeed, DeletedExport, ExportTask } from "@ringtide/proto";
import { MIN_TIME } from "@ringtide/tsfile";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import { type AwaitedReaders, NO_UNREAD_ROWS, type UnreadRows } from "./awaited-readers.ts";
import { type LeaderLog, NO_EFFECTS } from "./log-watch.ts";
import type { Removals } from "./removals.ts";

/** The export tasks that have a change feed. */
export interface ExportsView {
  readonly tasks: readonly ExportTask[];
  readonly deleted: readonly DeletedExport[];
}

/** A feed that delays expiry: that of a sync target or an archive. */
type AwaitedFeed = Pick<ExportTask, "feed" | "path" | "from">;

interface ExpiryTaskParts extends TaskPorts {
  readonly group: GroupNumber;
  readonly intervalMs: number;
  readonly storage: () => ReplicaStorage;
  readonly metaState: {
    readonly feeds: readonly Pick<ChangeFeed, "id" | "settings">[];
    readonly exports: ExportsView;
  };
  /** True while there is plenty of disk space. Expired points then stay until sync targets, archives and readers have them. */
  readonly hasRoom: () => boolean;
  /** True while the group rejects rows for lack of disk space. */
  readonly isShortOfSpace: () => boolean;
  /**
   * Returns the expiry cutoffs from a meta state that a majority has confirmed, because a deletion cannot be undone.
   * Rejects if there is no confirmation.
   */
  readonly expired: (hasRoom: boolean) => Promise<readonly Expired[]>;
  readonly leaderLog: () => LeaderLog;
  readonly removals: () => Removals;
  readonly readers: AwaitedReaders;
  readonly writeTimeoutMs: number;
  /** Called with the files to rewrite, once their expired points are deleted. */
  readonly rewrite: (files: readonly DeadFile[]) => void;
}

interface Round {
  readonly log: LeaderLog;
  readonly unread: UnreadRows;
  /** True if points that an awaited feed lacks may be deleted when disk space is low. */
  readonly mayLose: boolean;
  hasWarned: boolean;
  /** False once a device has kept its points for a reader. */
  isComplete: boolean;
}

/** One deletion names at most this many devices, because applying it cannot yield. */
const DEVICES_A_COMMAND = 1024;
/**
 * When disk space is low, expired points are deleted even if awaited feeds are missing them: first the oldest eighth of
 * their time range, and larger fractions only if that is too little to justify rewriting a file.
 */
const PARTS_OF_LACKED = [8n, 4n, 2n, 1n];
/** The interval while space is low. It is short because each round deletes only a fraction. */
const HURRIED_INTERVAL_MS = 60_000;

/**
 * Deletes expired points from a data group's files, through its log, wherever rewriting a file is worthwhile. Reads
 * omit expired points in any case. Runs on the group's leader.
 */
export class ExpiryTask extends PeriodicTask {
  readonly #parts: ExpiryTaskParts;
  #lastMs: number;
  #looksAgain = false;

  constructor(parts: ExpiryTaskParts) {
    super(parts, {
      name: "expire_points",
      failureMessage: "deleting expired points failed; retrying later",
      logFields: () => ({ group: groupName(parts.group) }),
      isWanted: () => this.#looksAgain || this.#isRegularRoundDue(),
      run: () => this.#startRound(),
    });
    this.#parts = parts;
    this.#lastMs = parts.clock.monotonicMs();
  }

  /** Starts another round soon. It spares the points that awaited feeds lack: the last round may have freed enough. */
  lookAgain(): void {
    this.#looksAgain = true;
  }

  /** Only regular rounds restart the interval, and not those that `lookAgain` adds. */
  #isRegularRoundDue(): boolean {
    const { clock, intervalMs } = this.#parts;
    const passedMs = clock.monotonicMs() - this.#lastMs;
    return passedMs >= intervalMs || (passedMs >= HURRIED_INTERVAL_MS && this.#isHurried());
  }

  #startRound(): Promise<void> {
    const isRegular = this.#isRegularRoundDue();
    if (isRegular) this.#lastMs = this.#parts.clock.monotonicMs();
    this.#looksAgain = false;
    return this.#round(isRegular);
  }

  /** True when rows are rejected, or space is low and points kept for sync targets, archives or readers may be using some. */
  #isHurried(): boolean {
    const { isShortOfSpace, hasRoom, readers } = this.#parts;
    return isShortOfSpace() || ((this.#awaitedFeeds().length > 0 || readers.indexes().length > 0) && !hasRoom());
  }

  #awaitedFeeds(): readonly AwaitedFeed[] {
    const { feeds, exports } = this.#parts.metaState;
    return [
      ...feeds.filter(isSync).map(({ id }) => ({ feed: id, path: "root" })),
      ...exports.tasks.filter(({ isArchive }) => isArchive),
      ...exports.deleted.filter(({ isPaused }) => isPaused),
    ];
  }

  async #round(mayLose: boolean): Promise<void> {
    const { expired, leaderLog, rewrite, hasRoom, readers, clock, writeTimeoutMs } = this.#parts;
    const cutoffs = await expired(hasRoom());
    const { files, toDelete } = await this.#find(hasRoom() ? readers.limit(cutoffs) : cutoffs, mayLose);
    if (toDelete.length === 0) return rewrite(files);
    const log = leaderLog();
    const maxTime = toDelete.map(({ to }) => to).reduce(later);
    const unread = hasRoom()
      ? await readers.unreadRows(maxTime, log, new Deadline(clock, writeTimeoutMs))
      : NO_UNREAD_ROWS;
    const round: Round = { log, unread, mayLose, hasWarned: false, isComplete: true };
    try {
      for (const { devices, to } of toDelete) {
        round.hasWarned = false;
        for (const some of batchesByPath(devices, DEVICES_A_COMMAND, (device) => device))
          if (!(await this.#delete({ devices: some, to }, round))) return;
      }
    } finally {
      unread.close();
    }
    // Otherwise the search for deleted points decides, because the files may stay as large as they are.
    if (round.isComplete) rewrite(files);
  }

  /** Returns false if the round must end, because a feed lacks the points. */
  async #delete({ devices: all, to }: ExpiredDevices, round: Round): Promise<boolean> {
    const { storage, removals, hasRoom, group, logger, clock, writeTimeoutMs } = this.#parts;
    const { unread, mayLose } = round;
    const deadline = new Deadline(clock, writeTimeoutMs);
    // The deletion also covers the writes that precede it in the log. Each is applied first, or seen by the watcher.
    let unappliedFrom: bigint | undefined;
    const stopWatching = round.log.watch((spans) => {
      for (const { from } of spans) if (from <= (unappliedFrom ?? to)) unappliedFrom = from;
    });
    let devices = all;
    // Nothing yields in here before the append.
    const append = async (log: LeaderLog): Promise<boolean> => {
      devices = all.filter((device) => !unread.mustStay(device, to));
      round.isComplete &&= devices.length === all.length;
      if (devices.length === 0) return true;
      const lacked = this.#lackedBefore({ devices, to }, unappliedFrom);
      // Old points may have been written since the search, for example by UNDO DELETION.
      const isAwaited = this.#awaitedFeeds().some(({ feed }) => lacked.lackedBy.includes(feed));
      if (isAwaited && (hasRoom() || !mayLose)) return false;
      if (lacked.lackedBy.length > 0 && !round.hasWarned) {
        round.hasWarned = true;
        logger.warn("deleting expired points that a sync target or export has not received", {
          group: groupName(group),
          feeds: lacked.lackedBy.join(),
          from: String(lacked.from),
          to: String(to),
        });
      }
      const command: Command = { kind: "expireData", devices, to, ...lacked };
      await log.append(encodeCommand(undefined, command, storage().epoch), NO_EFFECTS, deadline);
      return true;
    };
    try {
      await round.log.drain(deadline);
      const command: Command = { kind: "expireData", devices: all, to, lackedBy: [], from: to };
      return await removals().propose(command, round.log, deadline, append, () => unread.versionOf(devices, to));
    } finally {
      stopWatching();
    }
  }

  /** Chooses what to delete. With `mayLose`, that can be points that an awaited feed lacks, if disk space is low. */
  async #find(expired: readonly Expired[], mayLose: boolean): Promise<ExpiredFiles> {
    const { storage, hasRoom, isShortOfSpace } = this.#parts;
    const lagging = this.#awaitedFeeds().flatMap(({ feed, path, from }) => {
      const lacked = lackedFrom(storage(), feed);
      if (lacked === undefined) return [];
      const start = BigInt(from ?? MIN_TIME);
      return [{ overlaps: overlapWith(path), from: lacked > start ? lacked : start }];
    });
    if (lagging.length === 0) return storage().findExpired(expired, isShortOfSpace());
    /** Limits each cutoff to the oldest point that a feed of its path is missing, plus `share` of the time after it. */
    const upTo = (share: (time: bigint) => bigint) =>
      expired.map((one) => {
        const oldest = earliest(lagging.filter(({ overlaps }) => overlaps(ttlTopOf(one.path))).map(({ from }) => from));
        return oldest === undefined || one.from <= oldest ? one : { ...one, from: oldest + share(one.from - oldest) };
      });
    const found = await storage().findExpired(
      upTo(() => 0n),
      isShortOfSpace(),
    );
    if (found.files.length > 0 || hasRoom() || !mayLose) return found;
    // Earlier deletions may not have freed their space yet.
    if (storage().pendingCompactions > 0 || (await storage().findGarbage(isShortOfSpace())).length > 0) return found;
    for (const part of PARTS_OF_LACKED) {
      const some = await storage().findExpired(upTo((time) => time / part));
      if (some.files.length > 0) return some;
    }
    return found;
  }

  /** Returns the feeds that have not delivered some of these points, and the time of the oldest such point. */
  #lackedBefore(
    expired: ExpiredDevices,
    unappliedFrom: bigint | undefined,
  ): { readonly lackedBy: readonly number[]; readonly from: bigint } {
    const { storage, metaState } = this.#parts;
    const { to } = expired;
    const tasks = [...metaState.exports.tasks, ...metaState.exports.deleted];
    const lacking = metaState.feeds.flatMap(({ id, settings }) => {
      if (tasks.some((task) => task.feed === id && !mayWant(task, expired))) return [];
      // An "ahead" feed belongs to another feed, which records the loss.
      const from = settings.kind === "ahead" ? undefined : earliest([lackedFrom(storage(), id), unappliedFrom]);
      return from !== undefined && from <= to ? [{ id, from }] : [];
    });
    const lackedBy = lacking.map(({ id }) => id);
    const from = earliest(lacking.map((one) => one.from)) ?? to;
    return { lackedBy, from };
  }
}

function mayWant({ path, from }: ExportTask, { devices, to }: ExpiredDevices): boolean {
  if (from !== undefined && BigInt(from) > to) return false;
  return devices.some(overlapWith(path));
}

/** Returns a test for whether an exported pattern may match series at or below a path. */
export function overlapWith(pattern: string): (path: string) => boolean {
  const prefix = new PathPattern(pattern).prefixPath;
  return (path) => isPrefixPath(prefix, path) || isPrefixPath(path, prefix);
}

function isSync({ settings }: Pick<ChangeFeed, "settings">): boolean {
  return settings.kind === "sync";
}

/** Returns the time of the oldest point that a feed may not have delivered, or undefined if it is up to date. */
function lackedFrom(storage: ReplicaStorage, id: number): bigint | undefined {
  const feed = storage.feeds().find((one) => one.id === id);
  return storage.oldestTimeAfter(feed?.done?.index ?? 0);
}

function earliest(times: readonly (bigint | undefined)[]): bigint | undefined {
  const [first, ...others] = times.filter((time) => time !== undefined);
  return others.reduce(
    (oldest, time) => (time !== undefined && oldest !== undefined && time < oldest ? time : oldest),
    first,
  );
}
