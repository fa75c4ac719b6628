/* Repeats a SELECT LAST and reports what changed. The node's /live and the client's `watch` share this. */

import { type Clock, Pacer, RingtideError, sleep } from "@ringtide/common";
import { valuesIn } from "./columns.ts";
import { timeAt } from "./times.ts";
import type { ColumnBatch, Value } from "./types.ts";

export const WATCH_LIMITS = {
  defaultEveryMs: 1000,
  minEveryMs: 100,
  maxEveryMs: 3_600_000,
  maxSeries: 16_384,
  /** Of all paths and values together, which stay in memory between two reads. */
  maxCharacters: 8_000_000,
} as const;

export interface LastRow {
  readonly series: string;
  readonly time: bigint;
  readonly value: Value;
  readonly type: string;
}

export type LastEvent =
  | { readonly kind: "snapshot" | "change"; readonly rows: readonly LastRow[] }
  | { readonly kind: "remove"; readonly series: readonly string[] }
  | { readonly kind: "notes"; readonly notes: readonly string[] };

export interface LastResult {
  readonly batches: AsyncIterable<ColumnBatch> | Iterable<ColumnBatch>;
  /** Called after the last batch. */
  readonly notes: () => readonly string[];
}

/** A whole result, in columns. */
interface LastTable {
  readonly rowOfSeries: Map<string, number>;
  readonly times: bigint[];
  readonly texts: string[];
  readonly types: string[];
}

/** SELECT LAST returns all values as text. This restores their types; DATE and BLOB stay text. */
export function lastValueOf(type: string, text: string): Value {
  if (type === "BOOLEAN") return text === "true";
  if (type === "INT64" || type === "TIMESTAMP") return BigInt(text);
  return type === "INT32" || type === "FLOAT" || type === "DOUBLE" ? Number(text) : text;
}

/** Ends only by an error. A query starts only while the caller waits for an event, so nothing queues. */
export async function* watchLast(
  query: () => Promise<LastResult>,
  clock: Clock,
  everyMs: number,
  signal: AbortSignal,
): AsyncGenerator<LastEvent, never> {
  let previous: LastTable | undefined;
  let previousNotes: readonly string[] = [];
  for (;;) {
    const nextMs = clock.monotonicMs() + everyMs;
    const result = await query();
    const table = await readTable(result, new Pacer(clock));
    const kind = previous === undefined ? "snapshot" : "change";
    const rows = changedRows(previous, table);
    const removed = [...(previous?.rowOfSeries.keys() ?? [])].filter((series) => !table.rowOfSeries.has(series));
    previous = table;
    if (kind === "snapshot" || rows.length > 0) yield { kind, rows };
    if (removed.length > 0) yield { kind: "remove", series: removed };
    const notes = result.notes();
    if (notes.join("\n") !== previousNotes.join("\n")) yield { kind: "notes", notes };
    previousNotes = notes;
    await sleep(clock, Math.max(0, nextMs - clock.monotonicMs()), signal);
  }
}

async function readTable({ batches }: LastResult, pacer: Pacer): Promise<LastTable> {
  const { maxSeries, maxCharacters } = WATCH_LIMITS;
  const table: LastTable = { rowOfSeries: new Map(), times: [], texts: [], types: [] };
  let characters = 0;
  for await (const { rows, times, columns } of batches) {
    if (table.times.length + rows > maxSeries) throw tooLarge(maxSeries, "series");
    const [paths, texts, types] = columns.map(valuesIn);
    if (times === undefined || paths === undefined || texts === undefined || types === undefined)
      throw new RingtideError("FRAME_MALFORMED", "a SELECT LAST result is missing columns");
    for (let row = 0; row < rows; row++) {
      const series = String(paths[row]);
      const text = String(texts[row]);
      characters += series.length + text.length;
      table.rowOfSeries.set(series, table.times.length);
      table.times.push(timeAt(times, row));
      table.texts.push(text);
      table.types.push(String(types[row]));
    }
    if (characters > maxCharacters) throw tooLarge(maxCharacters, "characters of paths and values");
    await pacer.pace();
  }
  return table;
}

function changedRows(previous: LastTable | undefined, table: LastTable): LastRow[] {
  const rows: LastRow[] = [];
  for (const [series, row] of table.rowOfSeries) {
    const time = table.times[row] as bigint;
    const text = table.texts[row] as string;
    const type = table.types[row] as string;
    const old = previous?.rowOfSeries.get(series);
    // An overwritten point keeps its timestamp, and a deletion moves the timestamp back.
    const isSame =
      old !== undefined &&
      previous?.times[old] === time &&
      previous.texts[old] === text &&
      previous.types[old] === type;
    if (!isSame) rows.push({ series, time, value: lastValueOf(type, text), type });
  }
  return rows;
}

function tooLarge(limit: number, what: string): RingtideError {
  const message = `live values are limited to ${limit.toLocaleString("en-US")} ${what}: select fewer series`;
  return new RingtideError("QUERY_TOO_LARGE", message);
}
