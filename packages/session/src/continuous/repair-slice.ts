import { PathPattern, splitPath } from "@ringtide/common";
import { hasKeyedTargets } from "@ringtide/sql";
import type { Pattern } from "../into/paths.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { Assignment } from "./assignment.ts";
import { Comparison, type ResultTimes, type RunResults, type StaleResults } from "./comparison.ts";
import type { Definition } from "./definition.ts";
import { type Horizons, readHorizons } from "./horizons.ts";
import type { Protection } from "./protection.ts";
import { creatorOf, type QueryParts } from "./run.ts";
import type { RunRange } from "./schedule.ts";
import { SetMembers } from "./set-horizons.ts";
import { computeAnyRun } from "./translated-run.ts";
import type { Unit } from "./units.ts";

/** The windows of some units that a repair recomputes in one go. */
export interface Slice {
  readonly assignment: Assignment;
  readonly definition: Definition;
  /** The value of `now()`. */
  readonly border: bigint;
  readonly range: RunRange;
  /** The part of `range` whose results may change. It is all of it, unless the slice repeats a run. */
  readonly written: RunRange;
  readonly removableFrom: bigint;
  /** Set if the slice repeats a run. */
  readonly ofLaterRuns?: ResultTimes;
  /** Undefined means all. */
  readonly units: readonly Unit[] | undefined;
  /** Set if the units are tag sets. */
  readonly keys: readonly string[] | undefined;
  readonly isMissed: boolean;
  readonly changedFrom: bigint;
}

export interface SliceOutcome {
  /** The computed and stored points. */
  readonly points: number;
  readonly results: RunResults;
  readonly warning: string | undefined;
  readonly skipsTargets: boolean;
  /** Results that may be wrong, with the reason. */
  readonly unrepaired: readonly (readonly [RunRange, string])[];
}

export const FINAL =
  "their source rows have changed, but older rows that they depend on have expired or were deleted, so they were not recomputed";
const SHARED =
  "some of them no longer exist, but were not removed, because another continuous query may have written them";

/** One deletion names at most this many series. */
const MAX_REMOVED_SERIES = 500;

/** Recomputes a slice, writes the results that differ from the target, and removes those that no longer exist. */
export async function repairSlice(
  options: SessionServiceOptions,
  parts: QueryParts,
  slice: Slice,
  protection: Protection | undefined,
): Promise<SliceOutcome> {
  const { assignment, definition, border, range, units } = slice;
  const rows = definition.grid.rowsOf(slice.written);
  const horizons = await horizonsOf(options, slice);
  const comparison = new Comparison({ ...slice, rows, protection });
  const within = units?.flatMap(({ devices }) => devices);
  const run = {
    assignment,
    definition,
    border,
    range,
    horizons,
    newFrom: definition.grid.rowsOf(range).end,
    isEarly: false,
    repair: { within, comparison },
  };
  const { warning, omission, skipsTargets = false } = await computeAnyRun(options, parts, run);
  const stale = comparison.findStale();
  const unrepaired: [RunRange, string][] = comparison.kept === undefined ? [] : [[comparison.kept, FINAL]];
  if (comparison.spared !== undefined && protection !== undefined)
    unrepaired.push([comparison.spared, protection.reason]);
  if (omission !== undefined && omission.isRemark !== true && !slice.isMissed) unrepaired.push([rows, omission.text]);
  const isShared = parts.chains.writersOf(definition.writes).some(({ place }) => place !== assignment.query.place);
  if (stale.size > 0 && isShared) unrepaired.push([rows, SHARED]);
  else if (stale.size > 0) {
    await horizons.confirm();
    await removeResults(options, parts, slice, stale);
  }
  return { points: comparison.points, results: comparison.results, warning, skipsTargets, unrepaired };
}

/** A removed device is no part of a unit, but may have been one of its tag set. */
function horizonsOf(options: SessionServiceOptions, { assignment, definition, units, keys }: Slice): Promise<Horizons> {
  if (units !== undefined && keys !== undefined) {
    const members = new SetMembers(keys, units);
    return readHorizons(options, definition.reads, assignment.over.signal, (horizon) => members.has(horizon));
  }
  const isByDevice = definition.division === "device" && !hasKeyedTargets(definition.statement.body.select);
  const reads = isByDevice && units !== undefined ? seriesOfUnits(units) : definition.reads;
  return readHorizons(options, reads, assignment.over.signal);
}

export function seriesOfUnits(units: readonly Unit[]): readonly Pattern[] {
  return units.flatMap(({ devices }) => devices.map((device) => [...splitPath(device), "*"]));
}

/** A deletion of rows is no trim, so downstream queries follow it. Without a mark, it is not listed for UNDO. */
async function removeResults(
  options: SessionServiceOptions,
  { guard: { rights } }: QueryParts,
  { assignment, definition, range }: Slice,
  stale: StaleResults,
): Promise<void> {
  const { session, request } = creatorOf(options, assignment, definition);
  const { start, end } = definition.grid.rowsOf(range);
  for (const [measurement, all] of stale)
    for (let first = 0; first < all.length; first += MAX_REMOVED_SERIES) {
      const devices = all.slice(first, first + MAX_REMOVED_SERIES);
      const names = devices.map(({ device }) => ({ device, measurements: [measurement] }));
      const { principal } = session;
      await rights.require(principal, () => rights.missingForSeries(principal.name, names), request.sql);
      const patterns = devices.map(({ device }) => new PathPattern(`${device}.${measurement}!`));
      const deletion = {
        kind: "points",
        patterns,
        from: start,
        to: end - 1n,
        times: { kind: "rows", devices },
      } as const;
      await assignment.numbers.write((id) => options.cluster.data.delete(deletion, id));
    }
}
