import { asRingtideError, type Config, isObject, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import type { MqttRule } from "@ringtide/proto";
import type { NameCache } from "../lines/name-cache.ts";
import { Arrivals } from "./arrivals.ts";
import { Collisions } from "./collisions.ts";
import { type Gathering, type Reading, refuse, refuseElement } from "./gathering.ts";
import { IotdbJson, isIotdbMessage } from "./iotdb-json.ts";
import { parsePayload } from "./json.ts";
import { LastSeen } from "./last-seen.ts";
import { isFullLine, isLineProtocol, LinePayloads } from "./line-payloads.ts";
import type { Message, Receipt } from "./message.ts";
import type { Format, Rule } from "./rule-syntax.ts";
import { resolveSenml } from "./senml.ts";
import { sparkplugTopicOf } from "./sparkplug/topic.ts";
import { inspect, watchSensors } from "./suggestions.ts";
import { parseCsvLine, parsePairs } from "./text-formats.ts";
import { type ReadingNode, TextSeries } from "./text-series.ts";
import { PayloadTimes } from "./times.ts";
import { TopicValues } from "./topic-values.ts";
import { Topics } from "./topics.ts";
import { CLEARED, NO_VALUE, UNAVAILABLE, valueOfText } from "./values.ts";

const UTF8 = new TextDecoder("utf-8", { fatal: true });
const LENIENT_UTF8 = new TextDecoder();
/** Text such as `[OK]` or `[12:00] started`: a word that is no value, or more text after the closing bracket. */
const LABELED = /^\[(?:(?!(?:true|false|null|none|nan|inf|infinity)\b)\p{L}|[^[\]{"]*\].)/isu;
/** As line protocol, text that begins with a pair, a reading or a time would create a measurement for each message. */
const BEGINS_WITH_PAIR = /^[^\s,\\=#]+=/;
const BEGINS_WITH_READING = /^(?:[+-]?\d+\.\d+|\[?(?:\d{4}-\d\d-\d\dT)?\d\d:\d\d:\d\d(?:[.Z+-][\d:Z+-]*)?\]?) /;
/** A first word such as `21`, `21.5C` or `T:21.5` may be a reading, or the number of a device. */
const MAY_BEGIN_WITH_READING = /^(?:\p{L}+:)?[+-]?\d+(?:\.\d+)?[°%\p{L}]{0,3} /u;
const OPENING_BRACE = 0x7b;
const UNREAD = new Uint8Array(0);
/** Control characters but for tabs, line ends and the escape that begins a color in a log line. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it searches for them
const CONTROL = /[^\t\n\r\u001b -\uffff]/;
/** A string of JSON or line protocol, which may have any character. */
const QUOTED = /(?<=[:=,[]\s?|^)"[^"]*"/g;
/** The payloads of a topic rarely change their form, so a finding is reused for this long. */
const INSPECTION_MS = 10_000;

/** Converts each payload to rows, in the format that its rule names or that it appears to have. */
export class Payloads {
  /** The write queue uses it to pace bursts, and to give a retransmitted message its earlier times. */
  readonly arrivals: Arrivals;
  readonly texts: TextSeries;
  readonly collisions: Collisions;
  readonly lastSeen: LastSeen;
  readonly #topics = new Topics();
  readonly #rules: () => readonly MqttRule[];
  readonly #nowMs: () => number;
  readonly #times: PayloadTimes;
  readonly #iotdb: IotdbJson;
  readonly #values: TopicValues;
  readonly #lines: LinePayloads;
  #serial = 0;

  /** A preview has rules of its own, and a clock that stands still. */
  constructor(
    node: ReadingNode,
    config: Config,
    names: NameCache,
    preview?: { readonly rules: readonly MqttRule[]; readonly now: bigint },
  ) {
    const precision = config.timestampPrecision;
    const now = (): bigint => preview?.now ?? node.cluster.time.nowTicks();
    const arrivals = new Arrivals(precision, now);
    this.arrivals = arrivals;
    this.texts = new TextSeries(node);
    this.#rules = () => preview?.rules ?? node.cluster.metaState.mqttRules;
    this.#nowMs = () => Number(now() / TICKS_PER_MS[precision]);
    this.#times = new PayloadTimes(precision, config.timeZone);
    this.collisions = new Collisions(precision);
    const { salt } = node.cluster.metaState.formation.slotStrategy;
    this.#lines = new LinePayloads(precision, arrivals, names, salt);
    this.#iotdb = new IotdbJson(node.sessions, arrivals, this.texts);
    this.lastSeen = new LastSeen(node, precision);
    this.#values = new TopicValues(this.#times, arrivals, this.collisions, this.texts, this.lastSeen);
  }

  /**
   * Adds the rows of the gathering's latest message, or rejects it there. `times` has the arrival times that an earlier
   * transmission of the message was given, and receives new ones.
   */
  read({ topic, payload, isRetained, isResent, isBacklog }: Message, into: Gathering, times: bigint[]): void {
    this.arrivals.begin(topic, times);
    if (topic.startsWith("$")) {
      into.adjusted("systemTopicSkipped", 1, topic);
      return;
    }
    const state = this.#topics.stateOf(topic, this.#rules());
    if (state.rule.ignores) {
      into.adjusted("skippedByRule", 1, `topic ${topic} is ignored`);
      return;
    }
    // Some gateways publish JSON on Sparkplug's topics. No valid payload begins with a brace.
    const sparkplug =
      payload === UNREAD || (payload.length > 0 && payload[0] !== OPENING_BRACE) ? state.sparkplug : undefined;
    if (sparkplug?.kind === "CMD") {
      into.adjusted("commandSkipped", 1, `topic ${topic}`);
      return;
    }
    into.nowMs ??= this.#nowMs();
    const reading: Reading = {
      topic,
      state,
      // A view would keep all that the connection has received in memory.
      payload: sparkplug === undefined ? withoutTerminator(payload) : new Uint8Array(payload),
      isRetained,
      isResent: isResent || isRetained,
      isBacklog,
      serial: ++this.#serial,
      nowMs: into.nowMs,
      into,
      earlierPathBytes: into.pathBytes,
      guessesTypes: true,
      hasLocalTime: false,
      isInLongArray: false,
      names: 0,
      elements: 0,
      badElements: 0,
      comparisons: 0,
      checksum: undefined,
    };
    if (sparkplug !== undefined) {
      into.sparkplug.push({ topic: sparkplug, reading, receipt: into.receipts.at(-1) as Receipt, times });
      return;
    }
    try {
      this.#readText(textOf(reading.payload, state.rule), reading);
    } catch (thrown) {
      into.batch.dropRow();
      refuse(reading, asRingtideError(thrown));
    }
  }

  /** Notes a message that was rejected unread. If it is a Sparkplug birth, the aliases after it are in doubt. */
  noteRejected(topic: string, into: Gathering): void {
    const isBirth = sparkplugTopicOf(topic)?.kind === "BIRTH";
    if (isBirth) this.read({ topic, payload: UNREAD, isRetained: false, isResent: false }, into, []);
  }

  #readText(untrimmed: string, reading: Reading): void {
    const text = untrimmed.trim();
    const { state } = reading;
    const format = text === "" ? "value" : (state.rule.format ?? formatOf(text));
    switch (format) {
      case "json":
        this.#readJson(text, reading);
        break;
      case "senml":
        reading.guessesTypes = false;
        this.#readDocument(resolveSenml(parsePayload(text, reading), reading.nowMs), reading);
        break;
      case "line":
        this.#readLineOrText(text, reading, "line", () => this.#readLines(text, reading));
        break;
      case "pairs":
        this.#readPairs(text, reading);
        break;
      case "csv":
        this.#readCsv(untrimmed, reading);
        break;
      case "text":
        reading.guessesTypes = false;
        this.#values.readValue(text, reading);
        break;
      case "value":
        if (NO_VALUE.test(text)) this.#readPlaceholder(text, reading);
        else this.#values.readValue(text, reading);
    }
  }

  /** Stores the payload as it is if the topic's series is TEXT, and otherwise as `read` does. */
  #readTextOr(text: string, reading: Reading, read: () => void): void {
    const { into, state } = reading;
    const { parent: device, measurement, rule } = state;
    if (!takesPayloads(rule) || !text.isWellFormed() || this.texts.isText(device, measurement) === false) {
      read();
      return;
    }
    const otherwise = into.draft(reading, read);
    const asText = into.draft(reading, () => this.#values.readText(text, reading));
    into.choices.push({ device, measurement, asText, otherwise });
  }

  /** The same for a payload that looks like line protocol or pairs. */
  #readLineOrText(text: string, reading: Reading, format: Format, read: () => void): void {
    const { into, state } = reading;
    const { parent: device, measurement, rule } = state;
    if (rule.format !== undefined || !takesPayloads(rule) || !this.texts.mayTakeLine(reading, text)) {
      read();
      return;
    }
    const otherwise = into.draft(reading, read);
    const asText = into.draft(reading, () => {
      this.#values.readText(text, reading);
      if (otherwise.toRow > otherwise.fromRow)
        into.adjusted("numberAsText", 1, `${state.path} is TEXT, so it got the whole payload`, [`format=${format}`]);
    });
    into.choices.push({ device, measurement, asText, otherwise, line: { state, isFull: isFullLine(text) } });
  }

  #readPlaceholder(text: string, reading: Reading): void {
    const { into, topic, state } = reading;
    const { storesAvailability } = state.rule;
    const skip = (): void => {
      // An empty payload may only clear a retained message.
      if (storesAvailability && text !== "") this.#values.readValue(null, reading);
      else {
        const settings = UNAVAILABLE.test(text) ? ["availability"] : undefined;
        into.adjusted("valueSkipped", 1, `topic ${topic}: the payload is '${text}'`, settings);
      }
    };
    if (storesAvailability && !CLEARED.test(text)) skip();
    else this.#readTextOr(text, reading, skip);
  }

  #readJson(text: string, reading: Reading): void {
    const { rule } = reading.state;
    let json: unknown;
    try {
      json = parsePayload(text, reading);
    } catch (thrown) {
      if (rule.format !== undefined) throw thrown;
      this.#readTextOr(text, reading, () => refuse(reading, asRingtideError(thrown)));
      return;
    }
    reading.guessesTypes = rule.readsNumbers;
    this.#readDocument(json, reading);
  }

  #readLines(text: string, reading: Reading): void {
    const { into, topic, state } = reading;
    const fromRow = into.batch.rows;
    if (state.rule.format === undefined && MAY_BEGIN_WITH_READING.test(text))
      into.adjusted("formatGuessed", 1, `topic ${topic}: a number was read as the measurement of line protocol`);
    try {
      this.#lines.read(reading);
    } finally {
      this.collisions.count(fromRow, reading);
    }
  }

  #readPairs(text: string, reading: Reading): void {
    const { into, topic, state } = reading;
    const pairs = parsePairs(text);
    if (state.rule.format === "pairs") {
      if (pairs === undefined)
        throw new RingtideError(
          "REQUEST_INVALID",
          "format=pairs needs a payload such as temp=21.5 hum=40, with each key once",
        );
      this.#readDocument(pairs, reading);
    } else if (pairs !== undefined && isLineProtocol(text)) {
      this.#readLineOrText(text, reading, "pairs", () => {
        into.adjusted("formatGuessed", 1, `topic ${topic}: the payload was read as key=value pairs`);
        this.#readDocument(pairs, reading);
      });
    } else {
      // Release 0.4.0 stored pairs without a space between them as one text, and that series must continue.
      const hasNumber = Object.values(pairs ?? {}).some((value) => typeof valueOfText(String(value)) === "number");
      if (hasNumber)
        into.adjusted("numberAsText", 1, `${state.path} has key=value pairs as one text`, ["format=pairs"]);
      this.#values.readValue(text, reading);
    }
  }

  #readCsv(text: string, reading: Reading): void {
    for (const line of text.split(/\r\n?|\n/))
      try {
        const row = parseCsvLine(line, reading.state.rule.columns);
        if (row !== undefined) this.#readDocument(row, reading);
      } catch (thrown) {
        refuseElement(reading, thrown);
      }
  }

  #readDocument(json: unknown, reading: Reading): void {
    const { state, nowMs, into } = reading;
    if (Math.abs(nowMs - state.inspectedMs) >= INSPECTION_MS) {
      const first: unknown = Array.isArray(json) ? json[0] : json;
      state.inspectedMs = nowMs;
      state.finding = isIotdbMessage(first, state.rule) ? undefined : inspect(json, this.#times, reading);
      if (!isIotdbMessage(first, state.rule)) state.sensors ??= watchSensors(json, reading);
    }
    if (isObject(json) && state.sensors?.isReturning(json)) {
      const keys = state.sensors.keys.join(",");
      into.adjusted("topicShared", 1, `${state.path} gets messages with different ${keys}`, [`tags=${keys}`]);
    }
    if (state.finding !== undefined) into.adjusted(state.finding.how, 1, state.finding.text, state.finding.settings);
    if (!Array.isArray(json) || json.length === 0 || !json.every(isObject)) {
      this.#readElement(json, reading);
      return;
    }
    // Like a bad line, a bad element does not keep the others from being written.
    for (const element of json)
      try {
        this.#readElement(element, reading);
      } catch (thrown) {
        refuseElement(reading, thrown);
      }
  }

  #readElement(json: unknown, reading: Reading): void {
    const fromRow = reading.into.batch.rows;
    if (isIotdbMessage(json, reading.state.rule)) {
      this.#iotdb.read(json, reading);
      this.collisions.count(fromRow, reading);
    } else if (isObject(json)) this.#values.readObject(json, reading);
    else this.#values.readValue(json, reading);
  }
}

