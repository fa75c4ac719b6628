import { asRingtideError, hasCode, RingtideError, randomId } from "@ringtide/common";
import type { AddedFile } from "@ringtide/delta";
import { GROUP_VALUES, RowReader, type Values } from "@ringtide/parquet";
import { readAt, type Value } from "@ringtide/tsfile";
import { DEVICE, TIME, TIME_NS } from "./columns.ts";
import { byCodePoints } from "./device-order.ts";
import type { FileWriterOptions, MonthWriter } from "./file-writer.ts";
import { foreignChange, objectOf } from "./owner.ts";
import { sliceRows } from "./rows.ts";
import { microsOf, ticksAt } from "./times.ts";

type Place = Pick<
  FileWriterOptions,
  "disk" | "workDirectory" | "random" | "store" | "folder" | "precision" | "columns" | "groupValues"
>;

/** Rows in any order. */
interface Slice {
  readonly devices: readonly string[];
  readonly times: readonly bigint[];
  readonly columns: ReadonlyMap<number, Values>;
}

/** The number of row groups sorted together. Their copies use about as much memory as a compaction. */
const GROUPS_AT_ONCE = 2;
const COPY_BYTES = 8 * 1024 * 1024;

/**
 * Rewrites an unsorted file as sorted files, one per slice that fits in memory. Compaction combines them later. Returns
 * the number of rows read. Throws EXPORT_REFUSED for rows that cannot have come from the cluster.
 */
export async function sortFile(file: AddedFile, place: Place, writer: MonthWriter): Promise<number> {
  const { disk, workDirectory, random, store, folder, columns, groupValues = GROUP_VALUES } = place;
  const name = objectOf(folder, file.path);
  const refused = (what: string) => foreignChange(place, `added the file ${file.path}, which ${what}`);
  if (name === undefined) throw refused("cannot be read: only letters, digits and ._-= are supported in its path");
  // Copy the file to the local disk, because each slice rereads its entire row group, which may have a million rows.
  const path = `${workDirectory}/${randomId(random).toString(36)}.copy`;
  const copy = await disk.open(path, "create");
  const unreadable = (error: unknown): never => {
    if (error instanceof RingtideError && !hasCode(error, "DISK_CORRUPT")) throw error;
    throw refused(`cannot be read: ${asRingtideError(error).message}`);
  };
  try {
    for (let at = 0; at < file.size; at += COPY_BYTES) {
      const bytes = await store.read(name, at, Math.min(COPY_BYTES, file.size - at));
      if (bytes === undefined) throw new RingtideError("DISK_NOT_FOUND", `${store.url}/${name} is missing`);
      await copy.write([bytes], at);
    }
    const bytes = { sizeBytes: file.size, read: (at: number, length: number) => readAt(copy, path, at, length) };
    const reader = await RowReader.open(bytes, file.path, "us").catch(unreadable);
    const groupRows = Math.ceil(groupValues / columns.parquet.length);
    const rows = reader.groups.at(-1)?.to ?? 0;
    for (let from = 0; from < rows; from += GROUPS_AT_ONCE * groupRows) {
      const to = Math.min(rows, from + GROUPS_AT_ONCE * groupRows);
      await writeSorted(
        await sliceOf((column) => readRows(reader, column, from, to).catch(unreadable), place, refused),
        groupRows,
        writer,
      );
      await writer.finish();
    }
    return rows;
  } finally {
    await copy.close();
    await disk.unlink(path);
  }
}

/** Returns undefined if the file does not have the column. */
async function readRows(reader: RowReader, column: string, from: number, to: number) {
  if (!reader.columns.has(column)) return undefined;
  const pieces: (readonly (Value | null)[])[] = [];
  for (const group of reader.groups)
    if (group.from < to && group.to > from)
      pieces.push(await reader.read(column, Math.max(from, group.from), Math.min(to, group.to)));
  return pieces.flat();
}

async function sliceOf(
  read: (column: string) => Promise<readonly (Value | null)[] | undefined>,
  { precision, columns }: Place,
  refused: (what: string) => RingtideError,
): Promise<Slice> {
  const [devices, stored] = [await read(DEVICE), await read(precision === "ns" ? TIME_NS : TIME)];
  if (!devices?.every((device) => typeof device === "string")) throw refused("has rows with no device");
  if (!stored?.every((time) => typeof time === "bigint")) throw refused("has rows with no time");
  const times = precision === "ms" ? stored.map((micros) => ticksAt(micros, precision)) : stored;
  if (precision === "ms" && times.some((time, row) => microsOf(time, precision) !== stored[row]))
    throw refused("has times finer than the cluster's milliseconds");
  const values = new Map<number, Values>();
  for (let column = 0; column < columns.count; column++) {
    const found = await read(columns.nameOf(column));
    if (found !== undefined) values.set(column, found);
  }
  return { devices, times, columns: values };
}

/** Merges rows with the same device and time; the later value wins per column. */
async function writeSorted({ devices, times, columns }: Slice, groupRows: number, writer: MonthWriter): Promise<void> {
  const byDevice = Map.groupBy(devices.keys(), (row) => devices[row] ?? "");
  const timeOf = (row: number) => times[row] ?? 0n;
  for (const [device, rows] of Array.from(byDevice).sort(([a], [b]) => byCodePoints(a, b))) {
    rows.sort((a, b) => (timeOf(a) < timeOf(b) ? -1 : Number(timeOf(a) > timeOf(b))));
    const distinct: bigint[] = [];
    const places = rows.map(
      (row) => (distinct.at(-1) === timeOf(row) ? distinct.length : distinct.push(timeOf(row))) - 1,
    );
    const sorted = new Map<number, Values>();
    for (const [column, values] of columns) {
      const merged = distinct.map((): Value | null => null);
      for (const [i, place] of places.entries()) merged[place] = values[rows[i] ?? 0] ?? merged[place] ?? null;
      sorted.set(column, merged);
    }
    for (let from = 0; from < distinct.length; from += groupRows)
      await writer.add(device, sliceRows({ times: distinct, columns: sorted }, from, from + groupRows));
  }
}
