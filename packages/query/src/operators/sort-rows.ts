import { type ColumnBatch, sliceBatch, takeRows } from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import { batchBytes } from "../columns.ts";
import { HeldRows } from "./held-rows.ts";
import { LeastNumbers } from "./least-numbers.ts";
import { rowsPerBatch } from "./merge.ts";
import { compareRows, firstNumbers, type KeyValues, keyValues, type SortKey } from "./sort-keys.ts";

export interface SortOptions {
  /** At least one key. Later keys break ties. */
  readonly keys: readonly SortKey[];
  /** The number of rows needed, or undefined for all. */
  readonly mostRows: number | undefined;
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
}

/** How many rows to buffer beyond 2x the needed rows before pruning. */
const SPARE_ROWS = 16384;
/** How much memory to use beyond 1.25x that of the needed rows before pruning. Long texts reach this limit first. */
const SPARE_BYTES = 4 << 20;
/** The sort overhead per row: its batch, plus its index and first key in both merge buffers. */
const PLACE_BYTES = 28;
/** The memory per key value. */
const KEY_BYTES = 16;

/** Sorts rows stably. It buffers all rows that the result may need, within the memory budget. */
export async function* sortRows(
  batches: AsyncIterable<ColumnBatch>,
  { keys, mostRows = Number.POSITIVE_INFINITY, budget, pacer }: SortOptions,
): AsyncGenerator<ColumnBatch> {
  const bytesOf = (batch: ColumnBatch) => batchBytes(batch) + (KEY_BYTES * keys.length + PLACE_BYTES) * batch.rows;
  const near = mostRows === Number.POSITIVE_INFINITY ? undefined : new NearRows(keys, mostRows);
  let held: ColumnBatch[] = [];
  let rows = 0;
  let [bytes, neededBytes] = [0, 0];
  for await (const batch of batches) {
    if (pacer.isDue) await pacer.pace();
    const needed = near?.of(batch) ?? batch;
    if (needed.rows === 0) continue;
    const size = bytesOf(needed);
    budget.reserve(size);
    held.push(needed);
    rows += needed.rows;
    bytes += size;
    const isMuch = rows >= 2 * mostRows + SPARE_ROWS || (rows > mostRows && bytes >= 1.25 * neededBytes + SPARE_BYTES);
    if (near === undefined || !isMuch) continue;
    const first: ColumnBatch[] = [];
    for await (const sorted of firstRows(held, keys, mostRows, pacer)) first.push(sorted);
    neededBytes = first.reduce((sum, one) => sum + bytesOf(one), 0);
    budget.release(bytes);
    budget.reserve(neededBytes);
    bytes = neededBytes;
    held = first;
    rows = mostRows;
    const end = first.at(-1);
    if (end !== undefined) near.endAt(end);
  }
  yield* firstRows(held, keys, Math.min(rows, mostRows), pacer);
  budget.release(bytes);
}

/** Prefilters the rows that may be within the limit. Most batches have few or none. */
class NearRows {
  readonly #keys: readonly SortKey[];
  readonly #leastOfFirstKey: LeastNumbers;
  /** The keys of the last row within the limit so far. Only rows that sort before it are needed. */
  #last: readonly KeyValues[] | undefined;

  constructor(keys: readonly SortKey[], mostRows: number) {
    this.#keys = keys;
    this.#leastOfFirstKey = new LeastNumbers(mostRows);
  }

  /** Records the last row of this batch as the last row within the limit so far. */
  endAt(batch: ColumnBatch): void {
    const last = sliceBatch(batch, batch.rows - 1, batch.rows);
    this.#last = this.#keys.map((key) => keyValues(last, key));
  }

  of(batch: ColumnBatch): ColumnBatch {
    const rows = this.#byFirstKey(batch);
    if (rows.length === 0) return { ...batch, rows: 0 };
    const some = rows.length === batch.rows ? batch : takeRows(batch, rows);
    const last = this.#last;
    if (last === undefined) return some;
    const values = this.#keys.map((key) => keyValues(some, key));
    const before = rows.map((_, row) => row).filter((row) => compareRows(values, row, last, 0) < 0);
    return before.length === some.rows ? some : takeRows(some, before);
  }

  #byFirstKey(batch: ColumnBatch): Uint32Array {
    const [key] = this.#keys;
    if (key === undefined) return new Uint32Array(0);
    const { numbers, sign } = firstNumbers(batch, key);
    const least = this.#leastOfFirstKey;
    const near: number[] = [];
    let { limit } = least;
    for (let row = 0; row < numbers.length; row++) {
      const number = orderOf(sign * (numbers[row] as number), sign);
      if (number > limit) continue;
      near.push(row);
      least.add(number);
      limit = least.limit;
    }
    // Filter again, because the limit was higher when the earlier rows were checked.
    return Uint32Array.from(near.filter((row) => orderOf(sign * (numbers[row] as number), sign) <= limit));
  }
}

/** `NaN` sorts as the largest number. */
function orderOf(number: number, sign: 1 | -1): number {
  return Number.isNaN(number) ? sign * Number.POSITIVE_INFINITY : number;
}

/** Sorts the rows and yields the first `mostRows`. */
async function* firstRows(
  batches: readonly ColumnBatch[],
  keys: readonly SortKey[],
  mostRows: number,
  pacer: QueryPacer,
): AsyncGenerator<ColumnBatch> {
  const rows = new HeldRows(batches, keys);
  const order = (await rows.inOrder(pacer)).subarray(0, mostRows);
  const most = rowsPerBatch(batches[0]?.columns.length ?? 1);
  for (let from = 0; from < order.length; ) {
    if (pacer.isDue) await pacer.pace();
    const next = rows.take(order.subarray(from, from + most));
    from += next.rows;
    yield next;
  }
}
