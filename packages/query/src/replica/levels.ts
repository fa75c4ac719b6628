import { assert, RingtideError } from "@ringtide/common";
import { type ColumnBatch, columnFromValues } from "@ringtide/tsfile";
import { foldingOf, gathersTogether } from "../functions/aggregates.ts";
import type { Fold } from "../functions/folds.ts";
import type { AggregateColumn, DeviceSeries, ResolvedSeries } from "../model.ts";
import { aggregateColumns, columnKey, keyedColumns, levelOfDevice } from "../operators/aggregate-columns.ts";
import { foldPlan, type LevelColumn } from "../operators/level.ts";
import type { WindowGrid } from "../operators/window-grid.ts";
import {
  assembleWindows,
  WINDOW_BYTES,
  WindowChunk,
  type WindowState,
  type WindowValues,
} from "../operators/windows.ts";
import { runsOfDevices } from "../series.ts";
import {
  type AggregateOperation,
  encodeNamed,
  gatherDevice,
  gatherFiltered,
  gridOf,
  keptPoints,
  windowChunks,
} from "./aggregate.ts";
import type { ReplicaContext } from "./resolve.ts";

export type LevelOperation = AggregateOperation & { readonly levels: readonly number[] };

/**
 * Runs GROUP BY LEVEL: one row, or one per window, with a column for each function and level name. Each device is
 * folded into the columns as soon as it is read, so memory does not grow with the number of series. `named` has at
 * least one series per level name.
 */
export async function* runLevels(
  context: ReplicaContext,
  operation: LevelOperation,
  series: readonly ResolvedSeries[],
  named: readonly ResolvedSeries[],
): AsyncGenerator<Uint8Array> {
  const together = operation.items.find(({ name }) => gathersTogether(name));
  if (together !== undefined)
    throw new RingtideError("UNSUPPORTED", `GROUP BY LEVEL does not support ${together.name} across several series`);
  const parts = aggregateColumns(operation.items, named, true);
  const columns = foldPlan(keyedColumns(parts, named, operation.levels));
  // The first series that is folded into a column represents all of them.
  const names = columns.map(({ sources }) => parts[sources[0] as number] as AggregateColumn);
  yield* encodeNamed(context.fragment, 0, names, levelBatches(context, operation, series, columns));
}

async function* levelBatches(
  context: ReplicaContext,
  operation: LevelOperation,
  series: readonly ResolvedSeries[],
  folded: readonly LevelColumn[],
): AsyncGenerator<ColumnBatch> {
  const { fragment, pacer, budget } = context;
  const grid = gridOf(operation, fragment);
  const columns = folded.map(({ aggregate, item, type }, at) => ({ name: aggregate, item, type, series: at }));
  if (columns.length === 0) return;
  const filtered = fragment.predicate === undefined ? undefined : await gatherFiltered(context, grid, series);
  for (const chunk of chunksOf(context, grid, columns.length)) {
    const folds = folded.map(({ folding }) => folding.fold(chunk.to - chunk.from));
    const foldOf = new Map(folded.map(({ item, aggregate, key }, at) => [columnKey(item, aggregate, key), folds[at]]));
    let at = 0;
    let textBytes = 0;
    for (const { device, series: ofDevice } of runsOfDevices(series)) {
      await pacer.pace();
      const states =
        filtered === undefined
          ? await gatherDevice(context, chunk, { device, series: ofDevice })
          : ofDevice.map((_, i) => filtered.get(at + i));
      foldDevice(operation, chunk, { device, series: ofDevice }, states, foldOf);
      if (filtered === undefined) chunk.points.release();
      const heldBytes = folds.reduce((bytes, { textLength }) => bytes + 2 * textLength, 0);
      budget.reserve(heldBytes - textBytes);
      textBytes = heldBytes;
      at += ofDevice.length;
    }
    const valuesOf = (column: number) => windowValues(folds[column], chunk.from);
    yield* assembleWindows(grid, chunk.from, chunk.to, columns, valuesOf, fragment.descending);
    budget.release(textBytes);
  }
}

/** With a value filter, all windows are in one chunk. */
function chunksOf(context: ReplicaContext, grid: WindowGrid, columns: number): Iterable<WindowChunk> {
  // The series of one device have distinct level names, so there are at most as many as columns.
  if (context.fragment.predicate === undefined) return windowChunks(context, grid, columns, 2 * columns);
  context.budget.reserve(grid.count * columns * WINDOW_BYTES);
  return [new WindowChunk(grid, 0, grid.count, keptPoints(context))];
}

function foldDevice(
  { items, levels }: LevelOperation,
  { from, to }: WindowChunk,
  { device, series }: DeviceSeries,
  states: readonly (WindowState | undefined)[],
  foldOf: ReadonlyMap<string, Fold | undefined>,
): void {
  const place = levelOfDevice(device, levels);
  for (const { item, name, series: at } of aggregateColumns(items, series, true)) {
    const state = states[at];
    const fold = foldOf.get(columnKey(item, name, `${series[at]?.tags ?? place}.${series[at]?.measurement}`));
    assert(
      state !== undefined && fold !== undefined,
      "every series of a column was read, and has a column for its level name",
    );
    const { using = [] } = foldingOf(name);
    const values = state.values(name, from, to);
    const [others, more] = using.map((used) => state.values(used, from, to));
    for (let window = 0; window < values.length; window++)
      fold.add(window, values[window], others?.[window], more?.[window]);
  }
}

function windowValues(fold: Fold | undefined, begin: number): WindowValues {
  const values = fold?.values ?? [];
  return {
    column: ({ type }, [from, to], allocate) =>
      columnFromValues(type, values.slice(from - begin, to - begin), allocate),
  };
}
