import { findPrefix, PathPattern, slotOf, splitPath } from "@ringtide/common";
import { type ImportItem, ownsSlot, type RangeReader, selectionOf } from "@ringtide/engine";
import type { CopySource, ExportTask, ReachedIndex, RowsCall } from "@ringtide/proto";
import { blockBatch, blockOf, commonEncoderVersion, MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { Entry } from "../packs.ts";
import { seriesTableOf } from "../series-table.ts";
import { seriesEntries } from "./series-entries.ts";

/**
 * Yields a slot batch: the changes of a range that the task's tables are missing, from `fromSlot` up to about
 * `maxBytes`. It ends at a slot boundary, so that a commit can record which slots have the range. `source` must be read
 * after the files were linked, so that it lists their storage groups.
 */
export async function* slotBatchOf(
  reader: RangeReader,
  call: RowsCall,
  task: ExportTask,
  source: CopySource,
  expiredRows: (takes: (device: string) => boolean) => AsyncIterable<ImportItem>,
): AsyncGenerator<Entry> {
  const { slotStrategy } = source;
  const readable = commonEncoderVersion(call.encoderVersion);
  const encoderVersion = Math.min(source.encoderVersion, readable);
  const pattern = new PathPattern(task.path, task.ignoresQuotes === true);
  const times = { from: task.from === undefined ? MIN_TIME : BigInt(task.from), to: MAX_TIME };
  const selection = selectionOf(pattern, times, encoderVersion);
  const has = new Map(call.has);
  const lacks = (table: string, device: string) => !ownsSlot(has.get(table) ?? [], slotOf(device, slotStrategy));
  const storageGroupOf = storageGroupFinder(source, task);
  /** Returns the table that needs a device's changes, if any. */
  const tableFor = (device: string, named = (storageGroup: string) => storageGroup) => {
    const group = selection.takes(device) ? storageGroupOf(device) : undefined;
    const table = group && named(group);
    return table !== undefined && lacks(table, device) ? table : undefined;
  };
  let [entries, bytes, lastSlot] = [0, 0, call.fromSlot];
  function* entriesOf(item: ImportItem): Generator<Entry> {
    const [rows, table] = [selection.partOf(item), tableFor(item.device)];
    if (rows?.kind !== "rows" || table === undefined) return;
    const { device, measurements, meanings } = rows;
    const block = blockOf(blockBatch(rows.block), readable);
    yield { kind: "rows", table, device, measurements, block, meanings };
    entries++;
    bytes += block.length;
  }
  let untilSlot = slotStrategy.slotCount;
  for await (const item of reader.rowsFrom(call.fromSlot, (device) => tableFor(device) !== undefined)) {
    const slot = slotOf(item.device, slotStrategy);
    if (slot > lastSlot && bytes >= call.maxBytes) {
      untilSlot = slot;
      break;
    }
    lastSlot = slot;
    yield* entriesOf(item);
  }
  const isWithin = (device: string) => ownsSlot([[call.fromSlot, untilSlot]], slotOf(device, slotStrategy));
  for await (const item of expiredRows((device) => isWithin(device) && reader.owns(device))) yield* entriesOf(item);
  for await (const entry of seriesEntries(reader.newSeries(), {
    tableFor: (series) =>
      isWithin(series.device) && selection.partOf(series) ? tableFor(series.device, seriesTableOf) : undefined,
    mayBeStale: (table) => !call.isFirst && has.has(table),
    encoderVersion,
  })) {
    yield entry;
    entries++;
  }
  const takes = (device: string) => isWithin(device) && selection.takes(device);
  for await (const entry of deletionEntries(reader, { call, task, source, pattern, takes })) {
    if (!lacks(entry.table, entry.device)) continue;
    yield entry;
    entries++;
  }
  yield endOf(reader, untilSlot, untilSlot === slotStrategy.slotCount, entries);
}

interface DeletionScope {
  readonly call: RowsCall;
  readonly task: ExportTask;
  readonly source: CopySource;
  readonly pattern: PathPattern;
  readonly takes: (device: string) => boolean;
}

/**
 * Yields the deletions of a range. In a first range, a table gets those since its last position on an earlier feed. An
 * older one must not be repeated: its rows may have been written again, and have expired since.
 */
async function* deletionEntries(
  reader: RangeReader,
  { call, task, source, pattern, takes }: DeletionScope,
): AsyncGenerator<Extract<Entry, { kind: "deletion" }>> {
  const earlier = new Map(call.earlier);
  if (call.isFirst && earlier.size === 0) return;
  // The table of a dropped storage group still receives the deletions from before the drop.
  const tables = new Set([...call.has.map(([table]) => table), ...source.storageGroups]);
  // A deletion without spans would also remove the expired rows that a full comparison must keep.
  const deletions = reader.visibleDeletions(!task.isArchive && !call.isFirst);
  for await (const { index, device, measurements: all, from, to } of deletions) {
    if (!takes(device)) continue;
    const measurements = all.filter((name) => pattern.matchesPrefixOf(splitPath(`${device}.${name}`)));
    for (const table of pathsOf(device)) {
      if (measurements.length === 0 || !tables.has(table)) continue;
      if (call.isFirst && index <= reachedIndex(earlier.get(table) ?? [], slotOf(device, source.slotStrategy)))
        continue;
      yield { kind: "deletion", table, device, measurements, from, to };
    }
  }
}

/** Returns the newest index that a table has reached in a slot. Without one, it has no rows that a deletion could hit. */
function reachedIndex(reached: readonly ReachedIndex[], slot: number): number {
  const indexes = reached.flatMap(([from, to, index]) => (from <= slot && slot < to ? [index] : []));
  return indexes.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...indexes);
}

function endOf(reader: RangeReader, untilSlot: number, isLast: boolean, entries: number): Entry {
  const { totalBytes } = reader;
  // The reader's count omits the index at the end of each file.
  const doneBytes = isLast ? totalBytes : Math.min(reader.doneBytes, totalBytes);
  return { kind: "end", untilSlot, isLast, entries, totalBytes, doneBytes };
}

/** Only an archive gets the rows of a storage group that has been dropped since. */
function storageGroupFinder(source: CopySource, { isArchive }: ExportTask): (device: string) => string | undefined {
  const current = new Set(source.storageGroups);
  const dropped = new Set(isArchive ? source.droppedStorageGroups : []);
  return (device) => findPrefix(device, (path) => current.has(path)) ?? findPrefix(device, (path) => dropped.has(path));
}

/** Returns the path and its ancestors. */
function pathsOf(path: string): readonly string[] {
  return splitPath(path).map((_, i, nodes) => nodes.slice(0, i + 1).join("."));
}
