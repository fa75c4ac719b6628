import { ByteCache, MAX_PATH_LENGTH, type Precision, plainNode, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import { pathTooLong } from "../rows/batch-write.ts";
import { Layouts, type Reading, type Scalar } from "./gathering.ts";
import { DATABASE, MAX_NAMES } from "./message.ts";
import { isObject, isScalar, type JsonObject, TimeReader } from "./values.ts";

const TOPIC_BYTES = 32 * 1024 * 1024;
const TIME_KEYS = ["time", "timestamp", "Time", "Timestamp"] as const;
/** Each element of an array is a series. A longer array is more likely a list than a few channels. */
const MAX_ELEMENTS = 16;
const MAX_DEPTH = 8;
/** How far the times given to a burst of messages may run ahead of the clock. */
const MAX_AHEAD_MS = 10_000n;

interface Topic {
  readonly path: string;
  /** The path without its last node, and the last level: the device and measurement of a bare value. */
  readonly parent: string;
  readonly names: readonly [string];
  /** When the latest message without a time arrived, and the time that it was given. */
  arrived: bigint;
  given: bigint;
}

/** Reads the payloads whose series are named by their topic: JSON objects and bare values. */
export class TopicValues {
  readonly #topics = new ByteCache<Topic>(TOPIC_BYTES);
  readonly #layouts = new Layouts(nodeOf);
  readonly #times: TimeReader;
  readonly #precision: Precision;

  constructor(precision: Precision, zone: string) {
    this.#times = new TimeReader(precision, zone);
    this.#precision = precision;
  }

  readValue(value: unknown, reading: Reading): void {
    const topic = this.#topicOf(reading.topic);
    const time = this.#arrival(topic, reading);
    if (time === undefined) return;
    if (isScalar(value)) reading.into.addRow(topic.parent, this.#layouts.of(topic.names, [value]), [value], time);
    else this.#addMembers(topic.parent, { [topic.names[0]]: value }, undefined, time, reading, 0);
  }

  readObject(json: JsonObject, reading: Reading): void {
    const topic = this.#topicOf(reading.topic);
    const timeKey = TIME_KEYS.find((key) => json[key] !== undefined);
    const own = timeKey === undefined ? undefined : this.#times.read(json[timeKey], topic.path, reading.into);
    const time = own ?? this.#arrival(topic, reading);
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

  /**
   * Returns the time for a message without one, or undefined to skip it. Messages of one topic get distinct times,
   * because a burst, such as the backlog of a bridge, would otherwise overwrite itself.
   */
  #arrival(topic: Topic, { into, isRetained, now }: Reading): bigint | undefined {
    if (isRetained) {
      into.adjusted("retainedSkipped", 1, topic.path);
      return undefined;
    }
    const arrived = now();
    const isTaken = arrived <= topic.given && arrived >= topic.arrived;
    if (isTaken && topic.given - arrived >= MAX_AHEAD_MS * TICKS_PER_MS[this.#precision])
      throw new RingtideError(
        "TIME_OUT_OF_RANGE",
        `${topic.path} gets more than one message per ${this.#precision}: put a time into each message`,
      );
    if (isTaken) into.adjusted("timeShifted", 1, topic.path);
    topic.arrived = arrived;
    topic.given = isTaken ? topic.given + 1n : arrived;
    return topic.given;
  }

  #topicOf(name: string): Topic {
    const known = this.#topics.get(name);
    if (known !== undefined) return known;
    if (name.length > MAX_PATH_LENGTH) throw tooLong(`${DATABASE}.${name}`);
    const levels = name.split("/");
    const last = levels.pop() as string;
    const parent = [DATABASE, ...levels.map(plainNode)].join(".");
    const topic: Topic = { path: `${parent}.${plainNode(last)}`, parent, names: [last], arrived: 0n, given: 0n };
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
