import { concatBytes } from "@ringtide/common";
import { type ColumnBatch, columnAt, decodedBytesOf, isPresent, sliceBatch, takeRows } from "@ringtide/tsfile";
import { timeBytes, valueBytes } from "./big-endian.ts";
import type { UnalignedRows } from "./generated/messages.ts";

/** The OFFSET and LIMIT that apply to the points of each column. */
export interface PointCounts {
  readonly offset: number;
  readonly limit: number;
}

/** The limit on the points of other columns that are buffered while a sparse column fills its page. */
const MAX_WAITING_BYTES = 8 * 1024 * 1024;

/** Splits rows into columns with their own timestamps, for DISABLE ALIGN. A page has equally many points of each. */
export class UnalignedColumns {
  readonly #columns: readonly PointQueue[];

  constructor(columns: readonly number[], counts: PointCounts) {
    this.#columns = columns.map((number) => new PointQueue(number, counts));
  }

  /** True once every column has reached its limit. */
  get isDone(): boolean {
    return this.#columns.every(({ takesMore }) => !takesMore);
  }

  hasPage(points: number): boolean {
    const waitingBytes = this.#columns.reduce((sum, { bytes }) => sum + bytes, 0);
    return waitingBytes > MAX_WAITING_BYTES || this.#columns.every((one) => one.points >= points || !one.takesMore);
  }

  add(batches: readonly ColumnBatch[]): void {
    for (const column of this.#columns) for (const batch of batches) column.add(batch);
  }

  take(points: number): UnalignedRows {
    const taken = this.#columns.map((column) => column.take(points));
    return {
      times: taken.map((parts) => concatBytes(parts.map(({ times, rows }) => timeBytes(times, rows)))),
      values: taken.map((parts) => concatBytes(parts.map((part) => valueBytes(columnAt(part, 0), part.rows)))),
    };
  }
}

/** The points of one column that were read but not sent yet. */
class PointQueue {
  readonly #column: number;
  #toSkip: number;
  #toTake: number;
  #parts: ColumnBatch[] = [];
  points = 0;

  constructor(column: number, { offset, limit }: PointCounts) {
    this.#column = column;
    this.#toSkip = offset;
    this.#toTake = limit;
  }

  get takesMore(): boolean {
    return this.#toTake > 0;
  }

  get bytes(): number {
    return this.#parts.reduce((sum, part) => sum + decodedBytesOf(part), 0);
  }

  add(batch: ColumnBatch): void {
    const column = columnAt(batch, this.#column);
    const rows = new Uint32Array(batch.rows);
    let count = 0;
    for (let row = 0; row < batch.rows && this.#toTake > 0; row++) {
      if (!isPresent(column, row)) continue;
      if (this.#toSkip > 0) this.#toSkip--;
      else {
        rows[count++] = row;
        this.#toTake--;
      }
    }
    if (count === 0) return;
    this.#parts.push(takeRows({ ...batch, columns: [column] }, rows.subarray(0, count)));
    this.points += count;
  }

  take(points: number): readonly ColumnBatch[] {
    const taken: ColumnBatch[] = [];
    for (let left = points; left > 0; ) {
      const part = this.#parts.shift();
      if (part === undefined) break;
      if (part.rows > left) this.#parts.unshift(sliceBatch(part, left, part.rows));
      const fitting = part.rows > left ? sliceBatch(part, 0, left) : part;
      taken.push(fitting);
      left -= fitting.rows;
      this.points -= fitting.rows;
    }
    return taken;
  }
}
