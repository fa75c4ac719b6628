/* Dictionary-encoded columns of a table of devices: their tags, their tag sets, and the patterns that they match. */

import type { Steps } from "@ringtide/common";
import { withRoom } from "@ringtide/common";
import { GrowingOrder } from "../growing-order.ts";
import { type Tagged, tagOf } from "../operators/series-tags.ts";
import { comparePaths } from "../series.ts";
import { markedValue, type TagSet, tagSetOf } from "../set-batch.ts";
import { DEVICES_PER_STEP, type DeviceRows } from "./device-rows.ts";
import type { ReplicaContext } from "./resolve.ts";

/** The code of a row whose value has not been needed yet, or did not fit. */
export const NO_CODE = 0;
export const NO_ROW = 2 ** 32 - 1;

/** The objects of a column, and a distinct value without its characters. */
const COLUMN_BYTES = 512;
const VALUE_BYTES = 68;
const ROWS_PER_STEP = 65_536;

/** Derives a text from each row. Columns with the same name have the same values. */
export interface ColumnSource {
  readonly name: string;
  readonly textOf: (row: Tagged) => string;
}

/** The `TagSet` of each row. With one unmarked key, it is the column that conditions on this tag use. */
export function tagSetSource(keys: readonly string[], isMarked = false): ColumnSource {
  const textOf = (row: Tagged): TagSet =>
    tagSetOf(keys.map((key) => (isMarked ? markedValue(tagOf(row, key)) : (tagOf(row, key) ?? ""))));
  return { name: `tags ${isMarked} ${JSON.stringify(keys)}`, textOf };
}

/** A text for each row, as a code in a dictionary. A row gets its code when a query first needs it. */
export class RowColumn {
  readonly tableId: number;
  /** By row. */
  codes: Uint32Array;
  /** By code. */
  readonly values: string[] = [""];
  /** The rows of each code as a linked list, once a condition has needed them. It has the first `linkedRows` rows. */
  linkedRows = 0;
  previousRows: Uint32Array = new Uint32Array(0);
  lastRows: Uint32Array = new Uint32Array(0);
  counts: Uint32Array = new Uint32Array(0);
  readonly #codeOf = new Map<string, number>();
  readonly #order = new GrowingOrder((a, b) => comparePaths(this.values[a] as string, this.values[b] as string));
  #characters = 0;
  #lastCode = NO_CODE;

  constructor({ id, count }: DeviceRows) {
    this.tableId = id;
    this.codes = new Uint32Array(count);
  }

  get sizeBytes(): number {
    const lists = this.previousRows.byteLength + 2 * this.lastRows.byteLength;
    return COLUMN_BYTES + this.codes.byteLength + lists + VALUE_BYTES * this.values.length + this.#characters;
  }

  get averageLength(): number {
    return Math.ceil(this.#characters / this.values.length);
  }

  codeOf(value: string): number | undefined {
    return this.#codeOf.get(value);
  }

  /** The codes in the order of their values. */
  sortedCodes(): Steps<Uint32Array> {
    return this.#order.of(this.values.length);
  }

  /** Gives these rows their codes, until the column is larger than `maxBytes`. */
  *encode(table: DeviceRows, rows: Uint32Array, { textOf }: ColumnSource, maxBytes: number): Steps<void> {
    this.codes = withRoom(this.codes, table.count);
    for (let at = 0; at < rows.length && this.sizeBytes <= maxBytes; ) {
      at = this.#encodeSome(table, rows, at, textOf);
      if (at < rows.length) yield;
    }
  }

  #encodeSome(table: DeviceRows, rows: Uint32Array, from: number, textOf: ColumnSource["textOf"]): number {
    const { codes } = this;
    const end = Math.min(rows.length, from + ROWS_PER_STEP);
    let at = from;
    for (let encoded = 0; at < end && encoded < DEVICES_PER_STEP; at++) {
      const row = rows[at] as number;
      if (codes[row] !== NO_CODE) continue;
      const value = textOf(table.tagged(row));
      codes[row] = this.#intern(value);
      encoded += 1 + (value.length >>> 8);
    }
    return at;
  }

  #intern(value: string): number {
    if (this.#lastCode !== NO_CODE && value === this.values[this.#lastCode]) return this.#lastCode;
    let code = this.#codeOf.get(value);
    if (code === undefined) {
      code = this.values.push(value) - 1;
      this.#codeOf.set(value, code);
      this.#characters += value.length;
    }
    this.#lastCode = code;
    return code;
  }

  /** Extends the linked lists to the first `count` rows, which must have codes. */
  link(count: number): void {
    const { codes } = this;
    const previousRows = withRoom(this.previousRows, count);
    const lastRows = withRoom(this.lastRows, this.values.length);
    const counts = withRoom(this.counts, this.values.length);
    for (let row = this.linkedRows; row < count; row++) {
      const code = codes[row] as number;
      previousRows[row] = counts[code] === 0 ? NO_ROW : (lastRows[code] as number);
      lastRows[code] = row;
      counts[code] = (counts[code] as number) + 1;
    }
    this.previousRows = previousRows;
    this.lastRows = lastRows;
    this.counts = counts;
    this.linkedRows = Math.max(count, this.linkedRows);
  }
}

/** Each column is an entry of the cache, which does not keep an evicted table in memory. */
export function columnOf({ derived }: ReplicaContext, table: DeviceRows, { name }: ColumnSource): RowColumn {
  if (table.key === undefined) return new RowColumn(table);
  const known = derived.get(`${table.key} ${name}`) as RowColumn | undefined;
  if (known?.tableId === table.id) return known;
  const column = new RowColumn(table);
  // Concurrent queries share the work.
  derived.put(`${table.key} ${name}`, column, column.sizeBytes);
  return column;
}

/** Charges the cache for a column that has grown. */
export function storeColumn(
  { derived }: ReplicaContext,
  table: DeviceRows,
  { name }: ColumnSource,
  column: RowColumn,
): void {
  if (table.key !== undefined) derived.put(`${table.key} ${name}`, column, column.sizeBytes);
}

/** Returns a column in which these rows have their codes, unless it has become larger than `maxBytes`. */
export function* encodedColumn(
  context: ReplicaContext,
  table: DeviceRows,
  rows: Uint32Array,
  source: ColumnSource,
  maxBytes: number,
  column = columnOf(context, table, source),
): Steps<RowColumn> {
  try {
    yield* column.encode(table, rows, source, maxBytes);
  } finally {
    storeColumn(context, table, source, column);
  }
  return column;
}
