import { asRingtideError, type Config, RingtideError } from "@ringtide/common";
import type { ServingNode } from "@ringtide/session";
import { NameCache } from "../lines/name-cache.ts";
import { LineParser } from "../lines/parser.ts";
import type { Gathering, Reading } from "./gathering.ts";
import { IotdbJson, isIotdbMessage } from "./iotdb-json.ts";
import { DATABASE, type Message } from "./message.ts";
import { TopicValues } from "./topic-values.ts";
import { isObject, parseJson, valueOfText } from "./values.ts";

const UTF8 = new TextDecoder("utf-8", { fatal: true });
/** Matches comments, and then a measurement with its tags and the key of a field. */
const LINE_START = /^(?:#.*\n\s*)*(?:[^ \n\\#]|\\.)(?:[^ \n\\]|\\.)* +(?:[^ \n=\\]|\\.)+=/;
/** The start of a payload that is compared with `LINE_START`. It is longer than any path. */
const LINE_START_LENGTH = 8192;
/** What firmware sends for a sensor without a reading. Stored as text, it would fix the type of a new series. */
const NO_VALUE = /^(?:|null|none|[+-]?(?:nan|inf|infinity)|unknown|unavailable)$/i;
const MAX_BAD_ELEMENTS = 100;

/** Recognizes the format of each payload, and converts it to rows. */
export class Payloads {
  readonly #node: ServingNode;
  readonly #config: Config;
  readonly #iotdb: IotdbJson;
  readonly #topics: TopicValues;
  readonly #lineNames = new NameCache();
  readonly #now = (): bigint => this.#node.cluster.time.nowTicks();

  constructor(node: ServingNode, config: Config) {
    this.#node = node;
    this.#config = config;
    this.#iotdb = new IotdbJson(node);
    this.#topics = new TopicValues(config.timestampPrecision, config.timeZone);
  }

  /** Adds the rows of the gathering's latest message, or rejects it there. */
  read({ topic, payload, isRetained }: Message, into: Gathering): void {
    if (topic.startsWith("$")) {
      into.adjusted("systemTopicSkipped", 1, topic);
      return;
    }
    const reading: Reading = { topic, isRetained, into, now: this.#now, names: 0, badElements: 0 };
    try {
      const text = textOf(payload);
      const first = text[0];
      if (first === "{" || first === "[" || first === '"') this.#readJson(parseJson(text, payload), reading);
      else if (LINE_START.test(text.slice(0, LINE_START_LENGTH))) this.#readLines(payload, reading);
      else if (NO_VALUE.test(text)) into.adjusted("valueSkipped", 1, `topic ${topic}: the payload is '${text}'`);
      else this.#topics.readValue(valueOfText(text), reading);
    } catch (thrown) {
      const { code, message } = asRingtideError(thrown);
      into.batch.dropRow();
      into.refuse({ code, message: `topic ${topic.slice(0, 100)}: ${message}` });
    }
  }

  #readJson(json: unknown, reading: Reading): void {
    if (isIotdbMessage(json)) this.#iotdb.read(json, reading);
    else if (isObject(json)) this.#topics.readObject(json, reading);
    else if (!Array.isArray(json) || !json.every(isObject)) this.#topics.readValue(json, reading);
    else for (const element of json) this.#readElement(element, reading);
  }

  /** Like a bad line, a bad element does not keep the others from being written. */
  #readElement(element: unknown, reading: Reading): void {
    try {
      this.#readJson(element, reading);
    } catch (thrown) {
      const { code, message } = asRingtideError(thrown);
      // An error takes a few microseconds, and one message may have 100,000 elements.
      if (++reading.badElements > MAX_BAD_ELEMENTS || code === "TABLET_TOO_LARGE")
        throw new RingtideError(code, `${message}; the rest of the array was not read`);
      reading.into.refuse({ code, message: `topic ${reading.topic.slice(0, 100)}: ${message}` });
    }
  }

  #readLines(payload: Uint8Array, { topic, isRetained, into, now }: Reading): void {
    const parser = new LineParser(this.#lineNames, {
      database: DATABASE,
      unit: "auto",
      precision: this.#config.timestampPrecision,
      now: isRetained ? undefined : now(),
      origin: into.origin,
      refuse: ({ code, message }) => into.refuse({ code, message: `topic ${topic.slice(0, 100)}: ${message}` }),
    });
    parser.parseAll(into.batch, payload);
    if (parser.untimedLines > 0) into.adjusted("retainedSkipped", parser.untimedLines, `topic ${topic}`);
    parser.countAdjustments({ adjusted: (_, how, count, example) => into.adjusted(how, count, example) }, "mqtt");
  }
}

function textOf(payload: Uint8Array): string {
  try {
    return UTF8.decode(payload).trim();
  } catch {
    throw new RingtideError("REQUEST_INVALID", "the payload is not UTF-8: send JSON, line protocol or a value as text");
  }
}
