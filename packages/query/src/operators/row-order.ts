import { type ColumnBatch, timeAt } from "@ringtide/tsfile";

export interface OrderedRows {
  readonly rows: AsyncGenerator<ColumnBatch>;
  readonly descending: boolean;
}

/** Peeks at the first rows to determine the time order of the stream. */
export async function withOrder(rows: AsyncIterable<ColumnBatch>): Promise<OrderedRows> {
  const source = rows[Symbol.asyncIterator]();
  const first: ColumnBatch[] = [];
  const times: bigint[] = [];
  while (times.length < 2) {
    const next = await source.next();
    if (next.done === true) break;
    first.push(next.value);
    const { times: own } = next.value;
    // A result without timestamps has only one row.
    if (own === undefined) break;
    for (let row = 0; row < Math.min(next.value.rows, 2); row++) times.push(timeAt(own, row));
  }
  const [one = 0n, other = one] = times;
  return { rows: allOf(first, source), descending: other < one };
}

async function* allOf(first: readonly ColumnBatch[], source: AsyncIterator<ColumnBatch>): AsyncGenerator<ColumnBatch> {
  try {
    yield* first;
    for (let next = await source.next(); next.done !== true; next = await source.next()) yield next.value;
  } finally {
    await source.return?.();
  }
}
