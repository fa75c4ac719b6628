import { asRingtideError, bytesText, hasCode, msText, RingtideError, sleep } from "@ringtide/common";
import { holdingClock } from "@ringtide/common/node";
import type { SingleResult } from "@ringtide/export";
import type { Progress } from "@ringtide/program";
import { type CreatedExport, exportDifferences } from "@ringtide/proto";
import type { Cluster } from "./cluster.ts";
import { exceedsOneTable } from "./column-count.ts";
import { createPrograms } from "./programs.ts";
import { beginTask, type Order } from "./task.ts";

export interface RunOptions {
  readonly cluster: Cluster;
  /** The data directories of the nodes on this machine. */
  readonly directories: readonly string[];
  readonly order: Order;
  readonly workDirectory: string;
  readonly keepRemovedMs: number;
  readonly tablePerMeasurement: boolean;
  readonly retryTimeoutMs: number;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

const POLL_MS = 50;
/** A SyncTool learns of its role and its task within a second, so shorter waits are normal. */
const NORMAL_WAIT_MS = 5000;

/** Runs a task to its end with a collector and a SyncTool of its own, and then deletes the task. */
export class ExportRun {
  readonly #options: RunOptions;
  readonly #programs: ReturnType<typeof createPrograms>;
  readonly #ending = new AbortController();
  readonly #running: Promise<void>[] = [];
  #created: CreatedExport | undefined;
  #outcome: SingleResult | RingtideError | undefined;

  constructor(options: RunOptions) {
    const { cluster, directories, order, workDirectory, keepRemovedMs, retryTimeoutMs, progress } = options;
    this.#options = options;
    const single = { id: () => this.#created?.task.id, retryTimeoutMs, onEnd: this.#end };
    const settings = {
      destinations: [order.destination],
      workDirectory,
      keepRemovedMs,
      single,
      tablePerMeasurement: options.tablePerMeasurement,
      exceedsOneTable: (storageGroup: string) => this.#exceedsOneTable(storageGroup),
    };
    this.#programs = createPrograms(cluster, directories, settings, progress.say);
  }

  readonly #end = (outcome: SingleResult | RingtideError): void => {
    this.#outcome ??= outcome;
  };

  async run(): Promise<SingleResult> {
    const { cluster, order, progress } = this.#options;
    const { collector, tool } = this.#programs;
    try {
      this.#start(tool);
      // Until this SyncTool is active, another one would take the task, and needs its own collector.
      await this.#until(() => tool.progress.role === "active");
      this.#start(collector);
      this.#created = await beginTask(cluster, order);
      const { archiveNote, quotesNote, policyNote } = this.#created;
      for (const note of [archiveNote, quotesNote, policyNote]) if (note !== undefined) progress.say(`note: ${note}`);
      await this.#until(() => this.#outcome !== undefined);
      const result = this.#outcome as SingleResult;
      await this.#finish(this.#created, result);
      return result;
    } catch (error) {
      await this.#abandon(asRingtideError(error));
      throw error;
    } finally {
      this.#ending.abort();
      await Promise.all(this.#running);
    }
  }

  async #exceedsOneTable(storageGroup: string): Promise<boolean> {
    const { cluster, order } = this.#options;
    const session = await cluster.connect();
    try {
      return await exceedsOneTable(session, storageGroup, order.path);
    } finally {
      await session.close();
    }
  }

  #start(program: { run(signal: AbortSignal): Promise<void> }): void {
    this.#running.push(program.run(this.#ending.signal).catch((error: unknown) => this.#end(asRingtideError(error))));
  }

  /** Waits and shows progress. Throws if the task fails, or if the SyncTool cannot work for too long. */
  async #until(isDone: () => boolean): Promise<void> {
    const { retryTimeoutMs, progress, signal } = this.#options;
    const { collector, tool } = this.#programs;
    for (let workedMs = performance.now(), hasSaid = false; ; await sleep(holdingClock, POLL_MS, signal)) {
      if (this.#outcome instanceof RingtideError) throw this.#outcome;
      if (isDone()) return;
      if (hasCode(tool.failure, "UNAUTHENTICATED", "NO_PERMISSION")) throw tool.failure;
      const obstacle = this.#obstacle();
      if (obstacle === undefined) workedMs = performance.now();
      const waitedMs = performance.now() - workedMs;
      if (obstacle === undefined || waitedMs < NORMAL_WAIT_MS)
        progress.update(() => `writing tables; ${bytesText(collector.status.sentBytes)} read so far`);
      else if (waitedMs >= retryTimeoutMs)
        throw new RingtideError(obstacle.code, `gave up after ${msText(Math.round(waitedMs))}: ${obstacle.message}`);
      else if (!hasSaid) {
        progress.say(`waiting: ${obstacle.message}`);
        hasSaid = true;
      }
    }
  }

  /** Returns why the SyncTool is not working on the task. */
  #obstacle(): Pick<RingtideError, "code" | "message"> | undefined {
    const { failure, progress } = this.#programs.tool;
    if (failure !== undefined) return failure;
    if (progress.role !== "active")
      return { code: "EXPORT_REFUSED", message: "another export is running, or was killed less than 15 s ago" };
    return progress.tasks.length > 0 ? undefined : { code: "EXPORT_NOT_FOUND", message: "the task has been deleted" };
  }

  async #finish({ task, note }: CreatedExport, result: SingleResult): Promise<void> {
    const { cluster, order, progress } = this.#options;
    if (result.tables.length === 0 && note !== undefined) progress.say(`note: ${note}`);
    if (result.tables.length === 0 && !order.isArchive) {
      // There is nothing to resume, so the cluster need not keep a position.
      await cluster.ask({ do: "finishExport", id: task.id, isEmpty: true });
      return;
    }
    const { tasks } = await cluster.ask({ do: "exports" });
    const report = tasks.find(({ id }) => id === task.id);
    // The cluster has the SyncTool's report on its tables only a second later.
    const tables = this.#programs.tool.progress.tasks.flatMap((one) => one.tables);
    const compared =
      "the cluster had no position for these tables, so all rows were compared. Rows that expired before this export are missing, and deleted rows stay if the cluster no longer has the record of their deletion";
    const differences = exportDifferences({ missesDeletions: false, ...report, tables });
    for (const text of [...(result.wasCompared ? [compared] : []), ...differences]) progress.say(`note: ${text}`);
    // Acknowledge the losses only now that they are printed, because no later run reports them.
    if (report?.lost !== undefined || report?.missesDeletions === true)
      await cluster.ask({ do: "retryExport", ...order });
    await cluster.ask({ do: "deleteExport", ...order, isPaused: true });
  }

  /** Deletes the task after an error or an interrupt. The cluster keeps its position, unless it has exported nothing. */
  async #abandon({ message }: RingtideError): Promise<void> {
    if (this.#created === undefined) return;
    const { cluster, order, progress } = this.#options;
    const isRefused = this.#programs.tool.progress.tasks.some(({ isAccepted }) => isAccepted === false);
    try {
      await cluster.ask({ do: "deleteExport", ...order, isPaused: true, ...(isRefused && { refusal: message }) });
    } catch (error) {
      if (hasCode(error, "EXPORT_NOT_FOUND")) return;
      progress.say(
        `warning: the export task stays in the cluster until this command runs again: ${asRingtideError(error).message}`,
      );
    }
  }
}
