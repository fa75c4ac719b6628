import { closeSync, openSync, readSync } from "node:fs";
import { flushCompileCache } from "node:module";
import { parentPort, workerData } from "node:worker_threads";
import { asRingtideError, assert, type ErrorCode } from "../errors.ts";
import { loadTask, transferOf } from "../inline-compute.ts";
import type { SharedFile } from "../ports/index.ts";
import { systemClock } from "./clock.ts";
import { createDisk, type RetriedOperation } from "./disk.ts";
import { diskError } from "./disk-errors.ts";
import { retrySync } from "./platform/files.ts";
import { lowerThreadPriority } from "./platform/thread-priority.ts";

export interface WorkerRequest {
  readonly module: string;
  readonly name: string;
  readonly input: unknown;
  /** For each shared file, its descriptor, or its `linkPath` if it has none. */
  readonly descriptors: readonly (number | string)[];
}

export type WorkerResponse =
  | { readonly ok: true; readonly output: unknown }
  | {
      readonly ok: false;
      readonly code: ErrorCode;
      readonly message: string;
      readonly details: Readonly<Record<string, unknown>>;
    };

/** A worker also reports each file operation that it had to retry. */
export type WorkerMessage = WorkerResponse | { readonly retried: RetriedOperation };

const ports = {
  disk: createDisk({ onRetried: (retried) => parentPort?.postMessage({ retried } satisfies WorkerMessage) }),
  clock: systemClock,
  runningTasks: () => Atomics.load(workerData.busy as Int32Array, 0),
};
const port = parentPort;
assert(port !== null, "this module runs in a worker thread");

if (workerData.isUrgent !== true) lowerThreadPriority();

// `workerData` lives as long as the thread.
workerData.ballast = new ArrayBuffer(workerData.ballastBytes);

/**
 * Reads on this thread. The thread pool also serves the log, and a read in it could outlive a worker that dies, and so
 * the descriptor.
 */
function sharedFile(source: number | string): SharedFile {
  return {
    read: async (into, position) => {
      let descriptor: number | undefined;
      try {
        descriptor = typeof source === "string" ? retrySync(() => openSync(source, "r")) : source;
        let done = 0;
        while (done < into.length) {
          const count = readSync(descriptor, into, done, into.length - done, position + done);
          if (count === 0) break;
          done += count;
        }
        return done;
      } catch (error) {
        const operation = descriptor === undefined ? "open" : "read";
        throw diskError(operation, typeof source === "string" ? source : `descriptor ${source}`, error);
      } finally {
        if (descriptor !== undefined && descriptor !== source) closeSync(descriptor);
      }
    },
  };
}

async function answer(request: WorkerRequest): Promise<WorkerResponse> {
  try {
    const run = await loadTask(request);
    return { ok: true, output: await run(request.input, ports, request.descriptors.map(sharedFile)) };
  } catch (error) {
    return failure(error);
  }
}

function failure(error: unknown): WorkerResponse {
  const { code, message, details } = asRingtideError(error);
  return { ok: false, code, message, details };
}

const cachedModules = new Set<string>();

port.on("message", (request: WorkerRequest) => {
  void answer(request).then((result) => {
    try {
      port.postMessage(result, result.ok ? transferOf(result.output) : []);
    } catch (error) {
      // The output cannot be cloned.
      port.postMessage(failure(error));
    }
    // A terminated thread does not write its compile cache.
    if (!cachedModules.has(request.module)) flushCompileCache();
    cachedModules.add(request.module);
  });
});
