import { execFileSync } from "node:child_process";
import type { Case } from "../query-cases.ts";
import { cpuSecondsOfAll } from "../usage.ts";

/** One of two databases that alternately run the same workload. Each already holds the query data. */
export interface Side {
  /** The server processes. */
  readonly pids: readonly number[];
  /** Prepares the next pass, with later timestamps. The returned function writes it and returns the point count. */
  nextPass(): () => Promise<number>;
  /** Waits until all acknowledged points are visible to queries. */
  untilReadable(): Promise<void>;
  /** Waits until everything is in data files. */
  untilInFiles(): Promise<void>;
  /** Fails when a point of the last pass is missing. */
  checkPoints(): Promise<void>;
  /** Runs a query once and checks the result. Returns the time in ms until the last row was decoded. */
  timeQuery(query: Case, repetition: number): Promise<number>;
}

export interface Ingest {
  readonly acknowledgedMillionsPerSecond: number;
  /** Includes the time until the last point is visible to queries. */
  readonly readableMillionsPerSecond: number;
  /** Server CPU time, including the flushes and compactions that follow. */
  readonly cpuSecondsPerMillion: number;
}

export async function measureIngest(side: Side): Promise<Ingest> {
  const write = side.nextPass();
  execFileSync("sync"); // otherwise the OS would still be writing back the other side's dirty pages
  const cpuBefore = cpuSecondsOfAll(side.pids);
  const startedMs = performance.now();
  const points = await write();
  const acknowledgedMs = performance.now() - startedMs;
  await side.untilReadable();
  const readableMs = performance.now() - startedMs;
  await settle(side);
  const cpuSecondsUsed = cpuSecondsOfAll(side.pids) - cpuBefore;
  await side.checkPoints();
  return {
    acknowledgedMillionsPerSecond: points / acknowledgedMs / 1000,
    readableMillionsPerSecond: points / readableMs / 1000,
    cpuSecondsPerMillion: (cpuSecondsUsed * 1e6) / points,
  };
}

const QUIET_CORES = 0.2;
const POLL_MS = 500;
const SETTLE_MS = 20_000;

/** Waits until the data is in files and the servers have finished background work such as compaction. */
export async function settle(side: Pick<Side, "pids" | "untilInFiles">): Promise<void> {
  await side.untilInFiles();
  const untilMs = performance.now() + SETTLE_MS;
  for (let cores = 1; cores > QUIET_CORES && performance.now() < untilMs; ) {
    const before = cpuSecondsOfAll(side.pids);
    await new Promise((wake) => setTimeout(wake, POLL_MS));
    cores = ((cpuSecondsOfAll(side.pids) - before) * 1000) / POLL_MS;
  }
}
