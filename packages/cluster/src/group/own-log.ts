import { type GroupNumber, groupName, hasCode, type Logger } from "@ringtide/common";
import type { AppendBatch, RaftLog } from "@ringtide/raftlog";

interface LogTrustParts {
  readonly log: RaftLog;
  readonly logger: Logger;
  readonly group: GroupNumber;
  readonly onFailure: (error: unknown) => void;
}

/** Records on disk when a log that lost entries has caught up, so that the replica can vote right after a restart. */
export class LogTrust {
  readonly #parts: LogTrustParts;
  #isDistrusted: boolean;

  constructor(parts: LogTrustParts, mayVote: boolean) {
    this.#parts = parts;
    this.#isDistrusted = !mayVote;
  }

  /** Called by the node's periodic timer with the Raft core's `mayVote`. */
  look(mayVote: boolean): void {
    if (!this.#isDistrusted || !mayVote) return;
    this.#isDistrusted = false;
    const { log, logger, group, onFailure } = this.#parts;
    log.trust(group).then(
      () => logger.info("replica has caught up and may vote", { group: groupName(group) }),
      (error: unknown) => {
        if (hasCode(error, "DISK_FULL"))
          this.#isDistrusted = true; // the periodic timer retries
        else onFailure(error);
      },
    );
  }

  /** Durably records that the replica is missing entries that it had acknowledged. */
  async lost(): Promise<void> {
    this.#isDistrusted = true;
    const { log, logger, group } = this.#parts;
    logger.error("acknowledged entries are missing from this replica's log; it will not vote until it has caught up", {
      group: groupName(group),
    });
    await log.distrust(group);
  }

  /** Called after the log was replaced, for example by a snapshot. */
  replaced(mayVote: boolean): void {
    this.#isDistrusted = !mayVote;
  }
}

interface Step {
  isDone: boolean;
  /** The callback to run when the step is done. Undefined after a failure or a reset. */
  next: (() => void) | undefined;
  /** Resolves when this step and all earlier ones have succeeded or failed. */
  ended: PromiseWithResolvers<void> | undefined;
}

/** Tracks one group's appends to the node's log, and runs their callbacks in order. */
export class AppendQueue {
  readonly #log: RaftLog;
  readonly #group: GroupNumber;
  readonly #onFailure: (error: unknown) => void;
  /** Oldest first. The first step is in progress. */
  readonly #steps: Step[] = [];

  constructor(log: RaftLog, group: GroupNumber, onFailure: (error: unknown) => void) {
    this.#log = log;
    this.#group = group;
    this.#onFailure = onFailure;
  }

  /** Calls `then` when this batch and all earlier ones are durable. */
  append(batch: AppendBatch, then: () => void): void {
    this.#after(this.#log.append(this.#group, batch), then);
  }

  /** Later callbacks wait for this work too. */
  add(work: Promise<void>): void {
    this.#after(work, () => undefined);
  }

  /** Calls `then` when all earlier batches are durable, or immediately if none is pending. */
  whenDurable(then: () => void): void {
    if (this.#steps.length > 0) this.#steps.push({ isDone: true, next: then, ended: undefined });
    else then();
  }

  #after(append: Promise<void>, next: () => void): void {
    const step: Step = { isDone: false, next, ended: undefined };
    this.#steps.push(step);
    append.then(
      () => this.#done(step),
      (error: unknown) => {
        step.next = undefined;
        this.#onFailure(error);
        this.#done(step);
      },
    );
  }

  #done(step: Step): void {
    step.isDone = true;
    for (let first = this.#steps[0]; first?.isDone === true; first = this.#steps[0]) {
      this.#steps.shift();
      first.next?.();
      first.ended?.resolve();
    }
  }

  /** Drops the callbacks. Resolves when no append is pending. */
  reset(): Promise<void> {
    for (const step of this.#steps) step.next = undefined;
    return this.idle();
  }

  /** Resolves when no append is pending. */
  idle(): Promise<void> {
    const last = this.#steps.at(-1);
    if (last === undefined) return Promise.resolve();
    last.ended ??= Promise.withResolvers();
    return last.ended.promise;
  }
}
