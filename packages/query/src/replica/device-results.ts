import type { TimeRange } from "@ringtide/engine";
import { type ColumnBatch, eraOf, type SeriesType } from "@ringtide/tsfile";
import { aggregateOf } from "../functions/aggregates.ts";
import type { AggregateColumn, ResolvedSeries } from "../model.ts";
import { aggregateColumns } from "../operators/aggregate-columns.ts";
import { WindowChunk, type WindowState } from "../operators/windows.ts";
import { windowBatches } from "./aggregate.ts";
import { filtering, type Visitor } from "./device-filter.ts";
import type { DeviceKind } from "./device-kinds.ts";
import { type DeviceDone, perKind, rangeOfChunk, scanList } from "./gather-devices.ts";
import { type AggregateOperation, gridOf, keptPoints } from "./gather-series.ts";
import type { HeldDevices } from "./held-devices.ts";
import { type RawOperation, rowsOf } from "./raw.ts";
import type { ReplicaContext } from "./resolve.ts";
import type { DeviceList } from "./selection.ts";
import { gatherFleet } from "./threads/gather-fleet.ts";
import { gatherAlone } from "./threads/gather-slices.ts";

/** The columns that a kind of device sends. `named` is undefined for raw rows, which have a column per series. */
interface KindColumns {
  readonly types: readonly SeriesType[];
  readonly named: readonly AggregateColumn[] | undefined;
}

/** Computes the rows of ALIGN BY DEVICE: for many devices in a scan, or for one device by itself. */
export interface DeviceResults {
  readonly range: TimeRange;
  readonly columnsOf: (kind: DeviceKind) => KindColumns;
  /** Adds the ascending rows of a list's devices to `held`. Returns the devices that must be read by themselves. */
  scan(list: DeviceList, held: HeldDevices): Promise<Iterable<number>>;
  /** Like `scan`, for devices with much data, whose results must have a bounded size. Returns false if it cannot. */
  gather?(list: DeviceList, held: HeldDevices): Promise<boolean>;
  /** The rows of one device, in the order of the result. */
  readAlone(series: readonly ResolvedSeries[], kind: DeviceKind): AsyncGenerator<ColumnBatch>;
}

export function rawResults(context: ReplicaContext, operation: RawOperation): DeviceResults {
  const filter = filtering(context);
  return {
    range: context.fragment.range,
    columnsOf: perKind(({ series, selected }) => {
      return { types: series.slice(0, selected).map(({ type }) => type), named: undefined };
    }),
    scan: (list, held) => {
      let columns = 0;
      const begin = (device: number) => {
        columns = (list.kinds[device] as DeviceKind).selected;
        held.begin(device);
      };
      const visitor: Visitor = {
        takesSharedRows: true,
        begin,
        rows: (batch, from, to) => void held.addRange(batch, columns, from, to),
        end: () => held.end(),
      };
      const passing = filter(list, visitor, (batch, from, to, mask) => held.addRange(batch, columns, from, to, mask));
      return scanList(context, list, context.fragment.range, passing);
    },
    readAlone: (series) => rowsOf(context, operation, series),
  };
}

/** With more result cells than this per device, reading it by itself adds little, and needs less memory. */
const MAX_DEVICE_CELLS = 4096;

export function aggregateResults(context: ReplicaContext, operation: AggregateOperation): DeviceResults {
  const grid = gridOf(operation, context.fragment);
  const chunk = new WindowChunk(grid, 0, grid.count, keptPoints(context));
  const columnsOf = perKind(({ series }) => {
    const named = aggregateColumns(operation.items, series, false);
    const inputs = named.map(({ name, series: at }) => ({ aggregate: aggregateOf(name), at }));
    return { types: named.map(({ type }) => type), named, inputs };
  });
  const base = grid.count === 0 ? 0n : eraOf(grid.label(0));
  const fitsBatch = (kind: DeviceKind) => grid.count * columnsOf(kind).types.length <= MAX_DEVICE_CELLS;
  const canHold = ({ kinds }: DeviceList) =>
    grid.count > 0 && eraOf(grid.label(grid.count - 1)) === base && kinds.every(fitsBatch);
  const adderTo = (held: HeldDevices, list: DeviceList): DeviceDone => {
    const labels = grid.labels(0, grid.count, base);
    return (device, states) => {
      const { inputs } = columnsOf(list.kinds[device] as DeviceKind);
      held.begin(device);
      if (inputs.length > 0 && held.addRows(base, labels.length))
        for (let window = 0; window < labels.length; window++) {
          held.values.push(labels[window]);
          for (const { aggregate, at } of inputs)
            held.values.push((states[at] as WindowState).value(aggregate, window));
        }
      chunk.points.release();
      return held.end();
    };
  };
  return {
    range: grid.count === 0 ? context.fragment.range : rangeOfChunk(context, chunk),
    columnsOf,
    scan: async (list, held) =>
      canHold(list)
        ? gatherFleet(context, chunk, list, { done: adderTo(held, list), use: "reused" })
        : list.paths.keys(),
    gather: async (list, held) => {
      if (!canHold(list)) return false;
      await gatherAlone(context, chunk, list, list.paths.keys(), adderTo(held, list));
      return !held.isFull;
    },
    readAlone: (series, kind) => windowBatches(context, operation, series, columnsOf(kind).named),
  };
}
