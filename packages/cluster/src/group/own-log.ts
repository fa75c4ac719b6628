import { type GroupNumber, groupName, hasCode, type Logger } from "@ringtide/common";
import type { AppendBatch, RaftLog } from "@ringtide/raftlog";

interface LogTrustParts {
  readonly log: RaftLog;
  readonly logger: Logger;
  readonly group: GroupNumber;
  readonly onFailure: (error: unknown) => void;
}

/** Notes on the disk when a log that lost entries has caught up. The next start then trusts it at once. */
export class LogTrust {
  readonly #parts: LogTrustParts;
  #isDistrusted: boolean;

  constructor(parts: LogTrustParts, mayVote: boolean) {
    this.#parts = parts;
    this.#isDistrusted = !mayVote;
  }

  /** Called at each tick. `mayVote` is what the core says. */
  look(mayVote: boolean): void {
    if (!this.#isDistrusted || !mayVote) return;
    this.#isDistrusted = false;
    const { log, logger, group, onFailure } = this.#parts;
    log.trust(group).then(
      () => logger.info("this replica has caught up, and may vote", { group: groupName(group) }),
      (error: unknown) => {
        if (hasCode(error, "DISK_FULL"))
          this.#isDistrusted = true; // tried again at the next tick
        else onFailure(error);
      },
    );
  }

  /** The replica lacks what it had acknowledged. On return, every later start knows that. */
  async lost(): Promise<void> {
    this.#isDistrusted = true;
    const { log, logger, group } = this.#parts;
    logger.error("this replica lacks entries that it had acknowledged: it has no vote until it has caught up", {
      group: groupName(group),
    });
    await log.distrust(group);
  }

  /** The log was replaced by another one, for example after a snapshot. */
  replaced(mayVote: boolean): void {
    this.#isDistrusted = !mayVote;
  }
}

interface Step {
  isDone: boolean;
  /** Undefined after a failure or a reset. */
  next: (() => void) | undefined;
  /** Callers that wait until this step and all earlier ones have ended, in whatever way. */
  ended: PromiseWithResolvers<void> | undefined;
}

/** The appends of one group to the node's log. Their callbacks run in the order of the appends. */
export class AppendQueue {
  readonly #log: RaftLog;
  readonly #group: GroupNumber;
  readonly #onFailure: (error: unknown) => void;
  /** The oldest first. The first one is under way. */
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

  /** Calls `then` when all earlier batches are durable: at once when none is under way. */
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

  /** Drops the callbacks. Resolves when no append is under way. */
  reset(): Promise<void> {
    for (const step of this.#steps) step.next = undefined;
    return this.idle();
  }

  /** Resolves when no append is under way. */
  idle(): Promise<void> {
    const last = this.#steps.at(-1);
    if (last === undefined) return Promise.resolve();
    last.ended ??= Promise.withResolvers();
    return last.ended.promise;
  }
}
