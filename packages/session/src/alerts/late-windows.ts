/*
 * Evaluates the past windows of devices whose points arrived late. The outcome joins the verdicts of the current run,
 * so a batch starts at most one episode per device, and episodes stay in order.
 */
import { type AlertPause, isDuring, pausesOf, type StoredAlert } from "@ringtide/cluster";
import { msOfTicks, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { callsIn, type FunctionName, formatTimestamp, type SelectStatement, seriesIn } from "@ringtide/sql";
import type { RunTimes } from "../continuous/schedule.ts";
import type { SessionServiceOptions } from "../options.ts";
import { Rule } from "./definition.ts";
import { type EvaluationParts, evaluate, type RuleRun, withRuleQuery } from "./evaluate.ts";
import type { Instance, Verdicts } from "./instances.ts";
import { forEachNewest, MAX_LISTED_DEVICES, newestSelects, pathOf } from "./newest-points.ts";
import type { LatePoints } from "./watermarks.ts";

/** Older points are history, and fire nothing. */
export const HISTORY_MS = 86_400_000;
/** Late windows delay the current run by this time, or by a quarter of EVERY if that is less. */
const MAX_WORK_MS = 5000;
const MAX_WINDOWS = 1500;
const MAX_RESOLVED = 2000;

/**
 * With these functions, an empty window gives null, so the regular runs cannot contradict a late window. Unlike `sum`,
 * the aggregates are also meaningful in a window whose last points are still to come.
 */
const LATE_FUNCTIONS: ReadonlySet<FunctionName> = new Set<FunctionName>([
  "last_value",
  "first_value",
  "min_value",
  "max_value",
  "avg",
  "median",
  "extreme",
  "and",
  "or",
  "not",
  "=",
  "!=",
  "<",
  "<=",
  ">",
  ">=",
  "+",
  "-",
  "*",
  "/",
  "abs",
]);

/** Several series of an instance may arrive at different times, and FOR needs its windows in order. */
function canEvaluateLate({ statement: { when, until, tagKeys, forTicks }, measurements, timeTests }: Rule): boolean {
  const conditions = [when, until ?? when];
  if (tagKeys !== undefined || forTicks !== undefined || measurements.length > 1 || timeTests.length > 0) return false;
  if (conditions.flatMap(seriesIn).some(({ isReference }) => isReference)) return false;
  return conditions.flatMap(callsIn).every((call) => LATE_FUNCTIONS.has(call.function));
}

export interface WatchedRule {
  readonly rule: Rule;
  readonly schedule: RunTimes;
  /** The last run that changed an instance before this node took over. */
  readonly changedAt: bigint;
  /** The current state, or undefined if the rule is gone. */
  readonly stored: () => StoredAlert | undefined;
}

/** The inclusive ends of a device's first and last window to evaluate. */
interface Windows {
  readonly first: bigint;
  readonly last: bigint;
}

export interface LateChanges {
  /** By key. An earlier window replaces a paused one. */
  readonly fired: Map<string, Instance>;
  readonly resolved: Instance[];
}

export class LateWindows {
  /** The devices whose windows the last `evaluate` did not finish. */
  readonly unfinished: Map<string, Windows> = new Map();
  readonly #options: SessionServiceOptions;
  readonly #parts: EvaluationParts;
  readonly #rule: Rule;
  readonly #schedule: RunTimes;
  readonly #stored: WatchedRule["stored"];
  readonly #isSupported: boolean;
  readonly #queue = new Map<string, Windows>();
  /** The window that last resolved each device, oldest first. An earlier window could repeat that episode. */
  readonly #resolvedAt = new Map<string, bigint>();
  /** The same for all other devices. */
  #othersResolvedAt: bigint;
  /** The devices that the current run has fired itself. They stay queued until its commit, which may fail. */
  #firedOnTime: ReadonlySet<string> = new Set();
  #stopAtMs = 0;

  constructor(options: SessionServiceOptions, parts: EvaluationParts, watched: WatchedRule) {
    const { rule, schedule, changedAt, stored } = watched;
    this.#options = options;
    this.#parts = parts;
    this.#rule = rule;
    this.#schedule = schedule;
    this.#stored = stored;
    this.#isSupported = canEvaluateLate(rule);
    this.#othersResolvedAt = changedAt;
  }

  /** Queues the windows of these points. Returns false if some of the points will not be evaluated. */
  add({ device, after, newest }: LatePoints, at: bigint): boolean {
    const queued = this.#queue.get(device);
    if (!this.#isSupported || after === undefined) return false;
    if (queued === undefined && this.#queue.size >= MAX_LISTED_DEVICES) return false;
    const schedule = this.#schedule;
    const wanted = later(schedule.after(after), schedule.first);
    const oldest = schedule.upTo(at - ticksOf(HISTORY_MS, this.#options.precision));
    const first = later(wanted, later(oldest, this.#resolvedAt.get(device) ?? this.#othersResolvedAt));
    const last = earlier(schedule.after(newest - 1n), at);
    if (first > last) return false;
    this.#queue.set(device, { first: queued?.first ?? first, last });
    return first - wanted < this.#rule.statement.overTicks && !this.#isHiddenByPause(device, first);
  }

  /** A run can see a batch before the check does. If it starts a paused episode, no earlier window can fire anymore. */
  #isHiddenByPause(device: string, window: bigint): boolean {
    if (!this.#pausesOf(device).some(({ from }) => window < BigInt(from))) return false;
    return this.#stored()?.episodes.some(({ key, isMuted }) => key === device && isMuted === true) === true;
  }

  #pausesOf(device: string): readonly AlertPause[] {
    return pausesOf(this.#stored()?.pauses ?? [], device);
  }

  /** Adds to `changes`, which remain valid if a later query fails. `current` has the verdicts of the regular run. */
  async evaluate(run: RuleRun, firing: ReadonlySet<string>, current: Verdicts, changes: LateChanges): Promise<void> {
    if (!this.#isSupported) return;
    const { clock, precision } = this.#options;
    const { everyTicks, overTicks } = this.#rule.statement;
    this.#stopAtMs = clock.monotonicMs() + Math.min(MAX_WORK_MS, msOfTicks(everyTicks, precision) / 4);
    for (const { key } of current.resolved) this.#markResolved(key, run.at);
    for (const key of current.removed) this.#markResolved(key, run.at);
    this.unfinished.clear();
    for (const [device, { first, last }] of this.#queue) {
      if (!firing.has(device)) this.unfinished.set(device, { first, last });
      // Only the newest window can resolve an instance, and only if the regular run has no points.
      else if (last - everyTicks < run.at - overTicks) this.unfinished.set(device, { first: last, last });
    }
    this.#firedOnTime = new Set(current.fired.map(({ key }) => key));
    for (const key of this.#firedOnTime) this.#markFired(key, run.at);
    await this.#evaluateUnfinished(run, firing, changes);
  }

  /** A device has sent points that the regular runs see, so an earlier window must not resolve it. */
  dropSuperseded(newestOf: (device: string) => bigint | undefined, firing: ReadonlySet<string>, at: bigint): void {
    const start = at - this.#rule.statement.overTicks;
    for (const device of this.#queue.keys())
      if (firing.has(device) && (newestOf(device) ?? at) > start) this.#queue.delete(device);
  }

  /** A device that has fired late stays queued, because its newest window may resolve it in the next run. */
  committed(fired: ReadonlySet<string>): void {
    for (const device of this.#queue.keys())
      if (!fired.has(device) || this.#firedOnTime.has(device)) this.#queue.delete(device);
  }

  /** Goes back in time, because the newest windows matter most if the time runs out. */
  async #evaluateUnfinished(run: RuleRun, firing: ReadonlySet<string>, changes: LateChanges): Promise<void> {
    const { unfinished } = this;
    const { statement } = this.#rule;
    let skippedAt = run.at;
    for (let count = 0; count < MAX_WINDOWS && unfinished.size > 0; count++) {
      if (this.#options.clock.monotonicMs() > this.#stopAtMs) return;
      const at = Array.from(unfinished.values(), ({ last }) => last).reduce(later);
      const devices = [...unfinished.keys()].filter((device) => unfinished.get(device)?.last === at);
      const rule = new Rule({ ...statement, paths: devices.map(pathOf) }, run.request.sql);
      const options = { ...run, at, firing, maxFired: devices.length, ignoresSilence: true };
      const { fired, resolved } = await evaluate(this.#parts, rule, options);
      for (const instance of fired) changes.fired.set(instance.key, this.#annotated(instance, at));
      changes.resolved.push(...resolved.map((instance) => this.#annotated(instance, at)));
      for (const { key } of fired) this.#markFired(key, at);
      for (const { key } of resolved) this.#markResolved(key, at);
      for (const device of devices) this.#continueAt(device, at - statement.everyTicks);
      if (unfinished.size > 0 && at <= skippedAt - statement.overTicks) {
        skippedAt = at;
        await this.#skipEmptyWindows(run, at);
      }
    }
  }

  async #skipEmptyWindows(run: RuleRun, upTo: bigint): Promise<void> {
    const rule = this.#rule;
    const filter = { upTo, devices: [...this.unfinished.keys()] };
    await withRuleQuery(this.#parts, rule, run, (query) =>
      forEachNewest(query, newestSelects(rule)[0] as SelectStatement, filter, (device, time) =>
        this.#continueAt(device, this.#schedule.upTo(time + rule.statement.overTicks - 1n)),
      ),
    );
  }

  #continueAt(device: string, last: bigint): void {
    const windows = this.unfinished.get(device);
    if (windows === undefined || last >= windows.last) return;
    if (last < windows.first) this.unfinished.delete(device);
    else this.unfinished.set(device, { first: windows.first, last });
  }

  #annotated(instance: Instance, at: bigint): Instance {
    const values = { ...instance.values, late_window: formatTimestamp(at, this.#options.precision, "UTC") };
    return { ...instance, values, lateWindow: at };
  }

  /** A paused episode may never be sent, so the search continues in the windows before its pause. */
  #markFired(device: string, at: bigint): void {
    if (!this.unfinished.has(device)) return;
    const pause = this.#pausesOf(device).find((candidate) => isDuring(candidate, String(at)));
    if (pause === undefined) this.unfinished.delete(device);
    else this.#continueAt(device, this.#schedule.upTo(BigInt(pause.from) - 1n));
  }

  #markResolved(device: string, at: bigint): void {
    const queued = this.#queue.get(device);
    // The window stays queued until the commit, which may fail.
    if (queued?.last === at) this.#queue.set(device, { first: at, last: at });
    else this.#queue.delete(device);
    this.#resolvedAt.delete(device);
    this.#resolvedAt.set(device, at);
    for (const [oldest, time] of this.#resolvedAt) {
      if (this.#resolvedAt.size <= MAX_RESOLVED) break;
      this.#resolvedAt.delete(oldest);
      this.#othersResolvedAt = later(this.#othersResolvedAt, time);
    }
  }
}
