import type { ContinuousQuery } from "@ringtide/cluster";
import { asRingtideError, Deadline, RingtideError, TICKS_PER_MS, ticksOf, UserShares } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import type { SessionServiceOptions } from "../options.ts";
import { Assignment } from "./assignment.ts";
import { ChangePoll } from "./change-poll.ts";
import type { RunTimes } from "./schedule.ts";

/** What the node does for one assignment. */
export interface Job {
  readonly schedule: RunTimes;
  /** Tries the next run, which is due, and records its progress in the assignment. */
  run(now: bigint): Promise<void>;
  /** Starts work that needs no run slot. */
  poll?(): void;
  readonly repairs?: BackgroundWork;
}

/** Work between the runs of an assignment. That of all assignments together gets half the time of one run slot. */
export interface BackgroundWork {
  readonly isDue: boolean;
  /** Does a bounded part of it. Never rejects. */
  step(): Promise<void>;
}

export interface JobKind {
  readonly isPaused: boolean;
  jobOf(assignment: Assignment): Job | RingtideError;
}

/**
 * The limit on concurrent runs of each kind, so that the top of the hour does not cause a load spike. One more may
 * start for a user who has none.
 */
const MAX_RUNS = 2;
export const LOOK_EVERY_MS = 100;
/** The limit on queries parsed per pass, so that it does not block the event loop. */
const MAX_READ_AT_ONCE = 20;
const RENEW_PAUSE_MS = 1000;
/** A longer step of a repair has mostly waited, for example for a new leader. */
const LONGEST_REPAIR_PAUSE_MS = 10_000;
/** Runs that are further in the future than this were made while the clocks were ahead, and are repeated. */
const SET_BACK_MS = 60_000n;

