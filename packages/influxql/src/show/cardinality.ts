/* SHOW … CARDINALITY, which counts what the other SHOW statements list. */

import { hasCode, RingtideError } from "@ringtide/common";
import { partsOfKey, type TagSet, tagSetOf } from "@ringtide/query";
import { columnAt, columnFromValues, DataType, valueAt } from "@ringtide/tsfile";
import type { Expression, Show } from "../ast.ts";
import type { Context, StatementContext, Table } from "../context.ts";
import { policiesOf } from "../names/databases.ts";
import { keysIn, MeasurementReader, type SummaryRow } from "../names/summary.ts";
import { invalid } from "../select/errors.ts";
import { databaseOf, rangeOf, Scope } from "./scope.ts";

/** Up to this many devices, an estimate lists them, so that a series in several policies counts once. */
const MAX_LISTED_DEVICES = 100_000;
const MAX_GROUPS = 100_000;

/** As InfluxDB's errors name them. */
const SUBJECTS: Readonly<Partial<Record<Show["what"], string>>> = {
  series: "SERIES EXACT",
  measurements: "MEASUREMENT EXACT",
  "tag keys": "TAG KEY EXACT",
  "field keys": "FIELD KEY",
};

export async function* showCardinality(show: Show, context: StatementContext): AsyncGenerator<Table> {
  const { what, sources, where, limit, offset } = show;
  const { isExact = false, dimensions = [] } = show.cardinality ?? {};
  const hasClauses = where !== undefined || sources.length + dimensions.length + limit + offset > 0;
  if (!isExact && !hasClauses && (what === "series" || what === "measurements"))
    return yield {
      ...countTable(undefined, [], new Map([["", await estimate(show, context)]])),
      columns: ["cardinality estimation"],
    };
  if (what !== "tag values" && rangeOf(show, context) !== undefined)
    invalid(show, `SHOW ${SUBJECTS[what]} CARDINALITY doesn't support time in WHERE clause`);
  const scope = await Scope.of(show, context);
  const keys = await groupKeys(dimensions, scope);
  // Each series of the result has one row.
  if (offset > 0) return;
  const measurements = new Map<TagSet, number>();
  for await (const [name, counts] of countsByMeasurement(show, scope, keys, context)) {
    if (what !== "measurements") yield countTable(name, keys, counts);
    else for (const set of counts.keys()) add(measurements, set, 1);
  }
  yield countTable(undefined, keys, measurements);
}

/** Counts in all policies. As in InfluxDB, a database that does not exist has 0. */
async function estimate(show: Show, context: Context): Promise<number> {
  const policies = await policiesOf(context.query, databaseOf(show, context)).catch((error: unknown) => {
    if (hasCode(error, "STORAGE_GROUP_NOT_FOUND")) return [];
    throw error;
  });
  const databases = policies.map(({ path }) => path);
  const scope = new Scope(context, [{ databases, names: [], where: true, range: undefined }]);
  if (show.what === "measurements") return (await scope.measurementNames()).size;
  let devices = 0;
  for (const path of databases) {
    const { batches } = await context.query({ kind: "countDevices", path: { text: `${path}.**`, place: show.place } });
    for await (const batch of batches) devices += Number(valueAt(columnAt(batch, 0), 0));
  }
  if (devices > MAX_LISTED_DEVICES) return devices;
  let series = 0;
  for await (const rows of scope.rows({ of: "series" })) for (const row of rows) series += keysIn(row).length;
  return series;
}

async function groupKeys(dimensions: readonly Expression[], scope: Scope): Promise<readonly string[]> {
  const keys = new Set<string>();
  for (const one of dimensions) {
    if (one.kind === "name") keys.add(one.name);
    else if (one.kind !== "wildcard" && one.kind !== "pattern") invalid(one, "only tag dimensions allowed");
    else
      for (const key of await scope.tagKeys(one.kind === "pattern" ? { keys: one, isNegated: false } : undefined))
        keys.add(key);
  }
  return [...keys].sort();
}

type Counts = ReadonlyMap<TagSet, number>;

