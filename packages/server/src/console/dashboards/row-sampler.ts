/*
 * Keeps a uniform sample of the rows of an XY plot, while they stream by. The extremes that a plot over time keeps
 * would leave only the outline of the cloud, and every nth row could fall in step with a machine's cycle.
 */

import { batchBytes } from "@ringtide/query";
import { type ColumnBatch, takeRows } from "@ringtide/tsfile";
import { MAX_PLOT_ROWS, MAX_RESULT_BYTES } from "./downsample.ts";

/** The share of the sample that remains whenever it has grown too large. */
const SHRINK_FACTOR = 0.8;

interface Part {
  readonly batch: ColumnBatch;
  /** A pseudorandom number for each row. */
  readonly ranks: Uint32Array;
}

/** The finalizer of MurmurHash3. The same result always gives the same sample. */
function rankOf(row: number): number {
  let hash = Math.imul(row ^ (row >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

export class RowSampler {
  /** The number of rows of the whole result. */
  seenRows = 0;
  keptRows = 0;
  #parts: Part[] = [];
  /** The sample has the rows with a lower rank. */
  #rankLimit = 2 ** 32;
  #bytes = 0;

  get batches(): ColumnBatch[] {
    return this.#parts.map(({ batch }) => batch);
  }

  get isReduced(): boolean {
    return this.keptRows < this.seenRows;
  }

  async addAll(batches: AsyncIterable<ColumnBatch>): Promise<void> {
    for await (const batch of batches) {
      const ranks = new Uint32Array(batch.rows);
      for (let row = 0; row < batch.rows; row++) ranks[row] = rankOf(++this.seenRows);
      this.#keep({ batch, ranks });
      while (this.keptRows > MAX_PLOT_ROWS || this.#bytes > MAX_RESULT_BYTES) this.#shrink();
    }
  }

  #shrink(): void {
    const parts = this.#parts;
    this.#rankLimit = Math.floor(this.#rankLimit * SHRINK_FACTOR);
    this.#parts = [];
    this.keptRows = 0;
    this.#bytes = 0;
    for (const part of parts) this.#keep(part);
  }

  #keep({ batch, ranks }: Part): void {
    const rows: number[] = [];
    for (let row = 0; row < batch.rows; row++) if ((ranks[row] as number) < this.#rankLimit) rows.push(row);
    if (rows.length === 0) return;
    const kept = takeRows(batch, Uint32Array.from(rows));
    this.#parts.push({ batch: kept, ranks: ranks.filter((rank) => rank < this.#rankLimit) });
    this.keptRows += kept.rows;
    this.#bytes += batchBytes(kept);
  }
}
