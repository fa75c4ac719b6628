import type { ColumnBatch } from "@ringtide/tsfile";
import type { AggregateColumn, Fragment, ResolvedSeries } from "../model.ts";
import { aggregateColumns } from "../operators/aggregate-columns.ts";
import type { WindowGrid } from "../operators/window-grid.ts";
import { assembleWindows, WINDOW_BYTES, WindowChunk, type WindowState, windowsPerBatch } from "../operators/windows.ts";
import { isSelected } from "../series.ts";
import { encodeRows } from "../wire/rows.ts";
import { type DeviceKind, storedSeries } from "./device-kinds.ts";
import { type AggregateOperation, gridOf, keptPoints } from "./gather-series.ts";
import { type ReplicaContext, readTogether } from "./resolve.ts";
import { gatherDevices } from "./threads/gather-fleet.ts";
import { gatherAligned } from "./threads/gather-slices.ts";

/** A chunk of windows may use up to 1/4 of the query's memory, but always has at least one window. */
const MEMORY_PARTS = 4;

/**
 * Splits the grid into chunks of windows that are aggregated together, in result order. A chunk has one batch of
 * windows, or fewer if `statesAWindow` states per window would use too much memory.
 */
export function* windowChunks(
  context: ReplicaContext,
  grid: WindowGrid,
  columns: number,
  statesAWindow: number,
): Generator<WindowChunk> {
  const { fragment, budget } = context;
  const affordable = Math.floor(budget.maxBytes / MEMORY_PARTS / (statesAWindow * WINDOW_BYTES));
  const perChunk = Math.max(1, Math.min(windowsPerBatch(columns), affordable));
  const chunks = Math.ceil(grid.count / perChunk);
  const heldBytes = Math.min(grid.count, perChunk) * statesAWindow * WINDOW_BYTES;
  budget.reserve(heldBytes);
  for (let chunk = 0; chunk < chunks; chunk++) {
    const from = (fragment.descending ? chunks - 1 - chunk : chunk) * perChunk;
    const windows = new WindowChunk(grid, from, Math.min(grid.count, from + perChunk), keptPoints(context));
    yield windows;
    windows.points.release();
  }
  budget.release(heldBytes);
}

/**
 * Fills all windows in one pass over the rows that pass the value filter. Returns the states of the selected series,
 * keyed by their index in `series`.
 */
export async function gatherFiltered(
  context: ReplicaContext,
  grid: WindowGrid,
  series: readonly ResolvedSeries[],
): Promise<ReadonlyMap<number, WindowState>> {
  const selected = series.flatMap((one, at) => (isSelected(one, context.fragment) ? [at] : []));
  context.budget.reserve(grid.count * selected.length * WINDOW_BYTES);
  const windows = new WindowChunk(grid, 0, grid.count, keptPoints(context));
  const states = await gatherAligned(context, windows, { series, selected });
  return new Map(selected.map((at, i) => [at, states[i] as WindowState]));
}

/** Sends one row, or one per window, with a column for each function of each series. */
export async function* runAggregate(
  context: ReplicaContext,
  operation: AggregateOperation,
  series: readonly ResolvedSeries[],
): AsyncGenerator<Uint8Array> {
  for await (const part of readTogether(context, series)) {
    const columns = aggregateColumns(operation.items, part.series, false);
    yield* encodeNamed(context.fragment, part.device, columns, windowBatches(context, operation, part.series, columns));
  }
}

/** Encodes batches. The first carries the column names if the coordinator requested them. */
export async function* encodeNamed(
  { compact, namesColumns }: Fragment,
  device: number,
  columns: readonly AggregateColumn[],
  batches: AsyncIterable<ColumnBatch>,
): AsyncGenerator<Uint8Array> {
  let names = namesColumns ? columns : undefined;
  for await (const batch of batches) {
    yield* encodeRows(device, batch, compact, names);
    names = undefined;
  }
}

/**
 * With a value filter, all windows are computed in one pass over the rows. Otherwise they are computed in chunks, from
 * the pieces of each series.
 */
export async function* windowBatches(
  context: ReplicaContext,
  operation: AggregateOperation,
  series: readonly ResolvedSeries[],
  columns: readonly AggregateColumn[],
): AsyncGenerator<ColumnBatch> {
  const { fragment, budget } = context;
  const grid = gridOf(operation, fragment);
  if (columns.length === 0) return;
  if (fragment.predicate !== undefined) {
    const beforeBytes = budget.usedBytes;
    const states = await gatherFiltered(context, grid, series);
    yield* assembleWindows(grid, 0, grid.count, columns, (at) => states.get(at), fragment.descending);
    budget.release(budget.usedBytes - beforeBytes);
    return;
  }
  const used = new Set(columns.map((column) => column.series));
  const devices = Map.groupBy(used, (at) => series[at]?.device ?? "");
  const positions = Array.from(devices.values());
  const kinds = positions.map((ofDevice): DeviceKind => {
    const own = ofDevice.map((at) => series[at] as ResolvedSeries);
    return { series: own, selected: own.length, stored: own.map(storedSeries) };
  });
  const list = { paths: Array.from(devices.keys()), kinds };
  for (const chunk of windowChunks(context, grid, columns.length, used.size)) {
    const states: WindowState[] = new Array(series.length);
    const keep = (device: number, gathered: readonly WindowState[]) => {
      for (const [i, at] of (positions[device] as number[]).entries()) states[at] = gathered[i] as WindowState;
      return true;
    };
    await gatherDevices(context, chunk, list, { done: keep, use: "kept" });
    yield* assembleWindows(grid, chunk.from, chunk.to, columns, (at) => states[at], fragment.descending);
  }
}
