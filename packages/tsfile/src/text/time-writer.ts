import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { VALUE_BYTES, writeInteger, writeNineDigits } from "./plain-values.ts";
import { copyWords } from "./text-buffer.ts";

interface NumberSyntax {
  readonly form: "number";
  /** A power of ten, or if there are no decimals a multiple of a second. */
  readonly unitNs: number;
  /** If true, a unit that is coarser than the precision gets decimals. */
  readonly keepsDecimals: boolean;
}

interface CalendarSyntax {
  /** ISO has all decimals of the precision. RFC 3339 has no trailing zeros, and no seconds in a zone's offset. */
  readonly form: "iso" | "rfc3339";
  /** The zone's offset in seconds. */
  readonly offsetAt: (epochMs: number) => number;
  readonly isQuoted: boolean;
}

type TimeSyntax = (NumberSyntax | CalendarSyntax) & {
  /** Formats the times that are left to it: negative numbers, extreme years, and ISO times with seconds in the offset. */
  readonly textOf: (time: bigint) => string;
};

const DAY_SECONDS = 86_400;
/** The years 1 to 9998, which have four digits in every zone. */
const FIRST_SECOND = -62_135_596_800;
const LAST_SECOND = 253_370_764_799;
const MAX_CACHED_DAYS = 10_000;
const COLON = 0x3a;
const POINT = 0x2e;
const QUOTE = 0x22;
const PLUS = 0x2b;
const MINUS = 0x2d;
const UTC = 0x5a;
const ZERO = 0x30;

/** Writes times as dates or numbers. It splits them into seconds and nanoseconds, which doubles hold exactly. */
export class TimeWriter {
  readonly #syntax: TimeSyntax;
  readonly #secondTicks: number;
  /** How many digits of a second's fraction a tick has, and how many a whole number of the unit has. */
  readonly #tickDigits: number;
  readonly #unitDigits: number;
  /** The zone's offset on each day, or NaN if it changes on that day. Asking the zone takes microseconds. */
  readonly #dayOffsets = new Map<number, number>();
  #base = 0n;
  #baseSeconds = 0;
  #baseTicks = 0;
  /** The latest time and its text. The rows of a fleet repeat their times. */
  #offset = Number.NaN;
  readonly #text = new DataView(new ArrayBuffer(VALUE_BYTES));
  #length = 0;
  /** The latest day in UTC with its entry of `#dayOffsets`, and the local day that `#text` begins with. */
  #utcDay = Number.NaN;
  #utcDayOffset = 0;
  #localDay = Number.NaN;

  constructor(precision: Precision, syntax: TimeSyntax) {
    this.#syntax = syntax;
    this.#secondTicks = Number(TICKS_PER_MS[precision]) * 1000;
    this.#tickDigits = String(this.#secondTicks).length - 1;
    this.#unitDigits = syntax.form === "number" ? Math.max(0, 10 - String(syntax.unitNs).length) : 0;
  }

