/* Times as ticks of the cluster's precision. They are bigints, because a double cannot hold nanoseconds since 1970. */

import type { ConsoleLogin } from "@ringtide/proto";

export interface Clock extends Pick<ConsoleLogin, "precision"> {
  /** The IANA name of the time zone. */
  readonly zone: string;
}

/** Includes `from` and excludes `to`. */
export interface Range {
  readonly from: bigint;
  readonly to: bigint;
}

/** A label of an axis, at a fraction of its length. */
export type Mark = readonly [at: number, label: string];

const TICKS_PER_MS = { ms: 1n, us: 1000n, ns: 1_000_000n };
const [SECOND, MINUTE, HOUR, DAY] = [1000, 60_000, 3_600_000, 86_400_000];
const [FIRST_MS, LAST_MS] = [Date.parse("0001-01-02"), Date.parse("9999-12-30")];
const MONTH = 30.44 * DAY;
const MONTH_NAMES = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
/** The pixels that the label of a month or year needs. */
const MONTH_WIDTH = 32;
const TIME = /^(-?\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d)?(?:\.(\d{1,9}))?)? ?(Z|[+-]\d\d:\d\d(?::\d\d)?)?$/;

export function ticksOf(ms: number, { precision }: Clock): bigint {
  return BigInt(Math.round(ms)) * TICKS_PER_MS[precision];
}

export function floorTo(time: bigint, step: bigint): bigint {
  return time - (((time % step) + step) % step);
}

export const LAST_TIME = 2n ** 63n - 1n;

/** Limits a range to the times that SQL accepts. */
export function validRange({ from, to }: Range): Range {
  const clamp = (time: bigint, least: bigint, most: bigint): bigint => {
    if (time < least) return least;
    return time < most + 1n ? time : most;
  };
  const start = clamp(from, -LAST_TIME, LAST_TIME - 1n);
  return { from: start, to: clamp(to, start + 1n, LAST_TIME) };
}

export function msOf(time: bigint, { precision }: Clock): number {
  return Number(floorTo(time, TICKS_PER_MS[precision]) / TICKS_PER_MS[precision]);
}

export function hasDate(ms: number): boolean {
  return ms > FIRST_MS && ms < LAST_MS;
}

/** One for each zone of the settings. */
const offsetFormats = new Map<string, Intl.DateTimeFormat>();

/** `+02:00`. */
function offsetText(ms: number, timeZone: string): string {
  const format = offsetFormats.get(timeZone) ?? new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" });
  offsetFormats.set(timeZone, format);
  return format.format(ms).split("GMT")[1] || "+00:00";
}

function offsetMs(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = text.slice(1).split(":").map(Number);
  return (text.startsWith("-") ? -1 : 1) * (hours * HOUR + minutes * MINUTE + seconds * SECOND);
}

/** The time at which a clock in UTC shows what the zone's clock shows at `ms`. */
export function localMs(ms: number, zone: string): number {
  return ms + offsetMs(offsetText(ms, zone));
}

/** As in SQL, an ambiguous local time means the earlier instant, and a skipped one moves forward. */
export function instantMs(local: number, zone: string): number {
  const [before = 0, after = 0] = [-DAY, DAY].map((shift) => local - offsetMs(offsetText(local + shift, zone)));
  return localMs(before, zone) !== local && localMs(after, zone) === local ? after : before;
}

/** `2026-03-29 14:03:09.250`, with the offset when clocks change. A time outside the years 1 to 9999 stays a number. */
export function timeText(time: bigint, clock: Clock): string {
  const ms = msOf(time, clock);
  if (!hasDate(ms)) return String(time);
  const { zone, precision } = clock;
  const text = new Date(localMs(ms, zone)).toISOString().slice(0, 19).replace("T", " ");
  const second = 1000n * TICKS_PER_MS[precision];
  const fraction = `.${String(second + time - floorTo(time, second)).slice(1)}`.replace(/\.?(000)+$/, "");
  const isNearChange = offsetText(ms - HOUR, zone) !== offsetText(ms + HOUR, zone);
  return text + fraction + (isNearChange ? ` ${offsetText(ms, zone)}` : "");
}

/** Like `timeText`, but without the seconds of a whole minute. */
export function shortTimeText(time: bigint, clock: Clock): string {
  return timeText(time, clock).replace(/( \d\d:\d\d):00(?!\.)/, "$1");
}

/** Reads what `timeText` and the node write. The seconds, or the whole time of day, may be missing. */
export function parseTime(text: string, clock: Clock): bigint | undefined {
  const match = TIME.exec(text);
  if (match === null) return /^-?\d{1,19}$/.test(text) ? BigInt(text) : undefined;
  const [, date = "", time = "00:00", seconds = ":00", fraction = "", offset] = match;
  const local = Date.parse(`${date.replace(/^-/, "-00")}T${time}${seconds}Z`);
  // Date.parse accepts February 30.
  if (new Date(local).getUTCDate() !== Number(date.slice(-2))) return undefined;
  const ms = offset === undefined ? instantMs(local, clock.zone) : local - offsetMs(offset);
  return ticksOf(ms, clock) + (BigInt(fraction.padEnd(9, "0")) * TICKS_PER_MS[clock.precision]) / 1_000_000n;
}