/** Only groups and the count of series need the list of all series. */
async function* countsByMeasurement(
  { what, withKey }: Show,
  scope: Scope,
  keys: readonly string[],
  context: Context,
): AsyncGenerator<readonly [string, Counts]> {
  const reader = new MeasurementReader();
  const valueKeys = withKey === undefined ? [] : await scope.tagKeys(withKey);
  // As in InfluxDB, each series counts as having all fields of its measurement.
  const fields = new Map<string, number>();
  for await (const some of what === "field keys" ? scope.unfiltered.measurements({ of: "names" }) : [])
    for (const [name, rows] of some) fields.set(name, reader.shapeOf(rows).fields.size);
  const of = keys.length > 0 || what === "series" ? "series" : what === "tag values" ? what : "names";
  const itemsOf = (tags: ReadonlyMap<string, string>): Iterable<string> =>
    what === "tag keys" ? tags.keys() : valueKeys.flatMap((key) => tags.get(key) ?? []);
  for await (const some of scope.measurements({ of, keys: valueKeys }))
    for (const [name, rows] of some) {
      let counts: Counts;
      if (of === "series")
        counts = await countInGroups(rows, keys, what.startsWith("tag") ? itemsOf : undefined, context);
      else if (of === "tag values") counts = new Map([["", await countValues(rows, context)]]);
      else counts = new Map([["", reader.shapeOf(rows).tags.size]]);
      yield [name, what === "field keys" ? new Map(counts.keys().map((set) => [set, fields.get(name) ?? 0])) : counts];
    }
}

/** A value of several tags counts once. */
async function countValues(rows: readonly SummaryRow[], { pacer }: Context): Promise<number> {
  const values = new Set<string>();
  for (const row of rows) {
    if (pacer.isDue) await pacer.pace();
    for (const value of keysIn(row)) values.add(value);
  }
  return values.size;
}

/** Counts the distinct items of the series in each group, or without `itemsOf` the series. */
async function countInGroups(
  rows: readonly SummaryRow[],
  keys: readonly string[],
  itemsOf: ((tags: ReadonlyMap<string, string>) => Iterable<string>) | undefined,
  { pacer }: Context,
): Promise<Counts> {
  const counts = new Map<TagSet, number>();
  const seen = new Map<TagSet, Set<string>>();
  for (const row of rows) {
    if (pacer.isDue) await pacer.pace();
    if (keys.length === 0) add(counts, "", keysIn(row).length);
    else
      for (const series of keysIn(row)) {
        const tags = tagsOf(series);
        const set = tagSetOf(keys.map((key) => tags.get(key) ?? ""));
        add(counts, set, 1);
        if (itemsOf === undefined) continue;
        const items = seen.get(set) ?? new Set();
        for (const item of itemsOf(tags)) items.add(item);
        seen.set(set, items);
        counts.set(set, items.size);
      }
  }
  return counts;
}

function tagsOf(series: string): ReadonlyMap<string, string> {
  const parts = partsOfKey(series);
  const tags = new Map<string, string>();
  for (let at = 1; at < parts.length; at += 2) tags.set(parts[at - 1] as string, parts[at] as string);
  return tags;
}

function add(counts: Map<TagSet, number>, set: TagSet, count: number): void {
  if (counts.set(set, (counts.get(set) ?? 0) + count).size > MAX_GROUPS)
    throw new RingtideError("QUERY_TOO_LARGE", `GROUP BY gives more than ${MAX_GROUPS} counts: group by fewer tags`);
}

function countTable(name: string | undefined, keys: readonly string[], counts: Counts): Table {
  const partitions = Array.from(counts.keys())
    .filter((set) => name === undefined || counts.get(set) !== 0)
    .sort();
  const column = columnFromValues(
    DataType.INT64,
    partitions.map((set) => BigInt(counts.get(set) ?? 0)),
  );
  const batch = {
    rows: partitions.length,
    times: undefined,
    columns: [column],
    partitions,
    ends: partitions.map((_, at) => at + 1),
  };
  return { name, columns: ["count"], types: ["INT64"], keys, batches: [batch] };
}
