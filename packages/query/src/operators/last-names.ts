import { PathPattern, splitPath } from "@ringtide/common";
import { type ColumnBatch, columnAt, takeRows, valuesIn } from "@ringtide/tsfile";
import { batchBytes, textColumn } from "../columns.ts";
import type { AskedRun } from "./asked-run.ts";

/** A SELECT item, and the number of series that it matches. */
interface NamedItem {
  readonly alias: string | undefined;
  readonly patterns: readonly PathPattern[];
  series: number;
}

/** Renames SELECT LAST rows to their item's alias, if that item matches one series. A series has one row per name. */
export async function withAliases(
  batches: AsyncIterable<ColumnBatch>,
  { source, budget, pacer, notes }: AskedRun,
): Promise<AsyncGenerator<ColumnBatch>> {
  const items = source.items.map(({ alias, patterns }): NamedItem => {
    return { alias, patterns: patterns.map((at) => new PathPattern(source.patterns[at] ?? "root")), series: 0 };
  });
  const held: { readonly batch: ColumnBatch; readonly itemsOf: readonly (readonly NamedItem[])[] }[] = [];
  for await (const batch of batches) {
    budget.reserve(batchBytes(batch));
    const itemsOf: (readonly NamedItem[])[] = [];
    for (const path of valuesIn(columnAt(batch, 0))) {
      if (pacer.isDue) await pacer.pace();
      const nodes = splitPath(String(path));
      const ofSeries = items.filter(({ patterns }) => patterns.some((pattern) => pattern.matches(nodes)));
      for (const item of ofSeries) item.series++;
      itemsOf.push(ofSeries);
    }
    held.push({ batch, itemsOf });
  }
  for (const { alias, series } of items)
    if (alias !== undefined && series > 1)
      notes.push(`alias ${alias} matches ${series} series, so they keep their paths`);
  return (async function* () {
    for (const { batch, itemsOf } of held) yield renamed(batch, itemsOf);
  })();
}

function renamed(batch: ColumnBatch, itemsOf: readonly (readonly NamedItem[])[]): ColumnBatch {
  const rows: number[] = [];
  const names: string[] = [];
  for (const [row, path] of valuesIn(columnAt(batch, 0)).entries()) {
    const ofSeries = itemsOf[row] ?? [];
    const own = ofSeries.map(({ alias, series }) => (series === 1 ? alias : undefined) ?? String(path));
    for (const name of new Set(own)) {
      rows.push(row);
      names.push(name);
    }
  }
  const repeated = takeRows(batch, Uint32Array.from(rows));
  return { ...repeated, columns: [textColumn(names), ...repeated.columns.slice(1)] };
}
