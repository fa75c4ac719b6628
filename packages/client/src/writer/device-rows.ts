import { asRingtideError, assert, MAX_PATH_LENGTH, pathWeight, RingtideError, utf8Bytes } from "@ringtide/common";
import { MAX_BLOCK_COLUMNS, SeriesType, tabletBatches, type Value } from "@ringtide/tsfile";
import { measurementOf, Tablet } from "../tablet.ts";
import { isDate, jsTime, type Precision, ticksOf } from "../time.ts";
import { fitValue, fixedBytes, GatheredColumn, inferredType, mismatchError } from "./gathered-column.ts";

const LEAST_CAPACITY = 4;
const TIME_BYTES = 8;
/** Approximate memory overhead of a string. */
const TEXT_BYTES = 16;
/** Measured memory overhead of the objects around the arrays, per device and per column. */
const DEVICE_BYTES = 1000;
const COLUMN_BYTES = 400;

/** What `DeviceRows` needs to know about its device. */
export interface DeviceFacts {
  readonly device: string;
  /** Returns the series type declared by the caller or reported by the cluster. Without one, it is inferred. */
  typeOf(name: string): SeriesType | undefined;
  /** The longest string that the cluster accepts, in UTF-8 bytes. */
  readonly maxTextBytes: number;
  readonly precision: Precision;
  /** Estimated number of rows, used as the initial capacity. */
  readonly expectedRows: number;
}

/**
 * The outcome of adding a row:
 * - "added": the row was added.
 * - "empty": the row has no values.
 * - "apart": the row needs a new batch, because its values have other types or there would be too many columns.
 * - an error: the row can never be written.
 */
type Added = "added" | "empty" | "apart" | RingtideError;

/** The values of a row, by key. */
export type Values = Readonly<Record<string, unknown>>;

/** A batch of rows of one device that are sent together. Every column has a value in at least one row. */
export class DeviceRows {
  readonly #facts: DeviceFacts;
  #columns: GatheredColumn[] = [];
  readonly #byKey = new Map<string, GatheredColumn>();
  #times: BigInt64Array;
  /** A view of `#times` as 32-bit halves, low half first, to store a number without allocating a bigint. */
  #halves: Int32Array;
  rows = 0;
  /** Approximate memory that these rows hold, unused capacity included. */
  bytes: number;
  /** Bytes per row, excluding strings. */
  #rowBytes = TIME_BYTES;
  #textBytes = 0;
  /** The parts of `bytes` and `usedBytes` that the outbox has already counted. */
  counted = { bytes: 0, usedBytes: 0 };

  constructor(facts: DeviceFacts) {
    this.#facts = facts;
    this.#times = new BigInt64Array(Math.max(facts.expectedRows, LEAST_CAPACITY));
    this.#halves = new Int32Array(this.#times.buffer);
    this.bytes = DEVICE_BYTES * pathWeight(facts.device) + this.#times.byteLength;
  }

  get device(): string {
    return this.#facts.device;
  }

  get columns(): readonly GatheredColumn[] {
    return this.#columns;
  }

  get usedBytes(): number {
    return this.rows * this.#rowBytes + this.#textBytes;
  }

