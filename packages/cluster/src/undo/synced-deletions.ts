import { batchesByPath } from "@ringtide/common";
import { type DeletionItem, encodeRanges, type ImportItem, type TimeRange } from "@ringtide/engine";
import { type DeletionRecord, overlapTest, type PatternTarget, prefixesOfTarget } from "../base/deletion-record.ts";

const PATTERNS_PER_RECORD = 1024;

/**
 * Returns the synced deletions that an UNDO of `earlier` must respect. Guarded ones do not count: if the restored rows had
 * been there, they would have held such a deletion back.
 */
export function syncedTargets(
  items: readonly ImportItem[],
  earlier: readonly DeletionRecord[],
): readonly PatternTarget[] {
  const undoable = earlier.filter(({ keepMs }) => keepMs > 0);
  const mayBeRestored = overlapTest(undoable.flatMap(({ target }) => prefixesOfTarget(target)));
  const deletions = items
    .filter((item) => item.kind === "deletion")
    .filter(({ isGuarded, device }) => !isGuarded && mayBeRestored(device));
  const alike = Map.groupBy(deletions, ({ dropsSeries, measurements }) => JSON.stringify([dropsSeries, measurements]));
  return Array.from(alike.values()).flatMap(targetsOf);
}

/** The items differ only in their devices and times. */
function targetsOf(items: readonly DeletionItem[]): readonly PatternTarget[] {
  const { dropsSeries, measurements } = items[0] as DeletionItem;
  const byDevice = Map.groupBy(items, ({ device }) => device);
  const series = Array.from(byDevice.keys()).flatMap((device) =>
    measurements.map((name) => ({ device, pattern: `${device}.${name}!` })),
  );
  const from = String(items.reduce((first, item) => (item.from < first.from ? item : first)).from);
  const to = String(items.reduce((last, item) => (item.to > last.to ? item : last)).to);
  const batches = batchesByPath(series, PATTERNS_PER_RECORD, ({ pattern }) => pattern);
  return Array.from(batches, (batch): PatternTarget => {
    const patterns = batch.map(({ pattern }) => pattern);
    if (dropsSeries) return { kind: "series", patterns, aliasesCount: false };
    const paths = new Set(batch.map(({ device }) => device));
    const devices = Array.from(paths, (device) => ({
      device,
      ranges: encodeRanges(unionOf(byDevice.get(device) ?? [])),
    }));
    return { kind: "points", patterns, aliasesCount: false, from, to, times: { kind: "rows", devices } };
  });
}

function unionOf(ranges: readonly TimeRange[]): readonly TimeRange[] {
  const union: { readonly from: bigint; to: bigint }[] = [];
  for (const { from, to } of ranges.toSorted((a, b) => Number(a.from - b.from))) {
    const last = union.at(-1);
    if (last === undefined || from > last.to) union.push({ from, to });
    else if (to > last.to) last.to = to;
  }
  return union;
}
