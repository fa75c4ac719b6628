import type { DeviceVisitor } from "@ringtide/engine";
import { type ColumnBatch, sliceBatch } from "@ringtide/tsfile";
import { keepRows } from "../columns.ts";
import { compileBlockTest } from "../operators/block-filter.ts";
import { countMask, rowsWithValues } from "../operators/filter.ts";
import { isSimple, judgeOf } from "../operators/judge.ts";
import { mergeMask } from "../operators/row-mask.ts";
import type { WindowChunk } from "../operators/windows.ts";
import type { DeviceKind } from "./device-kinds.ts";
import { type DeviceDone, gatheringVisitor, perKind, rangeOfChunk, type StateUse, scanList } from "./gather-devices.ts";
import { itemsOf } from "./gather-series.ts";
import type { ScanContext } from "./resolve.ts";
import type { DeviceList } from "./selection.ts";
import { findColumns } from "./source.ts";

export type Visitor = Omit<DeviceVisitor, "skipped">;

/** Takes those of the rows [from, to) whose mask byte is 1. There is at least one. The mask covers the whole batch. */
type AddPassing = (batch: ColumnBatch, from: number, to: number, mask: Uint8Array) => void;

/** Passes the rows to a visitor that does not wait. */
function addPassingTo(visitor: Visitor): AddPassing {
  return (batch, from, to, mask) => {
    const own = mask.subarray(from, to);
    const kept = countMask(own);
    if (kept === own.length) void visitor.rows(batch, from, to);
    else void visitor.rows(keepRows(sliceBatch(batch, from, to), own, kept), 0, kept);
  };
}

/** Returns a function that applies the fragment's predicate to a visitor. The passing rows go to `add` instead. */
export function filtering({
  fragment,
  pacer,
}: ScanContext): (list: DeviceList, visitor: Visitor, add: AddPassing) => Visitor {
  const { predicate } = fragment;
  if (predicate === undefined) return (_, visitor) => visitor;
  const compile = ({ series, selected }: DeviceKind) => {
    const find = findColumns(fragment, series);
    // A row needs a value of a selected series. The scan guarantees that unless the filter reads other series.
    const needed = selected < series.length ? Array.from({ length: selected }, (_, at) => at) : undefined;
    // A batch that devices share is evaluated once for all of them.
    const masks = new WeakMap<ColumnBatch, Uint8Array>();
    return { judge: judgeOf(predicate, find, pacer), needsBlock: compileBlockTest(predicate, find), needed, masks };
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
    const addAny = (batch: ColumnBatch, from: number, to: number, mask: Uint8Array): undefined => {
      let first = from;
      while (first < to && mask[first] === 0) first++;
      if (first < to) add(batch, first, to, mask);
    };
    const pass = (batch: ColumnBatch, from: number, to: number, mask: Uint8Array): undefined => {
      if (filter.needed !== undefined) mergeMask("and", mask, rowsWithValues(batch, filter.needed));
      if (to - from < batch.rows) filter.masks.set(batch, mask);
      addAny(batch, from, to, mask);
    };
    return {
      takesSharedRows: isSimple(predicate),
      needsBlock: (device, statisticsOf) => filterOf(kinds[device] as DeviceKind).needsBlock(statisticsOf),
      begin: (device) => {
        filter = filterOf(kinds[device] as DeviceKind);
        begin(device);
      },
      rows: (batch, from, to) => {
        const known = to - from < batch.rows ? filter.masks.get(batch) : undefined;
        if (known !== undefined) return addAny(batch, from, to, known);
        const judged = filter.judge(batch);
        if (judged instanceof Uint8Array) return pass(batch, from, to, judged);
        return judged.then((mask) => pass(batch, from, to, mask));
      },
      end,
    };
  };
}

/**
 * Aggregates the devices of a list in one scan, each with its own rows that satisfy the fragment's predicate. Returns
 * the devices that the scan has skipped. See `gatheringVisitor`.
 */
export async function scanGathering(
  context: ScanContext,
  chunk: WindowChunk,
  list: DeviceList,
  { done, use }: { readonly done: DeviceDone; readonly use: StateUse },
): Promise<Uint32Array> {
  const all = gatheringVisitor(chunk, itemsOf(context.fragment), list, done, use);
  const passing = filtering(context)(list, all, addPassingTo(all));
  const skipped = await scanList(context, list, rangeOfChunk(context, chunk), passing);
  all.finish();
  return skipped;
}

/** Throws the error of the first device in the list that the predicate does not suit, as `scanGathering` does. */
export function checkPredicate(context: ScanContext, list: DeviceList): void {
  const visitor: Visitor = { begin: () => undefined, rows: () => undefined, end: () => true };
  filtering(context)(list, visitor, () => undefined);
}
