import {
  asRingtideError,
  type Clock,
  type Deferred,
  deferred,
  RingtideError,
  type Timer,
  yieldTurn,
} from "@ringtide/common";
import { type SeriesTypeName, seriesTypeNamed } from "@ringtide/tsfile";
import type { Inserted } from "../inserts.ts";
import type { Tablet } from "../tablet.ts";
import { type Precision, type TimeInput, type TimeUnit, ticksOf, timeIn } from "../time.ts";
import type { DeviceRows, Values } from "./device-rows.ts";
import { Outbox } from "./outbox.ts";

/** A value in a row. `null` and `undefined` mean "no value". A `Date` requires TIMESTAMP in the `types` option. */
export type RowValue = number | bigint | boolean | string | Uint8Array | Date | null | undefined;

/** A row, with the arguments of `write`. */
export interface WrittenRow {
  readonly device: string;
  readonly time: TimeInput;
  readonly values: { readonly [name: string]: RowValue };
}

/** Rows that were not written, or may not have been written. */
export interface WriteFailure {
  readonly error: RingtideError;
  /** `failed`: not written. `unknown`: a response was lost, so the rows may be written. Rewriting them is safe. */
  readonly outcome: "failed" | "unknown";
  readonly rows: readonly WrittenRow[];
}

export interface WriterOptions {
  /** Called with the rows that were not acknowledged, and the reason. Exceptions that it throws are not caught. */
  readonly onFailure: (failure: WriteFailure) => void;
  /**
   * Series types, by name or full path: `{ temperature: "FLOAT", "root.home.cellar.count": "INT32" }`. Without an
   * entry, an existing series keeps its type, and a new one gets DOUBLE for numbers, INT64 for bigints, BOOLEAN for
   * booleans, TEXT for strings and BLOB for a `Uint8Array`.
   */
  readonly types?: { readonly [name: string]: SeriesTypeName };
  /** The unit of numeric times. Default: the cluster's precision. */
  readonly unit?: TimeUnit;
  /** Sends a batch when this many rows are buffered. Default: 10,000. */
  readonly flushRows?: number;
  /** Sends a batch when the buffered rows use this much memory. Default: 1 MiB. */
  readonly flushBytes?: number;
  /** Sends a batch after at most this long. Default: 100 ms. */
  readonly flushIntervalMs?: number;
  /** Memory for unacknowledged rows. Above it, `write` returns a promise to await. Default: 64 MiB. */
  readonly maxBufferBytes?: number;
}

/** A writer's row counts, by outcome. */
export interface WriterCounts {
  readonly acknowledged: number;
  readonly failed: number;
  readonly unknown: number;
  /** Neither acknowledged nor reported yet. */
  readonly pending: number;
  /** Acknowledged rows that were already older than their TTL, so queries do not return them. Absent if 0. */
  readonly expired?: number;
}

/** What a writer needs from its session. */
export interface WriterPorts {
  readonly insert: (tablets: readonly Tablet[]) => Promise<Inserted>;
  /** Returns a count that grows when the session hears of a widened series. */
  readonly widenings: () => number;
  readonly clock: Clock;
  readonly precision: Precision;
  readonly maxWriteBytes: number;
  /** Called when a closed writer has settled its last row. */
  readonly closed: (writer: RowWriter) => void;
}

/** The options with their defaults filled in. */
interface Settings extends Required<Omit<WriterOptions, "unit">> {
  readonly unit: TimeUnit | undefined;
}

const MEBIBYTE = 1024 * 1024;

/**
 * Buffers single rows and sends them in batches. Create it with `session.writer`.
 *
 * Each row is either acknowledged or reported to `onFailure`. Rows of one device arrive in the order in which they were
 * written.
 */
