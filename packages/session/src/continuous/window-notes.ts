import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { type CreateContinuousQueryStatement, offsetsOf } from "@ringtide/sql";

const STEP_NOTE =
  "in a continuous query, the second duration of GROUP BY time() is the step between windows, not an offset: to shift the windows, use RESAMPLE BOUNDARY";
const CLOCK_NOTE =
  "these windows are elapsed time, while GROUP BY time() in other queries follows the clock of this time zone, so a backfill may have other windows: create both in UTC";

/** The default origin of the windows. */
const ORIGIN_MS = Date.UTC(2018, 0, 1);
const HALF_YEAR_MS = 182 * 86_400_000;

interface Creation {
  readonly sql: string;
  readonly zone: string;
  readonly precision: Precision;
  readonly nowMs: number;
}

/** Says where `GROUP BY time()` means something else than in other queries. Stored queries keep their meaning. */
export function notesOnWindows(
  { body, clock }: CreateContinuousQueryStatement,
  { sql, zone, precision, nowMs }: Creation,
): string[] {
  const { groupBy } = body.select;
  if (groupBy === undefined || clock !== undefined || !/\bby\s+time\s*\(/i.test(sql)) return [];
  const { interval, step } = groupBy;
  if (step.ticks !== interval.ticks) return [STEP_NOTE];
  if (interval.months !== 0 || interval.days !== undefined) return [];
  const offsetAt = offsetsOf(zone);
  const shifts = (ms: number) =>
    (BigInt(1000 * (offsetAt(ms) - offsetAt(ORIGIN_MS))) * TICKS_PER_MS[precision]) % interval.ticks !== 0n;
  return shifts(nowMs) || shifts(nowMs + HALF_YEAR_MS) ? [CLOCK_NOTE] : [];
}
