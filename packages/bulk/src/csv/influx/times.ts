import { asRingtideError, type Precision } from "@ringtide/common";
import { type ReadOptions, Refusal, shown } from "../options.ts";
import { type TimePattern, timePattern } from "../times/time-pattern.ts";
import { NANOS, TimeReader } from "../times/time-reader.ts";
import type { Table } from "./table.ts";
import type { TableRow } from "./table-rows.ts";

/** The elements of Go's reference time, and their letters in --time-format. Longer ones precede their prefixes. */
const GO_LAYOUT: readonly (readonly [source: string, letters: string])[] = [
  ["2006", "yyyy"],
  ["Jan(?:uary)?", "MMM"],
  ["Mon(?:day)?", "EEE"],
  ["MST|[Z-]07(?::?00)?", "XXX"],
  ["PM|pm", "a"],
  ["002", "DDD"],
  ["15", "HH"],
  ["06", "yy"],
  ["0?1", "MM"],
  ["[0_]?2(?!006)", "dd"],
  ["0?3", "hh"],
  ["0?4", "mm"],
  [String.raw`0?5(?:[.,](?:0+|9+)(?!\d))?`, "ss"],
];
const GO_ELEMENT = new RegExp(`${GO_LAYOUT.map(([source]) => `(${source})`).join("|")}|.`, "gs");
const INTEGER = /^-?\d{1,19}$/;

/** As in Go, seconds may always have a fraction. */
function goPattern(layout: string): TimePattern {
  const words = Array.from(layout.matchAll(GO_ELEMENT), ([text, ...groups]) => {
    return GO_LAYOUT[groups.findIndex((group) => group !== undefined)]?.[1] ?? `'${text}'`;
  });
  const [whole, point, comma] = ["ss", "ss.SSS", "ss,SSS"].map((seconds) =>
    timePattern(words.join("").replace("ss", seconds)),
  );
  return (text) => whole?.(text) ?? point?.(text) ?? comma?.(text);
}

/** Reads the times of InfluxDB's tables. Unlike in other files, numbers are truncated, as line protocol's are. */
export class InfluxTimes {
  readonly #options: ReadOptions;
  readonly #precision: Precision;
  #current:
    | { readonly id: string; readonly reader: TimeReader; readonly pattern: TimePattern | Refusal | undefined }
    | undefined;
  shortened = 0;
  /** The largest magnitude of a numeric time. */
  largestNumber = 0;

  constructor(options: ReadOptions, precision: Precision) {
    this.#options = options;
    this.#precision = precision;
  }

  of({ table, fields, mismatch }: TableRow): bigint | Refusal {
    const text = fields[table.time.at]?.trim() ?? "";
    if (mismatch !== undefined || text === "") return new Refusal(mismatch ?? "the row has no time");
    if (this.#current?.id !== table.id) {
      const { dates } = this.#options;
      const order = dates === "spreadsheet" ? undefined : dates;
      const form = { order: order ?? "ymd", isOrderKnown: order !== undefined, hasDates: true };
      const reader = new TimeReader(form, { zone: table.zone }, this.#precision);
      this.#current = { id: table.id, reader, pattern: this.#patternOf(table) };
    }
    const { reader, pattern } = this.#current;
    if (pattern instanceof Refusal) return pattern;
    if (pattern === undefined && INTEGER.test(text)) return this.#ofNumber(text);
    const date = pattern === undefined ? text : pattern(text);
    if (date === undefined) return new Refusal(`${shown(text)} does not match the time format`);
    reader.shortened = 0;
    const ticks = reader.ticksOfValue(date);
    this.shortened += reader.shortened;
    return ticks;
  }

  #patternOf({ time: { format } }: Table): TimePattern | Refusal | undefined {
    if (this.#options.timeFormat !== undefined) return timePattern(this.#options.timeFormat);
    try {
      return /^(?:|RFC3339(?:Nano)?|number)$/.test(format.trim()) ? undefined : goPattern(format);
    } catch (error) {
      if (asRingtideError(error).code !== "CONFIG_INVALID_VALUE") throw error;
      return new Refusal(`the layout ${shown(format)} does not describe a complete date: pass --time-format`);
    }
  }

  #ofNumber(text: string): bigint | Refusal {
    this.largestNumber = Math.max(this.largestNumber, Math.abs(Number(text)));
    const nanos = BigInt(text) * NANOS[this.#options.unit ?? "ns"];
    if (BigInt.asIntN(64, nanos) !== nanos) return new Refusal(`${shown(text)} is outside the years 1677 to 2262`);
    const tick = NANOS[this.#precision];
    const rest = nanos % tick;
    if (rest !== 0n) this.shortened++;
    return nanos / tick - (rest < 0n ? 1n : 0n);
  }
}
