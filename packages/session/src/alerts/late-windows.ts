/*
 * Evaluates the past windows of devices whose points arrived late. The outcome joins the verdicts of the current run,
 * so a batch starts at most one episode per device, and episodes stay in order.
 */
import { isDuring } from "@ringtide/cluster";
import { msOfTicks, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { callOf, callsIn, type Expression, type FunctionName, isAggregate, seriesIn } from "@ringtide/sql";
import type { RunTimes } from "../continuous/schedule.ts";
import type { SessionServiceOptions } from "../options.ts";
import { pathOf, type Rule } from "./definition.ts";
import { type EvaluationParts, evaluate, type RuleRun, withRuleQuery } from "./evaluate.ts";
import type { Instance, Verdicts } from "./instances.ts";
import { inLateWindow, type PastEpisodes } from "./past-episodes.ts";
import { MAX_LISTED_DEVICES, newestTimes } from "./series-reads.ts";

/** Older points are history, and fire nothing. */
export const HISTORY_MS = 86_400_000;
/** Late windows delay the current run by this time, or by a quarter of EVERY if that is less. */
const MAX_WORK_MS = 5000;
const MAX_WINDOWS = 1500;
const MAX_SUSPECTS = 1000;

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

/**
 * Returns a condition that holds for a time range if `condition` may hold for any window in it, or undefined if there is
 * no simple one. Each aggregate of LATE_FUNCTIONS lies between the minimum and the maximum.
 */
function boundingCondition(condition: Expression): Expression | undefined {
  if (condition.kind !== "call") return undefined;
  const { function: name, inputs } = condition;
  if (name === "and" || name === "or") {
    const operands = inputs.flatMap((input) => boundingCondition(input) ?? []);
    return operands.length === inputs.length ? callOf(name, operands) : undefined;
  }
  const [aggregate, limit] = inputs;
  if (!["<", "<=", ">", ">="].includes(name) || aggregate?.kind !== "call" || limit?.kind !== "constant")
    return undefined;
  if (!isAggregate(aggregate.function)) return undefined;
  const bound = name.startsWith(">") ? "max_value" : "min_value";
  return callOf(name, [{ ...aggregate, function: bound }, limit]);
}

/** Returns the monotonic time until which a run may evaluate past windows. */
export function endOfLateWork({ clock, precision }: SessionServiceOptions, { statement }: Rule): number {
  return clock.monotonicMs() + Math.min(MAX_WORK_MS, msOfTicks(statement.everyTicks, precision) / 4);
}

/** A run, with what it knows of the rule's instances. */
export interface LateRun extends RuleRun {
  readonly firing: ReadonlySet<string>;
  readonly past: PastEpisodes;
}

/** The time range in which a device has received points. Both ends are inclusive. */
export interface LatePoints {
  readonly device: string;
  readonly from: bigint;
  readonly to: bigint;
  /** The device's newest timestamp that is not in the future. */
  readonly newest: bigint;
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
  readonly #isSupported: boolean;
  readonly #queue = new Map<string, Windows>();
  /** The devices that the current run has fired itself. They stay queued until its commit, which may fail. */
  #firedOnTime: ReadonlySet<string> = new Set();

  constructor(options: SessionServiceOptions, parts: EvaluationParts, rule: Rule, schedule: RunTimes) {
    this.#options = options;
    this.#parts = parts;
    this.#rule = rule;
    this.#schedule = schedule;
    this.#isSupported = canEvaluateLate(rule);
  }

  get isIdle(): boolean {
    return this.#queue.size === 0;
  }

  /** Queues the windows of these points. Returns the devices for which some of the points will not be evaluated. */
  async add(run: LateRun, batches: readonly LatePoints[]): Promise<ReadonlySet<string>> {
    if (!this.#isSupported) return new Set(batches.map(({ device }) => device));
    const schedule = this.#schedule;
    const { overTicks } = this.#rule.statement;
    const oldest = schedule.upTo(run.at - ticksOf(HISTORY_MS, this.#options.precision));
    const missed = new Set<string>();
    const wanted = new Map<string, Windows>();
    for (const { device, from, to, newest } of batches) {
      const earliest = later(schedule.after(from - 1n), schedule.first);
      const first = later(earliest, later(oldest, schedule.after(run.past.resolvedAt(device) - 1n)));
      const last = earlier(earlier(schedule.upTo(to + overTicks - 1n), schedule.after(newest - 1n)), run.at);
      if (first <= last) wanted.set(device, { first, last });
      if (first > last || first - earliest >= overTicks || isHiddenByPause(run.past, device, first)) missed.add(device);
    }
    for (const [device, { first, last }] of await this.#withoutHarmless(run, wanted)) {
      const queued = this.#queue.get(device);
      if (queued === undefined && this.#queue.size >= MAX_LISTED_DEVICES) missed.add(device);
      else
        this.#queue.set(device, {
          first: earlier(first, queued?.first ?? first),
          last: later(last, queued?.last ?? last),
        });
    }
    return missed;
  }

  /** Leaves out the devices that cannot fire in any of the windows. That takes one query, however many they are. */
  async #withoutHarmless(run: LateRun, wanted: ReadonlyMap<string, Windows>): Promise<ReadonlyMap<string, Windows>> {
    const { statement } = this.#rule;
    const when = boundingCondition(statement.when);
    if (when === undefined || wanted.size === 0) return wanted;
    const first = Array.from(wanted.values(), (windows) => windows.first).reduce(earlier);
    const at = Array.from(wanted.values(), (windows) => windows.last).reduce(later);
    const paths = wanted.size <= MAX_LISTED_DEVICES ? Array.from(wanted.keys(), pathOf) : statement.paths;
    const rule = this.#rule.with({ paths, when, until: undefined, overTicks: at - first + statement.overTicks });
    const options = { ...run, at, firing: new Set<string>(), maxFired: MAX_SUSPECTS, ignoresSilence: true };
    const { fired, overflow } = await evaluate(this.#parts, rule, options);
    if (overflow > 0) return wanted;
    const suspects = new Set(fired.map(({ key }) => key));
    return new Map(wanted.entries().filter(([device]) => suspects.has(device) || run.firing.has(device)));
  }

  /** Adds to `changes`, which remain valid if a later query fails. `current` has the verdicts of the regular run. */
  async evaluate(run: LateRun, current: Verdicts, changes: LateChanges): Promise<void> {
    const stopAtMs = endOfLateWork(this.#options, this.#rule);
    const ended = new Set([...current.resolved.map(({ key }) => key), ...current.removed]);
    this.unfinished.clear();
    for (const [device, windows] of this.#queue) if (!ended.has(device)) this.unfinished.set(device, windows);
    this.#firedOnTime = new Set(current.fired.map(({ key }) => key));
    for (const key of this.#firedOnTime) this.#markFired(run, key, run.at);
    await this.#keepNewestWindows(run);
    let skippedAt = run.at;
    // The newest windows come first, because they matter most if the time runs out.
    for (let count = 0; count < MAX_WINDOWS && this.unfinished.size > 0; count++) {
      if (this.#options.clock.monotonicMs() > stopAtMs) return;
      const at = Array.from(this.unfinished.values(), ({ last }) => last).reduce(later);
      await this.#evaluateWindow(run, at, changes);
      if (at > skippedAt - this.#rule.statement.overTicks) continue;
      skippedAt = at;
      await this.#skipEmptyWindows(run, at);
    }
  }

  /** A device that has fired late stays queued, because its newest window may resolve it in the next run. */
  committed(fired: ReadonlySet<string>): void {
    for (const device of this.#queue.keys())
      if (!fired.has(device) || this.#firedOnTime.has(device)) this.#queue.delete(device);
  }

  /** Only its newest window can resolve a firing device, and only if the regular run has no points. */
  async #keepNewestWindows(run: LateRun): Promise<void> {
    const devices = [...this.unfinished.keys()].filter((device) => run.firing.has(device));
    const newest = await this.#newestTimes(run, devices, run.at);
    for (const device of devices) {
      const time = newest.get(device) ?? run.at;
      const window = this.#schedule.after(later(time, run.past.firedAt(device)) - 1n);
      if (time > run.at - this.#rule.statement.overTicks || window >= run.at) this.unfinished.delete(device);
      else this.unfinished.set(device, { first: window, last: window });
    }
  }

  async #evaluateWindow(run: LateRun, at: bigint, changes: LateChanges): Promise<void> {
    const { precision } = this.#options;
    const due = [...this.unfinished.keys()].filter((device) => this.unfinished.get(device)?.last === at);
    for (const [overTicks, devices] of Map.groupBy(due, (device) => this.#unpausedLength(run, device, at))) {
      if (overTicks === 0n) continue;
      const rule = this.#rule.with({ paths: devices.map(pathOf), overTicks });
      const options = { ...run, at, maxFired: devices.length, ignoresSilence: true };
      const unpaused = await evaluate(this.#parts, rule, options);
      // A minimum or a mean of the unpaused part may pass a limit that the whole window does not.
      const needsWhole = overTicks < this.#rule.statement.overTicks && unpaused.fired.length > 0;
      const paths = unpaused.fired.map(({ key }) => pathOf(key));
      const { fired } = needsWhole ? await evaluate(this.#parts, this.#rule.with({ paths }), options) : unpaused;
      for (const instance of fired) changes.fired.set(instance.key, inLateWindow(instance, at, precision));
      changes.resolved.push(...unpaused.resolved.map((instance) => inLateWindow(instance, at, precision)));
      for (const { key } of fired) this.#markFired(run, key, at);
    }
    for (const device of due) {
      const pause = run.past.endedPauses(device).find((one) => isDuring(one, String(at)));
      this.#continueAt(device, this.#schedule.upTo(BigInt(pause?.from ?? at) - 1n));
    }
  }

  /** Returns the length of the part of a window that can fire: the points of a pause that has ended cannot. */
  #unpausedLength({ firing, past }: LateRun, device: string, at: bigint): bigint {
    let length = this.#rule.statement.overTicks;
    if (firing.has(device)) return length;
    for (const { from, until } of past.endedPauses(device))
      if (BigInt(from) <= at) length = earlier(length, later(0n, at - BigInt(until) + 1n));
    return length;
  }

  async #skipEmptyWindows(run: RuleRun, upTo: bigint): Promise<void> {
    const devices = [...this.unfinished.keys()];
    const newest = await this.#newestTimes(run, devices, upTo);
    for (const device of devices) {
      const time = newest.get(device);
      if (time === undefined) this.unfinished.delete(device);
      else this.#continueAt(device, this.#schedule.upTo(time + this.#rule.statement.overTicks - 1n));
    }
  }

  async #newestTimes(run: RuleRun, devices: readonly string[], upTo: bigint): Promise<ReadonlyMap<string, bigint>> {
    if (devices.length === 0) return new Map();
    return await withRuleQuery(this.#parts, this.#rule, run, (query) =>
      newestTimes(query, this.#rule, { upTo, devices }),
    );
  }

  #continueAt(device: string, last: bigint): void {
    const windows = this.unfinished.get(device);
    if (windows === undefined || last >= windows.last) return;
    if (last < windows.first) this.unfinished.delete(device);
    else this.unfinished.set(device, { first: windows.first, last });
  }

  /** A paused episode may never be sent, so the search continues in the windows before its pause. */
  #markFired({ past }: LateRun, device: string, at: bigint): void {
    if (!this.unfinished.has(device)) return;
    const pause = past.currentPauses(device).find((candidate) => isDuring(candidate, String(at)));
    if (pause === undefined) this.unfinished.delete(device);
    else this.#continueAt(device, this.#schedule.upTo(BigInt(pause.from) - 1n));
  }
}

/** A run can see a batch before the check does. If it starts a paused episode, no earlier window can fire anymore. */
function isHiddenByPause(past: PastEpisodes, device: string, window: bigint): boolean {
  const pauses = [...past.currentPauses(device), ...past.endedPauses(device)];
  return past.isFiringPaused(device) && pauses.some(({ from }) => window < BigInt(from));
}
