/* DELETE FROM with a condition on values, or with several time ranges. Both become range deletions under one number. */

import type { ClusterApi, Written } from "@ringtide/cluster";
import { counted, listed, RingtideError, supports, utf8Bytes } from "@ringtide/common";
import { type DeletedTimes, encodeRanges, type TimeRange } from "@ringtide/engine";
import { earlier, findDeletedSeries, later, type Note, plainNote, timeRangesOf, warningNote } from "@ringtide/query";
import type { DeleteDataStatement, Expression, Statement } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import type { Guard } from "../access/guard.ts";
import { lists, needsToQuery, on } from "../access/needs.ts";
import { notesOn } from "../access/view.ts";
import type { Deleter } from "../deleter.ts";
import type { Queries, WorkingQuery } from "../queries.ts";
import type { StatementRequest, StatementResult } from "../requests.ts";
import type { Session } from "../session.ts";
import { showRows } from "../show-rows.ts";
import { type DeletionReach, patternsOf, refuseMissing } from "../writes.ts";
import { withCountedPoints } from "./counted-points.ts";
import { MAX_RANGES, MAX_ROWS, MAX_SERIES_RANGES, RowFinder } from "./find-rows.ts";

type RowDeletion = DeleteDataStatement & { readonly rowCondition: Expression };
type Outcome = Written & { readonly notes: readonly Note[]; readonly summary?: string };

interface RowContext {
  readonly cluster: ClusterApi;
  readonly guard: Guard;
  readonly queries: Queries;
  readonly session: Session;
  readonly request: StatementRequest;
  readonly now: bigint;
}

/** The list of deletions stores the times, and has room for 4 MiB per user. */
const MAX_TIMES_BYTES = 1024 * 1024;
/** The list stores the time of each row up to this number, and otherwise the ranges of consecutive rows. */
const MAX_EXACT_ROWS = 100_000;
const MAX_LISTED = 5;
const TOO_MANY = `a statement can delete at most ${MAX_RANGES} time ranges or runs of consecutive rows, ${MAX_SERIES_RANGES} summed over its series, and ${MAX_ROWS} rows by value. Narrow the path or the time, or delete a long period as one time range`;

export function isRowDeletion(statement: Statement): statement is RowDeletion {
  return statement.kind === "deleteData" && statement.rowCondition !== undefined;
}

export async function deleteRows(
  statement: RowDeletion & DeletionReach,
  deleter: Deleter,
  context: RowContext,
): Promise<Outcome> {
  const ranges = timeRangesOf(statement.rowCondition, context.now);
  return await (ranges === undefined
    ? deleteByValue(statement, deleter, context)
    : withCountedPoints(statement, context, () => deleteRanges(statement, ranges, deleter, context)));
}

/** Like the deletion of one range, this needs no privilege to read. */
async function deleteRanges(
  statement: RowDeletion & DeletionReach,
  ranges: readonly TimeRange[],
  deleter: Deleter,
  context: RowContext,
): Promise<Outcome> {
  const { dialect } = context.session;
  const { aliasesCount, filter } = statement;
  const from = ranges[0]?.from;
  const to = ranges.at(-1)?.to;
  if (from === undefined || to === undefined)
    throw new RingtideError("SQL_SEMANTIC", "the time range to delete is empty");
  await withQuery(statement, context, (query) =>
    checkRanges(statement, ranges, query, filter ? query.askVisible : query.askLeaders),
  );
  const patterns = patternsOf(statement.paths, dialect);
  const times: DeletedTimes = { kind: "ranges", ranges: encodeRanges(ranges) };
  const affected = await deleter.delete({ kind: "points", patterns, from, to, times, aliasesCount, filter }, () =>
    refuseMissing(patterns, dialect.writes.deletionNeeds.data, filter),
  );
  return { affected, redirect: undefined, notes: [] };
}

async function checkRanges(
  statement: RowDeletion,
  ranges: readonly TimeRange[],
  { options }: WorkingQuery,
  ask: WorkingQuery["askLeaders"],
): Promise<void> {
  if (ranges.length < 2) return;
  if (ranges.length > MAX_RANGES) throw tooMany();
  const maxSeries = MAX_SERIES_RANGES / ranges.length;
  const series = await ask((cluster) => findDeletedSeries(statement, maxSeries, cluster, options));
  if (series.length > maxSeries) throw tooMany();
}

