import { assert } from "@ringtide/common";
import { changesNothing, type Dialect } from "@ringtide/session";
import type { Statement } from "@ringtide/sql";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";
import { ClientNames } from "./client-names.ts";
import type { ClientSession } from "./client-session.ts";
import { Cursor } from "./cursor.ts";
import type { ExecuteResponse, FetchResponse } from "./generated/messages.ts";
import { blocksOf, rowsOf } from "./pages.ts";
import { SUCCESS } from "./status.ts";
import { type StatementTimes, tracingOf } from "./tracing.ts";
import type { PointCounts, UnalignedColumns } from "./unaligned.ts";

/** The result format: "rows" before IoTDB 1.0, "blocks" from then on. */
export type Form = "rows" | "blocks";

/** A client's request to execute a statement. */
export interface Execution {
  readonly statement: Statement;
  /** The statement's text, only for display. */
  readonly sql: string;
  /** The client's id for the statement. */
  readonly statementId: bigint;
  readonly fetchSize: number | undefined;
  readonly timeoutMs: bigint | undefined;
  readonly form: Form;
  /** When the statement arrived and was parsed. Absent for calls without SQL. */
  readonly times?: StatementTimes;
}

const DEFAULT_FETCH_ROWS = 10_000;
const MAX_FETCH_ROWS = 1_000_000;

function pageRows(fetchSize: number | undefined): number {
  return fetchSize === undefined || fetchSize < 1 ? DEFAULT_FETCH_ROWS : Math.min(fetchSize, MAX_FETCH_ROWS);
}

/** Executes a statement. The response to a query contains its first page. */
export async function execute(client: ClientSession, execution: Execution): Promise<ExecuteResponse> {
  const { statement, sql } = execution;
  const timeoutMs = Number(execution.timeoutMs ?? 0n);
  if (isQuery(statement, client.dialect))
    return client.ask(timeoutMs, (leftMs) => firstPage(client, execution, leftMs));
  await client.perform(statement, sql, timeoutMs);
  // Some clients fail without a query id.
  return { status: SUCCESS, query: client.nextStatement() };
}

async function firstPage(client: ClientSession, execution: Execution, timeoutMs: number): Promise<ExecuteResponse> {
  const { statement, sql, fetchSize, form, statementId, times } = execution;
  const counts = countsOfPoints(statement);
  const performed = counts === undefined ? statement : { ...statement, limit: undefined, offset: 0 };
  const result = await client.perform(performed, sql, timeoutMs);
  assert(result.kind === "rows", `${statement.kind} answers with rows`);
  const { told } = result;
  const openedMs = times?.nowMs() ?? 0;
  const rows = client.shown(result.rows);
  const names = new ClientNames(statement, rows, client.dialect.syntax, sql);
  const cursor = new Cursor(rows, names, counts);
  const query = client.keep(statementId, cursor);
  try {
    const { content } = await nextPage(cursor, fetchSize, form);
    const tracing = told && times && tracingOf(sql, told, openedMs, times);
    return { ...headerOf(cursor, client), ...content, status: SUCCESS, query, hasMore: !cursor.isDone, tracing };
  } catch (error) {
    client.closeQuery(query);
    throw error;
  }
}

function headerOf(cursor: Cursor, client: ClientSession) {
  const rows = cursor.result;
  const names = rows.columns.map(({ name }) => name);
  return {
    columns: names,
    types: rows.columns.map((column) => typeName(seriesTypeOf(column))),
    operation: rows.operation,
    ignoresTime: !rows.hasTime,
    places: cursor.places,
    ...storageGroupsFor(cursor, names, client),
    blockColumns: names.map((name) => cursor.places.get(name) ?? 0),
  };
}

/**
 * JDBC 0.13 uses the columns' storage groups as their catalogs. It also prefixes the names with them, unless a bit
 * marks the column as aliased. Clients of 0.13 read these bits without checking that they are present.
 */
function storageGroupsFor({ unaligned, result }: Cursor, names: readonly string[], client: ClientSession) {
  if (client.dialect.name !== "iotdb-0.13" || unaligned !== undefined || !result.hasTime) return { aliases: [] };
  return {
    storageGroups: names.map((name) => client.storageGroupOf(name)),
    aliases: Array.from({ length: Math.ceil(names.length / 8) }, () => -1),
  };
}

/** Returns the next page of a result. An empty page ends the query. */
export async function fetchMore(
  client: ClientSession,
  query: bigint,
  fetchSize: number,
  form: Form,
): Promise<FetchResponse> {
  const cursor = client.cursor(query);
  const { hasRows, content } = await nextPage(cursor, fetchSize, form);
  if (!hasRows) client.closeQuery(query);
  const isAligned = cursor.unaligned === undefined;
  return { status: SUCCESS, hasRows, isAligned, hasMore: !cursor.isDone, ...content };
}

async function nextPage(cursor: Cursor, fetchSize: number | undefined, form: Form) {
  const { columns, unaligned } = cursor;
  const rows = pageRows(fetchSize);
  if (unaligned !== undefined) return await nextUnalignedPage(cursor, unaligned, rows);
  const page = await cursor.next(rows);
  const content = form === "rows" ? { rows: rowsOf(page, columns) } : { blocks: blocksOf(page, columns) };
  return { hasRows: page.length > 0, content };
}

async function nextUnalignedPage(cursor: Cursor, unaligned: UnalignedColumns, points: number) {
  while (!cursor.isDone && !unaligned.hasPage(points)) {
    unaligned.add(await cursor.next(points));
    if (unaligned.isDone) await cursor.close();
  }
  const content = { unaligned: unaligned.take(points) };
  return { hasRows: content.unaligned.times.some((times) => times.length > 0), content };
}

/** With DISABLE ALIGN, LIMIT and OFFSET count the points of each series. Undefined for other statements. */
function countsOfPoints(statement: Statement): PointCounts | undefined {
  if (statement.kind !== "select" || statement.disableAlign === undefined) return undefined;
  return { offset: statement.offset, limit: statement.limit ?? Number.POSITIVE_INFINITY };
}

export function writesAndReturnsRows(kind: Statement["kind"]): boolean {
  return kind === "selectInto" || kind === "undoDeletion";
}

/** True for statements that return rows. */
export function isQuery(statement: Statement, { writes }: Dialect): boolean {
  if (writesAndReturnsRows(statement.kind)) return !writes.separatesQueries;
  // A call that returns no rows would lose the only copy of the token.
  return changesNothing(statement) || statement.kind === "createToken";
}
