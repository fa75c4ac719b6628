/* Answers `console/panel`. The browser sends the statement, so this call trusts it no more than `/sql` does. */

import { checkedPanel, checkedRange } from "@ringtide/cluster";
import { msOfTicks, RingtideError } from "@ringtide/common";
import type { DashboardRange, Panel, PanelResult } from "@ringtide/proto";
import type { TimeRange } from "@ringtide/query";
import type { Session } from "@ringtide/session";
import { changesNothing } from "@ringtide/session";
import { type ParsedStatement, parseTimestamp, type SelectStatement, type Statement } from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import { upgradedPanelText } from "../../operator/dashboards.ts";
import type { ConsoleRequest } from "../call.ts";
import { lastAsRows, unitOf } from "./columns.ts";
import { MAX_LISTED } from "./newest.ts";
import { readNewestTable } from "./newest-table.ts";
import { resolveRange } from "./ranges.ts";
import { MAX_COLUMNS, MAX_ROWS, PanelReader, type ReadOptions, type Table } from "./reader.ts";
import {
  allowsNewestFirst,
  byDevice,
  forKind,
  hasPeriods,
  lastOf,
  mayEndEarly,
  orderByTime,
  ownRangeOf,
  selectsWholeSeries,
  withRange,
  withTimesOfLastValues,
} from "./statement.ts";
import { readUnits } from "./units.ts";
import { valueTable } from "./values.ts";
import { notesOnInnerWindows, resultWindows, type WindowOptions, withWholeFirstWindow } from "./windows.ts";

export async function parsePanel(
  { serving, signal }: ConsoleRequest,
  session: Session,
  sql: string,
): Promise<ParsedStatement> {
  const statement = await serving.sessions.parse(session, sql, { consistency: "mid", signal });
  if (changesNothing(statement)) return statement;
  throw new RingtideError(
    "REQUEST_INVALID",
    "a panel runs only statements that change nothing, such as SELECT and SHOW",
  );
}

export async function runPanel(request: ConsoleRequest): Promise<PanelResult> {
  const { serving, principal, body } = request;
  const { sessions, cluster } = serving;
  const { precision } = cluster.record;
  const { kind, sql: sent } = checkedPanel({ title: "", kind: body["kind"], sql: body["sql"] }, "the panel");
  const sql = upgradedPanelText(cluster, sent);
  const period = checkedRange(body["range"]);
  const { zone = "" } = body;
  if (typeof zone !== "string") throw new RingtideError("REQUEST_INVALID", "zone must be a string");
  const session = sessions.requestSession({ session: 0, principal, zone });
  const statement = await parsePanel(request, session, sql);
  const reader = new PanelReader(request, session, sql);
  const now = cluster.time.nowTicks();
  if (statement.kind === "select") {
    const options = { precision, zone: session.zone, now };
    return selectedResult(statement, kind, { reader, period, options, notes: new Set() });
  }
  const rest = { before: [], nowMs: msOfTicks(now, precision), hasOwnRange: false };
  if (kind === "value")
    return { ...valueTable(await reader.readValues(statement), []), ...rest, computedFrom: "points" };
  const { isTooWide: _, ...table } = await reader.read(statement);
  return { ...table, ...rest, units: table.columns.map(() => null) };
}

interface PanelRun {
  readonly reader: PanelReader;
  readonly period: DashboardRange;
  readonly options: WindowOptions;
  /** Those that come after the notes of the statement. */
  readonly notes: Set<string>;
}

/** Runs a query for details. If it fails, the panel gets a note and keeps its rows. */
async function lookUp<Result>(subject: string, query: Promise<Result>, run: PanelRun): Promise<Result | undefined> {
  try {
    return await query;
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
    run.notes.add(`${subject} could not be read: ${error.message}`);
    return undefined;
  }
}

/** Finds the oldest or the newest of the last points of the series that the statement reads. */
async function lastPoint(
  select: SelectStatement,
  direction: "asc" | "desc",
  run: PanelRun,
): Promise<PanelResult["oldest"]> {
  const { reader, options } = run;
  const query = { ...lastOf(select), orderBy: orderByTime(direction), limit: 1 };
  if (query.items.length === 0) return undefined;
  const row = (await lookUp("the age of the values", reader.read(query), run))?.rows[0];
  if (row === undefined) return undefined;
  const time = parseTimestamp(String(row[0]), options);
  return { series: String(row[1]), timeMs: msOfTicks(time, options.precision) };
}

