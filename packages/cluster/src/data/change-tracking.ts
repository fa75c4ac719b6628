import { Deadline, type GroupNumber, groupName, type Random, randomId, supports } from "@ringtide/common";
import { type Command, encodeCommand, type ReplicaStorage } from "@ringtide/engine";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import { type LeaderLog, NO_EFFECTS } from "./log-watch.ts";

export interface ChangeTrackingParts extends TaskPorts {
  readonly random: Random;
  readonly group: GroupNumber;
  readonly storage: () => ReplicaStorage;
  readonly leaderLog: () => LeaderLog;
  readonly metaState: {
    readonly hasUntrackedData: boolean;
    readonly clusterVersion: number;
    readonly exports: { readonly tasks: readonly unknown[]; readonly history: readonly unknown[] };
  };
  readonly confirmMeta: () => Promise<void>;
  /** True while the cluster has a continuous query, an alert rule or a subscription. */
  readonly hasReaders: () => boolean;
  readonly marksBytes: () => number;
  readonly hasRoom: () => boolean;
  readonly time: Pick<ClusterTime, "nowTicks">;
  readonly writeTimeoutMs: number;
}

/** A mark ends after this long, because a reader's position may come from another replica. */
const MARK_MS = 1000;
/** A replica that was asked keeps its marks for this long, even if the meta state has no reader. */
const ASKED_MS = 600_000;
const RETRY_MS = 10_000;

/** Keeps the marks of a replica while they have readers, and names the history of its group on the leader. */
export class ChangeTracking {
  /** Begins the history if it is needed before a reader asks. Tick it on the leader. */
  readonly startTask: PeriodicTask;
  readonly #parts: ChangeTrackingParts;
  #naming: Promise<void> | undefined;
  #askedUntilMs = 0;
  #nextTickMs = 0;

  constructor(parts: ChangeTrackingParts) {
    this.#parts = parts;
    this.startTask = new PeriodicTask(parts, {
      name: "set_horizons",
      failureMessage: "finding the first point of each device failed; retrying later",
      logFields: () => ({ group: groupName(parts.group) }),
      retryMs: RETRY_MS,
      isWanted: () => this.#needsHistory && !parts.storage().changes.hasBegun && parts.hasRoom(),
      run: () => this.#name(),
    });
  }

  /**
   * After an upgrade, the first horizons must be set before late rows move the first points. An export that loses its
   * feed needs the recent deletions, which only a group with a history retains.
   */
  get #needsHistory(): boolean {
    const { metaState } = this.#parts;
    const { tasks, history } = metaState.exports;
    return metaState.hasUntrackedData || (tasks.length + history.length > 0 && supports(metaState, "changesSince"));
  }

  /** Called periodically on every replica, so that a new leader has the marks too. */
  tick(): void {
    const { clock, storage, hasReaders, marksBytes } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#nextTickMs) return;
    this.#nextTickMs = nowMs + MARK_MS;
    const { changes } = storage();
    changes.keepMarks(nowMs < this.#askedUntilMs || hasReaders() ? marksBytes() : 0);
    changes.now();
  }

  /** Prepares the leader for a reader. Returns undefined if the history has a name already. */
  prepare(): Promise<void> | undefined {
    const { clock, storage, marksBytes } = this.#parts;
    const { changes } = storage();
    this.#askedUntilMs = clock.monotonicMs() + ASKED_MS;
    changes.keepMarks(marksBytes());
    return changes.history === 0 ? this.#name() : undefined;
  }

  #name(): Promise<void> {
    this.#naming ??= this.#proposeName().finally(() => {
      this.#naming = undefined;
    });
    return this.#naming;
  }

  async #proposeName(): Promise<void> {
    const { clock, random, logger, group, metaState, confirmMeta, leaderLog, time, writeTimeoutMs } = this.#parts;
    const log = leaderLog();
    await confirmMeta();
    await log.drain(new Deadline(clock, writeTimeoutMs));
    const { changes, epoch } = this.#parts.storage();
    const append = (command: Command): Promise<unknown> =>
      log.append(encodeCommand(undefined, command, epoch), NO_EFFECTS, new Deadline(clock, writeTimeoutMs));
    if (metaState.hasUntrackedData && !changes.hasBegun)
      for await (const command of changes.firstHorizons(time.nowTicks(), this.startTask.signal)) await append(command);
    if (changes.history !== 0) return;
    await append({ kind: "nameHistory", name: randomId(random) });
    logger.info("tracking changes", { group: groupName(group) });
  }
}
