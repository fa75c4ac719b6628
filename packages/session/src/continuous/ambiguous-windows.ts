/*
 * A continuous query counts its windows in elapsed time, and a SELECT on the local clock. Where that differs, a backfill
 * with the same text would write its rows between those of the runs. Stored queries keep their windows.
 */

import { RingtideError, ticksOf } from "@ringtide/common";
import { type CalendarOptions, clockOf, NOWHERE } from "@ringtide/sql";
import type { SqlDefinition } from "./definition.ts";
import { ClockGrid } from "./row-grid.ts";

const STEP_OR_OFFSET =
  "the second duration of GROUP BY time() is ambiguous in a continuous query: for an offset, as in a SELECT, add WITH LOCAL TIME before BEGIN. For a step between windows, omit the word time, as in GROUP BY (1h, 15m)";
const OTHER_WINDOWS =
  "the windows of this continuous query would differ from those of the same SELECT, because of the time zone or of its range: for those of the SELECT, add WITH LOCAL TIME before BEGIN. To count elapsed time, as earlier releases did, add BOUNDARY 2018-01-01 to RESAMPLE";

const HALF_YEAR_MS = 182 * 86_400_000;

/** Throws if a new query has other windows than its SELECT, and does not say so with BOUNDARY or a step. */
export function refuseAmbiguousWindows(
  { statement, dialect, schedule, grid }: SqlDefinition,
  sql: string,
  options: CalendarOptions,
): void {
  const { groupBy } = statement.body.select;
  if (groupBy === undefined || statement.clock !== undefined || !dialect.syntax.hasLocalTime) return;
  const { interval, step } = groupBy;
  if (/\bby\s+time\s*\([^(),]*,/i.test(sql)) throw new RingtideError("SQL_SEMANTIC", STEP_OR_OFFSET);
  if (statement.hasBoundary || step.ticks !== interval.ticks || step.months !== interval.months) return;
  const ofSelect = new ClockGrid(clockOf(interval, undefined, NOWHERE, options), options);
  const inBothSeasons = [schedule.first, schedule.first + ticksOf(HALF_YEAR_MS, options.precision)];
  if (inBothSeasons.some((time) => grid.floor(time) !== ofSelect.floor(time)))
    throw new RingtideError("SQL_SEMANTIC", OTHER_WINDOWS);
}
