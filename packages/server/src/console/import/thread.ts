import { Worker } from "node:worker_threads";
import { asClientError } from "@ringtide/cluster";
import { bytesText, type Clock, RingtideError, type Timer } from "@ringtide/common";
import type { ClusterCall, ClusterResult, FromThread, Job, Report, ToThread } from "./messages.ts";

const MIB = 1024 * 1024;
/** How long a stopped import may take to complete its batch. */
const STOP_MS = 5000;
/** The node has few threads, so a file that is extremely slow to read must not keep one. */
const PREVIEW_MINUTES = 30;

interface ThreadParts {
  readonly clock: Clock;
  readonly heapLimitBytes: number;
  /** `signal` is aborted when the thread has ended. */
  readonly answer: (call: ClusterCall, signal: AbortSignal) => Promise<ClusterResult>;
  readonly onReport: (report: Report) => void;
}

/** The node's side of the thread that runs one job. */
export class ImportThread {
  readonly #job: Job;
  readonly #parts: ThreadParts;
  readonly #worker: Worker;
  readonly #exited = new AbortController();
  #outcome: { readonly error: RingtideError | undefined } | undefined;
  #stopTimer: Timer | undefined;
  /** Resolves when the thread has exited, with the job's error if it has failed. */
  readonly ended: Promise<RingtideError | undefined>;

  constructor(job: Job, parts: ThreadParts) {
    this.#job = job;
    this.#parts = parts;
    this.#worker = new Worker(new URL("./worker.ts", import.meta.url), {
      workerData: job,
      resourceLimits: { maxOldGenerationSizeMb: parts.heapLimitBytes / MIB },
    });
    this.#worker.on("message", (message: FromThread) => this.#receive(message));
    this.#worker.on("error", (error) => this.#end(this.#crashed(error)));
    const tooSlow = `reading this file takes more than ${PREVIEW_MINUTES} minutes: import it with import-csv.sh`;
    const endPreview = (): void => this.#end(new RingtideError("CSV_UNREADABLE", tooSlow));
    const previewTimer =
      job.step === "preview" ? parts.clock.setTimer(PREVIEW_MINUTES * 60_000, endPreview) : undefined;
    this.ended = new Promise((resolve) =>
      this.#worker.on("exit", () => {
        previewTimer?.cancel();
        this.#stopTimer?.cancel();
        this.#exited.abort();
        resolve(this.#outcome === undefined ? this.#crashed("it exited") : this.#outcome.error);
      }),
    );
  }

  stop(): void {
    if (this.#job.step === "preview") {
      this.#end(undefined);
      return;
    }
    this.#send({ kind: "stop" });
    this.#stopTimer ??= this.#parts.clock.setTimer(STOP_MS, () =>
      this.#end(new RingtideError("OUTCOME_UNKNOWN", "the import was stopped before its last rows were acknowledged")),
    );
  }

  #end(error: RingtideError | undefined): void {
    this.#outcome ??= { error };
    void this.#worker.terminate();
  }

  #send(message: ToThread): void {
    this.#worker.postMessage(message);
  }

  #receive(message: FromThread): void {
    if (this.#outcome !== undefined) return;
    if (message.kind === "call") void this.#answer(message.id, message.call);
    else if (message.kind === "ended")
      this.#end(message.error && new RingtideError(message.error.code, message.error.message));
    else this.#parts.onReport(message);
  }

  async #answer(id: number, call: ClusterCall): Promise<void> {
    try {
      this.#send({ kind: "answer", id, result: await this.#parts.answer(call, this.#exited.signal) });
    } catch (thrown) {
      const { code, message, details } = asClientError(thrown);
      this.#send({ kind: "failure", id, error: { code, message, details } });
    }
  }

  #crashed(cause: unknown): RingtideError {
    if ((cause as NodeJS.ErrnoException).code !== "ERR_WORKER_OUT_OF_MEMORY")
      return new RingtideError("INTERNAL", `the thread that read the file failed: ${String(cause)}`, { cause });
    return new RingtideError(
      "CSV_UNREADABLE",
      `reading this file takes more than ${bytesText(this.#parts.heapLimitBytes)} of memory: import it with import-csv.sh`,
    );
  }
}
