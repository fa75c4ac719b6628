import { counted, listed } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import { type ReadOptions, shown } from "../options.ts";
import { unreadable } from "../parsing/text-file.ts";
import { damaged } from "./archive.ts";
import { corrected, SheetSurvey } from "./sheet/corrections.ts";
import { MergeFiller, Merges } from "./sheet/merges.ts";
import { SheetCsv } from "./sheet/sheet-csv.ts";
import { type Unpacking, writeUnpacked } from "./unpacked-file.ts";
import type { Row } from "./xlsx/cells.ts";
import type { Sheet, Workbook } from "./xlsx/parts.ts";
import { rowsOf, type SheetListener } from "./xlsx/sheet-reader.ts";

export { readWorkbook } from "./xlsx/parts.ts";

/* Converts a sheet of an .xlsx workbook to CSV, so that one importer reads both. */

const PIECE_CHARACTERS = 64 * 1024;
const MAX_NAMED = 5;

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
  readonly options: ReadOptions;
  readonly unpacking: Unpacking;
}

/**
 * Writes the sheet to a new file, as comma-separated UTF-8. Most sheets are converted once. Merged ranges and the need
 * for corrections are known only after the last row, and each takes another conversion.
 */
export async function writeSheet(target: string, parts: SheetParts): Promise<void> {
  const { workbook, options, unpacking } = parts;
  const merges = new Merges(unpacking.path);
  let survey = new SheetSurvey(workbook.calculation);
  let hiddenRows = 0;
  const surveyed = (row: Row): Row => {
    survey.add(row);
    return row;
  };
  let csv = new SheetCsv(options);
  await convert(target, parts, (row) => csv.textOf(surveyed(row)), {
    onMerge: (range) => merges.add(range),
    onHiddenRow: () => hiddenRows++,
  });
  const convertAgain = async (change: (row: Row) => Row): Promise<void> => {
    const filler = new MergeFiller(merges);
    // --name-columns needs a field in the header for every column.
    csv = new SheetCsv(options, options.nameColumns === true ? csv.width : 0);
    await createDisk().unlink(target);
    await convert(target, parts, (row) => csv.textOf(change(filler.fill(row))));
  };
  if (merges.count > 0 || options.nameColumns === true) {
    survey = new SheetSurvey(workbook.calculation);
    await convertAgain(surveyed);
  }
  const corrections = survey.corrections(merges, options, unpacking);
  if (corrections !== undefined) await convertAgain((row) => corrected(row, corrections));
  if (hiddenRows > 0) unpacking.say(`the import includes ${counted(hiddenRows, "row")} that the sheet hides`);
  if (csv.multiline > 0) unpacking.say(`line breaks are read as spaces in ${counted(csv.multiline, "cell")}`);
}

async function convert(
  target: string,
  { workbook, sheet: name, unpacking }: SheetParts,
  textOf: (row: Row) => string,
  listener?: SheetListener,
): Promise<void> {
  const sheet = workbook.sheets.find((one) => one.name === name) as Sheet;
  async function* pieces(): AsyncGenerator<Buffer> {
    let text = "";
    try {
      for await (const rows of rowsOf(workbook, sheet, listener))
        for (const row of rows) {
          text += textOf(row);
          if (text.length < PIECE_CHARACTERS) continue;
          yield Buffer.from(text);
          text = "";
        }
    } catch (error) {
      throw damaged(unpacking, error);
    }
    yield Buffer.from(text);
  }
  await writeUnpacked(target, pieces(), unpacking);
}
