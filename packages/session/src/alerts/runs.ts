import {
  FAILING_INSTANCE,
  firingOf,
  InstanceBudget,
  type InstanceChanges,
  isOwnInstance,
  MAX_RULE_INSTANCES,
  type StoredAlert,
} from "@ringtide/cluster";
import { asRingtideError, RingtideError, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { nodesOfTarget } from "@ringtide/sql";
import { type Assignment, isLasting, type RunOutcome } from "../continuous/assignment.ts";
import { creatorOf } from "../continuous/run.ts";
import { type Job, LOOK_EVERY_MS, type Runner } from "../continuous/runner.ts";
import type { RunTimes } from "../continuous/schedule.ts";
import { expiredBefore, shortestTtl } from "../continuous/source-ttl.ts";
import { DIALECTS } from "../dialects/index.ts";
import type { SessionServiceOptions } from "../options.ts";
import { BlindSpotChecks, type WatermarkUsage } from "./blind-spots.ts";
import { changesOfFailure, changesOfRun, overflowOf } from "./changes.ts";
import type { Rule } from "./definition.ts";
import { RuleDelivery } from "./delivery.ts";
import { type Evaluation, type EvaluationParts, evaluate } from "./evaluate.ts";
import type { WatchedRule } from "./late-windows.ts";
import { PauseExpiry } from "./pause-expiry.ts";
import { applyFor, type PendingOutcome } from "./pending.ts";
import type { ParsedRule, StoredRules } from "./stored-rules.ts";

export interface AlertParts extends EvaluationParts {
  readonly runner: Runner;
  readonly rules: StoredRules;
  readonly watermarks: WatermarkUsage;
}

const CATCH_UP_MS = 3_600_000;
/** If an outage pauses the runs for longer than EVERY plus this, the sensors may have been unable to write. */
const OUTAGE_MS = 60_000;
const FAILED_RUNS_TO_FIRE = 3;
/** Retries count as one failed run per EVERY, or per this time if it is shorter. */
const FAILED_RUN_MS = 60_000;
const MAX_DELIVERY_WAIT_MS = 2000;
/** A wrong reading has usually left the window before an operator looks, so SHOW ALERTS keeps its note for this long. */
const METER_NOTE_MS = 86_400_000;

/** The runs of one alert rule on this node, during one attempt. */
export class RuleRuns implements Job {
  readonly schedule: RunTimes;
  readonly #options: SessionServiceOptions;
  readonly #parts: AlertParts;
  readonly #assignment: Assignment;
  readonly #parsed: ParsedRule;
  readonly #delivery: RuleDelivery;
  readonly #pauseExpiry: PauseExpiry;
  /** When the last successful run began. */
  #ranAt: bigint;
  /** Until when this node has seen no outage since a run began. This tells a slow or queued run from an outage. */
  #healthyUntil = 0n;
  /** The runs before this time are catching up. */
  #catchUpEnd = 0n;
  /** The stored `changedAt` that the progress already reflects. */
  #seenChange: string | undefined;
  #blindSpots: BlindSpotChecks | undefined;
  #failedRuns = 0;
  #failedPeriod: bigint | undefined;

  constructor(options: SessionServiceOptions, parts: AlertParts, assignment: Assignment) {
    const { order } = assignment.query;
    this.#options = options;
    this.#parts = parts;
    this.#assignment = assignment;
    this.#parsed = parts.rules.of(order);
    this.#delivery = new RuleDelivery(options, parts.runner, assignment);
    this.#pauseExpiry = new PauseExpiry(options, assignment, this.#parsed.schedule);
    this.#ranAt = assignment.last ?? BigInt(order.created);
    this.schedule = this.#parsed.schedule;
  }

  poll(): void {
    const { time, metaFreshness } = this.#options.cluster;
    const now = time.nowTicks();
    if (this.#hasStayedHealthy(now) && metaFreshness.hearsMajority) this.#healthyUntil = now;
    this.#pauseExpiry.poll();
    this.#delivery.poll();
  }

  #hasStayedHealthy(now: bigint): boolean {
    return this.#assignment.progress.trouble === undefined && now - this.#healthyUntil <= this.#ticks(OUTAGE_MS);
  }

  async run(): Promise<void> {
    const { cluster, clock } = this.#options;
    const assignment = this.#assignment;
    if (!(await this.#parts.runner.confirm(assignment))) return;
    const alert = cluster.metaState.alertOf(assignment.query);
    if (alert === undefined || alert.droppedAt !== undefined) {
      assignment.notBeforeMs = Number.POSITIVE_INFINITY;
      return;
    }
    const now = cluster.time.nowTicks();
    if (this.#waitsForDelivery(alert, now)) {
      assignment.notBeforeMs = clock.monotonicMs() + LOOK_EVERY_MS;
      return;
    }
    const { user } = assignment.order;
    try {
      const rule = this.#requireRule();
      this.#notePause(rule, now);
      const at = this.#nextRun(rule, alert, now);
      if (at <= now) await this.#evaluate(rule, alert, at, now);
    } catch (error) {
      // The former owner may have been dropped during the run, which the new one then repeats.
      if (assignment.order.user !== user) return;
      if (!assignment.over.signal.aborted) await this.#failed(alert, asRingtideError(error));
      throw error;
    }
  }

  /**
   * Runs that catch up can be faster than a healthy receiver, and episodes would then only be counted. The wait is less
   * than EVERY, so that a slow receiver cannot make the rule fall behind.
   */
  #waitsForDelivery({ episodes }: StoredAlert, now: bigint): boolean {
    const end = this.#ranAt + earlier(this.#parsed.every / 2n, this.#ticks(MAX_DELIVERY_WAIT_MS));
    if (now < this.#ranAt || now >= end || this.#assignment.progress.deliveryError !== undefined) return false;
    return episodes.some((episode) => episode.end !== undefined);
  }

  #requireRule(): Rule {
    const { rule } = this.#parsed;
    const { query, order } = this.#assignment;
    if (rule instanceof RingtideError) throw rule;
    if (this.#options.cluster.metaState.alertRules.some((stored) => stored.place === query.place && stored.isOrphan))
      throw new RingtideError(
        "NO_PERMISSION",
        `the owner of the alert, ${order.user}, was dropped: take it over with REASSIGN OWNED or CREATE OR REPLACE ALERT, or drop it`,
      );
    return rule;
  }

  get #silentFrom(): bigint {
    return BigInt(this.#assignment.progress.silentFrom ?? 0);
  }

  /** Gives sensors a whole window to return after an outage. The progress has that time, so it survives a failover. */
  #notePause({ statement: { everyTicks, overTicks } }: Rule, now: bigint): void {
    const hasPaused = now - this.#ranAt > everyTicks + this.#ticks(OUTAGE_MS) && !this.#hasStayedHealthy(now);
    this.#healthyUntil = now;
    const wasClockSetBack = this.#silentFrom > now + overTicks;
    if (hasPaused || wasClockSetBack) this.#assignment.ignoreSilenceBefore(now + overTicks);
  }

  /** Skips the runs that must not be made up, and returns the time of the next one. */
  #nextRun(rule: Rule, { changedAt }: StoredAlert, now: bigint): bigint {
    const { schedule } = this;
    const assignment = this.#assignment;
    const next = (): bigint => assignment.next ?? schedule.first;
    // Progress is saved later than changes. A repeated run would fire an episode again, or resolve a later one.
    if (changedAt !== undefined && changedAt !== this.#seenChange && BigInt(changedAt) >= next())
      assignment.done(BigInt(changedAt), schedule);
    this.#seenChange = changedAt;
    const latest = schedule.upTo(now);
    // The end stays fixed until a run reaches it or skips past it, so that a rule that is always behind notices silence.
    if (next() > this.#catchUpEnd || latest < this.#catchUpEnd) this.#catchUpEnd = latest;
    return this.#skipOldRuns(rule, next(), latest);
  }

  /** Returns the first run from `next` to `latest` that may still be made up. */
  #skipOldRuns(rule: Rule, next: bigint, latest: bigint): bigint {
    if (next >= latest) return next;
    const now = this.#options.cluster.time.nowTicks();
    let oldest = rule.isOnlySilence ? latest : earlier(latest, this.#oldestRun(rule, now));
    // Clocks that were far behind have been corrected, and the runs before `finalBefore` were made before they went wrong.
    const { finalBefore = oldest } = this.#assignment;
    if (next < oldest && finalBefore <= latest) oldest = later(oldest, finalBefore);
    this.#assignment.skipTo(oldest, this.schedule);
    return later(next, oldest);
  }

  /** Returns the first run of the last hour whose window has lost no points to a TTL. */
  #oldestRun({ statement: { paths, overTicks } }: Rule, now: bigint): bigint {
    const series = paths.map(({ text }) => [...nodesOfTarget(text), "*"]);
    const expired = expiredBefore(shortestTtl(series, this.#options.cluster)?.ttlMs, this.#options);
    const hourAgo = now - this.#ticks(CATCH_UP_MS);
    return this.schedule.after(expired === undefined ? hourAgo : later(hourAgo, expired + overTicks));
  }

  async #evaluate(rule: Rule, alert: StoredAlert, due: bigint, now: bigint): Promise<void> {
    const { metaState } = this.#options.cluster;
    const assignment = this.#assignment;
    const firing = firingOf(alert);
    const keys = new Set(firing.keys().filter((key) => !isOwnInstance(key)));
    const pending = new Set(alert.pending?.map(({ key }) => key).filter((key) => !isOwnInstance(key)));
    const creator = creatorOf(this.#options, assignment, { dialect: DIALECTS.ringtide });
    const blindSpots = this.#blindSpotChecks(rule, alert);
    await blindSpots.check({ ...creator, at: due });
    // The points of the oldest windows may have expired during the check, which would look like silence.
    const at = this.#skipOldRuns(rule, due, this.schedule.upTo(now));
    const ignoresSilence = at < this.#catchUpEnd || at < this.#silentFrom;
    const run = { ...creator, at };
    const onTime = await evaluate(this.#parts, rule, {
      ...run,
      firing: keys,
      pending,
      maxFired: MAX_RULE_INSTANCES - keys.size - pending.size,
      ignoresSilence,
    });
    const verdicts = await blindSpots.withLateWindows(run, keys, onTime);
    // Deliveries may have freed space meanwhile.
    const current = metaState.alertOf(assignment.query) ?? alert;
    const budget = new InstanceBudget(current, assignment.order.user, metaState.alertRules);
    const canBeSilent = rule.measurements.includes("*") || rule.aggregates.some(({ isCount }) => isCount);
    const omitsSilent = ignoresSilence && canBeSilent;
    const afterFor = this.#applyFor(rule, current, verdicts, { at, omitsSilent });
    const changes = {
      ...changesOfRun(afterFor.verdicts, { at, now, firing, budget, omitsSilent }),
      ...(afterFor.changes && { pending: afterFor.changes }),
    };
    if (!(await this.#commit(alert, changes, at))) {
      assignment.notBeforeMs = this.#options.clock.monotonicMs() + LOOK_EVERY_MS;
      return;
    }
    blindSpots.committed(changes.fired);
    blindSpots.addSparse(afterFor.expired, at);
    this.#ranAt = now;
    this.#failedRuns = 0;
    assignment.done(at, this.schedule, {
      output: { points: 0, targets: verdicts.matched },
      omission: this.#omissionOf(verdicts, afterFor.notes, at),
    });
  }

  #blindSpotChecks(rule: Rule, { changedAt }: StoredAlert): BlindSpotChecks {
    const { metaState } = this.#options.cluster;
    const watched: WatchedRule = {
      rule,
      schedule: this.schedule,
      changedAt: BigInt(changedAt ?? 0),
      stored: () => metaState.alertOf(this.#assignment.query),
    };
    this.#blindSpots ??= new BlindSpotChecks(this.#options, this.#parts, this.#assignment, watched);
    return this.#blindSpots;
  }

  #applyFor(
    { statement: { forTicks = 0n, everyTicks } }: Rule,
    alert: StoredAlert,
    verdicts: Evaluation,
    { at, omitsSilent }: { readonly at: bigint; readonly omitsSilent: boolean },
  ): PendingOutcome {
    if (forTicks === 0n && alert.pending === undefined) return { verdicts, expired: [], notes: [] };
    const { last = at, order } = this.#assignment;
    return applyFor(verdicts, {
      at,
      forTicks,
      skippedTicks: later(0n, at - last - everyTicks),
      pending: alert.pending ?? [],
      budget: new InstanceBudget(alert, order.user, this.#options.cluster.metaState.alertRules, "pending"),
      isOverflowFiring: overflowOf(firingOf(alert)) > 0,
      omitsSilent,
    });
  }

  #omissionOf(
    { warnings, meterNotes }: Evaluation,
    pendingNotes: readonly string[],
    at: bigint,
  ): RunOutcome["omission"] {
    const text = [...warnings, ...pendingNotes, ...meterNotes].join("; ");
    if (warnings.length > 0) return { text, until: String(at) };
    return text === "" ? undefined : { text, until: String(at + this.#ticks(METER_NOTE_MS)), isRemark: true };
  }

  /** Returns false if the meta group refused the changes because they are outdated. */
  async #commit({ revision }: StoredAlert, changes: InstanceChanges, at?: bigint): Promise<boolean> {
    if (changes.fired.length + changes.resolved.length === 0 && changes.pending === undefined) return true;
    const { coordinator } = this.#options.cluster;
    const { place, attempt } = this.#assignment.query;
    const change = { kind: "evaluated", revision, ...changes, ...(at !== undefined && { at: String(at) }) } as const;
    const { affected } = await coordinator.writeMeta(undefined, { kind: "changeAlert", place, attempt, change });
    if (affected > 0 && at !== undefined) this.#seenChange = String(at);
    return affected > 0;
  }

  async #failed(alert: StoredAlert, error: RingtideError): Promise<void> {
    const { schedule } = this;
    const assignment = this.#assignment;
    const now = this.#options.cluster.time.nowTicks();
    const period = now / earlier(this.#parsed.every, this.#ticks(FAILED_RUN_MS));
    if (period !== this.#failedPeriod) this.#failedRuns++;
    this.#failedPeriod = period;
    this.#catchUpEnd = 0n;
    // The points of one window may cause such an error, and must not block the later runs.
    if (isLasting(error)) assignment.skipTo(schedule.upTo(now), schedule);
    if (this.#failedRuns >= FAILED_RUNS_TO_FIRE && !firingOf(alert).has(FAILING_INSTANCE))
      await this.#commit(alert, changesOfFailure(assignment.query.order.name, error, now));
  }

  #ticks(ms: number): bigint {
    return ticksOf(ms, this.#options.precision);
  }
}
