import type { DeviceVisitor, TimeRange } from "@ringtide/engine";
import { type ColumnBatch, type ColumnStatistics, columnAt, sliceBatch, type TimeVector } from "@ringtide/tsfile";
import type { RunOfRows } from "../functions/collector.ts";
import type { AggregateItem } from "../model.ts";
import { partsOfSeries, type WindowChunk, WindowState } from "../operators/windows.ts";
import { intersectRanges } from "../ranges.ts";
import type { DeviceKind } from "./device-kinds.ts";
import type { ScanContext } from "./resolve.ts";
import type { DeviceList } from "./selection.ts";

/** The part of the fragment's range that the windows of a chunk cover. */
export function rangeOfChunk({ fragment }: ScanContext, { grid, from, to }: WindowChunk): TimeRange {
  return intersectRanges(fragment.range, { from: grid.first(from), to: grid.last(to - 1) });
}

/** Scans the devices of a list. Returns the positions of those that the caller must read one at a time. */
export async function scanList(
  { reader, signal }: ScanContext,
  { paths, kinds }: DeviceList,
  range: TimeRange,
  visitor: Omit<DeviceVisitor, "skipped">,
): Promise<Uint32Array> {
  const skipped: number[] = [];
  const request = { devices: paths, seriesOf: (at: number) => (kinds[at] as DeviceKind).stored, range, signal };
  await reader.scanDevices(request, { ...visitor, skipped: (at) => void skipped.push(at) });
  return Uint32Array.from(skipped).sort();
}

/**
 * What happens to the states of a device:
 * - reused: the next device overwrites them.
 * - kept: they stay valid.
 * - shared: following devices of the same kind add their points to them, and are not reported themselves. This is only for
 *   functions whose result depends neither on the order of the points nor on their series.
 */
export type StateUse = "reused" | "kept" | "shared";

/**
 * Returns a visitor that aggregates each device in the windows of a chunk. `done` gets a state for each selected series,
 * and returns false to stop the scan. With shared states it cannot, and `finish` must be called after the scan.
 */
export function gatheringVisitor(
  chunk: WindowChunk,
  items: readonly AggregateItem[],
  { kinds }: DeviceList,
  done: DeviceDone,
  use: StateUse = "reused",
): Omit<DeviceVisitor, "skipped" | "needsBlock"> & { readonly finish: () => void } {
  const partsOf = perKind(({ series, selected }) => partsOfSeries(series.slice(0, selected), items));
  const takesStatistics = perKind((kind) => partsOf(kind).every((parts) => (parts?.size ?? 0) === 0));
  let kind: DeviceKind | undefined;
  let states: readonly WindowState[] = [];
  /** The first device whose points are in shared states. */
  let sharing: number | undefined;
  const finish = () => {
    if (sharing !== undefined) done(sharing, states);
    sharing = undefined;
  };
  let current: ColumnBatch;
  const add = (window: number, run: RunOfRows) => {
    for (let at = 0; at < states.length; at++) (states[at] as WindowState).addRun(window, columnAt(current, at), run);
  };
  return {
    takesSharedRows: true,
    takesStatistics: (device, base, first, last) =>
      takesStatistics(kinds[device] as DeviceKind) && chunk.canTakeWhole(base, first, last),
    begin: (device) => {
      const next = kinds[device] as DeviceKind;
      if (next === kind && sharing !== undefined) return;
      finish();
      if (next === kind && use !== "kept") for (const state of states) state.clear();
      else states = partsOf(next).map((parts) => new WindowState(chunk, parts));
      kind = next;
      if (use === "shared" && takesStatistics(next)) sharing = device;
    },
    statistics: (series: number, base: bigint, statistics: ColumnStatistics) =>
      states[series]?.addStatistics(base, statistics),
    rows: (batch, from, to) => {
      // The other functions may convert a whole column.
      const isCut = !takesStatistics(kind as DeviceKind);
      current = isCut ? sliceBatch(batch, from, to) : batch;
      chunk.cut(current.times as TimeVector, isCut ? 0 : from, isCut ? to - from : to, add);
      return undefined;
    },
    end: (device) => sharing !== undefined || done(device, states),
    finish,
  };
}

export type DeviceDone = (device: number, states: readonly WindowState[]) => boolean;

/** Caches a function of a kind for one query. */
export function perKind<T>(make: (kind: DeviceKind) => T): (kind: DeviceKind) => T {
  const made = new WeakMap<DeviceKind, T>();
  let lastKind: DeviceKind | undefined;
  let last: T | undefined;
  return (kind) => {
    if (kind === lastKind) return last as T;
    let value = made.get(kind);
    if (value === undefined) {
      value = make(kind);
      made.set(kind, value);
    }
    lastKind = kind;
    last = value;
    return value;
  };
}
