import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { formatTimestamp, type OffsetAt, offsetsOf } from "@ringtide/sql";
import { writeDigits } from "@ringtide/tsfile";
import type { JsonBytes } from "./json-bytes.ts";

const DAY_SECONDS = 86_400;
/** The years 1 to 9998, which have four digits in every zone. */
const [FIRST_SECOND, LAST_SECOND] = [-62_135_596_800, 253_370_764_799];
const MAX_CACHED_DAYS = 10_000;
/** The longest text of a time, with its quotes. */
const TEXT_BYTES = 40;
const COLON = 0x3a;
const POINT = 0x2e;
const QUOTE = 0x22;
const PLUS = 0x2b;
const MINUS = 0x2d;
const UTC = 0x5a;
const ZERO = 0x30;

/** Writes times in RFC 3339 or as numbers. It splits them into seconds and nanoseconds, which doubles hold exactly. */
export class TimeWriter {
  readonly #json: JsonBytes;
  readonly #precision: Precision;
  readonly #epochNs: number | undefined;
  readonly #secondTicks: number;
  readonly #fractionDigits: number;
  #offsetAt: OffsetAt | undefined;
  /** The zone's offset on each day, or NaN if it changes on that day. Asking the zone takes microseconds. */
  readonly #dayOffsets = new Map<number, number>();
  readonly #dates = new Map<number, string>();
  #day = Number.NaN;
  #date = "";
  #base = 0n;
  #baseSeconds = 0;
  #baseTicks = 0;

  constructor(json: JsonBytes, precision: Precision, epochNs: number | undefined) {
    this.#json = json;
    this.#precision = precision;
    this.#epochNs = epochNs;
    this.#secondTicks = Number(TICKS_PER_MS[precision]) * 1000;
    this.#fractionDigits = Math.round(9 - Math.log10(epochNs ?? 1));
  }

  /** Undefined means UTC. */
  setZone(zone: string | undefined): void {
    this.#offsetAt = zone === undefined ? undefined : offsetsOf(zone);
    this.#dayOffsets.clear();
  }

  /** Sets the time in ticks from which the offsets of `write` count. */
  setBase(base: bigint): void {
    if (base === this.#base) return;
    const secondTicks = BigInt(this.#secondTicks);
    this.#base = base;
    this.#baseSeconds = Number(base / secondTicks);
    this.#baseTicks = Number(base % secondTicks);
  }

  write(offset: number): void {
    const ticks = this.#baseTicks + offset;
    const whole = Math.floor(ticks / this.#secondTicks);
    const seconds = this.#baseSeconds + whole;
    const nanoseconds = (ticks - whole * this.#secondTicks) * (1e9 / this.#secondTicks);
    const json = this.#json;
    const unit = this.#epochNs;
    if (seconds > LAST_SECOND || seconds < (unit === undefined ? FIRST_SECOND : 1)) this.#writeRare(offset);
    else if (unit === undefined) this.#writeText(seconds, nanoseconds);
    else if (unit >= 1e9) json.integer(Math.floor(seconds / (unit / 1e9)));
    else {
      json.integer(seconds);
      json.digits(Math.floor(nanoseconds / unit), this.#fractionDigits);
    }
  }

  /** As in InfluxDB, a coarser unit truncates toward zero. */
  #writeRare(offset: number): void {
    const ticks = this.#base + BigInt(offset);
    const unit = this.#epochNs;
    if (unit === undefined) this.#json.ascii(`"${formatTimestamp(ticks, this.#precision, "Z")}"`);
    else this.#json.ascii(String((ticks * BigInt(1e9 / this.#secondTicks)) / BigInt(unit)));
  }

  #writeText(seconds: number, nanoseconds: number): void {
    const json = this.#json;
    const offsetMinutes = this.#offsetAt === undefined ? 0 : this.#offsetMinutes(this.#offsetAt, seconds);
    const local = seconds + offsetMinutes * 60;
    const day = Math.floor(local / DAY_SECONDS);
    const second = (local - day * DAY_SECONDS) | 0;
    if (day !== this.#day) this.#date = this.#dateOf(day);
    this.#day = day;
    json.ascii(this.#date);
    const bytes = json.reserve(TEXT_BYTES);
    let at = writeClock(bytes, json.length, (second / 60) | 0);
    bytes[at++] = COLON;
    bytes[at++] = ZERO + (((second % 60) / 10) | 0);
    bytes[at++] = ZERO + (second % 10);
    if (nanoseconds > 0) {
      bytes[at] = POINT;
      at = writeDigits(bytes, at + 1, nanoseconds | 0, 9);
      while (bytes[at - 1] === ZERO) at--;
    }
    bytes[at++] = offsetMinutes === 0 ? UTC : offsetMinutes < 0 ? MINUS : PLUS;
    if (offsetMinutes !== 0) at = writeClock(bytes, at, Math.abs(offsetMinutes));
    bytes[at] = QUOTE;
    json.length = at + 1;
  }

  #dateOf(day: number): string {
    let date = this.#dates.get(day);
    if (date === undefined) {
      date = `"${new Date(day * DAY_SECONDS * 1000).toISOString().slice(0, 11)}`;
      if (this.#dates.size >= MAX_CACHED_DAYS) this.#dates.clear();
      this.#dates.set(day, date);
    }
    return date;
  }

  /** RFC 3339 has no seconds in offsets, which some zones had a century ago. The text still means the same instant. */
  #offsetMinutes(offsetAt: OffsetAt, seconds: number): number {
    const day = Math.floor(seconds / DAY_SECONDS);
    let offset = this.#dayOffsets.get(day);
    if (offset === undefined) {
      const first = offsetAt(day * DAY_SECONDS * 1000);
      offset = first === offsetAt((day + 1) * DAY_SECONDS * 1000 - 1) ? first : Number.NaN;
      if (this.#dayOffsets.size >= MAX_CACHED_DAYS) this.#dayOffsets.clear();
      this.#dayOffsets.set(day, offset);
    }
    return Math.trunc((Number.isNaN(offset) ? offsetAt(seconds * 1000) : offset) / 60);
  }
}

/** Writes `hh:mm`, and returns the end offset. */
function writeClock(bytes: Uint8Array, at: number, minutes: number): number {
  bytes[at] = ZERO + ((minutes / 600) | 0);
  bytes[at + 1] = ZERO + (((minutes / 60) | 0) % 10);
  bytes[at + 2] = COLON;
  bytes[at + 3] = ZERO + (((minutes % 60) / 10) | 0);
  bytes[at + 4] = ZERO + (minutes % 10);
  return at + 5;
}
