import { RingtideError } from "@ringtide/common";
import type { AggregateName } from "@ringtide/sql";
import { type ColumnBatch, columnFromValues } from "@ringtide/tsfile";
import { gathersTogether } from "../functions/aggregates.ts";
import type { Fold } from "../functions/folds.ts";
import type { AggregateColumn, ResolvedSeries } from "../model.ts";
import { aggregateColumns, columnKey, keyedColumns, levelOfDevice } from "../operators/aggregate-columns.ts";
import { commonType, widened } from "../operators/common-type.ts";
import { foldPlan, type LevelColumn } from "../operators/level.ts";
import type { WindowGrid } from "../operators/window-grid.ts";
import {
  assembleWindows,
  WINDOW_BYTES,
  WindowChunk,
  type WindowState,
  type WindowValues,
} from "../operators/windows.ts";
import { filtersEachDevice, runsOfDevices } from "../series.ts";
import { encodeNamed, gatherFiltered, windowChunks } from "./aggregate.ts";
import type { DeviceKind } from "./device-kinds.ts";
import { perKind } from "./gather-devices.ts";
import { type AggregateOperation, gridOf, keptPoints } from "./gather-series.ts";
import { type FoldInput, Folds, foldInput } from "./level-folds.ts";
import type { ReplicaContext } from "./resolve.ts";
import { deviceLists, type FoundDevices } from "./selection.ts";
import { gatherDevices } from "./threads/gather-fleet.ts";

export type LevelOperation = AggregateOperation & { readonly levels: readonly number[] };

/** These are exactly the same whether the points of several series are aggregated together or folded afterward. */
const OF_ANY_POINTS: ReadonlySet<AggregateName> = new Set(["count", "min_value", "max_value", "extreme"]);

/**
 * Runs GROUP BY LEVEL: one row, or one per window, with a column for each function and level name. Each device is
 * folded into the columns as soon as it is read, so memory does not grow with the number of series. `named` has at
 * least one series per level name. A value filter over all devices aligns their series by time, so `read` must then
 * list them.
 */
export async function* runLevels(
  context: ReplicaContext,
  operation: LevelOperation,
  read: FoundDevices | readonly ResolvedSeries[],
  named: readonly ResolvedSeries[],
): AsyncGenerator<Uint8Array> {
  const together = operation.items.find(({ name }) => gathersTogether(name));
  if (together !== undefined)
    throw new RingtideError("UNSUPPORTED", `GROUP BY LEVEL does not support ${together.name} across several series`);
  const parts = aggregateColumns(operation.items, named, true);
  const columns = foldPlan(keyedColumns(parts, named, operation.levels));
  // The first series that is folded into a column represents all of them.
  const names = columns.map(({ sources, type }) => ({ ...(parts[sources[0] as number] as AggregateColumn), type }));
  yield* encodeNamed(context.fragment, 0, names, levelBatches(context, operation, read, columns));
}

async function* levelBatches(
  context: ReplicaContext,
  operation: LevelOperation,
  read: FoundDevices | readonly ResolvedSeries[],
  folded: readonly LevelColumn[],
): AsyncGenerator<ColumnBatch> {
  const { fragment, pacer, budget } = context;
  const grid = gridOf(operation, fragment);
  const columns = folded.map(({ aggregate, item, type }, at) => ({ name: aggregate, item, type, series: at }));
  if (columns.length === 0) return;
  const places = new Map(folded.map(({ item, aggregate, key }, at) => [columnKey(item, aggregate, key), at]));
  const inputsOf = (series: readonly ResolvedSeries[]) => foldInputs(operation, series, folded, places);
  const inputsOfKind = perKind(({ series }) => inputsOf(series));
  const use = folded.every(({ aggregate }) => OF_ANY_POINTS.has(aggregate)) ? "shared" : "reused";
  for (const chunk of chunksOf(context, grid, columns.length)) {
    const folds = new Folds(chunk.to - chunk.from, budget);
    if ("kinds" in read)
      for await (const list of deviceLists(context, read)) {
        const done = (device: number, states: readonly WindowState[]) => {
          folds.add(inputsOfKind(list.kinds[device] as DeviceKind), states);
          chunk.points.release();
          return true;
        };
        await gatherDevices(context, chunk, list, { done, use, folded: { folds, inputsOf: inputsOfKind } });
      }
    else {
      const filtered = await gatherFiltered(context, grid, read);
      let at = 0;
      for (const { series } of runsOfDevices(read)) {
        await pacer.pace();
        folds.add(
          inputsOf(series),
          series.map(() => filtered.get(at++)),
        );
      }
    }
    const valuesOf = (column: number) => windowValues(folds.at(column), chunk.from);
    yield* assembleWindows(grid, chunk.from, chunk.to, columns, valuesOf, fragment.descending);
    folds.release();
  }
}

/** With a value filter over all devices, all windows are in one chunk. */
function chunksOf(context: ReplicaContext, grid: WindowGrid, columns: number): Iterable<WindowChunk> {
  // The series of one device have distinct level names, so there are at most as many as columns.
  const { fragment } = context;
  if (fragment.predicate === undefined || filtersEachDevice(fragment))
    return windowChunks(context, grid, columns, 2 * columns);
  context.budget.reserve(grid.count * columns * WINDOW_BYTES);
  return [new WindowChunk(grid, 0, grid.count, keptPoints(context))];
}

/** Leaves out series that have no column, because they were created after the query began. */
function foldInputs(
  { items, levels }: LevelOperation,
  series: readonly ResolvedSeries[],
  folded: readonly LevelColumn[],
  places: ReadonlyMap<string, number>,
): FoldInput[] {
  const place = levelOfDevice(series[0]?.device ?? "root", levels);
  // A query that lists its devices has items for each of them.
  const patterns = new Set(series.flatMap((one) => one.patterns));
  const own = items.filter(({ pattern }) => patterns.has(pattern));
  return aggregateColumns(own, series, true).flatMap(({ item, name, series: at, type }) => {
    const column = places.get(columnKey(item, name, `${series[at]?.tags ?? place}.${series[at]?.measurement}`)) ?? -1;
    const columnType = folded[column]?.type;
    if (columnType === undefined || commonType(columnType, type) !== columnType) return [];
    return [foldInput({ series: at, name, column })];
  });
}

function windowValues(fold: Fold | undefined, begin: number): WindowValues {
  const values = fold?.values ?? [];
  return {
    column: ({ type }, [from, to], allocate) =>
      columnFromValues(
        type,
        Array.from({ length: to - from }, (_, i) => widened(values[from - begin + i], type)),
        allocate,
      ),
  };
}
