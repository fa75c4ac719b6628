import { asRingtideError, type Clock, Exclusive, randomId, randomUuid, sleep } from "@ringtide/common";
import type { ExportPlan, ToolProgress } from "@ringtide/proto";
import { ClusterCalls } from "./cluster-calls.ts";
import type { SyncToolPorts, SyncToolSettings } from "./ports.ts";
import { type PlannedTask, TaskRun } from "./task-run.ts";

const TURN_EVERY_MS = 1000;
/** After this time without a word, nodes let another SyncTool work. */
const LEASE_MS = 15_000;
/** A node takes twice as much. */
const MAX_PROGRESS_LENGTH = 512 * 1024;

/**
 * Works on the tasks of a cluster, or stands by. It keeps nothing: the cluster has the tasks, and the tables say how far they
 * are. Who works is a matter of order. Two at once waste work, and spoil nothing.
 */
export class SyncTool {
  readonly #ports: SyncToolPorts;
  readonly #settings: SyncToolSettings;
  readonly #cluster: ClusterCalls;
  readonly #id: number;
  readonly #token: string;
  readonly #startedMs: number;
  /** By the feed of the task. */
  readonly #runs = new Map<number, TaskRun>();
  /** By store. One that hangs holds up only the tasks that write to it. */
  readonly #turns = new Map<string, Exclusive>();
  #role: ToolProgress["role"] = "standby";
  #answeredMs = 0;
  /** The time of the cluster, less this machine's monotonic one. */
  #offsetMs = 0;
  /** Why the cluster does not answer. */
  trouble: string | undefined;

  constructor(ports: SyncToolPorts, settings: SyncToolSettings) {
    this.#ports = ports;
    this.#settings = settings;
    this.#cluster = new ClusterCalls(ports, settings);
    this.#id = randomId(ports.random);
    this.#token = randomUuid(ports.random);
    this.#startedMs = Math.floor(ports.clock.wallMs());
  }

  get progress(): ToolProgress {
    const { address, defaultStore, destinations } = this.#settings;
    const own = { id: this.#id, address, startedMs: this.#startedMs, role: this.#role, defaultStore, destinations };
    let tasks = Array.from(this.#runs.values(), ({ progress }) => progress);
    // Of very many groups and tables, those that have trouble are told.
    for (let most = 512; JSON.stringify(tasks).length > MAX_PROGRESS_LENGTH && most >= 1; most /= 2)
      tasks = tasks.map(({ subtasks, tables, ...task }) => ({
        ...task,
        subtasks: subtasks.toSorted((a, b) => (b.waitingSeconds ?? 0) - (a.waitingSeconds ?? 0)).slice(0, most),
        tables: tables.slice(0, most - 1),
      }));
    return { ...own, tasks };
  }

  /** Works until the signal ends that. Commits that are under way may be cut off: that is as harmless as a crash. */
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
    // So that another one takes over at once.
    await this.#turn();
    this.#cluster.close();
  }

  async #turn(): Promise<void> {
    const { clock, logger } = this.#ports;
    try {
      const plan = await this.#cluster.ask<ExportPlan>({ do: "exportTurn", token: this.#token, tool: this.progress });
      const isFirst = this.#answeredMs === 0;
      [this.#answeredMs, this.trouble] = [clock.monotonicMs(), undefined];
      if (this.#role !== "stopped") this.#follow(plan, isFirst);
    } catch (error) {
      const { code, message } = asRingtideError(error);
      if (this.trouble === undefined) logger.warn("waiting for the cluster", { code, reason: message });
      this.trouble = `${code}: ${message}`;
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
    if (this.#role !== "active") logger.info("this SyncTool works on the tasks", { tasks: plan.tasks.length });
    this.#role = "active";
    // A task that is created again goes on with its feed, under another id.
    this.#stopRuns((feed, run) => !plan.tasks.some(({ id, feed: its }) => its === feed && id === run.progress.id));
    for (const task of plan.tasks) {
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
    ports.logger.info("task taken", { path: task.path, destination: task.destination, mode: task.mode });
    void run.run();
  }

  /** No single machine's clock decides when files are old enough to go. */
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
    this.#ports.logger.info("this SyncTool stands by");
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
