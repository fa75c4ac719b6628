import { Worker, type WorkerOptions } from "node:worker_threads";
import type { Config } from "../config/schema.ts";
import { asRingtideError, assert, RingtideError } from "../errors.ts";
import type { Compute, ComputeTask, SharedFile, TaskOptions } from "../ports/index.ts";
import { type Deferred, deferred } from "../time.ts";
import type { WorkerMessage, WorkerRequest, WorkerResponse } from "./compute-worker.ts";
import { printRetried, type RetriedOperation } from "./disk.ts";
import { usableCores } from "./machine-limits.ts";

type OnRetried = (retried: RetriedOperation) => void;

export interface ComputeOptions {
  /** The number of worker threads. They are started on first use. */
  readonly threads: number;
  /** The maximum number of queued tasks. Further tasks are rejected with OVERLOADED. */
  readonly maxQueued?: number;
  /** True if a client waits for the tasks. Otherwise the threads run at a lower priority than the event loop. */
  readonly isUrgent?: boolean;
  /** A thread whose heap exceeds this size ends, and its task fails. Default: the limit of the process. */
  readonly heapLimitBytes?: number;
  /**
   * The size of a buffer that each thread holds and never touches, so it takes no physical memory. V8 runs a full
   * collection when buffers have grown by a factor of the live memory. A thread that decodes blocks has little of that,
   * and would spend a third of its CPU time collecting.
   */
  readonly ballastBytes?: number;
  /** As in `DiskOptions`, for the disk of the tasks. */
  readonly onRetried?: OnRetried;
}

const DEFAULT_MAX_QUEUED = 1024;
/** The young generation of a thread with a heap limit. A small one is collected often, which frees buffers early. */
const YOUNG_MIB = 12;

interface Job {
  readonly request: WorkerRequest;
  readonly transfer: readonly ArrayBuffer[];
  readonly resolve: (output: unknown) => void;
  readonly reject: (error: RingtideError) => void;
  /** Removes the abort listener. A signal that outlives the job would otherwise keep its input in memory. */
  readonly onStart: () => void;
}

/** Runs tasks on worker threads. If a thread dies, its task fails and a new thread replaces it. */
export function createCompute(options: ComputeOptions): Compute {
  assert(options.threads >= 1, "a pool needs a thread");
  return new WorkerPool(options);
}

/** One event loop cannot supply many more threads with tasks. */
const MAX_QUERY_THREADS = 32;
const MAX_COMPACTION_THREADS = 8;
const MAX_WRITE_THREADS = 4;
/** A thread takes memory outside the budget, and a container with little memory may still see many cores. */
const BUDGET_BYTES_PER_THREAD = 512 * 1024 * 1024;
const BUDGET_BYTES_PER_COMPACTION_THREAD = 128 * 1024 * 1024;

/**
 * Resolves the settings, in which 0 means "from the machine". Scans leave one core to the event loop if there are more
 * than two. Under a CPU quota, their low priority alone would not protect it.
 */
export function threadCounts(
  config: Pick<Config, "queryThreads" | "compactionThreads" | "writeThreads" | "memoryBudgetBytes">,
  cores = usableCores(),
): { readonly query: number; readonly compaction: number; readonly write: number } {
  const { queryThreads, compactionThreads, writeThreads, memoryBudgetBytes } = config;
  const affordable = Math.floor(memoryBudgetBytes / BUDGET_BYTES_PER_THREAD);
  const affordableCompactions = Math.max(1, Math.floor(memoryBudgetBytes / BUDGET_BYTES_PER_COMPACTION_THREAD));
  return {
    query: queryThreads || Math.min(MAX_QUERY_THREADS, Math.max(1, affordable), cores > 2 ? cores - 1 : cores),
    // Threads add CPU time, which pays only if cores are idle.
    write:
      writeThreads === 0 && cores >= 4 ? Math.min(MAX_WRITE_THREADS, affordable, cores - 2) : Math.max(0, writeThreads),
    compaction: compactionThreads || Math.min(MAX_COMPACTION_THREADS, affordableCompactions, Math.ceil(cores / 4)),
  };
}

class WorkerPool implements Compute {
  readonly #threads: number;
  readonly #maxQueued: number;
  readonly #threadOptions: WorkerOptions;
  readonly #onRetried: OnRetried;
  readonly #queue: Job[] = [];
  readonly #idle: Thread[] = [];
  readonly #all = new Set<Thread>();
  /** The number of busy threads, which their tasks can read. */
  readonly #busy = new Int32Array(new SharedArrayBuffer(4));
  #closed: Deferred<void> | undefined;

  constructor(options: ComputeOptions) {
    const { threads, maxQueued = DEFAULT_MAX_QUEUED, isUrgent = false, heapLimitBytes, ballastBytes = 0 } = options;
    this.#threads = threads;
    this.#maxQueued = maxQueued;
    this.#onRetried = options.onRetried ?? printRetried;
    const resourceLimits =
      heapLimitBytes === undefined
        ? {}
        : { maxOldGenerationSizeMb: heapLimitBytes / 2 ** 20, maxYoungGenerationSizeMb: YOUNG_MIB };
    this.#threadOptions = { workerData: { isUrgent, ballastBytes, busy: this.#busy }, resourceLimits };
  }

