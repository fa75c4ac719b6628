import { stat } from "node:fs/promises";
import { bytesText, counted, listed } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import { readXlsx, streamXlsxRows, XLSX_MAX_ROWS_PER_SHEET } from "hucre/xlsx";
import { LIKE_THOUSANDS } from "../columns/numbers.ts";
import { type DecimalSign, shown } from "../options.ts";
import { unreadable } from "../parsing/text-file.ts";
import { DAY_MS, two } from "../times/dates.ts";
import { type Archive, damaged } from "./archive.ts";
import { formulasWithoutResult } from "./formulas.ts";
import { TimeDrift, withoutDrift } from "./time-drift.ts";
import { tooLarge, type Unpacking, writeUnpacked } from "./unpacked-file.ts";

/* Converts a sheet of an .xlsx workbook to CSV, so that one importer reads both. Row N becomes line N. */

const MIB = 1024 * 1024;
/** The library holds the packed file in memory, and the parsed form of all parts except the sheets. */
const MAX_FILE_BYTES = 256 * MIB;
/** Short texts take about 17 times their size in memory. */
const MAX_SHARED_BYTES = 16 * MIB;
const PIECE_CHARACTERS = 64 * 1024;
const MAX_NAMED = 5;
/** The dates that the library returns for day number 0, by date system. */
const DAY_ZERO_MS = { 1900: Date.UTC(1899, 11, 31), 1904: Date.UTC(1904, 0, 1) };
/** Smaller day numbers are times of day or durations. */
const FIRST_DATE_DAYS = 60;

interface Sheet {
  readonly name: string;
  readonly isHidden: boolean;
}

export interface Workbook {
  readonly archive: Archive;
  readonly bytes: Uint8Array;
  readonly sheets: readonly Sheet[];
  readonly dayZeroMs: number;
}

export async function readWorkbook(storedAt: string, archive: Archive, unpacking: Unpacking): Promise<Workbook> {
  await checkSizes(storedAt, archive, unpacking);
  // The library does not verify the checksum of a sheet, and accepts any size for a part that declares 0.
  for (const entry of archive.entries) for await (const _ of archive.read(entry)) unpacking.signal.throwIfAborted();
  const bytes = await createDisk().readFile(storedAt);
  const sheets: Sheet[] = [];
  try {
    const { dateSystem = "1900" } = await readXlsx(bytes, {
      sheets: ({ name, hidden, veryHidden }) => {
        sheets.push({ name, isHidden: hidden === true || veryHidden === true });
        return false;
      },
    });
    return { archive, bytes, sheets, dayZeroMs: DAY_ZERO_MS[dateSystem] };
  } catch (error) {
    throw damaged(unpacking, error);
  }
}

async function checkSizes(storedAt: string, archive: Archive, unpacking: Unpacking): Promise<void> {
  const sizeOf = (entries: Archive["entries"]): number => entries.reduce((sum, one) => sum + one.uncompressedSize, 0);
  const refuse = (what: string, maxBytes: number): Error =>
    unreadable(unpacking.path, `${what} the limit of ${bytesText(maxBytes)}: save the sheet as CSV`);
  const shared = archive.entries.filter(
    ({ fileName }) => !/^xl\/(?:worksheets\/[^/]+$|media\/|calcChain)/i.test(fileName),
  );
  if ((await stat(storedAt)).size > MAX_FILE_BYTES) throw refuse("the workbook exceeds", MAX_FILE_BYTES);
  if (sizeOf(archive.entries) > unpacking.maxBytes) throw tooLarge(unpacking);
  if (sizeOf(shared) > MAX_SHARED_BYTES) throw refuse("the workbook's texts and styles exceed", MAX_SHARED_BYTES);
}

/** Returns the given sheet, or else the first visible one. */
export function chooseSheet({ sheets }: Workbook, given: string | undefined, { path, say }: Unpacking): string {
  const sheet = sheets.find(({ name, isHidden }) => (given === undefined ? !isHidden : name === given));
  const others = sheets.filter((one) => one !== sheet).map(({ name }) => shown(name));
  if (sheet === undefined) {
    const wanted = given === undefined ? "visible sheet" : `sheet ${shown(given)}`;
    throw unreadable(path, `the workbook has no ${wanted}; it has ${listed(others, MAX_NAMED) || "no sheets"}`);
  }
  if (given === undefined && others.length > 0)
    say(`reading sheet ${shown(sheet.name)}, and not ${listed(others, MAX_NAMED)}; --sheet chooses another`);
  return sheet.name;
}

