import { assert, type Disk, type GroupNumber, groupName, type Logger } from "@ringtide/common";
import type { Committer } from "./committer.ts";
import { GroupLog, type LogStart, NO_HARD_STATE, NOT_TRUNCATED } from "./group-log.ts";
import type { Reclaimer, Segment, SegmentList } from "./segment.ts";
import type { TruncationFile } from "./truncation-file.ts";

export interface TruncatorOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly logger: Logger;
  readonly segments: SegmentList;
  readonly groups: Map<GroupNumber, GroupLog>;
  readonly committer: Committer;
  readonly truncationFile: TruncationFile;
  readonly reclaimer: Reclaimer;
  /** Appends the group's hard state again, at the end of the log. */
  readonly restateHardState: (log: GroupLog) => Promise<void>;
}

interface Reset {
  readonly group: GroupNumber;
  readonly mark: LogStart;
  readonly isDistrusted: boolean;
}

interface TruncationRequest {
  readonly group: GroupNumber;
  readonly belowIndex: number;
}

/**
 * Batches changes of one type. Consecutive queued changes run together and share a write, because many groups may
 * change at the same moment and each write is slow on a busy disk.
 */
class Batches<T> {
  readonly #run: (changes: readonly T[]) => Promise<void>;
  readonly #inTurn: (work: () => Promise<void>) => Promise<void>;
  #waiting: { readonly changes: T[]; readonly done: Promise<void> } | undefined;

  constructor(inTurn: (work: () => Promise<void>) => Promise<void>, run: (changes: readonly T[]) => Promise<void>) {
    this.#inTurn = inTurn;
    this.#run = run;
  }

  add(change: T): Promise<void> {
    this.#waiting ??= this.#begin();
    this.#waiting.changes.push(change);
    return this.#waiting.done;
  }

  #begin() {
    const changes: T[] = [];
    const done = this.#inTurn(() => {
      if (this.#waiting?.changes === changes) this.#waiting = undefined;
      return this.#run(changes);
    });
    return { changes, done };
  }

  /** Ends the open batch, so that later changes run after a change of another type. */
  end(): void {
    this.#waiting = undefined;
  }
}

/**
 * Changes where the groups' logs begin, and unlinks segments that no group needs. Changes run one at a time and in
 * order, concurrently with appends.
 */
