import type { DeviceVisitor, TimeRange } from "@ringtide/engine";
import { type ColumnBatch, eraOf, type SeriesType } from "@ringtide/tsfile";
import { keepRows } from "../columns.ts";
import type { AggregateColumn, ResolvedSeries } from "../model.ts";
import { aggregateColumns } from "../operators/aggregate-columns.ts";
import { compileBlockTest } from "../operators/block-filter.ts";
import { countMask, rowsWithValues } from "../operators/filter.ts";
import { judgeOf } from "../operators/judge.ts";
import { mergeMask } from "../operators/row-mask.ts";
import { WindowChunk, type WindowState } from "../operators/windows.ts";
import { type AggregateOperation, gridOf, keptPoints, windowBatches } from "./aggregate.ts";
import type { DeviceKind } from "./device-kinds.ts";
import type { DeviceList } from "./found-devices.ts";
import { gatheringVisitor, perKind, rangeOfChunk } from "./gather-devices.ts";
import type { HeldDevices } from "./held-devices.ts";
import { type RawOperation, rowsOf } from "./raw.ts";
import type { ReplicaContext } from "./resolve.ts";
import { findColumns } from "./source.ts";

type Visitor = Omit<DeviceVisitor, "skipped">;

/** The columns that a kind of device sends. `named` is undefined for raw rows, which have a column per series. */
interface KindColumns {
  readonly types: readonly SeriesType[];
  readonly named: readonly AggregateColumn[] | undefined;
}

/** Computes the rows of ALIGN BY DEVICE: for many devices in a scan, or for one device by itself. */
export interface DeviceResults {
  readonly range: TimeRange;
  readonly columnsOf: (kind: DeviceKind) => KindColumns;
  /** Returns a visitor that adds ascending rows to `held`, or undefined if all devices must be read by themselves. */
  visitor(list: DeviceList, held: HeldDevices): Visitor | undefined;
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
    visitor: (list, held) => {
      let columns = 0;
      const begin = (device: number) => {
        columns = (list.kinds[device] as DeviceKind).selected;
        held.begin(device);
      };
      const visitor = {
        begin,
        rows: (batch: ColumnBatch) => void held.addBatch(batch, columns),
        end: () => held.end(),
      };
      return filter(list, visitor, (batch, mask, kept) => held.addBatch(batch, columns, mask, kept));
    },
    readAlone: (series) => rowsOf(context, operation, series),
  };
}

/** With more result cells than this per device, reading it by itself adds little, and needs less memory. */
const MAX_DEVICE_CELLS = 4096;

export function aggregateResults(context: ReplicaContext, operation: AggregateOperation): DeviceResults {
  const grid = gridOf(operation, context.fragment);
  const chunk = new WindowChunk(grid, 0, grid.count, keptPoints(context));
  const filter = filtering(context);
  const columnsOf = perKind(({ series }) => {
    const named = aggregateColumns(operation.items, series, false);
    return { types: named.map(({ type }) => type), named };
  });
  const base = grid.count === 0 ? 0n : eraOf(grid.label(0));
  const fitsBatch = (kind: DeviceKind) => grid.count * columnsOf(kind).types.length <= MAX_DEVICE_CELLS;
  return {
    range: grid.count === 0 ? context.fragment.range : rangeOfChunk(context, chunk),
    columnsOf,
    visitor: (list, held) => {
      if (grid.count === 0 || eraOf(grid.label(grid.count - 1)) !== base || !list.kinds.every(fitsBatch))
        return undefined;
      const labels = grid.labels(0, grid.count, base);
      const visitor = gatheringVisitor(chunk, operation.items, list, (device, states) => {
        const { named } = columnsOf(list.kinds[device] as DeviceKind);
        held.begin(device);
        if (named.length > 0 && held.addRows(base, labels.length))
          for (let window = 0; window < labels.length; window++) {
            held.values.push(labels[window]);
            for (const { name, series } of named) held.values.push((states[series] as WindowState).value(name, window));
          }
        chunk.points.release();
        return held.end();
      });
      return filter(list, visitor, (batch, mask, kept) => void visitor.rows(keepRows(batch, mask, kept)));
    },
    readAlone: (series, kind) => windowBatches(context, operation, series, columnsOf(kind).named),
  };
}

type AddPassing = (batch: ColumnBatch, mask: Uint8Array, kept: number) => void;

/** Returns a function that applies the fragment's predicate to a visitor. The passing rows go to `add` instead. */
export function filtering({
  fragment,
  pacer,
}: ReplicaContext): (list: DeviceList, visitor: Visitor, add: AddPassing) => Visitor {
  const { predicate } = fragment;
  if (predicate === undefined) return (_, visitor) => visitor;
  const compile = ({ series, selected }: DeviceKind) => {
    const find = findColumns(fragment, series);
    // A row needs a value of a selected series. The scan guarantees that unless the filter reads other series.
    const needed = selected < series.length ? Array.from({ length: selected }, (_, at) => at) : undefined;
    return { judge: judgeOf(predicate, find, pacer), needsBlock: compileBlockTest(predicate, find), needed };
  };
  // GROUP BY TAGS has a kind for each tag value, and most of them have the same columns.
  const byColumns = new Map<string, ReturnType<typeof compile>>();
  const filterOf = perKind((kind) => {
    const key = `${kind.selected} ${kind.series.map(({ measurement, type }) => `${measurement} ${type}`).join("\n")}`;
    const filter = byColumns.get(key) ?? compile(kind);
    byColumns.set(key, filter);
    return filter;
  });
  return ({ kinds }, { begin, end }, add) => {
    // Compile in path order, so that a type error always names the same series.
    for (const kind of kinds) filterOf(kind);
    let filter: ReturnType<typeof filterOf>;
    const pass = (batch: ColumnBatch, mask: Uint8Array): undefined => {
      if (filter.needed !== undefined) mergeMask("and", mask, rowsWithValues(batch, filter.needed));
      const kept = countMask(mask);
      if (kept > 0) add(batch, mask, kept);
    };
    return {
      needsBlock: (device, statisticsOf) => filterOf(kinds[device] as DeviceKind).needsBlock(statisticsOf),
      begin: (device) => {
        filter = filterOf(kinds[device] as DeviceKind);
        begin(device);
      },
      rows: (batch) => {
        const judged = filter.judge(batch);
        return judged instanceof Uint8Array ? pass(batch, judged) : judged.then((mask) => pass(batch, mask));
      },
      end,
    };
  };
}
