import { type Column, type ColumnBatch, columnFromValues, type DataType, type Value, valuesIn } from "@ringtide/tsfile";
import { type KeyedSource, nextOf, refilled } from "../operators/merge.ts";
import type { GroupReply } from "./reply.ts";

/** A row of a SHOW or COUNT result: a path as the key, followed by its values. */
export type KeyedRow = readonly [key: string, ...values: (Value | null)[]];

const ROWS_PER_BATCH = 4096;
/** Batches are also limited by the length of their texts, because paths and tags may be long. */
const MAX_BATCH_LENGTH = 1 << 20;

/** Buffers the rows of one group that have arrived but were not consumed yet. */
class Cursor implements KeyedSource {
  readonly #reply: GroupReply;
  readonly #rank: (key: string) => string;
  #rows: readonly KeyedRow[] = [];
  #at = 0;
  /** The rank of the next row's key. */
  next: string | undefined;

  constructor(reply: GroupReply, rank: (key: string) => string) {
    this.#reply = reply;
    this.#rank = rank;
  }

  async refill(): Promise<void> {
    while (this.#at === this.#rows.length) {
      const rows = await this.#reply.nextRows();
      if (rows === undefined) return;
      this.#rows = rowsOf(rows.batch);
      this.#at = 0;
      this.#look();
    }
  }

  take(): KeyedRow {
    const row = this.#rows[this.#at++] as KeyedRow;
    this.#look();
    return row;
  }

  #look(): void {
    const row = this.#rows[this.#at];
    this.next = row && this.#rank(row[0]);
  }
}

/** Merges the sorted rows of all groups by `rank` of their keys, and yields them in chunks. */
export async function* mergeByKey(
  replies: readonly GroupReply[],
  rank: (key: string) => string = (key) => key,
): AsyncGenerator<readonly KeyedRow[]> {
  for await (const open of refilled(replies.map((reply) => new Cursor(reply, rank)))) {
    const taken: KeyedRow[] = [];
    for (let cursor = nextOf(open); cursor !== undefined; cursor = nextOf(open)) taken.push(cursor.take());
    yield taken;
  }
}

export function rowsOf(batch: ColumnBatch): KeyedRow[] {
  const [keys = [], ...others] = batch.columns.map((column) => valuesIn(column));
  return keys.map((key, row) => [String(key), ...others.map((values) => values[row] ?? null)]);
}

/** Deduplicates rows by key, and yields rows [offset, offset + limit). */
export async function* limitKeys(
  rows: AsyncIterable<readonly KeyedRow[]>,
  options: { readonly offset: number; readonly limit: number | undefined },
): AsyncGenerator<readonly KeyedRow[]> {
  let skip = options.offset;
  let left = options.limit ?? Number.POSITIVE_INFINITY;
  let last: string | undefined;
  if (left === 0) return;
  for await (const some of rows) {
    const kept = some.filter(([key], i) => key !== (i === 0 ? last : some[i - 1]?.[0]));
    last = some.at(-1)?.[0] ?? last;
    const part = kept.slice(skip, skip + left);
    skip = Math.max(0, skip - kept.length);
    left -= part.length;
    yield part;
    if (left === 0) return;
  }
}

/** Packs rows of these types into batches without timestamps. */
export async function* batchRows(
  rows: AsyncIterable<readonly (readonly (Value | null)[])[]>,
  types: readonly DataType[],
): AsyncGenerator<ColumnBatch> {
  let held: (readonly (Value | null)[])[] = [];
  let length = 0;
  for await (const some of rows)
    for (const row of some) {
      held.push(row);
      for (const value of row) if (typeof value === "string") length += value.length;
      if (held.length < ROWS_PER_BATCH && length < MAX_BATCH_LENGTH) continue;
      yield batchOf(held, types);
      held = [];
      length = 0;
    }
  if (held.length > 0) yield batchOf(held, types);
}

function batchOf(rows: readonly (readonly (Value | null)[])[], types: readonly DataType[]): ColumnBatch {
  const columns: Column[] = types.map((type, at) =>
    columnFromValues(
      type,
      rows.map((row) => row[at]),
    ),
  );
  return { rows: rows.length, times: undefined, columns };
}
