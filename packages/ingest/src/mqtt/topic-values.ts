import { ByteCache, MAX_PATH_LENGTH, type Precision, plainNode, RingtideError } from "@ringtide/common";
import { pathTooLong } from "../rows/batch-write.ts";
import type { Arrivals } from "./arrivals.ts";
import { Layouts, type Reading, type Scalar } from "./gathering.ts";
import { DATABASE, MAX_NAMES } from "./message.ts";
import { isObject, isScalar, type JsonObject, JsonTimeReader } from "./values.ts";

const TOPIC_BYTES = 32 * 1024 * 1024;
const TIME_KEYS = ["time", "timestamp", "Time", "Timestamp"] as const;
/** Each element of an array is a series. A longer array is more likely a list than a few channels. */
const MAX_ELEMENTS = 16;
const MAX_DEPTH = 8;

interface Topic {
  readonly path: string;
  /** The path without its last node, and the last level: the device and measurement of a bare value. */
  readonly parent: string;
  readonly names: readonly [string];
}

/** Reads the payloads whose series are named by their topic: JSON objects and bare values. */
export class TopicValues {
  readonly #topics = new ByteCache<Topic>(TOPIC_BYTES);
  readonly #layouts = new Layouts(nodeOf);
  readonly #times: JsonTimeReader;
  readonly #arrivals: Arrivals;

  constructor(precision: Precision, zone: string, arrivals: Arrivals) {
    this.#times = new JsonTimeReader(precision, zone);
    this.#arrivals = arrivals;
  }

  readValue(value: unknown, reading: Reading): void {
    const topic = this.#topicOf(reading.topic);
    const time = this.#arrivals.next(topic.path, reading);
    if (time === undefined) return;
    if (isScalar(value)) reading.into.addRow(topic.parent, this.#layouts.of(topic.names, [value]), [value], time);
    else this.#addMembers(topic.parent, { [topic.names[0]]: value }, undefined, time, reading, 0);
  }

  readObject(json: JsonObject, reading: Reading): void {
    const topic = this.#topicOf(reading.topic);
    const timeKey = TIME_KEYS.find((key) => json[key] !== undefined);
    const own = timeKey === undefined ? undefined : this.#times.read(json[timeKey], topic.path, reading.into);
    const time = own ?? this.#arrivals.next(topic.path, reading);
    if (time === undefined) return;
    if (own === undefined && timeKey !== undefined)
      reading.into.adjusted(
        "timeGuessed",
        1,
        `${topic.path}: "${timeKey}" is not a time, so the arrival time was used`,
      );
    this.#addMembers(topic.path, json, timeKey, time, reading, 0);
  }

  /** The scalars of an object or array are one row, and each nested one is a device below it. */
  #addMembers(
    device: string,
    members: object,
    timeKey: string | undefined,
    time: number | bigint,
    reading: Reading,
    depth: number,
  ): void {
    const { into } = reading;
    if (device.length > MAX_PATH_LENGTH) throw tooLong(device);
    const keys = Object.keys(members);
    reading.names += keys.length;
    if (reading.names > MAX_NAMES)
      throw new RingtideError("TABLET_TOO_LARGE", `the JSON has more than ${MAX_NAMES} keys: send several messages`);
    if (keys.length === (timeKey === undefined ? 0 : 1)) into.adjusted("valueSkipped", 1, `${device} has no values`);
    const names: string[] = [];
    const values: Scalar[] = [];
    for (const key of keys) {
      if (key === timeKey) continue;
      const value = (members as JsonObject)[key];
      if (isScalar(value)) {
        names.push(key);
        values.push(value);
      } else if (depth < MAX_DEPTH && (isObject(value) || (Array.isArray(value) && value.length <= MAX_ELEMENTS)))
        this.#addMembers(`${device}.${nodeOf(key)}`, value, undefined, time, reading, depth + 1);
      else into.adjusted("valueSkipped", 1, `${device}.${key} is ${whyUnfit(value, depth)}`);
    }
    if (values.length > 0) into.addRow(device, this.#layouts.of(names, values), values, time);
  }

  #topicOf(name: string): Topic {
    const known = this.#topics.get(name);
    if (known !== undefined) return known;
    if (name.length > MAX_PATH_LENGTH) throw tooLong(`${DATABASE}.${name}`);
    const levels = name.split("/");
    const last = levels.pop() as string;
    const parent = [DATABASE, ...levels.map(plainNode)].join(".");
    const topic: Topic = { path: `${parent}.${plainNode(last)}`, parent, names: [last] };
    this.#topics.put(name, topic, 256 + 4 * topic.path.length);
    return topic;
  }
}

function nodeOf(name: string): string {
  if (name.length > MAX_PATH_LENGTH) throw tooLong(name);
  if (!name.isWellFormed()) throw new RingtideError("PATH_INVALID", "a key of the JSON is not valid Unicode");
  return plainNode(name);
}

function tooLong(path: string): RingtideError {
  const { code, message } = pathTooLong(path);
  return new RingtideError(code, message);
}

function whyUnfit(value: unknown, depth: number): string {
  if (value === null) return "null";
  if (typeof value !== "object") return typeof value === "string" ? "not valid Unicode" : "not a finite number";
  return depth < MAX_DEPTH ? `an array of more than ${MAX_ELEMENTS} elements` : `nested over ${MAX_DEPTH} levels deep`;
}
