import { EARLIEST_CLOCK_MS, RingtideError, supports, TICKS_PER_MS, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { formatTimestamp } from "@ringtide/sql";
import type { SessionServiceOptions } from "../options.ts";
import type { Assignment, RunOutcome } from "./assignment.ts";
import type { Upstream } from "./chains.ts";
import { openAll } from "./comparison.ts";
import { type Definition, firstNewTime, neededBefore, rangeOfRun, rangeOfRuns } from "./definition.ts";
import { firstUnexpiredTime, isMovedHorizon, NO_HORIZONS, readHorizons } from "./horizons.ts";
import { Repairs } from "./repairs.ts";
import { computeRun, type QueryParts, readAsCreator } from "./run.ts";
import { type Job, type JobKind, LOOK_EVERY_MS, type Runner } from "./runner.ts";
import type { RunRange } from "./schedule.ts";
import { aggregatesOf, selectOf } from "./source-reads.ts";
import { expiredBefore, longestTtlMs, shortestTtl } from "./source-ttl.ts";
import { computeTranslatedRun } from "./translated-run.ts";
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

const KEPT_RESULTS =
  "the first run kept the target's results in windows whose source rows have expired or were deleted: to replace them, use SELECT INTO";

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
    const { border } = ready;
    await repairs.beforeRun(border);
    // An earlier try may have written results that this one does not have, and only a repair removes those.
    const isRepeated =
      this.#canRepair(attempt) && (border <= (assignment.fencedAt ?? border) || border === attempt.tried);
    attempt.tried = border;
    const outcome = await this.#compute(attempt, definition, ready, isRepeated);
    const range = rangeOfRun(definition, border);
    if (isRepeated) repairs.addMissed({ start: later(range.start, firstNewTime(definition, border)), end: range.end });
    attempt.hasRun = repairs.isActive;
    assignment.done(border, definition.schedule, outcome);
    repairs.afterRun(range);
  }

  #canRepair({ repairs }: Attempt): boolean {
    return supports(this.#options.cluster.metaState, "repairedQueries") && repairs.isPossible;
  }

  async #compute(
    { assignment, repairs, hasRun }: Attempt,
    definition: Definition,
    { border, isEarly }: ReadyRun,
    isRepeated: boolean,
  ): Promise<RunOutcome> {
    const options = this.#options;
    const { grid, reads, reach, timing } = definition;
    const whole = rangeOfRun(definition, border);
    // With DISCARD, the range may have windows that no run has computed.
    const start = firstNewTime(
      definition,
      timing.discards ? definition.schedule.after(assignment.last ?? border - 1n) : border,
    );
    const added = { start: later(start, whole.start), end: whole.end };
    const unexpired = earlier(firstUnexpiredTime(options, definition, assignment.order.created), added.start);
    const omitsOverlap = hasRun && repairs.isActive && !reach.repeatsRuns;
    const range = omitsOverlap ? added : { start: later(whole.start, unexpired), end: whole.end };
    const rows = grid.rowsOf(range);
    const firstNew = grid.rowsOf(added).start;
    let newFrom = isRepeated ? rows.end : firstNew;
    const expired = expiredBefore(shortestTtl(reads, options.cluster)?.ttlMs, options);
    const mayHaveExpired = expired !== undefined && expired > firstNew;
    const needsHorizons = rows.start < rows.end && (newFrom > rows.start || mayHaveExpired);
    const horizons = needsHorizons ? await readHorizons(options, reads, assignment.over.signal) : NO_HORIZONS;
    const mayBeFinal = rows.start < earlier(horizons.highest ?? rows.start, newFrom);
    if (mayBeFinal && assignment.last === undefined) {
      newFrom = earlier(newFrom, await this.#endOfResults(assignment, definition, rows));
      if (newFrom > rows.start) assignment.warn(KEPT_RESULTS);
    }
    const run = { assignment, border, range, newFrom, horizons, isEarly: isEarly && !repairs.isActive };
    const outcome = await (definition.translated === undefined
      ? computeRun(options, this.#parts, { ...run, definition })
      : computeTranslatedRun(options, this.#parts, { ...run, definition }));
    if (!mayHaveExpired || firstNew >= earlier(horizons.highest ?? firstNew, rows.end)) return outcome;
    const since = formatTimestamp(firstNew, options.precision, assignment.order.zone);
    const note = `the window at ${since} was computed after its start had expired: give the source a longer TTL`;
    return { ...outcome, warning: outcome.warning === undefined ? note : `${note}; ${outcome.warning}` };
  }

  /** Returns the time after the last result that the targets have in a range. Only a first run may find none there. */
  #endOfResults(assignment: Assignment, definition: Definition, rows: RunRange): Promise<bigint> {
    const read = readAsCreator(this.#options, this.#parts, assignment, definition, undefined);
    return read(selectOf(definition.reads, rows), async (_, query) => {
      const lasts = await aggregatesOf(openAll(query), selectOf(definition.writes, rows, "max_time"));
      return lasts.values().reduce(later, rows.start - 1n) + 1n;
    });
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
