import {
  type Episode,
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
import { BlindSpotChecks } from "./blind-spots.ts";
import { changesOfFailure, changesOfRun, overflowOf } from "./changes.ts";
import type { Rule } from "./definition.ts";
import { RuleDelivery } from "./delivery.ts";
import { type Evaluation, type EvaluationParts, evaluate, type RuleRun, withRuleQuery } from "./evaluate.ts";
import type { LateRun } from "./late-windows.ts";
import { movedDevices } from "./moved-devices.ts";
import { PastEpisodes } from "./past-episodes.ts";
import { PauseExpiry } from "./pause-expiry.ts";
import { applyFor, type PendingOutcome } from "./pending.ts";
import { nextChange } from "./quiet-runs.ts";
import type { ParsedRule, StoredRules } from "./stored-rules.ts";

export interface AlertParts extends EvaluationParts {
  readonly runner: Runner;
  readonly rules: StoredRules;
}

const CATCH_UP_MS = 3_600_000;
/** If an outage pauses the runs for longer than EVERY plus this, the sensors may have been unable to write. */
const OUTAGE_MS = 60_000;
/** A rule that is further behind than EVERY plus this evaluates the present before it catches up. */
const PRESENT_FIRST_MS = 60_000;
/** Looking for runs to skip costs as much as a few runs. */
const MIN_SKIPPED_RUNS = 8n;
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
  /** The latest run that was made ahead of those that are catching up. */
  #presentRun: bigint | undefined;
  /** False from such a run until the next one in order. */
  #mayRunPresent = true;
  /** Recent runs had points, so the runs before this time do not look for others to skip. */
  #skipsFrom = 0n;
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
      if (this.#needsPresentRun(rule, alert, now)) return await this.#evaluatePresent(rule, alert, now);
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
    const { query, order } = this.#assignment;
    const rule = this.#parts.rules.watching(order);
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

  /** FOR needs its runs in order. At least one run catches up between two such runs, however slow they are. */
  #needsPresentRun({ statement, isOnlySilence }: Rule, { changedAt }: StoredAlert, now: bigint): boolean {
    const { everyTicks, forTicks = 0n } = statement;
    if (forTicks > 0n || isOnlySilence) return false;
    const next = later(this.#assignment.next ?? this.schedule.first, BigInt(changedAt ?? 0));
    const isFarBehind = now - next > everyTicks + this.#ticks(PRESENT_FIRST_MS);
    return isFarBehind && this.#mayRunPresent && this.#presentRun !== this.schedule.upTo(now);
  }

  /** Fires what is wrong now. The runs that catch up leave those instances alone until they reach this time. */
  async #evaluatePresent(rule: Rule, alert: StoredAlert, now: bigint): Promise<void> {
    const { metaState } = this.#options.cluster;
    const { query, order } = this.#assignment;
    const at = this.schedule.upTo(now);
    const firing = firingOf(alert);
    const run = this.#runAt(at);
    // If it fails because of the present points, the runs that catch up must still be made.
    this.#mayRunPresent = false;
    const verdicts = await evaluate(this.#parts, rule, {
      ...run,
      firing: new Set(firing.keys()),
      ignored: await this.#movedDevices(rule, run),
      maxFired: MAX_RULE_INSTANCES - firing.size,
      ignoresSilence: true,
    });
    const budget = new InstanceBudget(metaState.alertOf(query) ?? alert, order.user, metaState.alertRules);
    const { fired } = changesOfRun(verdicts, { at, now, firing, budget, omitsSilent: true });
    const changes = { fired: fired.filter(({ key }) => !isOwnInstance(key)), resolved: [] };
    if (await this.#commit(alert, changes)) this.#presentRun = at;
  }

  #runAt(at: bigint): RuleRun {
    return { ...creatorOf(this.#options, this.#assignment, { dialect: DIALECTS.ringtide }), at };
  }

  async #movedDevices(rule: Rule, run: RuleRun): Promise<ReadonlySet<string>> {
    if (rule === this.#parts.rules.of(this.#assignment.order).rule) return new Set();
    return await movedDevices(this.#options.cluster.metaState, this.#parts, rule, run);
  }

  async #evaluate(rule: Rule, alert: StoredAlert, due: bigint, now: bigint): Promise<void> {
    const { cluster } = this.#options;
    const { metaState } = cluster;
    const assignment = this.#assignment;
    const firing = firingOf(alert);
    const pending = new Set(alert.pending?.map(({ key }) => key).filter((key) => !isOwnInstance(key)));
    const past = new PastEpisodes(cluster, assignment.order.name, alert, due + rule.statement.everyTicks);
    const lateRunAt = (time: bigint): LateRun => {
      // An episode may also start in the future because the clocks were set back, and must then be able to resolve.
      const isAhead = ({ startsAt }: Episode): boolean => BigInt(startsAt) > time && BigInt(startsAt) <= now;
      const current = firing.values().filter((episode) => !isOwnInstance(episode.key) && !isAhead(episode));
      return { ...this.#runAt(time), past, firing: new Set(current.map(({ key }) => key)) };
    };
    const blindSpots = this.#blindSpotChecks(rule);
    await blindSpots.check(lateRunAt(due));
    // The points of the oldest windows may have expired during the check, which would look like silence.
    const at = this.#skipOldRuns(rule, due, this.schedule.upTo(now));
    const ignoresSilence = at < this.#catchUpEnd || at < this.#silentFrom;
    const run = lateRunAt(at);
    const onTime = await evaluate(this.#parts, rule, {
      ...run,
      pending,
      ignored: await this.#movedDevices(rule, run),
      maxFired: MAX_RULE_INSTANCES - run.firing.size - pending.size,
      ignoresSilence,
    });
    const all = await blindSpots.withPastWindows(run, onTime);
    const verdicts = { ...all, fired: all.fired.filter(({ key }) => !firing.has(key)) };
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
    blindSpots.addSparse(afterFor.expired, at);
    blindSpots.committed(changes.fired);
    this.#mayRunPresent = true;
    this.#ranAt = now;
    this.#failedRuns = 0;
    assignment.done(at, this.schedule, {
      output: { points: 0, targets: verdicts.matched },
      omission: this.#omissionOf(verdicts, afterFor.notes, at),
    });
    // An instance that a past window has fired resolves in the next run, and a pending one is stored only now.
    const hasChanged = changes.fired.length + changes.resolved.length > 0 || changes.pending !== undefined;
    if (!hasChanged) await this.#skipQuietRuns(rule, run, current);
  }

  /** Counts the runs as done that would have the same outcome as this one, except for the latest. */
  async #skipQuietRuns(rule: Rule, run: RuleRun, { pending = [] }: StoredAlert): Promise<void> {
    const { schedule } = this;
    const { at } = run;
    const minTicks = MIN_SKIPPED_RUNS * rule.statement.everyTicks;
    if (at < this.#skipsFrom && this.#skipsFrom <= at + minTicks) return;
    if (this.#catchUpEnd - at <= minTicks) return;
    const range = { at, upTo: this.#catchUpEnd };
    const change = await withRuleQuery(this.#parts, rule, run, (query) => nextChange(query, rule, pending, range));
    const lastQuiet = schedule.upTo(change - 1n);
    if (lastQuiet > at) this.#assignment.done(lastQuiet, schedule);
    else this.#skipsFrom = at + minTicks;
  }

  #blindSpotChecks(rule: Rule): BlindSpotChecks {
    if (this.#blindSpots?.rule !== rule)
      this.#blindSpots = new BlindSpotChecks(this.#options, this.#parts, this.#assignment, rule, this.schedule);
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