/** With `value=`, the topic's series holds the values of that key, rather than whole payloads. */
function takesPayloads({ value }: Rule): boolean {
  return value === undefined;
}

/** Broken JSON counts as JSON. Stored as text, it would fix the type of a new series. */
function formatOf(text: string): Format {
  const first = text[0];
  if (first === "{" || first === '"' || (first === "[" && !LABELED.test(text))) return "json";
  if (BEGINS_WITH_PAIR.test(text)) return "pairs";
  return isLineProtocol(text) && !BEGINS_WITH_READING.test(text) ? "line" : "value";
}

/** Firmware often sends a C string with its null characters. Stored as text, it would fix the type of a new series. */
function withoutTerminator(payload: Uint8Array): Uint8Array {
  return payload[payload.length - 1] === 0
    ? payload.subarray(0, payload.findLastIndex((byte) => byte !== 0) + 1)
    : payload;
}

/** Many short binary payloads are valid UTF-8. Stored as text, they would fix the type of a new series. */
function textOf(payload: Uint8Array, { format }: Rule): string {
  const text = decoded(payload);
  if (format === "text" || !CONTROL.test(text) || !CONTROL.test(text.replaceAll('\\"', "").replace(QUOTED, "")))
    return text;
  const advice = "send JSON, line protocol, text or Sparkplug B, or add a rule with ignore or format=text";
  throw new RingtideError("REQUEST_INVALID", `the payload is binary, because it has control characters: ${advice}`);
}

function decoded(payload: Uint8Array): string {
  try {
    return UTF8.decode(payload);
  } catch {
    // A unit in Latin-1 must not lose the readings beside it. A string with a lone surrogate is skipped and counted.
    const text = LENIENT_UTF8.decode(payload);
    if (/^[\s[]*\{\s*"/.test(text)) return text.replaceAll("\ufffd", "\ud800");
    const advice = "send JSON, line protocol or a value as text, or ignore the topic with a rule";
    throw new RingtideError("REQUEST_INVALID", `the payload is not UTF-8: ${advice}`);
  }
}
