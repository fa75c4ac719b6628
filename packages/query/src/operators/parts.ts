import { hasCode } from "@ringtide/common";
import { type Column, type ColumnBatch, concatBatches, hasBytes, sliceBatch } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { textBytes } from "../columns.ts";
import { checkTextBytes } from "../functions/text-writer.ts";
import { type PartitionedBatch, slicePartitions } from "../partitions.ts";
import type { Work } from "../work.ts";
import { rowsPerBatch } from "./merge.ts";

/** The first part is small, because a long expression may take milliseconds per row. */
const FIRST_ROWS = 8;

/** The text limit per column of a multi-row part. Timing alone is not enough: long texts may follow short ones. */
const MAX_PART_BYTES = 1 << 20;

type Compute = (part: ColumnBatch) => Work<readonly Column[]>;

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
  async columns(batch: ColumnBatch, compute: Compute): Promise<readonly Column[]> {
    return (await this.#firstRows(batch, compute, Number.POSITIVE_INFINITY)).columns;
  }

  /**
   * Like `columns`, but yields slices of the batch with their results. A batch of several partitions is cut where its
   * texts have grown, so that a query does not fail because many devices share a batch.
   */
  async *slices(
    batch: PartitionedBatch,
    compute: Compute,
  ): AsyncGenerator<readonly [PartitionedBatch, readonly Column[]]> {
    const maxGrownBytes = batch.partitions.length > 1 ? MAX_PART_BYTES : Number.POSITIVE_INFINITY;
    for (let from = 0; from < batch.rows; ) {
      const { rows, columns } = await this.#firstRows(sliceBatch(batch, from, batch.rows), compute, maxGrownBytes);
      yield [slicePartitions(batch, from, from + rows), columns];
      from += rows;
    }
  }

  /** Computes parts until the batch ends, or its texts have grown by more than `maxGrownBytes`. */
  async #firstRows(batch: ColumnBatch, compute: Compute, maxGrownBytes: number): Promise<ColumnBatch> {
    const made: ColumnBatch[] = [];
    let grownBytes = 0;
    await this.#each(batch, compute, (columns, part) => {
      grownBytes += longestText(columns) - longestText(part.columns);
      made.push({ rows: part.rows, times: undefined, columns });
      if (grownBytes > maxGrownBytes) return false;
      checkTextBytes(grownBytes, batch.rows);
      return true;
    });
    return concatBatches(made);
  }

  /** Applies `evaluate` to each part, and returns one byte per row. */
  async mask(batch: ColumnBatch, evaluate: (part: ColumnBatch) => Work<Uint8Array>): Promise<Uint8Array> {
    const mask = new Uint8Array(batch.rows);
    await this.#each(batch, evaluate, (ofPart, _, from) => {
      mask.set(ofPart, from);
      return true;
    });
    return mask;
  }

  /** Passes the result of each part to `take`, until that returns false. */
  async #each<T>(
    batch: ColumnBatch,
    work: (part: ColumnBatch) => Work<T>,
    take: (result: T, part: ColumnBatch, from: number) => boolean,
  ): Promise<void> {
    const pacer = this.#pacer;
    let from = 0;
    do {
      if (pacer.isDue) await pacer.pace();
      const steps = onFittingRows(partOf(batch, from, this.#rows), work);
      let step = steps.next();
      let isSlow = false;
      for (; step.done !== true; step = steps.next()) {
        if (!pacer.isDue) continue;
        isSlow = true;
        await pacer.pace();
      }
      this.#rows = isSlow || pacer.isDue ? Math.max(1, this.#rows >>> 1) : Math.min(this.#rows * 2, rowsPerBatch(1));
      const { part, result } = step.value;
      if (!take(result, part, from)) return;
      from += part.rows;
    } while (from < batch.rows);
  }
}

/** Does the work on a part, or on its first rows if a function produces too much text for all of them. */
function* onFittingRows<T>(
  part: ColumnBatch,
  work: (part: ColumnBatch) => Work<T>,
): Work<{ part: ColumnBatch; result: T }> {
  try {
    return { part, result: yield* work(part) };
  } catch (error) {
    if (part.rows <= 1 || !hasCode(error, "QUERY_TOO_LARGE")) throw error;
    yield;
    return yield* onFittingRows(sliceBatch(part, 0, part.rows >>> 1), work);
  }
}

/** Returns at most `maxRows` rows, starting at `from`. */
function partOf(batch: ColumnBatch, from: number, maxRows: number): ColumnBatch {
  const part = sliceBatch(batch, from, Math.min(from + maxRows, batch.rows));
  return part.rows > 1 && longestText(part.columns) > MAX_PART_BYTES ? partOf(batch, from, part.rows >>> 1) : part;
}

/** Returns the size in bytes of the largest text column. */
export function longestText(columns: readonly Column[]): number {
  return columns.reduce((max, column) => (hasBytes(column) ? Math.max(max, textBytes(column.values.offsets)) : max), 0);
}
