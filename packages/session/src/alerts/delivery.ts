import { type AlertChange, type Episode, FAILING_INSTANCE, isUndelivered, type StoredAlert } from "@ringtide/cluster";
import { asRingtideError, msOfTicks, RingtideError } from "@ringtide/common";
import type { Assignment } from "../continuous/assignment.ts";
import type { Runner } from "../continuous/runner.ts";
import type { SessionServiceOptions } from "../options.ts";
import { type AlertMessage, CONTENT_STATUSES, type Receivers } from "../receivers.ts";
import { ResolvedEpisodes } from "./resolved-episodes.ts";

const FIRST_BACKOFF_MS = 1000;
const MAX_BACKOFF_MS = 60_000;
/** Alertmanager forgets its alerts when it restarts, and resolves those that are not repeated. */
const REPEAT_MS = 60_000;
const FIRST_REPEAT_OF_END_MS = 10_000;
/** A dropped rule counts against the limits, so it cannot wait forever for a receiver that may be gone too. */
const ABANDON_AFTER_MS = 3_600_000;
/** How long a new rule lets a dropped one with the same name deliver first. */
const PREDECESSOR_WAIT_MS = 120_000;
/** How servers reject a body that is too large. Some close the connection instead, which gives no status. */
const SIZE_STATUSES: readonly unknown[] = [...CONTENT_STATUSES, 500, undefined];

/** Sends the committed changes of one rule to its receiver, one request at a time, and then marks them as delivered. */
export class RuleDelivery {
  readonly #options: SessionServiceOptions;
  readonly #runner: Runner;
  readonly #assignment: Assignment;
  /** Kept until it is committed, so that an unavailable meta group does not cause repeated messages. */
  #mark: AlertChange | undefined;
  /** The keys of the instances whose messages are due, in the order of sending. */
  readonly #queue = new Set<string>();
  readonly #resolved = new ResolvedEpisodes();
  /** Halves after a request that may have been too large, and doubles after a success. */
  #maxMessages = Number.POSITIVE_INFINITY;
  #notBeforeMs = 0;
  #backoffMs = FIRST_BACKOFF_MS;
  #repeatAtMs = 0;

  constructor(options: SessionServiceOptions, runner: Runner, assignment: Assignment) {
    this.#options = options;
    this.#runner = runner;
    this.#assignment = assignment;
  }

