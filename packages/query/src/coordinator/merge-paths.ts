import { type ColumnBatch, columnAt, concatBatches, sliceBatch, takeRows, valuesIn } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { type KeyedSource, nextOf, refilled } from "../operators/merge.ts";
import type { GroupReply } from "./reply.ts";

const MAX_ROWS = 8192;

type RowSource = Pick<GroupReply, "nextRows">;

/** Tracks a group's current batch and how many of its rows were consumed. */
class Cursor implements KeyedSource {
  readonly #reply: RowSource;
  batch: ColumnBatch | undefined;
  #paths: readonly unknown[] = [];
  taken = 0;

  constructor(reply: RowSource) {
    this.#reply = reply;
  }

  get next(): string | undefined {
    return this.taken < this.#paths.length ? String(this.#paths[this.taken]) : undefined;
  }

  async refill(): Promise<void> {
    while (this.next === undefined) {
      this.batch = (await this.#reply.nextRows())?.batch;
      if (this.batch === undefined) return;
      this.#paths = valuesIn(columnAt(this.batch, 0));
      this.taken = 0;
    }
  }
}

/** Merges the sorted rows of all groups by their first column, a path. It moves whole columns, not single values. */
export async function* mergePaths(replies: readonly RowSource[], pacer: QueryPacer): AsyncGenerator<ColumnBatch> {
  const [only] = replies;
  if (only !== undefined && replies.length === 1) {
    for (let rows = await only.nextRows(); rows !== undefined; rows = await only.nextRows()) yield rows.batch;
    return;
  }
  for await (const open of refilled(replies.map((reply) => new Cursor(reply)))) {
    const firsts = open.map(({ taken }) => taken);
    const order: Cursor[] = [];
    for (let cursor = nextOf(open); cursor !== undefined && order.length < MAX_ROWS; cursor = nextOf(open)) {
      order.push(cursor);
      cursor.taken++;
    }
    // Copy only the rows of this round: there may be many groups, and usually only one needs a refill.
    const slices = open.map(({ batch, taken }, at) => sliceBatch(batch as ColumnBatch, firsts[at] as number, taken));
    const next = new Map<Cursor, number>();
    let start = 0;
    for (const [at, cursor] of open.entries()) {
      next.set(cursor, start);
      start += slices[at]?.rows ?? 0;
    }
    const rows = Uint32Array.from(order, (cursor) => {
      const row = next.get(cursor) as number;
      next.set(cursor, row + 1);
      return row;
    });
    yield takeRows(concatBatches(slices), rows);
    await pacer.pace();
  }
}
