import type { ContinuousQuery } from "@ringtide/cluster";
import { asRingtideError, Deadline, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import { earlier } from "@ringtide/query";
import type { SessionServiceOptions } from "../options.ts";
import { Assignment } from "./assignment.ts";
import type { Chains } from "./chains.ts";
import { type Definition, type Definitions, neededBefore } from "./definition.ts";
import { computeRun, type RunParts } from "./run.ts";
import { expiredBefore, longestTtlMs } from "./source-ttl.ts";
import { computeTranslatedRun } from "./translated-run.ts";
import { UpstreamProgress } from "./upstream-progress.ts";
import { endOfWait } from "./waiting.ts";

export interface RunnerParts extends RunParts {
  readonly definitions: Definitions;
  readonly chains: Chains;
}

interface ReadyRun {
  readonly border: bigint;
  /** True if the run stopped waiting for an upstream query. */
  readonly isEarly: boolean;
}

/** The limit on concurrent runs, so that the top of the hour does not cause a load spike. */
const MAX_RUNS = 2;
const LOOK_EVERY_MS = 100;
/** The limit on queries parsed per pass, so that it does not block the event loop. */
const MAX_READ_AT_ONCE = 20;
const RENEW_PAUSE_MS = 1000;
/** A run that waits for an upstream query rechecks after a tenth of its wait so far, but at least this often. */
const LONGEST_WAIT_MS = 5000;
/** If all clocks jump back by more than this, the runs of that period are repeated. */
const SET_BACK_MS = 60_000n;

/** Runs the continuous queries that the meta group has assigned to this node. */
export class Runner {
  readonly #options: SessionServiceOptions;
  readonly #parts: RunnerParts;
  /** Keyed by `place`, the query's number in the meta state. The query that has waited longest comes first. */
  readonly #own = new Map<number, Assignment>();
  readonly #defined = new WeakMap<Assignment, Definition>();
  readonly #upstream: UpstreamProgress;
  #followed: readonly ContinuousQuery[] | undefined;
  /** An earlier process on this node may have used the attempts below this one, or any if it is undefined. */
  #firstAttempt: number | undefined;
  #renewAtMs = 0;
  #lookAtMs = 0;
  #runs = 0;
  #isStopped = false;

  constructor(options: SessionServiceOptions, parts: RunnerParts) {
    this.#options = options;
    this.#parts = parts;
    this.#upstream = new UpstreamProgress(options, parts.chains, this.#own);
  }

  tick(): void {
    if (this.#isStopped) return;
    this.#follow();
    if (this.#own.size > 0 && this.#options.clock.monotonicMs() >= this.#lookAtMs) this.#startDue();
  }

  stop(): void {
    this.#isStopped = true;
    for (const { over } of this.#own.values()) over.abort();
    this.#own.clear();
  }

  /** Starts the queries newly assigned to this node, and aborts those that it has lost. */
  #follow(): void {
    const { metaState, self, progressNotes } = this.#options.cluster;
    if (metaState.continuousQueries === this.#followed || this.#isStopped) return;
    this.#followed = metaState.continuousQueries;
    const own = this.#followed.filter(({ node, isOrphan }) => node === self && isOrphan !== true);
    const attempts = new Map(own.map(({ place, attempt }) => [place, attempt]));
    for (const [place, { query, over }] of this.#own) {
      if (attempts.get(place) === query.attempt) continue;
      over.abort();
      this.#own.delete(place);
    }
    for (const query of own)
      if (!this.#own.has(query.place)) this.#own.set(query.place, new Assignment(query, progressNotes));
  }

  #startDue(): void {
    const { cluster, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#lookAtMs = nowMs + LOOK_EVERY_MS;
    // Until a majority has responded, the node knows only its own clock.
    if (cluster.time.agreedMs === undefined || cluster.metaState.isReadOnly) return;
    const now = cluster.time.nowTicks();
    const setBack = cluster.time.isSure ? now + SET_BACK_MS * TICKS_PER_MS[this.#options.precision] : undefined;
    let read = 0;
    for (const assignment of this.#own.values()) {
      if (this.#runs >= MAX_RUNS) return;
      if (assignment.isRunning || nowMs < assignment.notBeforeMs) continue;
      if (!this.#defined.has(assignment) && ++read > MAX_READ_AT_ONCE) continue;
      const definition = this.#definitionOf(assignment);
      if (definition === undefined) continue;
      const { schedule } = definition;
      if (setBack !== undefined && assignment.last !== undefined && assignment.last > setBack)
        assignment.goBackTo(now < schedule.first ? schedule.first : schedule.after(now));
      if ((assignment.next ?? schedule.first) <= now && this.#hasFreshNumbers(assignment, nowMs))
        void this.#take(assignment, definition, now);
    }
  }

  #definitionOf(assignment: Assignment): Definition | undefined {
    const known = this.#defined.get(assignment);
    if (known !== undefined) return known;
    const definition = this.#parts.definitions.of(assignment.query.order);
    if (definition instanceof RingtideError) return void this.#failed(assignment, definition);
    this.#defined.set(assignment, definition);
    return definition;
  }

  /** True if the attempt's request numbers are safe to use. Otherwise requests a new attempt. */
  #hasFreshNumbers({ query, isUsedUp }: Assignment, nowMs: number): boolean {
    const first = this.#firstAttempt;
    if (first !== undefined && query.attempt < first) return false;
    if (first !== undefined && !isUsedUp) return true;
    if (nowMs >= this.#renewAtMs) void this.#renew();
    return false;
  }

  async #renew(): Promise<void> {
    const { cluster, clock, logger } = this.#options;
    this.#renewAtMs = Number.POSITIVE_INFINITY;
    try {
      const command = { kind: "renewContinuousQueries", node: cluster.self } as const;
      this.#firstAttempt = (await cluster.coordinator.writeMeta(undefined, command)).affected;
    } catch (error) {
      logger.warn("continuous queries are waiting for the meta group", { reason: asRingtideError(error).message });
    } finally {
      this.#renewAtMs = clock.monotonicMs() + RENEW_PAUSE_MS;
    }
  }

  /** Tries one run, and moves the query to the back of the queue. Never rejects. */
  async #take(assignment: Assignment, definition: Definition, now: bigint): Promise<void> {
    const { place } = assignment.query;
    assignment.isRunning = true;
    this.#runs++;
    try {
      await this.#run(assignment, definition, now);
    } catch (error) {
      this.#failed(assignment, asRingtideError(error));
    }
    assignment.isRunning = false;
    this.#runs--;
    if (assignment.over.signal.aborted) return;
    this.#own.delete(place);
    this.#own.set(place, assignment);
    // Yield first: a run may have been skipped without any wait, and this loop would then block the event loop.
    this.#options.clock.nextTurn(() => this.#startDue());
  }

  async #run(assignment: Assignment, definition: Definition, now: bigint): Promise<void> {
    const { cluster, clock, queryTimeoutMs } = this.#options;
    const { schedule } = definition;
    const { signal } = assignment.over;
    // A run that is still waiting need not contact the meta leader.
    if (assignment.waitsSinceMs !== undefined && (await this.#readyRun(assignment, definition, now)) === undefined)
      return;
    // The query may have been reassigned, or its creator may have lost a privilege.
    await cluster.coordinator.catchUpMeta("strong", new Deadline(clock, queryTimeoutMs), signal);
    this.#follow();
    if (signal.aborted || cluster.metaState.isReadOnly) return;
    const ready = await this.#readyRun(assignment, definition, now);
    if (ready === undefined) return;
    const { border, isEarly } = ready;
    if (definition.translated !== undefined) {
      const run = { assignment, definition, border, isEarly };
      return assignment.done(border, schedule, await computeTranslatedRun(this.#options, this.#parts, run));
    }
    const range = this.#parts.chains.rangeOf(definition, border);
    const outcome = await computeRun(this.#options, this.#parts, { assignment, definition, border, range, isEarly });
    assignment.done(border, schedule, outcome);
  }

  /** Returns the next run if it is due, and its input is either written upstream or about to expire. */
  async #readyRun(assignment: Assignment, definition: Definition, now: bigint): Promise<ReadyRun | undefined> {
    const { schedule, timing } = definition;
    await this.#parts.chains.follow();
    const slowest = this.#upstream.slowestFor(definition);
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
    assignment.skipTo(living <= now ? living : schedule.after(now), schedule);
  }

  #failed(assignment: Assignment, error: RingtideError): void {
    const { clock, logger } = this.#options;
    if (assignment.over.signal.aborted) return;
    // A write hit read-only mode before this node learned of it.
    if (error.code === "READ_ONLY") assignment.notBeforeMs = clock.monotonicMs() + RENEW_PAUSE_MS;
    else if (assignment.failed(error, clock.monotonicMs())) {
      const { name } = assignment.query.order;
      logger.warn("continuous query failed; retrying", {
        name,
        code: error.code,
        reason: error.message,
      });
    }
  }
}
