import { type Column, type ColumnBatch, concatBatches, hasBytes, sliceBatch } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { textBytes } from "../columns.ts";
import { checkTextBytes } from "../functions/text-writer.ts";
import type { Work } from "../work.ts";
import { rowsPerBatch } from "./merge.ts";

/** The first part is small, because a long expression may take milliseconds per row. */
const FIRST_ROWS = 8;

/** The text limit per column of a multi-row part. Timing alone is not enough: long texts may follow short ones. */
const MAX_PART_BYTES = 1 << 20;

/**
 * Processes batches in parts. The slower the work, the smaller the parts, so that the event loop is never blocked for
 * long. It also yields wherever the work on a part pauses.
 */
export class Parts {
  readonly #pacer: QueryPacer;
  #rows = FIRST_ROWS;

  constructor(pacer: QueryPacer) {
    this.#pacer = pacer;
  }

  /** Applies `compute` to each part and concatenates the results. Throws QUERY_TOO_LARGE if texts grow too much. */
  async columns(
    batch: ColumnBatch,
    compute: (part: ColumnBatch) => Work<readonly Column[]>,
  ): Promise<readonly Column[]> {
    const made: ColumnBatch[] = [];
    let grownBytes = 0;
    await this.#each(batch, function* (part) {
      const columns = yield* compute(part);
      grownBytes += longestText(columns) - longestText(part.columns);
      checkTextBytes(grownBytes, batch.rows);
      made.push({ rows: part.rows, times: undefined, columns });
    });
    return concatBatches(made).columns;
  }

  /** Applies `evaluate` to each part, and returns one byte per row. */
  async mask(batch: ColumnBatch, evaluate: (part: ColumnBatch) => Work<Uint8Array>): Promise<Uint8Array> {
    const mask = new Uint8Array(batch.rows);
    await this.#each(batch, function* (part, from) {
      mask.set(yield* evaluate(part), from);
    });
    return mask;
  }

  async #each(batch: ColumnBatch, work: (part: ColumnBatch, from: number) => Work<void>): Promise<void> {
    const pacer = this.#pacer;
    let from = 0;
    do {
      if (pacer.isDue) await pacer.pace();
      const part = partOf(batch, from, this.#rows);
      let isSlow = false;
      for (const _ of work(part, from)) {
        if (!pacer.isDue) continue;
        isSlow = true;
        await pacer.pace();
      }
      this.#rows = isSlow || pacer.isDue ? Math.max(1, this.#rows >>> 1) : Math.min(this.#rows * 2, rowsPerBatch(1));
      from += part.rows;
    } while (from < batch.rows);
  }
}

/** Returns at most `maxRows` rows, starting at `from`. */
function partOf(batch: ColumnBatch, from: number, maxRows: number): ColumnBatch {
  const part = sliceBatch(batch, from, Math.min(from + maxRows, batch.rows));
  return part.rows > 1 && longestText(part.columns) > MAX_PART_BYTES ? partOf(batch, from, part.rows >>> 1) : part;
}

/** Returns the size in bytes of the largest text column. */
function longestText(columns: readonly Column[]): number {
  return columns.reduce(
    (maxRows, column) => (hasBytes(column) ? Math.max(maxRows, textBytes(column.values.offsets)) : maxRows),
    0,
  );
}
