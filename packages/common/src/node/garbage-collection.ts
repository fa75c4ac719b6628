import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** Up to this budget, a process spends CPU time to save memory. */
const SMALL_BUDGET_BYTES = 256 * 1024 * 1024;
/** Up to this budget, garbage as large as the live memory would exceed what the manual allows on top of the budget. */
const NARROW_MARGIN_BUDGET_BYTES = 512 * 1024 * 1024;
const IDLE_CHECK_MS = 3000;
const MAX_IDLE_UTILIZATION = 0.1;
const MIN_RELEASED_BYTES = 8 * 1024 * 1024;

/** V8's flags for garbage collection. It rereads them, so they can be set while the process runs. */
export function garbageFlags(budgetBytes: number): readonly string[] {
  const isSmall = budgetBytes <= SMALL_BUDGET_BYTES;
  const isNarrow = budgetBytes <= NARROW_MARGIN_BUDGET_BYTES;
  return [
    // By default, V8 runs a full collection after every 64 MB of new buffers. A node receives more than that per second,
    // and would spend a third of its CPU time collecting. With this flag, V8 counts buffers as part of the heap.
    "--external-memory-accounted-in-global-limit",
    // The margin above live memory at which V8 collects. By default it is up to 300%, and malloc keeps that space.
    `--heap-growing-percent=${isNarrow ? 50 : 100}`,
    // Each thread collects its young buffers when they reach four times this size, whatever its semi-space. The default
    // is 32, so every thread that handles long texts would hold 128 MB of garbage.
    ...(isNarrow ? ["--scavenger-max-new-space-capacity-mb=8"] : []),
    // If a collection finds most objects of one source line alive, V8 allocates all later ones in the old generation.
    // That happens during any query of many series. The garbage of later queries would then wait for a full collection.
    "--no-allocation-site-pretenuring",
    // This affects only threads that start later. They would otherwise inherit the event loop's larger semi-space.
    ...(isSmall ? ["--max-semi-space-size=4"] : []),
  ];
}

export function limitGarbage(budgetBytes: number): void {
  for (const flag of garbageFlags(budgetBytes)) setFlagsFromString(flag);
}

/** A burst of work leaves tens of megabytes of garbage and of young generation, which V8 keeps until the next one. */
export function releaseUnusedMemory(budgetBytes: number): void {
  if (budgetBytes > SMALL_BUDGET_BYTES) return;
  setFlagsFromString("--expose-gc");
  // Only this kind of collection shrinks the heap.
  runInNewContext('gc({ type: "major", flavor: "last-resort" })');
}

/** For a program that works in bursts. Each collection blocks the event loop, so this does not suit a node. */
export function releaseMemoryWhenIdle(budgetBytes: number): void {
  if (budgetBytes > SMALL_BUDGET_BYTES) return;
  let releasedToBytes = process.memoryUsage.rss();
  let previous = performance.eventLoopUtilization();
  setInterval(() => {
    const isIdle = performance.eventLoopUtilization(previous).utilization < MAX_IDLE_UTILIZATION;
    previous = performance.eventLoopUtilization();
    const bytes = process.memoryUsage.rss();
    // V8 returns some pages only after the collection.
    releasedToBytes = Math.min(releasedToBytes, bytes);
    if (!isIdle || bytes < releasedToBytes + MIN_RELEASED_BYTES) return;
    releaseUnusedMemory(budgetBytes);
    releasedToBytes = process.memoryUsage.rss();
  }, IDLE_CHECK_MS).unref();
}
