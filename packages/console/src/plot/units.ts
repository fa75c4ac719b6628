/* Asks the node for the units of a result. */

import type { ResultUnits, UnitsRequest } from "@ringtide/proto";
import { useEffect, useState } from "preact/hooks";
import { call } from "../api/calls.ts";
import type { Column, Row } from "../api/sql.ts";

/** By the index of the column, or of the row for SELECT LAST. */
export type Units = readonly (string | null | undefined)[];

/** The node's limit, which is well above what a plot shows. */
const MAX_NAMES = 200;

export async function readUnits(sql: string, names: readonly string[], signal: AbortSignal): Promise<Units> {
  const body: UnitsRequest = { sql, names: names.slice(0, MAX_NAMES) };
  // The plot is still correct without units, so a failure is not worth a message.
  const result = await call<ResultUnits>("units", { body, signal }).catch(() => undefined);
  signal.throwIfAborted();
  return result?.units ?? [];
}

export function isLastResult(columns: readonly Column[]): boolean {
  return columns[1]?.name === "timeseries" && columns[2]?.name === "value";
}

/** The units of the complete result of `sql`, once they have arrived. */
export function useUnits(
  columns: readonly Column[],
  rows: readonly Row[],
  sql: string | undefined,
): { readonly units: Units; readonly rowUnits?: Units } {
  const [units, setUnits] = useState<Units>([]);
  const isLast = isLastResult(columns);
  useEffect(() => {
    if (sql === undefined) return undefined;
    const abort = new AbortController();
    const names = isLast ? rows.map(([, series]) => String(series)) : columns.map(({ name }) => name);
    readUnits(sql, names, abort.signal).then(setUnits, () => setUnits([]));
    return () => abort.abort();
  }, [sql, JSON.stringify(columns)]);
  return isLast ? { units: [], rowUnits: units } : { units };
}
