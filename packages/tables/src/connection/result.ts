import { EventEmitter, once } from "node:events";
import type { Clock, Timer } from "@ringtide/common";
import { SqlError, SqlState } from "../base/errors.ts";
import type { ResultColumn, ResultPart } from "../base/executor.ts";
import { messageEnd } from "../protocol/messages.ts";

const READ_AHEAD_BYTES = 512 * 1024;
const MAX_UNREAD_MS = 60_000;

type Part = { readonly count: number; readonly rows: Buffer } | { readonly notice: string };
type Source = (signal: AbortSignal) => AsyncIterable<ResultPart>;

export function timeoutError(limit: string, ms: number): SqlError {
  return new SqlError(SqlState.queryCanceled, `the statement was canceled after ${ms} ms, the limit set by ${limit}`);
}

/** A running query. It reads ahead, so that a small result releases its engine even if the client fetches slowly. */
export class Result {
  readonly #clock: Clock;
  readonly #aborter = new AbortController();
  readonly #events = new EventEmitter();
  readonly #parts: Part[] = [];
  #bufferedBytes = 0;
  #columns: readonly ResultColumn[] | undefined;
  #isComplete = false;
  #unreadTimer: Timer | undefined;

  constructor(source: Source, clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    const timer = clock.setTimer(timeoutMs, () => this.abort(timeoutError("--timeout", timeoutMs)));
    this.#fill(source)
      .finally(() => timer.cancel())
      .catch((error: unknown) => this.abort(error));
  }

  async columns(): Promise<readonly ResultColumn[]> {
    await this.#until(() => this.#columns !== undefined);
    return this.#columns ?? [];
  }

  /** Returns a notice, or at most `maxRows` rows. Undefined means that the result is complete. */
  async read(maxRows: number): Promise<Part | undefined> {
    await this.#until(() => this.#parts.length > 0);
    const part = this.#parts.shift();
    if (part === undefined || "notice" in part) return part;
    let end = part.rows.length;
    if (part.count > maxRows) {
      end = 0;
      for (let row = 0; row < maxRows; row++) end = messageEnd(part.rows, end);
      this.#parts.unshift({ count: part.count - maxRows, rows: part.rows.subarray(end) });
    }
    this.#bufferedBytes -= end;
    this.#events.emit("change");
    return { count: Math.min(part.count, maxRows), rows: part.rows.subarray(0, end) };
  }

  /** Ends the query. A read beyond the buffered rows fails with `reason`. */
  abort(reason?: unknown): void {
    this.#unreadTimer?.cancel();
    if (this.#isComplete) return;
    this.#aborter.abort(reason ?? new SqlError(SqlState.queryCanceled, "the client has closed the result"));
    this.#events.emit("change");
  }

  async #fill(source: Source): Promise<void> {
    const { signal } = this.#aborter;
    for await (const part of source(signal)) {
      if (part.kind === "columns") this.#columns = part.columns;
      else if (part.kind === "notice") this.#parts.push({ notice: part.text });
      else {
        const { buffer, byteOffset, length } = part.bytes;
        this.#parts.push({ count: part.count, rows: Buffer.from(buffer, byteOffset, length) });
        this.#bufferedBytes += length;
      }
      this.#events.emit("change");
      while (this.#bufferedBytes > READ_AHEAD_BYTES && !signal.aborted) await once(this.#events, "change");
      if (signal.aborted) break;
    }
    this.#isComplete = !signal.aborted;
    this.#events.emit("change");
  }

  async #until(isReady: () => boolean): Promise<void> {
    this.#unreadTimer?.cancel();
    while (!isReady() && !this.#isComplete) {
      this.#aborter.signal.throwIfAborted();
      await once(this.#events, "change");
    }
    this.#unreadTimer = this.#clock.setTimer(MAX_UNREAD_MS, () => {
      this.abort(new SqlError(SqlState.queryCanceled, "the statement was canceled: its result was not read for 60 s"));
    });
  }
}
