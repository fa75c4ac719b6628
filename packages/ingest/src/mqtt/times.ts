/** Reads the times in payloads, and recognizes those that come from an uptime counter or a clock that was never set. */
import { ByteCache, hasCode, murmur3, type Precision, TICKS_PER_MS } from "@ringtide/common";
import { cachedOffsetsOf, localToEpochMs, type OffsetAt, parseTimestamp } from "@ringtide/sql";
import type { Reading } from "./gathering.ts";
import type { Rule } from "./rule-syntax.ts";
import { type JsonObject, valueOfText } from "./values.ts";

/** Without a rule, a number below `end` has this unit. */
const UNITS = [
  { unit: "s", end: 1e11, nanos: 1_000_000_000n, name: "seconds" },
  { unit: "ms", end: 1e14, nanos: 1_000_000n, name: "milliseconds" },
  { unit: "us", end: 1e17, nanos: 1000n, name: "microseconds" },
  { unit: "ns", end: 2 ** 63, nanos: 1n, name: "nanoseconds" },
] as const;
const HAS_ZONE = /(?:Z|:\d\d(?:\.\d+)?\s*[+\u2212-][\d:]+|[+\u2212-]\d\d:\d\d)$/i;
const MAX_TIME_LENGTH = 64;
const NANOS_PER_MS = 1_000_000n;
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
/** Forecasts and tariffs have times in the future. */
const MAX_AHEAD_MS = 366 * DAY_MS;
export const FEBRUARY_2000_MS = Date.UTC(2000, 1);
const YEAR_1971_MS = Date.UTC(1971, 0);
const DATE_DIGITS = /^(?:20)?(\d\d)(?:0[1-9]|1[0-2])[0-3]\d[0-2]\d(?:[0-5]\d){1,2}$/;
/** The epoch of MicroPython and Zigbee. */
const YEAR_2000_MS = Date.UTC(2000, 0);
/** Besides 1970, real-time clocks and GPS receivers start in these months. */
const RESET_MS = [Date.UTC(1980, 0), YEAR_2000_MS];
/** How far the time of a message that was sent just now may differ from the cluster's clock. */
const LIVE_MS = 5 * MINUTE_MS;
const CACHE_BYTES = 8 * 1024 * 1024;

/** True for a number that would be a time in 1970. An uptime counter sends such numbers after each start. */
export function isUptime(value: number): boolean {
  return value > 0 && value * 1000 < YEAR_1971_MS;
}

/** True if a number whose unit was guessed can be the time of a reading. */
export function isPlausibleNumber(ms: number, { nowMs, state }: Reading, isSeconds: boolean): boolean {
  if (ms >= FEBRUARY_2000_MS) return ms <= nowMs + MAX_AHEAD_MS;
  // Release 0.4.0 stored history from these years, so it is replaced only if there is evidence against it.
  if (ms < YEAR_1971_MS || ms >= YEAR_2000_MS || state.sendsUptime) return false;
  const countsFrom2000 = Math.abs(ms + YEAR_2000_MS - nowMs) <= DAY_MS;
  return !countsFrom2000 && (isSeconds || !spellsRecentDate(ms, nowMs));
}

/** True for digits such as 202612291000 or 261229100000 whose year is within one of the current year. */
function spellsRecentDate(digits: number, nowMs: number): boolean {
  const year = Number(DATE_DIGITS.exec(String(digits))?.[1]);
  return Math.abs(2000 + year - new Date(nowMs).getUTCFullYear()) <= 1;
}

/** A time with a stated unit or offset is believed, unless it is a zero or the maximum of some clock. */
function isPlausibleStated(ms: number): boolean {
  return ms >= Date.UTC(1901, 0) && ms < Date.UTC(2100, 0) && (ms < -DAY_MS || ms >= 365 * DAY_MS);
}

function isPlausibleLocal(ms: number, nowMs: number): boolean {
  const isAfterReset = RESET_MS.some((resetMs) => ms >= resetMs - DAY_MS && ms < resetMs + 31 * DAY_MS);
  return isPlausibleStated(ms) && !isAfterReset && ms <= nowMs + MAX_AHEAD_MS;
}

interface ParsedTime {
  readonly nanos: bigint;
  /** What was assumed, as the end of a sentence about the time. */
  readonly guess?: string | undefined;
  /** Only for a local time: how much later it occurs again, or 0. */
  readonly repeatsAfterMs?: number;
}