export class RowWriter {
  readonly #options: Settings;
  readonly #ports: WriterPorts;
  readonly #outbox: Outbox;
  readonly #counts = { acknowledged: 0, failed: 0, unknown: 0 };
  #expired = 0;
  #timer: Timer | undefined;
  #room: Deferred<void> | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: WriterOptions, ports: WriterPorts) {
    const settings = settingsOf(options);
    const { types, flushBytes } = settings;
    this.#options = settings;
    this.#ports = ports;
    this.#outbox = new Outbox({
      types: new Map(Object.entries(types).map(([name, type]) => [name, seriesTypeNamed(type)])),
      // A block may hold a string up to three times (twice in its statistics), and a request holds several blocks.
      maxTextBytes: Math.floor(ports.maxWriteBytes / 3),
      maxBytes: Math.min(flushBytes, ports.maxWriteBytes / 4),
      precision: ports.precision,
      widenings: ports.widenings,
      delivery: {
        insert: async (tablets) => {
          const { expired = 0 } = await ports.insert(tablets);
          this.#expired += expired;
        },
        overwrite: ports.insert,
        acknowledged: (count) => {
          this.#counts.acknowledged += count;
        },
        failed: (rows, numbers, error) => this.#fail(this.#rowsOf(rows, numbers), error),
      },
      onSettled: () => this.#makeRoom(),
    });
  }

  /**
   * Buffers a row for sending.
   *
   * Returns a promise if the caller should wait, and undefined otherwise, so `await` each call or test its result. If
   * you never wait, rows beyond twice `maxBufferBytes` fail with OVERLOADED.
   *
   * ```ts
   * await writer.write("root.home.kitchen", new Date(), { temperature: 21.5, door: "open" });
   * ```
   *
   * An invalid value fails only its own row. A row without values writes nothing.
   */
  write<R extends { readonly [N in keyof R]: RowValue }>(
    device: string,
    time: TimeInput,
    values: R,
  ): Promise<void> | undefined {
    if (this.#closing !== undefined) throw new RingtideError("SESSION_UNKNOWN", "this writer was closed");
    const outbox = this.#outbox;
    const problem = this.#add(device, time, values);
    if (problem !== undefined) this.#fail([{ device, time, values: { ...values } }], problem);
    const { flushRows, flushBytes, flushIntervalMs, maxBufferBytes } = this.#options;
    const isFull = outbox.bytes > maxBufferBytes;
    if (isFull || outbox.gatheredRows >= flushRows || outbox.gatheredBytes >= flushBytes) {
      this.#send();
      // Yield to the event loop, so that a busy caller cannot starve the sockets.
      return isFull ? this.#whenRoom() : yieldTurn(this.#ports.clock);
    }
    if (this.#timer === undefined && outbox.gatheredRows > 0)
      this.#timer = this.#ports.clock.setTimer(flushIntervalMs, () => this.#send());
    return undefined;
  }

  #add(device: string, time: TimeInput, values: object): RingtideError | undefined {
    const { unit, maxBufferBytes } = this.#options;
    if (typeof values !== "object" || values === null)
      return new RingtideError("TABLET_SHAPE", `a row of ${device} must have the form { name: value, … }`);
    if (this.#outbox.bytes > 2 * maxBufferBytes)
      return new RingtideError(
        "OVERLOADED",
        `${this.#outbox.bytes} bytes of rows are waiting for the cluster; await the promise that write() returns`,
      );
    try {
      const isTicks = unit === undefined && Number.isSafeInteger(time);
      const ticks = isTicks ? (time as number) : ticksOf(time, unit, this.#ports.precision);
      return this.#outbox.add(device, ticks, values as Values);
    } catch (error) {
      const { code, message } = asRingtideError(error);
      return new RingtideError(code, `a row of ${device}: ${message}`);
    }
  }

  #send(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#outbox.send();
  }

  #whenRoom(): Promise<void> {
    this.#room ??= deferred();
    return this.#room.promise;
  }

  #makeRoom(): void {
    if (this.#outbox.bytes > this.#options.maxBufferBytes) return;
    this.#room?.resolve();
    this.#room = undefined;
  }

  #rowsOf(rows: DeviceRows, numbers: readonly number[]): WrittenRow[] {
    const { device } = rows;
    return numbers.map((i) => {
      const time = timeIn(rows.timeAt(i), this.#options.unit, this.#ports.precision);
      return { device, time, values: rows.valuesAt(i) };
    });
  }

  /** Calls `onFailure` in a separate microtask, because the callback may throw or write more rows. */
  #fail(rows: readonly WrittenRow[], error: RingtideError): void {
    const outcome = error.spec.outcomeKnown ? "failed" : "unknown";
    this.#counts[outcome] += rows.length;
    queueMicrotask(() => this.#options.onFailure({ error, outcome, rows }));
  }

  /** The outcomes of the rows so far. */
  get counts(): WriterCounts {
    return { ...this.#counts, pending: this.#outbox.rows, ...(this.#expired > 0 && { expired: this.#expired }) };
  }

  /** Sends the buffered rows. Resolves when every earlier row is acknowledged or reported to `onFailure`. */
  async flush(): Promise<void> {
    this.#send();
    await this.#outbox.settled();
  }

  /** Like `flush`, but also stops accepting rows. */
  close(): Promise<void> {
    this.#closing ??= this.flush().then(() => this.#ports.closed(this));
    return this.#closing;
  }
}

function settingsOf(options: WriterOptions): Settings {
  const { onFailure, unit, types = {} } = options;
  const { flushRows = 10_000, flushBytes = MEBIBYTE, flushIntervalMs = 100, maxBufferBytes = 64 * MEBIBYTE } = options;
  if (typeof onFailure !== "function")
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      "a writer needs an onFailure function, which receives the rows that were not written",
    );
  for (const [name, value] of Object.entries({ flushRows, flushBytes, flushIntervalMs, maxBufferBytes }))
    if (!(value > 0))
      throw new RingtideError("CONFIG_INVALID_VALUE", `writer option ${name} must be a number greater than 0`);
  return { onFailure, unit, types, flushRows, flushBytes, flushIntervalMs, maxBufferBytes };
}
