import type { ExpiredRows } from "@ringtide/cluster";
import { assert, counted, type RingtideError } from "@ringtide/common";
import { formatTimestamp, type SelectIntoStatement, setIntoOf } from "@ringtide/sql";
import { needsToCopy, needsToQuery } from "../access/needs.ts";
import { addExpired, expiredNote } from "../expired-rows.ts";
import { isErrorOfTarget } from "../into/skipped-targets.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { TranslatedRun } from "../translator.ts";
import { MAX_LISTED } from "../ttl/scope.ts";
import type { Assignment, RunOutcome } from "./assignment.ts";
import type { Definition, TranslatedDefinition } from "./definition.ts";
import type { Finality } from "./finality.ts";
import { computeRun, earlyRunNote, omissionOf, type Run, type RunParts, sourceReaderOf, writingOf } from "./run.ts";
import type { RunRange } from "./schedule.ts";
import { type Division, tagKeysOf } from "./units.ts";

/** Computes and writes one run of a query in either language. */
export function computeAnyRun(
  options: SessionServiceOptions,
  parts: RunParts,
  run: Run<Definition>,
): Promise<RunOutcome> {
  const { definition } = run;
  return definition.translated === undefined
    ? computeRun(options, parts, { ...run, definition })
    : computeTranslatedRun(options, parts, { ...run, definition });
}

/** Computes and writes one run of a query in InfluxQL, which is one SELECT INTO for each measurement. */
async function computeTranslatedRun(
  options: SessionServiceOptions,
  parts: RunParts,
  run: Run<TranslatedDefinition>,
): Promise<RunOutcome> {
  const { guard, into } = parts;
  const { assignment, definition, border, isEarly, repair } = run;
  const { session, request } = sourceReaderOf(options, assignment, definition, repair?.within);
  const rows = definition.grid.rowsOf(run.range);
  const { start, end } = rows;
  const finality = finalityOfRun(run, rows);
  const output = { points: 0, targets: 0 };
  const skipped: string[] = [];
  let overwritten = 0;
  let skipsTargets = false;
  let expired: ExpiredRows | undefined;
  let roundingNote: string | undefined;
  let failure: RingtideError | undefined;
  for await (const statement of statementsOf(options, parts, { ...run, range: { start, end } })) {
    // Translating has checked the query, so an invalid one is reported before its first window ends.
    if (start >= end) break;
    request.signal.throwIfAborted();
    await guard.requireFor(session, needsToCopy(statement), request.sql);
    try {
      const writing = writingOf(run, rows, statement, () => finality);
      const outcome = await into.run(session, statement, request, border, writing);
      output.points += outcome.points;
      output.targets += outcome.targetCount;
      overwritten += outcome.lines?.mergedCount ?? 0;
      expired = addExpired(expired, outcome.expired);
      roundingNote ??= outcome.roundingNote;
      skipsTargets ||= outcome.skippedTargets.length > 0;
      skipped.push(...outcome.skippedSources, ...outcome.skippedTargets);
    } catch (error) {
      // One measurement must not stop the others.
      if (!isErrorOfTarget(error)) throw error;
      failure ??= error;
      skipsTargets = true;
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
    expired !== undefined && expiredNote(expired, options.precision, session.zone),
  ].filter((warning) => warning !== false);
  return {
    output,
    skipsTargets,
    ...(omission && { omission }),
    ...(warnings.length > 0 && { warning: warnings.join("; ") }),
  };
}

/** Returns the tag keys of GROUP BY, among which `*` stands for those that exist now. */
export async function divisionOfTranslated(
  options: SessionServiceOptions,
  parts: RunParts,
  assignment: Assignment,
  definition: TranslatedDefinition,
): Promise<Division> {
  if (definition.translated.joinsSeries) return undefined;
  const border = definition.schedule.first;
  const range = { start: border, end: border + 1n };
  for await (const { select } of statementsOf(options, parts, { assignment, definition, border, range })) {
    const keys = tagKeysOf(select);
    return keys.length > 0 ? keys : undefined;
  }
  return undefined;
}

/** A repair translates with all names, because the types of the fields depend on them. */
function statementsOf(
  options: SessionServiceOptions,
  { guard, queries }: RunParts,
  {
    assignment,
    definition,
    border,
    range,
  }: Pick<Run<TranslatedDefinition>, "assignment" | "definition" | "border" | "range">,
): AsyncIterable<SelectIntoStatement> {
  const { session, request } = sourceReaderOf(options, assignment, definition, undefined);
  const query: TranslatedRun["query"] = async (statement) => {
    await guard.requireFor(session, needsToQuery(statement), request.sql);
    const result = await queries.run(
      session,
      statement,
      { ...request, takesSets: true },
      border,
      guard.watch(session.principal, statement),
    );
    assert(result.kind === "rows", "a query returns rows");
    return result.rows;
  };
  return definition.translated.statementsOf({ ...range, now: border, user: session.principal.name, query });
}

/** If results depend on their run, all are final once the run has lost any of its rows. */
function finalityOfRun({ definition: { translated }, horizons }: Run<TranslatedDefinition>, rows: RunRange): Finality {
  const horizon = horizons.highest;
  const hasLostRows = horizon !== undefined && horizon > rows.start - translated.lookBackTicks;
  return translated.dependsOnRun && hasLostRows
    ? { horizon: rows.end, replaceableFrom: rows.end }
    : { horizon, replaceableFrom: horizon };
}
