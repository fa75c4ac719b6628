import { readFile, stat } from "node:fs/promises";
import { bytesText, counted, listed } from "@ringtide/common";
import { readXlsx, streamXlsxRows, XLSX_MAX_ROWS_PER_SHEET } from "hucre/xlsx";
import { type DecimalSign, shown } from "../options.ts";
import { unreadable } from "../parsing/text-file.ts";
import { DAY_MS, two } from "../times/dates.ts";
import { type Archive, damaged } from "./archive.ts";
import { tooLarge, type Unpacking } from "./unpacked-file.ts";

/* Converts a sheet of an .xlsx workbook to CSV, so that one importer reads both. Row N becomes line N. */

const MIB = 1024 * 1024;
/** The library holds the packed file in memory, and the parsed form of all parts except the sheets. */
const MAX_FILE_BYTES = 256 * MIB;
const MAX_SHARED_BYTES = 64 * MIB;
const PIECE_CHARACTERS = 64 * 1024;
const MAX_NAMED = 5;
/** A cell of the type `str` has a result, which may be the empty text. */
const FORMULA_WITHOUT_RESULT = /<c (?![^<>]*t="str")[^<>]*><f[^<]*(?:<\/f>)?(?:<v ?\/>|<v><\/v>)?<\/c>/g;
const MAX_FORMULA_CHARACTERS = 16 * 1024;
/** The dates that the library returns for day number 0, by date system. */
const DAY_ZERO_MS = { 1900: Date.UTC(1899, 11, 31), 1904: Date.UTC(1904, 0, 1) };
/** Smaller day numbers are times of day or durations. */
const FIRST_DATE_DAYS = 60;

interface Sheet {
  readonly name: string;
  readonly isHidden: boolean;
}

export interface Workbook {
  readonly bytes: Uint8Array;
  readonly sheets: readonly Sheet[];
  readonly dayZeroMs: number;
}

export async function readWorkbook(storedAt: string, archive: Archive, unpacking: Unpacking): Promise<Workbook> {
  await checkSizes(storedAt, archive, unpacking);
  await checkParts(archive, unpacking);
  const bytes = await readFile(storedAt);
  const sheets: Sheet[] = [];
  try {
    const { dateSystem = "1900" } = await readXlsx(bytes, {
      sheets: ({ name, hidden, veryHidden }) => {
        sheets.push({ name, isHidden: hidden === true || veryHidden === true });
        return false;
      },
    });
    return { bytes, sheets, dayZeroMs: DAY_ZERO_MS[dateSystem] };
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

/**
 * Reads every part once. The library does not verify the checksum of a sheet, accepts any size for a part that declares 0,
 * and returns a formula without a result as an empty cell.
 */
async function checkParts(archive: Archive, { say }: Unpacking): Promise<void> {
  let formulas = 0;
  for (const entry of archive.entries) {
    let rest = "";
    for await (const chunk of archive.read(entry)) {
      if (!entry.fileName.startsWith("xl/worksheets/")) continue;
      const text = rest + chunk.toString("latin1");
      formulas += text.match(FORMULA_WITHOUT_RESULT)?.length ?? 0;
      // The next chunk may complete the cell after the last end tag.
      rest = text.slice(Math.max(0, text.lastIndexOf("</c>"), text.length - MAX_FORMULA_CHARACTERS));
    }
  }
  if (formulas > 0)
    say(
      `the workbook has ${counted(formulas, "formula")} without a saved result, read as null: open it in a spreadsheet program, and save it again`,
    );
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

/** Yields the sheet as comma-separated UTF-8. Numbers are written with `decimal`, as the importer will read them. */
export async function* sheetAsCsv(
  { bytes, dayZeroMs }: Workbook,
  sheet: string,
  decimal: DecimalSign | undefined,
  unpacking: Unpacking,
): AsyncGenerator<Buffer> {
  let text = "";
  let lines = 0;
  let width = 0;
  let multiline = 0;
  const fieldOf = (cell: unknown): string => {
    if (typeof cell === "number") return numberField(cell, decimal);
    if (cell instanceof Date) return dateField(cell, dayZeroMs);
    if (typeof cell !== "string") return cell === true || cell === false ? String(cell) : "";
    const line = cell.replaceAll(/\r\n?|\n/g, " ");
    if (line !== cell) multiline++;
    return /[",]/.test(line) ? `"${line.replaceAll('"', '""')}"` : line;
  };
  try {
    for await (const { index, values } of streamXlsxRows(bytes, { sheet })) {
      if (!(index >= lines && index < XLSX_MAX_ROWS_PER_SHEET)) throw new Error(`invalid row number ${index + 1}`);
      // A sheet omits the empty cells at the end of a row.
      width = Math.max(width, values.findLastIndex((cell) => cell !== null) + 1);
      text += "\n".repeat(index - lines);
      lines = index + 1;
      for (let at = 0; at < width; at++) {
        text += (at === 0 ? "" : ",") + fieldOf(values[at]);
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
  // With a fourth decimal, 1.234 cannot be mistaken for thousands.
  const text = String(value).replace(/^-?[1-9]\d{0,2}\.\d{3}$/, (digits) => `${digits}0`);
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
