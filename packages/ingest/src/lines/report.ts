import type { ExpiredRows } from "@ringtide/cluster";
import { type ErrorCode, type Precision, TICKS_PER_MS, type Ttl, ttlFinder, ttlText } from "@ringtide/common";
import type { Refusal } from "../rows/device-values.ts";
import type { Layout, ParsedRows } from "../rows/parsed-rows.ts";
import type { LineRefusal } from "./parser.ts";
import type { Collision } from "./recent-lines.ts";
import { isInJanuary1970 } from "./times.ts";

const NAMED_LINES = 10;

/** An error code, or the reason why points that were accepted cannot be read. */
export type LossCode = ErrorCode | "expired" | "timeCollided";

/** A line that loses values. */
export interface Loss extends Omit<LineRefusal, "code"> {
  readonly code: LossCode;
  /** The lost points that the write has counted as written. */
  readonly countedPoints?: number;
  readonly isIn1970?: boolean;
}

/** The outcome of a body. */
export class Report {
  /** The points that can be read. */
  points = 0;
  /** The lines that lost some or all of their values. */
  badLines = 0;
  readonly codes = new Set<LossCode>();
  /** The first loss of each of the first bad lines. */
  first: readonly Loss[] = [];
  /** True if points were lost at a time in January 1970, which suggests a wrong `precision`. */
  hasLossIn1970 = false;

  /** Takes the outcome of the lines that follow those already added. */
  add(writtenPoints: number, losses: readonly Loss[]): void {
    const sorted = losses.toSorted((a, b) => a.origin - b.origin);
    const lines = sorted.filter(({ origin }, i) => origin !== sorted[i - 1]?.origin);
    this.points += writtenPoints;
    for (const { code, countedPoints = 0, isIn1970 = false } of losses) {
      this.codes.add(code);
      this.points -= countedPoints;
      this.hasLossIn1970 ||= isIn1970;
    }
    this.badLines += lines.length;
    this.first = [...this.first, ...lines.slice(0, NAMED_LINES - this.first.length)];
  }
}

export function describe({ origin, message, text }: Loss): string {
  return text === undefined ? `line ${origin}: ${message}` : `line ${origin}: unable to parse '${text}': ${message}`;
}

export function collisionLoss(collision: Collision, precision: Precision): Loss {
  const { line, earlierLine, series, points, time, distanceNanos } = collision;
  const earlier = earlierLine === undefined ? "an earlier request" : `line ${earlierLine}`;
  const message = `${series} overwrites the value of ${earlier}: their times are ${distanceNanos} ns apart, and the cluster has timestamp_precision=${precision}`;
  return {
    origin: line,
    code: "timeCollided",
    message,
    countedPoints: points,
    isIn1970: isInJanuary1970(time, precision),
  };
}

interface Expiry {
  readonly expired: ExpiredRows;
  readonly ttls: readonly Ttl[];
  readonly precision: Precision;
}

/** Finds the lines that were older than their TTL. The write itself only counts rows, and may split a line into several. */
export function expiredLines(batch: ParsedRows, refusals: readonly Refusal[], expiry: Expiry): readonly Loss[] {
  const { expired, ttls, precision } = expiry;
  const ttlMsOf = ttlFinder(ttls);
  const refused = Map.groupBy(refusals, ({ origin }) => origin);
  const losses: Loss[] = [];
  for (const [device, rows] of Map.groupBy(batch.devices.keys(), (row) => batch.devices[row] as string)) {
    const ttlMs = ttlMsOf(device);
    if (ttlMs === undefined) continue;
    const before = expired.before + BigInt(expired.ttlMs - ttlMs) * TICKS_PER_MS[precision];
    const message = `the time is older than the TTL of ${device}, which is ${ttlText(ttlMs)}`;
    for (const row of rows) {
      const time = batch.timeOf(row);
      const origin = batch.origins[row] as number;
      const points = (batch.layouts[row] as Layout).types.length - (refused.get(origin)?.length ?? 0);
      if (time < before && points > 0)
        losses.push({
          origin,
          code: "expired",
          message,
          countedPoints: points,
          isIn1970: isInJanuary1970(time, precision),
        });
    }
  }
  return losses;
}
