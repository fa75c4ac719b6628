/* Finds the devices whose points miss the windows of a rule, and reports them in the rule's progress. */
import { type BlindDevice, type BlindSpots, MAX_BLIND_EXAMPLES, type PendingInstance } from "@ringtide/cluster";
import { asRingtideError, msOfTicks, type Precision, supports, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { type Assignment, shortened } from "../continuous/assignment.ts";
import type { RunTimes } from "../continuous/schedule.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { WorkingQuery } from "../queries.ts";
import { BriefStates } from "./brief-states.ts";
import type { Rule } from "./definition.ts";
import { type EvaluationParts, withRuleQuery } from "./evaluate.ts";
import { instanceText, type Verdicts } from "./instances.ts";
import { BATCH_MS, type Checkpoint, findLatePoints, savedCheckpoint } from "./late-points.ts";
import { HISTORY_MS, type LateChanges, type LatePoints, type LateRun, LateWindows } from "./late-windows.ts";
import { forEachNewest, newestTimes } from "./series-reads.ts";

const HOUR_MS = 3_600_000;
/** A device that uploads once a day must stay listed. */
const LISTED_MS = 25 * HOUR_MS;
/** Limits the cost of looking for future points: 40,000 devices are checked once a minute. */
const PAUSE_PER_DEVICE_MS = 1.5;
const UNSET_CLOCK_BEFORE_MS = Date.UTC(2001, 0, 1);
const TIMEOUT_MS = 10_000;
/** Shorter than a night, so that the last reading of each day does not count as a sender that is sparse again. */
const SPARSE_LISTED_MS = 4 * HOUR_MS;
/** The limit on the devices that a rule counts as late, and on those that it counts as ahead. */
const MAX_COUNTED_DEVICES = 10_000;

const NO_FINDINGS: BlindSpots = { devices: 0, missed: 0, examples: [] };

interface LateDevice {
  readonly cause: BlindDevice["cause"];
  readonly offsetMs: number;
  readonly at: bigint;
  /** When it last had late points that were not evaluated. */
  missedAt: bigint | undefined;
  /** An import of old points must not raise the metric of blind devices, which pages operators. */
  readonly isImport: boolean;
}

/** Returns how far a clock may be ahead. Its points are evaluated with that delay. */
export function aheadTolerance({ statement }: Rule, precision: Precision): bigint {
  return later(ticksOf(5000, precision), earlier(statement.overTicks, ticksOf(60_000, precision)));
}

/** The checks of one rule during one attempt. Their failures are reported, and never fail a run. */
export class BlindSpotChecks {
  readonly rule: Rule;
  readonly #options: SessionServiceOptions;
  readonly #parts: EvaluationParts;
  readonly #assignment: Assignment;
  readonly #schedule: RunTimes;
  readonly #windows: LateWindows;
  readonly #briefStates: BriefStates;
  readonly #late = new Map<string, LateDevice>();
  /** The previous attempt's report, if it counted more devices than it named. */
  readonly #inherited: BlindSpots | undefined;
  readonly #beganAt: bigint;
  /** The newest timestamps of the devices that are ahead. Undefined until they have been read. */
  #ahead: ReadonlyMap<string, bigint> | undefined;
  /** When the newest timestamps are read again. */
  #surveyAt = 0n;
  #since: bigint | undefined;
  /** The late points up to here have been queued. */
  #checkpoint: Checkpoint | undefined;
  /** Those up to here have also had their effect, so the rule's next runner continues there. */
  #handled: Checkpoint | undefined;
  #lastRun = 0n;
  #error: string | undefined;

  constructor(
    options: SessionServiceOptions,
    parts: EvaluationParts,
    assignment: Assignment,
    rule: Rule,
    schedule: RunTimes,
  ) {
    this.rule = rule;
    this.#options = options;
    this.#parts = parts;
    this.#assignment = assignment;
    this.#schedule = schedule;
    this.#windows = new LateWindows(options, parts, rule, schedule);
    this.#briefStates = new BriefStates(options, parts, rule, BigInt(assignment.order.created));
    this.#beganAt = options.cluster.time.nowTicks();
    const saved = assignment.progress.blindSpots;
    for (const { device, cause, offsetMs, at, isEvaluated } of saved?.examples ?? []) {
      if (cause === "ahead") continue;
      const missedAt = isEvaluated ? undefined : BigInt(at);
      const isImport = cause === "behind" && offsetMs > HISTORY_MS;
      this.#late.set(device, { cause, offsetMs, at: BigInt(at), missedAt, isImport });
    }
    this.#inherited = this.#late.size > 0 && saved && saved.devices > saved.examples.length ? saved : undefined;
    this.#checkpoint = savedCheckpoint(saved);
    this.#handled = this.#checkpoint;
    if (this.#checkpoint !== undefined && saved?.since !== undefined) this.#since = BigInt(saved.since);
  }

  /** Call it before the run's own query. */
  async check(run: LateRun): Promise<void> {
    const { cluster } = this.#options;
    const wasClockSetBack = run.at < this.#lastRun;
    this.#lastRun = run.at;
    this.#error = undefined;
    // Late points make SILENT fire, so only a clock that is ahead can hide something from it.
    if (!this.rule.isOnlySilence && supports(cluster.metaState, "alertChanges"))
      await this.#attempt(run, (limited) => this.#checkChanges(limited));
    if (run.at >= this.#surveyAt || wasClockSetBack)
      await this.#attempt(run, (limited) =>
        withRuleQuery(this.#parts, this.rule, limited, (query) => this.#survey(query, run.at)),
      );
  }

  async #checkChanges(run: LateRun): Promise<void> {
    const { time } = this.#options.cluster;
    const watched = { rule: this.rule, schedule: this.#schedule, at: run.at };
    const { batches, changedFrom, checkpoint } = await withRuleQuery(this.#parts, this.rule, run, (query) =>
      findLatePoints(this.#options, query, watched, this.#checkpoint),
    );
    const missed = await this.#windows.add(run, batches);
    const now = time.nowTicks();
    for (const points of batches) {
      if (points.isCertain) this.#addLate(points, missed.has(points.device), run.at, now);
      else if (missed.has(points.device)) this.#since = now;
    }
    if (changedFrom !== undefined) this.#briefStates.examineFrom(changedFrom);
    this.#since = earlier(now, this.#since ?? now);
    this.#checkpoint = checkpoint;
  }

  #addLate({ device, from, to, newest }: LatePoints, isMissed: boolean, at: bigint, now: bigint): void {
    const listed = this.#late.get(device);
    if (listed === undefined && this.#late.size >= MAX_COUNTED_DEVICES) return;
    const isHistory = to < now - this.#ticks(HISTORY_MS);
    // A clock without a battery keeps writing such times, but an import of them is rare.
    const isClockUnset = listed !== undefined && to < this.#ticks(UNSET_CLOCK_BEFORE_MS);
    const isBehind = newest <= at - this.rule.statement.overTicks;
    if (isHistory && !isBehind && listed?.isImport === false) return;
    this.#late.set(device, {
      cause: isBehind || isHistory ? "behind" : "late",
      offsetMs: this.#msOf(now - (isBehind || isHistory ? to : from)),
      at: now,
      missedAt: isMissed ? now : listed?.missedAt,
      isImport: isHistory && !isClockUnset,
    });
  }

  /** Finds the devices that are ahead, and those that are on time again. */
  async #survey(query: WorkingQuery, at: bigint): Promise<void> {
    const { cluster, precision } = this.#options;
    const now = cluster.time.nowTicks();
    const devices = this.#assignment.progress.output?.targets ?? 0;
    const tolerance = aheadTolerance(this.rule, precision);
    const ahead = new Map<string, bigint>();
    await forEachNewest(query, this.rule, { after: now + tolerance }, (device, time) => {
      // A slow query also sees the points that are written meanwhile.
      if (time > cluster.time.nowTicks() + tolerance && ahead.size < MAX_COUNTED_DEVICES) ahead.set(device, time);
    });
    this.#ahead = ahead;
    await this.#removeRecovered(query, now);
    if (this.rule.isOnlySilence) this.#since ??= now;
    this.#surveyAt = later(now + 1n, at + this.#ticks(Math.floor(devices * PAUSE_PER_DEVICE_MS)));
  }

  /** Call it after each run, with the instances whose FOR could not complete because no further point arrived. */
  addSparse(instances: readonly PendingInstance[], at: bigint): void {
    for (const [device, late] of this.#late)
      if (late.cause === "sparse" && Math.abs(this.#msOf(at - late.at)) > SPARSE_LISTED_MS) this.#late.delete(device);
    for (const instance of instances) {
      const device = instanceText(instance);
      const listed = this.#late.get(device);
      // A late sender looks sparse too, and needs other advice.
      if (listed !== undefined && listed.cause !== "sparse") continue;
      const offsetMs = this.#msOf(at - BigInt(instance.startsAt));
      this.#late.set(device, {
        cause: "sparse",
        offsetMs,
        at,
        missedAt: listed === undefined ? undefined : at,
        isImport: false,
      });
    }
  }

  async #removeRecovered(query: WorkingQuery, now: bigint): Promise<void> {
    const hour = this.#ticks(HOUR_MS);
    const listed = [...this.#late].filter(([, { cause }]) => cause !== "sparse");
    const devices = listed.filter(([, { at }]) => at + hour < now).map(([device]) => device);
    const newest = await newestTimes(query, this.rule, { upTo: now, devices });
    for (const [device, late] of listed) {
      // A device without points has been deleted.
      const isOnTime = (newest.get(device) ?? now) > late.at + hour;
      if (isOnTime || Math.abs(this.#msOf(now - late.at)) > LISTED_MS) this.#late.delete(device);
      else if (late.missedAt !== undefined && late.at - late.missedAt > hour) late.missedAt = undefined;
    }
  }

  /** Returns the verdicts of a run, with those of the late windows and brief states added. */
  async withPastWindows<T extends Verdicts>(run: LateRun, verdicts: T): Promise<T> {
    const changes: LateChanges = { fired: new Map(), resolved: [] };
    await this.#attempt(run, (limited) => this.#windows.evaluate(limited, verdicts, changes));
    for (const device of this.#windows.unfinished.keys()) {
      const late = this.#late.get(device);
      if (late !== undefined) late.missedAt = late.at;
      else this.#since = this.#options.cluster.time.nowTicks();
    }
    this.#briefStates.examineFrom(run.at - this.rule.statement.everyTicks - this.#ticks(BATCH_MS));
    await this.#attempt(run, (limited) => this.#briefStates.evaluate(limited, verdicts, changes));
    return {
      ...verdicts,
      fired: [...verdicts.fired.filter(({ key }) => !changes.fired.has(key)), ...changes.fired.values()],
      resolved: [...verdicts.resolved, ...changes.resolved],
    };
  }

  /** Call it once the run's changes are stored. It updates the rule's progress. */
  committed(fired: readonly { readonly key: string }[]): void {
    this.#windows.committed(new Set(fired.map(({ key }) => key)));
    this.#briefStates.committed();
    if (this.#windows.isIdle) this.#handled = this.#checkpoint;
    // The devices that were ahead stay reported until they have been read again.
    const { devices, missed, examples } = this.#assignment.progress.blindSpots ?? NO_FINDINGS;
    const keepsFindings = this.#ahead === undefined && this.#late.size === 0;
    this.#assignment.setBlindSpots({
      ...(keepsFindings ? { devices, missed, examples } : this.#findings(this.#options.cluster.time.nowTicks())),
      ...(this.#since !== undefined && { since: String(this.#since) }),
      ...(this.#handled && { position: this.#handled.position, checkedRun: String(this.#handled.run) }),
      ...(this.#error !== undefined && { error: this.#error }),
    });
  }

  async #attempt(run: LateRun, work: (limited: LateRun) => Promise<void>): Promise<void> {
    try {
      await work({ ...run, request: { ...run.request, timeoutMs: TIMEOUT_MS } });
    } catch (error) {
      if (run.request.signal.aborted) throw error;
      const { code, message } = asRingtideError(error);
      this.#error = shortened(`${code}: ${message}`);
    }
  }

  #findings(now: bigint): BlindSpots {
    const hourAgo = now - this.#ticks(HOUR_MS);
    const allAhead = this.#ahead ?? new Map<string, bigint>();
    const late = [...this.#late].filter(([device]) => !allAhead.has(device));
    const { missed = [], other = [] } = Object.groupBy(late, ([, device]) =>
      (device.missedAt ?? hourAgo) > hourAgo && !device.isImport ? "missed" : "other",
    );
    // Late devices keep a place, so that the report has both kinds of advice.
    const ahead = allAhead.entries().take(MAX_BLIND_EXAMPLES - Math.min(2, late.length));
    const examples = Array.from(ahead, ([device, time]): BlindDevice => {
      return { device: shortened(device), cause: "ahead", offsetMs: this.#msOf(time - now), at: String(now) };
    });
    for (const [device, { cause, offsetMs, at, missedAt }] of [...missed, ...other]) {
      if (examples.length === MAX_BLIND_EXAMPLES) break;
      const example = { device: shortened(device), cause, offsetMs, at: String(at) };
      examples.push(missedAt === undefined ? { ...example, isEvaluated: true } : example);
    }
    // The devices that the previous node only counted are unknown here until they send again.
    const inherited = late.length > 0 && this.#beganAt > hourAgo ? this.#inherited : undefined;
    return {
      devices: Math.max(allAhead.size + late.length, inherited?.devices ?? 0),
      missed: allAhead.size + missed.length,
      examples,
    };
  }

  #ticks(ms: number): bigint {
    return ticksOf(ms, this.#options.precision);
  }

  #msOf(ticks: bigint): number {
    return msOfTicks(ticks, this.#options.precision);
  }
}