export class Truncator {
  readonly #options: TruncatorOptions;
  #last: Promise<void> = Promise.resolve();
  /**
   * True if a group's log was truncated in memory but the files could not be updated, for example on a full disk. The
   * next truncation of any group finishes the work.
   */
  #isUnfinished = false;
  readonly #truncations = new Batches<TruncationRequest>(
    (work) => this.#inTurn(work),
    (truncations) => this.#truncatePrefix(truncations),
  );
  readonly #resets = new Batches<Reset>(
    (work) => this.#inTurn(work),
    (resets) => this.#reset(resets),
  );

  constructor(options: TruncatorOptions) {
    this.#options = options;
  }

  async truncatePrefix(group: GroupNumber, belowIndex: number): Promise<void> {
    requireEntryBefore(this.#options.groups.get(group) as GroupLog, belowIndex);
    await this.#truncations.add({ group, belowIndex });
  }

  /** Unlinks the segments that no group needs, although no group's log was truncated. */
  unlinkUnneeded(): Promise<void> {
    return this.#inTurn(() => {
      this.#isUnfinished = true;
      return this.#truncatePrefix([]);
    });
  }

  reset(group: GroupNumber, mark: LogStart, isDistrusted = false): Promise<void> {
    return this.#resets.add({ group, mark, isDistrusted });
  }

  forget(group: GroupNumber): Promise<void> {
    return this.reset(group, NOT_TRUNCATED, true);
  }

  /** Sets or clears a group's `damaged` flag. */
  mark(group: GroupNumber, isDamaged: boolean): Promise<void> {
    return this.#inTurn(() => this.#mark(group, isDamaged));
  }

  /** Resolves when no change is in progress. */
  settled(): Promise<void> {
    return this.#last;
  }

  #inTurn(change: () => Promise<void>): Promise<void> {
    this.#truncations.end();
    this.#resets.end();
    const changed = this.#last.then(change);
    // The caller gets the failure. The next change writes everything again.
    this.#last = changed.catch(() => undefined);
    return changed;
  }

  async #truncatePrefix(truncations: readonly TruncationRequest[]): Promise<void> {
    const { groups, truncationFile, segments } = this.#options;
    for (const { group, belowIndex } of truncations) {
      const log = groups.get(group) as GroupLog;
      if (belowIndex <= log.firstIndex) continue;
      await this.#truncateInMemory(log, belowIndex);
      this.#isUnfinished = true;
    }
    if (!this.#isUnfinished) return;
    const firstKept = this.#firstNeeded();
    await this.#restate(firstKept);
    truncationFile.beginWith(firstKept);
    await truncationFile.write();
    await this.#unlink(segments.takeBefore(firstKept));
    this.#isUnfinished = false;
  }

  async #truncateInMemory(log: GroupLog, belowIndex: number): Promise<void> {
    const { committer } = this.#options;
    requireEntryBefore(log, belowIndex);
    // The log must be durable up to the truncation point, or a crash could leave a log that ends before it begins.
    await committer.settledTo(log.position(belowIndex - 1) + log.length(belowIndex - 1));
    requireEntryBefore(log, belowIndex);
    log.truncatePrefix(belowIndex);
  }

  /**
   * Replaces the logs of groups with empty ones. A single write of `cuts` invalidates all their old entries, so a crash
   * before that write leaves the old logs. The next truncation unlinks the segments that are no longer needed.
   */
  async #reset(resets: readonly Reset[]): Promise<void> {
    const { groups } = this.#options;
    await this.#settle(resets.flatMap(({ group }) => groups.get(group) ?? []));
    const replaced = resets.map((reset): readonly [GroupLog, GroupLog | undefined] => {
      const old = groups.get(reset.group);
      const fresh = this.#emptyLog(reset, old);
      groups.set(reset.group, fresh);
      return [fresh, old];
    });
    await this.#writeOr(() => {
      for (const [{ group }, old] of replaced.toReversed())
        if (old === undefined) groups.delete(group);
        else groups.set(group, old);
    });
    for (const [fresh] of replaced) fresh.isResetting = false;
  }

  /** Waits until everything appended to these logs is durable. */
  async #settle(logs: readonly GroupLog[]): Promise<void> {
    for (const log of logs) log.isResetting = true;
    try {
      for (const log of logs) await this.#options.committer.settledTo(log.appendedUpTo);
    } finally {
      for (const log of logs) log.isResetting = false;
    }
  }

  /** The new log rejects appends until the reset is durable. */
  #emptyLog({ group, mark, isDistrusted }: Reset, old: GroupLog | undefined): GroupLog {
    const log = new GroupLog(group, mark);
    log.hardState = old?.hardState ?? NO_HARD_STATE;
    log.hardStatePosition = old?.hardStatePosition;
    log.damaged = isDistrusted || (old?.damaged ?? false);
    log.ignored = [{ from: 0, to: this.#options.committer.durable }];
    log.isResetting = true;
    return log;
  }

  async #mark(group: GroupNumber, isDamaged: boolean): Promise<void> {
    const log = this.#options.groups.get(group) as GroupLog;
    if (log.damaged === isDamaged) return;
    log.damaged = isDamaged;
    await this.#writeOr(() => {
      log.damaged = !isDamaged;
    });
  }

  async #writeOr(takeBack: () => unknown): Promise<void> {
    try {
      await this.#options.truncationFile.write();
    } catch (error) {
      takeBack();
      throw error;
    }
  }

  /** Returns the first segment with an entry that some group needs, or the last durable segment if that is earlier. */
  #firstNeeded(): Segment {
    const { groups, segments, committer } = this.#options;
    let oldest = segments.holding(committer.durable - 1).base;
    for (const log of groups.values()) oldest = Math.min(oldest, log.oldestPosition ?? oldest);
    return segments.holding(oldest);
  }

  /** Appends again the hard states whose records are about to be unlinked. */
  async #restate(firstKept: Segment): Promise<void> {
    const { groups, committer, restateHardState } = this.#options;
    const isOld = ({ hardState, hardStatePosition = 0 }: GroupLog) =>
      hardState !== NO_HARD_STATE && hardStatePosition < firstKept.base;
    const old = [...groups.values()].filter(isOld);
    if (old.length === 0) return;
    committer.checkRoom();
    await Promise.all(old.map((log) => restateHardState(log)));
  }

  async #unlink(segments: readonly Segment[]): Promise<void> {
    if (segments.length === 0) return;
    const { disk, directory, logger, reclaimer } = this.#options;
    for (const segment of segments) {
      await disk.unlink(segment.path);
      await segment.discard(reclaimer);
    }
    await disk.syncDir(directory);
    logger.info("log segments unlinked", { first: segments[0]?.path, count: segments.length });
  }
}

function requireEntryBefore({ group, lastIndex }: GroupLog, index: number): void {
  assert(index <= lastIndex + 1, `truncating ${groupName(group)} at ${index} beyond ${lastIndex}`);
}
