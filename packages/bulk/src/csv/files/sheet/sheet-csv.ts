import { LIKE_THOUSANDS } from "../../columns/numbers.ts";
import type { ReadOptions } from "../../options.ts";
import { DAY_MS, two } from "../../times/dates.ts";
import type { CellValue, Row } from "../xlsx/cells.ts";

const HOUR_MS = 3_600_000;

/** Formats the rows of a sheet as comma-separated text. Row N becomes line N. */
export class SheetCsv {
  readonly #options: ReadOptions;
  #lines = 0;
  /** The number of fields in the widest row so far. */
  width: number;
  /** The number of cells whose line breaks became spaces. */
  multiline = 0;

  constructor(options: ReadOptions, width = 0) {
    this.#options = options;
    this.width = width;
  }

  /** Returns the row's line, after those of the empty rows above it. */
  textOf({ index, cells }: Row): string {
    // A sheet omits the empty cells at the end of a row.
    const fields = new Array<string>(this.width);
    for (const { column, content } of cells) fields[column] = this.#fieldOf(content);
    const emptyLines = "\n".repeat(index - this.#lines);
    this.width = fields.length;
    this.#lines = index + 1;
    return `${emptyLines}${fields.join(",")}\n`;
  }

  #fieldOf({ kind, value }: CellValue): string {
    switch (kind) {
      case "number": {
        // Numbers are written with the separator that the importer will read.
        const text = String(value);
        return this.#options.decimal === "comma" && text.includes(".") ? `"${text.replace(".", ",")}"` : text;
      }
      case "text": {
        const line = value.replaceAll(/\r\n?|\n/g, " ");
        if (line !== value) this.multiline++;
        return /[",]/.test(line) || LIKE_THOUSANDS.test(line) ? `"${line.replaceAll('"', '""')}"` : line;
      }
      case "date":
      case "datedTime":
        return dateText(value);
      case "time":
        // With --start, no column has the date, so the days that the format hides are needed.
        return durationText(this.#options.start === undefined ? value % DAY_MS : value);
      case "duration":
        return durationText(value);
      case "boolean":
        return String(value);
      case "missing":
        return "";
    }
  }
}

/** A sheet has no time zones, so the time in UTC is the one that the cell shows. */
function dateText(ms: number): string {
  return new Date(ms)
    .toISOString()
    .replace(/(?:(?:T00:00:00)?\.000)?Z$/, "")
    .replace("T", " ");
}

function durationText(ms: number): string {
  if (ms < 0) return `-${durationText(-ms)}`;
  const belowHour = new Date(ms % HOUR_MS).toISOString().slice(13, ms % 1000 === 0 ? 19 : 23);
  return two(Math.floor(ms / HOUR_MS)) + belowHour;
}
