import type { Precision } from "@ringtide/common";
import { NameCache } from "../lines/name-cache.ts";
import { LineParser } from "../lines/parser.ts";
import type { Arrivals } from "./arrivals.ts";
import { type Reading, refuse, refuseElement } from "./gathering.ts";
import { DATABASE } from "./message.ts";

/** Matches comments, and then a measurement with its tags and the key of a field. */
const LINE_START = /^(?:#.*\n\s*)*(?:[^ \n\\#]|\\.)(?:[^ \n\\]|\\.)* +(?:[^ \n=\\]|\\.)+=/;
/** The start of a payload that is compared with `LINE_START`. It is longer than any path. */
const LINE_START_LENGTH = 8192;
const LINE_FEED = 0x0a;

export function isLineProtocol(text: string): boolean {
  return LINE_START.test(text.slice(0, LINE_START_LENGTH));
}

/** Reads payloads in line protocol. Most have one line, so they share a parser and a buffer. */
export class LinePayloads {
  readonly #parser: LineParser;
  readonly #arrivals: Arrivals;
  /** The arrival times of the current message, by device. Its lines may be fields of one row. */
  readonly #times = new Map<string, bigint>();
  #buffer = new Uint8Array(0);
  #reading: Reading | undefined;

  constructor(precision: Precision, arrivals: Arrivals) {
    this.#arrivals = arrivals;
    this.#parser = new LineParser(new NameCache(), {
      database: DATABASE,
      unit: "auto",
      precision,
      now: (device) => this.#arrivalOf(device),
      refuse: (reason) => refuse(this.#reading as Reading, reason),
    });
  }

  read(payload: Uint8Array, reading: Reading): void {
    const { into } = reading;
    const parser = this.#parser;
    this.#reading = reading;
    if (this.#times.size > 0) this.#times.clear();
    parser.restart(into.origin);
    parser.parseAll(into.batch, this.#withLineFeed(payload));
    parser.countAdjustments({ adjusted: (_, how, count, example) => into.adjusted(how, count, example) }, "mqtt");
  }

  #arrivalOf(device: string): bigint | undefined {
    const reading = this.#reading as Reading;
    try {
      const time = this.#times.get(device) ?? this.#arrivals.next(device, reading);
      if (time !== undefined) this.#times.set(device, time);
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
