import { shown } from "../../options.ts";
import { DAY_MS, fullYear } from "../../times/dates.ts";
import { type Cell, cellName } from "../xlsx/cells.ts";

/*
 * A spreadsheet that expects month-first dates reads 03/04/2026 in a day-first file as March 4, and leaves 13/04/2026 as
 * text. The same happens the other way round. The column then has texts, and date cells whose day is never above 12.
 */

const NUMERIC_DATE = /^\s*(\d{1,2})([-/.]) ?(\d{1,2})\2 ?(\d{4}|\d\d)(?!\d)/;
const MONTHS = 12;

/** Exchanges the day and the month. Returns undefined if the day is no month. */
export function swapped(ms: number): number | undefined {
  const date = new Date(ms);
  if (date.getUTCDate() > MONTHS) return undefined;
  return date.setUTCMonth(date.getUTCDate() - 1, date.getUTCMonth() + 1);
}

/** Adds up the steps between consecutive dates. Dates in their true order have the smallest sum. */
class Steps {
  #last: number | undefined;
  sumMs = 0;

  add(ms: number): void {
    this.sumMs += Math.abs(ms - (this.#last ?? ms));
    this.#last = ms;
  }
}

class DateColumn {
  readonly asStored = new Steps();
  readonly asSwapped = new Steps();
  hasLateDay = false;
  /** Whether a text could have been read in either order, and so shows that the texts were not converted. */
  hasAmbiguousText = false;
  /** The first text whose day is above 12. */
  text: string | undefined;
  /** The first date cell that swapping would change. */
  cell: string | undefined;

  get isDamaged(): boolean {
    if (this.hasLateDay || this.text === undefined || this.cell === undefined) return false;
    if (this.hasAmbiguousText) return 2 * this.asSwapped.sumMs < this.asStored.sumMs;
    // The date cells are right if they continue the texts far better as they are.
    return 2 * this.asStored.sumMs > this.asSwapped.sumMs;
  }
}

/** Finds the columns whose date cells have their day and month swapped. */
export class SwappedDateSurvey {
  readonly #columns = new Map<number, DateColumn>();

  add(row: number, { column, content }: Cell): void {
    if (content.kind === "date") this.#addDate(row, column, content.value);
    else if (content.kind === "text") this.#addText(row, column, content.value);
  }

  #column(at: number): DateColumn {
    const column = this.#columns.get(at) ?? new DateColumn();
    this.#columns.set(at, column);
    return column;
  }

  #addDate(row: number, at: number, ms: number): void {
    const column = this.#column(at);
    if (column.hasLateDay) return;
    const other = swapped(ms);
    column.hasLateDay = other === undefined;
    if (other === undefined) return;
    column.asStored.add(ms - (ms % DAY_MS));
    column.asSwapped.add(other - (other % DAY_MS));
    if (other !== ms) column.cell ??= `${cellName(row, at)} is the date ${new Date(ms).toISOString().slice(0, 10)}`;
  }

  #addText(row: number, at: number, text: string): void {
    const match = NUMERIC_DATE.exec(text);
    if (match === null) {
      // A date above the header, such as that of the export, is not part of the column.
      const above = this.#columns.get(at);
      if (above?.text === undefined && above?.asStored.sumMs === 0) this.#columns.delete(at);
      return;
    }
    const [, first, , second, year = ""] = match;
    const month = Math.min(Number(first), Number(second));
    const day = Math.max(Number(first), Number(second));
    const column = this.#column(at);
    column.hasAmbiguousText ||= day <= MONTHS;
    if (day <= MONTHS || month > MONTHS) return;
    const ms = Date.UTC(Number(fullYear(year)), month - 1, day);
    column.asStored.add(ms);
    column.asSwapped.add(ms);
    column.text ??= `${cellName(row, at)} is the text ${shown(text)}`;
  }

  /** The damaged columns, each with two cells that show it. */
  get damaged(): ReadonlyMap<number, string> {
    const columns = this.#columns.entries().filter(([, column]) => column.isDamaged);
    return new Map(columns.map(([at, { cell, text }]) => [at, `${cell}, but ${text}`]));
  }
}
