import {
  asRingtideError,
  type Clock,
  type ErrorCode,
  hasCode,
  msText,
  RingtideError,
  randomId,
  sleep,
} from "@ringtide/common";
import { requireConditions } from "@ringtide/object-store";
import { type ExportPlan, requireAllowedDestination, type TaskProgress } from "@ringtide/proto";
import { requireNoTable } from "../table/owner.ts";
import type { ClusterCalls } from "./cluster-calls.ts";
import type { SingleResult } from "./ports.ts";
import { Round, type RoundParts } from "./round.ts";
import { Subtask } from "./subtask.ts";
import { FeedBroken, Tables } from "./tables.ts";

export type PlannedTask = ExportPlan["tasks"][number];

export interface TaskRunParts extends Omit<RoundParts, "task" | "tables" | "signal"> {
  readonly cluster: ClusterCalls;
  /** A clock whose wall time is the cluster's. */
  readonly clusterClock: Clock;
}

/** Errors that need operator action, so that retrying does not help. */
const FOR_PEOPLE: readonly ErrorCode[] = [
  ...(["EXPORT_REFUSED", "NO_PERMISSION", "UNAUTHENTICATED", "DISK_DENIED"] as const),
  ...(["UNSUPPORTED", "CONFIG_INVALID_VALUE", "PATH_INVALID"] as const),
];
/**
 * At the start, these mean a missing bucket or a file in place of a directory. Later they are retried, because another
 * SyncTool may have removed files that this one was writing.
 */
const FOR_PEOPLE_AT_FIRST: readonly ErrorCode[] = ["DISK_NOT_FOUND", "DISK_EXISTS"];
/** The retry interval after rejected credentials, since another program may renew them in their file. */
const NEW_CREDENTIALS_MS = 60_000;
const LOOK_EVERY_MS = 1000;
/** The maximum number of maintenance steps per table and round. Each compacts eight files. */
const TIDY_STEPS = 8;

/** Runs the rounds of one task with one feed. */
export class TaskRun {
  readonly #parts: TaskRunParts;
  readonly #ending = new AbortController();
  readonly #subtasks = new Map<number, Subtask>();
  #task: PlannedTask;
  #plan: ExportPlan;
  #tables: Tables | undefined;
  #isAccepted: boolean | undefined;
  #failure: RingtideError | undefined;
  /** When a failed task is retried automatically. */
  #retryMs = Number.POSITIVE_INFINITY;
  /** All groups have been read, and none had rows for the task. */
  #isEmpty = false;
  /** An operator has asked to continue even though a table is lost. */
  #mayBeginAnew: boolean;
  /** What the tables had when this SyncTool started the task. */
  #first = { rows: 0, wasCompared: false };

  constructor(parts: TaskRunParts, task: PlannedTask, plan: ExportPlan) {
    this.#parts = parts;
    this.#task = task;
    this.#plan = plan;
    this.#mayBeginAnew = parts.settings.single !== undefined;
    this.follow(task, plan);
  }

