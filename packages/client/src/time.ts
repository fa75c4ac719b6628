import { RingtideError } from "@ringtide/common";
import { MAX_TIME, MIN_TIME, type Times } from "@ringtide/tsfile";

/** The unit in which a cluster stores times. */
export type Precision = "ms" | "us" | "ns";

/** Seconds, milliseconds, microseconds or nanoseconds since 1970-01-01T00:00Z. */
export type TimeUnit = "s" | Precision;

/**
 * A `Date` or an integer. An integer is in the `unit` given with it, or by default in the cluster's precision
 * (`session.cluster.precision`, which is milliseconds unless configured otherwise).
 */
export type TimeInput = Date | number | bigint;

/** A time in the cluster's precision: a number if that is exact, otherwise a bigint. */
type Ticks = number | bigint;

const NANOS: Readonly<Record<TimeUnit, number>> = { s: 1e9, ms: 1e6, us: 1e3, ns: 1 };

/** Checks the precision that a node reports. */
export function precisionOf(text: string): Precision {
  if (text === "ms" || text === "us" || text === "ns") return text;
  throw new RingtideError("UNSUPPORTED", `the cluster uses the unknown time precision '${text}'; update the client`);
}

/** Converts a time to ticks of `precision`. Throws TIME_OUT_OF_RANGE if it is invalid or would lose digits. */
export function ticksOf(time: TimeInput, unit: TimeUnit | undefined, precision: Precision): Ticks {
  if (typeof time === "number" || typeof time === "bigint") return convert(time, unit ?? precision, precision);
  const epochMs = isDate(time) ? time.getTime() : Number.NaN;
  if (Number.isNaN(epochMs)) throw noTime(`${shown(time)} is not a valid time; pass a Date, number or bigint`);
  return convert(epochMs, "ms", precision);
}

/** The inverse of `ticksOf`: converts ticks back to `unit`. */
export function timeIn(ticks: Ticks, unit: TimeUnit | undefined, precision: Precision): TimeInput {
  try {
    return convert(ticks, precision, unit ?? precision);
  } catch {
    // The ticks are finer than the unit, so they came from a Date.
    return dateOf(ticks, precision);
  }
}

/** Converts ticks to a Date, truncated to milliseconds. Throws TIME_OUT_OF_RANGE if a Date cannot hold the time. */
export function dateOf(ticks: Ticks, precision: Precision): Date {
  const ratio = NANOS.ms / NANOS[precision];
  const epochMs = typeof ticks === "number" ? floorOf(ticks, ratio) : Number(floorOfBig(ticks, BigInt(ratio)));
  const date = new Date(epochMs);
  if (Number.isNaN(date.getTime())) throw noTime(`${ticks} ${precision} is outside the range of a Date`);
  return date;
}

/** Subtracting the remainder first keeps the division exact. */
function floorOf(ticks: number, divisor: number): number {
  const rest = ticks % divisor;
  return (ticks - (rest < 0 ? rest + divisor : rest)) / divisor;
}

function floorOfBig(ticks: bigint, divisor: bigint): bigint {
  const rest = ticks % divisor;
  return (ticks - (rest < 0n ? rest + divisor : rest)) / divisor;
}

/**
 * Converts times for a tablet. Numbers and bigints without a unit are already ticks and stay unchanged. All others are
 * converted to `precision`, which is then returned as `madeFor`.
 */
export function tabletTimes(
  times: Times | readonly TimeInput[],
  unit: TimeUnit | undefined,
  precision: Precision = "ms",
): { readonly times: Times; readonly madeFor: Precision | undefined } {
  const all: ArrayLike<TimeInput> = times;
  const isTicks = unit === undefined && !(Array.isArray(times) && times.some((time) => typeof time === "object"));
  if (isTicks) return { times: times as Times, madeFor: undefined };
  const ticks = Array.from(all, (time) => ticksOf(time, unit, precision));
  const isExact = ticks.every((tick) => typeof tick === "number");
  return { times: isExact ? ticks : BigInt64Array.from(ticks, BigInt), madeFor: precision };
}

/** Unlike `instanceof`, this check recognizes a Date from another realm, such as test runners create. */
export function isDate(value: unknown): value is Date {
  return Object.prototype.toString.call(value) === "[object Date]";
}

/** Returns a number if that is exact, otherwise the bigint. */
export function jsTime(time: bigint): Ticks {
  const number = Number(time);
  return Number.isSafeInteger(number) ? number : time;
}

function convert(time: Ticks, from: TimeUnit, to: TimeUnit): Ticks {
  if (typeof time === "number" && !Number.isSafeInteger(time)) {
    const why = Number.isInteger(time) ? "is not a safe integer; pass a bigint" : "is not an integer";
    throw noTime(`time ${time} ${from} ${why}`);
  }
  if (from === to) return typeof time === "bigint" ? inRange(time, `${time}`) : time;
  const ratio = NANOS[from] / NANOS[to];
  if (Number.isNaN(ratio))
    throw noTime(`unknown time unit '${from}': expected one of ${Object.keys(NANOS).join(", ")}`);
  if (ratio > 1) {
    const product = typeof time === "number" ? time * ratio : Number.NaN;
    return Number.isSafeInteger(product) ? product : inRange(BigInt(time) * BigInt(ratio), `${time} ${from}`);
  }
  const divisor = BigInt(NANOS[to] / NANOS[from]);
  if (BigInt(time) % divisor !== 0n)
    throw noTime(`time ${time} ${from} is finer than the precision ${to}; round it first`);
  return jsTime(inRange(BigInt(time) / divisor, `${time} ${from}`));
}

function inRange(ticks: bigint, given: string): bigint {
  if (ticks >= MIN_TIME && ticks <= MAX_TIME) return ticks;
  throw noTime(`time ${given} is outside the signed 64-bit range`);
}

function shown(value: unknown): string {
  if (isDate(value)) return "an invalid Date";
  return typeof value === "string" ? `'${value.slice(0, 40)}'` : typeof value;
}

function noTime(message: string): RingtideError {
  return new RingtideError("TIME_OUT_OF_RANGE", message);
}
