import { assert, RingtideError } from "@ringtide/common";
import type { AggregateName } from "@ringtide/sql";
import { type ColumnBatch, columnFromValues } from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import { type Aggregate, aggregateOf, foldingOf, gathersTogether } from "../functions/aggregates.ts";
import type { Fold } from "../functions/folds.ts";
import type { AggregateColumn, ResolvedSeries } from "../model.ts";
import { aggregateColumns, columnKey, keyedColumns, levelOfDevice } from "../operators/aggregate-columns.ts";
import { foldPlan, type LevelColumn } from "../operators/level.ts";
import type { WindowGrid } from "../operators/window-grid.ts";
import {
  assembleWindows,
  gatherRows,
  statesOf,
  WINDOW_BYTES,
  WindowChunk,
  type WindowState,
  type WindowValues,
} from "../operators/windows.ts";
import { filtersEachDevice, runsOfDevices } from "../series.ts";
import {
  type AggregateOperation,
  encodeNamed,
  gatherDevices,
  gatherFiltered,
  gridOf,
  keptPoints,
  windowChunks,
} from "./aggregate.ts";
import { addPassingTo, filtering } from "./device-filter.ts";
import { type DeviceKind, seriesOfDevice } from "./device-kinds.ts";
import { deviceLists, type FoundDevices } from "./found-devices.ts";
import { gatheringVisitor, perKind, rangeOfChunk, scanList } from "./gather-devices.ts";
import type { ReplicaContext } from "./resolve.ts";
import { readPassingRows } from "./source.ts";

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
  const names = columns.map(({ sources }) => parts[sources[0] as number] as AggregateColumn);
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
  const gather = fragment.predicate === undefined ? gatherDevices : passingGatherer(operation);
  const use = folded.every(({ aggregate }) => OF_ANY_POINTS.has(aggregate)) ? "shared" : "reused";
  for (const chunk of chunksOf(context, grid, columns.length)) {
    const folds = new Folds(folded, chunk.to - chunk.from, budget);
    if ("kinds" in read)
      for await (const list of deviceLists(context, read))
        await gather(
          context,
          chunk,
          list,
          (device, states) => {
            folds.add(inputsOfKind(list.kinds[device] as DeviceKind), states);
            chunk.points.release();
          },
          use,
        );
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
    const valuesOf = (column: number) => windowValues(folds.all[column], chunk.from);
    yield* assembleWindows(grid, chunk.from, chunk.to, columns, valuesOf, fragment.descending);
    folds.release();
  }
}

/** Returns a variant of `gatherDevices` that aggregates only the rows of each device that satisfy the predicate. */
function passingGatherer({ items }: LevelOperation): typeof gatherDevices {
  return async (context, chunk, list, done, use) => {
    const range = rangeOfChunk(context, chunk);
    const all = gatheringVisitor(
      chunk,
      items,
      list,
      (device, states) => {
        done(device, states);
        return true;
      },
      use,
    );
    const passing = filtering(context)(list, all, addPassingTo(all));
    const ascending = { ...context, fragment: { ...context.fragment, range, descending: false } };
    const skipped = await scanList(context, list, range, passing);
    all.finish();
    for (const at of skipped) {
      await context.pacer.pace();
      const kind = list.kinds[at] as DeviceKind;
      const series = seriesOfDevice(kind, list.paths[at] as string);
      const states = statesOf(chunk, series.slice(0, kind.selected), items);
      await gatherRows(readPassingRows(ascending, series, [...states.keys()], false), states);
      done(at, states);
    }
  };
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

/** One function of one series of a device, and the column that it is folded into. */
interface FoldInput {
  readonly series: number;
  readonly aggregate: Aggregate;
  readonly using: readonly Aggregate[];
  readonly column: number;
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
    if (folded[column]?.type !== type) return [];
    return [
      { series: at, aggregate: aggregateOf(name), using: (foldingOf(name).using ?? []).map(aggregateOf), column },
    ];
  });
}

/** The folds of all columns, for the windows of one chunk. */
class Folds {
  readonly all: readonly Fold[];
  readonly #windows: number;
  readonly #budget: MemoryBudget;
  #textBytes = 0;

  constructor(columns: readonly LevelColumn[], windows: number, budget: MemoryBudget) {
    this.all = columns.map(({ folding }) => folding.fold(windows));
    this.#windows = windows;
    this.#budget = budget;
  }

  /** Folds the series of one device. */
  add(inputs: readonly FoldInput[], states: readonly (WindowState | undefined)[]): void {
    let textBytes = 0;
    for (const { series, aggregate, using, column } of inputs) {
      const state = states[series];
      const fold = this.all[column] as Fold;
      assert(state !== undefined, "every series of a column was read");
      const other = using[0];
      const another = using[1];
      textBytes -= 2 * fold.textLength;
      for (let window = 0; window < this.#windows; window++)
        fold.add(
          window,
          state.value(aggregate, window),
          other && state.value(other, window),
          another && state.value(another, window),
        );
      textBytes += 2 * fold.textLength;
    }
    this.#textBytes += textBytes;
    this.#budget.reserve(textBytes);
  }

  release(): void {
    this.#budget.release(this.#textBytes);
  }
}

function windowValues(fold: Fold | undefined, begin: number): WindowValues {
  const values = fold?.values ?? [];
  return {
    column: ({ type }, [from, to], allocate) =>
      columnFromValues(type, values.slice(from - begin, to - begin), allocate),
  };
}
