import type { RingtideError } from "@ringtide/common";
import { guardedIfOpen, type ImportConflict, type ImportItem, type RangePlace } from "@ringtide/engine";
import type { Init, SyncNotices, SyncRefused } from "@ringtide/proto";

/** An answer names this many series of each kind, and counts the others. */
const MAX_NAMED = 100;

/** Series in which this cluster has not simply followed the sender. */
export interface Notices {
  /** Both clusters have set a property differently. */
  readonly conflicts: SyncRefused[];
  /** A deletion has left rows. */
  readonly heldBack: SyncRefused[];
}

/** Gives the items of protocol 1 the rules of protocol 2. `limitsDeletions`: the sender has applied `sync_deletes` itself. */
export function withChecks(items: readonly ImportItem[], limitsDeletions: boolean): readonly ImportItem[] {
  return items.map((item) => {
    if (item.kind === "series") return { ...item, change: { before: undefined, ...item.change, isReported: false } };
    return item.kind === "deletion" && !limitsDeletions ? guardedIfOpen(item) : item;
  });
}

/**
 * Returns the items as the leader takes them after a SOURCE_CONFLICT: series are marked as reported, and deletions lose the
 * series that keep rows. Throws the refusal if it names none of the items.
 */
export function resolved(
  items: readonly ImportItem[],
  refusal: RingtideError,
  notices: Notices,
): readonly ImportItem[] {
  const keyOf = ({ major, minor }: RangePlace) => `${major} ${minor}`;
  const listed = refusal.details["conflicts"];
  const byPlace = Map.groupBy(Array.isArray(listed) ? (listed as ImportConflict[]) : [], ({ place }) => keyOf(place));
  if (!items.some(({ place }) => byPlace.has(keyOf(place)))) throw refusal;
  return items.flatMap((item): readonly ImportItem[] => {
    const conflicts = byPlace.get(keyOf(item.place));
    if (conflicts === undefined) return [item];
    const list = item.kind === "series" ? notices.conflicts : notices.heldBack;
    for (const { measurement, reason } of conflicts) list.push({ path: `${item.device}.${measurement}`, reason });
    if (item.kind === "series") return [{ ...item, change: { before: undefined, ...item.change, isReported: true } }];
    const kept = new Set(conflicts.map(({ measurement }) => measurement));
    const measurements = item.measurements.filter((name) => !kept.has(name));
    return measurements.length === 0 ? [] : [{ ...item, measurements }];
  });
}

/** Undefined when there are none. */
export function noticesOf(series: readonly SyncRefused[] = []): Init<SyncNotices> | undefined {
  return series.length === 0 ? undefined : { count: series.length, series: series.slice(0, MAX_NAMED) };
}

/** A sender of release 0.3.0 knows no notices, but shows refusals to its operator. */
export function asRefusals(heldBack: readonly SyncRefused[] = []): readonly SyncRefused[] {
  const total = heldBack.length > MAX_NAMED ? ` (one of ${heldBack.length} series)` : "";
  return heldBack.slice(0, MAX_NAMED).map(({ path, reason }) => ({
    path,
    reason: `not deleted${total}: ${reason}. A 0.3.0 edge has to give a DELETE a start time: update the edge, or delete at the centre`,
  }));
}
