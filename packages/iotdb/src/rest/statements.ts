import { RingtideError } from "@ringtide/common";
import { type HttpResponse, notesHeader } from "@ringtide/http";
import { noteText } from "@ringtide/query";
import { ownPath, type Statement } from "@ringtide/sql";
import { isQuery, writesAndReturnsRows } from "../queries.ts";
import { selectOf, seriesItem } from "../selects.ts";
import type { Call } from "./call.ts";
import type { Fields } from "./fields.ts";
import { insertStatement } from "./inserts.ts";
import { success } from "./responses.ts";
import { dataSet, jsonCells } from "./results.ts";

/** The handlers of `query`, `nonQuery` and `fastLastQuery`. */

const DEFAULT_ROW_LIMIT = 10_000;

export async function query(call: Call): Promise<HttpResponse> {
  const fields = await call.fields();
  const sql = fields.string("sql");
  const statement = await call.parse(sql);
  if (!isQuery(statement, call.session.dialect))
    throw new RingtideError("SQL_SEMANTIC", "the statement returns no rows: send it to nonQuery");
  return respond(call, fields, statement, sql);
}

/** Returns the last point of every series below a path, which is given as a list of its nodes. */
export async function fastLastQuery(call: Call): Promise<HttpResponse> {
  const fields = await call.fields();
  const sent = [...fields.strings("prefix_paths"), "**"].join(".");
  if (!sent.startsWith("root."))
    throw new RingtideError("PATH_INVALID", 'prefix_paths must be the nodes of one path, such as ["root", "plant"]');
  const path = ownPath(sent, call.caller.node.sessions.quotesKeywords);
  return respond(call, fields, { ...selectOf([seriesItem(path)], {}), last: true }, `last data of ${sent}`);
}

function respond(call: Call, fields: Fields, statement: Statement, sql: string): Promise<HttpResponse> {
  const maxRows = fields.has("row_limit") ? fields.number("row_limit") : DEFAULT_ROW_LIMIT;
  if (!Number.isInteger(maxRows) || maxRows < 1) throw fields.reader("row_limit").expected("a positive integer");
  const isSelect = statement.kind === "select" || statement.kind === "selectInto";
  return call.query({
    statement,
    sql,
    style: { maxRows, ticksPerUnit: 1n, cells: jsonCells },
    format: (table, { columns, hasTime }) => dataSet({ columns, isSelect, hasTime }, table),
  });
}

export async function nonQuery(call: Call): Promise<HttpResponse> {
  const sql = (await call.fields()).string("sql");
  return call.caller.node.sessions.writeGate.runSql(call.sender, [sql], () => executeNonQuery(call, sql));
}

async function executeNonQuery(call: Call, sql: string): Promise<HttpResponse> {
  const statement = await call.parse(sql);
  if (statement.kind === "insert") return insertStatement(call, statement, sql);
  if (!writesAndReturnsRows(statement.kind) && isQuery(statement, call.session.dialect))
    throw new RingtideError("SQL_SEMANTIC", "the statement returns rows: send it to query");
  const { calls } = call.host;
  const sinceMs = calls.nowMs;
  const result = await call.perform(statement, sql);
  if (result.kind === "rows") await result.rows.batches[Symbol.asyncIterator]().return?.();
  calls.done("write", sinceMs);
  if (result.kind === "rows") return success(statement.kind === "undoDeletion" ? result.rows.notes?.map(noteText) : []);
  // Existing programs may compare the message of a deletion with SUCCESS_STATUS.
  const { notes = [] } = result;
  const response = success(notes.filter(({ kind }) => kind !== "undo").map(noteText));
  const undoNotes = notes.filter(({ kind }) => kind === "undo").map(noteText);
  return { ...response, headers: { ...response.headers, ...notesHeader(undoNotes) } };
}
