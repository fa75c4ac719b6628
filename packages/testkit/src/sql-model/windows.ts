import type { Duration, GroupByTime, TimeExpression } from "@ringtide/sql";

/** The times from `start` to `stop`, excluding `stop`. */
export interface Window {
  readonly start: bigint;
  readonly stop: bigint;
  readonly label: bigint;
  /** Set if the range of the query begins inside the window, so that `start` is not the window's own. */
  readonly isCut?: boolean;
}

const HOUR = 3_600_000;
const DAY = 24 * HOUR;

function ticks(time: TimeExpression): bigint {
  return time.kind === "ticks" ? time.value : 1000n + time.offset;
}

/** Returns the windows in the range of a query, and those before and after it as far as there are points. */
export function windowsOf(
  { bounds, start, end, step, ...groupBy }: GroupByTime,
  zone: string,
  [oldest, newest]: readonly [bigint, bigint],
): { readonly before: Window[]; readonly inside: Window[]; readonly after: Window[] } {
  const shift = bounds === "(]" ? 1n : 0n;
  // If the step is in hours, the days of a window have exactly 24 hours.
  const { months, ticks: length } = groupBy.interval;
  const interval =
    months === 0 && step.months === 0 && step.days === undefined ? { months, ticks: length } : groupBy.interval;
  const from = ticks(start);
  const to = ticks(end) + shift;
  const begin = (i: number): bigint => add(from, step, i, zone) + shift;
  const isTiled =
    JSON.stringify([interval.months, Number(interval.ticks), interval.days]) ===
    JSON.stringify([step.months, Number(step.ticks), step.days]);
  const stop = (i: number): bigint => (isTiled ? begin(i + 1) : add(begin(i) - shift, interval, 1, zone) + shift);
  const window = (i: number): Window => ({
    start: begin(i),
    stop: stop(i),
    label: shift === 0n ? begin(i) : stop(i) - 1n,
  });
  const whole: Window[] = [];
  for (let i = 0; begin(i) < to; i++) {
    const [own, earlier] = [window(i), whole.at(-1)];
    const endsTooSoon = earlier !== undefined && own.stop < earlier.stop;
    whole.push(endsTooSoon ? { ...own, stop: earlier.stop, label: shift === 0n ? own.label : earlier.label } : own);
  }
  const next = whole.length;
  const isFixed = interval.months === 0 && step.months === 0;
  const isOverlapping = isFixed
    ? step.ticks < interval.ticks
    : whole.some(({ start }, i) => i > 0 && start < stop(i - 1));
  const inside = whole.map(({ start, stop, label }) => {
    const cut = stop < to ? stop : to;
    return { start, stop: cut, label: shift === 0n || isOverlapping ? label : cut - 1n };
  });
  const before: Window[] = [];
  for (let i = -1; stop(i) > oldest; i--) {
    const { start, stop, label } = window(i);
    before.push({ start, stop: stop < to ? stop : to, label });
  }
  const after: Window[] = [];
  const cutOff = stop(next - 1);
  if (cutOff > to) after.push({ start: to, stop: cutOff, label: shift === 0n ? to : cutOff - 1n });
  for (let i = next; begin(i) <= newest; i++) after.push(window(i));
  return { before, inside, after };
}

/**
 * Adds a duration `times` times. Months and days move the local time of the zone, the rest is added after them. Where
 * days are used, all times are in whole hours.
 */
function add(time: bigint, { months, ticks, days = 0 }: Duration, times: number, zone: string): bigint {
  // A time in the hour that a clock change repeats must not move to the first of the two.
  if (times === 0) return time;
  const rest = (ticks - BigInt(days) * BigInt(DAY)) * BigInt(times);
  if (months === 0 && (days === 0 || zone === "UTC")) return time + ticks * BigInt(times);
  const wall = new Date(wallOf(Number(time), zone));
  const day = wall.getUTCDate();
  wall.setUTCDate(1);
  wall.setUTCMonth(wall.getUTCMonth() + months * times);
  const lastDay = new Date(Date.UTC(wall.getUTCFullYear(), wall.getUTCMonth() + 1, 0)).getUTCDate();
  wall.setUTCDate(Math.min(day, lastDay));
  const wanted = wall.getTime() + days * times * DAY;
  // Search for the first hour at which the local time is reached. That is later when a clock change skips it.
  let at = wanted - 14 * HOUR;
  while (wallOf(at, zone) < wanted) at += HOUR;
  // The offset of some zones is not a whole number of hours.
  while (wallOf(at - HOUR / 4, zone) >= wanted) at -= HOUR / 4;
  return BigInt(at) + rest;
}

const formats = new Map<string, Intl.DateTimeFormat>();
const walls = new Map<string, number>();

/** The local time of the zone, counted as if it were UTC. */
export function wallOf(time: number, zone: string): number {
  const key = `${zone} ${time}`;
  const known = walls.get(key);
  if (known !== undefined) return known;
  const format =
    formats.get(zone) ?? new Intl.DateTimeFormat("sv", { timeZone: zone, dateStyle: "short", timeStyle: "medium" });
  formats.set(zone, format);
  const wall = Date.parse(`${format.format(time).replace(" ", "T")}Z`) + (((time % 1000) + 1000) % 1000);
  walls.set(key, wall);
  return wall;
}
