import { ByteCache, isNode, MAX_PATH_LENGTH, quotedNode, RingtideError, splitPath } from "@ringtide/common";
import type { ServingNode } from "@ringtide/session";
import { ownPath } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import type { Arrivals } from "./arrivals.ts";
import { type Gathering, Layouts, type Reading, refuseElement, type Scalar } from "./gathering.ts";
import { MAX_NAMES } from "./message.ts";
import { isObject, isScalar, type JsonObject, valueOfText } from "./values.ts";

const DEVICE_BYTES = 16 * 1024 * 1024;

interface IotdbMessage extends JsonObject {
  readonly device: string;
  readonly measurements: readonly unknown[];
}

export function isIotdbMessage(json: unknown): json is IotdbMessage {
  return isObject(json) && typeof json["device"] === "string" && Array.isArray(json["measurements"]);
}

/** Reads the JSON of IoTDB's MQTT service, which names its device itself. */
export class IotdbJson {
  readonly #node: ServingNode;
  readonly #arrivals: Arrivals;
  readonly #devices = new ByteCache<string>(DEVICE_BYTES);
  readonly #layouts = new Layouts((name) => this.#nodeOf(name));

  constructor(node: ServingNode, arrivals: Arrivals) {
    this.#node = node;
    this.#arrivals = arrivals;
  }

  read(json: IotdbMessage, reading: Reading): void {
    const { into } = reading;
    const device = this.#deviceOf(json.device);
    const { measurements, timestamp, timestamps, values } = json;
    if (measurements.length > MAX_NAMES || !measurements.every((name) => typeof name === "string"))
      throw misshapen(device, `"measurements" must be at most ${MAX_NAMES} strings`);
    if (timestamps !== undefined && timestamps !== null) {
      if (!Array.isArray(timestamps) || !Array.isArray(values) || values.length !== timestamps.length)
        throw misshapen(device, `"values" must have an array for each element of "timestamps"`);
      for (const [i, time] of timestamps.entries())
        try {
          this.#addRow(device, measurements, values[i], ticksOf(device, time), into);
        } catch (thrown) {
          refuseElement(reading, thrown);
        }
      return;
    }
    const hasNoTime = timestamp === undefined || timestamp === null;
    const time = hasNoTime ? this.#arrivals.next(device, reading) : ticksOf(device, timestamp);
    if (time !== undefined) this.#addRow(device, measurements, values, time, into);
  }

  #addRow(device: string, names: readonly string[], given: unknown, time: number | bigint, into: Gathering): void {
    if (!Array.isArray(given) || given.length !== names.length)
      throw misshapen(device, `a row of "values" must be an array with a value for each measurement`);
    const all: unknown[] = given;
    let areScalars = all.length > 0;
    for (let i = 0; i < all.length; i++) {
      const value = all[i];
      if (typeof value === "string") all[i] = this.#ofText(device, names[i] as string, value);
      areScalars &&= isScalar(all[i]);
    }
    if (areScalars) {
      into.addRow(device, this.#layouts.of(names, all as Scalar[]), all as Scalar[], time);
      return;
    }
    const values = all.filter(isScalar);
    into.adjusted("valueSkipped", all.length - values.length, `${device}: a value is null, an array or an object`);
    const kept = names.filter((_, i) => isScalar(all[i]));
    if (values.length > 0) into.addRow(device, this.#layouts.of(kept, values), values, time);
  }

  /** Senders for IoTDB may put any value in quotes. */
  #ofText(device: string, name: string, text: string): Scalar {
    const value = valueOfText(text);
    if (typeof value === "string") return text;
    const series = this.#node.cluster.data.localSchemaOf(device)?.find(device, name);
    return series?.type === DataType.TEXT ? text : value;
  }

  #deviceOf(given: string): string {
    const known = this.#devices.get(given);
    if (known !== undefined) return known;
    const device = this.#own(given);
    if (splitPath(device).length < 2)
      throw new RingtideError("PATH_INVALID", "the device is root, but needs a storage group, as in root.plant.pump1");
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
    return ownPath(name, this.#node.sessions.quotesKeywords);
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
