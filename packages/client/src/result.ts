import { hasCode, isNode, RingtideError, SqlScanner } from "@ringtide/common";
import { decodeMessage, type ExecuteDone, type ExecuteHeader, ExecuteResponse } from "@ringtide/proto";
import {
  bytesAt,
  type Column,
  type ColumnBatch,
  DataType,
  dateText,
  isPresent,
  type LastNames,
  openBlock,
  timeAt,
  type Value,
  valueAt,
  valuesIn,
  withTimesOf,
} from "@ringtide/tsfile";
import { deviceColumnOf } from "./device-runs.ts";
import { type LastAsked, lastBatches, lastBatchesByDevice } from "./last-names.ts";
import { dateOf, jsTime, type Precision } from "./time.ts";

export interface ResultColumn {
  readonly name: string;
  readonly type: string;
}

/** INT64 and TIMESTAMP are bigints, DATE is a string such as `2026-12-31`, BLOB is a `Uint8Array`. Null: no value. */
export type ResultValue = Value | Uint8Array | null;

export interface Row {
  /** A number if that is exact, otherwise a bigint. Undefined if the result has no times. */
  readonly time: number | bigint | undefined;
  /** The values, in the order of `Result.columns`. */
  readonly values: readonly ResultValue[];
}

/** A row as an object with one property per column. `time` is absent if the result has no times. */
export interface NamedRow<Time = number | bigint> {
  readonly time: Time;
  readonly [name: string]: ResultValue | Time;
}

export interface NamedRowOptions {
  /** Returns times and TIMESTAMP values as `Date`s, truncated to milliseconds. */
  readonly dates?: boolean;
}

/** The statement that produced a result, and the cluster's time precision. */
export interface Asked {
  readonly sql: string;
  readonly precision: Precision;
}

/** Controls the statement behind a result. */
export interface RunningStatement {
  readonly cancel: () => Promise<void>;
  /** Waits for `reading`. If the node of a query fails meanwhile, also reads another node's result with `read`. */
  readonly complete: <T>(reading: Promise<T>, read: (other: Result) => Promise<T>) => Promise<T>;
}

/** The two ways to read a result. */
interface RowSource {
  readonly batches: () => AsyncIterable<ColumnBatch>;
  readonly readAll: <T>(rowsOf: (batch: ColumnBatch) => readonly T[]) => Promise<T[]>;
}

/** The rows in one message. */
interface SentBlock {
  readonly bytes: Uint8Array;
  /** The Device column as runs. Empty if the block has all columns. */
  readonly deviceRuns: Uint8Array;
  /** Empty unless the block has only the points of SELECT LAST, and `deviceRuns` their devices. */
  readonly lastMeasurements: Uint8Array;
}

/** The header and first block of a result. */
interface Beginning {
  readonly header: ExecuteHeader;
  readonly first: SentBlock | undefined;
  /** For SELECT LAST: the paths and types of the series. The blocks then contain only their points. */
  readonly lastNames: LastNames | undefined;
}

/**
 * The result of a statement.
 *
 * Rows are fetched on demand and can be read once: iterate over the result for rows, or over `batches()` for columns.
 * Cancel a result that you do not read to its end.
 */
export class Result implements AsyncIterable<Row> {
  readonly columns: readonly ResultColumn[];
  readonly hasTime: boolean;
  readonly descending: boolean;
  /** The kind of statement: "select", "insert", ... */
  readonly operation: string;
  /** Notes and hints for the user. Those about the points that a query reads are added at the end of the result. */
  notes: readonly string[] = [];
  readonly #firstNotes: readonly string[];
  readonly #firstLosses: readonly string[];
  #reader: ResultReader;
  readonly #statement: RunningStatement;
  readonly #asked: Asked;
  readonly #lastNames: LastNames | undefined;
  #first: SentBlock | undefined;

  constructor(
    { header, first, lastNames }: Beginning,
    reader: ResultReader,
    asked: Asked,
    statement: RunningStatement,
  ) {
    this.columns = header.columns.map(({ name, type }) => ({ name, type }));
    this.hasTime = header.hasTime;
    this.descending = header.descending;
    this.operation = header.operation;
    this.#firstNotes = header.notes;
    this.#firstLosses = header.losses?.notes ?? [];
    this.#first = first;
    this.#lastNames = lastNames;
    this.#reader = reader;
    this.#asked = asked;
    this.#statement = statement;
    this.#updateNotes();
  }

  /** `notes` is no getter, because programs spread and serialize results. */
  #updateNotes(): void {
    this.notes = [...this.#firstNotes, ...(this.#reader.done?.notes ?? [])];
  }

