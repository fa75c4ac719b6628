/* Keeps the newest part of a result while it streams by, so that no device is lost among the rows of the others. */

import { type Column, type ColumnBatch, isPresent, timeAt, valueAt } from "@ringtide/tsfile";
import { linesOf, MAX_RESULT_BYTES } from "./downsample.ts";

/** The limit for a result that has a row or a value for each device. */
export const MAX_LISTED = 20_000;
/** As JSON, a number takes up to three times its bytes. */
export const MAX_CHARACTERS = 3 * MAX_RESULT_BYTES;

/** A cell or a row of a result, as text. */
export interface Entry {
  /** Undefined if the result has no times. */
  readonly time: bigint | undefined;
  /** Counts the rows of the result. */
  readonly rowNumber: number;
  readonly text: string | null;
}

export interface SeriesEntry extends Entry {
  readonly keys: readonly string[];
  readonly column: number;
}

type TextOf = (row: number, column: number) => string | null;

/** Keeps the newest value of each column for each device or other key. Without times, it keeps all cells. */
export class NewestValues {
  /** By an id that is the same for the same keys and column. */
  readonly entries = new Map<string, SeriesEntry>();
  seenRows = 0;
  readonly #keyColumns: number;
  #characters = 0;

  constructor(keyColumns: number) {
    this.#keyColumns = keyColumns;
  }

  /** Stops and returns false if the values do not fit. */
  add(batch: ColumnBatch, textOf: TextOf): boolean {
    const { times, columns } = batch;
    const firstRow = this.seenRows;
    this.seenRows += batch.rows;
    for (const rows of batch.rows === 0 ? [] : linesOf(batch, this.#keyColumns)) {
      const keys = columns.slice(0, this.#keyColumns).map((key) => String(valueAt(key, rows[0] as number)));
      for (let column = this.#keyColumns; column < columns.length; column++) {
        const values = columns[column] as Column;
        const id = JSON.stringify([keys, column]);
        for (const row of times === undefined ? rows : [newestRow(values, rows, times.offsets)]) {
          const time = times !== undefined && isPresent(values, row) ? timeAt(times, row) : undefined;
          const old = this.entries.get(id);
          if (times !== undefined && old !== undefined && !isNewer(time, old.time)) continue;
          const entry = { time, rowNumber: firstRow + row, text: textOf(row, column), keys, column };
          if (!this.#keep(times === undefined && old !== undefined ? `${id}${entry.rowNumber}` : id, entry))
            return false;
        }
      }
    }
    return true;
  }

  #keep(id: string, entry: SeriesEntry): boolean {
    const old = this.entries.get(id);
    this.#characters += (entry.text?.length ?? 0) - (old === undefined ? -id.length : (old.text?.length ?? 0));
    if (this.#characters > MAX_CHARACTERS || (old === undefined && this.entries.size === MAX_LISTED)) return false;
    this.entries.set(id, entry);
    return true;
  }
}

function isNewer(time: bigint | undefined, other: bigint | undefined): boolean {
  return time !== undefined && (other === undefined || time > other);
}

/** Returns the newest of the rows that has a value, or else the first. */
function newestRow(column: Column, rows: Uint32Array, offsets: Float64Array): number {
  let newest = rows[0] as number;
  let newestOffset = Number.NEGATIVE_INFINITY;
  for (let at = 0; at < rows.length; at++) {
    const row = rows[at] as number;
    const offset = offsets[row] as number;
    if (offset <= newestOffset || !isPresent(column, row)) continue;
    newest = row;
    newestOffset = offset;
  }
  return newest;
}

function newestFirst(a: Entry, b: Entry): number {
  return Number((b.time ?? 0n) - (a.time ?? 0n)) || a.rowNumber - b.rowNumber;
}

/** Keeps the newest rows of all devices together, and the row with the newest value of each series. */
export class NewestRows {
  readonly #maxRows: number;
  readonly #ofSeries: NewestValues;
  #recent: Entry[] = [];
  /** Rows up to this time are no longer among the newest. */
  #cutoff: bigint | undefined;

  constructor(keyColumns: number, maxRows: number) {
    this.#maxRows = maxRows;
    this.#ofSeries = new NewestValues(keyColumns);
  }

  get seenRows(): number {
    return this.#ofSeries.seenRows;
  }

  /** No earlier row is among the newest. Undefined while there are too few rows to tell. */
  get cutoff(): bigint | undefined {
    return this.#cutoff;
  }

  /** Newest first. */
  get rows(): Entry[] {
    this.#trim();
    const ofSeries = [...this.#ofSeries.entries.values()].filter(({ time }) => time !== undefined);
    const byNumber = new Map([...this.#recent, ...ofSeries].map((entry) => [entry.rowNumber, entry]));
    return [...byNumber.values()].sort(newestFirst);
  }

  /** Returns false if the rows do not fit. The batch must have times. */
  add(batch: ColumnBatch, textOf: (row: number) => string): boolean {
    const { base, offsets } = batch.times as NonNullable<ColumnBatch["times"]>;
    const cutoff = this.#cutoff === undefined ? Number.NEGATIVE_INFINITY : Number(this.#cutoff - base);
    for (let row = 0; row < batch.rows; row++) {
      const offset = offsets[row] as number;
      if (offset > cutoff)
        this.#recent.push({ time: base + BigInt(offset), rowNumber: this.seenRows + row, text: textOf(row) });
    }
    if (this.#recent.length > this.#maxRows) this.#trim();
    const characters = this.#recent.reduce((sum, { text }) => sum + (text?.length ?? 0), 0);
    return this.#ofSeries.add(batch, textOf) && characters <= MAX_CHARACTERS;
  }

  #trim(): void {
    this.#recent = this.#recent.sort(newestFirst).slice(0, this.#maxRows);
    this.#cutoff = this.#recent[this.#maxRows - 1]?.time;
  }
}
