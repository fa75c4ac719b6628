import { type ColumnBatch, columnAt, concatBatches, takeRows, valuesIn } from "@ringtide/tsfile";
import { type KeyedSource, nextOf, refilled } from "../operators/merge.ts";
import type { GroupReply } from "./reply.ts";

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
export async function* mergePaths(replies: readonly RowSource[]): AsyncGenerator<ColumnBatch> {
  const [only] = replies;
  if (only !== undefined && replies.length === 1) {
    for (let rows = await only.nextRows(); rows !== undefined; rows = await only.nextRows()) yield rows.batch;
    return;
  }
  for await (const open of refilled(replies.map((reply) => new Cursor(reply)))) {
    const batches = open.map(({ batch }) => batch as ColumnBatch);
    const starts = new Map<Cursor, number>();
    let start = 0;
    for (const cursor of open) {
      starts.set(cursor, start);
      start += cursor.batch?.rows ?? 0;
    }
    const rows: number[] = [];
    for (let cursor = nextOf(open); cursor !== undefined; cursor = nextOf(open))
      rows.push((starts.get(cursor) as number) + cursor.taken++);
    yield takeRows(concatBatches(batches), Uint32Array.from(rows));
  }
}