async function deleteByValue(
  statement: RowDeletion & DeletionReach,
  deleter: Deleter,
  context: RowContext,
): Promise<Outcome> {
  const { guard, session, request } = context;
  const { paths, aliasesCount, filter } = statement;
  // A deletion by tag is limited to what the user may read.
  if (filter === undefined)
    await guard.require(
      session.principal,
      on(
        "READ_TIMESERIES",
        paths.map(({ text }) => text),
      ),
      request.sql,
    );
  const patterns = patternsOf(paths, session.dialect);
  const found = await withQuery(statement, context, (query) =>
    findRows(statement, query, context, () =>
      refuseMissing(patterns, session.dialect.writes.deletionNeeds.data, filter),
    ),
  );
  if (!found.isComplete) throw tooMany();
  const byDevice = new Map(found.matches.keys().map((device) => [device, found.rangesOf(device)]));
  const devices = Array.from(byDevice, ([device, ranges]) => ({ device, ranges: encodeRanges(ranges) }));
  if (utf8Bytes(JSON.stringify(devices)).length > MAX_TIMES_BYTES)
    throw new RingtideError(
      "QUERY_TOO_LARGE",
      `the rows of ${devices.length} devices are too many for one deletion: narrow the path`,
    );
  const { retry } = deleter.origin.request;
  let affected = 0;
  // A retry may find nothing because its first attempt took effect. The groups then repeat that attempt's outcome.
  if (found.rows > 0 || retry) {
    const ranges = Array.from(byDevice.values()).flat();
    const all = ranges.length === 0 ? [0n] : ranges.flatMap(({ from, to }) => [from, to]);
    const range = { from: all.reduce(earlier), to: all.reduce(later) };
    const tested = { measurements: found.tested, checksums: ranges.map(({ checksum }) => checksum) };
    const times: DeletedTimes = { kind: "rows", devices };
    affected = await deleter.delete(
      { kind: "points", patterns, ...range, times, exactTimes: exactTimesOf(found), tested, aliasesCount, filter },
      () => undefined,
    );
  }
  const summary = `deleted ${counted(affected, "row")}`;
  const details = retry ? summary : summaryOf(found, affected);
  const kept = found.rows - affected;
  const changes =
    kept > 0
      ? [
          warningNote(
            `kept ${counted(kept, "row")} that other statements may have changed meanwhile: run the statement again`,
          ),
        ]
      : [];
  return { affected, redirect: undefined, summary, notes: [plainNote(details), ...changes, ...found.notes] };
}

function exactTimesOf({ hasRuns, rows, matches }: RowFinder): DeletedTimes | undefined {
  if (!hasRuns || rows > MAX_EXACT_ROWS) return undefined;
  const devices = Array.from(matches, ([device, { times }]) => ({
    device,
    ranges: encodeRanges(times.map((time) => ({ from: time, to: time }))),
  }));
  return { kind: "rows", devices };
}

function summaryOf({ rows, points, measurements }: RowFinder, affected: number): string {
  if (rows === 0) return "no row matches the condition, so nothing was deleted";
  const deleted = `deleted ${counted(affected, "row")}`;
  if (affected !== rows) return deleted;
  return `${deleted} with ${counted(points, "point")} of ${listed(Array.from(measurements), MAX_LISTED)}`;
}

/** Implements EXPLAIN. `countRanges` runs it as an ordinary query, which is enough for a condition on time. */
export async function explainRows(
  deletion: RowDeletion,
  context: RowContext,
  countRanges: () => Promise<StatementResult>,
): Promise<StatementResult> {
  const { guard, session, now } = context;
  const limited = <T>(act: (query: WorkingQuery) => Promise<T>): Promise<T> =>
    guard.limited(session, 0, () => withQuery(deletion, context, act));
  const ranges = timeRangesOf(deletion.rowCondition, now);
  if (ranges !== undefined) {
    await limited((query) => checkRanges(deletion, ranges, query, query.askVisible));
    return await countRanges();
  }
  return await limited(async (query) => {
    const statement = { kind: "explainDeletion", deletion, onlyNotes: true } as const;
    const onTags = (await query.open(statement, {})).notes ?? [];
    const found = await findRows(deletion, query, context, () => undefined);
    const rows = showRows(
      ["Devices", DataType.INT64, [BigInt(found.matches.size)]],
      ["Series", DataType.INT64, [BigInt(found.series.size)]],
      ["Points", DataType.INT64, [BigInt(found.points)]],
      ["Complete", DataType.BOOLEAN, [found.isComplete]],
    );
    const notes = [
      ...onTags,
      ...found.notes,
      ...notesOn(guard.viewOf(session.principal, needsToQuery(statement)), session.principal).map(plainNote),
    ];
    if (!found.isComplete) notes.unshift(plainNote(`counting stopped, and the deletion would be refused: ${TOO_MANY}`));
    return { kind: "rows", rows: { ...rows, notes }, served: () => "leader" };
  });
}

async function findRows(
  statement: RowDeletion,
  query: WorkingQuery,
  { cluster, guard, session, request }: RowContext,
  onNoSeries: () => void,
): Promise<RowFinder> {
  const matched = await query.askVisible((view) =>
    findDeletedSeries(statement, MAX_SERIES_RANGES, view, query.options),
  );
  if (matched.length === 0) onNoSeries();
  const finder = new RowFinder(query, statement.rowCondition, matched, supports(cluster.metaState, "deletedRuns"));
  await finder.find(async (paths) => await guard.require(session.principal, on("READ_TIMESERIES", paths), request.sql));
  return finder;
}

/** The caller counts against the user's limits. */
function withQuery<T>(
  deletion: RowDeletion,
  { guard, queries, session, request, now }: RowContext,
  act: (query: WorkingQuery) => Promise<T>,
): Promise<T> {
  // The tested series may lie outside the paths.
  const view = guard.rights.viewOf(session.principal.name, lists(["root"]));
  const watch = { view, check: () => undefined, end: () => undefined };
  return queries.use({ session, statement: { kind: "explainDeletion", deletion }, request, now, watch }, act);
}

function tooMany(): RingtideError {
  return new RingtideError("QUERY_TOO_LARGE", `the deletion is refused: ${TOO_MANY}`);
}
