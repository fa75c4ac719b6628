import type { Position } from "@ringtide/cluster";
import { asRingtideError, RingtideError, supports, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { formatTimestamp } from "@ringtide/sql";
import type { SessionServiceOptions } from "../options.ts";
import type { Assignment } from "./assignment.ts";
import type { Collect, PollReader } from "./change-poll.ts";
import { type Definition, windowTicksOf, writtenRangeOf } from "./definition.ts";
import { type ChangedRange, hullOf, PendingChanges } from "./pending-changes.ts";
import { RepairTask, type TaskOrder } from "./repair-task.ts";
import type { QueryParts } from "./run.ts";
import type { BackgroundWork, Runner } from "./runner.ts";
import type { RunRange } from "./schedule.ts";

/** How often the position is saved while nothing needs a repair. */
const SAVE_POSITION_MS = 60_000;
const REPORTED_MS = 7 * 86_400_000;
const FIRST_PAUSE_MS = 1000;
const LONGEST_PAUSE_MS = 30_000;
/** The pauses before skipped targets are tried again. Their cause usually needs an operator. */
const FIRST_SKIP_PAUSE_MS = 10_000;
const LONGEST_SKIP_PAUSE_MS = 3_600_000;
/** A target may be skipped forever, so the pause is also this many times as long as the work of the attempt before it. */
const SKIP_PAUSE_FACTOR = 50;
const KINDS = ["changes", "missed", "refresh", "skipped"] as const;

/** The repairs of one continuous query on this node, during one attempt. */
export class Repairs implements PollReader, BackgroundWork {
  readonly #options: SessionServiceOptions;
  readonly #parts: QueryParts;
  readonly #assignment: Assignment;
  readonly #runner: Runner;
  /** The changes since those of `#queue`, and the position after them. */
  readonly #pending = new PendingChanges();
  #position: Position | undefined;
  /** The changes that are being repaired, and the position to save after them. */
  #queue: ChangedRange[] = [];
  #queuePosition: Position | undefined;
  /** The kinds take turns, so that a long refresh does not delay late rows. */
  readonly #tasks = new Map<TaskOrder["kind"], RepairTask>();
  /** The refresh of `#tasks`, and whether it has repaired everything so far. */
  #refresh = { number: 0, isComplete: true };
  /** The latest run that has begun to read. */
  #begun: bigint | undefined;
  #savedMs = Number.NEGATIVE_INFINITY;
  #notBeforeMs = 0;
  #pauseMs = FIRST_PAUSE_MS;
  #skippedNotBeforeMs = 0;
  #skipPauseMs = FIRST_SKIP_PAUSE_MS;
  /** The time that the latest attempt at the skipped targets has worked, and the windows skipped since it began. */
  #attempt: { workedMs: number; skipped?: RunRange } = { workedMs: 0 };

  constructor(options: SessionServiceOptions, parts: QueryParts, assignment: Assignment, runner: Runner) {
    this.#options = options;
    this.#parts = parts;
    this.#assignment = assignment;
    this.#runner = runner;
    runner.changes.add(this, assignment.progress.position, assignment.over.signal);
  }

  /** `Chains` knows a query by the parsed form of its current definition. */
  get #definition(): Definition {
    const definition = this.#parts.definitions.of(this.#assignment.order);
    if (definition instanceof RingtideError) throw definition;
    return definition;
  }

  get reads(): Definition["reads"] {
    return this.#definition.reads;
  }

  /** True if every change in a written window leads to its repair. */
  get isActive(): boolean {
    const isOff = this.#assignment.order.withoutRepair === true;
    return !isOff && this.#assignment.progress.position !== undefined && this.isPossible;
  }

  /** True if recomputing any range gives the results of one SELECT. */
  get isPossible(): boolean {
    const definition = this.#definition;
    return definition.inexactness === undefined && !this.#parts.chains.feedsItself(definition);
  }

  /** Takes the changes that a run is about to read anyway. They would look late afterward. */
  async beforeRun(border: bigint): Promise<void> {
    await this.#runner.changes.pollSince(border);
    const { cluster } = this.#options;
    if (this.#assignment.progress.position === undefined && supports(cluster.metaState, "repairedQueries"))
      throw new RingtideError("NO_LEADER", "the data groups have not reported their position yet");
    this.#begun = later(border, this.#begun ?? border);
  }

  /** Before cluster version 7, no changes are reported, but the readings of a meter still complete earlier windows. */
  afterRun(range: RunRange): void {
    if (supports(this.#options.cluster.metaState, "repairedQueries") || !this.#definition.reach.isMeter) return;
    if (this.isPossible) this.#pending.add(undefined, range, "written");
    this.#position = undefined;
    this.#takePending();
  }

  collector(): Collect {
    const definition = this.#definition;
    const { schedule, reach, translated } = definition;
    const { next = schedule.first } = this.#assignment;
    const reached = later(next, this.#begun === undefined ? next : this.#begun + 1n);
    const { start: first, end } = writtenRangeOf(definition, reached);
    const start = reach.forward === "none" ? definition.grid.rowsOf({ start: first, end: first }).start : undefined;
    // InfluxQL may have written a window that has not ended. Its next run replaces those results, but removes none.
    const endedBefore = translated?.hasCondition === false ? earlier(end, schedule.upTo(reached - 1n)) : end;
    const ofWritten = definition.grid.rowsOf({ start: first, end }).readEnd;
    const ofEnded = definition.grid.rowsOf({ start: first, end: endedBefore }).readEnd;
    return (device, { from, to }, how) => {
      const isPunctual = from >= (how === "written" ? ofEnded : ofWritten) && !reach.isMeter;
      if (end <= first || isPunctual) return;
      if (start !== undefined && to + (translated?.lookBackTicks ?? 0n) < start) return;
      // Windows with later ends are computed afterward, so a range that never ends needs no more.
      this.#pending.add(device, { start: earlier(from, ofWritten), end: earlier(to, ofWritten) + 1n }, how);
    };
  }

  onPosition(position: Position): void {
    this.#position = position;
    this.#takePending();
  }

  /** Once all changes before a position are repaired, saves it and turns to the later ones. */
  #takePending(): void {
    if (this.#queue.length > 0 || this.#tasks.has("changes")) return;
    this.#savePosition();
    this.#queue = this.#pending.take(windowTicksOf(this.#definition, this.#options.precision));
    this.#queuePosition = this.#position;
    if (this.#queue.length === 0) this.#savePosition();
    // A node that took over would repeat these repairs, and report them if their windows had become final meanwhile.
    else this.#savedMs = Number.NEGATIVE_INFINITY;
  }

  #savePosition(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const position = this.#queuePosition;
    if (position === undefined || nowMs < this.#savedMs + SAVE_POSITION_MS) return;
    if (JSON.stringify(position) === JSON.stringify(this.#assignment.progress.position)) return;
    this.#savedMs = nowMs;
    this.#assignment.update({ position });
  }

  /** Adds windows that runs have left out, or may have written from other rows. */
  addMissed(range: RunRange): void {
    const { start, end } = hullOf(this.#assignment.missed, range);
    this.#tasks.delete("missed");
    this.#assignment.update({ missed: { from: String(start), to: String(end) } });
  }

  /** Adds windows in which some targets could not be written. They are repeated after a pause. */
  addSkipped(range: RunRange): void {
    if (!this.isActive) return;
    const { unwritten } = this.#assignment;
    if (unwritten === undefined) this.#skippedNotBeforeMs = this.#options.clock.monotonicMs() + FIRST_SKIP_PAUSE_MS;
    this.#attempt.skipped = hullOf(this.#attempt.skipped, range);
    this.#saveUnwritten(hullOf(unwritten, range));
  }

  #saveUnwritten(range: RunRange | undefined): void {
    this.#assignment.update({ unwritten: range && { from: String(range.start), to: String(range.end) } });
  }

  get #dueSkipped(): RunRange | undefined {
    const { unwritten } = this.#assignment;
    const isDue = unwritten !== undefined && this.#options.clock.monotonicMs() >= this.#skippedNotBeforeMs;
    return isDue && this.isActive ? unwritten : undefined;
  }

  get isDue(): boolean {
    const { progress, missed, nextRefresh } = this.#assignment;
    if (progress.trouble === "lasting" || this.#options.clock.monotonicMs() < this.#notBeforeMs) return false;
    return this.#tasks.size > 0 || this.#queue.length > 0 || (missed ?? nextRefresh ?? this.#dueSkipped) !== undefined;
  }

  /** Repairs one slice. Never rejects. */
  async step(): Promise<void> {
    const { clock, logger } = this.#options;
    const assignment = this.#assignment;
    try {
      if (!(await this.#runner.confirm(assignment))) return;
      await assignment.fence();
      await this.#parts.chains.follow();
      await this.#step();
      this.#pauseMs = FIRST_PAUSE_MS;
      if (assignment.progress.repairError !== undefined) assignment.update({ repairError: undefined });
    } catch (cause) {
      if (assignment.over.signal.aborted) return;
      const { code, message } = asRingtideError(cause);
      logger.warn("continuous query failed to repair results; retrying", {
        name: assignment.order.name,
        code,
        reason: message,
      });
      // A failover makes a few steps fail, which needs no attention.
      if (this.#pauseMs === LONGEST_PAUSE_MS) assignment.repairFailed(`${code}: ${message}`);
      this.#notBeforeMs = clock.monotonicMs() + this.#pauseMs;
      this.#pauseMs = Math.min(2 * this.#pauseMs, LONGEST_PAUSE_MS);
    }
  }

  async #step(): Promise<void> {
    for (const kind of KINDS) {
      const changed = this.#tasks.has(kind) ? undefined : this.#nextRange(kind);
      if (changed === undefined) continue;
      const report = (range: RunRange, reason: string) => this.#report(kind, range, reason);
      const order = { kind, changed, report, onSkipped: (range: RunRange) => this.addSkipped(range) };
      this.#tasks.set(kind, new RepairTask(this.#options, this.#parts, this.#assignment, order));
    }
    const [task] = this.#tasks.values();
    if (task === undefined) return this.#takePending();
    const { kind } = task.order;
    this.#tasks.delete(kind);
    this.#tasks.set(kind, task);
    const startedMs = this.#options.clock.monotonicMs();
    const isDone = await task.step(this.#definition);
    if (isDone) this.#tasks.delete(kind);
    if (kind === "changes") this.#takePending();
    else if (kind === "skipped") this.#saveSkipped(task, isDone, startedMs);
    else if (kind === "missed") this.#saveMissed(task, isDone);
    else if (isDone) this.#saveRefresh(task.order.changed);
  }

  #nextRange(kind: TaskOrder["kind"]): ChangedRange | undefined {
    const { missed, nextRefresh } = this.#assignment;
    if (kind === "missed") return missed && { ...missed, devices: undefined };
    if (kind === "changes") return this.#nextChanges();
    if (kind === "skipped") return this.#nextSkipped();
    if (nextRefresh === undefined) return undefined;
    this.#refresh = { number: nextRefresh.number, isComplete: true };
    return { start: BigInt(nextRefresh.from), end: BigInt(nextRefresh.to), devices: undefined };
  }

  #nextSkipped(): ChangedRange | undefined {
    const skipped = this.#dueSkipped;
    if (skipped === undefined) return undefined;
    this.#attempt = { workedMs: 0 };
    return { ...skipped, devices: undefined };
  }

  #nextChanges(): ChangedRange | undefined {
    const isOff = this.#assignment.order.withoutRepair === true;
    if (this.isPossible && !isOff) return this.#queue.shift();
    const definition = this.#definition;
    const { grid, reach } = definition;
    const written = grid.rowsOf(writtenRangeOf(definition, this.#assignment.next));
    for (const changed of this.#queue.splice(0)) {
      // How far the change reaches is known only from the rows around it.
      const start = reach.isMeter ? written.start : later(grid.rowsOf(changed).start, written.start);
      const end = reach.forward === "none" ? earlier(changed.end, written.readEnd) : written.readEnd;
      const reason = isOff ? "it is WITHOUT REPAIR" : "it is inexact, or may read what it writes";
      if (start < end) this.#report("changes", { start, end }, `their source rows have changed, but ${reason}`);
    }
    return undefined;
  }

  #saveMissed({ start, order }: RepairTask, isDone: boolean): void {
    // A task may begin before its range, and the next one must not go back again from there.
    const from = later(start, order.changed.start);
    const missed = isDone ? undefined : { from: String(from), to: String(order.changed.end) };
    this.#assignment.update({ missed });
  }

  #saveSkipped({ start, order }: RepairTask, isDone: boolean, startedMs: number): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#attempt.workedMs += nowMs - startedMs;
    const { workedMs, skipped } = this.#attempt;
    this.#saveUnwritten(isDone ? skipped : hullOf(skipped, { start, end: order.changed.end }));
    if (!isDone) return;
    const doubledMs = Math.min(2 * this.#skipPauseMs, LONGEST_SKIP_PAUSE_MS);
    this.#skipPauseMs = skipped === undefined ? FIRST_SKIP_PAUSE_MS : doubledMs;
    this.#skippedNotBeforeMs = nowMs + Math.max(this.#skipPauseMs, SKIP_PAUSE_FACTOR * workedMs);
  }

  #saveRefresh({ start, end }: RunRange): void {
    const { unrepaired } = this.#assignment.progress;
    const { number, isComplete } = this.#refresh;
    const covers = unrepaired !== undefined && start <= BigInt(unrepaired.from) && end >= BigInt(unrepaired.to);
    this.#assignment.update({ refreshed: number, ...(covers && isComplete && { unrepaired: undefined }) });
  }

  /** No device is named, because users with MONITOR see the text even if they may not read the source. */
  #report(kind: TaskOrder["kind"], range: RunRange, reason: string): void {
    const { cluster, precision } = this.#options;
    const assignment = this.#assignment;
    const now = cluster.time.nowTicks();
    const { unrepaired: known } = assignment.progress;
    const isKnown = kind !== "refresh" && known !== undefined && BigInt(known.until) > now;
    const { start, end } = hullOf(isKnown ? { start: BigInt(known.from), end: BigInt(known.to) } : undefined, range);
    const shown = (time: bigint): string => formatTimestamp(time, precision, assignment.order.zone);
    const text = `its results from ${shown(start)} to ${shown(end)} may be wrong: ${reason}`;
    if (kind === "refresh") this.#refresh.isComplete = false;
    // A refresh is no sign of a change, and `doctor` already reports an inexact query.
    const isInexact = !this.isPossible && this.#definition.translated === undefined;
    if (kind === "refresh" || isInexact) assignment.warn(text);
    else assignment.unrepaired(text, { start, end }, now + ticksOf(REPORTED_MS, precision));
  }
}
