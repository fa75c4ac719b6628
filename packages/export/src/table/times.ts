import { floorDivide, type Precision } from "@ringtide/common";

/** Microseconds per tick. A nanosecond tick needs a division instead. */
const MICROS_IN_TICK = { ms: 1000n, us: 1n, ns: undefined } as const;
const NANOS_IN_MICRO = 1000n;
const MICROS_IN_MS = 1000n;

/** Converts a timestamp to microseconds, rounding toward negative infinity. */
export function microsOf(ticks: bigint, precision: Precision): bigint {
  const micros = MICROS_IN_TICK[precision];
  return micros === undefined ? floorDivide(ticks, NANOS_IN_MICRO) : ticks * micros;
}

/** Converts microseconds to ticks, rounding down. */
export function ticksAt(micros: bigint, precision: Precision): bigint {
  if (precision === "ns") return micros * NANOS_IN_MICRO;
  return precision === "ms" ? floorDivide(micros, MICROS_IN_MS) : micros;
}

/** Returns the first tick after the end of a microsecond. */
export function tickAfter(micros: bigint, precision: Precision): bigint {
  return precision === "ns" ? ticksAt(micros + 1n, precision) : ticksAt(micros, precision) + 1n;
}

/** Converts microseconds to milliseconds, rounding down. */
export function msBelow(micros: bigint): number {
  return Number(floorDivide(micros, MICROS_IN_MS));
}

/** Converts microseconds to milliseconds, rounding up. */
export function msAbove(micros: bigint): number {
  return Number(floorDivide(micros + MICROS_IN_MS - 1n, MICROS_IN_MS));
}

/** A calendar month in UTC, with its ticks as [from, to). */
export interface Month {
  /** The year and month, such as 2026-12. */
  readonly name: string;
  readonly from: bigint;
  readonly to: bigint;
}

const TICKS_IN_MS = { ms: 1n, us: 1000n, ns: 1_000_000n } as const;
/** Many readers support only these years. */
const FIRST_YEAR = 1;
const LAST_YEAR = 9999;

/** Returns the month of a time, or undefined outside the years 1 to 9999. */
export function monthOf(ticks: bigint, precision: Precision): Month | undefined {
  const perMs = TICKS_IN_MS[precision];
  const date = new Date(Number(floorDivide(ticks, perMs)));
  const year = date.getUTCFullYear();
  if (Number.isNaN(year) || year < FIRST_YEAR || year > LAST_YEAR) return undefined;
  const month = date.getUTCMonth();
  const start = (of: number) => {
    const first = new Date(0);
    first.setUTCFullYear(year, of, 1);
    return BigInt(first.getTime()) * perMs;
  };
  const name = `${String(year).padStart(4, "0")}-${String(month + 1).padStart(2, "0")}`;
  return { name, from: start(month), to: start(month + 1) };
}

/** Parses a partition value. Returns undefined for an invalid one, which another program may have written. */
export function monthNamed(name: string, precision: Precision): Month | undefined {
  const ms = /^\d{4}-\d\d$/.test(name) ? Date.parse(`${name}-01T00:00:00Z`) : Number.NaN;
  return Number.isNaN(ms) ? undefined : monthOf(BigInt(ms) * TICKS_IN_MS[precision], precision);
}
