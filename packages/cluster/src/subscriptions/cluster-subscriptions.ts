import { Deadline, PathPattern, type Random, type RequestId, RingtideError, randomId, sleep } from "@ringtide/common";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { ChangeReader } from "../base/position.ts";
import { hasOpenRange, positionOfRows, progressAt, slotCountOf } from "../base/subscription-progress.ts";
import type { ClusterChanges } from "../coordinator/cluster-changes.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { MetaState } from "../meta/state.ts";
import { type Acknowledgment, isCurrent, type Subscription } from "../meta/subscriptions.ts";
import { type Batch, Batches } from "./batches.ts";
import { decodeToken, encodeToken } from "./token.ts";

/** A consumer that resumes without a token receives about this much again. */
const SAVE_EVERY_MS = 10_000;
/** The least time between two reads of a consumer that waits. */
const READ_EVERY_MS = 250;
/** A waiting call reads this often in any case, so that its lag stays current. */
const IDLE_READ_MS = 5000;
/** How long a call may exceed its wait to find the first change, if the changed spans have no rows. */
const SEARCH_MS = 10_000;

interface ClusterSubscriptionsParts extends TaskPorts {
  readonly random: Random;
  readonly metaState: MetaState;
  readonly time: Pick<ClusterTime, "nowMs">;
  readonly coordinator: Pick<Coordinator, "writeMeta" | "confirmMeta" | "writeDeadline" | "leaderReads">;
  readonly changes: Pick<ClusterChanges, "now" | "addReaders">;
}

export interface NewSubscription extends Pick<Subscription, "name" | "pattern" | "user"> {
  readonly isFromStart: boolean;
}

export interface NextRequest {
  /** The token of the last batch that the consumer has applied. Without it, the caller takes over. */
  readonly token: string | undefined;
  /** The id under which the caller takes over. Default: a new one. */
  readonly consumer?: number | undefined;
  readonly waitMs: number;
  readonly maxBytes: number;
  readonly signal: AbortSignal;
}

/** Creates subscriptions, delivers their batches, and saves what consumers acknowledge. The caller checks privileges. */
export class ClusterSubscriptions {
  readonly task: PeriodicTask;
  readonly #parts: ClusterSubscriptionsParts;
  readonly #batches: Batches;
  /** By the id of the subscription. */
  readonly #unsaved = new Map<number, Acknowledgment>();
  /** When this node last began to read each subscription, on the monotonic clock. */
  readonly #lastReadMs = new Map<number, number>();
  #readers: { readonly of: readonly Subscription[]; readonly list: readonly ChangeReader[] } | undefined;

  constructor(parts: ClusterSubscriptionsParts) {
    const { metaState, coordinator, clock } = parts;
    const { precision } = metaState.formation;
    this.#parts = parts;
    this.#batches = new Batches({ metaState, leaderReads: coordinator.leaderReads, clock, precision });
    this.task = new PeriodicTask(parts, {
      name: "save_subscriptions",
      failureMessage: "failed to save the positions of subscriptions; retrying",
      pauseMs: SAVE_EVERY_MS,
      isWanted: () => this.#unsaved.size > 0,
      run: () => this.#save(),
    });
    parts.changes.addReaders(() => this.#changeReaders());
  }

  async create(id: RequestId | undefined, wanted: NewSubscription, signal: AbortSignal): Promise<number> {
    const { coordinator, changes, random, time } = this.#parts;
    const { name, pattern, user, isFromStart } = wanted;
    const createdMs = Math.floor(time.nowMs);
    const position = await changes.now({ deadline: coordinator.writeDeadline(), signal });
    const progress = progressAt(position, createdMs, isFromStart);
    const command = {
      kind: "createSubscription",
      id: randomId(random),
      name,
      pattern,
      user,
      createdMs,
      progress,
    } as const;
    return (await coordinator.writeMeta(id, command)).affected;
  }

  /** Acknowledges the token's batch, and returns the JSON of the next one. */
  async next(subscription: Subscription, request: NextRequest): Promise<string> {
    const { token } = request;
    const start = token === undefined ? await this.#takeOver(subscription, request) : decodeToken(token);
    await this.#requireCurrent(subscription, start);
    this.#acknowledge(start);
    const { changes, hasGaps, hasMore, progress } = await this.#read(subscription, start, request);
    const end: Acknowledgment = {
      ...start,
      batches: start.batches + Math.min(changes.length, 1),
      gapMs: hasGaps ? Math.floor(this.#parts.time.nowMs) : start.gapMs,
      progress,
    };
    const { precision } = this.#parts.metaState.formation;
    return `{"token":"${encodeToken(end)}","hasMore":${hasMore},"precision":"${precision}","changes":[${changes.join(",")}]}`;
  }

  async #takeOver(subscription: Subscription, request: NextRequest): Promise<Acknowledgment> {
    const { coordinator, random } = this.#parts;
    const { id } = subscription;
    const { consumer = randomId(random) } = request;
    // A consumer that restarts on this node need not repeat what it has acknowledged here.
    if (this.#unsaved.has(id)) await this.#save();
    await coordinator.writeMeta(undefined, { kind: "takeOverSubscription", id, consumer });
    await coordinator.confirmMeta();
    const saved = this.#saved(subscription);
    return { id, consumer, batches: saved.batches, gapMs: saved.gapMs, progress: saved.progress };
  }

  async #requireCurrent(subscription: Subscription, token: Acknowledgment): Promise<void> {
    const { metaState, coordinator } = this.#parts;
    const { name } = subscription;
    if (!isCurrent(token, subscription)) await coordinator.confirmMeta();
    const saved = this.#saved(subscription);
    if (token.id !== saved.id || slotCountOf(token.progress) !== metaState.formation.slotStrategy.slotCount)
      throw new RingtideError(
        "SUBSCRIPTION_TOKEN_INVALID",
        `the token belongs to another subscription, or to a former one named ${name}: call without a token to start at the saved position`,
      );
    if (isCurrent(token, saved)) return;
    const cause =
      token.consumer === saved.consumer
        ? `a later batch of subscription ${name} has been acknowledged`
        : `another consumer has taken over subscription ${name} by calling without a token`;
    throw new RingtideError(
      "SUBSCRIPTION_TOKEN_OUTDATED",
      `${cause}: use one consumer for each subscription, and call without a token to resume at the saved position`,
    );
  }

  #saved({ id, name }: Subscription): Subscription {
    const saved = this.#parts.metaState.subscriptions.find((one) => one.id === id);
    if (saved === undefined) throw new RingtideError("SUBSCRIPTION_NOT_FOUND", `subscription ${name} was dropped`);
    return saved;
  }

