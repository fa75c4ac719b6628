import { batchesByPath } from "@ringtide/common";
import { type ColumnBatch, columnFromValues, DataType } from "@ringtide/tsfile";
import type { Limits } from "../ast.ts";
import type { Table } from "../context.ts";

export type TextRow = readonly string[];

const ROWS_PER_BATCH = 4096;

function* batchesOf(rows: readonly TextRow[], width: number): Generator<ColumnBatch> {
  for (const some of batchesByPath(rows, ROWS_PER_BATCH, (row) => row.at(-1) ?? "")) {
    const textsAt = (at: number) => some.map((row) => row[at]);
    const columns = Array.from({ length: width }, (_, at) => columnFromValues(DataType.TEXT, textsAt(at)));
    yield { rows: some.length, times: undefined, columns };
  }
}

export function textTable(
  name: string | undefined,
  columns: readonly string[],
  rows: readonly TextRow[],
): Table & { readonly batches: Iterable<ColumnBatch> } {
  return { name, columns, types: columns.map(() => "TEXT"), batches: batchesOf(rows, columns.length) };
}

/** Applies LIMIT and OFFSET to rows that come in parts. */
export class RowLimit {
  #skips: number;
  #left: number;

  constructor({ offset, limit }: Pick<Limits, "limit" | "offset">) {
    this.#skips = offset;
    this.#left = limit === 0 ? Number.POSITIVE_INFINITY : limit;
  }

  get isReached(): boolean {
    return this.#left === 0;
  }

  take<Row>(rows: readonly Row[]): readonly Row[] {
    const taken = rows.slice(this.#skips, this.#skips + this.#left);
    this.#skips = Math.max(0, this.#skips - rows.length);
    this.#left -= taken.length;
    return taken;
  }
}

/** A table of one column, whose texts are read only as far as LIMIT needs them. */
export function streamedTable(
  name: string | undefined,
  column: string,
  chunks: AsyncIterable<readonly string[]>,
  limits: Pick<Limits, "limit" | "offset">,
): Table {
  async function* batches(): AsyncGenerator<ColumnBatch> {
    const limit = new RowLimit(limits);
    for await (const texts of chunks) {
      const rows = limit.take(texts).map((text) => [text]);
      yield* batchesOf(rows, 1);
      if (limit.isReached) return;
    }
  }
  return { ...textTable(name, [column], []), batches: batches() };
}
