import { type Precision, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { type Duration, roughTicks } from "@ringtide/sql";
import type { SessionServiceOptions } from "../options.ts";
import type { Definition } from "./definition.ts";
import { shortestTtl } from "./source-ttl.ts";

/** Enough time for a run to be admitted, even after a retry or a reassignment. */
const LONGEST_RESERVE_MS = 600_000;

/**
 * Returns when the run at `border` must stop waiting for upstream queries so that it still finds its source rows, or
 * undefined if they do not expire.
 */
export function endOfWait(
  { schedule, grid, reads, dependences }: Definition,
  border: bigint,
  { cluster, precision }: SessionServiceOptions,
): bigint | undefined {
  const ttl = cluster.metaState.ttls.length === 0 ? undefined : shortestTtl(reads, cluster);
  if (ttl === undefined) return undefined;
  // Rows that the run only recomputes may expire, since their results are already written.
  const first = later(grid.rowsOf(schedule.rangeOf(border)).start, grid.rowsOf(schedule.rangeOf(border - 1n)).end);
  const needed = dependences.length > 0 ? grid.floor(first - 1n) : first;
  return border + usablePart(needed + ticksOf(ttl.ttlMs, precision) - border, precision);
}

/** Returns the longest wait for a run whose first row expires `left` ticks after the run is due. */
export function usablePart(left: bigint, precision: Precision): bigint {
  return left - earlier(left / 4n, ticksOf(LONGEST_RESERVE_MS, precision));
}

/** Returns the maximum age of a window's first row at the time when the run that writes the window is due. */
export function ageWhenDue({ timing, groupBy }: Definition, precision: Precision): bigint {
  const ticks = (span: Duration | undefined) => (span === undefined ? 0n : roughTicks(span, precision));
  const [every, step] = [ticks(timing.every), ticks(groupBy?.step)];
  const untilRun = step > 0n && every % step === 0n ? every - step : every;
  return ticks(timing.endBefore) + ticks(groupBy?.interval) + untilRun;
}
