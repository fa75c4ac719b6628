/* Decides which windows a scheduled run computes, and which stored results it must keep. */

import { hasCode } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { formatTimestamp } from "@ringtide/sql";
import type { SessionServiceOptions } from "../options.ts";
import type { Assignment, RunOutcome } from "./assignment.ts";
import { Comparison } from "./comparison.ts";
import { type Definition, firstNewTime, rangeOfRun } from "./definition.ts";
import { firstUnexpiredTime, NO_HORIZONS, readHorizons } from "./horizons.ts";
import { type Run, type RunParts, readAsCreator } from "./run.ts";
import type { RunRange } from "./schedule.ts";
import { readOutermostTime } from "./source-reads.ts";
import { expiredBefore, shortestTtl } from "./source-ttl.ts";
import { computeAnyRun } from "./translated-run.ts";

interface ScheduledRun {
  readonly assignment: Assignment;
  readonly definition: Definition;
  readonly border: bigint;
  /** True if an earlier try may have written the run's new windows. */
  readonly isRepeated: boolean;
  /** True if repairs keep the windows of earlier runs correct. */
  readonly omitsOverlap: boolean;
  readonly isEarly: boolean;
}

const KEPT_RESULTS =
  "the first run kept the target's results in windows whose source rows have expired or were deleted: to replace them, use SELECT INTO";

export async function computeScheduledRun(
  options: SessionServiceOptions,
  parts: RunParts,
  scheduled: ScheduledRun,
): Promise<RunOutcome> {
  const { assignment, definition, border, isRepeated, isEarly } = scheduled;
  const { grid, reads } = definition;
  const { range, added } = rangesOf(options, scheduled);
  const rows = grid.rowsOf(range);
  const firstNew = grid.rowsOf(added).start;
  const newFrom = isRepeated ? rows.end : firstNew;
  const expired = expiredBefore(shortestTtl(reads, options.cluster)?.ttlMs, options);
  const mayHaveExpired = expired !== undefined && expired > firstNew;
  const needsHorizons = rows.start < rows.end && (newFrom > rows.start || mayHaveExpired);
  const horizons = needsHorizons ? await readHorizons(options, reads, assignment.over.signal) : NO_HORIZONS;
  const run = { assignment, definition, border, range, newFrom, horizons, isEarly };
  const compute = assignment.last === undefined ? computeFirstRun : computeAnyRun;
  const outcome = await compute(options, parts, run);
  if (!mayHaveExpired || firstNew >= earlier(horizons.highest ?? firstNew, rows.end)) return outcome;
  const since = formatTimestamp(firstNew, options.precision, assignment.order.zone);
  return withWarning(
    outcome,
    `the window at ${since} was computed after its start had expired: give the source a longer TTL`,
  );
}

/** Returns the range that the run computes, and the part of it that no earlier run has. */
function rangesOf(
  options: SessionServiceOptions,
  { assignment, definition, border, omitsOverlap }: ScheduledRun,
): { readonly range: RunRange; readonly added: RunRange } {
  const { schedule, timing } = definition;
  const { start, end } = rangeOfRun(definition, border);
  // With DISCARD, the range may have windows that no run has computed.
  const firstRun = timing.discards ? schedule.after(assignment.last ?? border - 1n) : border;
  const added = { start: later(firstNewTime(definition, firstRun), start), end };
  if (omitsOverlap) return { range: added, added };
  const unexpired = earlier(firstUnexpiredTime(options, definition, assignment.order.created), added.start);
  return { range: { start: later(start, unexpired), end }, added };
}

/** Unlike later runs, the first one may find no results in its earlier windows. It then writes even the final ones. */
async function computeFirstRun(
  options: SessionServiceOptions,
  parts: RunParts,
  run: Run<Definition>,
): Promise<RunOutcome> {
  const { assignment, definition, horizons } = run;
  const { grid, reads, writes } = definition;
  const rows = grid.rowsOf(run.range);
  const mayBeFinal = rows.start < earlier(horizons.highest ?? rows.start, run.newFrom);
  if (!mayBeFinal) return await computeAnyRun(options, parts, run);
  const read = readAsCreator(options, parts, assignment, definition, undefined);
  const lastResult = await readOutermostTime(read, { reads, patterns: writes }, rows, "max_time");
  if (lastResult === undefined) return await computeAnyRun(options, parts, { ...run, newFrom: rows.start });
  const outcome = await computeAnyRun(options, parts, { ...run, newFrom: earlier(run.newFrom, lastResult + 1n) });
  return (await mayDifferFromTarget(options, parts, run)) ? withWarning(outcome, KEPT_RESULTS) : outcome;
}

/** Computes a run again, and compares its final results with the stored ones. */
async function mayDifferFromTarget(
  options: SessionServiceOptions,
  parts: RunParts,
  run: Run<Definition>,
): Promise<boolean> {
  const rows = run.definition.grid.rowsOf(run.range);
  const comparison = new Comparison({
    rows,
    removableFrom: rows.end,
    units: undefined,
    isMissed: false,
    changedFrom: rows.start,
    protection: undefined,
  });
  try {
    await computeAnyRun(options, parts, { ...run, newFrom: rows.end, repair: { within: undefined, comparison } });
  } catch (error) {
    // A comparison buffers the results, so it may exceed limits that the run does not.
    if (hasCode(error, "QUERY_TOO_LARGE", "QUERY_TIMEOUT")) return true;
    throw error;
  }
  return comparison.kept !== undefined;
}

function withWarning(outcome: RunOutcome, text: string): RunOutcome {
  return { ...outcome, warning: outcome.warning === undefined ? text : `${text}; ${outcome.warning}` };
}