  /** Applies the cluster's latest plan. */
  follow(task: PlannedTask, plan: ExportPlan): void {
    const { ports, settings } = this.#parts;
    if (task.retries > this.#task.retries) {
      this.#mayBeginAnew = this.#failure instanceof FeedBroken;
      this.#failure = undefined;
      for (const subtask of this.#subtasks.values()) subtask.dueMs = 0;
    }
    [this.#task, this.#plan] = [task, plan];
    for (const group of plan.groups) {
      const known = this.#subtasks.get(group.group);
      if (known === undefined)
        this.#subtasks.set(group.group, new Subtask(group, ports.clock, settings.commitIntervalMs));
      else {
        if (known.group.collectors.length === 0 && group.collectors.length > 0) known.dueMs = 0;
        known.group = group;
      }
    }
  }

  get #cause(): RingtideError | undefined {
    const { denied } = this.#task;
    return denied === undefined ? this.#failure : new RingtideError("NO_PERMISSION", denied);
  }

  get progress(): TaskProgress {
    const cause = this.#cause;
    const subtasks = Array.from(this.#subtasks.values(), ({ progress }) =>
      cause === undefined || progress.state === "SUCCESS" ? progress : { ...progress, state: "FAILED" as const },
    );
    return {
      ...{ id: this.#task.id, subtasks, tables: this.#tables?.progress ?? [] },
      ...(this.#isAccepted !== undefined && { isAccepted: this.#isAccepted }),
      ...(this.#isEmpty && subtasks.every(({ rows }) => rows === 0) && { isEmpty: true }),
      ...(cause !== undefined && { failure: { code: cause.code, text: cause.message } }),
    };
  }

  /** Stops the task. Work in progress may still commit, which is safe whichever SyncTool is active. */
  stop(): void {
    this.#ending.abort(new RingtideError("SHUTTING_DOWN", "this SyncTool no longer runs the task"));
  }

  /** Never rejects. */
  async run(): Promise<void> {
    const { clock } = this.#parts.ports;
    const { signal } = this.#ending;
    while (!signal.aborted) {
      const all = Array.from(this.#subtasks.values());
      const due = all.filter(({ isDue }) => isDue);
      const mayRetry = this.#task.denied === undefined && clock.monotonicMs() >= this.#retryMs;
      try {
        if ((this.#cause === undefined || mayRetry) && due.length > 0) await this.#round(due);
        else if (all.every(({ state }) => state === "SUCCESS")) await this.#finish();
        else await sleep(clock, this.#pauseMs(all), signal);
      } catch (error) {
        if (!signal.aborted) await this.#failed(asRingtideError(error), due);
      }
      const { single } = this.#parts.settings;
      const outcome = single && !signal.aborted ? this.#outcome(due, single.retryTimeoutMs) : undefined;
      if (outcome !== undefined) return single?.onEnd(outcome);
    }
  }

  /** Returns how a single task has ended, if it has. `tried` are the subtasks of the last round. */
  #outcome(tried: readonly Subtask[], retryTimeoutMs: number): SingleResult | RingtideError | undefined {
    if (this.#cause !== undefined) return this.#cause;
    const [reason] = tried.flatMap((subtask) => subtask.reasonAfter(retryTimeoutMs) ?? []);
    if (reason !== undefined)
      return new RingtideError("NET_TIMEOUT", `the export has failed for ${msText(retryTimeoutMs)}: ${reason}`);
    const tables = this.#tables;
    if (tables === undefined || this.#subtasks.values().some(({ state }) => state !== "SUCCESS")) return undefined;
    const sizes = tables.all.filter(({ version }) => version >= 0).map(({ size }) => size);
    const rows = this.#rowsIn(tables) - this.#first.rows;
    return { rows, deletedValues: tables.deletedValues, wasCompared: this.#first.wasCompared, tables: sizes };
  }

  #rowsIn(tables: Tables): number {
    return this.#plan.groups.reduce((rows, { group }) => rows + tables.rowsOf(group), 0);
  }

  #pauseMs(subtasks: readonly Subtask[]): number {
    const nowMs = this.#parts.ports.clock.monotonicMs();
    return Math.min(LOOK_EVERY_MS, ...subtasks.flatMap(({ dueMs }) => (dueMs > nowMs ? [dueMs - nowMs] : [])));
  }

  async #round(due: readonly Subtask[]): Promise<void> {
    const tables = this.#tables ?? (await this.#accept());
    await tables.read(this.#plan.storageGroups);
    for (const subtask of this.#subtasks.values()) subtask.rows = tables.rowsOf(subtask.group.group);
    await new Round({ ...this.#parts, task: this.#task, tables, signal: this.#ending.signal }).run(due);
    this.#mayBeginAnew = false;
    this.#failure = undefined;
    this.#isEmpty = tables.isEmpty && this.#subtasks.values().every(({ hasCaughtUp }) => hasCaughtUp);
    for (const table of tables.all)
      for (let step = 0; step < TIDY_STEPS; step++) {
        this.#ending.signal.throwIfAborted();
        if (!(await this.#parts.inTurn(() => table.tidy(this.#plan.isTimeSure)))) break;
      }
  }

  /** Validates the destination before anything is written to it. */
  async #accept(): Promise<Tables> {
    const { ports, settings, clusterClock } = this.#parts;
    const task = this.#task;
    requireAllowedDestination(task.destination, settings.destinations);
    const store = await ports.openStore(task.destination);
    await requireNoTable(store);
    const { clusterUuid, precision } = this.#plan;
    const tables = new Tables({ ...ports, ...settings, clock: clusterClock, store, task, clusterUuid, precision });
    await tables.read(this.#plan.storageGroups);
    await requireConditions(store, String(randomId(ports.random)));
    const rows = this.#rowsIn(tables);
    this.#first = { rows, wasCompared: rows === 0 && !tables.isEmpty };
    [this.#tables, this.#isAccepted] = [tables, true];
    return tables;
  }

  async #finish(): Promise<void> {
    const { ports, cluster } = this.#parts;
    // Wait for the next plan, which may add groups.
    await sleep(ports.clock, LOOK_EVERY_MS, this.#ending.signal);
    if (this.#subtasks.values().some(({ state }) => state !== "SUCCESS")) return;
    await cluster.ask({ do: "finishExport", id: this.#task.id, isEmpty: this.#isEmpty });
  }

  /**
   * Returns true if the error must not be retried. A single task has a user waiting, who learns of a full disk at once.
   * After its last commit, no round would follow that repeats a failed maintenance step.
   */
  #isFinal(error: RingtideError): boolean {
    if (hasCode(error, ...FOR_PEOPLE)) return true;
    if (this.#parts.settings.single === undefined) return false;
    return hasCode(error, "DISK_FULL") || this.#subtasks.values().every(({ state }) => state === "SUCCESS");
  }

  async #failed(error: RingtideError, due: readonly Subtask[]): Promise<void> {
    const { id, feed, path, destination } = this.#task;
    const { logger, clock } = this.#parts.ports;
    this.#tables?.forget();
    const beginsAnew = error instanceof FeedBroken && (!error.isTableLost || this.#mayBeginAnew);
    const facts = { path, destination, code: error.code, reason: beginsAnew ? error.problem : error.message };
    const isFirst = this.#tables === undefined;
    if (!beginsAnew && (this.#isFinal(error) || (isFirst && hasCode(error, ...FOR_PEOPLE_AT_FIRST)))) {
      if (this.#failure?.code !== error.code)
        logger.error("task failed; fix the cause, then run synctool-helper.sh retry", facts);
      this.#failure = error;
      this.#retryMs =
        clock.monotonicMs() + (hasCode(error, "UNAUTHENTICATED") ? NEW_CREDENTIALS_MS : Number.POSITIVE_INFINITY);
      if (isFirst) this.#isAccepted = false;
      return;
    }
    this.#failure = undefined;
    logger.warn(beginsAnew ? "starting a full comparison of the task's rows" : "export round failed; retrying", facts);
    for (const subtask of due) if (subtask.isDue) subtask.wait(error.message);
    if (beginsAnew)
      await this.#parts.cluster.ask({ do: "renewExport", id, feed }).catch((thrown: unknown) => {
        logger.warn("failed to replace the task's change feed; retrying", { reason: asRingtideError(thrown).message });
      });
  }
}
