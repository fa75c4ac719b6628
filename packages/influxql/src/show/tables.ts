import { type ColumnBatch, columnFromValues, DataType } from "@ringtide/tsfile";
import type { Limits } from "../ast.ts";
import type { Table } from "../context.ts";

export type TextRow = readonly string[];

const ROWS_PER_BATCH = 4096;

function* batchesOf(rows: readonly TextRow[], width: number): Generator<ColumnBatch> {
  for (let from = 0; from < rows.length; from += ROWS_PER_BATCH) {
    const some = rows.slice(from, from + ROWS_PER_BATCH);
    const textsAt = (at: number) => some.map((row) => row[at]);
    const columns = Array.from({ length: width }, (_, at) => columnFromValues(DataType.TEXT, textsAt(at)));
    yield { rows: some.length, times: undefined, columns };
  }
}

export function textTable(name: string | undefined, columns: readonly string[], rows: readonly TextRow[]): Table {
  return { name, columns, types: columns.map(() => "TEXT"), batches: batchesOf(rows, columns.length) };
}

export function limited<T>(rows: readonly T[], { offset, limit }: Limits): readonly T[] {
  return rows.slice(offset, limit === 0 ? undefined : offset + limit);
}

/** A table of one column, whose texts are read only as far as LIMIT needs them. */
export function streamedTable(
  name: string | undefined,
  column: string,
  chunks: AsyncIterable<readonly string[]>,
  { offset, limit }: Limits,
): Table {
  const end = limit === 0 ? Number.POSITIVE_INFINITY : offset + limit;
  async function* batches(): AsyncGenerator<ColumnBatch> {
    let seen = 0;
    for await (const texts of chunks) {
      const rows = texts.slice(Math.max(0, offset - seen), end - seen).map((text) => [text]);
      yield* batchesOf(rows, 1);
      seen += texts.length;
      if (seen >= end) return;
    }
  }
  return { ...textTable(name, [column], []), batches: batches() };
}
