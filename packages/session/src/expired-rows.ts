import type { ExpiredRows } from "@ringtide/cluster";
import { expiredRowsText, type Precision, ttlText } from "@ringtide/common";
import { formatTimestamp } from "@ringtide/sql";

/** The expired rows of two writes together. */
export function addExpired(one: ExpiredRows | undefined, other: ExpiredRows | undefined): ExpiredRows | undefined {
  return one === undefined || other === undefined ? (one ?? other) : { ...one, rows: one.rows + other.rows };
}

/** Tells a user how many rows of a write were already expired, and why. */
export function expiredNote({ rows, device, ttlMs, before }: ExpiredRows, precision: Precision, zone: string): string {
  const time = formatTimestamp(before, precision, zone);
  return `${expiredRowsText(rows)}: ${device} has a TTL of ${ttlText(ttlMs)}, which hides rows before ${time}`;
}