  poll(): void {
    const { cluster, clock } = this.#options;
    if (clock.monotonicMs() < this.#notBeforeMs) return;
    const alert = cluster.metaState.alertOf(this.#assignment.query);
    if (alert === undefined) return;
    // A mark may have been committed although its write failed. The next try then only clears the error.
    const hasFailed = this.#assignment.progress.deliveryError !== undefined;
    const isDue = hasFailed || this.#queue.size > 0 || this.#mustRepeat(alert) || alert.episodes.some(isUndelivered);
    if (isDue && !this.#waitsForPredecessor(alert)) void this.#deliver();
  }

  #mustRepeat({ receiver, episodes }: StoredAlert): boolean {
    const { receivers, clock } = this.#options;
    return (
      receiver !== undefined &&
      (episodes.length > 0 || !this.#resolved.isEmpty) &&
      clock.monotonicMs() >= this.#repeatAtMs &&
      receivers?.kind(receiver) === "alertmanager"
    );
  }

  /** A dropped rule of the same name may have the same labels, so its late `resolved` would end the new alert. */
  #waitsForPredecessor({ receiver, droppedAt }: StoredAlert): boolean {
    const { name } = this.#assignment.query.order;
    return (
      droppedAt === undefined &&
      this.#options.cluster.metaState.alertRules.some(
        ({ order, alert }) =>
          order.name === name &&
          alert.receiver === receiver &&
          alert.droppedAt !== undefined &&
          this.#msSince(alert.droppedAt) < PREDECESSOR_WAIT_MS,
      )
    );
  }

  /** Never rejects. */
  async #deliver(): Promise<void> {
    const { cluster, clock } = this.#options;
    const { place, attempt } = this.#assignment.query;
    this.#notBeforeMs = Number.POSITIVE_INFINITY;
    try {
      // A node that is cut off, or is still replaying its log, must not send outdated states.
      if (!(await this.#runner.confirm(this.#assignment))) return;
      const pauseMs = this.#mark === undefined ? await this.#send() : 0;
      if (this.#mark !== undefined) {
        await cluster.coordinator.writeMeta(undefined, { kind: "changeAlert", place, attempt, change: this.#mark });
        this.#mark = undefined;
      }
      if (pauseMs === 0) this.#assignment.noteDelivery(undefined);
      this.#notBeforeMs = clock.monotonicMs() + pauseMs;
    } catch (error) {
      this.#report(`failed to read or update the meta state: ${asRingtideError(error).code}`);
      this.#notBeforeMs = clock.monotonicMs() + FIRST_BACKOFF_MS;
    }
  }

  /** Tries one request, and sets `#mark`. Returns the pause before the next request, which is 0 after a success. */
  async #send(): Promise<number> {
    const { cluster } = this.#options;
    const { query, over } = this.#assignment;
    const alert = cluster.metaState.alertOf(query);
    if (alert?.receiver === undefined) return 0;
    const episodes = this.#dueEpisodes(alert).slice(0, this.#maxMessages);
    if (episodes.length === 0) return 0;
    const alerts = episodes.map((episode) => this.#messageOf(alert, episode));
    const kind = this.#options.receivers?.kind(alert.receiver);
    const undelivered = episodes.filter((episode) => isUndelivered(episode) && !this.#resolved.has(episode.key));
    const messages = undelivered.map(({ key, startsAt, isAnnounced }) => ({
      key,
      startsAt,
      isResolved: isAnnounced === true,
    }));
    try {
      await receiversOf(this.#options).send(alert.receiver, alerts, over.signal);
    } catch (error) {
      over.signal.throwIfAborted();
      const { message, details } = asRingtideError(error);
      // The other kinds limit their size themselves, and people would get many small messages after an outage.
      const statuses = kind === "webhook" || kind === "alertmanager" ? SIZE_STATUSES : CONTENT_STATUSES;
      if (statuses.includes(details["status"])) this.#reduceRequest(episodes);
      return this.#failed(alert, message);
    }
    if (messages.length > 0) this.#mark = { kind: "delivered", messages };
    if (kind === "alertmanager") this.#repeatEnds(undelivered);
    for (const { key } of episodes) this.#queue.delete(key);
    this.#maxMessages = this.#queue.size === 0 ? Number.POSITIVE_INFINITY : this.#maxMessages * 2;
    this.#backoffMs = FIRST_BACKOFF_MS;
    return 0;
  }

  #repeatEnds(delivered: readonly Episode[]): void {
    const nowMs = this.#options.clock.monotonicMs();
    const ended = delivered.filter(({ isAnnounced }) => isAnnounced);
    for (const episode of ended) this.#resolved.add(episode, nowMs);
    if (ended.length > 0) this.#repeatAtMs = Math.min(this.#repeatAtMs, nowMs + FIRST_REPEAT_OF_END_MS);
  }

  /** Updates the queue, and returns its episodes. */
  #dueEpisodes(alert: StoredAlert): readonly Episode[] {
    const oldest = oldestEpisodes(alert);
    for (const episode of this.#resolved.current(alert, this.#options.clock.monotonicMs()))
      oldest.set(episode.key, episode);
    const repeats = this.#mustRepeat(alert);
    if (repeats) this.#repeatAtMs = this.#options.clock.monotonicMs() + REPEAT_MS;
    for (const key of this.#queue) if (!oldest.has(key)) this.#queue.delete(key);
    for (const [key, episode] of oldest)
      if (repeats || (isUndelivered(episode) && !this.#resolved.has(key))) this.#queue.add(key);
    return Array.from(this.#queue, (key) => oldest.get(key) as Episode);
  }

  /** The rejected messages go last, so that one that the receiver never accepts does not block the others. */
  #reduceRequest(rejected: readonly Episode[]): void {
    this.#maxMessages = Math.ceil(rejected.length / 2);
    for (const { key } of rejected) {
      this.#queue.delete(key);
      this.#queue.add(key);
    }
  }

  #failed({ droppedAt, episodes }: StoredAlert, reason: string): number {
    const pauseMs = this.#backoffMs;
    this.#backoffMs = Math.min(pauseMs * 2, MAX_BACKOFF_MS);
    this.#report(reason);
    // After a long shutdown the receiver may still be starting, so one failure is not enough.
    if (droppedAt !== undefined && pauseMs === MAX_BACKOFF_MS && this.#msSince(droppedAt) > ABANDON_AFTER_MS) {
      const { name } = this.#assignment.query.order;
      this.#options.logger.warn("discarding the undelivered messages of a dropped alert", {
        name,
        episodes: episodes.length,
        reason,
      });
      this.#mark = { kind: "abandoned" };
    }
    return pauseMs;
  }

  #report(reason: string): void {
    const { query, over } = this.#assignment;
    if (!over.signal.aborted && this.#assignment.noteDelivery(reason))
      this.#options.logger.warn("alert delivery failed; retrying", { name: query.order.name, reason });
  }

  #messageOf({ labels }: StoredAlert, episode: Episode): AlertMessage {
    const { key, values, end, isAnnounced, skipped } = episode;
    const startsAt = episode.restartsAt ?? episode.startsAt;
    const name = key === FAILING_INSTANCE ? "RingtideAlertFailing" : this.#assignment.query.order.name;
    const firing = { name, instance: episode.labels, labels, annotations: values, startsAtMs: this.#msOf(startsAt) };
    if (end === undefined || isAnnounced !== true) return firing;
    const annotations = {
      ...end.values,
      ...(end.isRemoved && { reason: "removed" }),
      ...(end.isReplaced && { reason: "replaced" }),
      ...(skipped !== undefined && { skipped_episodes: String(skipped) }),
    };
    return { ...firing, annotations, endsAtMs: Math.max(firing.startsAtMs, this.#msOf(end.at)) };
  }

  #msOf(ticks: string | bigint): number {
    return msOfTicks(BigInt(ticks), this.#options.precision);
  }

  #msSince(ticks: string): number {
    return this.#msOf(this.#options.cluster.time.nowTicks() - BigInt(ticks));
  }
}

/** A request has one message per instance, because receivers need not process its messages in order. */
function oldestEpisodes({ episodes }: StoredAlert): Map<string, Episode> {
  const oldest = new Map<string, Episode>();
  for (const episode of episodes)
    if (episode.isMuted !== true && !oldest.has(episode.key)) oldest.set(episode.key, episode);
  return oldest;
}

export function receiversOf({ receivers }: SessionServiceOptions): Receivers {
  if (receivers === undefined) throw new RingtideError("ALERT_NOT_DELIVERED", "this node has no alert receivers");
  return receivers;
}
