import { counted, listed } from "@ringtide/common";
import type { ReadOptions } from "../../options.ts";
import { ambiguous } from "../../parsing/text-file.ts";
import { DAY_MS } from "../../times/dates.ts";
import type { Unpacking } from "../unpacked-file.ts";
import { type Cell, type CellValue, columnName, isTime, type Row, type TimeValue } from "../xlsx/cells.ts";
import type { Calculation } from "../xlsx/parts.ts";
import { ClockSurvey } from "./clocks.ts";
import { FormulaSurvey } from "./formulas.ts";
import { joinedHeader } from "./grouped-header.ts";
import type { Merges } from "./merges.ts";
import { SwappedDateSurvey, swapped } from "./swapped-dates.ts";
import { TableSurvey } from "./table-survey.ts";
import { TimeDrift, withoutDrift } from "./time-drift.ts";

/* What a cell means can depend on the whole sheet. A survey of all rows finds the cells that need a correction. */

const MAX_NAMED = 5;

/** The sets contain columns. */
export interface Corrections {
  readonly roundsTimes: boolean;
  /** The rows to replace, by their index. */
  readonly header: ReadonlyMap<number, readonly Cell[]>;
  readonly notes: ReadonlySet<number>;
  /** A formula's 0 is not its result. */
  readonly placeholders: ReadonlySet<number>;
  readonly swappedDates: ReadonlySet<number>;
  /** Exactly one day is 24:00. */
  readonly endOfDay: ReadonlySet<number>;
  /** The hidden date of a time is dropped. */
  readonly undated: ReadonlySet<number>;
}

export class SheetSurvey {
  readonly #formulas: FormulaSurvey;
  readonly #drift = new TimeDrift();
  readonly #dates = new SwappedDateSurvey();
  readonly #clocks = new ClockSurvey();
  readonly #table = new TableSurvey();

  constructor(calculation: Calculation) {
    this.#formulas = new FormulaSurvey(calculation);
  }

  add(row: Row): void {
    for (const cell of row.cells) {
      this.#formulas.add(cell);
      this.#dates.add(row.index, cell);
      if (isTime(cell.content)) this.#drift.add(cell.content.value, cell.column);
    }
    this.#clocks.add(row);
    this.#table.add(row);
  }

  /** Says what will be corrected, and returns undefined if nothing is. Throws if the sheet's dates are damaged. */
  corrections(merges: Merges, options: ReadOptions, unpacking: Unpacking): Corrections | undefined {
    const { say } = unpacking;
    const swappedDates = this.#swappedDates(options, unpacking);
    // These flags give names to columns that have none. An asset list has no column of times.
    const start =
      (options.header ?? options.nameColumns ?? options.tags) === undefined ? this.#table.start() : undefined;
    const notes = start === undefined ? new Set<number>() : this.#table.noteColumns(start);
    const header = start === undefined || options.headerLine !== undefined ? new Map() : joinedHeader(start, merges);
    if (this.#formulas.count > 0)
      say(
        `the sheet has ${counted(this.#formulas.count, "formula")} without a saved result, read as null: open it in a spreadsheet program, recalculate all formulas, and save it again`,
      );
    if (notes.size > 0)
      say(`skipped the notes beside the table, in ${columnsText(notes)}; --name-columns imports them as values`);
    const roundsTimes = this.#drift.count > 0;
    if (roundsTimes)
      say(`rounded ${counted(this.#drift.count, "time")} that had drifted a few milliseconds from a whole second`);
    const { endOfDayColumns: endOfDay, undatedColumns: undated } = this.#clocks;
    const lists = { header, notes, placeholders: this.#formulas.placeholderColumns, swappedDates, endOfDay, undated };
    return roundsTimes || Object.values(lists).some(({ size }) => size > 0) ? { ...lists, roundsTimes } : undefined;
  }

  #swappedDates({ dateCells }: ReadOptions, { path, say }: Unpacking): ReadonlySet<number> {
    const { damaged } = this.#dates;
    const [example] = damaged.values();
    if (example === undefined || dateCells === "keep") return new Set();
    const columns = new Set(damaged.keys());
    if (dateCells === undefined)
      throw ambiguous(
        path,
        `the dates in ${columnsText(columns)} are damaged: ${example}, and no date cell has a day above 12. A spreadsheet program has swapped day and month wherever it could. Import the original CSV file, or pass --date-cells swap to swap them back. If the cells are right, pass --date-cells keep`,
      );
    say(`swapped day and month in the date cells of ${columnsText(columns)}`);
    return columns;
  }
}

function columnsText(columns: ReadonlySet<number>): string {
  const names = [...columns].sort((a, b) => a - b).map(columnName);
  return `${columns.size === 1 ? "column" : "columns"} ${listed(names, MAX_NAMED)}`;
}

export function corrected({ index, cells }: Row, corrections: Corrections): Row {
  const { header, notes, placeholders } = corrections;
  const isKept = ({ column, isFormula, content }: Cell): boolean =>
    !notes.has(column) && !(isFormula && content.value === 0 && placeholders.has(column));
  const withTime = (cell: Cell): Cell =>
    isTime(cell.content) ? { ...cell, content: correctedTime(cell.content, cell.column, corrections) } : cell;
  return { index, cells: (header.get(index) ?? cells).filter(isKept).map(withTime) };
}

function correctedTime({ kind, value }: TimeValue, column: number, corrections: Corrections): CellValue {
  const { roundsTimes, swappedDates, endOfDay, undated } = corrections;
  const stored = kind === "date" && swappedDates.has(column) ? (swapped(value) ?? value) : value;
  const ms = roundsTimes ? withoutDrift(stored) : stored;
  if (kind === "time" && endOfDay.has(column)) return { kind: "duration", value: ms };
  if (kind === "datedTime" && undated.has(column)) return { kind: "time", value: ((ms % DAY_MS) + DAY_MS) % DAY_MS };
  return { kind, value: ms };
}
