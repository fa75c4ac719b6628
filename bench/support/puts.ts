import { closedLoop, type LoopOptions, type LoopResult } from "./closed-loop.ts";
import { round } from "./figures.ts";
import { cpuSecondsOfAll } from "./usage.ts";

/** A system that durably stores small values, one per put, and can count them afterward. */
export interface PutTarget {
  readonly pids: readonly number[];
  put(number: number): Promise<void>;
  /** Number of puts that took effect since the last call. */
  putsSince(): Promise<number>;
}

/** Adds the total CPU time of the servers per put. */
export type PutSample = LoopResult & { readonly serverCpuMicros: number };

export async function measurePuts(
  target: Omit<PutTarget, "putsSince">,
  options: Omit<LoopOptions, "put">,
): Promise<PutSample> {
  const cpuBefore = cpuSecondsOfAll(target.pids);
  const result = await closedLoop({ ...options, put: (number) => target.put(number) });
  return {
    ...result,
    serverCpuMicros: round(((cpuSecondsOfAll(target.pids) - cpuBefore) * 1e6) / result.acknowledged),
  };
}

/** Checks that the number of puts that took effect equals the number acknowledged. */
export async function checkPuts(name: string, target: PutTarget, { acknowledged }: LoopResult): Promise<void> {
  const effective = await target.putsSince();
  if (effective !== acknowledged) throw new Error(`${name}: ${acknowledged} acknowledged, ${effective} took effect`);
}

export const VALUE_BYTES = 256;
const VALUE = Buffer.alloc(VALUE_BYTES, 7);

/** Returns a distinct value. Each is a new buffer, because it is sent asynchronously. */
export function makeValue(number: number): Buffer {
  const value = Buffer.from(VALUE);
  value.writeUInt32BE(number);
  return value;
}
