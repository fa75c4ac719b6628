import { MAX_PATH_LENGTH, type Precision, TICKS_PER_MS } from "@ringtide/common";
import { formatTimestamp } from "@ringtide/sql";
import type { NameCache } from "../lines/name-cache.ts";
import { LineParser } from "../lines/parser.ts";
import type { TimeUnit } from "../lines/times.ts";
import type { Reason } from "../rows/device-values.ts";
import type { Arrivals } from "./arrivals.ts";
import { type Reading, refuse, refuseElement } from "./gathering.ts";
import { DATABASE } from "./message.ts";
import { isPlausibleNumber, isUptime } from "./times.ts";

/** Matches comments, and then a measurement with its tags and the key of a field. */
const LINE_START = /^(?:#.*\n\s*)*(?:[^ \n\\#]|\\.)(?:[^ \n\\]|\\.)* +(?:[^ \n=\\]|\\.)+=/;
/** The start of a payload that is compared with `LINE_START`. It is longer than any path. */
const LINE_START_LENGTH = 4 * MAX_PATH_LENGTH;
const LINE_FEED = 0x0a;

export function isLineProtocol(text: string): boolean {
  return LINE_START.test(text.slice(0, LINE_START_LENGTH));
}

/** True if line protocol begins with tags or ends with a timestamp, which other text rarely does. */
export function isFullLine(text: string): boolean {
  return /^[^ ,=]+,[^ ,=]+=/.test(text) || / \d{10,19}$/.test(text.slice(-20));
}

/** Reads payloads in line protocol. Most have one line, so they share a parser and a buffer. */
export class LinePayloads {
  readonly #names: NameCache;
  readonly #parsers = new Map<TimeUnit, LineParser>();
  readonly #salt: number;
  readonly #precision: Precision;
  readonly #ticksPerMs: number;
  readonly #arrivals: Arrivals;
  /** The arrival times of the current message, by device and timestamp. Its lines may be fields of one row. */
  readonly #times = new Map<string, bigint>();
  #buffer = new Uint8Array(0);
  #reading: Reading | undefined;

  constructor(precision: Precision, arrivals: Arrivals, names: NameCache, salt: number) {
    this.#names = names;
    this.#salt = salt;
    this.#precision = precision;
    this.#ticksPerMs = Number(TICKS_PER_MS[precision]);
    this.#arrivals = arrivals;
  }

  read(reading: Reading): void {
    const { into, payload, state } = reading;
    const unit = state.rule.unit ?? "auto";
    const parser = this.#parsers.get(unit) ?? this.#createParser(unit);
    this.#reading = reading;
    if (this.#times.size > 0) this.#times.clear();
    parser.restart(into.origin);
    parser.parseAll(into.batch, this.#withLineFeed(payload));
    parser.countAdjustments({ adjusted: (_, how, count, example) => into.adjusted(how, count, example) }, "mqtt");
  }

  #createParser(unit: TimeUnit): LineParser {
    const parser = new LineParser(this.#names, {
      database: DATABASE,
      salt: this.#salt,
      unit,
      precision: this.#precision,
      now: (device) => this.#arrivalOf(device, device),
      replaceTime: unit === "auto" ? (device, time, isSeconds) => this.#plausible(device, time, isSeconds) : undefined,
      refuse: (reason) => this.#refuse(reason),
    });
    this.#parsers.set(unit, parser);
    return parser;
  }

  #refuse({ code, message }: Reason): void {
    const reading = this.#reading as Reading;
    const mayBeText = code === "REQUEST_INVALID" && reading.state.rule.format === undefined;
    const advice = mayBeText ? ". If this is not line protocol, add a rule with format=text" : "";
    refuse(reading, { code, message: message + advice });
  }

  #plausible(device: string, time: number | bigint, isSeconds: boolean): number | bigint | undefined {
    const reading = this.#reading as Reading;
    const { into, state } = reading;
    const ms = Math.round(Number(time) / this.#ticksPerMs);
    if (isPlausibleNumber(ms, reading, isSeconds)) return time;
    state.sendsUptime ||= isUptime(ms / 1000);
    const shown = formatTimestamp(BigInt(time), this.#precision, "Z");
    into.adjusted("timeReplaced", 1, `${device}: the timestamp of a line would be ${shown}, which is not plausible`);
    return this.#arrivalOf(device, `${time} ${device}`);
  }

  #arrivalOf(device: string, row: string): bigint | undefined {
    const reading = this.#reading as Reading;
    try {
      const time = this.#times.get(row) ?? this.#arrivals.next(device, reading);
      if (time !== undefined) this.#times.set(row, time);
      return time;
    } catch (thrown) {
      refuseElement(reading, thrown);
      return undefined;
    }
  }

  /** The parser would allocate a copy for this. */
  #withLineFeed(payload: Uint8Array): Uint8Array {
    if (payload.at(-1) === LINE_FEED) return payload;
    if (this.#buffer.length <= payload.length) this.#buffer = new Uint8Array(2 * payload.length);
    this.#buffer.set(payload);
    this.#buffer[payload.length] = LINE_FEED;
    return this.#buffer.subarray(0, payload.length + 1);
  }
}