  /** Sets the time in ticks from which the offsets of `write` count. */
  setBase(base: bigint): void {
    if (base === this.#base) return;
    const secondTicks = BigInt(this.#secondTicks);
    this.#base = base;
    this.#baseSeconds = Number(base / secondTicks);
    this.#baseTicks = Number(base % secondTicks);
    this.#offset = Number.NaN;
  }

  /** Writes the time of a row in at most VALUE_BYTES, and returns the end offset. */
  write(target: DataView, start: number, offsets: Float64Array, row: number): number {
    if (offsets[row] !== this.#offset) {
      this.#offset = offsets[row] as number;
      this.#length = this.#format();
    }
    return copyWords(target, start, this.#text, 0, this.#length);
  }

  #format(): number {
    const syntax = this.#syntax;
    const ticks = this.#baseTicks + this.#offset;
    const whole = Math.floor(ticks / this.#secondTicks);
    const seconds = this.#baseSeconds + whole;
    const nanoseconds = ((ticks - whole * this.#secondTicks) * (1e9 / this.#secondTicks)) | 0;
    if (seconds > LAST_SECOND || seconds < (syntax.form === "number" ? 1 : FIRST_SECOND)) return this.#formatRare();
    if (syntax.form !== "number") return this.#formatDate(syntax, seconds, nanoseconds);
    const text = this.#text;
    const fraction = writeInteger(text, 0, syntax.unitNs > 1e9 ? Math.floor(seconds / (syntax.unitNs / 1e9)) : seconds);
    writeNineDigits(text, fraction, nanoseconds);
    const point = fraction + this.#unitDigits;
    const end = fraction + this.#tickDigits;
    if (!syntax.keepsDecimals || end <= point) return point;
    for (let at = end; at > point; at--) text.setUint8(at, text.getUint8(at - 1));
    text.setUint8(point, POINT);
    return end + 1;
  }

  #formatRare(): number {
    this.#localDay = Number.NaN;
    return writeAscii(this.#text, 0, this.#syntax.textOf(this.#base + BigInt(this.#offset)));
  }

  #formatDate({ form, offsetAt, isQuoted }: CalendarSyntax, seconds: number, nanoseconds: number): number {
    const text = this.#text;
    const zoneSeconds = this.#zoneSeconds(offsetAt, seconds);
    // Some zones had seconds in their offsets a century ago. Without them, the text still means the same instant.
    const zoneMinutes = (zoneSeconds / 60) | 0;
    if (form === "iso" && zoneMinutes * 60 !== zoneSeconds) return this.#formatRare();
    const local = seconds + zoneMinutes * 60;
    const day = Math.floor(local / DAY_SECONDS);
    const second = (local - day * DAY_SECONDS) | 0;
    const start = isQuoted ? 1 : 0;
    if (isQuoted) text.setUint8(0, QUOTE);
    if (day !== this.#localDay) writeAscii(text, start, dateOf(day));
    this.#localDay = day;
    let at = writeClock(text, start + DATE_LENGTH, (second / 60) | 0);
    text.setUint8(at, COLON);
    at = writeTwoDigits(text, at + 1, second % 60);
    if (form === "iso" || nanoseconds > 0) {
      text.setUint8(at, POINT);
      writeNineDigits(text, at + 1, nanoseconds);
      at += 1 + this.#tickDigits;
      if (form === "rfc3339") while (text.getUint8(at - 1) === ZERO) at--;
    }
    text.setUint8(at++, zoneMinutes === 0 ? UTC : zoneMinutes < 0 ? MINUS : PLUS);
    if (zoneMinutes !== 0) at = writeClock(text, at, Math.abs(zoneMinutes));
    if (isQuoted) text.setUint8(at++, QUOTE);
    return at;
  }

  #zoneSeconds(offsetAt: CalendarSyntax["offsetAt"], seconds: number): number {
    const day = Math.floor(seconds / DAY_SECONDS);
    if (day !== this.#utcDay) {
      this.#utcDay = day;
      this.#utcDayOffset = this.#dayOffset(offsetAt, day);
    }
    return Number.isNaN(this.#utcDayOffset) ? offsetAt(seconds * 1000) : this.#utcDayOffset;
  }

  #dayOffset(offsetAt: CalendarSyntax["offsetAt"], day: number): number {
    let offset = this.#dayOffsets.get(day);
    if (offset === undefined) {
      const first = offsetAt(day * DAY_SECONDS * 1000);
      offset = first === offsetAt((day + 1) * DAY_SECONDS * 1000 - 1) ? first : Number.NaN;
      if (this.#dayOffsets.size >= MAX_CACHED_DAYS) this.#dayOffsets.clear();
      this.#dayOffsets.set(day, offset);
    }
    return offset;
  }
}

const DATE_LENGTH = "2026-12-31T".length;

/** All writers share it, because most results are of the same few days. */
const DATES = new Map<number, string>();

function dateOf(day: number): string {
  let date = DATES.get(day);
  if (date === undefined) {
    date = new Date(day * DAY_SECONDS * 1000).toISOString().slice(0, DATE_LENGTH);
    if (DATES.size >= MAX_CACHED_DAYS) DATES.clear();
    DATES.set(day, date);
  }
  return date;
}

function writeAscii(view: DataView, start: number, text: string): number {
  for (let i = 0; i < text.length; i++) view.setUint8(start + i, text.charCodeAt(i));
  return start + text.length;
}

/** Writes `hh:mm`. */
function writeClock(view: DataView, start: number, minutes: number): number {
  view.setUint8(writeTwoDigits(view, start, (minutes / 60) | 0), COLON);
  return writeTwoDigits(view, start + 3, minutes % 60);
}

function writeTwoDigits(view: DataView, start: number, value: number): number {
  view.setUint8(start, ZERO + ((value / 10) | 0));
  view.setUint8(start + 1, ZERO + (value % 10));
  return start + 2;
}
