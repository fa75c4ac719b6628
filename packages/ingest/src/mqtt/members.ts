import { bytesText, MAX_PATH_LENGTH, pathTooLongError, plainNode, RingtideError } from "@ringtide/common";
import { Layouts, type Reading } from "./gathering.ts";
import { countValues } from "./json.ts";
import { MAX_NAMES } from "./message.ts";
import type { TextSeries } from "./text-series.ts";
import { CLEARED, guessedValue, isScalar, placeholderText, type Scalar, UNAVAILABLE } from "./values.ts";

/** Longer arrays have a limit of their own, so that a waveform cannot get the rest of its message rejected. */
const SHORT_ARRAY = 16;
const MAX_DEPTH = 8;
/** Shorter paths are bounded by the number of keys. */
const SHORT_PATH = 1024;
const MAX_PATH_BYTES = 16 * 1024 * 1024;
/** With the setting `availability`, a BOOLEAN series of this name says whether each message had a reading. */
export const AVAILABLE_SUFFIX = "_available";
/** Shelly lists the current errors under this key, and sends null once there are none. */
const ERROR_LIST = "errors";

/** Converts the members of JSON objects and arrays to rows. */
export class Members {
  readonly #layouts = new Layouts(nodeOf);
  readonly #texts: TextSeries;

  constructor(texts: TextSeries) {
    this.#texts = texts;
  }

  /** The scalars of an object or array are one row, and each nested one is a device below it. */
  add(device: string, members: object, time: number | bigint, reading: Reading, depth = 0): void {
    const { into } = reading;
    const { storesAvailability, keepsEvents } = reading.state.rule;
    countPath(device, reading);
    const keys = Object.keys(members);
    if (!reading.isInLongArray) countNames(reading, keys.length);
    if (keys.length === 0) into.adjusted("valueSkipped", 1, `${device} has no values`);
    const names: string[] = [];
    const values: Scalar[] = [];
    // This is faster than reading each member by its key.
    const all: readonly unknown[] = Object.values(members);
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i] as string;
      const value = all[i];
      if (storesAvailability && value !== undefined && (value === null || typeof value !== "object")) {
        const isAvailable = isScalar(value) && !(typeof value === "string" && UNAVAILABLE.test(value));
        const flag = key + AVAILABLE_SUFFIX;
        // A sender's own flag has precedence.
        if (!key.endsWith(AVAILABLE_SUFFIX) && !Object.hasOwn(members, flag)) {
          const text = placeholderText(value);
          if (text !== undefined && CLEARED.test(text)) {
            this.#addRow(device, [flag], [false], time, reading);
            this.#addPlaceholder(device, key, value, time, reading, into.batch.starts.at(-1));
            continue;
          }
          names.push(flag);
          values.push(isAvailable);
          if (!isAvailable) continue;
        }
      }
      if (keepsEvents && key === ERROR_LIST && (value === null || Array.isArray(value))) {
        const length = value?.length ?? 0;
        this.#clearFrom(`${device}.${ERROR_LIST}`, length, time, reading);
        if (length === 0) continue;
      }
      if (isScalar(value)) {
        names.push(key);
        values.push(value);
      } else if (typeof value === "object" && value !== null)
        this.#addNested(`${device}.${nodeOf(key)}`, value, time, reading, depth + 1);
      else if (value !== undefined) this.#addPlaceholder(device, key, value, time, reading);
    }
    if (values.length > 0) this.#addRow(device, names, values, time, reading);
  }

  addValue(device: string, name: string, value: unknown, time: number | bigint, reading: Reading): void {
    countPath(device, reading);
    if (isScalar(value) && !reading.state.rule.storesAvailability) this.#addRow(device, [name], [value], time, reading);
    else this.add(device, { [name]: value }, time, reading);
  }

  /** Adds any text as it is. */
  addText(device: string, name: string, text: string, time: bigint, reading: Reading): void {
    const hasFlag = reading.state.rule.storesAvailability && !name.endsWith(AVAILABLE_SUFFIX);
    const names = hasFlag ? [name, name + AVAILABLE_SUFFIX] : [name];
    const values = hasFlag ? [text, true] : [text];
    reading.into.addRow(device, this.#layouts.of(names, values), values, time, values);
  }

  /** Stores "" in the TEXT series beyond the end of a list, whose values would otherwise hold forever. */
  #clearFrom(device: string, length: number, time: number | bigint, reading: Reading): void {
    for (let position = length; position < SHORT_ARRAY; position++) {
      // Only the first position is worth asking a leader about.
      if (position > 0 && this.#texts.isText(device, String(position)) !== true) return;
      this.#addPlaceholder(device, String(position), "", time, reading);
    }
  }

  #addPlaceholder(
    device: string,
    key: string,
    value: unknown,
    time: number | bigint,
    reading: Reading,
    flagCell?: number,
  ): void {
    const text = placeholderText(value);
    const layout = text === undefined ? undefined : this.#layouts.ofText(key);
    if (text === undefined || layout === undefined)
      reading.into.adjusted("valueSkipped", 1, `${device}.${key} is ${whyUnfit(value)}`);
    else {
      countPath(device, reading);
      this.#texts.addPlaceholder({ device, layout, text, time, flagCell }, reading);
    }
  }

  #addRow(device: string, names: string[], given: Scalar[], time: number | bigint, reading: Reading): void {
    const values = reading.guessesTypes ? given.map(guessedValue) : given;
    reading.into.addRow(device, this.#layouts.of(names, values), values, time, given);
  }

  #addNested(device: string, members: object, time: number | bigint, reading: Reading, depth: number): void {
    const skip = (why: string): void =>
      reading.into.adjusted("valueSkipped", Math.max(1, countValues(members)), `${device} ${why}`);
    if (depth > MAX_DEPTH) {
      skip(`is nested over ${MAX_DEPTH} levels deep`);
      return;
    }
    if (reading.isInLongArray || !Array.isArray(members) || members.length <= SHORT_ARRAY) {
      this.add(device, members, time, reading, depth);
      return;
    }
    const elements = reading.elements + Math.max(members.length, countValues(members));
    if (elements > MAX_NAMES) {
      skip(`is too long: the arrays of a message may have ${MAX_NAMES} values`);
      return;
    }
    reading.elements = elements;
    this.add(device, members, time, { ...reading, isInLongArray: true }, depth);
  }
}

export function countNames(reading: Reading, count: number): void {
  reading.names += count;
  if (reading.names > MAX_NAMES)
    throw new RingtideError("TABLET_TOO_LARGE", `the payload has more than ${MAX_NAMES} keys: send several messages`);
}

function countPath(device: string, { into, earlierPathBytes }: Reading): void {
  if (device.length <= SHORT_PATH) return;
  requireShort(device);
  into.pathBytes += device.length;
  if (into.pathBytes - earlierPathBytes > MAX_PATH_BYTES)
    throw new RingtideError(
      "TABLET_TOO_LARGE",
      `the paths of the payload take more than ${bytesText(MAX_PATH_BYTES)}: send several messages`,
    );
}

export function nodeOf(name: string): string {
  requireShort(name);
  if (!name.isWellFormed()) throw new RingtideError("PATH_INVALID", "a key of the JSON is not valid Unicode");
  return plainNode(name);
}

export function requireShort(path: string): void {
  if (path.length > MAX_PATH_LENGTH) throw pathTooLongError(path);
}

function whyUnfit(value: unknown): string {
  if (value === null) return "null, or not a valid value";
  if (typeof value !== "string") return "not a finite number";
  if (!value.isWellFormed()) return "not valid Unicode";
  return value.trim() === "" ? "empty" : value;
}
