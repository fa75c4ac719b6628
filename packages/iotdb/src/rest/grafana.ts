import { RingtideError, TICKS_PER_MS } from "@ringtide/common";
import type { HttpResponse } from "@ringtide/http";
import { changesNothing } from "@ringtide/session";
import { callOf, type Expression, type Statement } from "@ringtide/sql";
import { type Column, valuesIn, valueText } from "@ringtide/tsfile";
import { timeLimit } from "../selects.ts";
import type { Call } from "./call.ts";
import { MAX_NAMES } from "./fields.ts";
import { JsonReader } from "./json-reader.ts";
import { dataSet, grafanaCells, JSON_HEADERS } from "./results.ts";

/** The handlers for IoTDB's Grafana plugin. It cannot send a row limit, so only the size of a result is limited. */

const NO_LIMIT = Number.POSITIVE_INFINITY;

/** Matches the range of GROUP BY up to its end, such as `GROUP BY ([1700000000000, 1700003600000`. */
const WINDOW_RANGE = /(\bgroup\s+by\s*(?:time\s*)?\(\s*[[(])([^,]{1,100}),([^,\])]{1,100})/i;
/** Matches a time in milliseconds. A longer number, as from `${__from}000`, is already in a finer unit. */
const MILLISECONDS = /^\s*-?\d{1,13}(?![\w./:-])/;

/** Matches each node of a path. Within backquotes, a dot belongs to the name. */
const NODES = /(?:`[^`]*`)+|[^.]+/g;

/** The plugin and Grafana's `$__from` and `$__to` put milliseconds into the text of GROUP BY. */
function withTicks(control: string, ticksPerMs: bigint): string {
  const converted = (time: string) => time.replace(MILLISECONDS, (ms) => String(BigInt(ms) * ticksPerMs));
  return control.replace(
    WINDOW_RANGE,
    (_, head: string, start: string, end: string) => `${head}${converted(start)},${converted(end)}`,
  );
}

/** Runs the query of a panel. Times in the request and the response are milliseconds. */
export async function expression(call: Call): Promise<HttpResponse> {
  const fields = await call.fields();
  const ticksPerUnit = TICKS_PER_MS[call.caller.node.cluster.record.precision];
  const [startMs, endMs] = [Math.floor(fields.number("start_time")), Math.floor(fields.number("end_time"))];
  const optional = (name: string) => (fields.has(name) ? fields.string(name).trim() : "");
  const condition = optional("condition");
  const sql = [
    `SELECT ${fields.strings("expression").join(", ")} FROM ${fields.strings("prefix_path").join(", ")}`,
    condition && `WHERE ${condition}`,
    withTicks(optional("control"), ticksPerUnit),
  ]
    .filter((part) => part !== "")
    .join(" ");
  const select = await call.parse(sql);
  if (select.kind !== "select") throw onlyReads();
  // The range is added to the parsed condition, so that an OR in the condition cannot escape it.
  const range = [timeLimit(">=", BigInt(startMs) * ticksPerUnit), timeLimit("<=", BigInt(endMs) * ticksPerUnit)];
  return call.query({
    statement: { ...select, where: callOf("and", [...range, ...termsOf(select.where)]) },
    sql,
    style: { maxRows: NO_LIMIT, ticksPerUnit, cells: grafanaCells },
    format: (table, { columns, hasTime }) => {
      // Older plugins show a 0 for each column that has no timestamps, whatever its values are.
      const times = hasTime ? table.times : [Array.from({ length: table.rows }, () => endMs).join(",")];
      return dataSet({ columns: table.rows > 0 ? columns : [], isSelect: true, hasTime: true }, { ...table, times });
    },
  });
}

function termsOf(where: Expression | undefined): readonly Expression[] {
  if (where === undefined) return [];
  return where.kind === "call" && where.function === "and" ? where.inputs : [where];
}

function onlyReads(): RingtideError {
  return new RingtideError("SQL_SEMANTIC", "a dashboard can only read: use SELECT without INTO, SHOW or COUNT");
}

/** Returns the values of a dashboard variable: the first column of a query. */
export async function variable(call: Call): Promise<HttpResponse> {
  const sql = (await call.fields()).string("sql");
  const statement = await call.parse(sql);
  if (!changesNothing(statement)) throw onlyReads();
  return firstColumn(call, statement, sql);
}

/** Returns the children of a path, which is given as a list of its nodes, for the plugin's drop-down lists. */
export async function node(call: Call): Promise<HttpResponse> {
  const reader = new JsonReader(await call.text(), "the body");
  const nodes = reader.readStrings(MAX_NAMES);
  reader.expectEnd();
  if (nodes.length === 0) return { status: 200, headers: JSON_HEADERS, body: "[]" };
  const sql = `SHOW CHILD PATHS ${nodes.join(".")}`;
  return firstColumn(call, await call.parse(sql), sql);
}

function firstColumn(call: Call, statement: Statement, sql: string): Promise<HttpResponse> {
  const cells = (column: Column) =>
    valuesIn(column).flatMap((value) => {
      if (value === null) return [];
      const text = valueText(column.type, value);
      return JSON.stringify(statement.kind === "showChildPaths" ? (text.match(NODES)?.at(-1) ?? text) : text);
    });
  return call.query({
    statement,
    sql,
    width: 1,
    style: { maxRows: NO_LIMIT, ticksPerUnit: 1n, cells },
    format: ({ columns: [parts = []] }) => ["[", ...parts, "]"],
  });
}
