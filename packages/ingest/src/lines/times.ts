import type { Precision } from "@ringtide/common";
import { MINUS, textOf, ZERO } from "./bytes.ts";

/** The unit of the timestamps in lines. `auto` guesses it for each one by its size. */
export type TimeUnit = "ns" | "us" | "ms" | "s" | "m" | "h" | "auto";
type KnownUnit = Exclude<TimeUnit, "auto">;

const NANOS: Readonly<Record<KnownUnit, number>> = { ns: 1, us: 1e3, ms: 1e6, s: 1e9, m: 6e10, h: 3.6e12 };
/** The digits of a timestamp that are below a second. */
const FRACTION_DIGITS: Readonly<Record<KnownUnit, number>> = { ns: 9, us: 6, ms: 3, s: 0, m: 0, h: 0 };

/** InfluxDB's limits, in the years 1677 and 2262. They also catch most timestamps in a finer unit than declared. */
const MAX_NANOS = 2n ** 63n - 2n;
/** Up to here, a time in microseconds is a safe integer. */
const FAST_SECONDS = 9e9;
const MAX_DIGITS = 64;
/** A time between the years 2001 and 2286 has this many digits of seconds. */
const SECONDS_DIGITS = 10;
/** Today's time falls into January 1970 if it is read in a unit that is at least 1,000 times too fine. */
const JANUARY_SECONDS = 31 * 86_400;
const YEAR_SECONDS = 365 * 86_400;

export function isInJanuary1970(time: number | bigint, precision: Precision): boolean {
  return time >= 0 && time < JANUARY_SECONDS * (1e9 / NANOS[precision]);
}

/** True if timestamps in this unit can have digits below the precision. */
export function isFinerThan(unit: TimeUnit, precision: Precision): boolean {
  return NANOS[unit === "auto" ? "ns" : unit] < NANOS[precision];
}

/** Converts the timestamps of lines to the cluster's precision. */
export class TimeReader {
  /** The part of the last timestamp that is below that precision. */
  restNanos = 0;
  /** True if the last timestamp was read as seconds. */
  wasSeconds = false;
  /** The last timestamp as it was sent if it is in January 1970, and otherwise 0. */
  #early = 0;
  /** The value of the first `SECONDS_DIGITS` digits that `scan` has read, and of the next nine or fewer. */
  #head = 0;
  #tail = 0;
  readonly #unit: TimeUnit;
  readonly #tickNanos: number;

  constructor(unit: TimeUnit, precision: Precision) {
    this.#unit = unit;
    this.#tickNanos = NANOS[precision];
  }

  /** Rounds the cluster's current time down to the unit, as InfluxDB does for lines without a timestamp. */
  rounded(now: bigint): bigint {
    const ticks = this.#unit === "auto" ? 1 : NANOS[this.#unit] / this.#tickNanos;
    return ticks <= 1 ? now : now - (now % BigInt(ticks));
  }

  /** Returns the end of the digits at `from`, and keeps their value, so that the usual timestamp is read only once. */
  scan(bytes: Uint8Array, from: number): number {
    let at = from;
    let head = 0;
    let tail = 0;
    let digit = (bytes[at] as number) - ZERO;
    for (; digit >>> 0 < 10 && at - from < SECONDS_DIGITS; digit = (bytes[++at] as number) - ZERO)
      head = head * 10 + digit;
    for (; digit >>> 0 < 10; digit = (bytes[++at] as number) - ZERO) tail = (Math.imul(tail, 10) + digit) | 0;
    this.#head = head;
    this.#tail = tail;
    return at;
  }

  /** Takes the digits of the last `scan`, with their optional minus sign. Returns undefined if the time is out of range. */
  read(bytes: Uint8Array, from: number, to: number): number | bigint | undefined {
    if (to - from > MAX_DIGITS) return undefined;
    const isNegative = bytes[from] === MINUS;
    const unit = this.#unit === "auto" ? guessed(digitsOf(bytes, isNegative ? from + 1 : from, to)) : this.#unit;
    this.wasSeconds = unit === "s";
    const unitNanos = NANOS[unit];
    const point = Math.max(from, to - FRACTION_DIGITS[unit]);
    const isScanned = point - from === SECONDS_DIGITS;
    const seconds = (isScanned ? this.#head : digitsOf(bytes, from, point)) * Math.max(1, unitNanos / 1e9);
    this.#early = !isNegative && seconds < JANUARY_SECONDS ? digitsOf(bytes, from, to) : 0;
    if (isNegative || seconds >= FAST_SECONDS) return this.#exact(BigInt(textOf(bytes, from, to)) * BigInt(unitNanos));
    const nanos = (isScanned ? this.#tail : digitsOf(bytes, point, to)) * unitNanos;
    const tickNanos = this.#tickNanos;
    const ticks = Math.floor(nanos / tickNanos);
    this.restNanos = nanos - ticks * tickNanos;
    return tickNanos === 1 ? BigInt(seconds) * 1_000_000_000n + BigInt(nanos) : seconds * (1e9 / tickNanos) + ticks;
  }

  /** If the last timestamp is in January 1970, returns the unit in which it is within the last 20 years or the next. */
  likelyUnit(now: bigint): KnownUnit | undefined {
    if (this.#early === 0) return undefined;
    const unit = guessed(this.#early);
    const ageSeconds = (Number(now) * this.#tickNanos - this.#early * NANOS[unit]) / 1e9;
    return unit !== this.#unit && ageSeconds > -YEAR_SECONDS && ageSeconds < 20 * YEAR_SECONDS ? unit : undefined;
  }

  #exact(nanos: bigint): bigint | undefined {
    if (nanos > MAX_NANOS || nanos < -MAX_NANOS) return undefined;
    const tickNanos = BigInt(this.#tickNanos);
    const rest = nanos % tickNanos;
    this.restNanos = Number(rest < 0n ? rest + tickNanos : rest);
    return nanos / tickNanos - (rest < 0n ? 1n : 0n);
  }
}

function digitsOf(bytes: Uint8Array, from: number, to: number): number {
  let number = 0;
  for (let at = from; at < to; at++) number = number * 10 + ((bytes[at] as number) - ZERO);
  return number;
}

/** Chooses the coarsest unit in which the time is before the year 2128. */
function guessed(size: number): KnownUnit {
  return size < 5e9 ? "s" : size < 5e12 ? "ms" : size < 5e15 ? "us" : "ns";
}
