import { type Clock, hasCode, Pacer, RingtideError } from "@ringtide/common";
import {
  conflictsOf,
  type DeletionItem,
  type ImportConflict,
  type ImportItem,
  type ReplicaStorage,
} from "@ringtide/engine";
import { countRows } from "./row-spans.ts";

/** An error lists at most this many. The next attempt finds the others. */
const MAX_CONFLICTS = 4096;
const MAX_REASON_UNITS = 400;
/** After this time, the check only finds out whether a series has rows, not how many. */
const COUNTING_MS = 500;

interface CheckParts {
  readonly storage: ReplicaStorage;
  readonly clock: Clock;
  /** The first time that a TTL does not hide. */
  readonly visibleFrom: (device: string) => bigint;
}

/** Finds the series with conflicting properties that were not reported yet, and those with rows under a guarded deletion. */
export async function findConflicts(
  items: readonly ImportItem[],
  parts: CheckParts,
): Promise<readonly ImportConflict[]> {
  const { storage, clock } = parts;
  const untilMs = clock.monotonicMs() + COUNTING_MS;
  const isEnough = () => clock.monotonicMs() > untilMs;
  const pacer = new Pacer(clock);
  const conflicts: ImportConflict[] = [];
  for (const item of items) {
    if (conflicts.length >= MAX_CONFLICTS) break;
    for (const measurement of item.measurements) {
      let reason = "";
      if (item.kind === "series" && item.change !== undefined && item.change.isReported !== true)
        reason = conflictsOf(storage.schema, item).join("; ").slice(0, MAX_REASON_UNITS).toWellFormed();
      else if (item.kind === "deletion" && item.isGuarded === true)
        reason = await rowsLeft(item, measurement, parts, isEnough);
      if (reason !== "") conflicts.push({ place: item.place, measurement, reason });
      if (pacer.isDue) await pacer.pace();
    }
  }
  return conflicts;
}

export function conflictError(conflicts: readonly ImportConflict[]): RingtideError {
  const message = `${conflicts.length} series of an import conflict with this cluster: ${conflicts[0]?.reason}`;
  return new RingtideError("SOURCE_CONFLICT", message, { details: { conflicts } });
}

/** Describes the rows that the deletion would remove. Empty when there are none. */
async function rowsLeft(
  { device, from, to, dropsSeries }: DeletionItem,
  measurement: string,
  { storage, visibleFrom }: CheckParts,
  isEnough: () => boolean,
): Promise<string> {
  const series = storage.schema.find(device, measurement);
  const floor = visibleFrom(device);
  if (series === undefined || floor > to) return "";
  try {
    const { rows, isExact } = await countRows(storage, series, { from: from > floor ? from : floor, to }, isEnough);
    if (rows === 0) return "";
    const count = `${isExact ? "" : "at least "}${rows.toLocaleString("en")} ${rows === 1 ? "row" : "rows"}`;
    return dropsSeries ? `the series stays with ${count}` : `the centre keeps ${count} in the deleted time range`;
  } catch (error) {
    if (hasCode(error, "DISK_CORRUPT"))
      return "a damaged data file of the centre may have rows in the deleted time range";
    throw error;
  }
}
