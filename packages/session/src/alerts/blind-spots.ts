/* Finds the devices whose points miss the windows of a rule, and reports them in the rule's progress. */
import {
  type BlindDevice,
  type BlindSpots,
  MAX_BLIND_EXAMPLES,
  MAX_SAVED_WATERMARKS,
  type PendingInstance,
  type SavedWatermark,
} from "@ringtide/cluster";
import { asRingtideError, msOfTicks, type Precision, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { callsIn } from "@ringtide/sql";
import { type Assignment, shortened } from "../continuous/assignment.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { WorkingQuery } from "../queries.ts";
import type { Rule } from "./definition.ts";
import { type EvaluationParts, type RuleRun, withRuleQuery } from "./evaluate.ts";
import { instanceText, type Verdicts } from "./instances.ts";
import { HISTORY_MS, type LateChanges, LateWindows, type WatchedRule } from "./late-windows.ts";
import { forEachNewest, newestSelects } from "./newest-points.ts";
import { type LatePoints, type WatermarkCheck, Watermarks } from "./watermarks.ts";

const HOUR_MS = 3_600_000;
/** A device that uploads once a day must stay listed. */
const LISTED_MS = 25 * HOUR_MS;
/** Limits the cost of checks: 40,000 series are checked once a minute. */
const PAUSE_PER_SERIES_MS = 1.5;
const TIMEOUT_MS = 10_000;
/** Agents such as Telegraf buffer their points for about 10 s, which is no late batch. */
const BATCH_MS = 15_000;
/** Shorter than a night, so that the last reading of each day does not count as a sender that is sparse again. */
const SPARSE_LISTED_MS = 4 * HOUR_MS;
const MAX_NODE_SERIES = 500_000;
/** The total length of the paths of a rule's saved watermarks. A node saves those of all its rules every few seconds. */
const MAX_SAVED_PATHS_LENGTH = 1000;

/** Counts show that a clock has stepped back, but not how far. */
export const UNKNOWN_OFFSET_MS = 0;

const NO_FINDINGS: BlindSpots = { devices: 0, missed: 0, examples: [] };

/** The number of watermarks that all rules of a node keep. */
export interface WatermarkUsage {
  series: number;
}

interface LateDevice {
  readonly cause: BlindDevice["cause"];
  readonly offsetMs: number;
  readonly at: bigint;
  /** When it last had late points that were not evaluated. */
  missedAt: bigint | undefined;
}

/** An import of old points must not raise the metric of blind devices, which pages operators. */
function isHistory({ cause, offsetMs }: LateDevice): boolean {
  return cause === "behind" && offsetMs > HISTORY_MS;
}

/** Returns how far a clock may be ahead. Its points are evaluated with that delay. */
export function aheadTolerance({ statement }: Rule, precision: Precision): bigint {
  return later(ticksOf(5000, precision), earlier(statement.overTicks, ticksOf(60_000, precision)));
}

/** The checks of one rule during one attempt. Their failures are reported, and never fail a run. */
export class BlindSpotChecks {
  readonly #options: SessionServiceOptions;
  readonly #parts: EvaluationParts;
  readonly #usage: WatermarkUsage;
  readonly #assignment: Assignment;
  readonly #rule: Rule;
  readonly #schedule: WatchedRule["schedule"];
  readonly #watermarks: readonly Watermarks[];
  readonly #windows: LateWindows;
  readonly #late = new Map<string, LateDevice>();
  /** The previous attempt's report, if it counted more devices than it named. */
  readonly #inherited: BlindSpots | undefined;
  /** The newest timestamps of the devices that are ahead. */
  #ahead = new Map<string, bigint>();
  #since: bigint | undefined;
  /** The time of the last successful check, and of the latest run that was due then. */
  #checked: { readonly at: bigint; readonly now: bigint } | undefined;
  /** The latest run that was due at the previous runner's last saved check. */
  #inheritedRun: bigint | undefined;
  /** The checks since the last successful one. If one failed, late points may have gone unnoticed. */
  #dueChecks = 0;
  #dueAt = 0n;
  #lastRun = 0n;
  #reserved = 0;
  #isOverLimit = false;
  #error: string | undefined;
  #hasNews = false;

  constructor(
    options: SessionServiceOptions,
    parts: EvaluationParts & { readonly watermarks: WatermarkUsage },
    assignment: Assignment,
    watched: WatchedRule,
  ) {
    const { rule } = watched;
    this.#options = options;
    this.#parts = parts;
    this.#usage = parts.watermarks;
    this.#assignment = assignment;
    this.#rule = rule;
    this.#schedule = watched.schedule;
    // Late points make SILENT fire, so only a clock that is ahead can hide something from it.
    this.#watermarks = rule.isOnlySilence
      ? []
      : newestSelects(rule).map((select) => new Watermarks(select, options.precision));
    this.#windows = new LateWindows(options, parts, watched);
    const saved = assignment.progress.blindSpots;
    for (const { device, cause, offsetMs, at, isEvaluated } of saved?.examples ?? [])
      if (cause !== "ahead")
        this.#late.set(device, { cause, offsetMs, at: BigInt(at), missedAt: isEvaluated ? undefined : BigInt(at) });
    this.#inherited = this.#late.size > 0 && saved && saved.devices > saved.examples.length ? saved : undefined;
    if (saved?.checkedRun !== undefined && BigInt(saved.checkedRun) <= options.cluster.time.nowTicks())
      this.#inheritedRun = BigInt(saved.checkedRun);
    for (const { device, measurement, time } of saved?.watermarks ?? [])
      this.#watermarks[measurement]?.restore(device, BigInt(time));
    assignment.over.signal.addEventListener("abort", () => this.#setReserved(0), { once: true });
  }

  /** Call it before the run's own query, which then sees every point up to the watermarks. */
  async check(run: RuleRun): Promise<void> {
    const now = this.#options.cluster.time.nowTicks();
    const wasClockSetBack = run.at < this.#lastRun;
    // An outage fails both the check and its run. The check must precede the runs that catch up afterward.
    const isRetry = run.at === this.#lastRun && this.#dueChecks > 0;
    this.#lastRun = run.at;
    if (wasClockSetBack) {
      this.#checked = undefined;
      this.#inheritedRun = undefined;
    } else if (run.at < this.#dueAt && !isRetry) return;
    this.#dueChecks++;
    this.#hasNews = true;
    this.#error = undefined;
    await this.#attempt(run, (limited) =>
      withRuleQuery(this.#parts, this.#rule, limited, (query) => this.#read(query, run.at, now)),
    );
    const tracked = this.#watermarks.reduce((sum, { size }) => sum + size, 0);
    this.#setReserved(this.#assignment.over.signal.aborted ? 0 : tracked);
    const series = Math.max(tracked, this.#assignment.progress.output?.targets ?? 0);
    this.#dueAt = later(now + 1n, run.at + this.#ticks(Math.floor(series * PAUSE_PER_SERIES_MS)));
  }

  async #read(query: WorkingQuery, at: bigint, now: bigint): Promise<void> {
    const { cluster, precision } = this.#options;
    const { tagCondition } = this.#rule.statement;
    const tolerance = aheadTolerance(this.#rule, precision);
    const future = now + tolerance;
    const ahead = new Map<string, bigint>();
    const onNewest = (device: string, time: bigint): void => {
      // A slow query also sees the points that are written meanwhile.
      if (time > future && time > cluster.time.nowTicks() + tolerance && ahead.size < MAX_NODE_SERIES)
        ahead.set(device, time);
    };
    // A series may also be new to the rule because it was retagged, or because its watermark was not kept.
    const mayBeOld = tagCondition !== undefined || this.#isOverLimit || this.#checked === undefined;
    const checkedRun = this.#checked?.at ?? this.#inheritedRun;
    this.#isOverLimit = false;
    if (this.#rule.isOnlySilence)
      for (const select of newestSelects(this.#rule)) await forEachNewest(query, select, { after: future }, onNewest);
    for (const watermarks of this.#watermarks)
      await watermarks.check(query, {
        now,
        closedUpTo: checkedRun === undefined ? undefined : this.#closedAfter(checkedRun),
        batches: this.#batchBounds(this.#schedule.upTo(now)),
        historyUpTo: mayBeOld ? now : now - this.#ticks(HISTORY_MS),
        backfillTicks: this.#ticks(HOUR_MS),
        reserve: () => this.#reserve(),
        onNewest,
        onLate: (points) => this.#addLate(points, at, now),
        onStepBack: (device) =>
          this.#late.set(device, { cause: "behind", offsetMs: UNKNOWN_OFFSET_MS, at: now, missedAt: now }),
      });
    if (this.#checked === undefined || this.#dueChecks > 1) this.#since = cluster.time.nowTicks();
    this.#dueChecks = 0;
    // The runs that are catching up follow without a check, and close their windows too.
    this.#checked = { at: this.#schedule.upTo(now), now };
    this.#ahead = ahead;
    this.#removeRecovered(now);
  }

  /** Returns the latest time that no window after this run includes. */
  #closedAfter(run: bigint): bigint {
    const { overTicks, everyTicks } = this.#rule.statement;
    return run + everyTicks - overTicks;
  }

  #batchBounds(at: bigint): WatermarkCheck["batches"] {
    const { when, forTicks = 0n, overTicks, everyTicks } = this.#rule.statement;
    const delay = this.#ticks(BATCH_MS);
    if (this.#checked === undefined || delay >= overTicks - everyTicks) return undefined;
    if (!callsIn(when).some((call) => call.function === "last_value")) return undefined;
    // A batch that is shorter than FOR cannot hide an event that is meant to fire.
    return { upTo: this.#checked.at - delay, minTicks: later(forTicks, 2n * (at - this.#checked.at)) };
  }

  #addLate(points: LatePoints, at: bigint, now: bigint): void {
    const { device, time, newest } = points;
    const cause = time === newest ? "behind" : "late";
    this.#late.set(device, {
      cause,
      offsetMs: this.#msOf(now - time),
      at: now,
      missedAt: this.#windows.add(points, at) ? this.#late.get(device)?.missedAt : now,
    });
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
      this.#late.set(device, { cause: "sparse", offsetMs, at, missedAt: listed === undefined ? undefined : at });
    }
    if (instances.length > 0) this.#report();
  }

  #removeRecovered(now: bigint): void {
    for (const [device, late] of this.#late) {
      if (late.cause === "sparse") continue;
      const newest = this.#watermarks.flatMap((watermarks) => watermarks.newestOf(device) ?? []);
      const isOnTime = newest.every((time) => earlier(time, now) > late.at + this.#ticks(HOUR_MS));
      if (isOnTime || Math.abs(this.#msOf(now - late.at)) > LISTED_MS) this.#late.delete(device);
      else if (late.missedAt !== undefined && late.at - late.missedAt > this.#ticks(HOUR_MS)) late.missedAt = undefined;
    }
  }

  /** Returns the verdicts of a run, with those of the late windows added. */
  async withLateWindows<T extends Verdicts>(run: RuleRun, firing: ReadonlySet<string>, verdicts: T): Promise<T> {
    const changes: LateChanges = { fired: new Map(), resolved: [] };
    this.#windows.dropSuperseded((device) => this.#watermarks[0]?.newestOf(device), firing, run.at);
    await this.#attempt(run, (limited) => this.#windows.evaluate(limited, firing, verdicts, changes));
    for (const device of this.#windows.unfinished.keys()) {
      const late = this.#late.get(device);
      if (late !== undefined) late.missedAt = late.at;
    }
    if (this.#hasNews) this.#report();
    return {
      ...verdicts,
      fired: [...verdicts.fired.filter(({ key }) => !changes.fired.has(key)), ...changes.fired.values()],
      resolved: [...verdicts.resolved, ...changes.resolved],
    };
  }

  /** Call it once the run's changes are stored. */
  committed(fired: readonly { readonly key: string }[]): void {
    this.#windows.committed(new Set(fired.map(({ key }) => key)));
  }

  async #attempt(run: RuleRun, work: (limited: RuleRun) => Promise<void>): Promise<void> {
    try {
      await work({ ...run, request: { ...run.request, timeoutMs: TIMEOUT_MS } });
    } catch (error) {
      if (run.request.signal.aborted) throw error;
      const { code, message } = asRingtideError(error);
      this.#error = shortened(`${code}: ${message}`);
      this.#hasNews = true;
    }
  }

  #report(): void {
    this.#hasNews = false;
    const limit = `the rules of its node watch more than ${MAX_NODE_SERIES} series: narrow their patterns`;
    const error = this.#error ?? (this.#isOverLimit ? limit : undefined);
    const checked = this.#checked;
    const { since: _since, error: _error, ...previous } = this.#assignment.progress.blindSpots ?? NO_FINDINGS;
    const current = checked && {
      ...this.#findings(checked.now),
      checkedRun: String(checked.at),
      watermarks: this.#watermarksToSave(checked.at),
    };
    // Runs find sparse senders even if no check succeeds.
    const hasSparse = checked === undefined && this.#late.values().some(({ cause }) => cause === "sparse");
    this.#assignment.setBlindSpots({
      ...(this.#since !== undefined && { since: String(this.#since) }),
      ...(current ?? previous),
      ...(hasSparse && this.#findings(this.#lastRun)),
      ...(error !== undefined && { error }),
    });
  }

  /** The next points of the other series are in windows that the next runner still evaluates. */
  #watermarksToSave(run: bigint): readonly SavedWatermark[] {
    const limit = Math.floor(MAX_SAVED_WATERMARKS / this.#watermarks.length);
    const saved: SavedWatermark[] = [];
    let length = 0;
    for (const [measurement, watermarks] of this.#watermarks.entries())
      for (const { device, time } of watermarks.overdue(this.#closedAfter(run), limit)) {
        if (device !== shortened(device) || length + device.length > MAX_SAVED_PATHS_LENGTH) continue;
        length += device.length;
        saved.push({ device, measurement, time: String(time) });
      }
    return saved;
  }

  #findings(now: bigint): BlindSpots {
    const hourAgo = now - this.#ticks(HOUR_MS);
    const late = [...this.#late].filter(([device]) => !this.#ahead.has(device));
    const { missed = [], other = [] } = Object.groupBy(late, ([, device]) =>
      (device.missedAt ?? hourAgo) > hourAgo && !isHistory(device) ? "missed" : "other",
    );
    // Late devices keep a place, so that the report has both kinds of advice.
    const ahead = this.#ahead.entries().take(MAX_BLIND_EXAMPLES - Math.min(2, late.length));
    const examples = Array.from(ahead, ([device, time]): BlindDevice => {
      return { device: shortened(device), cause: "ahead", offsetMs: this.#msOf(time - now), at: String(now) };
    });
    for (const [device, { cause, offsetMs, at, missedAt }] of [...missed, ...other]) {
      if (examples.length === MAX_BLIND_EXAMPLES) break;
      const example = { device: shortened(device), cause, offsetMs, at: String(at) };
      examples.push(missedAt === undefined ? { ...example, isEvaluated: true } : example);
    }
    // The devices that the previous node only counted are unknown here until they send again.
    const inherited = late.length > 0 && (this.#since ?? now) > hourAgo ? this.#inherited : undefined;
    return {
      devices: Math.max(this.#ahead.size + late.length, inherited?.devices ?? 0),
      missed: this.#ahead.size + missed.length,
      examples,
    };
  }

  #reserve(): boolean {
    if (this.#usage.series >= MAX_NODE_SERIES) this.#isOverLimit = true;
    else this.#setReserved(this.#reserved + 1);
    return !this.#isOverLimit;
  }

  #setReserved(series: number): void {
    this.#usage.series += series - this.#reserved;
    this.#reserved = series;
  }

  #ticks(ms: number): bigint {
    return ticksOf(ms, this.#options.precision);
  }

  #msOf(ticks: bigint): number {
    return msOfTicks(ticks, this.#options.precision);
  }
}
