import { ByteCache, isNode, isObject, MAX_PATH_LENGTH, quotedNode, RingtideError, splitPath } from "@ringtide/common";
import type { SessionService } from "@ringtide/session";
import { ownPath } from "@ringtide/sql";
import type { Arrivals } from "./arrivals.ts";
import { Layouts, type Reading, refuseElement } from "./gathering.ts";
import { countValues } from "./json.ts";
import { MAX_NAMES } from "./message.ts";
import type { Rule } from "./rule-syntax.ts";
import type { TextSeries } from "./text-series.ts";
import { guessedValue, isScalar, type JsonObject, placeholderText, valueOfText } from "./values.ts";

const DEVICE_BYTES = 16 * 1024 * 1024;
const KEYS: ReadonlySet<string> = new Set(["device", "measurements", "timestamp", "timestamps", "values"]);

interface IotdbMessage extends JsonObject {
  readonly device: string;
  readonly measurements: readonly unknown[];
}

/** A rule can say that JSON with these keys is of another kind. */
export function isIotdbMessage(json: unknown, { format, rows }: Rule): json is IotdbMessage {
  if (format !== undefined || rows !== undefined) return false;
  return (
    isObject(json) &&
    typeof json["device"] === "string" &&
    Array.isArray(json["measurements"]) &&
    !isObject(json["measurements"][0])
  );
}

/** Reads the JSON of IoTDB's MQTT service, which names its device itself. */
export class IotdbJson {
  readonly #sessions: SessionService;
  readonly #arrivals: Arrivals;
  readonly #texts: TextSeries;
  readonly #devices = new ByteCache<string>(DEVICE_BYTES);
  readonly #layouts = new Layouts((name) => this.#nodeOf(name));

  constructor(sessions: SessionService, arrivals: Arrivals, texts: TextSeries) {
    this.#texts = texts;
    this.#sessions = sessions;
    this.#arrivals = arrivals;
  }

  read(json: IotdbMessage, reading: Reading): void {
    const { into } = reading;
    const device = this.#deviceOf(json.device);
    const { measurements, timestamp, timestamps, values } = json;
    if (measurements.length > MAX_NAMES || !measurements.every((name) => typeof name === "string"))
      throw misshapen(device, `"measurements" must be at most ${MAX_NAMES} strings`);
    for (const key in json)
      if (!KEYS.has(key))
        into.adjusted("valueSkipped", countValues(json[key]), `${device}: IoTDB's JSON has no key "${key}"`);
    if (timestamps !== undefined && timestamps !== null) {
      if (!Array.isArray(timestamps) || !Array.isArray(values) || values.length !== timestamps.length)
        throw misshapen(device, `"values" must have an array for each element of "timestamps"`);
      for (const [i, time] of timestamps.entries())
        try {
          this.#addRow(device, measurements, values[i], ticksOf(device, time), reading);
        } catch (thrown) {
          refuseElement(reading, thrown);
        }
      return;
    }
    const hasNoTime = timestamp === undefined || timestamp === null;
    const time = hasNoTime ? this.#arrivals.next(device, reading) : ticksOf(device, timestamp);
    if (time !== undefined) this.#addRow(device, measurements, values, time, reading);
  }

  #addRow(device: string, names: readonly string[], given: unknown, time: number | bigint, reading: Reading): void {
    const { into } = reading;
    if (!Array.isArray(given) || given.length !== names.length)
      throw misshapen(device, `a row of "values" must be an array with a value for each measurement`);
    const all: readonly unknown[] = given;
    const sent = all.every(isScalar) ? all : all.filter(isScalar);
    for (const [i, value] of sent === all ? [] : all.entries()) {
      if (isScalar(value)) continue;
      const text = placeholderText(value);
      const layout = text === undefined ? undefined : this.#layouts.ofText(names[i] as string);
      if (text === undefined || layout === undefined)
        into.adjusted("valueSkipped", 1, `${device}: a value is null, empty, an array or an object`);
      else this.#texts.addPlaceholder({ device, layout, text, time }, reading);
    }
    if (sent.length === 0) return;
    const kept = sent === all ? names : names.filter((_, i) => isScalar(all[i]));
    // Senders for IoTDB may put any value in quotes.
    const values = sent.map(guessedValue);
    into.addRow(device, this.#layouts.of(kept, values), values, time, sent);
  }

  #deviceOf(given: string): string {
    const known = this.#devices.get(given);
    if (known !== undefined) return known;
    const device = this.#own(given);
    if (splitPath(device).length < 2)
      throw new RingtideError("PATH_INVALID", "the device is root, but needs a database, as in root.plant.pump1");
    this.#devices.put(given, device, 2 * device.length);
    return device;
  }

  #nodeOf(given: string): string {
    const name = this.#own(given);
    if (name === "") throw new RingtideError("PATH_INVALID", "a measurement has an empty name");
    return isNode(name) ? name : quotedNode(name);
  }

  #own(name: string): string {
    if (name.length > MAX_PATH_LENGTH || !name.isWellFormed())
      throw new RingtideError("PATH_INVALID", `a name has over ${MAX_PATH_LENGTH} characters, or is not valid Unicode`);
    return ownPath(name, this.#sessions.quotesKeywords);
  }
}

/** As in IoTDB, a timestamp has the cluster's precision. */
function ticksOf(device: string, given: unknown): number | bigint {
  const time = typeof given === "string" ? valueOfText(given) : given;
  if (typeof time === "bigint" || (typeof time === "number" && Number.isSafeInteger(time))) return time;
  throw misshapen(device, "a timestamp must be a 64-bit integer");
}

function misshapen(device: string, problem: string): RingtideError {
  return new RingtideError("TABLET_SHAPE", `${device}: ${problem}`);
}
