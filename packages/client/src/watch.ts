/* Live values: repeats a SELECT LAST, and yields what changed. */

import { type Clock, hasInto, hexBytes, RingtideError, SqlScanner } from "@ringtide/common";
import { type LastResult, type LastRow, WATCH_LIMITS, watchLast } from "@ringtide/tsfile";
import { Result, type ResultValue } from "./result.ts";
import { jsTime } from "./time.ts";

/** The last point of a series. */
export interface WatchRow {
  readonly series: string;
  /** A number if that is exact, otherwise a bigint. */
  readonly time: number | bigint;
  readonly value: NonNullable<ResultValue>;
  readonly type: string;
}

export type WatchEvent =
  /** `snapshot` is the first event, with all rows. `change` has the rows that are new or differ. */
  | { readonly kind: "snapshot" | "change"; readonly rows: readonly WatchRow[] }
  /** These series are no longer in the result. */
  | { readonly kind: "remove"; readonly series: readonly string[] }
  /** The result's notes have changed. They say, for example, that the values may be stale. */
  | { readonly kind: "notes"; readonly notes: readonly string[] };

interface Watch {
  readonly sql: string;
  readonly everyMs: number | undefined;
  readonly signal: AbortSignal | undefined;
  /** False if the caller asked for reads from any replica. */
  readonly notesFallback: boolean;
  readonly clock: Clock;
  readonly sessionClosed: AbortSignal;
  readonly execute: (signal: AbortSignal) => Promise<Result>;
}

export async function* watchEvents(watch: Watch): AsyncGenerator<WatchEvent, void, undefined> {
  const { defaultEveryMs, minEveryMs, maxEveryMs } = WATCH_LIMITS;
  const { sql, everyMs = defaultEveryMs, clock, sessionClosed } = watch;
  if (!Number.isFinite(everyMs) || everyMs < minEveryMs || everyMs > maxEveryMs)
    throw new RingtideError(
      "REQUEST_INVALID",
      `everyMs is ${everyMs}: use a number from ${minEveryMs} to ${maxEveryMs}`,
    );
  // The text is checked first, so that a statement that writes does not run even once.
  const scanner = new SqlScanner(sql);
  const isLast = ["SELECT", "LAST"].every((word) => scanner.next() && scanner.text.toUpperCase() === word);
  if (!isLast || hasInto(sql)) throw notLast();
  const signal = AbortSignal.any([sessionClosed, ...(watch.signal === undefined ? [] : [watch.signal])]);
  try {
    for await (const event of watchLast(() => query(watch, signal), clock, everyMs, signal))
      yield "rows" in event ? { kind: event.kind, rows: event.rows.map(watchRow) } : event;
  } catch (error) {
    if (sessionClosed.aborted) return;
    signal.throwIfAborted();
    throw error;
  }
}

async function query({ execute, notesFallback }: Watch, signal: AbortSignal): Promise<LastResult> {
  signal.throwIfAborted();
  // A signal refers to all signals derived from it, so those of each query must not derive from the long-lived one.
  const own = new AbortController();
  const abort = (): void => own.abort(signal.reason);
  signal.addEventListener("abort", abort);
  try {
    const result = await execute(own.signal);
    // `last` is also a function, and may be the name of a series.
    if (result.operation !== "LAST") {
      await result.cancel();
      throw notLast();
    }
    const batches = await Result.readBatches(result, WATCH_LIMITS.maxSeries);
    // Hints may differ from one run to the next.
    const notes = result.notes.filter((note) => !note.startsWith("hint: "));
    if (notesFallback && (result.served === "local" || result.served === "replica"))
      notes.unshift("served by a replica that may be behind the leader");
    return { batches, notes: () => notes };
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

function watchRow({ series, time, value, type }: LastRow): WatchRow {
  const typed = type === "BLOB" ? hexBytes(String(value).slice("0x".length)) : value;
  return { series, time: jsTime(time), value: typed, type };
}

function notLast(): RingtideError {
  return new RingtideError("REQUEST_INVALID", "watch runs only SELECT LAST, such as SELECT LAST * FROM root.plant");
}
