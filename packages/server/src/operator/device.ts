import { splitSeries, withQuotedEnd } from "@ringtide/common";
import { valueAt } from "@ringtide/tsfile";
import type { Serving } from "../readiness.ts";

/** Returns the path itself, or its device if it is a series. Undefined if there are devices below the path. */
export async function deviceOf(serving: Serving, path: string): Promise<string | undefined> {
  if ((await firstOf(serving, `SHOW TIMESERIES ${withQuotedEnd(path)} LIMIT 1`)) === path)
    return splitSeries(path).device;
  const device = await firstOf(serving, `SHOW DEVICES ${withQuotedEnd(path)} LIMIT 1`);
  return device === undefined || device === path ? path : undefined;
}

const TIMEOUT_MS = 10_000;

/** Returns the first value of a query's result, or undefined if it has no rows. */
async function firstOf({ sessions }: Serving, sql: string): Promise<string | undefined> {
  const result = await sessions.execute(sessions.ownSession(), {
    sql,
    statementId: 1,
    numbering: undefined,
    timeoutMs: TIMEOUT_MS,
    consistency: "mid",
    signal: new AbortController().signal,
  });
  if (result.kind !== "rows") return undefined;
  for await (const { rows, columns } of result.rows.batches)
    if (rows > 0 && columns[0] !== undefined) return String(valueAt(columns[0], 0));
  return undefined;
}
