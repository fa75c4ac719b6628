import { RingtideError } from "@ringtide/common";
import type { AggregateName } from "@ringtide/sql";
import { type ColumnBatch, typeName } from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import { gathersTogether, returnPoints } from "../functions/aggregates.ts";
import { KeptPoints } from "../functions/gatherer.ts";
import type { AggregateColumn, ResolvedSeries, Rows, WindowsStep } from "../model.ts";
import { aggregateColumns, columnKey, seriesKey } from "./aggregate-columns.ts";
import type { AskedRun } from "./asked-run.ts";
import { CollectedWindows } from "./collected-windows.ts";
import { type WindowGrid, wholeRange, windowGrid } from "./window-grid.ts";
import { assembleWindows, gatherRows, statesOf, WINDOW_BYTES, WindowChunk, WindowState } from "./windows.ts";

/** An aggregate column, and the series whose points it aggregates. */
interface GatheredColumn extends AggregateColumn {
  readonly sources: readonly number[];
}

/** Aggregates rows, which must ascend in time, on the coordinator. Output columns are keyed by their series. */
export function windowsOfRows(
  rows: Rows,
  step: WindowsStep,
  { source, budget }: AskedRun,
  keyOf = (series: ResolvedSeries) => seriesKey(series, step.levels),
): Rows {
  const { windows } = step;
  const series = rows.columns.flatMap((column) => column.series ?? []);
  const columns = gatheredColumns(step, series, keyOf, source.answers.ranksAnyType);
  const grid = windows === undefined ? wholeRange(source.range) : windowGrid(windows);
  return {
    columns: columns.map(({ name: aggregate, item, type, series: at }) => {
      const key = keyOf(series[at] as ResolvedSeries);
      return { name: key, aggregate, item, type, key };
    }),
    batches: windowBatches(rows, columns, { grid, step, budget }),
  };
}

/** Returns a column per function and series. Series that must be aggregated together by level share one column. */
function gatheredColumns(
  { items, levels }: WindowsStep,
  series: readonly ResolvedSeries[],
  keyOf: (series: ResolvedSeries) => string,
  ranksAnyType: boolean,
): readonly GatheredColumn[] {
  const columns = aggregateColumns(items, series, levels !== undefined, ranksAnyType);
  if (levels === undefined) return columns.map((column) => ({ ...column, sources: [column.series] }));
  const groups = Map.groupBy(columns, ({ name, item, series: at }) =>
    columnKey(item, name, gathersTogether(name) ? keyOf(series[at] as ResolvedSeries) : at),
  );
  return Array.from(groups.values(), (group) => {
    const first = group[0] as AggregateColumn;
    const other = first.name === "percentile" ? group.find(({ type }) => type !== first.type) : undefined;
    if (other === undefined) return { ...first, sources: group.map((column) => column.series) };
    const name = `${first.name}(${keyOf(series[first.series] as ResolvedSeries)})`;
    throw new RingtideError(
      "SQL_SEMANTIC",
      `${name} would mix ${typeName(first.type)} and ${typeName(other.type)} series`,
    );
  });
}

function joined(
  name: AggregateName,
  states: readonly (WindowState | CollectedWindows)[],
): WindowState | CollectedWindows | undefined {
  const [first, ...others] = states;
  if (others.length === 0) return first;
  if (first instanceof CollectedWindows) return first.join(others.filter((state) => state instanceof CollectedWindows));
  return WindowState.joined(
    states.filter((state) => state instanceof WindowState),
    name,
  );
}

async function* windowBatches(
  rows: Rows,
  columns: readonly GatheredColumn[],
  { grid, step, budget }: { readonly grid: WindowGrid; readonly step: WindowsStep; readonly budget: MemoryBudget },
): AsyncGenerator<ColumnBatch> {
  const sources = rows.columns.filter(({ series }) => series !== undefined);
  const heldBytes = grid.count * sources.length * WINDOW_BYTES;
  budget.reserve(heldBytes);
  const chunk = new WindowChunk(grid, 0, grid.count, new KeptPoints(budget, returnPoints(columns)));
  const ofSeries = statesOf(
    chunk,
    sources.flatMap(({ series }) => series ?? []),
    step.items,
  );
  const states = sources.map(({ collected }, at) =>
    collected === undefined
      ? (ofSeries[at] as WindowState)
      : new CollectedWindows(chunk, collected, step.windows !== undefined),
  );
  await gatherRows(rows.batches, states);
  const ofColumns = columns.map((column) =>
    joined(
      column.name,
      column.sources.flatMap((at) => states[at] ?? []),
    ),
  );
  const numbered = columns.map((column, at) => ({ ...column, series: at }));
  yield* assembleWindows(grid, 0, grid.count, numbered, (at) => ofColumns[at], step.descending);
  // Release the memory now, because with ALIGN BY DEVICE the next device's windows follow.
  chunk.points.release();
  budget.release(heldBytes);
}