/** Schedules the continuous queries and alert rules that the meta group has assigned to this node. */
export class Runner {
  readonly changes: ChangePoll;
  readonly #options: SessionServiceOptions;
  readonly #kinds = new Map<Assignment["kind"], JobKind>();
  /** Keyed by `place`, the query's number in the meta state. The query that has waited longest comes first. */
  readonly #own = new Map<number, Assignment>();
  readonly #jobs = new WeakMap<Assignment, Job>();
  readonly #runs: Record<Assignment["kind"], UserShares> = {
    "continuous query": new UserShares(),
    alert: new UserShares(),
  };
  #followed: readonly ContinuousQuery[] | undefined;
  /** An earlier process on this node may have used the attempts below this one, or any if it is undefined. */
  #firstAttempt: number | undefined;
  #renewAtMs = 0;
  #lookAtMs = 0;
  #repairAtMs = 0;
  readonly #stopped = new AbortController();

  constructor(options: SessionServiceOptions) {
    this.#options = options;
    this.changes = new ChangePoll(options, this.#stopped.signal);
    options.cluster.whileRunning(this);
  }

  get assignments(): ReadonlyMap<number, Assignment> {
    return this.#own;
  }

  register(name: Assignment["kind"], kind: JobKind): void {
    this.#kinds.set(name, kind);
  }

  /**
   * Catches up with the meta group, because the query may have been reassigned, or its creator may have lost a
   * privilege. Returns false if the attempt is over.
   */
  async confirm({ over: { signal } }: Assignment): Promise<boolean> {
    const { cluster, clock, queryTimeoutMs } = this.#options;
    await cluster.coordinator.catchUpMeta("strong", new Deadline(clock, queryTimeoutMs), signal);
    this.#follow();
    return !signal.aborted;
  }

  tick(): void {
    if (this.#stopped.signal.aborted) return;
    this.#follow();
    this.changes.tick();
    if (this.#own.size > 0 && this.#options.clock.monotonicMs() >= this.#lookAtMs) this.#startDue();
  }

  stop(): void {
    this.#stopped.abort();
    for (const { over } of this.#own.values()) over.abort();
    this.#own.clear();
  }

  /** Starts the queries newly assigned to this node, and aborts those that it has lost. */
  #follow(): void {
    const { cluster } = this.#options;
    const { metaState, self } = cluster;
    if (metaState.scheduledQueries === this.#followed || this.#stopped.signal.aborted) return;
    this.#followed = metaState.scheduledQueries;
    // A rule without a creator still has to report that it fails.
    const own = this.#followed.filter(
      ({ node, isOrphan, alert }) => node === self && (isOrphan !== true || alert !== undefined),
    );
    const attempts = new Map(own.map(({ place, attempt }) => [place, attempt]));
    for (const [place, { query, over }] of this.#own) {
      if (attempts.get(place) === query.attempt) continue;
      over.abort();
      this.#own.delete(place);
    }
    for (const query of own)
      if (!this.#own.has(query.place)) this.#own.set(query.place, new Assignment(query, cluster));
  }

  #startDue(): void {
    const { cluster, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#lookAtMs = nowMs + LOOK_EVERY_MS;
    // Until a majority has responded, the node knows only its own clock.
    const { agreedMs, doubt } = cluster.time;
    if (agreedMs === undefined) return;
    const now = cluster.time.nowTicks();
    // Following such clocks would write months of empty windows.
    const awaitsConfirmation = doubt !== undefined && doubt.remainingMs === undefined;
    const queryNow = awaitsConfirmation ? ticksOf(agreedMs, this.#options.precision) : now;
    const startIfDue = (assignment: Assignment, job: Job): void => {
      if (!this.#hasSlotFor(assignment)) return;
      const dueBy = assignment.kind === "alert" ? now : queryNow;
      this.#returnFromFuture(assignment, job.schedule, now);
      const next = assignment.next ?? job.schedule.first;
      if (next > dueBy || !this.#hasFreshNumbers(assignment, nowMs)) return;
      if (doubt !== undefined && doubt.aheadMs > 0 && assignment.kind !== "alert")
        assignment.setFirstDoubtful(assignment.firstDoubtful ?? next);
      void this.#take(assignment, () => job.run(dueBy));
    };
    // A user who has a run gets another slot only after the users who have none.
    const ofBusyUsers: (readonly [Assignment, Job])[] = [];
    let read = 0;
    for (const assignment of this.#own.values()) {
      const kind = this.#kinds.get(assignment.kind);
      if (kind === undefined || kind.isPaused) continue;
      const isIdle = !assignment.isRunning && nowMs >= assignment.notBeforeMs;
      if (!this.#jobs.has(assignment) && isIdle && ++read <= MAX_READ_AT_ONCE) this.#createJob(assignment, kind);
      const job = this.#jobs.get(assignment);
      if (job === undefined) continue;
      if (job.poll !== undefined && this.#hasFreshNumbers(assignment, nowMs)) job.poll();
      if (job.repairs !== undefined && this.#mayRepair(assignment, job.repairs, nowMs))
        void this.#repair(assignment, job.repairs);
      if (!isIdle || assignment.isRunning) continue;
      if (this.#runs[assignment.kind].of(assignment.query.order.user) === 0) startIfDue(assignment, job);
      else ofBusyUsers.push([assignment, job]);
    }
    for (const [assignment, job] of ofBusyUsers) startIfDue(assignment, job);
  }

  #mayRepair(assignment: Assignment, repairs: BackgroundWork, nowMs: number): boolean {
    if (nowMs < this.#repairAtMs || assignment.isRunning || !repairs.isDue) return false;
    return this.#hasSlotFor(assignment) && this.#hasFreshNumbers(assignment, nowMs);
  }

  async #repair(assignment: Assignment, repairs: BackgroundWork): Promise<void> {
    const { clock } = this.#options;
    const beganMs = clock.monotonicMs();
    this.#repairAtMs = Number.POSITIVE_INFINITY;
    await this.#take(assignment, () => repairs.step());
    const tookMs = clock.monotonicMs() - beganMs;
    this.#repairAtMs = clock.monotonicMs() + Math.max(1, Math.min(tookMs, LONGEST_REPAIR_PAUSE_MS));
  }

  #hasSlotFor({ kind, query }: Assignment): boolean {
    const runs = this.#runs[kind];
    return runs.total < MAX_RUNS + (runs.of(query.order.user) === 0 ? 1 : 0);
  }

  /**
   * Reschedules an assignment that ran or was created while the clocks were ahead. A query goes back only to a trusted
   * time, because it would overwrite its history if the clocks were behind. A rule must not stop watching.
   */
  #returnFromFuture(assignment: Assignment, schedule: RunTimes, now: bigint): void {
    const { cluster, precision } = this.#options;
    const { isSure, clocksAgree, doubt } = cluster.time;
    if (!(assignment.kind === "alert" ? clocksAgree && doubt?.isImpossible !== true : isSure)) return;
    const { last, next = schedule.first, firstDoubtful, query } = assignment;
    assignment.setFirstDoubtful(undefined);
    const future = now + SET_BACK_MS * TICKS_PER_MS[precision];
    if (last !== undefined && last <= future) return;
    const wasCreatedAhead = BigInt(query.order.created) > future;
    if (last === undefined && !wasCreatedAhead) return;
    const waitsForFirst = now < schedule.first && !wasCreatedAhead && assignment.kind !== "alert";
    const border = earlier(waitsForFirst ? schedule.first : schedule.after(now), firstDoubtful ?? next);
    if (border >= next) return;
    const reached = later(next, assignment.finalBefore ?? next);
    assignment.goBackTo(border);
    // If the clocks are wrong now, the rule must not repeat its last hour when they are corrected.
    if (assignment.kind === "alert" && doubt !== undefined && doubt.aheadMs < 0) assignment.markFinalBefore(reached);
  }

  #createJob(assignment: Assignment, kind: JobKind): void {
    const job = kind.jobOf(assignment);
    if (job instanceof RingtideError) this.#failed(assignment, job);
    else this.#jobs.set(assignment, job);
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

  /** Tries one run or repair, and moves the query to the back of the queue. Never rejects. */
  async #take(assignment: Assignment, work: () => Promise<void>): Promise<void> {
    const { place, order } = assignment.query;
    assignment.isRunning = true;
    this.#runs[assignment.kind].add(order.user, 1);
    try {
      await work();
    } catch (error) {
      this.#failed(assignment, asRingtideError(error));
    }
    assignment.isRunning = false;
    this.#runs[assignment.kind].add(order.user, -1);
    if (assignment.over.signal.aborted) return;
    this.#own.delete(place);
    this.#own.set(place, assignment);
    // Yield first: a run may have been skipped without any wait, and this loop would then block the event loop.
    this.#options.clock.nextTurn(() => this.#startDue());
  }

  #failed(assignment: Assignment, error: RingtideError): void {
    const { clock, logger } = this.#options;
    if (assignment.over.signal.aborted) return;
    // A write hit read-only mode before this node learned of it.
    if (error.code === "READ_ONLY") assignment.notBeforeMs = clock.monotonicMs() + RENEW_PAUSE_MS;
    else if (assignment.failed(error, clock.monotonicMs())) {
      const { name } = assignment.query.order;
      logger.warn(`${assignment.kind} failed; retrying`, {
        name,
        code: error.code,
        reason: error.message,
      });
    }
  }
}
