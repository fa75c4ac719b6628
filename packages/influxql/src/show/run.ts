import type { TypeName } from "@ringtide/sql";
import type { KeyChoice, Show } from "../ast.ts";
import type { Context, Table } from "../context.ts";
import { pathsOf, policyName } from "../names/databases.ts";
import { MeasurementReader } from "../names/summary.ts";
import { showCondition } from "./condition.ts";
import { showDatabases, showPolicies } from "./policies.ts";
import { databaseOf, Scope } from "./scope.ts";
import { limited, streamedTable, textTable } from "./tables.ts";

/** Runs a SHOW statement. It reads the schema only, so it also lists series without points. */
export async function* runShow(show: Show, context: Context): AsyncIterable<Table> {
  switch (show.what) {
    case "databases":
      return yield await showDatabases(context);
    case "retention policies":
      return yield await showPolicies(databaseOf(show, context), context);
    case "measurements":
      return yield streamedTable("measurements", "name", measurementNames(show, await Scope.of(show, context)), show);
    case "series":
      return yield streamedTable(undefined, "key", seriesKeys(show, await Scope.of(show, context)), show);
    case "tag keys":
      return yield* tagKeys(show, await Scope.of(show, context));
    case "tag values":
      return yield* tagValues(show, await Scope.of(show, context), context);
    case "field keys":
      return yield* fieldKeys(show, context);
  }
}

async function* measurementNames(show: Show, scope: Scope): AsyncGenerator<readonly string[]> {
  for await (const some of scope.measurements({ of: "names", tagCondition: showCondition(show.where) }))
    yield some.map(([name]) => name);
}

function mostRows({ offset, limit }: Show): number | undefined {
  return limit === 0 ? undefined : Math.min(offset + limit, Number.MAX_SAFE_INTEGER);
}

async function* seriesKeys(show: Show, scope: Scope): AsyncGenerator<readonly string[]> {
  const limit = scope.isExact ? mostRows(show) : undefined;
  for await (const rows of scope.rows({ of: "series", tagCondition: showCondition(show.where), limit }))
    yield rows.map(({ parts }) => parts.map(partOfSeriesKey).join(""));
}

/** Writes the measurement, a tag or its value as in line protocol. */
function partOfSeriesKey(text: string, at: number): string {
  if (at === 0) return text.replace(/[, ]/g, "\\$&");
  return (at % 2 === 1 ? "," : "=") + text.replace(/[, =]/g, "\\$&");
}

/** LIMIT and OFFSET apply to each measurement, here and in the following statements. */
async function* tagKeys(show: Show, scope: Scope): AsyncGenerator<Table> {
  const reader = new MeasurementReader();
  for await (const some of scope.measurements({ of: "names", tagCondition: showCondition(show.where) }))
    for (const [name, rows] of some) {
      const keys = Array.from(reader.shapeOf(rows).tags, (key) => [key]);
      if (keys.length > show.offset) yield textTable(name, ["tagKey"], limited(keys, show));
    }
}

async function* tagValues(show: Show, scope: Scope, context: Context): AsyncGenerator<Table> {
  const keys = await chosenKeys(show.withKey, scope, context);
  const limit = scope.isOneMeasurement ? mostRows(show) : undefined;
  for await (const some of scope.measurements({
    of: "tag values",
    keys,
    tagCondition: showCondition(show.where),
    limit,
  }))
    for (const [name, rows] of some) {
      const pairs = limited(rows, show).map(({ parts }) => parts.slice(1));
      yield textTable(name, ["key", "value"], pairs);
    }
}

async function chosenKeys(choice: KeyChoice | undefined, scope: Scope, context: Context): Promise<readonly string[]> {
  const { keys = [], isNegated = true } = choice ?? {};
  if (!isNegated && !("kind" in keys)) return keys;
  const all = new Set<string>();
  const reader = new MeasurementReader();
  for await (const some of scope.measurements({ of: "names" }))
    for (const [, rows] of some) for (const key of reader.shapeOf(rows).tags) all.add(key);
  const named = "kind" in keys ? await context.names.matching(keys, all) : new Set(keys);
  return Array.from(all).filter((key) => named.has(key) !== isNegated);
}

/** The types of InfluxDB in its order, and the types whose values are printed like them. */
const FIELD_TYPES: readonly (readonly [string, readonly TypeName[]])[] = [
  ["float", ["FLOAT", "DOUBLE"]],
  ["integer", ["INT32", "INT64", "TIMESTAMP"]],
  ["string", ["TEXT", "STRING", "DATE", "BLOB"]],
  ["boolean", ["BOOLEAN"]],
];

/** Unlike the other statements, it covers only the policy of FROM or of the request. */
async function* fieldKeys(show: Show, context: Context): AsyncGenerator<Table> {
  const { database, policy: own } = databaseOf(show, context);
  const fallback = context.policy || own;
  const policies = new Set(show.sources.map(({ policy }) => policy || fallback));
  const paths: string[] = [];
  for (const policy of policies.size === 0 ? [fallback] : policies)
    paths.push(...(await pathsOf(context.query, policyName(database, policy))));
  const reader = new MeasurementReader();
  for await (const some of new Scope(context, paths, show.sources).measurements({ of: "names" }))
    for (const [name, rows] of some) {
      const fields = Array.from(reader.shapeOf(rows).fields).flatMap(([key, { types }]) =>
        FIELD_TYPES.filter(([, own]) => own.some((type) => types.includes(type))).map(([type]) => [key, type]),
      );
      yield textTable(name, ["fieldKey", "fieldType"], limited(fields, show));
    }
}
