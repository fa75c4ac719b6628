import type { EngineReader, TimeRange } from "@ringtide/engine";
import { type ColumnBatch, columnAt, eraOf } from "@ringtide/tsfile";
import { throwIfAborted } from "../budget.ts";
import { needExtremes, returnPoints } from "../functions/aggregates.ts";
import { KeptPoints } from "../functions/gatherer.ts";
import type { AggregateColumn, AggregateItem, DeviceSeries, Fragment, ResolvedSeries } from "../model.ts";
import { aggregateColumns } from "../operators/aggregate-columns.ts";
import { type WindowGrid, wholeRange, windowGrid } from "../operators/window-grid.ts";
import {
  assembleWindows,
  gatherRows,
  statesOf,
  WINDOW_BYTES,
  WindowChunk,
  type WindowState,
  windowsPerBatch,
} from "../operators/windows.ts";
import { isEmptyRange } from "../ranges.ts";
import { isSelected } from "../series.ts";
import { encodeRows } from "../wire/rows.ts";
import { type DeviceKind, seriesOfDevice, storedSeries } from "./device-kinds.ts";
import type { DeviceList } from "./found-devices.ts";
import { gatheringVisitor, rangeOfChunk, type StateUse, scanList } from "./gather-devices.ts";
import { isThere, type ReplicaContext, readTogether } from "./resolve.ts";
import { readPassingRows } from "./source.ts";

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

export function keptPoints({ fragment, budget }: ReplicaContext): KeptPoints {
  return new KeptPoints(budget, returnPoints(itemsOf(fragment)), needExtremes(itemsOf(fragment)));
}

function itemsOf({ operation }: Fragment): readonly AggregateItem[] {
  return operation.kind === "aggregate" ? operation.items : [];
}

type SeriesState = Pick<WindowState, "takesStatistics" | "addStatistics" | "addRows">;

/** The windows into which a device is aggregated, and the part of the time range that they cover. */
interface GatheredWindows extends Pick<WindowChunk, "grid" | "canTakeWhole"> {
  readonly range: TimeRange;
}

/**
 * Aggregates one device's series into their states, from statistics where possible and from pieces otherwise. Series
 * that were dropped after the query resolved them have no points.
 */
export async function gatherDevice(
  { reader, signal }: ReplicaContext,
  { grid, range, canTakeWhole }: GatheredWindows,
  { device, series }: DeviceSeries,
  states: readonly SeriesState[],
): Promise<void> {
  throwIfAborted(signal);
  if (isEmptyRange(range)) return;
  const useStatistics = (first: bigint, last: bigint) => {
    const base = eraOf(first);
    return canTakeWhole(base, Number(first - base), Number(last - base));
  };
  const there = series.flatMap((one, at) => (isThere(reader, one) ? [{ one, state: states[at] as SeriesState }] : []));
  if (there.length === 0) return;
  const summable = there.filter(({ state }) => state.takesStatistics);
  const measurements = summable.map(({ one }) => one.measurement);
  // A single window covers the whole range, so it can use all statistics.
  const request = { device, measurements, range, ...(grid.count > 1 && { useStatistics }) };
  const known = summable.length === 0 ? [] : await reader.statistics(request);
  const accepted = { useStatistics, isOneWindow: grid.count === 1 };
  const others = summable.length === there.length ? [] : there.filter(({ state }) => !state.takesStatistics);
  for (const [i, { one, state }] of [...summable, ...others].entries()) {
    const { measurement } = one;
    const parts = known[i];
    if (parts !== undefined) for (const { base, statistics } of parts) state.addStatistics(base, statistics);
    else if (isThere(reader, one))
      await addPieces(
        reader.pieces({ device, measurement, range, signal, ...(state.takesStatistics && accepted) }),
        state,
        signal,
      );
  }
}

/** Aggregates the devices of a list in any order. See `gatheringVisitor`. */
export async function gatherDevices(
  context: ReplicaContext,
  chunk: WindowChunk,
  list: DeviceList,
  done: (device: number, states: readonly WindowState[]) => void,
  use: StateUse,
): Promise<void> {
  const goOn = (device: number, states: readonly WindowState[]) => {
    done(device, states);
    return true;
  };
  const visitor = gatheringVisitor(chunk, itemsOf(context.fragment), list, goOn, use);
  const range = rangeOfChunk(context, chunk);
  const windows = { grid: chunk.grid, range, canTakeWhole: chunk.canTakeWhole.bind(chunk) };
  const skipped = await scanList(context, list, range, visitor);
  visitor.finish();
  for (const at of skipped) {
    await context.pacer.pace();
    const device = list.paths[at] as string;
    const series = seriesOfDevice(list.kinds[at] as DeviceKind, device);
    const states = statesOf(chunk, series, itemsOf(context.fragment));
    await gatherDevice(context, windows, { device, series }, states);
    done(at, states);
  }
}

async function addPieces(
  pieces: ReturnType<EngineReader["pieces"]>,
  state: SeriesState,
  signal: AbortSignal,
): Promise<void> {
  for await (const piece of pieces) {
    throwIfAborted(signal);
    if (piece.kind === "statistics") state.addStatistics(piece.base, piece.statistics);
    else if (piece.batch.times !== undefined) state.addRows(piece.batch.times, columnAt(piece.batch, 0));
  }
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
  const { fragment, budget } = context;
  budget.reserve(grid.count * selected.length * WINDOW_BYTES);
  const windows = new WindowChunk(grid, 0, grid.count, keptPoints(context));
  const ascending = { ...context, fragment: { ...fragment, descending: false } };
  const gathered = selected.map((at) => series[at] as ResolvedSeries);
  const states = statesOf(windows, gathered, itemsOf(fragment));
  await gatherRows(readPassingRows(ascending, series, selected, false), states);
  return new Map(selected.map((at, i) => [at, states[i] as WindowState]));
}

export type AggregateOperation = Extract<Fragment["operation"], { kind: "aggregate" }>;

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

export function gridOf(operation: AggregateOperation, { range }: Fragment): WindowGrid {
  return operation.windows === undefined ? wholeRange(range) : windowGrid(operation.windows);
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
    };
    await gatherDevices(context, chunk, list, keep, "kept");
    yield* assembleWindows(grid, chunk.from, chunk.to, columns, (at) => states[at], fragment.descending);
  }
}