export class PayloadTimes {
  readonly #precision: Precision;
  readonly #zone: string;
  readonly #nanosPerTick: bigint;
  readonly #offsets = new ByteCache<OffsetAt>(CACHE_BYTES);
  /** For the hour that is repeated when clocks go back: the latest time of each path, and the time of each row. */
  readonly #repeatedHour = new ByteCache<number>(CACHE_BYTES);

  constructor(precision: Precision, zone: string) {
    this.#precision = precision;
    this.#zone = zone;
    this.#nanosPerTick = NANOS_PER_MS / TICKS_PER_MS[precision];
  }

  /** Returns the ticks for a row of `path`, or undefined if the value is not a plausible time. */
  read(given: unknown, row: JsonObject, path: string, reading: Reading): number | bigint | undefined {
    const { into, state } = reading;
    const { rule } = state;
    const mayBeTicks = this.#precision === "ms" && rule.unit === undefined && Number.isInteger(given);
    if (mayBeTicks && (given as number) >= UNITS[0].end && isPlausibleNumber(given as number, reading, false))
      return given as number;
    const time = this.#parse(given, rule, reading);
    if (time === undefined) {
      if (typeof given === "number" || typeof given === "string") state.sendsUptime ||= isUptime(Number(given));
      return undefined;
    }
    reading.hasLocalTime ||= time.repeatsAfterMs !== undefined;
    const nanos = time.repeatsAfterMs ? this.#inRepeatedHour(time, row, path, reading) : time.nanos;
    if (time.guess !== undefined) into.adjusted("timeGuessed", 1, `${path}: the time ${given} ${time.guess}`);
    const ticks = nanos / this.#nanosPerTick;
    if (ticks * this.#nanosPerTick !== nanos)
      into.adjusted("timeTruncated", 1, `${path}: the time ${given} is finer than ${this.#precision}`);
    return ticks;
  }

  /** Returns the milliseconds that a value would stand for if the rule had `key` as its time. */
  probe(key: string | undefined, given: unknown, reading: Reading): number | undefined {
    const time = this.#parse(given, { ...reading.state.rule, time: key }, reading);
    return time && Number(time.nanos / NANOS_PER_MS);
  }

  #parse(given: unknown, rule: Rule, reading: Reading): ParsedTime | undefined {
    if (typeof given !== "string" && typeof given !== "number" && typeof given !== "bigint") return undefined;
    if (typeof given === "string" && given.length > MAX_TIME_LENGTH) return undefined;
    const spelled = rule.time !== undefined && rule.unit === undefined ? inUsualForm(String(given).trim()) : given;
    const value = typeof spelled === "string" ? valueOfText(spelled.trim()) : spelled;
    if (typeof value === "boolean") return undefined;
    return typeof value === "string" ? this.#ofText(value, rule, reading.nowMs) : ofNumber(value, rule, reading);
  }

