import type { ExpiredRows } from "@ringtide/cluster";
import { assert, counted, type RingtideError, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { formatTimestamp, setIntoOf } from "@ringtide/sql";
import { needsToCopy, needsToQuery } from "../access/needs.ts";
import { addExpired, expiredNote } from "../expired-rows.ts";
import { isErrorOfTarget } from "../into/skipped-targets.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { TranslatedRun } from "../translator.ts";
import { MAX_LISTED } from "../ttl/scope.ts";
import type { Assignment, RunOutcome } from "./assignment.ts";
import type { TranslatedDefinition } from "./definition.ts";
import { creatorOf, earlyRunNote, omissionOf, type RunParts } from "./run.ts";
import type { RunRange } from "./schedule.ts";
import { expiredBefore, shortestTtl, trackSourceTtl } from "./source-ttl.ts";

const EXPIRY_MARGIN_MS = 60_000;

interface Run {
  readonly assignment: Assignment;
  readonly definition: TranslatedDefinition;
  readonly border: bigint;
  readonly isEarly: boolean;
}

/** Computes and writes one run of a query in InfluxQL, which is one SELECT INTO for each measurement. */
export async function computeTranslatedRun(
  options: SessionServiceOptions,
  { guard, queries, into }: RunParts,
  run: Run,
): Promise<RunOutcome> {
  const { assignment, definition, border, isEarly } = run;
  const { session, request } = creatorOf(options, assignment, definition);
  trackSourceTtl(assignment, definition.reads, options);
  const { start, end, isPartlyExpired } = rangeOf(options, run);
  const query: TranslatedRun["query"] = async (statement) => {
    await guard.requireFor(session, needsToQuery(statement), request.sql);
    const result = await queries.run(session, statement, request, border, guard.watch(session.principal, statement));
    assert(result.kind === "rows", "a query returns rows");
    return result.rows;
  };
  const writing = { numbers: assignment.numbers, onTargets: undefined, isContinuous: true };
  const output = { points: 0, targets: 0 };
  const skipped: string[] = [];
  let overwritten = 0;
  let expired: ExpiredRows | undefined;
  let roundingNote: string | undefined;
  let failure: RingtideError | undefined;
  const user = session.principal.name;
  for await (const statement of definition.translated.statementsOf({ start, end, now: border, user, query })) {
    // Translating has checked the query, so an invalid one is reported before its first window ends.
    if (start >= end) break;
    request.signal.throwIfAborted();
    await guard.requireFor(session, needsToCopy(statement), request.sql);
    try {
      const outcome = await into.run(session, statement, request, border, writing);
      output.points += outcome.points;
      output.targets += outcome.targetCount;
      overwritten += outcome.lines?.mergedCount ?? 0;
      expired = addExpired(expired, outcome.expired);
      roundingNote ??= outcome.roundingNote;
      skipped.push(...outcome.skippedSources, ...outcome.skippedTargets);
    } catch (error) {
      // One measurement must not stop the others.
      if (!isErrorOfTarget(error)) throw error;
      failure ??= error;
      skipped.push(`skipped ${setIntoOf(statement).parent.join(".")}: ${error.message}`);
    }
    skipped.splice(MAX_LISTED);
  }
  if (start >= end) return {};
  if (failure !== undefined && output.targets === 0) throw failure;
  const since = formatTimestamp(start, options.precision, session.zone);
  const omission = omissionOf({ skippedSources: [], skippedTargets: skipped }, border, options, false);
  const warnings = [
    ...skipped,
    roundingNote ?? false,
    overwritten > 0 &&
      `${counted(overwritten, "point")} since ${since} overwrote earlier points with the same series and time: each tag that tells them apart must be in GROUP BY`,
    isEarly && earlyRunNote(since),
    isPartlyExpired &&
      `the window at ${since} was computed after its start had expired: give the source a longer duration`,
    expired !== undefined && expiredNote(expired, options.precision, session.zone),
  ].filter((warning) => warning !== false);
  return { output, ...(omission && { omission }), ...(warnings.length > 0 && { warning: warnings.join("; ") }) };
}

/**
 * A window that has begun to expire is not recomputed, because that would replace a correct result. It does get its
 * first result: InfluxDB expires whole shards, so its users often keep raw points for just the length of one window.
 */
function rangeOf(
  options: SessionServiceOptions,
  { assignment: { finalBefore }, definition: { schedule, reads }, border }: Run,
): RunRange & { readonly isPartlyExpired: boolean } {
  const windows = schedule.windowsOf(border);
  const startFrom = (time: bigint): bigint =>
    later(windows.start, earlier(schedule.windowStartFrom(time), schedule.incompleteFrom(border)));
  const writableFrom = finalBefore === undefined ? windows.start : startFrom(finalBefore);
  const edge = expiredBefore(shortestTtl(reads, options.cluster)?.ttlMs, options);
  if (edge === undefined) return { start: writableFrom, end: windows.end, isPartlyExpired: false };
  // Expiry advances while the run reads one measurement after the other.
  const start = later(writableFrom, startFrom(edge + ticksOf(EXPIRY_MARGIN_MS, options.precision)));
  return { start, end: windows.end, isPartlyExpired: start < edge };
}
