/* PostgreSQL's text for dates and times, with DateStyle ISO and IntervalStyle postgres. Values count from 1970. */

/** DuckDB represents the infinities by these values and their negations. */
export const INFINITE_DAYS = 2 ** 31 - 1;
export const INFINITE_US = 2n ** 63n - 1n;

const DAY_SECONDS = 86_400;
const DAYS_IN_400_YEARS = 146_097;
const FIRST_DAY_AD = -719_162;
const MAX_DATE_MS = 8.64e15;
const MAX_CACHED_DAYS = 20_000;

/** Returns a zone's offset east of UTC at an instant. Both are in seconds. */
export type Zone = (seconds: number) => number;

export function zoneNamed(timeZone: string): Zone {
  if (timeZone === "UTC") return () => 0;
  const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  const lookUp: Zone = (instant) => {
    const text = format.format(Math.max(-MAX_DATE_MS, Math.min(instant * 1000, MAX_DATE_MS)));
    const [, sign, hours = 0, minutes = 0, seconds = 0] = /GMT(.)(\d+):(\d+)(?::(\d+))?/.exec(text) ?? [];
    return (sign === "+" ? 1 : -1) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds));
  };
  // Intl is slow, so it is called for each value only on the days when the offset changes.
  const offsetAtMidnight = cachedByDay((day) => lookUp(day * DAY_SECONDS));
  return (instant) => {
    const day = Math.floor(instant / DAY_SECONDS);
    const offset = offsetAtMidnight(day);
    return offset === offsetAtMidnight(day + 1) ? offset : lookUp(instant);
  };
}

function cachedByDay<T>(compute: (day: number) => T): (day: number) => T {
  const cache = new Map<number, T>();
  return (day) => {
    if (cache.size > MAX_CACHED_DAYS) cache.clear();
    if (!cache.has(day)) cache.set(day, compute(day));
    return cache.get(day) as T;
  };
}

const calendarText = cachedByDay((day) => {
  // The calendar repeats every 400 years, and Date covers fewer years than SQL does.
  const cycles = Math.floor(day / DAYS_IN_400_YEARS);
  const date = new Date((day - cycles * DAYS_IN_400_YEARS) * DAY_SECONDS * 1000);
  const year = date.getUTCFullYear() + cycles * 400;
  return String(year > 0 ? year : 1 - year).padStart(4, "0") + date.toISOString().slice(4, 10);
});

export function dateText(days: number, clock = ""): string {
  if (Math.abs(days) >= INFINITE_DAYS) return days > 0 ? "infinity" : "-infinity";
  return `${calendarText(days)}${clock}${days < FIRST_DAY_AD ? " BC" : ""}`;
}

export function timestampText(us: bigint, zone?: Zone): string {
  if (us >= INFINITE_US || us <= -INFINITE_US) return us > 0n ? "infinity" : "-infinity";
  const remainder = Number(us % 1_000_000n);
  const instant = Number(us / 1_000_000n) - (remainder < 0 ? 1 : 0);
  const offset = zone?.(instant) ?? 0;
  const days = Math.floor((instant + offset) / DAY_SECONDS);
  const clock = clockText(instant + offset - days * DAY_SECONDS, (remainder + 1e6) % 1e6);
  return dateText(days, ` ${clock}${zone ? offsetText(offset) : ""}`);
}

export function timeText(us: bigint): string {
  return us < 0n ? `-${timeText(-us)}` : clockText(Number(us / 1_000_000n), Number(us % 1_000_000n));
}

function offsetText(seconds: number): string {
  const size = Math.abs(seconds);
  return (seconds < 0 ? "-" : "+") + (size % 3600 ? clockText(size, 0).replace(/:00$/, "") : twoDigits(size / 3600));
}

export function intervalText(months: number, days: number, us: bigint): string {
  const parts = Object.entries({ year: Math.trunc(months / 12), mon: months % 12, day: days })
    .filter(([, count]) => count !== 0)
    .map(([unit, count]) => `${count} ${unit}${count === 1 ? "" : "s"}`);
  if (us !== 0n || parts.length === 0) parts.push(timeText(us));
  return parts.map((part, index) => (parts[index - 1]?.[0] === "-" && part[0] !== "-" ? `+${part}` : part)).join(" ");
}

function clockText(seconds: number, us: number): string {
  const fraction = us === 0 ? "" : String(us / 1e6).slice(1);
  return `${twoDigits(seconds / 3600)}:${twoDigits((seconds / 60) % 60)}:${twoDigits(seconds % 60)}${fraction}`;
}

function twoDigits(value: number): string {
  return `${value < 10 ? "0" : ""}${Math.floor(value)}`;
}
