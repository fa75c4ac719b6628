import type { RingtideError } from "@ringtide/common";
import type { ImportConflict, ImportItem, RangePlace } from "@ringtide/engine";
import type { Init, SyncNotices, SyncRefused } from "@ringtide/proto";

/** A response lists at most this many series per notice type, and only counts the rest. */
const MAX_NAMED = 100;

/** Series for which this cluster did not apply the source's change as it was sent. */
export interface Notices {
  /** The two clusters have set a property to different values. */
  readonly conflicts: SyncRefused[];
  /** A deletion left rows in place. */
  readonly heldBack: SyncRefused[];
}

/** Makes the leader check the properties of each series for conflicts, whatever the client has sent. */
export function withChecks(items: readonly ImportItem[]): readonly ImportItem[] {
  if (items[0]?.kind !== "series") return items;
  return items.map((item) =>
    item.kind === "series" ? { ...item, change: { before: undefined, ...item.change, isReported: false } } : item,
  );
}

/**
 * Adjusts the items after a SOURCE_CONFLICT so that the leader accepts them: marks conflicts as reported, and removes
 * the series that keep rows from deletions. Rethrows the error if it names none of the items.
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

export function noticesOf(series: readonly SyncRefused[] = []): Init<SyncNotices> | undefined {
  return series.length === 0 ? undefined : { count: series.length, series: series.slice(0, MAX_NAMED) };
}