  /** True when the rows exceed `limitBytes`, or would have to grow beyond it. */
  isFull(limitBytes: number): boolean {
    const { usedBytes } = this;
    return usedBytes > limitBytes || (this.rows === this.#times.length && usedBytes * 2 > limitBytes);
  }

  /** Adds a row atomically. */
  add(time: number | bigint, values: Values): Added {
    if (this.rows === this.#times.length) this.#grow();
    const row = this.rows;
    const textBytes = this.#textBytes;
    let next = 0;
    let isEmpty = true;
    for (const key in values) {
      // Rows of a device usually have the same names in the same order, so try the next column first.
      const guess = this.#columns[next++];
      const value = values[key];
      if (value === null || value === undefined) continue;
      const column = guess?.key === key ? guess : this.#byKey.get(key);
      const problem = column === undefined ? this.#begin(key, row, value) : this.#set(column, row, value);
      if (problem !== undefined) {
        this.#undo(row, textBytes);
        return problem;
      }
      isEmpty = false;
    }
    if (isEmpty) return "empty";
    this.#setTime(row, time);
    this.rows++;
    return "added";
  }

  #begin(key: string, row: number, value: unknown): "apart" | RingtideError | undefined {
    const name = measurementOf(key);
    const path = `${this.device}.${name}`;
    if (key === "" || path.length > MAX_PATH_LENGTH)
      return new RingtideError("PATH_INVALID", `${path}: ${JSON.stringify(key)} is not a valid series name`);
    if (name.startsWith('"') && this.#columns.some((column) => column.name === name))
      return this.rows > 0 ? "apart" : new RingtideError("TABLET_SHAPE", `${path}: two keys of a row name this series`);
    const type = this.#facts.typeOf(name) ?? inferredType(value);
    if (type === undefined) return mismatchError(path, type, value);
    if (this.#columns.length === MAX_BLOCK_COLUMNS) {
      if (this.rows > 0) return "apart";
      return new RingtideError("TABLET_SHAPE", `a row of ${this.device} has more than ${MAX_BLOCK_COLUMNS} values`);
    }
    const column = new GatheredColumn(key, name, type, this.#times.length);
    this.bytes += COLUMN_BYTES + fixedBytes(type, this.#times.length);
    this.#rowBytes += fixedBytes(type, 1);
    this.#columns.push(column);
    this.#byKey.set(key, column);
    return this.#set(column, row, value);
  }

  #set(column: GatheredColumn, row: number, value: unknown): "apart" | RingtideError | undefined {
    const { name, type } = column;
    if (!column.set(row, value, this.#times.length)) {
      if (type === SeriesType.TIMESTAMP && isDate(value)) return this.#setDate(column, row, value);
      const own = inferredType(value);
      const couldBegin = own !== undefined && own !== type && fitValue(own, value) !== undefined;
      return couldBegin && this.#facts.typeOf(name) === undefined
        ? "apart"
        : mismatchError(`${this.device}.${name}`, type, value);
    }
    return typeof value === "string" || value instanceof Uint8Array ? this.#countText(name, value) : undefined;
  }

  #setDate(column: GatheredColumn, row: number, date: Date): "apart" | RingtideError | undefined {
    try {
      return this.#set(column, row, ticksOf(date, undefined, this.#facts.precision));
    } catch (error) {
      const { code, message } = asRingtideError(error);
      return new RingtideError(code, `${this.device}.${column.name}: ${message}`);
    }
  }

  #countText(name: string, text: string | Uint8Array): RingtideError | undefined {
    const { maxTextBytes } = this.#facts;
    this.bytes += TEXT_BYTES + text.length;
    this.#textBytes += TEXT_BYTES + text.length;
    // A UTF-16 code unit takes at most 3 bytes in UTF-8, so most strings need no exact count.
    if (text.length * 3 <= maxTextBytes) return undefined;
    if ((typeof text === "string" ? utf8Bytes(text) : text).length <= maxTextBytes) return undefined;
    const what = typeof text === "string" ? `a string of ${text.length} characters` : `a BLOB of ${text.length} bytes`;
    return new RingtideError(
      "TABLET_TOO_LARGE",
      `${this.device}.${name}: ${what} is too long; the limit is ${maxTextBytes} bytes`,
    );
  }

  /** Removes the values and new columns that a rejected row left behind. */
  #undo(row: number, textBytes: number): void {
    this.bytes -= this.#textBytes - textBytes;
    this.#textBytes = textBytes;
    for (const column of this.#columns) column.unset(row);
    for (const { key, type } of this.#columns.filter(({ count }) => count === 0)) {
      this.#byKey.delete(key);
      this.bytes -= COLUMN_BYTES + fixedBytes(type, this.#times.length);
      this.#rowBytes -= fixedBytes(type, 1);
    }
    this.#columns = this.#columns.filter(({ count }) => count > 0);
  }

  #grow(): void {
    const capacity = this.#times.length * 2;
    const times = new BigInt64Array(capacity);
    times.set(this.#times);
    this.bytes += this.#times.length * TIME_BYTES;
    for (const column of this.#columns) {
      column.grow(capacity);
      this.bytes += fixedBytes(column.type, capacity / 2);
    }
    this.#times = times;
    this.#halves = new Int32Array(times.buffer);
  }

  #setTime(row: number, time: number | bigint): void {
    if (typeof time === "bigint") {
      this.#times[row] = time;
      return;
    }
    const upper = Math.floor(time / 2 ** 32);
    this.#halves[2 * row] = time - upper * 2 ** 32;
    this.#halves[2 * row + 1] = upper;
  }

  timeAt(row: number): number | bigint {
    return jsTime(this.#times[row] as bigint);
  }

  valuesAt(row: number): Record<string, Value | Uint8Array> {
    const entries: [string, Value | Uint8Array][] = [];
    for (const column of this.#columns) {
      const value = column.valueAt(row);
      if (value !== undefined) entries.push([column.key, value]);
    }
    return Object.fromEntries(entries);
  }

  tablet(): Tablet {
    const columns = this.#columns.map((column) => column.column(this.rows));
    const names = this.#columns.map(({ name }) => name);
    const batches = [...tabletBatches(this.#times.subarray(0, this.rows), columns)];
    return new Tablet(
      this.device,
      names,
      batches,
      undefined,
      this.#columns.map(({ type }) => type),
    );
  }
}

/**
 * Adds a row to the last batch in `list`, or to a new one if that is full or has other types. Returns the batch, an
 * error if the row can never be written, or undefined if it has no values.
 */
export function addRow(
  list: DeviceRows[],
  facts: DeviceFacts,
  maxBytes: number,
  time: number | bigint,
  values: Values,
): DeviceRows | RingtideError | undefined {
  const last = list.at(-1);
  let rows = last === undefined || last.isFull(maxBytes) ? new DeviceRows(facts) : last;
  let added = rows.add(time, values);
  if (added === "apart") {
    rows = new DeviceRows(facts);
    added = rows.add(time, values);
  }
  assert(added !== "apart", "an empty batch accepts any valid row");
  if (added === "empty") return undefined;
  if (added !== "added") return added;
  if (rows !== last) list.push(rows);
  return rows;
}
