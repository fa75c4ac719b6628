/* SHOW MEASUREMENT COLUMNS: merges the summaries of the groups into one row for each tag and field. */

import { AUTOGEN, policyOfPath } from "@ringtide/common";
import type { SummaryStatement } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import type { ResultSet } from "../api.ts";
import { type ColumnEntry, fieldsIn, partsOfKey } from "../summary-rows.ts";
import { batchRows, type KeyedRow } from "./keyed-rows.ts";
import { ClosingBatches, type QueryRun, showResult } from "./reply.ts";

type Summaries = AsyncIterable<readonly KeyedRow[]>;
type Row = readonly (string | null)[];

const NAMES = ["database", "measurement", "column", "kind", "dataType", "node", "devices"];

/** Returns all spellings of a policy's path, such as `root.a` and `root."a"`. */
export function policyPaths({ cluster }: QueryRun, path: string): readonly string[] {
  if (path === "root") return [path];
  const { database, policy } = policyOfPath(path);
  const known = cluster.databases?.(database)[0]?.policies.find(({ name }) => name === policy);
  return Array.from(new Set([path, ...(known?.paths ?? [])]));
}

export function measurementColumns(run: QueryRun, statement: SummaryStatement, summaries: Summaries): ResultSet {
  const columns = NAMES.map((name) => ({ name, type: DataType.TEXT }));
  const types = columns.map(({ type }) => type);
  const batches = batchRows(columnRows(run, statement, summaries), types);
  return { ...showResult(columns), batches: new ClosingBatches(run, batches) };
}

async function* columnRows(run: QueryRun, statement: SummaryStatement, summaries: Summaries): AsyncGenerator<Row[]> {
  const { measurements, limit = Number.POSITIVE_INFINITY } = statement;
  let name = "";
  let count = 0;
  for await (const [key, entries] of mergedEntries(summaries)) {
    const [database = "", policy, measurement] = partsOfKey(key);
    // The key of a policy precedes those of its measurements.
    if (measurement === undefined) {
      const defaultPolicy = run.cluster.databases?.(database)[0]?.defaultPolicy ?? AUTOGEN;
      name = policy === defaultPolicy ? database : `${database}/${policy}`;
      count = 0;
      if (measurements === undefined) yield describe(name, null, entries);
    } else if (++count <= limit) yield describe(name, measurement, entries);
    if (run.pacer.isDue) await run.pacer.pace();
  }
}

async function* mergedEntries(summaries: Summaries): AsyncGenerator<readonly [string, ReadonlySet<ColumnEntry>]> {
  let open: [string, Set<ColumnEntry>] | undefined;
  for await (const rows of summaries)
    for (const [key, details] of rows) {
      if (open?.[0] !== key) {
        if (open !== undefined) yield open;
        open = [key, new Set()];
      }
      for (const entry of JSON.parse(String(details)) as ColumnEntry[]) open[1].add(entry);
    }
  if (open !== undefined) yield open;
}

function describe(database: string, measurement: string | null, entries: ReadonlySet<ColumnEntry>): Row[] {
  const sorted = Array.from(entries).sort();
  const textsOf = (kind: string): string[] =>
    sorted.filter((entry) => entry.startsWith(`${kind} `)).map((entry) => entry.slice(kind.length + 1));
  const devices = JSON.stringify(textsOf("devices"));
  const columns: Row[] = [
    ...["tag", "stored tag"].flatMap((kind) => textsOf(kind).map((key) => [key, kind, "TEXT", null])),
    ...Array.from(fieldsIn(entries), ([name, { types, node }]) => [name, "field", types.join(), node]),
  ];
  if (entries.has("more")) columns.push([null, "more", null, null]);
  return columns.map((column) => [database, measurement, ...column, devices]);
}
