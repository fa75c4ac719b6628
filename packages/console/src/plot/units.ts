/* Reads the units of series, which are in their attribute or tag `unit`. */

import { useEffect, useState } from "preact/hooks";
import { type Column, querySql, type Row } from "../api/sql.ts";
import { MAX_CURVES } from "./curve.ts";
import { nodesIn, unitSource } from "./names.ts";

/** By the index of the column. */
export type Units = readonly (string | null | undefined)[];

/** Each series takes one query. The columns beyond this limit get no unit. */
const MAX_LOOKUPS = 4 * MAX_CURVES;

export async function readUnit(path: string, signal: AbortSignal): Promise<string | undefined> {
  const nodes = nodesIn(path);
  if (nodes[0] !== "root" || nodes.join(".") !== path) return undefined;
  const quoted = nodes.slice(1).map((node) => (node.startsWith('"') ? node : `\`${node}\``));
  const sql = `SHOW TIMESERIES ${["root", ...quoted].join(".")} LIMIT 1`;
  // The plot is still correct without a unit, so a failure is not worth a message.
  const result = await querySql(sql, { signal, parameters: { consistency: "mid" } }).catch(() => undefined);
  signal.throwIfAborted();
  const [found, alias, , , , , tags, attributes] = result?.rows[0] ?? [];
  // SHOW also lists the series below a path.
  if (found !== path && alias !== nodes.at(-1)) return undefined;
  const [tag, attribute] = [tags, attributes].map((json) => JSON.parse(String(json ?? "{}")) as { unit?: string });
  return (tag?.unit ?? attribute?.unit) || undefined;
}

/** The series whose values are in each column, as far as a plot shows them. */
function seriesByColumn(columns: readonly Column[], rows: readonly Row[], sql: string): string[][] {
  const distinct = (name: string): string[] => {
    const at = columns.findIndex((column) => column.name === name);
    return at < 0 ? [] : [...new Set(rows.map((row) => String(row[at])))].slice(0, MAX_CURVES);
  };
  const devices = distinct("Device");
  // `x * 1.8 + 32 AS x` has the name of a measurement, but not its unit.
  const aliases = Array.from(sql.matchAll(/\bAS\s+[`'"]?([^\s,`'"]+)/gi), ([, alias]) => alias);
  return columns.map(({ name, type }) => {
    if (name === "value" && columns[1]?.name === "timeseries") return distinct("timeseries");
    const source = unitSource(name);
    if (source === undefined || aliases.includes(source) || type === "TEXT" || type === "TIMESTAMP") return [];
    return source.startsWith("root.") ? [source] : devices.map((device) => `${device}.${source}`);
  });
}

/** A column has a unit if all of its series have the same one. */
async function readUnits(series: readonly string[][], signal: AbortSignal): Promise<Units> {
  const known = new Map<string, string | undefined>();
  const units: (string | undefined)[] = [];
  for (const paths of series) {
    const found = new Set<string | undefined>();
    for (const path of paths) {
      if (!known.has(path) && known.size < MAX_LOOKUPS) known.set(path, await readUnit(path, signal));
      found.add(known.get(path));
      if (found.size > 1 || found.has(undefined)) break;
    }
    units.push(found.size === 1 ? [...found][0] : undefined);
  }
  return units;
}

/** The units of the complete result of `sql`, once they have arrived. */
export function useUnits(columns: readonly Column[], rows: readonly Row[], sql: string | undefined): Units {
  const [units, setUnits] = useState<Units>([]);
  useEffect(() => {
    if (sql === undefined) return undefined;
    const abort = new AbortController();
    readUnits(seriesByColumn(columns, rows, sql), abort.signal).then(setUnits, () => setUnits([]));
    return () => abort.abort();
  }, [sql, JSON.stringify(columns)]);
  return units;
}
