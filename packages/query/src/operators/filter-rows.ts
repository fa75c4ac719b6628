import type { ColumnBatch } from "@ringtide/tsfile";
import { keepRows, projectColumns } from "../columns.ts";
import type { Rows } from "../model.ts";
import { isSelected } from "../series.ts";
import type { StepContext } from "./context.ts";
import { countMask, rowsWithValues } from "./filter.ts";
import { type Judge, judgeOf } from "./judge.ts";
import { mergeMask } from "./row-mask.ts";

/** Keeps the rows that satisfy the predicate, projected to the selected series. */
export function filterRows(rows: Rows, run: StepContext): Rows {
  const selected = [...rows.columns.entries()].filter(
    ([, { series }]) => series !== undefined && isSelected(series, run.source),
  );
  const places = selected.map(([at]) => at);
  return {
    columns: selected.map(([, column]) => column),
    batches: passingRows(rows.batches, places, {
      judge: judgeOfRows(rows, run),
      needsValue: true,
    }),
  };
}

function judgeOfRows({ columns }: Rows, { source, found, pacer }: StepContext): Judge | undefined {
  // A column without a series marks the timestamps at which the filter holds.
  const mark = columns.findIndex(({ series }) => series === undefined);
  if (mark >= 0) return (batch) => rowsWithValues(batch, [mark]);
  if (source.predicate === undefined) return undefined;
  const places = new Map(columns.map(({ key }, at) => [key, at]));
  const byText = new Map([...source.patterns, ...source.filterPatterns].map((text, at) => [text, found[at]]));
  const find = (text: string) =>
    (byText.get(text) ?? []).map(({ path, type }) => ({ index: places.get(path) ?? -1, type, name: path }));
  return judgeOf(source.predicate, find, pacer);
}

interface Passing {
  readonly judge: Judge | undefined;
  readonly needsValue: boolean;
}

/** Yields the passing rows, projected to `selected`. With `needsValue`, all-null rows are dropped. */
export async function* passingRows(
  batches: AsyncIterable<ColumnBatch>,
  selected: readonly number[],
  { judge, needsValue }: Passing,
): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    const judged = judge === undefined ? new Uint8Array(batch.rows).fill(1) : judge(batch);
    const mask = judged instanceof Uint8Array ? judged : await judged;
    if (needsValue) mergeMask("and", mask, rowsWithValues(batch, selected));
    const kept = countMask(mask);
    if (kept > 0) yield keepRows(projectColumns(batch, selected), mask, kept);
  }
}