  run<In, Out>(task: ComputeTask<In, Out>, input: In, options: TaskOptions = {}): Promise<Out> {
    const { transfer = [], files = [], signal } = options;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.#closed !== undefined) throw new RingtideError("SHUTTING_DOWN", "the worker threads are stopping");
      if (this.#queue.length >= this.#maxQueued)
        throw new RingtideError("OVERLOADED", `${this.#maxQueued} tasks are already waiting for a worker thread`);
      const descriptors = files.map(descriptorOf);
      const request: WorkerRequest = { module: task.module, name: task.name, input, descriptors };
      const takeBack = (): void => this.#takeBack(job, signal?.reason);
      const onStart = () => signal?.removeEventListener("abort", takeBack);
      const job = { request, transfer, resolve: (output: unknown) => resolve(output as Out), reject, onStart };
      this.#queue.push(job);
      signal?.addEventListener("abort", takeBack, { once: true });
      this.#dispatch();
    });
  }

  #takeBack(job: Job, reason: unknown): void {
    const at = this.#queue.indexOf(job);
    if (at < 0) return;
    this.#queue.splice(at, 1);
    job.reject(asRingtideError(reason));
    this.#finishIfDone();
  }

  /** Waits for all accepted tasks, then ends the threads. */
  async close(): Promise<void> {
    this.#closed ??= deferred();
    this.#finishIfDone();
    await this.#closed.promise;
    await Promise.all(Array.from(this.#all, (thread) => thread.end()));
  }

  #dispatch(): void {
    Atomics.store(this.#busy, 0, Math.min(this.#threads, this.#all.size - this.#idle.length + this.#queue.length));
    while (this.#queue.length > 0) {
      const thread = this.#idle.pop() ?? this.#start();
      if (thread === undefined) return;
      const job = this.#queue.shift();
      if (job !== undefined) thread.take(job);
    }
    this.#finishIfDone();
  }

  #start(): Thread | undefined {
    if (this.#all.size === this.#threads) return undefined;
    const thread = new Thread(this.#threadOptions, {
      retried: this.#onRetried,
      free: () => {
        this.#idle.push(thread);
        this.#dispatch();
      },
      gone: () => {
        this.#all.delete(thread);
        const at = this.#idle.indexOf(thread);
        if (at >= 0) this.#idle.splice(at, 1);
        this.#dispatch();
      },
    });
    this.#all.add(thread);
    return thread;
  }

  #finishIfDone(): void {
    if (this.#queue.length === 0 && this.#idle.length === this.#all.size) this.#closed?.resolve();
  }
}

interface ThreadEvents {
  readonly free: () => void;
  readonly gone: () => void;
  readonly retried: OnRetried;
}

/** A worker thread and its current job. */
class Thread {
  readonly #worker: Worker;
  readonly #events: ThreadEvents;
  #job: Job | undefined;

  constructor(options: WorkerOptions, events: ThreadEvents) {
    this.#worker = new Worker(new URL("./compute-worker.ts", import.meta.url), options);
    this.#events = events;
    // An idle thread does not keep the process alive.
    this.#worker.unref();
    this.#worker.on("message", (message: WorkerMessage) => {
      if ("retried" in message) events.retried(message.retried);
      else this.#finish((job) => settle(job, message));
    });
    this.#worker.on("messageerror", (error) => this.#finish((job) => job.reject(crashed(job, error))));
    let cause: unknown;
    this.#worker.on("error", (error) => {
      cause = error;
    });
    this.#worker.on("exit", () => {
      const job = this.#job;
      this.#job = undefined;
      job?.reject(crashed(job, cause));
      this.#events.gone();
    });
  }

  take(job: Job): void {
    this.#job = job;
    job.onStart();
    this.#worker.ref();
    try {
      this.#worker.postMessage(job.request, job.transfer);
    } catch (error) {
      // The input could not be cloned and was not sent, so the thread is free.
      this.#finish(() => job.reject(new RingtideError("INTERNAL", `input of ${job.request.name}: ${error}`)));
    }
  }

  #finish(settleJob: (job: Job) => void): void {
    const job = this.#job;
    this.#job = undefined;
    this.#worker.unref();
    if (job !== undefined) settleJob(job);
    this.#events.free();
  }

  async end(): Promise<void> {
    await this.#worker.terminate();
  }
}

function descriptorOf({ descriptor, linkPath }: SharedFile): number | string {
  if (linkPath !== undefined) return linkPath;
  assert(descriptor !== undefined && descriptor >= 0, "a file that is shared with a worker thread is open");
  return descriptor;
}

function settle(job: Job, answer: WorkerResponse): void {
  if (answer.ok) job.resolve(answer.output);
  else job.reject(new RingtideError(answer.code, answer.message, { details: answer.details }));
}

function crashed(job: Job, cause: unknown): RingtideError {
  return new RingtideError("INTERNAL", `the worker thread that ran ${job.request.name} ended: ${cause ?? "no error"}`, {
    cause,
  });
}
