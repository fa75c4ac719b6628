import { Worker } from "node:worker_threads";
import { asRingtideError, assert, RingtideError } from "../errors.ts";
import type { Compute, ComputeTask, TaskOptions } from "../ports/index.ts";
import { type Deferred, deferred } from "../time.ts";
import type { WorkerAnswer, WorkerRequest } from "./compute-worker.ts";

export interface ComputeOptions {
  /** The number of worker threads. They are started on first use. */
  readonly threads: number;
  /** The maximum number of queued tasks. Further tasks are rejected with OVERLOADED. */
  readonly maxQueued?: number;
  /** True if a client waits for the tasks. Otherwise the threads run at a lower priority than the event loop. */
  readonly isUrgent?: boolean;
}

const DEFAULT_MAX_QUEUED = 1024;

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

class WorkerPool implements Compute {
  readonly #threads: number;
  readonly #maxQueued: number;
  readonly #isUrgent: boolean;
  readonly #queue: Job[] = [];
  readonly #idle: Thread[] = [];
  readonly #all = new Set<Thread>();
  #closed: Deferred<void> | undefined;

  constructor({ threads, maxQueued = DEFAULT_MAX_QUEUED, isUrgent = false }: ComputeOptions) {
    this.#threads = threads;
    this.#maxQueued = maxQueued;
    this.#isUrgent = isUrgent;
  }

  run<In, Out>(task: ComputeTask<In, Out>, input: In, { transfer = [], signal }: TaskOptions = {}): Promise<Out> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.#closed !== undefined) throw new RingtideError("SHUTTING_DOWN", "the worker threads are stopping");
      if (this.#queue.length >= this.#maxQueued)
        throw new RingtideError("OVERLOADED", `${this.#maxQueued} tasks are already waiting for a worker thread`);
      const request: WorkerRequest = { module: task.module, name: task.name, input };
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
    const thread = new Thread(this.#isUrgent, {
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

/** A worker thread and its current job. */
class Thread {
  readonly #worker: Worker;
  readonly #events: { readonly free: () => void; readonly gone: () => void };
  #job: Job | undefined;

  constructor(isUrgent: boolean, events: { readonly free: () => void; readonly gone: () => void }) {
    this.#worker = new Worker(new URL("./compute-worker.ts", import.meta.url), { workerData: { isUrgent } });
    this.#events = events;
    // An idle thread does not keep the process alive.
    this.#worker.unref();
    this.#worker.on("message", (answer: WorkerAnswer) => this.#finish((job) => settle(job, answer)));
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

function settle(job: Job, answer: WorkerAnswer): void {
  if (answer.ok) job.resolve(answer.output);
  else job.reject(new RingtideError(answer.code, answer.message, { details: answer.details }));
}

function crashed(job: Job, cause: unknown): RingtideError {
  return new RingtideError("INTERNAL", `the worker thread that ran ${job.request.name} ended: ${cause ?? "no error"}`, {
    cause,
  });
}
