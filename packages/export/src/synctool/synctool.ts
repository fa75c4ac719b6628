import {
  asRingtideError,
  type Clock,
  Exclusive,
  RingtideError,
  randomId,
  randomUuid,
  sleep,
  within,
} from "@ringtide/common";
import type { ExportPlan, ToolProgress } from "@ringtide/proto";
import { ClusterCalls } from "./cluster-calls.ts";
import type { SyncToolPorts, SyncToolSettings } from "./ports.ts";
import { type PlannedTask, TaskRun } from "./task-run.ts";

const TURN_EVERY_MS = 1000;
/** After this long without contact, the nodes let another SyncTool take over. */
const LEASE_MS = 15_000;
/** How long stopped tasks may take to remove their temporary objects. A store that hangs must not prevent the exit. */
const STOP_MS = 5000;
/** Half of what a node accepts. */
const MAX_PROGRESS_LENGTH = 512 * 1024;

/**
 * Runs a cluster's export tasks, or stands by. It is stateless: the cluster stores the tasks, and the tables record
 * their progress. Choosing one active SyncTool only saves work; two active ones cannot corrupt anything.
 */
export class SyncTool {
  readonly #ports: SyncToolPorts;
  readonly #settings: SyncToolSettings;
  readonly #cluster: ClusterCalls;
  readonly #id: number;
  readonly #token: string;
  readonly #startedMs: number;
  /** Keyed by the task's feed. */
  readonly #runs = new Map<number, TaskRun>();
  /** The runs that have not returned, including stopped ones. */
  readonly #running = new Set<Promise<void>>();
  /** One commit queue per store, so that a hung store blocks only the tasks that write to it. */
  readonly #turns = new Map<string, Exclusive>();
  #role: ToolProgress["role"] = "standby";
  #answeredMs = 0;
  /** The cluster's time minus this machine's monotonic time. */
  #offsetMs = 0;
  /** Why the cluster does not respond. */
  failure: RingtideError | undefined;

  constructor(ports: SyncToolPorts, settings: SyncToolSettings) {
    this.#ports = ports;
    this.#settings = settings;
    this.#cluster = new ClusterCalls(ports, settings);
    this.#id = randomId(ports.random);
    this.#token = randomUuid(ports.random);
    this.#startedMs = Math.floor(ports.clock.wallMs());
  }

  get trouble(): string | undefined {
    return this.failure && `${this.failure.code}: ${this.failure.message}`;
  }

  get progress(): ToolProgress {
    const { address, defaultStore, destinations } = this.#settings;
    const own = { id: this.#id, address, startedMs: this.#startedMs, role: this.#role, defaultStore, destinations };
    let tasks = Array.from(this.#runs.values(), ({ progress }) => progress);
    // If there are too many groups and tables, truncate the lists, keeping the subtasks that have waited longest.
    for (let most = 512; JSON.stringify(tasks).length > MAX_PROGRESS_LENGTH && most >= 1; most /= 2)
      tasks = tasks.map(({ subtasks, tables, ...task }) => ({
        ...task,
        subtasks: subtasks.toSorted((a, b) => (b.waitingSeconds ?? 0) - (a.waitingSeconds ?? 0)).slice(0, most),
        tables: tables.slice(0, most - 1),
      }));
    return { ...own, tasks };
  }

  /** Runs until the signal aborts. Commits in progress may be interrupted, which is as safe as a crash. */
  async run(signal: AbortSignal): Promise<void> {
    const { disk, clock, logger } = this.#ports;
    await disk.removeDir(this.#settings.workDirectory);
    await disk.mkdir(this.#settings.workDirectory);
    while (!signal.aborted) {
      await this.#turn();
      await sleep(clock, TURN_EVERY_MS, signal).catch(() => logger.info("stopping"));
    }
    this.#stopRuns();
    this.#role = "stopped";
    // Report the stop, so that a standby takes over immediately.
    await this.#turn();
    this.#cluster.close();
    const late = () => new RingtideError("NET_TIMEOUT", "a task has not stopped yet");
    await within(Promise.all(this.#running), clock, STOP_MS, late).catch((error: unknown) =>
      logger.info("stopping without waiting any longer", { reason: asRingtideError(error).message }),
    );
  }

  async #turn(): Promise<void> {
    const { clock, logger } = this.#ports;
    try {
      const plan = await this.#cluster.ask({ do: "exportTurn", token: this.#token, tool: this.progress });
      const isFirst = this.#answeredMs === 0;
      [this.#answeredMs, this.failure] = [clock.monotonicMs(), undefined];
      if (this.#role !== "stopped") this.#follow(plan, isFirst);
    } catch (error) {
      const failure = asRingtideError(error);
      if (this.failure === undefined)
        logger.warn("waiting for the cluster", { code: failure.code, reason: failure.message });
      this.failure = failure;
      if (this.#role === "active" && clock.monotonicMs() - this.#answeredMs > LEASE_MS) this.#standBy();
    }
  }

  #follow(plan: ExportPlan, isFirst: boolean): void {
    const { clock, logger } = this.#ports;
    this.#cluster.learn(plan.nodes);
    this.#offsetMs = plan.nowMs - clock.monotonicMs();
    if (!plan.isActive) {
      if (isFirst || this.#role === "active") this.#standBy();
      return;
    }
    if (this.#role !== "active") logger.info("this SyncTool is now active", { tasks: plan.tasks.length });
    this.#role = "active";
    const { single } = this.#settings;
    const tasks = plan.tasks.filter(({ id }) => single === undefined || id === single.id());
    // A recreated task reuses its feed, but has a new id.
    this.#stopRuns((feed, run) => !tasks.some(({ id, feed: its }) => its === feed && id === run.progress.id));
    for (const task of tasks) {
      const run = this.#runs.get(task.feed);
      if (run === undefined) this.#start(task, plan);
      else run.follow(task, plan);
    }
  }

  #start(task: PlannedTask, plan: ExportPlan): void {
    const [ports, settings] = [this.#ports, this.#settings];
    const store = task.destination.split("/", 3).join("/");
    const turns = this.#turns.get(store) ?? new Exclusive();
    this.#turns.set(store, turns);
    const inTurn = <T>(work: () => Promise<T>) => turns.run(work);
    const parts = { ports, settings, token: this.#token, cluster: this.#cluster, inTurn };
    const run = new TaskRun({ ...parts, clusterClock: this.#clusterClock() }, task, plan);
    this.#runs.set(task.feed, run);
    ports.logger.info("task started", { path: task.path, destination: task.destination, mode: task.mode });
    const running = run.run().finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  /** Returns a clock with the cluster's time, so that no single machine decides when files are old enough to delete. */
  #clusterClock(): Clock {
    const { clock } = this.#ports;
    return {
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => clock.monotonicMs() + this.#offsetMs,
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
      nextTurn: (callback) => clock.nextTurn(callback),
      endOfTurn: (callback) => clock.endOfTurn(callback),
      shouldYield: (sinceMs) => clock.shouldYield(sinceMs),
    };
  }

  #standBy(): void {
    this.#ports.logger.info("this SyncTool is on standby");
    this.#role = "standby";
    this.#stopRuns();
  }

  #stopRuns(isOver: (feed: number, run: TaskRun) => boolean = () => true): void {
    for (const [feed, run] of this.#runs) {
      if (!isOver(feed, run)) continue;
      run.stop();
      this.#runs.delete(feed);
    }
  }
}