interface SheetParts {
  readonly workbook: Workbook;
  readonly sheet: string;
  /** Numbers are written with this separator, as the importer will read them. */
  readonly decimal: DecimalSign | undefined;
  readonly unpacking: Unpacking;
}

/** Writes the sheet to a new file, as comma-separated UTF-8. */
export async function writeSheet(target: string, parts: SheetParts): Promise<void> {
  const { workbook, sheet, unpacking } = parts;
  const position = workbook.sheets.findIndex(({ name }) => name === sheet);
  const formulas = await formulasWithoutResult(workbook.archive, position);
  if (formulas > 0)
    unpacking.say(
      `the sheet has ${counted(formulas, "formula")} without a saved result, read as null: open it in a spreadsheet program, and save it again`,
    );
  const drift = new TimeDrift();
  await writeUnpacked(
    target,
    sheetAsCsv(parts, (ms, column) => drift.add(ms, column)),
    unpacking,
  );
  if (drift.count === 0) return;
  // Only the whole sheet shows whether milliseconds are drift or data. The first conversion has said its notices.
  await createDisk().unlink(target);
  const silent = { ...parts, unpacking: { ...unpacking, say: (): void => {} } };
  await writeUnpacked(target, sheetAsCsv(silent, withoutDrift), unpacking);
  unpacking.say(`rounded ${counted(drift.count, "time")} that had drifted a few milliseconds from a whole second`);
}

/** `timeOf` returns the time to write for that of a cell. */
async function* sheetAsCsv(
  { workbook: { bytes, dayZeroMs }, sheet, decimal, unpacking }: SheetParts,
  timeOf: (ms: number, column: number) => number,
): AsyncGenerator<Buffer> {
  let text = "";
  let lines = 0;
  let width = 0;
  let multiline = 0;
  const fieldOf = (cell: unknown, column: number): string => {
    if (typeof cell === "number") return numberField(cell, decimal);
    if (cell instanceof Date) return dateField(new Date(timeOf(cell.getTime(), column)), dayZeroMs);
    if (typeof cell !== "string") return cell === true || cell === false ? String(cell) : "";
    const line = cell.replaceAll(/\r\n?|\n/g, " ");
    if (line !== cell) multiline++;
    return /[",]/.test(line) || LIKE_THOUSANDS.test(line) ? `"${line.replaceAll('"', '""')}"` : line;
  };
  try {
    for await (const { index, values } of streamXlsxRows(bytes, { sheet })) {
      if (!(index >= lines && index < XLSX_MAX_ROWS_PER_SHEET)) throw new Error(`invalid row number ${index + 1}`);
      // A sheet omits the empty cells at the end of a row.
      width = Math.max(width, values.findLastIndex((cell) => cell !== null) + 1);
      text += "\n".repeat(index - lines);
      lines = index + 1;
      for (let at = 0; at < width; at++) {
        text += (at === 0 ? "" : ",") + fieldOf(values[at], at);
        if (text.length < PIECE_CHARACTERS) continue;
        yield Buffer.from(text);
        text = "";
      }
      text += "\n";
    }
  } catch (error) {
    throw damaged(unpacking, error);
  }
  yield Buffer.from(text);
  if (multiline > 0) unpacking.say(`line breaks are read as spaces in ${counted(multiline, "cell")}`);
}

function numberField(value: number, decimal: DecimalSign | undefined): string {
  const text = String(value);
  return decimal === "comma" && text.includes(".") ? `"${text.replace(".", ",")}"` : text;
}

/** A sheet has no time zones, so the library's UTC is the time that the cell shows. */
function dateField(date: Date, dayZeroMs: number): string {
  const ms = date.getTime() - dayZeroMs;
  if (Number.isNaN(ms)) return "#NUM!";
  const [day = "", clock = ""] = date
    .toISOString()
    .replace(/(?:\.000)?Z$/, "")
    .split("T");
  if (ms >= 0 && ms < FIRST_DATE_DAYS * DAY_MS) return two(Math.floor(ms / 3_600_000)) + clock.slice(2);
  return clock === "00:00:00" ? day : `${day} ${clock}`;
}
