import { EARLIEST_CLOCK_MS, RingtideError, supports, TICKS_PER_MS, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import type { SessionServiceOptions } from "../options.ts";
import type { Assignment } from "./assignment.ts";
import type { Upstream } from "./chains.ts";
import { type Definition, firstNewTime, neededBefore, rangeOfRun, rangeOfRuns } from "./definition.ts";
import { isMovedHorizon } from "./horizons.ts";
import { Repairs } from "./repairs.ts";
import type { QueryParts } from "./run.ts";
import { type Job, type JobKind, LOOK_EVERY_MS, type Runner } from "./runner.ts";
import { computeScheduledRun } from "./scheduled-run.ts";
import { expiredBefore, longestTtlMs } from "./source-ttl.ts";
import { UpstreamProgress } from "./upstream-progress.ts";
import { endOfWait } from "./waiting.ts";

/** What the runs of one attempt share. */
interface Attempt {
  readonly assignment: Assignment;
  readonly repairs: Repairs;
  /** True once a run has computed its whole range. From then on, repairs keep the earlier part of each range correct. */
  hasRun: boolean;
  /** The latest run that has begun to write. */
  tried: bigint | undefined;
}

interface ReadyRun {
  readonly border: bigint;
  /** True if the run stopped waiting for an upstream query. */
  readonly isEarly: boolean;
}

/** A run that waits for an upstream query rechecks after a tenth of its wait so far, but at least this often. */
const LONGEST_WAIT_MS = 5000;

/** A query that is behind by no more runs executes them in order. */
const MAX_ORDERED_RUNS = 2;

/** Decides which run of a continuous query is next, waits for its sources, and computes it. */
export class QueryRuns implements JobKind {
  readonly #options: SessionServiceOptions;
  readonly #parts: QueryParts;
  readonly #runner: Runner;
  readonly #upstream: UpstreamProgress;

  constructor(options: SessionServiceOptions, parts: QueryParts, runner: Runner) {
    this.#options = options;
    this.#parts = parts;
    this.#runner = runner;
    this.#upstream = new UpstreamProgress(options, parts.chains, runner.assignments);
  }

  get isPaused(): boolean {
    return this.#options.cluster.metaState.isReadOnly;
  }

  jobOf(assignment: Assignment): Job | RingtideError {
    const definition = this.#parts.definitions.of(assignment.query.order);
    if (definition instanceof RingtideError) return definition;
    const repairs = new Repairs(this.#options, this.#parts, assignment, this.#runner);
    const attempt = { assignment, repairs, hasRun: false, tried: undefined };
    return { schedule: definition.schedule, repairs, run: (now) => this.#runAsOwner(attempt, now) };
  }

  async #runAsOwner(attempt: Attempt, now: bigint): Promise<void> {
    const { order } = attempt.assignment;
    // `Chains` knows a query by the parsed form of its current definition.
    const definition = this.#parts.definitions.of(order);
    if (definition instanceof RingtideError) throw definition;
    try {
      await this.#run(attempt, definition, now);
    } catch (error) {
      // The former owner may have been dropped during the run, which the new one then repeats.
      if (attempt.assignment.order.user === order.user && !isMovedHorizon(error)) throw error;
    }
  }

  async #run(attempt: Attempt, definition: Definition, now: bigint): Promise<void> {
    const { assignment, repairs } = attempt;
    // A run that is still waiting need not contact the meta leader.
    if (assignment.waitsSinceMs !== undefined && (await this.#readyRun(attempt, definition, now)) === undefined) return;
    if (!(await this.#runner.confirm(assignment)) || this.isPaused) return;
    await assignment.fence();
    const ready = await this.#readyRun(attempt, definition, now);
    if (ready === undefined) return;
    const { border, isEarly } = ready;
    await repairs.beforeRun(border);
    // An earlier try may have written results that this one does not have, and only a repair removes those.
    const isRepeated =
      this.#canRepair(attempt) && (border <= (assignment.fencedAt ?? border) || border === attempt.tried);
    attempt.tried = border;
    const outcome = await computeScheduledRun(this.#options, this.#parts, {
      assignment,
      definition,
      border,
      isRepeated,
      omitsOverlap: attempt.hasRun && repairs.isActive && !definition.reach.repeatsRuns,
      isEarly: isEarly && !repairs.isActive,
    });
    const range = rangeOfRun(definition, border);
    if (isRepeated) repairs.addMissed({ start: later(range.start, firstNewTime(definition, border)), end: range.end });
    if (outcome.skipsTargets === true) repairs.addSkipped(range);
    attempt.hasRun = repairs.isActive;
    assignment.done(border, definition.schedule, outcome);
    repairs.afterRun(range);
  }

  #canRepair({ repairs }: Attempt): boolean {
    return supports(this.#options.cluster.metaState, "repairedQueries") && repairs.isPossible;
  }

  /** Returns the next run if it is due, and its input is either written upstream or about to expire. */
  async #readyRun(attempt: Attempt, definition: Definition, now: bigint): Promise<ReadyRun | undefined> {
    const { assignment } = attempt;
    const { schedule } = definition;
    await this.#parts.chains.follow();
    const slowest = this.#upstream.slowestFor(definition);
    const earliest = ticksOf(EARLIEST_CLOCK_MS, this.#options.precision);
    // A query that was created in 1970 would otherwise write decades of empty windows.
    if ((assignment.next ?? schedule.first) < earliest && now >= earliest)
      assignment.skipTo(schedule.upTo(now), schedule, "the clock was not set when they were scheduled");
    const newest = newestReadyRun(definition, slowest, now);
    if (definition.timing.discards) assignment.skipTo(newest, schedule);
    if (this.#canRepair(attempt)) this.#postponeMissed(attempt, definition, newest);
    else this.#skipExpired(assignment, definition, now);
    const border = assignment.next ?? schedule.first;
    if (border > now) return undefined;
    if (slowest === undefined || slowest.writtenBefore >= neededBefore(definition, border)) {
      assignment.waitsSinceMs = undefined;
      return { border, isEarly: false };
    }
    const end = endOfWait(definition, border, this.#options);
    if (slowest.next <= now) this.#upstream.askAbout(slowest.query);
    if (end !== undefined && end <= now) {
      assignment.waitsSinceMs = undefined;
      return { border, isEarly: true };
    }
    const nowMs = this.#options.clock.monotonicMs();
    assignment.waitsSinceMs ??= nowMs;
    const pauseMs = Math.min(LOOK_EVERY_MS + (nowMs - assignment.waitsSinceMs) / 10, LONGEST_WAIT_MS);
    const leftMs = end === undefined ? pauseMs : Number((end - now) / TICKS_PER_MS[this.#options.precision]) + 1;
    assignment.notBeforeMs = nowMs + Math.min(pauseMs, leftMs);
    return undefined;
  }

  /** The present comes first. A repair then makes up the missed runs, many at a time. */
  #postponeMissed({ assignment, repairs }: Attempt, definition: Definition, newest: bigint): void {
    const { schedule } = definition;
    const { next = schedule.first, progress } = assignment;
    if (progress.trouble === "lasting" || schedule.runsBetween(next, newest) <= MAX_ORDERED_RUNS) return;
    repairs.addMissed(rangeOfRuns(definition, next, newest));
    assignment.update({ next: String(newest) });
  }

  /** Skips the runs in which every window has lost rows to a TTL or, in InfluxQL, all its rows. */
  #skipExpired(assignment: Assignment, { schedule, grid, reads, translated }: Definition, now: bigint): void {
    const edge = expiredBefore(longestTtlMs(reads, this.#options.cluster), this.#options);
    if (edge === undefined) return;
    const living = schedule.firstReading(translated ? edge : grid.lastTimeOfFirstFrom(edge));
    assignment.skipTo(living <= now ? living : schedule.after(now), schedule, "their source rows had expired");
  }
}

/** The newest due run might never be ready, because its sources are always written slightly later. */
function newestReadyRun({ schedule, translated }: Definition, slowest: Upstream | undefined, now: bigint): bigint {
  if (slowest === undefined) return schedule.upTo(now);
  const blocked = translated === undefined ? schedule.firstReading(slowest.writtenBefore) : slowest.writtenBefore;
  return schedule.upTo(earlier(now, blocked - 1n));
}
