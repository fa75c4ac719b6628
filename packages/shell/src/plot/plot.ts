import { setImmediate } from "node:timers/promises";
import type { ResultRows } from "@ringtide/bulk";
import { printable, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import { formatTimestamp } from "@ringtide/sql";
import { type Column, type ColumnBatch, DataType, hasBytes, valueAt } from "@ringtide/tsfile";
import { headingOf } from "../heading.ts";
import type { RowStyle } from "../printer.ts";
import type { Print } from "../statement.ts";
import { ASCII, BRAILLE, type Signs } from "./canvas.ts";
import { booleanScale, linesOf, type Scale, scaleOf } from "./panel.ts";
import { Reduction } from "./reduction.ts";
import { timeMarks } from "./time-axis.ts";

/** The width to use if the terminal reports none. */
const COLUMNS = 80;
/**
 * Screen rows reserved for the shared path, the axis and its labels, up to two lines of time range, the note on omitted
 * series, the row count and the prompt.
 */
const OTHER_ROWS = 8;
/** A name, and two rows for the line. */
const SERIES_ROWS_MIN = 3;
const SERIES_ROWS_MAX = 18;
/** Times further from 1970 than this get no date labels. */
const LAST_DATE_MS = 2.5e14;

/** Plots a result on a screen of `screenRows` rows, with one chart per series above a shared time axis. */
export function plotPrinter(screenRows: number, signs: Signs): Print {
  return async (result, style, write, signal) => {
    if (!result.hasTime) throw new RingtideError("SQL_SEMANTIC", "\\plot needs a result with a time column");
    const plot = new Plot(result, style, screenRows, signs);
    let rows = 0;
    for await (const batch of result.batches()) {
      plot.add(batch);
      rows += batch.rows;
      await setImmediate(); // lets the shell notice Ctrl-C
      signal.throwIfAborted();
    }
    await write(plot.text(), signal);
    return rows;
  };
}

/** Chooses Braille characters in a UTF-8 locale, and ASCII otherwise. */
export function signsFor(environment: NodeJS.ProcessEnv): Signs {
  const locale = environment["LC_ALL"] || environment["LC_CTYPE"] || environment["LANG"] || "";
  return /utf-?8/i.test(locale) ? BRAILLE : ASCII;
}

interface Series {
  readonly name: string;
  readonly isBoolean: boolean;
}

class Plot {
  readonly #style: RowStyle;
  readonly #signs: Signs;
  readonly #columns: number;
  readonly #rows: number;
  readonly #names: readonly string[];
  readonly #series: Series[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #seriesMax: number;
  readonly #reduction: Reduction;
  #hasMore = false;
  /** The earliest and latest time. `#origin` is from the first batch, and the reduction counts ticks from it. */
  #first: bigint | undefined;
  #last = 0n;
  #origin = 0n;

  constructor(result: ResultRows, style: RowStyle, screenRows: number, signs: Signs) {
    this.#style = style;
    this.#signs = signs;
    this.#columns = style.width || COLUMNS;
    this.#rows = screenRows - OTHER_ROWS;
    this.#names = result.columns.map(({ name }) => name);
    this.#seriesMax = Math.max(Math.floor(this.#rows / SERIES_ROWS_MIN), 1);
    this.#reduction = new Reduction(this.#seriesMax, this.#columns * signs.across);
  }

  add({ rows, times, columns }: ColumnBatch): void {
    if (times === undefined || rows === 0) return;
    const offsets = times.offsets.subarray(0, rows);
    const first = times.base + BigInt(offsets.reduce((least, each) => Math.min(least, each)));
    const last = times.base + BigInt(offsets.reduce((most, each) => Math.max(most, each)));
    if (this.#first === undefined) [this.#first, this.#last, this.#origin] = [first, last, first];
    if (first < this.#first) this.#first = first;
    if (last > this.#last) this.#last = last;
    const begin = Number(times.base - this.#origin);
    const device = this.#names[0] === "Device" ? columns[0] : undefined;
    for (const [i, column] of columns.entries()) {
      if (hasBytes(column)) continue;
      const name = this.#names[i] ?? "";
      const isBoolean = column.type === DataType.BOOLEAN;
      let series = device === undefined ? this.#numberOf(name, isBoolean) : undefined;
      for (let row = 0; row < rows; row++) {
        // With ALIGN BY DEVICE, each row names its device.
        if (device !== undefined) series = this.#numberOf(`${String(valueAt(device, row))}.${name}`, isBoolean);
        if (series !== undefined) this.#reduction.add(series, begin + (offsets[row] ?? 0), numberAt(column, row));
      }
    }
  }

  /** Returns the index of a series, or undefined if no more series fit on the screen. */
  #numberOf(name: string, isBoolean: boolean): number | undefined {
    const known = this.#numbers.get(name);
    if (known !== undefined) return known;
    if (this.#series.length === this.#seriesMax) {
      this.#hasMore = true;
      return undefined;
    }
    this.#numbers.set(name, this.#series.length);
    return this.#series.push({ name, isBoolean }) - 1;
  }

  text(): string {
    if (this.#series.length === 0) return "the result has no numeric values to plot\n";
    const isAlone = this.#series.length === 1;
    const names = this.#series.map(({ name }) => name);
    const heading = isAlone ? { path: undefined, names } : headingOf(names);
    const scales = this.#scales();
    const labelWidth = Math.max(...scales.flatMap((scale) => scale?.labels ?? []).map((label) => label.length), 0);
    const columns = Math.max(this.#columns - labelWidth - 2, 1);
    const lines = scales.flatMap((scale, i) => [
      printable(heading.names[i] ?? ""),
      ...(scale === undefined ? ["(no values)"] : this.#linesOf(i, scale, labelWidth, columns)),
    ]);
    if (heading.path !== undefined) lines.unshift(printable(heading.path));
    lines.push(...this.#timeAxis(columns).map((line) => `${" ".repeat(labelWidth + 1)}${line}`.trimEnd()));
    if (this.#hasMore)
      lines.push(`(only ${this.#seriesMax} series fit on this screen: select the ones you want to see)`);
    return `${lines.join("\n")}\n`;
  }

  /** Returns the scale of each series, if it has values. Numeric series share the rows that booleans leave. */
  #scales(): readonly (Scale | undefined)[] {
    const rows = Math.max(Math.floor(this.#rows / this.#series.length) - 1, 2);
    const booleans = this.#series.filter(({ isBoolean }) => isBoolean).length;
    const left = this.#rows - booleans * (booleanScale(rows).labels.length + 1);
    const numberRows = Math.max(Math.floor(left / (this.#series.length - booleans)) - 1, 2);
    return this.#series.map(({ isBoolean }, i) => {
      const extremes = this.#reduction.extremes(i);
      if (extremes === undefined) return undefined;
      return isBoolean ? booleanScale(rows) : scaleOf(extremes, Math.min(numberRows, SERIES_ROWS_MAX));
    });
  }

  #linesOf(series: number, scale: Scale, labelWidth: number, columns: number): readonly string[] {
    const { across, axis } = this.#signs;
    const lines = linesOf(this.#reduction.drawn(series, columns * across), scale, columns, this.#signs);
    return lines.map((line, row) => {
      const label = scale.labels[row] ?? "";
      return `${label.padStart(labelWidth)} ${label === "" ? axis.down : axis.downMark}${line}`;
    });
  }

  /** Draws the time axis: a line with tick marks, their labels, and the full time range. */
  #timeAxis(columns: number): readonly string[] {
    const { precision, zone } = this.#style;
    const { across, axis } = this.#signs;
    const first = this.#first ?? 0n;
    const ticksPerMs = TICKS_PER_MS[precision];
    const msOf = (time: bigint) => Number(time / ticksPerMs) + Number(time % ticksPerMs) / Number(ticksPerMs);
    const [fromMs, toMs] = [msOf(first), msOf(this.#last)];
    const hasDates = Math.max(Math.abs(fromMs), Math.abs(toMs)) < LAST_DATE_MS;
    const marks = hasDates ? timeMarks(fromMs, toMs, zone, columns) : [];
    const line = new Array<string>(columns).fill(axis.across);
    let labels = " ";
    for (const { epochMs, label } of marks) {
      const ticks = (epochMs - fromMs) * Number(ticksPerMs) + Number(first - this.#origin);
      const at = Math.floor(this.#reduction.xOf(ticks, columns * across) / across);
      line[at] = axis.acrossMark;
      const start = Math.min(Math.max(at - Math.floor(label.length / 2), 0), columns - label.length) + 1;
      if (start > labels.length || labels === " ") labels = labels.padEnd(start) + label;
    }
    const [from = "", to = ""] = [first, this.#last].map((time) => formatTimestamp(time, precision, zone));
    const range = `${from} to ${to}`.length <= columns ? [`${from} to ${to}`] : [from, `to ${to}`];
    return [axis.corner + line.join(""), labels, ...range.map((part) => ` ${part}`)];
  }
}

function numberAt(column: Column, row: number): number | undefined {
  const value = valueAt(column, row);
  return value === null ? undefined : Number(value);
}
