/**
 * A probe that `--import` loads into a node that runs from its sources. One SIGUSR2 starts a measurement of the main thread,
 * and the next ends it. Each is answered with a file in the directory named by RINGTIDE_COUNTS. The monotonic clock stands
 * still in between, so that neither pauses nor periodic work depend on the machine. Counting calls turns the optimizers off.
 */
import { renameSync, writeFileSync } from "node:fs";
import type { HeapProfiler } from "node:inspector";
import { Session } from "node:inspector/promises";
import { promiseHooks } from "node:v8";
import { isMainThread } from "node:worker_threads";

export interface WorkCounts {
  /** How often each function of the packages was called. */
  readonly calls: readonly number[];
  readonly promises: number;
  /** The memory that was allocated on the heap, from a sample. */
  readonly bytes: number;
}

const SAMPLING = {
  samplingInterval: 1024,
  includeObjectsCollectedByMajorGC: true,
  includeObjectsCollectedByMinorGC: true,
};

function bytesOf({ selfSize, children }: HeapProfiler.SamplingHeapProfileNode): number {
  return children.reduce((sum, child) => sum + bytesOf(child), selfSize);
}

/** Returns the function that lets the clock continue from where it stopped. */
function stopClock(): () => void {
  const now = performance.now.bind(performance);
  const stoppedMs = now();
  performance.now = () => stoppedMs;
  return () => {
    const lostMs = now() - stoppedMs;
    performance.now = () => now() - lostMs;
  };
}

/** Returns the function that ends the measurement. */
async function measure(inspector: Session): Promise<() => Promise<WorkCounts>> {
  const resumeClock = stopClock();
  await inspector.post("Profiler.takePreciseCoverage");
  await inspector.post("HeapProfiler.startSampling", SAMPLING);
  let promises = 0;
  const stopCounting = promiseHooks.onInit(() => void promises++);
  return async () => {
    stopCounting();
    const { profile } = await inspector.post("HeapProfiler.stopSampling");
    const { result } = await inspector.post("Profiler.takePreciseCoverage");
    resumeClock();
    const own = result.filter(({ url }) => /\/packages\/[^/]+\/src\//.test(url));
    const calls = own.flatMap(({ functions }) => functions.map(({ ranges }) => ranges[0]?.count ?? 0));
    return { calls, promises, bytes: bytesOf(profile.head) };
  };
}

async function probe(directory: string): Promise<void> {
  const inspector = new Session();
  inspector.connect();
  await inspector.post("Profiler.enable");
  await inspector.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
  let end: (() => Promise<WorkCounts>) | undefined;
  const answer = async (): Promise<void> => {
    const counts = await end?.();
    end = counts === undefined ? await measure(inspector) : undefined;
    const path = `${directory}/${process.pid}.json`;
    writeFileSync(`${path}.tmp`, JSON.stringify(counts ?? {}));
    renameSync(`${path}.tmp`, path);
  };
  process.on("SIGUSR2", () => void answer());
}

const directory = process.env["RINGTIDE_COUNTS"];
if (isMainThread && directory !== undefined) await probe(directory);
