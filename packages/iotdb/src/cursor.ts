import type { ResultSet } from "@ringtide/query";
import { type ColumnBatch, decodedBytesOf, sliceBatch } from "@ringtide/tsfile";
import type { ClientNames } from "./client-names.ts";
import { type PointCounts, UnalignedColumns } from "./unaligned.ts";

/** A page ends early at this size. Clients then simply fetch the next one sooner. */
const MAX_PAGE_BYTES = 8 * 1024 * 1024;

/** A result that its client reads page by page. */
export class Cursor {
  /** The indexes of the columns that are sent. A repeated name is sent once. */
  readonly columns: readonly number[];
  /** The position of each name among the sent columns. */
  readonly places: ReadonlyMap<string, number>;
  readonly result: ResultSet;
  /** Set if each column is sent with its own timestamps (DISABLE ALIGN). */
  readonly unaligned: UnalignedColumns | undefined;
  readonly #batches: AsyncIterator<ColumnBatch>;
  readonly #names: ClientNames;
  /** Rows of the last batch that did not fit in the page. */
  #rest: ColumnBatch | undefined;
  isDone = false;

  constructor(rows: ResultSet, names: ClientNames, counts?: PointCounts) {
    const result = { ...rows, columns: names.columns };
    this.#names = names;
    const places = new Map<string, number>();
    const columns: number[] = [];
    for (const [i, { name }] of result.columns.entries()) {
      if (places.has(name)) continue;
      places.set(name, columns.length);
      columns.push(i);
    }
    this.places = places;
    this.columns = columns;
    this.unaligned = counts && new UnalignedColumns(columns, counts);
    this.result = result;
    this.#batches = result.batches[Symbol.asyncIterator]();
  }

  /** Returns up to `maxRows` further rows, or none at the end. */
  async next(maxRows: number): Promise<readonly ColumnBatch[]> {
    const page: ColumnBatch[] = [];
    let rows = 0;
    for (let bytes = 0; rows < maxRows && bytes < MAX_PAGE_BYTES && !this.isDone; ) {
      const batch = this.#rest ?? (await this.#read());
      this.#rest = undefined;
      if (batch === undefined) break;
      const room = maxRows - rows;
      const part = batch.rows <= room ? batch : sliceBatch(batch, 0, room);
      if (batch.rows > room) this.#rest = sliceBatch(batch, room, batch.rows);
      if (part.rows > 0) page.push(part);
      rows += part.rows;
      bytes += decodedBytesOf(part);
    }
    return page;
  }

  async #read(): Promise<ColumnBatch | undefined> {
    const step = await this.#batches.next();
    if (step.done !== true) return this.#names.inCells(step.value);
    this.isDone = true;
    return undefined;
  }

  /** Releases what the query holds in the cluster. */
  async close(): Promise<void> {
    this.isDone = true;
    this.#rest = undefined;
    await this.#batches.return?.();
  }
}
