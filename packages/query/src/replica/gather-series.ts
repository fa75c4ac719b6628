/* Aggregates series one device at a time. The event loop and the tasks of worker threads both use it. */

import type { EngineReader, TimeRange } from "@ringtide/engine";
import { columnAt, eraOf } from "@ringtide/tsfile";
import { throwIfAborted } from "../budget.ts";
import { needExtremes, returnPoints } from "../functions/aggregates.ts";
import { KeptPoints } from "../functions/gatherer.ts";
import type { AggregateItem, DeviceSeries, Fragment, ResolvedSeries } from "../model.ts";
import { type WindowGrid, wholeRange, windowGrid } from "../operators/window-grid.ts";
import { gatherRows, statesOf, type WindowChunk, type WindowState } from "../operators/windows.ts";
import { isEmptyRange } from "../ranges.ts";
import { isThere, type ScanContext } from "./resolve.ts";
import { readPassingRows } from "./source.ts";

export type AggregateOperation = Extract<Fragment["operation"], { kind: "aggregate" }>;

export function gridOf(operation: AggregateOperation, { range }: Fragment): WindowGrid {
  return operation.windows === undefined ? wholeRange(range) : windowGrid(operation.windows);
}

export function keptPoints({ fragment, budget }: ScanContext): KeptPoints {
  return new KeptPoints(budget, returnPoints(itemsOf(fragment)), needExtremes(itemsOf(fragment)));
}

export function itemsOf({ operation }: Fragment): readonly AggregateItem[] {
  return operation.kind === "aggregate" ? operation.items : [];
}

/** Series that are read together: those of one device, or all whose rows a value filter aligns by time. */
export interface SeriesUnit {
  readonly series: readonly ResolvedSeries[];
  /** The positions of the series that are aggregated. The others serve only the filter. */
  readonly selected: readonly number[];
}

/** Returns an empty state for each selected series. */
export function statesOfUnit(
  fragment: Fragment,
  chunk: WindowChunk,
  { series, selected }: SeriesUnit,
): readonly WindowState[] {
  return statesOf(
    chunk,
    selected.map((at) => series[at] as ResolvedSeries),
    itemsOf(fragment),
  );
}

/** Aggregates the points of a unit in a time range, or only the rows that satisfy the fragment's predicate. */
export async function gatherUnit(
  context: ScanContext,
  chunk: WindowChunk,
  unit: SeriesUnit,
  range: TimeRange,
): Promise<readonly WindowState[]> {
  const { fragment } = context;
  const { series, selected } = unit;
  const states = statesOfUnit(fragment, chunk, unit);
  if (fragment.predicate === undefined) {
    const windows = { grid: chunk.grid, range, canTakeWhole: chunk.canTakeWhole.bind(chunk) };
    await gatherDevice(context, windows, { device: series[0]?.device ?? "", series }, states);
  } else {
    const ascending = { ...context, fragment: { ...fragment, range, descending: false } };
    await gatherRows(readPassingRows(ascending, series, selected, false), states);
  }
  return states;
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
  { reader, signal }: ScanContext,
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
