/* Finds the stored messages of a path that have a message's `last_seen`, which another node may have written. */
import { asRingtideError, assert, isTransient } from "@ringtide/common";
import { timeAt, valueAt } from "@ringtide/tsfile";
import type { Layout } from "../rows/parsed-rows.ts";
import type { StaleRows, StoredRow } from "./gathering.ts";
import type { ReadingNode } from "./text-series.ts";

/** The stored rows among which a message is searched. */
const SEARCHED_ROWS = 16;

/**
 * Returns the first rows from the message's `last_seen` on, and the newest row, if an earlier message is stored at that
 * time. Otherwise it returns none.
 */
export async function storedSince(node: ReadingNode, stale: StaleRows): Promise<readonly StoredRow[]> {
  const { stated, isLate, previous } = stale.placement;
  if (!isLate && previous?.stored !== undefined) return previous.stated === stated ? previous.stored : [];
  const select = `SELECT * FROM ${stale.path} WHERE time >= ${stated}`;
  const stored = await rowsOf(node, `${select} LIMIT ${SEARCHED_ROWS}`);
  if (stored[0]?.time !== stated) return [];
  if (stored.length < SEARCHED_ROWS) return stored;
  return [...stored, ...(await rowsOf(node, `${select} ORDER BY TIME DESC LIMIT 1`))];
}

/** Whether a stored row has no value that differs from the message. `row` is the message's own row in its batch. */
export function isRepeatedBy({ values }: StoredRow, { reading, path }: StaleRows, row: number): boolean {
  const { batch } = reading.into;
  const start = batch.starts[row] as number;
  return (batch.layouts[row] as Layout).measurements.every((name, i) => {
    const value = batch.valueAt(start + i);
    return String(values.get(`${path}.${name}`) ?? value) === String(value);
  });
}

async function rowsOf({ sessions }: ReadingNode, sql: string): Promise<readonly StoredRow[]> {
  const rows: StoredRow[] = [];
  try {
    const result = await sessions.execute(sessions.ownSession(), {
      sql,
      statementId: 1,
      numbering: undefined,
      timeoutMs: 0,
      consistency: "strong",
      signal: new AbortController().signal,
    });
    assert(result.kind === "rows", "a query has rows");
    const names = result.rows.columns.map(({ name }) => name);
    for await (const { rows: count, times, columns } of result.rows.batches)
      for (let row = 0; times !== undefined && row < count; row++) {
        const values = new Map(columns.map((column, i) => [names[i], valueAt(column, row)]));
        rows.push({ time: timeAt(times, row), values });
      }
  } catch (error) {
    // After a lasting error, the sender would repeat the message forever. It keeps the time that it states.
    if (isTransient(asRingtideError(error))) throw error;
  }
  return rows;
}