  #ofText(text: string, rule: Rule, nowMs: number): ParsedTime | undefined {
    const asUtc = nanosOf(text);
    if (asUtc === undefined) return undefined;
    const writtenMs = Number(asUtc / NANOS_PER_MS);
    if (HAS_ZONE.test(text)) return isPlausibleStated(writtenMs) ? { nanos: asUtc } : undefined;
    if (!isPlausibleLocal(writtenMs, nowMs)) return undefined;
    const zone = rule.zone ?? this.#zone;
    const offsetAt = this.#offsetsOf(zone);
    const firstMs = localToEpochMs(writtenMs, offsetAt);
    // Shifting a time that the clocks skip would overwrite the row of an hour later.
    if (firstMs + 1000 * offsetAt(firstMs) !== writtenMs) return undefined;
    const secondMs = writtenMs - 1000 * offsetAt(firstMs + DAY_MS);
    const isRepeated = secondMs > firstMs && secondMs + 1000 * offsetAt(secondMs) === writtenMs;
    const zoneGuess = rule.zone === undefined ? `has no zone, and was read in ${zone}` : undefined;
    return {
      nanos: asUtc + BigInt(firstMs - writtenMs) * NANOS_PER_MS,
      guess: isRepeated ? `occurs twice in ${zone}, so its arrival decided which is meant` : zoneGuess,
      repeatsAfterMs: isRepeated ? secondMs - firstMs : 0,
    };
  }

  #offsetsOf(zone: string): OffsetAt {
    const known = this.#offsets.get(zone);
    if (known !== undefined) return known;
    const offsetAt = cachedOffsetsOf(zone);
    this.#offsets.put(zone, offsetAt, CACHE_BYTES / 128);
    return offsetAt;
  }

  /** The clock decides for a current message. In a backlog, the second hour begins where the times step back. */
  #inRepeatedHour({ nanos, repeatsAfterMs = 0 }: ParsedTime, row: JsonObject, path: string, reading: Reading): bigint {
    const { nowMs, isResent } = reading;
    const firstMs = Number(nanos / NANOS_PER_MS);
    const secondMs = firstMs + repeatsAfterMs;
    const content = JSON.stringify(row, (_, value: unknown) => (typeof value === "bigint" ? String(value) : value));
    const pathKey = `${new Date(firstMs).getUTCFullYear()} ${path}`;
    const rowKey = `${firstMs} ${murmur3(content, 0)} ${path}`;
    const latestMs = this.#repeatedHour.get(pathKey) ?? firstMs;
    const earlierMs = this.#repeatedHour.get(rowKey);
    let ms: number;
    if (earlierMs !== undefined && isResent) ms = earlierMs;
    else if (Math.abs(nowMs - secondMs) <= LIVE_MS) ms = secondMs;
    else if (Math.abs(nowMs - firstMs) <= LIVE_MS) ms = firstMs;
    // Unchanged values look like a repeated message, except just after the latest time.
    else if (secondMs > latestMs && secondMs - latestMs <= repeatsAfterMs / 4) ms = secondMs;
    else ms = earlierMs ?? (firstMs < latestMs - MINUTE_MS ? secondMs : firstMs);
    this.#repeatedHour.put(pathKey, Math.max(latestMs, ms), 8);
    this.#repeatedHour.put(rowKey, ms, 8);
    return nanos + BigInt(ms - firstMs) * NANOS_PER_MS;
  }
}

/** Rewrites the spellings that are read only if a rule names the key. */
function inUsualForm(text: string): string {
  return text
    .replace(/^(20\d\d)(\d\d)(\d\d)[T _-]?(\d\d)(\d\d)(\d\d)(?!\d)/, "$1-$2-$3T$4:$5:$6")
    .replace(/^(\d\d?)\.(\d\d?)\.(\d{4}),?/, "$3-$2-$1")
    .replace(/^(?:L?DT#)?(\d{4}-\d\d-\d\d)-(?=\d\d:\d\d:)/i, "$1T")
    .replace(/^\/Date\((\d+)(?:[+-]\d{4})?\)\/$/, "$1")
    .replace(/ ?(?:UTC|GMT)$/, "Z");
}

function nanosOf(text: string): bigint | undefined {
  // Most other text ends here, without the cost of an error.
  if (!/^\d{4}[-/.]/.test(text)) return undefined;
  try {
    return parseTimestamp(text, { precision: "ns", zone: "Z" });
  } catch (error) {
    if (hasCode(error, "SQL_SYNTAX", "SQL_SEMANTIC", "TIME_OUT_OF_RANGE", "CONFIG_INVALID_VALUE")) return undefined;
    throw error;
  }
}

function ofNumber(value: number | bigint, rule: Rule, reading: Reading): ParsedTime | undefined {
  const isGuessed = rule.unit === undefined;
  const unit = UNITS.find((one) => (isGuessed ? value < one.end : one.unit === rule.unit));
  if (unit === undefined) return undefined;
  const ms = Math.round((Number(value) * Number(unit.nanos)) / 1e6);
  const isPlausible = isGuessed ? isPlausibleNumber(ms, reading, unit.unit === "s") : isPlausibleStated(ms);
  if (!isPlausible) return undefined;
  const guess = isGuessed && unit.unit !== "ms" ? `was read as ${unit.name}` : undefined;
  if (typeof value === "bigint") return { nanos: value * unit.nanos, guess };
  // Below a microsecond, the fraction of a double is rounding noise.
  const micros = Math.round(((value % 1) * Number(unit.nanos)) / 1000);
  return { nanos: BigInt(Math.trunc(value)) * unit.nanos + BigInt(micros) * 1000n, guess };
}
