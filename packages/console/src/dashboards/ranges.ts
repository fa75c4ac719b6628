/* The time ranges of dashboards. */

import type { CalendarRange, DashboardRange } from "@ringtide/proto";
import { CALENDAR_RANGES, CALENDAR_TITLES } from "../plot/calendar.ts";
import { type Clock, type Range, ticksOf, timeText } from "../plot/time.ts";
import { counted } from "../ui/format.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

export const DEFAULT_RANGE: DashboardRange = { lastMs: HOUR_MS };
const RECENT_MS = [5 * MINUTE_MS, 15 * MINUTE_MS, HOUR_MS, 8 * HOUR_MS, DAY_MS, 7 * DAY_MS, 30 * DAY_MS];
const USUAL_RANGES: readonly DashboardRange[] = [
  ...RECENT_MS.map((lastMs) => ({ lastMs })),
  ...CALENDAR_RANGES.map((calendar) => ({ calendar })),
];

/** The choices of a menu. The saved range itself is one of them. */
export function rangeChoices(saved: DashboardRange): readonly DashboardRange[] {
  const choices = USUAL_RANGES.map((range) => (JSON.stringify(range) === JSON.stringify(saved) ? saved : range));
  return choices.includes(saved) ? choices : [saved, ...choices];
}

/** The parameters of the URL with which a viewer replaces the saved range. */
export function rangeParameters(range: DashboardRange): Record<string, string> {
  if ("lastMs" in range) return { last: String(range.lastMs) };
  return "calendar" in range ? { range: range.calendar } : {};
}

/** Returns one of `rangeChoices`. */
export function viewedRange(parameters: URLSearchParams, saved: DashboardRange): DashboardRange {
  const isNamed = (range: DashboardRange): boolean =>
    Object.entries(rangeParameters(range)).some(([name, value]) => parameters.get(name) === value);
  return rangeChoices(saved).find(isNamed) ?? saved;
}

export function isPast(range: DashboardRange, nowMs: number): boolean {
  if ("calendar" in range) return range.calendar === "yesterday";
  return "toMs" in range && range.toMs < nowMs;
}

export function millisecondsOf(ticks: bigint, clock: Clock): number {
  return Number(ticks / ticksOf(1, clock));
}

/** `2026-03-29 14:03:09`. Unlike `clockText`, it does not depend on the browser's date. */
export function dateText(ms: number, clock: Clock): string {
  return timeText(ticksOf(Math.floor(ms / 1000) * 1000, clock), clock);
}

/** `90 seconds`, `24 hours`: exact, in the largest unit that fits. */
export function periodText(ms: number): string {
  if (ms > DAY_MS && ms % DAY_MS === 0) return counted(ms / DAY_MS, "day");
  if (ms % HOUR_MS === 0) return counted(ms / HOUR_MS, "hour");
  if (ms % MINUTE_MS === 0) return counted(ms / MINUTE_MS, "minute");
  return ms % 1000 === 0 ? counted(ms / 1000, "second") : `${ms} ms`;
}

export function rangeText(range: DashboardRange, clock: Clock): string {
  if ("lastMs" in range) return `Last ${periodText(range.lastMs).replace(/^1 /, "")}`;
  if ("calendar" in range) return CALENDAR_TITLES[range.calendar];
  return `${dateText(range.fromMs, clock)} to ${dateText(range.toMs, clock)}`;
}

/** Suggests a range for a new dashboard. It is fixed only for old data, because it would freeze current values. */
export function rangeAround(viewed: Range | CalendarRange, clock: Clock): DashboardRange {
  if (typeof viewed === "string") return { calendar: viewed };
  const { from, to } = viewed;
  const fromMs = millisecondsOf(from, clock);
  const toMs = millisecondsOf(to, clock) + 1;
  const longestMs = Math.max(...RECENT_MS);
  if (toMs < Date.now() - longestMs) return { fromMs, toMs };
  // The margin allows for a plot that was drawn a while ago.
  return { lastMs: RECENT_MS.find((ms) => 1.5 * ms >= Date.now() - fromMs) ?? longestMs };
}
