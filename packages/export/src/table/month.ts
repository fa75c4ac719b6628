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

/** The new rows and deletions of a month, and the files that the table has of it. */
export interface MonthChange {
  readonly month: Month;
  readonly files: readonly AddedFile[];
  readonly spool: Spool;
  /** By device. */
  readonly deletions: ReadonlyMap<string, readonly Deletion[]>;
  readonly columns: TableColumns;
  readonly precision: Precision;
  readonly store: ObjectStore;
  /** Of the table in the store. */
  readonly folder: string;
}

/**
 * Writes new rows. A file that has an older row of the same device and time, or rows that were deleted, is written again with
 * them. So the table has one row for each device and time. Returns the files that are replaced.
 */
export async function writeMonth(change: MonthChange, writer: MonthWriter): Promise<readonly AddedFile[]> {
  const { month, spool, columns, deletions } = change;
  const keptOf = (file: TableFile, device: string) =>
    kept(file.rowsOf(device, columns), deletions.get(device), columns);
  const replaced: AddedFile[] = [];
  const changed: TableFile[] = [];
  for (const file of change.files) {
    if (!isConcerned(file, change)) continue;
    const opened = await openFile(file, change);
    const fate = await fateOf(opened, change);
    if (fate !== "stays") replaced.push(file);
    if (fate === "changes") changed.push(opened);
    if (fate !== "shrinks") continue;
    // By itself: the deletion of one device may hit all files of the month, and each that is open takes memory.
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
  return replaced;
}

/** Joins files of a month. Returns the number of rows that it has read. */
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

/** What the log of the table says is enough for most files: new rows are later than all that they have. */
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
      `${store.url}/${folder}/${file.path} is gone: another program has removed it`,
    );
  };
  return TableFile.open(file, { sizeBytes: file.size, read }, precision);
}

/** `changes`: it has the device and time of a new row. `shrinks`: it has none of these, but rows that were deleted. */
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

async function* kept(
  source: AsyncGenerator<Rows, undefined>,
  deletions: readonly Deletion[] | undefined,
  columns: TableColumns,
): AsyncGenerator<Rows, undefined> {
  for await (const rows of source) yield deletions === undefined ? rows : withoutDeleted(rows, deletions, columns);
  return undefined;
}
