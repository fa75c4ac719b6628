import { type Deadline, hasCode, Pacer, RingtideError } from "@ringtide/common";
import {
  conflictsOf,
  type DeletionItem,
  type ImportConflict,
  type ImportItem,
  type ReplicaStorage,
} from "@ringtide/engine";
import { countRows, readBeforeWrite } from "./row-spans.ts";

/** An error lists at most this many conflicts. The next attempt finds the others. */
const MAX_CONFLICTS = 4096;
const MAX_REASON_UNITS = 400;
/** After this time, the check only determines whether a series has rows, not how many. */
const COUNTING_MS = 500;
const UNCHECKED = "the target cluster could not check in time whether it has other rows in the deleted time range";

interface CheckParts {
  readonly storage: ReplicaStorage;
  /** The deadline of the write that imports the items. */
  readonly deadline: Deadline;
  /** Returns the first timestamp that the device's TTL does not hide. */
  readonly visibleFrom: (device: string) => bigint;
}

/** One series of a guarded deletion. */
type Guarded = readonly [item: DeletionItem, measurement: string];

/** Finds series with conflicting properties that are not reported yet, and series with rows in a guarded deletion. */
export async function findConflicts(
  items: readonly ImportItem[],
  parts: CheckParts,
): Promise<readonly ImportConflict[]> {
  const { storage, deadline } = parts;
  const pacer = new Pacer(deadline.clock);
  const conflicts: ImportConflict[] = [];
  const guarded: Guarded[] = [];
  for (const item of items) {
    if (conflicts.length >= MAX_CONFLICTS) return conflicts;
    for (const measurement of item.measurements) {
      if (item.kind === "series" && item.change !== undefined && item.change.isReported !== true) {
        const reason = conflictsOf(storage.schema, item).join("; ").slice(0, MAX_REASON_UNITS).toWellFormed();
        if (reason !== "") conflicts.push({ place: item.place, measurement, reason });
      } else if (item.kind === "deletion" && item.isGuarded === true) guarded.push([item, measurement]);
      if (pacer.isDue) await pacer.pace();
    }
  }
  return guarded.length === 0 ? conflicts : conflicts.concat(await findHeldBack(guarded, parts));
}

/** A series that is not checked in time is held back too. Otherwise the import would time out on every retry. */
async function findHeldBack(guarded: readonly Guarded[], parts: CheckParts): Promise<readonly ImportConflict[]> {
  const { storage, deadline } = parts;
  const counting = deadline.part(COUNTING_MS);
  const pacer = new Pacer(deadline.clock);
  const found: ImportConflict[] = [];
  let checked = 0;
  await readBeforeWrite(storage, deadline, async (signal) => {
    for (const [item, measurement] of guarded) {
      if (signal.aborted || found.length >= MAX_CONFLICTS) return;
      const reason = await rowsLeft(item, measurement, parts, () => counting.isOver, signal);
      if (reason !== "") found.push({ place: item.place, measurement, reason });
      checked++;
      if (pacer.isDue) await pacer.pace();
    }
  });
  const unchecked = guarded
    .slice(checked)
    .filter(([{ device }, measurement]) => storage.schema.find(device, measurement) !== undefined)
    .map(([{ place }, measurement]) => ({ place, measurement, reason: UNCHECKED }));
  return found.concat(unchecked).slice(0, MAX_CONFLICTS);
}

export function conflictError(conflicts: readonly ImportConflict[]): RingtideError {
  const message = `${conflicts.length} series of an import conflict with this cluster: ${conflicts[0]?.reason}`;
  return new RingtideError("SOURCE_CONFLICT", message, { details: { conflicts } });
}

/** Describes the rows that the deletion would remove. Returns an empty string if there are none. */
async function rowsLeft(
  { device, from, to, dropsSeries }: DeletionItem,
  measurement: string,
  { storage, visibleFrom }: CheckParts,
  isEnough: () => boolean,
  signal: AbortSignal,
): Promise<string> {
  const series = storage.schema.find(device, measurement);
  const floor = visibleFrom(device);
  if (series === undefined || floor > to) return "";
  try {
    const range = { from: from > floor ? from : floor, to };
    const { rows, isExact } = await countRows(storage, series, range, isEnough, signal);
    if (rows === 0) return "";
    const count = `${isExact ? "" : "at least "}${rows.toLocaleString("en")} ${rows === 1 ? "row" : "rows"}`;
    const tags = series.tags?.size ? " and its tags, which stay even if the source recreates it without them" : "";
    return dropsSeries
      ? `the series is kept with ${count}${tags}`
      : `the target cluster keeps ${count} in the deleted time range`;
  } catch (error) {
    if (hasCode(error, "DISK_CORRUPT"))
      return "a damaged data file of the target cluster may have rows in the deleted time range";
    throw error;
  }
}
