import { DAY_MS, isDay } from "../../times/dates.ts";
import type { Row } from "../xlsx/cells.ts";
import { withoutDrift } from "./time-drift.ts";

/* A format such as hh:mm hides whole days. Only the dates beside such a column show whether these days count. */

/** A time of day with the date in its row. */
interface Reading {
  readonly ms: number;
  readonly day: number | string | undefined;
}

class ClockColumn {
  previous: Reading | undefined;
  passesMidnight = false;
  /** The latest time of day in a row next to one with exactly one day, and whether both rows have the same date. */
  neighborMs = -1;
  neighborSharesDay = false;

  add(reading: Reading): void {
    const { previous = reading } = this;
    this.previous = reading;
    this.passesMidnight ||= reading.ms > DAY_MS;
    const earlierMs = Math.min(previous.ms, reading.ms);
    if (Math.max(previous.ms, reading.ms) !== DAY_MS || earlierMs === DAY_MS || earlierMs <= this.neighborMs) return;
    this.neighborMs = earlierMs;
    this.neighborSharesDay = previous.day === reading.day;
  }
}

/** A column of times that have a hidden date. */
interface DatedColumn {
  readonly first: Reading;
  changesDay: boolean;
  rowsChangeDay: boolean;
}

export class ClockSurvey {
  readonly #clocks = new Map<number, ClockColumn>();
  readonly #dated = new Map<number, DatedColumn>();
  /** The last text that was a date without a time. Consecutive rows repeat it. */
  #dayText = "";

  add(row: Row): void {
    for (const { column, content } of row.cells) {
      if (content.kind === "time") {
        const clock = this.#clocks.get(column) ?? new ClockColumn();
        this.#clocks.set(column, clock);
        clock.add({ ms: withoutDrift(content.value), day: this.#dayOf(row) });
      } else if (content.kind === "datedTime") this.#addDated(column, { ms: content.value, day: this.#dayOf(row) });
    }
  }

  #addDated(at: number, reading: Reading): void {
    if (reading.day === undefined) return;
    const column = this.#dated.get(at) ?? { first: reading, changesDay: false, rowsChangeDay: false };
    this.#dated.set(at, column);
    column.changesDay ||= Math.floor(reading.ms / DAY_MS) !== Math.floor(column.first.ms / DAY_MS);
    column.rowsChangeDay ||= reading.day !== column.first.day;
    // Java and JavaScript put a time of day on January 1, 1970.
    column.rowsChangeDay ||= Math.floor(reading.ms / DAY_MS) === 0;
  }

  #dayOf({ cells }: Row): Reading["day"] {
    for (const { content } of cells) {
      if (content.kind === "date") return Math.floor(content.value / DAY_MS);
      if (content.kind !== "text" || !/\d/.test(content.value)) continue;
      if (content.value !== this.#dayText && !isDay(content.value)) continue;
      this.#dayText = content.value;
      return content.value;
    }
    return undefined;
  }

  /** The columns in which exactly one day is 24:00 of the row's date, as meters write the end of an interval. */
  get endOfDayColumns(): ReadonlySet<number> {
    const isEndOfDay = ({ passesMidnight, neighborSharesDay, previous }: ClockColumn): boolean =>
      !passesMidnight && neighborSharesDay && previous?.day !== undefined;
    return new Set(this.#clocks.entries().flatMap(([at, column]) => (isEndOfDay(column) ? [at] : [])));
  }

  /** The columns whose hidden date means nothing, because it stays the same while the rows' dates change. */
  get undatedColumns(): ReadonlySet<number> {
    return new Set(
      this.#dated
        .entries()
        .flatMap(([at, { changesDay, rowsChangeDay }]) => (rowsChangeDay && !changesDay ? [at] : [])),
    );
  }
}
