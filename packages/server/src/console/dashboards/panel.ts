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
import { resolveRange } from "./ranges.ts";
import { PanelReader, type Table } from "./reader.ts";
import { forKind, lastOf, mayEndEarly, orderByTime, ownRangeOf, selectsWholeSeries, withRange } from "./statement.ts";
import { readUnits } from "./units.ts";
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
  const nowMs = msOfTicks(now, precision);
  if (statement.kind !== "select") {
    const table = await reader.read(statement);
    return { ...table, before: [], units: table.columns.map(() => null), nowMs, hasOwnRange: false };
  }

  const options = { precision, zone: session.zone, now };
  const ownRange = ownRangeOf(statement, now);
  const range = ownRange ?? panelRange(statement, period, options);
  const isCurrent = range.to + 1n >= now;
  const select = adapted(statement, kind, ownRange === undefined ? range : undefined, isCurrent);
  const hasLength = range.from <= range.to;
  const plotted = kind !== "table" && !select.last && hasLength ? range : undefined;
  const table = await reader.read(select, { plotted, isSampled: kind === "xy", takesHints: true });
  const windows = resultWindows(select, options);

  const notes = new Set([...table.notes, ...notesOnInnerWindows(select, options)]);
  const lookUp: LookUp = async (subject, query) => {
    try {
      return (await reader.read(query)).rows;
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
      notes.add(`${subject} could not be read: ${error.message}`);
      return [];
    }
  };
  const last = lastOf(select);
  const lastPoint = async (direction: "asc" | "desc"): Promise<PanelResult["oldest"]> => {
    if (!isCurrent || last.items.length === 0) return undefined;
    const [row] = await lookUp("the age of the values", { ...last, orderBy: orderByTime(direction), limit: 1 });
    if (row === undefined) return undefined;
    const time = parseTimestamp(String(row[0]), options);
    return { series: String(row[1]), timeMs: msOfTicks(time, precision) };
  };
  const newest = await lastPoint("desc");
  const listsTimes = select.last
    ? kind === "value" || kind === "table"
    : kind === "table" && table.columns[0]?.name === "Time";
  const oldest = listsTimes ? undefined : await lastPoint("asc");
  const looksBack = kind === "plot" && hasLength && selectsWholeSeries(select);
  const beforeQuery = withRange(last, { from: MIN_TIME, to: range.from - 1n });
  const before = looksBack ? await lookUp("the values before the range", beforeQuery) : [];
  return {
    ...table,
    ...(await unitsOf(select, table, lookUp)),
    before: lastAsRows(before, select, table.columns),
    nowMs,
    ...(hasLength && { range: { from: String(range.from), to: String(range.to + 1n) } }),
    ...(windows && { windows }),
    hasOwnRange: ownRange !== undefined,
    ...(newest && { newestMs: newest.timeMs }),
    ...(oldest && { oldest }),
    mayEndEarly: mayEndEarly(statement, range.to, now),
    notes: [...notes],
  };
}

/** Nobody chose the start of "Last 24 hours", so it may move. Other ranges are exact, and their partial windows are marked. */
function panelRange(select: SelectStatement, period: DashboardRange, options: WindowOptions): TimeRange {
  const range = resolveRange(period, options.now, options);
  return "lastMs" in period ? withWholeFirstWindow(select, range, options) : range;
}

/** Runs a query for details. If it fails, the panel gets a note and keeps its rows. */
type LookUp = (subject: string, query: Statement) => Promise<Table["rows"]>;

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

async function unitsOf(
  select: SelectStatement,
  table: Table,
  lookUp: LookUp,
): Promise<Pick<PanelResult, "units" | "rowUnits">> {
  const known = await readUnits(select, (query) => lookUp("the units", query));
  const units = table.columns.map(({ name }) => (select.last ? null : unitOf(name, select, known)));
  if (!select.last) return { units };
  return { units, rowUnits: table.rows.map(([, series]) => unitOf(String(series), select, known)) };
}
