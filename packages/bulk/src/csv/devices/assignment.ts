import { overlapOf } from "../checks/extents.ts";
import { meetingOf } from "../checks/footprint.ts";
import { lengthOf, type SharedPoints } from "../checks/shared-points.ts";
import { isCsvFile } from "../files/table.ts";
import type { ReadOptions } from "../options.ts";
import type { PlannedTable } from "../planned-table.ts";
import { namesOf, shortenings } from "./names.ts";

/* Decides which tables of an import share a device. */

/**
 * - `continuing`: they have different periods, or agree where these overlap.
 * - `parallel`: they have the same period, but would lose nothing in one device.
 * - `clashing`: they have the same period, and different values or times for the same series.
 */
type Relation = "continuing" | "parallel" | "clashing";

/** Returns the name of each table's device below the import's own, or undefined if they all share that one. */
export async function deviceNames(
  tables: readonly PlannedTable[],
  shared: SharedPoints,
  { devices }: ReadOptions,
): Promise<readonly string[] | undefined> {
  if (tables.length === 0 || devices === "shared") return undefined;
  const names = namesOf(tables.map(({ table }) => table));
  if (devices === "separate") return names;
  // Scripts rely on CSV files with different columns going to the one device of --into.
  const areFiles = tables.every(({ table }) => isCsvFile(table));
  if (await mayShare(tables, shared, areFiles ? ["continuing", "parallel"] : ["continuing"])) return undefined;
  for (const short of shortenings(names)) {
    let fits = true;
    for (const group of Map.groupBy(tables, (_, at) => short[at]).values())
      fits &&= await mayShare(group, shared, ["continuing"]);
    if (fits) return short;
  }
  return names;
}

async function mayShare(
  tables: readonly PlannedTable[],
  shared: SharedPoints,
  allowed: readonly Relation[],
): Promise<boolean> {
  for (const [at, later] of tables.entries())
    for (const earlier of tables.slice(0, at)) {
      const isApart = overlapOf(earlier.footprint.range, later.footprint.range) === undefined;
      if (!isApart && !allowed.includes(await relationOf(earlier, later, shared))) return false;
    }
  return true;
}

async function relationOf(a: PlannedTable, b: PlannedTable, shared: SharedPoints): Promise<Relation> {
  const overlap = overlapOf(a.footprint.range, b.footprint.range);
  const lengths = [a, b].map(({ footprint: { range } }) => (range === undefined ? 0 : lengthOf(range)));
  const overlapLength = overlap === undefined ? 0 : lengthOf(overlap);
  const hasEqualRange = lengths.every((length) => length === overlapLength);
  // Rows that name their devices show by themselves what belongs together.
  const hasSamePeriod = !a.namesDevices && 2 * overlapLength > Math.min(...lengths);
  if (meetingOf(a.footprint, b.footprint) === undefined) return hasSamePeriod ? "parallel" : "continuing";
  const { equal, different } = await shared.agreementOf(a, b);
  // The last row of an export may be provisional. That is an overwrite for the user to decide, and no other device.
  const isOneRow = overlapLength === 1 || (different < a.width && equal > different);
  if (different > 0 && (hasEqualRange || !isOneRow)) return "clashing";
  if (!hasSamePeriod) return "continuing";
  if (equal + different === 0) return "clashing";
  return hasEqualRange ? "parallel" : "continuing";
}
