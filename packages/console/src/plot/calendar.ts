/* Days, months and years in the user's time zone. They begin at the same instants as those of SQL. */

import type { CalendarRange } from "@ringtide/proto";
import { type Clock, floorTo, instantMs, localMs, msOf, type Range, ticksOf } from "./time.ts";

export type CalendarUnit = "day" | "week" | "month" | "year";

export const CALENDAR_TITLES: Readonly<Record<CalendarRange, string>> = {
  today: "Today",
  yesterday: "Yesterday",
  thisMonth: "This month",
  thisYear: "This year",
};
export const CALENDAR_RANGES = Object.keys(CALENDAR_TITLES) as readonly CalendarRange[];

export function isCalendarRange(value: unknown): value is CalendarRange {
  return CALENDAR_RANGES.some((name) => name === value);
}

/** The unit of the calendar that contains the time. Weeks start on Monday. */
export function calendarWindow(time: bigint, unit: CalendarUnit, clock: Clock): Range {
  const local = localMs(msOf(time, clock), clock.zone);
  const start = (unitsLater: number): bigint => {
    const date = new Date(local);
    date.setUTCHours(0, 0, 0, 0);
    if (unit === "day") date.setUTCDate(date.getUTCDate() + unitsLater);
    else if (unit === "week") date.setUTCDate(date.getUTCDate() - ((date.getUTCDay() + 6) % 7) + 7 * unitsLater);
    else if (unit === "month") date.setUTCMonth(date.getUTCMonth() + unitsLater, 1);
    else date.setUTCFullYear(date.getUTCFullYear() + unitsLater, 0, 1);
    return ticksOf(instantMs(date.getTime(), clock.zone), clock);
  };
  return { from: start(0), to: start(1) };
}

/** The window of at most an hour that contains the time. Some zones differ from UTC by a fraction of an hour. */
export function clockWindow(time: bigint, lengthMs: number, clock: Clock): Range {
  const ms = msOf(time, clock);
  const offset = ticksOf(localMs(ms, clock.zone) - ms, clock);
  const length = ticksOf(lengthMs, clock);
  const from = floorTo(time + offset, length) - offset;
  return { from, to: from + length };
}

/** `end` is the first time that is still in the future. */
export function calendarRange(name: CalendarRange, end: bigint, clock: Clock): Range {
  const unit = ({ today: "day", yesterday: "day", thisMonth: "month", thisYear: "year" } as const)[name];
  const { from } = calendarWindow(end - 1n, unit, clock);
  return name === "yesterday" ? calendarWindow(from - 1n, unit, clock) : { from, to: end };
}