/**
 * Reads a time that a user has typed. `2026` and `2026-03` mean the start of the year and month. A number such as
 * `20260131` is refused, because nobody means that many ticks after 1970.
 */
export function parseTypedTime(typed: string, clock: Clock): bigint | undefined {
  const text = typed.trim();
  if (/^\d{4}(-\d\d)?$/.test(text)) return parseTime(`${text}-01-01`.slice(0, 10), clock);
  return /^\d{5,11}$/.test(text) ? undefined : parseTime(text, clock);
}

/** Round durations in ticks, ascending, from one tick to more than any range. */
export function roundSteps(clock: Clock): readonly bigint[] {
  const decimal = (unit: bigint, powers: number): bigint[] =>
    Array.from({ length: powers }, (_, power) => [1n, 2n, 5n].map((each) => each * unit * 10n ** BigInt(power))).flat();
  const sixtieths = [SECOND, MINUTE].flatMap((unit) => [1, 2, 5, 10, 15, 30].map((each) => each * unit));
  return [
    ...decimal(1n, String(ticksOf(SECOND, clock)).length - 1),
    ...[...sixtieths, ...[1, 2, 3, 6, 12].map((hours) => hours * HOUR)].map((ms) => ticksOf(ms, clock)),
    ...decimal(ticksOf(DAY, clock), 13),
  ];
}

function markTimes({ from, to }: Range, step: bigint, clock: Clock): bigint[] {
  const [fromMs, stepMs] = [msOf(from, clock), msOf(step, clock)];
  const count = Number((to - from) / step) + 3;
  const isDated = hasDate(fromMs) && hasDate(msOf(to + 3n * step, clock));
  const local = isDated ? localMs(fromMs, clock.zone) : fromMs;
  if (!isDated || stepMs <= HOUR) {
    const offset = ticksOf(local - fromMs, clock);
    return Array.from({ length: count }, (_, at) => floorTo(from + offset, step) - offset + BigInt(at) * step);
  }
  // Longer steps follow the calendar, whose days differ in length.
  const locals = Array.from({ length: count }, (_, at) => (Math.floor(local / stepMs) + at) * stepMs);
  return locals.map((each) => ticksOf(instantMs(each, clock.zone), clock));
}

/** Names every month that there is room for, or else the quarters, half-years or years. */
function monthMarks({ from, to }: Range, width: number, clock: Clock, isShort: boolean): Mark[] {
  const [first = 0, last = 0] = [from, to].map((time) => {
    const date = new Date(localMs(msOf(time, clock), clock.zone));
    return 12 * date.getUTCFullYear() + date.getUTCMonth();
  });
  const least = msOf(to - from, clock) / MONTH / Math.max(2, width / MONTH_WIDTH);
  const years = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000].find((each) => 8 * each >= least) ?? 5000;
  const step = [1, 3, 6].find((each) => each >= least) ?? 12 * years;
  const marks: Mark[] = [];
  for (let month = Math.ceil(first / step) * step; month <= last; month += step) {
    const time = ticksOf(instantMs(new Date(0).setUTCFullYear(0, month), clock.zone), clock);
    if (time < from) continue;
    const year = String(Math.floor(month / 12));
    const name = MONTH_NAMES[month % 12] ?? "";
    const hasYear = !isShort && (marks.length === 0 || month % 12 === 0);
    marks.push([Number(time - from) / Number(to - from), step >= 12 ? year : hasYear ? `${name}\n${year}` : name]);
  }
  return marks;
}

/** The labels of a time axis. A second line has the date wherever it changes, unless `isShort` is set. */
export function timeMarks(range: Range, width: number, clock: Clock, isShort: boolean): Mark[] {
  const length = range.to - range.from;
  const isWide = length < ticksOf(10 * SECOND, clock) || !hasDate(msOf(range.to, clock));
  const most = BigInt(Math.max(2, Math.floor(width / (isWide ? 130 : isShort ? 55 : 80))));
  const step = roundSteps(clock).find((each) => each * most >= length) ?? length;
  const stepMs = msOf(step, clock);
  const hasDates = hasDate(msOf(range.from, clock)) && hasDate(msOf(range.to, clock));
  if (hasDates && stepMs >= 20 * DAY && length >= ticksOf(2 * MONTH, clock))
    return monthMarks(range, width, clock, isShort);
  const times = markTimes(range, step, clock).filter((time) => time >= range.from && time <= range.to);
  let previous = "";
  return times.map((time) => {
    const at = Number(time - range.from) / Number(length);
    const [date = "", clockTime] = timeText(time, clock).split(" ");
    if (clockTime === undefined || stepMs >= DAY) return [at, date];
    const minute = clockTime.slice(0, 5);
    const [label, context] =
      stepMs < SECOND ? [clockTime.slice(5), `${date} ${minute}`] : [stepMs < MINUTE ? clockTime : minute, date];
    const isNew = context !== previous && !isShort;
    previous = context;
    return [at, isNew ? `${label}\n${context}` : label];
  });
}
