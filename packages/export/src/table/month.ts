import { type Precision, RingtideError } from "@ringtide/common";
import type { AddedFile } from "@ringtide/delta";
import type { ObjectStore } from "@ringtide/object-store";
import type { TableColumns } from "./columns.ts";
import { type Deletion, withoutDeleted } from "./deletions.ts";
import { byCodePoints } from "./device-order.ts";
import { boundsIn } from "./file-stats.ts";
import type { MonthWriter } from "./file-writer.ts";
import { mergeSources, type Rows } from "./rows.ts";
import type { Spool } from "./spool.ts";
import { TableFile } from "./table-file.ts";
import { type Month, microsOf, tickAfter, ticksAt } from "./times.ts";

/** The new rows and deletions of a month, and the table's existing files for it. */
export interface MonthChange {
  readonly month: Month;
  readonly files: readonly AddedFile[];
  readonly spool: Spool;
  readonly deletions: ReadonlyMap<string, readonly Deletion[]>;
  readonly columns: TableColumns;
  readonly precision: Precision;
  readonly store: ObjectStore;
  /** The table's directory in the store. */
  readonly folder: string;
}

/**
 * Writes a month's new rows. A file with deleted rows, or with the same device and time as a new row, is rewritten, so
 * that the table has one row per device and time.
 */
export async function writeMonth(
  change: MonthChange,
  writer: MonthWriter,
): Promise<{ readonly replaced: readonly AddedFile[]; readonly deletedValues: number }> {
  const { month, spool, columns, deletions } = change;
  let deletedValues = 0;
  async function* keptOf(file: TableFile, device: string): AsyncGenerator<Rows, undefined> {
    const own = deletions.get(device);
    for await (const rows of file.rowsOf(device, columns)) {
      const kept = own === undefined ? { rows, deletedValues: 0 } : withoutDeleted(rows, own, columns);
      deletedValues += kept.deletedValues;
      yield kept.rows;
    }
    return undefined;
  }
  const replaced: AddedFile[] = [];
  const changed: TableFile[] = [];
  for (const file of change.files) {
    if (!isConcerned(file, change)) continue;
    const opened = await openFile(file, change);
    const fate = await fateOf(opened, change);
    if (fate !== "stays") replaced.push(file);
    if (fate === "changes") changed.push(opened);
    if (fate !== "shrinks") continue;
    // Rewrite it separately: deleting one device may affect all files of the month, and each open file uses memory.
    for (const device of opened.devices.toSorted(byCodePoints))
      for await (const rows of keptOf(opened, device)) await writer.add(device, rows);
    await writer.finish();
  }
  const devices = new Set([...spool.devicesIn(month), ...changed.flatMap((file) => file.devices)]);
  for (const device of Array.from(devices).sort(byCodePoints)) {
    const older = changed.map((file) => keptOf(file, device));
    for await (const rows of mergeSources([...older, ...spool.sourcesOf(device, month)], columns.siblings))
      await writer.add(device, rows);
  }
  return { replaced, deletedValues };
}

/** Compacts files of one month. Returns the number of rows read. */
export async function joinFiles(
  files: readonly AddedFile[],
  place: Pick<MonthChange, "store" | "folder" | "precision" | "columns">,
  writer: MonthWriter,
): Promise<number> {
  const { columns } = place;
  const opened = await Promise.all(files.map((file) => openFile(file, place)));
  const devices = new Set(opened.flatMap((file) => file.devices));
  for (const device of Array.from(devices).sort(byCodePoints))
    for await (const rows of mergeSources(
      opened.map((file) => file.rowsOf(device, columns)),
      columns.siblings,
    ))
      await writer.add(device, rows);
  return opened.reduce((sum, { rows }) => sum + rows, 0);
}

/** Returns false if the statistics rule out a change to the file. They usually do, because new rows are later. */
export function isConcerned(
  file: AddedFile,
  { spool, deletions, precision }: Pick<MonthChange, "spool" | "deletions" | "precision">,
): boolean {
  const { times, devices } = boundsIn(file);
  if (times === undefined) return true;
  const { firstMicros, lastMicros } = times;
  const isInside = (device: string) => devices === undefined || (device >= devices[0] && device <= devices[1]);
  const overlaps = ({ from, to }: Deletion) =>
    microsOf(from, precision) <= lastMicros && microsOf(to, precision) >= firstMicros;
  for (const [device, all] of deletions) if (isInside(device) && all.some(overlaps)) return true;
  const span = { from: ticksAt(firstMicros, precision), to: tickAfter(lastMicros, precision) };
  return spool.devicesIn(span).some(isInside);
}

function openFile(
  file: AddedFile,
  { store, folder, precision }: Pick<MonthChange, "store" | "folder" | "precision">,
): Promise<TableFile> {
  const read = async (offset: number, length: number) => {
    const bytes = await store.read(`${folder}/${file.path}`, offset, length);
    if (bytes !== undefined) return bytes;
    throw new RingtideError(
      "DISK_NOT_FOUND",
      `${store.url}/${folder}/${file.path} is missing: another program has removed it`,
    );
  };
  return TableFile.open(file, { sizeBytes: file.size, read }, precision);
}

/** `changes`: the file has the device and time of a new row. `shrinks`: it does not, but it has deleted rows. */
async function fateOf(file: TableFile, { spool, deletions }: MonthChange): Promise<"stays" | "shrinks" | "changes"> {
  let hasDeleted = false;
  for (const device of file.devices)
    for await (const times of file.timesOf(device)) {
      const [first, last] = [times[0], times.at(-1)];
      if (first === undefined || last === undefined) continue;
      const isDeleted = (time: bigint) => deletions.get(device)?.some(({ from, to }) => time >= from && time <= to);
      hasDeleted ||= times.some(isDeleted);
      const sources = spool.sourcesOf(device, { from: first, to: last + 1n });
      const there = sources.length === 0 ? new Set<bigint>() : new Set(times);
      for (const source of sources)
        for await (const rows of source) if (rows.times.some((time) => there.has(time))) return "changes";
    }
  return hasDeleted ? "shrinks" : "stays";
}
