/* Resolves the time range of a dashboard. */

import { msOfTicks, ticksOf } from "@ringtide/common";
import type { CalendarRange, DashboardRange } from "@ringtide/proto";
import type { TimeRange } from "@ringtide/query";
import { type CalendarOptions, LocalClock, type TimeUnit } from "@ringtide/sql";

const CALENDAR_UNITS: Readonly<Record<CalendarRange, TimeUnit>> = {
  today: "day",
  yesterday: "day",
  thisMonth: "month",
  thisYear: "year",
};

/** The current day, month or year ends now, because FILL and `count` would give values to windows in the future. */
export function resolveRange(range: DashboardRange, now: bigint, { precision, zone }: CalendarOptions): TimeRange {
  const ticks = (ms: number): bigint => ticksOf(ms, precision);
  if ("lastMs" in range) return { from: now - ticks(range.lastMs), to: now };
  if ("fromMs" in range) return { from: ticks(range.fromMs), to: ticks(range.toMs) - 1n };
  const clock = LocalClock.of(zone);
  const startMs = clock.truncate(msOfTicks(now, precision), CALENDAR_UNITS[range.calendar]);
  if (range.calendar !== "yesterday") return { from: ticks(startMs), to: now };
  return { from: ticks(clock.truncate(startMs - 1, "day")), to: ticks(startMs) - 1n };
}
