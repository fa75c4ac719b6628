/* Time units, ranges, and the alignment of time zones. */

import type { TimeRange } from "../base/tables.ts";
import type { Comparison } from "./expressions.ts";

export const SECOND_US = 1_000_000n;
export const DAY_US = 86_400n * SECOND_US;

/** The greatest length of the units of `date_trunc`, apart from changes of the offset. */
export const UNITS_US: ReadonlyMap<string, bigint> = new Map([
  ["second", SECOND_US],
  ["minute", 60n * SECOND_US],
  ["hour", 3600n * SECOND_US],
  ["day", DAY_US],
  ["week", 7n * DAY_US],
  ["month", 31n * DAY_US],
  ["quarter", 92n * DAY_US],
  ["year", 366n * DAY_US],
]);

export function gcd(a: bigint, b: bigint): bigint {
  if (b !== 0n) return gcd(b, a % b);
  return a < 0n ? -a : a;
}

export function rangeOf(operator: Comparison["operator"], timeUs: bigint, marginUs = 0n): TimeRange {
  const reachUs = operator.includes("=") ? marginUs : marginUs - 1n;
  return {
    fromUs: operator.includes("<") ? undefined : timeUs - reachUs,
    toUs: operator.includes(">") ? undefined : timeUs + reachUs,
  };
}

/** From `fromUs` on, a zone's offsets and the times at which they change are multiples of `stepUs`. */
type Alignment = { readonly stepUs: bigint; readonly fromUs?: bigint };

/** The rules of later years repeat earlier ones. */
const LAST_CHECKED_MS = Date.UTC(2040, 0);
/** No offset since 1970 has lasted less. */
const PROBE_INTERVAL_MS = 6 * 86_400_000;

/** Bounded by the number of time zones. */
const alignments = new Map<string, Alignment>();

export function alignmentOf(timeZone: string): Alignment | undefined {
  if (/^(etc\/)?(utc|gmt)$/i.test(timeZone)) return { stepUs: 0n };
  // DuckDB and Intl may disagree on abbreviations and numeric offsets.
  if (!timeZone.includes("/")) return undefined;
  const key = timeZone.toLowerCase();
  try {
    if (!alignments.has(key)) alignments.set(key, findAlignment(timeZone));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
  }
  return alignments.get(key);
}

function findAlignment(timeZone: string): Alignment {
  const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset", year: "numeric" });
  const offsetAt = (ms: number): string => format.format(ms).split("GMT")[1] || "+00:00";
  let ms = LAST_CHECKED_MS;
  let offset = offsetAt(ms);
  const hasWholeHours = offset.endsWith(":00") && offsetAt(ms - 30 * PROBE_INTERVAL_MS).endsWith(":00");
  const stepMs = hasWholeHours ? 3_600_000 : 900_000;
  const aligned = hasWholeHours ? /^.\d\d:00$/ : /^.\d\d:(00|15|30|45)$/;
  while (ms > 0 && aligned.test(offset)) {
    if (offsetAt(ms - PROBE_INTERVAL_MS) === offset) {
      ms -= PROBE_INTERVAL_MS;
      continue;
    }
    // Search for the first step that has this offset. The change is aligned if it happens exactly there.
    for (let steps = 512; steps >= 1; steps /= 2) if (offsetAt(ms - steps * stepMs) === offset) ms -= steps * stepMs;
    if (offsetAt(ms - 1) === offset) break;
    offset = offsetAt(ms - 1);
  }
  return { stepUs: BigInt(stepMs) * 1000n, fromUs: BigInt(ms) * 1000n };
}
