import { percentile, round } from "./figures.ts";

export interface LoopOptions {
  readonly outstanding: number;
  readonly warmUpMs: number;
  readonly measureMs: number;
  /** Resolves when the operation with this number is acknowledged. */
  readonly put: (number: number) => Promise<void>;
}

export interface LoopResult {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** CPU time of this process per operation. If it is high, the client is the bottleneck. */
  readonly clientCpuMicros: number;
  /** Number of all acknowledged operations, including those of the warm-up. */
  readonly acknowledged: number;
}

/** Calls `put` repeatedly with `outstanding` calls in flight, and measures throughput and latency. */
export async function closedLoop({ outstanding, warmUpMs, measureMs, put }: LoopOptions): Promise<LoopResult> {
  const latenciesMs: number[] = [];
  const startedMs = performance.now();
  const fromMs = startedMs + warmUpMs;
  const untilMs = fromMs + measureMs;
  let sent = 0;
  let cpuBefore: NodeJS.CpuUsage | undefined;
  const worker = async () => {
    for (let beganMs = performance.now(); beganMs < untilMs; ) {
      await put(sent++);
      const nowMs = performance.now();
      // An operation counts if it is acknowledged during the measurement, even if it began earlier.
      if (nowMs >= fromMs) {
        cpuBefore ??= process.cpuUsage();
        if (nowMs < untilMs) latenciesMs.push(nowMs - beganMs);
      }
      beganMs = nowMs;
    }
  };
  await Promise.all(Array.from({ length: outstanding }, worker));
  const cpu = process.cpuUsage(cpuBefore);
  return {
    perSecond: Math.round(latenciesMs.length / (measureMs / 1000)),
    p50Ms: percentile(latenciesMs, 0.5),
    p99Ms: percentile(latenciesMs, 0.99),
    maxMs: round(latenciesMs.reduce((max, each) => Math.max(max, each), 0)),
    clientCpuMicros: round((cpu.user + cpu.system) / Math.max(1, latenciesMs.length)),
    acknowledged: sent,
  };
}
