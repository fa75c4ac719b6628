import { asRingtideError, type Config, RingtideError } from "@ringtide/common";
import type { ServingNode } from "@ringtide/session";
import { Arrivals } from "./arrivals.ts";
import { type Gathering, type Reading, refuse, refuseElement } from "./gathering.ts";
import { IotdbJson, isIotdbMessage } from "./iotdb-json.ts";
import { isLineProtocol, LinePayloads } from "./line-payloads.ts";
import type { Message } from "./message.ts";
import { TopicValues } from "./topic-values.ts";
import { isObject, parsePayload, valueOfText } from "./values.ts";

const UTF8 = new TextDecoder("utf-8", { fatal: true });
/** What firmware sends for a sensor without a reading. Stored as text, it would fix the type of a new series. */
const NO_VALUE = /^(?:|null|none|[+-]?(?:nan|inf|infinity)|unknown|unavailable)$/i;
/** Text such as `[OK]` or `[12:00] started`: a word that is no value, or more text after the closing bracket. */
const LABELED = /^\[(?:(?!(?:true|false|null|none|nan|inf|infinity)\b)\p{L}|[^[\]{"]*\].)/isu;

/** Recognizes the format of each payload, and converts it to rows. */
export class Payloads {
  /** The write queue uses it to pace bursts, and to give a retransmitted message its earlier times. */
  readonly arrivals: Arrivals;
  readonly #iotdb: IotdbJson;
  readonly #topics: TopicValues;
  readonly #lines: LinePayloads;

  constructor(node: ServingNode, config: Config) {
    const arrivals = new Arrivals(config.timestampPrecision, () => node.cluster.time.nowTicks());
    this.arrivals = arrivals;
    this.#lines = new LinePayloads(config.timestampPrecision, arrivals);
    this.#iotdb = new IotdbJson(node, arrivals);
    this.#topics = new TopicValues(config.timestampPrecision, config.timeZone, arrivals);
  }

  /** Adds the rows of the gathering's latest message, or rejects it there. */
  read({ topic, payload: sent, isRetained }: Message, into: Gathering): void {
    if (topic.startsWith("$")) {
      into.adjusted("systemTopicSkipped", 1, topic);
      return;
    }
    const reading: Reading = { topic, isRetained, into, names: 0, badElements: 0 };
    try {
      const payload = withoutTerminator(sent);
      const text = textOf(payload);
      if (isJson(text)) this.#readJson(parsePayload(text, payload), reading);
      else if (isLineProtocol(text)) this.#lines.read(payload, reading);
      else if (NO_VALUE.test(text)) into.adjusted("valueSkipped", 1, `topic ${topic}: the payload is '${text}'`);
      else this.#topics.readValue(valueOfText(text), reading);
    } catch (thrown) {
      into.batch.dropRow();
      refuse(reading, asRingtideError(thrown));
    }
  }

  #readJson(json: unknown, reading: Reading): void {
    if (isIotdbMessage(json)) this.#iotdb.read(json, reading);
    else if (isObject(json)) this.#topics.readObject(json, reading);
    else if (!Array.isArray(json) || json.length === 0 || !json.every(isObject)) this.#topics.readValue(json, reading);
    else for (const element of json) this.#readElement(element, reading);
  }

  /** Like a bad line, a bad element does not keep the others from being written. */
  #readElement(element: unknown, reading: Reading): void {
    try {
      this.#readJson(element, reading);
    } catch (thrown) {
      refuseElement(reading, thrown);
    }
  }
}

/** Broken JSON counts as JSON. Stored as text, it would fix the type of a new series. */
function isJson(text: string): boolean {
  const first = text[0];
  return first === "{" || first === '"' || (first === "[" && !LABELED.test(text));
}

/** Firmware often sends a C string with its null characters. Stored as text, it would fix the type of a new series. */
function withoutTerminator(payload: Uint8Array): Uint8Array {
  return payload.at(-1) === 0 ? payload.subarray(0, payload.findLastIndex((byte) => byte !== 0) + 1) : payload;
}

function textOf(payload: Uint8Array): string {
  try {
    return UTF8.decode(payload).trim();
  } catch {
    throw new RingtideError("REQUEST_INVALID", "the payload is not UTF-8: send JSON, line protocol or a value as text");
  }
}
