import { EARLIEST_CLOCK_MS, RingtideError, TICKS_PER_MS, ticksOf } from "@ringtide/common";
import { earlier } from "@ringtide/query";
import type { SessionServiceOptions } from "../options.ts";
import type { Assignment } from "./assignment.ts";
import type { Chains } from "./chains.ts";
import { type Definition, type Definitions, neededBefore } from "./definition.ts";
import { LateRowChecks } from "./late-rows.ts";
import { reviseEarlierWindows } from "./revisions.ts";
import { computeRun, type RunParts } from "./run.ts";
import { type Job, type JobKind, LOOK_EVERY_MS, type Runner } from "./runner.ts";
import { expiredBefore, longestTtlMs } from "./source-ttl.ts";
import { computeTranslatedRun } from "./translated-run.ts";
import { UpstreamProgress } from "./upstream-progress.ts";
import { endOfWait } from "./waiting.ts";

export interface QueryParts extends RunParts {
  readonly definitions: Definitions;
  readonly chains: Chains;
}

interface ReadyRun {
  readonly border: bigint;
  /** True if the run stopped waiting for an upstream query. */
  readonly isEarly: boolean;
}

/** A run that waits for an upstream query rechecks after a tenth of its wait so far, but at least this often. */
const LONGEST_WAIT_MS = 5000;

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
    const lateRows = new LateRowChecks(this.#options, this.#parts);
    return { schedule: definition.schedule, run: (now) => this.#runAsOwner(assignment, lateRows, now) };
  }

  async #runAsOwner(assignment: Assignment, lateRows: LateRowChecks, now: bigint): Promise<void> {
    const { order } = assignment;
    // `Chains` knows a query by the parsed form of its current definition.
    const definition = this.#parts.definitions.of(order);
    if (definition instanceof RingtideError) throw definition;
    try {
      await this.#run(assignment, definition, lateRows, now);
    } catch (error) {
      // The former owner may have been dropped during the run, which the new one then repeats.
      if (assignment.order.user === order.user) throw error;
    }
  }

  async #run(assignment: Assignment, definition: Definition, lateRows: LateRowChecks, now: bigint): Promise<void> {
    const { schedule } = definition;
    // A run that is still waiting need not contact the meta leader.
    if (assignment.waitsSinceMs !== undefined && (await this.#readyRun(assignment, definition, now)) === undefined)
      return;
    if (!(await this.#runner.confirm(assignment)) || this.isPaused) return;
    const ready = await this.#readyRun(assignment, definition, now);
    if (ready === undefined) return;
    const { border, isEarly } = ready;
    if (definition.translated !== undefined) {
      const run = { assignment, definition, border, isEarly };
      return assignment.done(border, schedule, await computeTranslatedRun(this.#options, this.#parts, run));
    }
    const range = this.#parts.chains.rangeOf(definition, border);
    const run = { assignment, definition, border, range, isEarly };
    const revision = await reviseEarlierWindows(this.#options, this.#parts, run);
    const outcome = await computeRun(this.#options, this.#parts, run);
    const warning = [revision.omitted, outcome.warning ?? revision.warning, await lateRows.check(run)]
      .filter((text) => text !== undefined)
      .join("; ");
    assignment.done(border, schedule, warning === "" ? outcome : { ...outcome, warning });
  }

  /** Returns the next run if it is due, and its input is either written upstream or about to expire. */
  async #readyRun(assignment: Assignment, definition: Definition, now: bigint): Promise<ReadyRun | undefined> {
    const { schedule, timing } = definition;
    await this.#parts.chains.follow();
    const slowest = this.#upstream.slowestFor(definition);
    const earliest = ticksOf(EARLIEST_CLOCK_MS, this.#options.precision);
    // A query that was created in 1970 would otherwise write decades of empty windows.
    if ((assignment.next ?? schedule.first) < earliest && now >= earliest)
      assignment.skipTo(schedule.upTo(now), schedule, "the clock was not set when they were scheduled");
    if (timing.discards) {
      // The newest due run might never be ready, because its sources are always written slightly later.
      const ready = slowest === undefined ? now : schedule.firstReading(slowest.writtenBefore) - 1n;
      assignment.skipTo(schedule.upTo(earlier(now, ready)), schedule);
    }
    this.#skipExpired(assignment, definition, now);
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

  /** Skips the runs in which every window has lost rows to a TTL or, in InfluxQL, all its rows. */
  #skipExpired(assignment: Assignment, { schedule, grid, reads, translated }: Definition, now: bigint): void {
    const edge = expiredBefore(longestTtlMs(reads, this.#options.cluster), this.#options);
    if (edge === undefined) return;
    const living = schedule.firstReading(translated ? edge : grid.lastTimeOfFirstFrom(edge));
    assignment.skipTo(living <= now ? living : schedule.after(now), schedule, "their source rows had expired");
  }
}
