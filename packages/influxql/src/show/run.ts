import { hasCode } from "@ringtide/common";
import { constantText, partsOfKey, textOfKey } from "@ringtide/query";
import type { Expression as Sql, TypeName } from "@ringtide/sql";
import { type ColumnBatch, columnFromValues, DataType } from "@ringtide/tsfile";
import type { Show } from "../ast.ts";
import type { StatementContext, Table } from "../context.ts";
import { keysIn, MeasurementReader, type Shape, type SummaryRow } from "../names/summary.ts";
import { showCardinality } from "./cardinality.ts";
import { measurementsWhere } from "./condition.ts";
import { showDatabases, showPolicies } from "./policies.ts";
import { databaseOf, Scope } from "./scope.ts";
import { RowLimit, streamedTable, type TextRow, textTable } from "./tables.ts";

/** Runs a SHOW statement. Without a condition on time it reads only the schema, so it also lists series without points. */
export async function* runShow(show: Show, context: StatementContext): AsyncIterable<Table> {
  if (show.cardinality !== undefined) return yield* showCardinality(show, context);
  switch (show.what) {
    case "databases":
      return yield await showDatabases(context);
    case "retention policies":
      return yield await showPolicies(databaseOf(show, context), context);
    case "measurements":
      return yield streamedTable("measurements", "name", measurementNames(show, context), show);
    case "series":
      return yield streamedTable(undefined, "key", seriesKeys(show, context), show);
    case "tag keys":
      return yield* shapeTables(show, context, ["tagKey"], tagRows);
    case "tag values":
      return yield* tagValues(show, context);
    case "field keys":
      return yield* shapeTables(show, context, ["fieldKey", "fieldType"], fieldRows);
  }
}

async function* measurementNames(show: Show, context: StatementContext): AsyncGenerator<readonly string[]> {
  // InfluxDB reports no missing database here, and Grafana tests a new data source with this statement.
  const scope = await Scope.of(show, context).catch((error: unknown) => {
    if (!hasCode(error, "STORAGE_GROUP_NOT_FOUND")) throw error;
  });
  for (const part of scope?.parts ?? []) {
    const within = (where: Sql | boolean): Scope => new Scope(context, [{ ...part, where }]);
    const { where } = part;
    const chosen =
      typeof where === "boolean" ? undefined : await measurementsWhere(where, (one) => within(one).measurementNames());
    for await (const some of within(where !== false).measurements({ of: "names" }))
      yield some.map(([name]) => name).filter((name) => chosen?.has(name) ?? true);
  }
}

function maxRows({ offset, limit }: Show): number | undefined {
  return limit === 0 ? undefined : Math.min(offset + limit, Number.MAX_SAFE_INTEGER);
}

async function* seriesKeys(show: Show, context: StatementContext): AsyncGenerator<readonly string[]> {
  const scope = await Scope.of(show, context);
  for await (const rows of scope.rows({ of: "series", limit: maxRows(show) }))
    yield rows.flatMap((row) =>
      keysIn(row).map((tags) => [...row.parts, ...(tags === "" ? [] : partsOfKey(tags))].map(partOfSeriesKey).join("")),
    );
}

/** Writes the measurement, a tag or its value as in line protocol. */
function partOfSeriesKey(text: string, at: number): string {
  if (at === 0) return text.replace(/[, ]/g, "\\$&");
  return (at % 2 === 1 ? "," : "=") + text.replace(/[, =]/g, "\\$&");
}

/** Yields a table for each measurement. LIMIT and OFFSET apply to each, as they do in SHOW TAG VALUES. */
async function* shapeTables(
  show: Show,
  context: StatementContext,
  columns: readonly string[],
  rowsOf: (shape: Shape) => readonly TextRow[],
): AsyncGenerator<Table> {
  const scope = await Scope.of(show, context);
  const reader = new MeasurementReader();
  // The measurements of a flat fleet have the same shape.
  let last: { readonly shape: Shape; readonly table: Table; readonly batches: readonly ColumnBatch[] } | undefined;
  for await (const some of scope.measurements({ of: "names" }))
    for (const [name, rows] of some) {
      const shape = reader.shapeOf(rows);
      if (last?.shape !== shape) {
        const table = textTable(name, columns, new RowLimit(show).take(rowsOf(shape)));
        last = { shape, table, batches: Array.from(table.batches) };
      }
      if (last.batches.length > 0) yield { ...last.table, name, batches: last.batches };
    }
}

async function* tagValues(show: Show, context: StatementContext): AsyncGenerator<Table> {
  const scope = await Scope.of(show, context);
  const keys = await scope.tagKeys(show.withKey);
  const asked = { of: "tag values", keys, limit: maxRows(show) } as const;
  for await (const some of scope.measurements(asked))
    for (const [name, rows] of some)
      yield { ...textTable(name, ["key", "value"], []), batches: valueBatches(rows, new RowLimit(show)) };
}

function* valueBatches(rows: readonly SummaryRow[], limit: RowLimit): Generator<ColumnBatch> {
  for (const row of rows) {
    const values = limit.take(keysIn(row)).map(textOfKey);
    const columns = [constantText(row.parts[1] as string, values.length), columnFromValues(DataType.TEXT, values)];
    if (values.length > 0) yield { rows: values.length, times: undefined, columns };
  }
}

/** The types of InfluxDB in its order, and the types whose values are printed like them. */
const FIELD_TYPES: readonly (readonly [string, readonly TypeName[]])[] = [
  ["float", ["FLOAT", "DOUBLE"]],
  ["integer", ["INT32", "INT64", "TIMESTAMP"]],
  ["string", ["TEXT", "STRING", "DATE", "BLOB"]],
  ["boolean", ["BOOLEAN"]],
];

function fieldRows({ fields }: Shape): readonly TextRow[] {
  return Array.from(fields).flatMap(([key, { types }]) =>
    FIELD_TYPES.filter(([, own]) => own.some((type) => types.includes(type))).map(([type]) => [key, type]),
  );
}

function tagRows({ tags }: Shape): readonly TextRow[] {
  return Array.from(tags, (key) => [key]);
}
