/** Reads the values and times in JSON and in plain text. */
import { hasCode, type Precision, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import { JsonShape, whyNotJson } from "@ringtide/http";
import { parseInt64, parseTimestamp } from "@ringtide/sql";
import type { Gathering, Scalar } from "./gathering.ts";

export type JsonObject = Readonly<Record<string, unknown>>;

export function isObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** False for null, arrays and objects, and for what JSON can spell but no series can hold, such as 1e999. */
export function isScalar(value: unknown): value is Scalar {
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value === "string") return value.isWellFormed();
  return typeof value === "boolean" || typeof value === "bigint";
}

/** Shorter JSON is parsed quickly however it is nested. */
const SHORT_JSON_BYTES = 1024;
/** Matches what may be an integer that a double cannot hold. Without a quantifier, the search can skip ahead. */
const LONG_INTEGER = new RegExp(`[^\\d.]${"\\d".repeat(16)}`);
const INTEGER = /^[+-]?\d+$/;
const NUMBER = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;

/** Parses JSON, and keeps all digits of 64-bit integers. */
export function parsePayload(text: string, bytes: Uint8Array): unknown {
  if (bytes.length > SHORT_JSON_BYTES) new JsonShape().check(bytes);
  try {
    return LONG_INTEGER.test(text) ? JSON.parse(text, keepDigits) : JSON.parse(text);
  } catch (error) {
    throw new RingtideError("REQUEST_INVALID", `the payload is not valid JSON: ${whyNotJson(error)}`);
  }
}

function keepDigits(_: string, value: unknown, context?: { readonly source?: string }): unknown {
  return typeof value === "number" ? exact(value, context?.source ?? "") : value;
}

function exact(value: number, text: string): number | bigint {
  return Number.isSafeInteger(value) || !INTEGER.test(text) ? value : (parseInt64(text) ?? value);
}

/** Returns the number or boolean that a text spells, or else the text. */
export function valueOfText(text: string): Scalar {
  if (NUMBER.test(text)) return exact(Number(text), text);
  const word = text.length <= 5 ? text.toLowerCase() : "";
  return word === "true" || word === "false" ? word === "true" : text;
}

/** A number below `end` has this unit. Each range covers the years 1973 to 5138. */
const UNITS = [
  { end: 1e11, nanos: 1_000_000_000n, name: "seconds" },
  { end: 1e14, nanos: 1_000_000n, name: "milliseconds" },
  { end: 1e17, nanos: 1000n, name: "microseconds" },
  { end: 2 ** 63, nanos: 1n, name: "nanoseconds" },
] as const;
const HAS_ZONE = /:\d\d(?:\.\d+)?\s*(?:Z|[+-][\d:]+)\s*$/i;
const MAX_TIME_LENGTH = 64;

/** Reads the time of flat JSON, whose sender declares neither unit nor zone. */
export class JsonTimeReader {
  readonly #precision: Precision;
  readonly #zone: string;
  readonly #nanosPerTick: bigint;

  constructor(precision: Precision, zone: string) {
    this.#precision = precision;
    this.#zone = zone;
    this.#nanosPerTick = 1_000_000n / TICKS_PER_MS[precision];
  }

  /** Returns ticks, or undefined if the value is not a time. `path` is for the examples of what was guessed. */
  read(given: unknown, path: string, into: Gathering): number | bigint | undefined {
    const value = typeof given === "string" ? valueOfText(given) : given;
    if (this.#precision === "ms" && isMilliseconds(value)) return value;
    const nanos = typeof value === "string" ? this.#ofText(value, path, into) : ofNumber(value, path, into);
    if (nanos === undefined) return undefined;
    const ticks = nanos / this.#nanosPerTick;
    if (ticks * this.#nanosPerTick !== nanos)
      into.adjusted("timeTruncated", 1, `${path}: the time ${given} is finer than ${this.#precision}`);
    return BigInt.asIntN(64, ticks) === ticks ? ticks : undefined;
  }

  #ofText(text: string, path: string, into: Gathering): bigint | undefined {
    if (text.length > MAX_TIME_LENGTH) return undefined;
    try {
      const nanos = parseTimestamp(text, { precision: "ns", zone: this.#zone });
      if (!HAS_ZONE.test(text))
        into.adjusted("timeGuessed", 1, `${path}: the time ${text} has no zone, and was read in ${this.#zone}`);
      return nanos;
    } catch (error) {
      if (hasCode(error, "SQL_SYNTAX", "SQL_SEMANTIC", "TIME_OUT_OF_RANGE")) return undefined;
      throw error;
    }
  }
}

function isMilliseconds(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= UNITS[0].end && value < UNITS[1].end;
}

function ofNumber(value: unknown, path: string, into: Gathering): bigint | undefined {
  if ((typeof value !== "number" && typeof value !== "bigint") || value < 0) return undefined;
  const unit = UNITS.find(({ end }) => value < end);
  if (unit === undefined) return undefined;
  if (unit !== UNITS[1]) into.adjusted("timeGuessed", 1, `${path}: the time ${value} was read as ${unit.name}`);
  if (typeof value === "bigint") return value * unit.nanos;
  // Below a microsecond, the fraction of a double is rounding noise.
  const micros = Math.round(((value % 1) * Number(unit.nanos)) / 1000);
  return BigInt(Math.floor(value)) * unit.nanos + BigInt(micros) * 1000n;
}
