import type { Clock } from "./clock.ts";
import type { Disk, DiskFile } from "./disk.ts";

/** The environment interfaces that a task may use on its thread. */
export interface TaskPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  /** The number of tasks that the pool is running, including this one. Only a pool of worker threads has it. */
  readonly runningTasks?: () => number;
}

/** An open file that a task may read. */
export type SharedFile = Pick<DiskFile, "read" | "descriptor" | "linkPath">;

/**
 * A function that may run in a worker thread. `module` is the URL of a module, relative to `import.meta.url`. `name` is
 * an export of that module. The function is called with the input, TaskPorts and the shared files. Input and output
 * are cloned; see TaskOptions. If the output has a list `transfer`, those buffers are moved instead.
 */
export interface ComputeTask<In, Out> {
  readonly module: string;
  readonly name: string;
  /** Never set. It only carries the types. */
  readonly types?: (input: In) => Out;
}

export interface TaskOptions {
  /** Buffers of the input that are moved instead of copied. */
  readonly transfer?: readonly ArrayBuffer[];
  /** Files that the task reads, even if they are deleted. The caller must keep them open until `run` has settled. */
  readonly files?: readonly SharedFile[];
  /** Cancels the task while it is queued: it rejects with the signal's reason. A task that has started continues. */
  readonly signal?: AbortSignal;
}

/** Runs CPU-heavy work off the event loop. In the simulator it runs on the calling thread. */
export interface Compute {
  run<In, Out>(task: ComputeTask<In, Out>, input: In, options?: TaskOptions): Promise<Out>;
  close(): Promise<void>;
}

/** A `Compute` and the number of its threads. */
export interface ThreadPool {
  readonly count: number;
  readonly compute: Compute;
}
