import type { ExpiredRows } from "@ringtide/cluster";
import { expiredRowsText, type Precision, ttlText } from "@ringtide/common";
import { formatTimestamp } from "@ringtide/sql";

export function addExpired(one: ExpiredRows | undefined, other: ExpiredRows | undefined): ExpiredRows | undefined {
  return one === undefined || other === undefined ? (one ?? other) : { ...one, rows: one.rows + other.rows };
}

/** Returns the note that says how many rows of a write had already expired, and why. */
export function expiredNote({ rows, device, ttlMs, before }: ExpiredRows, precision: Precision, zone: string): string {
  const time = formatTimestamp(before, precision, zone);
  return `${expiredRowsText(rows)}: ${device} has a TTL of ${ttlText(ttlMs)}, which hides rows before ${time}`;
}
