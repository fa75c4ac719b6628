import { readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { logLines } from "./node-log.ts";

const POLL_MS = 3000;
const TIMEOUT_MS = 600_000;

/** The files with this suffix anywhere below a cluster's directory. */
export function filesIn(directory: string, suffix: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
  return names.filter((name) => name.endsWith(suffix)).map((name) => join(directory, name));
}

/** The log lines of all nodes of a cluster about compactions that were scheduled, or that have finished. */
export function compactionsIn(directory: string, event: "scheduled" | "finished"): ReturnType<typeof logLines> {
  return filesIn(directory, "node.log").flatMap((path) => logLines(path, `compaction ${event}`));
}

/** Waits until compactions have run for this reason, and no more are being scheduled. */
export async function untilCompacted(directory: string, reason: string): Promise<void> {
  const untilMs = performance.now() + TIMEOUT_MS;
  for (let done = 0; performance.now() < untilMs; await setTimeout(POLL_MS)) {
    const scheduled = compactionsIn(directory, "scheduled").filter((line) => line["reason"] === reason);
    if (done > 0 && scheduled.length === done) return;
    const finished = new Set(compactionsIn(directory, "finished").map(({ index }) => index));
    done = scheduled.filter(({ index }) => finished.has(index)).length;
  }
  throw new Error(`the compactions for ${reason} did not finish within ${TIMEOUT_MS} ms`);
}
