import { cpuSecondsOfAll } from "./usage.ts";

/**
 * Repeats `call` until the processes have used `leastCpuMs`, and returns their CPU time per call in ms. The kernel
 * reports CPU time in steps of 10 ms, so one call of a small query cannot be measured.
 */
export async function cpuMsPerCall(
  pids: readonly number[],
  leastCpuMs: number,
  call: () => Promise<unknown>,
): Promise<number> {
  const before = cpuSecondsOfAll(pids);
  for (let calls = 1; ; calls++) {
    await call();
    const usedMs = 1000 * (cpuSecondsOfAll(pids) - before);
    if (usedMs >= leastCpuMs) return usedMs / calls;
  }
}