async function selectedResult(statement: ParsedSelect, kind: Panel["kind"], run: PanelRun): Promise<PanelResult> {
  const { reader, period, options, notes } = run;
  const { now, precision } = options;
  const ownRange = ownRangeOf(statement, now);
  const range = ownRange ?? panelRange(statement, period, options);
  const isCurrent = range.to + 1n >= now;
  const select = adapted(statement, kind, ownRange === undefined ? range : undefined, isCurrent);
  const hasLength = range.from <= range.to;
  // This is read first, so that a value which is older than it has been superseded, and was not merely read earlier.
  const listsAges = select.last && (kind === "value" || kind === "table");
  const oldest = isCurrent && !listsAges ? await lastPoint(select, "asc", run) : undefined;
  const table =
    kind === "value" && !select.last
      ? await computedValues(select, run)
      : await rowsOf(select, kind, hasLength ? range : undefined, run);
  if (table === undefined) {
    if (kind === "table") notes.add("the result has too many columns, so the newest value of each is listed");
    return selectedResult(statement, "value", run);
  }
  for (const note of notesOnInnerWindows(select, options)) notes.add(note);
  const windows = resultWindows(select, options);
  const newest = isCurrent ? await lastPoint(select, "desc", run) : undefined;
  const listsTimes = kind === "table" && table.columns[0]?.name === "Time";
  const looksBack = kind === "plot" && hasLength && selectsWholeSeries(select);
  const beforeQuery = withRange(lastOf(select), { from: MIN_TIME, to: range.from - 1n });
  const before = looksBack
    ? await lookUp("the values before the range", reader.read(beforeQuery, { maxRows: MAX_ROWS }), run)
    : undefined;
  return {
    ...table,
    before: lastAsRows(before?.rows ?? [], select, table.columns),
    nowMs: msOfTicks(now, precision),
    ...(hasLength && { range: { from: String(range.from), to: String(range.to + 1n) } }),
    ...(windows && { windows }),
    hasOwnRange: ownRange !== undefined,
    ...(newest && { newestMs: newest.timeMs }),
    ...(oldest && !listsTimes && { oldest }),
    mayEndEarly: mayEndEarly(statement, range.to, now),
    notes: [...new Set([...table.notes, ...notes])],
  };
}

type Content = Table & Pick<PanelResult, "units" | "rowUnits" | "computedFrom">;

/** How the panel's own statement is read, unlike the queries for details. */
async function ownOptions(select: SelectStatement, run: PanelRun): Promise<ReadOptions> {
  const meterEnds = await lookUp("the last readings of the meters", run.reader.readMeterEnds(select, run.options), run);
  return { takesHints: true, meterEnds };
}

/** Returns undefined if the result is not plotted over time, and has more columns than anybody could read. */
async function rowsOf(
  select: SelectStatement,
  kind: Panel["kind"],
  range: TimeRange | undefined,
  run: PanelRun,
): Promise<Content | undefined> {
  const { reader, options } = run;
  const how = { ...(await ownOptions(select, run)), isSampled: kind === "xy" };
  const { isTooWide, ...table } =
    kind === "table" && allowsNewestFirst(select)
      ? await readNewestTable(select, reader, how, options)
      : await reader.read(select, { ...how, plotted: kind === "table" || select.last ? undefined : range });
  if (isTooWide && kind !== "xy") return undefined;
  const known = await unitsOf(select, run);
  const units = table.columns.map(({ name }) => (select.last ? null : unitOf(name, select, known)));
  if (!select.last) return { ...table, units };
  return { ...table, units, rowUnits: table.rows.map(([, series]) => unitOf(String(series), select, known)) };
}

async function computedValues(statement: SelectStatement, run: PanelRun): Promise<Content> {
  const { reader, options } = run;
  const known = await unitsOf(statement, run);
  // Joined by time, devices with their own timestamps give a number of cells that grows with the square of the fleet.
  const select = known.size > MAX_COLUMNS ? byDevice(statement) : statement;
  const values = await reader.readValues(select, await ownOptions(select, run));
  const timesQuery = values.hasTime ? undefined : withTimesOfLastValues(select);
  const times = timesQuery && (await lookUp("the age of the values", reader.readValues(timesQuery), run));
  const units = values.columns.map(({ name }) => unitOf(name, select, known));
  const table = valueTable(values, units, times);
  if (resultWindows(select, options) !== undefined) return { ...table, computedFrom: "windows" };
  return { ...table, computedFrom: hasPeriods(select) ? "periods" : "points" };
}

function unitsOf(select: SelectStatement, run: PanelRun): Promise<ReadonlyMap<string, string | null>> {
  const read = async (query: Statement): Promise<Table["rows"]> =>
    (await lookUp("the units", run.reader.read(query, { maxRows: MAX_LISTED }), run))?.rows ?? [];
  return readUnits(select, read, MAX_LISTED);
}

/** Nobody chose the start of "Last 24 hours", so it may move. Other ranges are exact, and their partial windows are marked. */
function panelRange(select: SelectStatement, period: DashboardRange, options: WindowOptions): TimeRange {
  const range = resolveRange(period, options.now, options);
  return "lastMs" in period ? withWholeFirstWindow(select, range, options) : range;
}

type ParsedSelect = ParsedStatement & SelectStatement;

/**
 * SELECT LAST ignores the start of the range, so that a silent sensor is marked as stale instead of disappearing. It
 * ignores an end that is not in the past, or a sensor whose clock is ahead would show old values as current.
 */
function adapted(
  statement: ParsedSelect,
  kind: Panel["kind"],
  range: TimeRange | undefined,
  isCurrent: boolean,
): ParsedSelect {
  const select = forKind(statement, kind);
  if (range === undefined) return select;
  if (!select.last) return withRange(select, range);
  return isCurrent ? select : withRange(select, { from: MIN_TIME, to: range.to });
}