  async #read({ id, pattern }: Subscription, start: Acknowledgment, request: NextRequest): Promise<Batch> {
    const { waitMs, maxBytes, signal } = request;
    const { clock, time } = this.#parts;
    const wait = new Deadline(clock, waitMs);
    const search = new Deadline(clock, waitMs + SEARCH_MS);
    let { progress } = start;
    for (;;) {
      const dueInMs = (this.#lastReadMs.get(id) ?? Number.NEGATIVE_INFINITY) + READ_EVERY_MS - clock.monotonicMs();
      const pauseMs = hasOpenRange(progress) ? 0 : Math.min(dueInMs, wait.leftMs);
      if (pauseMs > 0) await sleep(clock, pauseMs, signal);
      if (!hasOpenRange(progress)) this.#lastReadMs.set(id, clock.monotonicMs());
      const nowMs = Math.floor(time.nowMs);
      const batch = await this.#batches.read({ pattern, progress, turn: start.batches, maxBytes, nowMs, signal });
      if (batch.changes.length > 0) return batch;
      progress = batch.progress;
      // The consumer has nothing to apply, so it need not acknowledge this progress.
      this.#acknowledge({ ...start, progress });
      if (batch.failure !== undefined) throw batch.failure;
      if (batch.hasMore ? search.isOver : wait.isOver) return batch;
      if (!batch.hasMore) await this.#batches.awaitEntry(progress, Math.min(wait.leftMs, IDLE_READ_MS), signal);
    }
  }

  #acknowledge(acknowledgment: Acknowledgment): void {
    const { id, consumer, batches } = acknowledgment;
    const unsaved = this.#unsaved.get(id);
    if (unsaved?.consumer === consumer && unsaved.batches > batches) return;
    if (this.#parts.metaState.subscriptions.some((saved) => isCurrent(acknowledgment, saved)))
      this.#unsaved.set(id, acknowledgment);
  }

  async #save(): Promise<void> {
    const { coordinator, metaState } = this.#parts;
    for (const byId of [this.#unsaved, this.#lastReadMs])
      for (const id of byId.keys()) if (!metaState.subscriptions.some((one) => one.id === id)) byId.delete(id);
    const acknowledgments = Array.from(this.#unsaved.values());
    await coordinator.writeMeta(undefined, { kind: "saveAcknowledgments", acknowledgments });
    for (const saved of acknowledgments) if (this.#unsaved.get(saved.id) === saved) this.#unsaved.delete(saved.id);
  }

  #changeReaders(): readonly ChangeReader[] {
    const { subscriptions } = this.#parts.metaState;
    if (this.#readers?.of !== subscriptions) this.#readers = { of: subscriptions, list: subscriptions.map(readerOf) };
    return this.#readers.list;
  }
}

function readerOf({ name, pattern, progress }: Subscription): ChangeReader {
  const prefixes = [new PathPattern(pattern).prefixPath];
  return { name: `subscription ${name}`, prefixes, position: positionOfRows(progress) };
}
