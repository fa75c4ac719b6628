import { type Precision, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { type Duration, roughTicks } from "@ringtide/sql";
import type { SessionServiceOptions } from "../options.ts";
import type { Definition } from "./definition.ts";
import { shortestTtl } from "./source-ttl.ts";

/** Enough for a run to get its turn, also after a retry or on another node. */
const LONGEST_RESERVE_MS = 600_000;

/**
 * When the run at a border stops waiting for the queries that write its sources, so that it still finds the rows that
 * are there. Undefined: its sources do not expire.
 */
export function endOfWait(
  { schedule, grid, reads, dependences }: Definition,
  border: bigint,
  { cluster, precision }: SessionServiceOptions,
): bigint | undefined {
  const ttl = cluster.metaState.ttls.length === 0 ? undefined : shortestTtl(reads, cluster);
  if (ttl === undefined) return undefined;
  // Rows that the run only computes again may expire: their results are written.
  const first = later(grid.rowsOf(schedule.rangeOf(border)).start, grid.rowsOf(schedule.rangeOf(border - 1n)).end);
  const needed = dependences.length > 0 ? grid.floor(first - 1n) : first;
  return border + usablePart(needed + ticksOf(ttl.ttlMs, precision) - border, precision);
}

/** How long a run waits at most, if its first row expires `left` ticks after the run is due. */
export function usablePart(left: bigint, precision: Precision): bigint {
  return left - earlier(left / 4n, ticksOf(LONGEST_RESERVE_MS, precision));
}

/** How old the first row of a window can be when the run is due in whose range the window ends. */
export function ageWhenDue({ statement }: Definition, precision: Precision): bigint {
  const ticks = (span: Duration | undefined) => (span === undefined ? 0n : roughTicks(span, precision));
  const { groupBy } = statement.body.select;
  const [every, step] = [ticks(statement.every), ticks(groupBy?.step)];
  const untilRun = step > 0n && every % step === 0n ? every - step : every;
  return ticks(statement.endBefore) + ticks(groupBy?.interval) + untilRun;
}