  /** The notes that report series or digits which the result lacks because of mixed types. Complete after the last row. */
  get losses(): readonly string[] {
    return this.#reader.done?.losses?.notes ?? this.#firstLosses;
  }

  /** With `wantsSummary`: what a statement without rows has done, such as "deleted 240 points from 2 series", or "". */
  get summary(): string {
    return this.#reader.done?.summary ?? "";
  }

  /** The number of rows written or deleted by value. Other deletions of points count their matching series. */
  get affected(): number {
    return this.#reader.done?.affected ?? 0;
  }

  /**
   * The number of written rows that were already older than their TTL, so queries do not return them. For SELECT INTO,
   * it is available after the result has been read to its end.
   */
  get expired(): number {
    return this.#reader.done?.expired ?? 0;
  }

  /**
   * Which replica served the read: "leader", "local" or "replica". Empty until the result has been read to its end, and
   * if no replica was read.
   */
  get served(): string {
    return this.#reader.done?.served ?? "";
  }

  /** Yields the result in columnar batches, ordered like `columns`. Values have their stored type: DATE is INT32. */
  async *batches(): AsyncGenerator<ColumnBatch> {
    try {
      let block = this.#first ?? (await this.#reader.block());
      this.#first = undefined;
      while (block !== undefined) {
        const sent = openBlock(block.bytes).batch();
        if (this.#lastNames !== undefined) yield* lastBatches(this.#lastNames, sent);
        else if (block.lastMeasurements.length > 0) yield* lastBatchesByDevice(block, sent);
        else {
          const batch = await this.#whole(sent, block.deviceRuns);
          if (this.hasTime && batch.times === undefined) yield* timesFromFront(batch);
          else yield batch;
        }
        block = await this.#reader.block();
      }
      this.#updateNotes();
    } finally {
      await this.#reader.close();
    }
  }

  /**
   * Restores the Device column, and reassembles rows that have too many columns for one block. Their blocks all have
   * the same times.
   */
  async #whole(first: ColumnBatch, deviceRuns: Uint8Array): Promise<ColumnBatch> {
    const { rows, times } = first;
    const timeColumns = this.hasTime && times === undefined ? 1 : 0;
    const count = this.columns.length + timeColumns;
    let { columns } = first;
    if (deviceRuns.length > 0) columns = columns.toSpliced(timeColumns, 0, deviceColumnOf(deviceRuns, rows));
    while (columns.length < count) {
      const block = await this.#reader.block();
      const next = block === undefined ? undefined : openBlock(block.bytes).batch();
      if (next?.rows !== rows || next.columns.length === 0)
        throw new RingtideError("FRAME_MALFORMED", "columns of a result are missing");
      columns = [...columns, ...next.columns];
    }
    return { rows, times, columns };
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Row> {
    for await (const batch of this.batches()) for (let i = 0; i < batch.rows; i++) yield rowOf(batch, i, this.columns);
  }

  /**
   * Returns the rows as objects, with `time` and one property per column. If FROM has a single path without wildcards,
   * the names are those in the select list. Otherwise they are full paths.
   *
   * ```ts
   * const result = await session.execute("SELECT temperature, door FROM root.home.kitchen");
   * for await (const { time, door } of result.objects({ dates: true })) console.log(time, door);
   * ```
   *
   * `await result.objects().toArray()` reads all rows. To type the rows, pass a type argument:
   * `result.objects<{ time: number; temperature: number }>()`.
   */
  objects<T = NamedRow<Date>>(options: { readonly dates: true }): NamedRows<T>;
  objects<T = NamedRow>(options?: NamedRowOptions): NamedRows<T>;
  objects<T>(options: NamedRowOptions = {}): NamedRows<T> {
    const { sql, precision } = this.#asked;
    return new NamedRows<T>(
      { batches: () => this.batches(), readAll: (rowsOf) => this.#readAll(rowsOf) },
      namesOf(this.columns, this.hasTime, deviceOf(sql)),
      precision,
      options,
      this.columns,
    );
  }

  /** Reads all rows into memory. */
  toArray(): Promise<Row[]> {
    return this.#readAll((batch) => Array.from({ length: batch.rows }, (_, i) => rowOf(batch, i, this.columns)));
  }

  /** Like `toArray`, for batches. Stops after the batch that exceeds `maxRows`. Not part of the public API. */
  static readBatches(result: Result, maxRows: number): Promise<ColumnBatch[]> {
    return result.#readAll((batch) => [batch], maxRows);
  }

  /** As long as the application has seen no row, another node's result can take the place of this one. */
  async #readAll<T>(rowsOf: (batch: ColumnBatch) => readonly T[], maxRows = Number.POSITIVE_INFINITY): Promise<T[]> {
    const read = async (result: Result): Promise<{ rows: T[]; reader: ResultReader }> => {
      if (
        result !== this &&
        headerText(result.columns, result.#firstNotes) !== headerText(this.columns, this.#firstNotes)
      )
        throw new RingtideError("NET_CLOSED", "the repeated query has other columns or notes");
      const rows: T[] = [];
      let count = 0;
      for await (const batch of result.batches()) {
        for (const row of rowsOf(batch)) rows.push(row);
        count += batch.rows;
        if (count > maxRows) break;
      }
      return { rows, reader: result.#reader };
    };
    const isUnread = this.#first !== undefined;
    const { rows, reader } = await (isUnread ? this.#statement.complete(read(this), read) : read(this));
    this.#reader = reader;
    this.#updateNotes();
    return rows;
  }

  /** Cancels the statement at the node. Reading the result then fails with QUERY_CANCELLED. */
  async cancel(): Promise<void> {
    try {
      await this.#statement.cancel();
    } catch (error) {
      // The statement has already finished, or ended when the node lost the session.
      if (!hasCode(error, "STATEMENT_UNKNOWN", "SESSION_UNKNOWN")) throw error;
    } finally {
      this.#reader.cancelled();
    }
  }
}

/** What the application has already been told about a result. The notes say, for example, that it may be stale. */
function headerText(columns: readonly ResultColumn[], notes: readonly string[]): string {
  // Hints depend on the latest rows and on a time limit, so they may differ between two runs.
  return JSON.stringify([columns, notes.filter((note) => !note.startsWith("hint: "))]);
}

/**
 * Turns the first column into the batch's times. A block's times must ascend, so rows in another order (ORDER BY TIME
 * DESC, SELECT LAST) arrive with their times in a leading INT64 column.
 */
function timesFromFront(batch: ColumnBatch): ColumnBatch[] {
  const [front, ...columns] = batch.columns;
  if (front?.type !== DataType.INT64 || front.present !== undefined)
    throw new RingtideError("FRAME_MALFORMED", "a result block is missing its time column");
  return withTimesOf(front.values, columns);
}

function resultValue(column: Column, row: number, type: string | undefined): ResultValue {
  if (column.type === DataType.BLOB) return isPresent(column, row) ? bytesAt(column.values, row).slice() : null;
  const value = valueAt(column, row);
  return type === "DATE" && value !== null ? dateText(Number(value)) : value;
}

function rowOf(batch: ColumnBatch, i: number, columns: readonly ResultColumn[]): Row {
  return {
    time: batch.times === undefined ? undefined : jsTime(timeAt(batch.times, i)),
    values: batch.columns.map((column, c) => resultValue(column, i, columns[c]?.type)),
  };
}

/** Reads the messages of one running statement: the header, the batches, and the end. */
export class ResultReader {
  readonly #messages: AsyncIterator<Uint8Array>;
  readonly #signal: AbortSignal | undefined;
  #isCancelled = false;
  done: ExecuteDone | undefined;

  constructor(messages: AsyncIterable<Uint8Array>, signal: AbortSignal | undefined) {
    this.#messages = messages[Symbol.asyncIterator]();
    this.#signal = signal;
  }

  async #next(): Promise<ExecuteResponse> {
    // The call may have ended with messages still buffered here, in which case it no longer observes the signal.
    this.#signal?.throwIfAborted();
    const next = await this.#messages.next();
    if (next.done && this.#isCancelled) throw new RingtideError("QUERY_CANCELLED", "the result was canceled");
    if (next.done) throw new RingtideError("NET_CLOSED", "the result ended before it was complete");
    return decodeMessage(ExecuteResponse, next.value, "result message");
  }

  /** Reads the header and the first rows. Until they arrive, the statement can be retried on another node. */
  async begin(last: LastAsked): Promise<Beginning> {
    try {
      const { header } = await this.#next();
      if (header === null) throw new RingtideError("FRAME_MALFORMED", "a result does not begin with a header");
      return { header, lastNames: last.namesOf(header), first: await this.block() };
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** Returns the next block, or undefined once the result is complete. */
  async block(): Promise<SentBlock | undefined> {
    if (this.done !== undefined) return undefined;
    const message = await this.#next();
    const { batch, deviceRuns, lastMeasurements } = message;
    if (batch !== null) return { bytes: batch, deviceRuns, lastMeasurements };
    if (message.done === null)
      throw new RingtideError("FRAME_MALFORMED", "a result message contains neither rows nor the end marker");
    this.done = message.done;
    // The node now ends the call. Read to that end, because aborting would create an error on both sides. Nothing waits
    // for it, and a failure there does not matter.
    const ended = this.#messages.next().then(() => this.#messages.return?.());
    void ended.catch(() => undefined);
    return undefined;
  }

  /** Aborts the call unless its last message has arrived. */
  async close(): Promise<void> {
    if (this.done === undefined) await this.#messages.return?.();
  }

  /**
   * Closes the call of a canceled result, which would otherwise stay open. A reader that is waiting for a message still
   * learns how the call ended.
   */
  cancelled(): void {
    this.#isCancelled = true;
    this.close().catch(() => undefined);
  }
}

/** The rows of a result as objects. They are fetched on demand and can be read once. */
export class NamedRows<T> implements AsyncIterable<T> {
  readonly #source: RowSource;
  readonly #names: readonly string[];
  readonly #columns: readonly ResultColumn[];
  readonly #dates: boolean;
  readonly #timeOf: (time: bigint) => number | bigint | Date;

  constructor(
    source: RowSource,
    names: readonly string[],
    precision: Precision,
    { dates = false }: NamedRowOptions,
    columns: readonly ResultColumn[] = [],
  ) {
    this.#columns = columns;
    this.#dates = dates;
    this.#source = source;
    this.#names = names;
    this.#timeOf = dates ? (time) => dateOf(jsTime(time), precision) : jsTime;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T, void, undefined> {
    for await (const batch of this.#source.batches()) yield* this.#rowsOf(batch);
  }

  /** Reads all rows into memory. */
  toArray(): Promise<T[]> {
    return this.#source.readAll((batch) => this.#rowsOf(batch));
  }

  /** Fills column by column, so all rows get their properties in the same order, which keeps them small and fast. */
  #rowsOf({ rows: count, times, columns }: ColumnBatch): T[] {
    const rows: Record<string, unknown>[] = [];
    for (let i = 0; i < count; i++) rows.push(times === undefined ? {} : { time: this.#timeOf(timeAt(times, i)) });
    this.#names.forEach((name, c) => {
      const column = columns[c];
      if (column === undefined) return;
      const values = this.#valuesOf(column, count, this.#columns[c]?.type);
      for (let i = 0; i < count; i++) set(rows[i] as Record<string, unknown>, name, values[i]);
    });
    return rows as T[];
  }

  #valuesOf(column: Column, rows: number, type: string | undefined): readonly unknown[] {
    if (type === "DATE" || type === "BLOB") return Array.from({ length: rows }, (_, i) => resultValue(column, i, type));
    const values = valuesIn(column);
    return type === "TIMESTAMP" && this.#dates
      ? values.map((time) => (time === null ? null : this.#timeOf(BigInt(time))))
      : values;
  }
}

/** A plain assignment to `__proto__` would change the row's prototype. */
function set(row: Record<string, unknown>, name: string, value: unknown): void {
  if (name !== "__proto__") row[name] = value;
  else Object.defineProperty(row, name, { value, enumerable: true, writable: true, configurable: true });
}

const FUNCTION_OF = /^(\w+\()(.*)$/s;

/**
 * Returns the path in FROM, if there is exactly one and it has no wildcards. It is taken from the statement, not from
 * the result's columns, so that property names do not depend on the stored data.
 */
export function deviceOf(sql: string): string | undefined {
  const scanner = new SqlScanner(sql);
  // If no path follows, `from` is an alias.
  for (let last = ""; last.toLowerCase() !== "from" || !/^root/i.test(scanner.text); ) {
    last = scanner.text;
    if (!scanner.next()) return undefined;
  }
  const { start } = scanner;
  let path = `root${scanner.text.slice("root".length)}`;
  while (scanner.next() && scanner.pathStart === start) {
    const name = scanner.text.slice(1, -1);
    // `sql.path` puts some names in backquotes.
    path += scanner.text.startsWith("`") && isNode(name) ? name : scanner.text;
  }
  return scanner.text === "," || path.includes("*") ? undefined : path;
}

/**
 * Returns the property names for `objects()`. A series below `device` is named as in the select list (`temperature`,
 * `avg(temperature)`), and any other as in the result. A series named `time` keeps its full path, because that property
 * holds the row's time.
 */
export function namesOf(columns: readonly { readonly name: string }[], hasTime: boolean, device: string | undefined) {
  const taken = new Set(hasTime ? ["time"] : []);
  return columns.map(({ name }) => {
    const short = device === undefined ? name : shortened(name, `${device}.`);
    const free = taken.has(short) ? name : short;
    taken.add(free);
    return free;
  });
}

function shortened(name: string, prefix: string): string {
  if (name.startsWith(prefix)) return name.slice(prefix.length);
  const [, call = "", path = ""] = FUNCTION_OF.exec(name) ?? [];
  return path.startsWith(prefix) ? call + path.slice(prefix.length) : name;
}
