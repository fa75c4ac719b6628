/** Runs in each long-running process of the soak test, before its program. It measures the heap, and sets the wall clock. */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isMainThread } from "node:worker_threads";

const FIRST_COLLECTION_MS = 5000;
/** More frequent collections would keep the resident size below that of an ordinary process. */
const COLLECTION_MS = 60_000;
const CLOCK_POLL_MS = 500;

/** Writes the bytes that survive a full collection. Buffers count too, although their content is outside the heap. */
function reportHeap(file: string): void {
  setFlagsFromString("--expose-gc");
  // The second collection waits until the first has freed its buffers.
  runInNewContext("gc(); gc()");
  const { heapUsed, external } = process.memoryUsage();
  writeFileSync(`${file}.tmp`, String(heapUsed + external));
  renameSync(`${file}.tmp`, file);
  setTimeout(reportHeap, COLLECTION_MS, file).unref();
}

/** The file holds the offset of the machine's clock. As on a machine with a wrong date, timers are not affected. */
function followClock(file: string): void {
  const readOffsetMs = (): number => Number(readFileSync(file, "utf8"));
  const { now } = Date;
  let offsetMs = readOffsetMs();
  Date.now = () => now() + offsetMs;
  setInterval(() => {
    offsetMs = readOffsetMs();
  }, CLOCK_POLL_MS).unref();
}

const { SOAK_HEAPS: heaps, SOAK_CLOCK: clock } = process.env;
if (heaps !== undefined && isMainThread) setTimeout(reportHeap, FIRST_COLLECTION_MS, `${heaps}/${process.pid}`).unref();
if (clock !== undefined) followClock(clock);
