import { EventEmitter, once } from "node:events";
import type { Clock, Timer } from "@ringtide/common";
import { msText } from "@ringtide/common";
import { SqlError, SqlState } from "../base/errors.ts";
import type { ResultColumn, ResultPart, SettingChange } from "../base/executor.ts";
import type { Channel } from "../protocol/channel.ts";
import { messageEnd, noticeResponse } from "../protocol/messages.ts";

const READ_AHEAD_BYTES = 512 * 1024;
/** Every open cursor can hold one part. Only a single large row makes a part this long. */
const MAX_PART_BYTES = 32 * 1024 * 1024;
const MAX_UNREAD_MS = 60_000;

export type OutputPart = Exclude<ResultPart, SettingChange>;
type Source = (signal: AbortSignal) => AsyncIterable<OutputPart>;

export function timeoutError(limit: string, ms: number): SqlError {
  return new SqlError(
    SqlState.queryCanceled,
    `the statement was canceled after ${msText(ms)}, the limit set by ${limit}`,
  );
}

/** A running query. It reads ahead, so that a small result releases its engine even if the client fetches slowly. */
export class Result {
  readonly #clock: Clock;
  readonly #aborter = new AbortController();
  readonly #events = new EventEmitter();
  /** DataRow messages, and notices. */
  readonly #parts: (Buffer | string)[] = [];
  #unsentBytes = 0;
  /** The rows of the current part that are sent. They stay in memory until the socket has taken the whole part. */
  #sentBytes = 0;
  #columns: readonly ResultColumn[] | undefined;
  #isComplete = false;
  #unreadTimer: Timer | undefined;

  constructor(source: Source, clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    const timer = clock.setTimer(timeoutMs, () => this.abort(timeoutError("--timeout", timeoutMs)));
    const filled = this.#fill(source).finally(() => timer.cancel());
    filled.catch((error: unknown) => this.abort(error));
  }

  get bufferedBytes(): number {
    return this.#unsentBytes + this.#sentBytes;
  }

  async columns(): Promise<readonly ResultColumn[]> {
    await this.#until(() => this.#columns !== undefined);
    return this.#columns ?? [];
  }

  /** Returns the number of rows sent, which is below `maxRows` only at the end of the result. */
  async sendRows(channel: Channel, maxRows: number, encode = (rows: Buffer): Buffer => rows): Promise<number> {
    let count = 0;
    while (count < maxRows) {
      await this.#until(() => this.#parts.length > 0);
      const part = this.#parts.shift();
      if (part === undefined) break;
      let end = typeof part === "string" ? part.length : 0;
      if (typeof part === "string") channel.send(noticeResponse(part));
      else {
        for (; end < part.length && count < maxRows; count++) end = messageEnd(part, end);
        if (end < part.length) this.#parts.unshift(part.subarray(end));
        channel.send(encode(part.subarray(0, end)));
      }
      this.#unsentBytes -= end;
      this.#sentBytes += end;
      this.#events.emit("change");
      await channel.flushIfFull();
      if (end === part.length) this.#sentBytes = 0;
    }
    return count;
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
      else {
        const content = part.kind === "notice" ? part.text : part.bytes;
        if (content.length > MAX_PART_BYTES) throw new SqlError(SqlState.limitExceeded, "a result row exceeds 32 MiB");
        this.#parts.push(content);
        this.#unsentBytes += content.length;
      }
      this.#events.emit("change");
      if (this.#columns === undefined) continue; // The client cannot read anything yet.
      while (this.#unsentBytes > READ_AHEAD_BYTES && !signal.aborted) await once(this.#events, "change");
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
