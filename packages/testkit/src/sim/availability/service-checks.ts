import type { RunningCluster } from "@ringtide/cluster";
import { groupName } from "@ringtide/common";
import { Violation } from "../checks/violation.ts";
import type { Caller } from "./callers.ts";
import type { Elections } from "./elections.ts";

const SPLIT_VOTE_MS = 2500;
/** A leader on another node adds a round trip. The margin is smaller than the pause before any retry. */
const LATENCY_MARGIN_MS = 20;

export interface Period {
  readonly startMs: number;
  readonly endMs: number;
}

/** Throws if a call of the period took longer than `stallMs`. Returns the longest time that one took. */
export function checkStalls(callers: readonly Caller[], period: Period, stallMs: number, elections: Elections): number {
  let longestMs = 0;
  for (const { name, calls, lastError } of callers)
    for (const { startMs, endMs = period.endMs } of calls) {
      const tookMs = endMs - Math.max(startMs, period.startMs);
      longestMs = Math.max(longestMs, tookMs);
      if (tookMs <= stallMs || tookMs <= stallMs + SPLIT_VOTE_MS * elections.splitVotes(startMs, endMs)) continue;
      throw new Violation(
        "callers are served during a fault",
        `${name} had no success for ${Math.round(tookMs)} ms from ${Math.round(startMs)}; last error: ${lastError?.message ?? "none"}`,
      );
    }
  return longestMs;
}

function medianLatencyMs({ calls }: Caller, period: Period): number {
  const latencies = calls
    .filter(({ startMs }) => startMs >= period.startMs && startMs < period.endMs)
    .map(({ startMs, endMs = period.endMs }) => endMs - startMs)
    .sort((a, b) => a - b);
  return latencies[(latencies.length - 1) >> 1] ?? Number.NaN;
}

/** Throws unless each caller is as fast in `period` as it was in `usual`. */
export function checkLatency(callers: readonly Caller[], usual: Period, period: Period): void {
  for (const caller of callers) {
    const usualMs = medianLatencyMs(caller, usual);
    const latencyMs = medianLatencyMs(caller, period);
    if (latencyMs <= usualMs + LATENCY_MARGIN_MS) continue;
    throw new Violation(
      "latency returns to its usual level",
      `${caller.name} takes ${latencyMs.toFixed(1)} ms from ${Math.round(period.startMs)} on, and usually ${usualMs.toFixed(1)} ms`,
    );
  }
}

/** Throws unless each node knows the leaders that have served it. Without that, single rows miss the fast path. */
export function checkLeadersKnown(nodes: readonly RunningCluster[]): void {
  for (const { self, coordinator, metaState } of nodes)
    for (const { group } of metaState.table.groups)
      if (coordinator.leaderOf(group) === 0)
        throw new Violation("coordinators know the leaders", `node ${self} knows none of ${groupName(group)}`);
}

/** Throws if any node but those that are `excused` has lost a leadership since `startMs`. */
export function checkLeadersStay(elections: Elections, startMs: number, excused: readonly string[]): void {
  for (const { group, previous = "no node", winner, startMs: atMs } of elections.since(startMs)) {
    if (winner === undefined || excused.includes(previous)) continue;
    throw new Violation(
      "leaders change only for a reason",
      `${group} went from ${previous} to ${winner} at ${Math.round(atMs)}`,
    );
  }
}
