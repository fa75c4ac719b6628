/* The table function `ringtide('…')`: the result of one SELECT in Ringtide's SQL. */

import type { Result, SqlParameters } from "@ringtide/client";
import { firstWordOf, hasInto, type Precision, parametersOfJson, parseExactJson } from "@ringtide/common";
import { type Column, type ColumnBatch, decodedBytesOf, type TimeVector } from "@ringtide/tsfile";
import { SqlError, SqlState } from "../base/errors.ts";
import { distinctNames, MAX_COLUMNS } from "../base/names.ts";
import type { QueryReference, TableColumn, TableSource, Vector } from "../base/tables.ts";
import { type ClusterAccess, execute } from "./series-source.ts";
import { columnTypeOf, tickVector, timeVector, valueVector } from "./vectors.ts";

/** Only running a query reveals its columns. A result up to this size is kept, so that the scan need not run it again. */
const MAX_KEPT_BYTES = 1024 * 1024;

export async function openQuery(
  access: ClusterAccess,
  { sql, params }: QueryReference,
  signal: AbortSignal,
): Promise<TableSource> {
  if (firstWordOf(sql) !== "SELECT" || hasInto(sql))
    throw new SqlError(SqlState.readOnly, "ringtide('…') takes one SELECT without INTO: send other statements to /sql");
  const precision = access.session.cluster.precision as Precision;
  const parameters = params === undefined ? undefined : parametersOf(params);
  const first = await execute(access, sql, signal, parameters);
  const kept = await readIfSmall(first);
  const columns = columnsOf(first, precision);
  const vectorOf = (batch: ColumnBatch, at: number): Vector => {
    const { role, type } = columns[at] as TableColumn;
    if (role === "time") return timeVector(batch.times as TimeVector, precision);
    if (role === "timeNs") return tickVector(batch.times as TimeVector);
    // The result's own columns are the last ones.
    const place = at - columns.length;
    const typed = { column: batch.columns.at(place) as Column, type: first.columns.at(place)?.type as string };
    return valueVector([typed], type, batch.rows, precision);
  };
  return {
    table: { kind: "query", schema: "", name: "ringtide", columns },
    explain: () => (params === undefined ? [sql] : [sql, `params: ${params}`]),
    async *read(scan, scanSignal, notice) {
      const result = kept === undefined ? await execute(access, sql, scanSignal, parameters) : first;
      if (JSON.stringify(result.columns) !== JSON.stringify(first.columns)) {
        await result.cancel();
        throw new SqlError("40001", "the columns of ringtide('…') changed during the statement: run it again");
      }
      const { notes } = result;
      for (const note of notes) notice(note);
      for await (const batch of kept ?? result.batches())
        yield { rows: batch.rows, vectors: scan.columns.map((at) => vectorOf(batch, at)) };
      for (const note of result.notes.slice(notes.length)) notice(note);
    },
  };
}

function parametersOf(params: string): SqlParameters {
  const parameters = parametersOfJson(parseExactJson(params));
  return "get" in parameters ? Object.fromEntries(parameters) : parameters;
}

async function readIfSmall(result: Result): Promise<readonly ColumnBatch[] | undefined> {
  const batches: ColumnBatch[] = [];
  let bytes = 0;
  for await (const batch of result.batches()) {
    bytes += decodedBytesOf(batch);
    if (bytes > MAX_KEPT_BYTES) return undefined;
    batches.push(batch);
  }
  return batches;
}

function columnsOf({ hasTime, columns: results }: Result, precision: Precision): readonly TableColumn[] {
  const columns: TableColumn[] = [];
  // A query that matches no series has neither rows nor columns, but a table needs a column.
  if (hasTime || results.length === 0) columns.push({ name: "time", key: "", role: "time", type: "timestamptz" });
  if (hasTime && precision === "ns") columns.push({ name: "_time_ns", key: "", role: "timeNs", type: "int8" });
  if (columns.length + results.length > MAX_COLUMNS) {
    const message = `ringtide('…') has more than ${MAX_COLUMNS} columns: select fewer series, or use ALIGN BY DEVICE`;
    throw new SqlError(SqlState.tooManyColumns, message);
  }
  const reserved = columns.map(({ name }) => name);
  const keys = results.map(({ name }) => name);
  for (const [at, name] of distinctNames(keys, reserved).entries())
    columns.push({ name, key: keys[at] as string, role: "field", type: columnTypeOf(results[at]?.type) });
  return columns;
}
