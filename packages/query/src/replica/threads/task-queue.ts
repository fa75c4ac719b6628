import { RingtideError } from "@ringtide/common";
import type { ScanTask } from "@ringtide/engine";
import { throwIfAborted } from "../../budget.ts";
import { pointsPartOf } from "../../functions/aggregates.ts";
import { isJoinable } from "../../functions/gatherer.ts";
import { WINDOW_BYTES, type WindowChunk } from "../../operators/windows.ts";
import { itemsOf } from "../gather-series.ts";
import type { FragmentThreads, ReplicaContext } from "../resolve.ts";
import { AGGREGATE_TASK, type AggregateInput, type AggregateOutput } from "./aggregate-task.ts";

/** The cost of returning one window of one series from a thread, in decoded values. */
export const CELL_VALUES = 16;
/** The second task is queued, so that a thread does not wait for the event loop or for an earlier task. */
const TASKS_PER_THREAD = 2;
/** The read buffers of a task. */
const READ_BYTES = 1024 * 1024;

/** Returns the threads if they can compute all functions of the fragment. */
export function threadsFor({ threads, fragment }: ReplicaContext): FragmentThreads | undefined {
  return itemsOf(fragment).every(({ name }) => isJoinable(pointsPartOf(name, false))) ? threads : undefined;
}

export interface Task {
  readonly data: ScanTask;
  readonly work: AggregateInput["work"];
  readonly decodedBytes: number;
  /** The windows of all series in its result. */
  readonly cells: number;
  /** Takes the result on the event loop. Returns false if no further results are needed. */
  readonly take: (output: AggregateOutput) => Promise<boolean>;
}

interface Running {
  readonly task: Task;
  readonly bytes: number;
  readonly output: Promise<AggregateOutput>;
}

/**
 * Runs tasks on the threads, as many at a time as the memory allows. Results are taken in the order of the tasks, so
 * they depend neither on timing nor on the number of threads. However it ends, no task is left running or charged.
 * Returns false if a task has ended it early.
 */
export async function runTasks(
  context: ReplicaContext,
  threads: FragmentThreads,
  { from, to }: WindowChunk,
  tasks: AsyncIterable<Task>,
): Promise<boolean> {
  const { budget } = context;
  const stop = new Int32Array(new SharedArrayBuffer(4));
  const queued = new AbortController();
  const cancel = () => {
    Atomics.store(stop, 0, 1);
    queued.abort(new RingtideError("QUERY_CANCELLED", "the query no longer needs this task"));
  };
  // A view would be cloned with its whole buffer.
  const fragment = new Uint8Array(threads.encoded);
  const running: Running[] = [];
  const takeFirst = async () => {
    const { task, bytes, output } = running[0] as Running;
    const result = await output;
    throwIfAborted(context.signal);
    if (result.counts !== undefined && threads.blocks !== undefined) task.data.addCounts(result.counts, threads.blocks);
    const goesOn = await task.take(result);
    running.shift();
    budget.chargeTask(-bytes);
    return goesOn;
  };
  context.signal.addEventListener("abort", cancel);
  try {
    for await (const task of tasks) {
      const bytes = READ_BYTES + task.data.sizeBytes + task.decodedBytes + task.cells * WINDOW_BYTES;
      const mayStart = () => running.length < TASKS_PER_THREAD * threads.count && budget.hasRoomForTask(bytes);
      while (running.length > 0 && !mayStart()) if (!(await takeFirst())) return false;
      throwIfAborted(context.signal);
      budget.chargeTask(bytes);
      const output = task.data.run((data, files) => {
        // A signal of its own for each task: Node.js warns about more than ten listeners on one.
        const options = { transfer: [data.bytes.buffer], files, signal: AbortSignal.any([queued.signal]) };
        return threads.compute.run(AGGREGATE_TASK, { fragment, from, to, data, work: task.work, stop }, options);
      });
      // A failure is thrown when it is the task's turn.
      output.catch(() => undefined);
      running.push({ task, bytes, output });
    }
    while (running.length > 0) if (!(await takeFirst())) return false;
    return true;
  } finally {
    context.signal.removeEventListener("abort", cancel);
    if (running.length > 0) cancel();
    await Promise.allSettled(running.map(({ output }) => output));
    for (const { bytes } of running) budget.chargeTask(-bytes);
  }
}
