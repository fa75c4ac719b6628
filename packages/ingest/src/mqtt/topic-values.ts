import { isObject, listed } from "@ringtide/common";
import type { Arrivals } from "./arrivals.ts";
import type { Collisions } from "./collisions.ts";
import { type Reading, refuseElement } from "./gathering.ts";
import { countValues, findMember, type Member, take } from "./json.ts";
import type { LastSeen } from "./last-seen.ts";
import { countNames, Members, requireShort } from "./members.ts";
import { TIME_KEYS } from "./message.ts";
import { type Labels, NO_LABELS, pathOf, type RowPath, takeLabels } from "./row-paths.ts";
import { ARRIVAL, LAST_SEEN, NO_RULE } from "./rule-syntax.ts";
import type { TextSeries } from "./text-series.ts";
import type { PayloadTimes } from "./times.ts";
import { isScalar, type JsonObject } from "./values.ts";

/** What the rows of an array inherit from the object around it. */
interface Envelope {
  readonly labels: Labels;
  readonly time: number | bigint | undefined;
}

/** An object after its rule has been applied. */
interface Row {
  /** The remaining keys. */
  readonly json: JsonObject;
  /** The content of the key in `value`. */
  readonly value: unknown;
  readonly target: RowPath;
  readonly time: number | bigint | undefined;
}

const NO_ENVELOPE: Envelope = { labels: NO_LABELS, time: undefined };
const SHOWN_KEYS = 10;

/** Reads the payloads whose series are named by their topic and its rule: objects and bare values. */
export class TopicValues {
  readonly #members: Members;
  readonly #times: PayloadTimes;
  readonly #arrivals: Arrivals;
  readonly #collisions: Collisions;
  readonly #lastSeen: LastSeen;

  constructor(times: PayloadTimes, arrivals: Arrivals, collisions: Collisions, texts: TextSeries, lastSeen: LastSeen) {
    this.#lastSeen = lastSeen;
    this.#members = new Members(texts);
    this.#times = times;
    this.#arrivals = arrivals;
    this.#collisions = collisions;
  }

  readValue(value: unknown, reading: Reading): void {
    const { path, parent, lastLevel } = reading.state;
    requireShort(path);
    const fromRow = reading.into.batch.rows;
    const time = this.#arrivals.next(path, reading);
    if (time === undefined) return;
    reading.state.sendsValues = true;
    this.#members.addValue(parent, lastLevel, value, time, reading);
    this.#collisions.count(fromRow, reading);
  }

  /** Stores any text as it is. */
  readText(text: string, reading: Reading): void {
    const { path, parent, lastLevel } = reading.state;
    requireShort(path);
    const time = this.#arrivals.next(path, reading);
    if (time !== undefined) this.#members.addText(parent, lastLevel, text, time, reading);
  }

  readObject(json: JsonObject, reading: Reading): void {
    const { rule, path } = reading.state;
    requireShort(path);
    const member = rule.rows === undefined ? undefined : findMember(json, rule.rows);
    const rows: unknown = isObject(member?.value) ? [member.value] : member?.value;
    if (member === undefined || !Array.isArray(rows)) {
      if (rule.rows !== undefined) noteMissing(rule.rows, json, reading);
      this.#readRow(json, NO_ENVELOPE, reading);
      return;
    }
    take(member);
    const labels = takeLabels(json, NO_LABELS, reading);
    const target = pathOf(labels, reading);
    const time = this.#takeTime(json, target.path, reading);
    skipKeys(json, reading);
    if (countValues(json) > 0 || rows.length === 0) this.#store({ json, value: undefined, target, time }, reading);
    for (const row of rows)
      try {
        // The positions in a row such as [1767225600, 21.5] are its keys.
        if (typeof row === "object" && row !== null) this.#readRow(row as JsonObject, { labels, time }, reading);
        else this.#store({ json: { [member.key]: row }, value: undefined, target, time }, reading);
      } catch (thrown) {
        refuseElement(reading, thrown);
      }
  }

  #readRow(json: JsonObject, envelope: Envelope, reading: Reading): void {
    const { rule } = reading.state;
    if (rule === NO_RULE) {
      const target = reading.state;
      this.#store({ json, value: undefined, target, time: this.#takeTime(json, target.path, reading) }, reading);
      return;
    }
    const labels = takeLabels(json, envelope.labels, reading);
    for (const key of rule.names) if (!labels.has(key)) noteMissing(key, json, reading);
    for (const key of rule.tags) if (!labels.has(key)) noteMissing(key, json, reading);
    const needsTime = rule.time !== undefined && rule.time !== ARRIVAL && envelope.time === undefined;
    if (needsTime && findMember(json, rule.time) === undefined) noteMissing(rule.time, json, reading);
    const target = pathOf(labels, reading);
    const time = this.#takeTime(json, target.path, reading) ?? envelope.time;
    // The value may be within a key that is skipped, or contain one.
    skipKeys(json, reading, (key) => key.startsWith(`${rule.value}.`));
    const member = rule.value === undefined ? undefined : findMember(json, rule.value);
    if (rule.value !== undefined && member === undefined) noteMissing(rule.value, json, reading);
    const value = member && take(member);
    skipKeys(json, reading);
    this.#store({ json, value, target, time }, reading);
  }

  /** A key whose value is not a plausible time stays in the object, and is stored like any other. */
  #takeTime(json: JsonObject, path: string, reading: Reading): number | bigint | undefined {
    const member = timeMemberOf(json, reading.state.rule.time);
    if (member === undefined) return undefined;
    const time = this.#times.read(member.value, json, path, reading);
    if (time === undefined) {
      const shown = isScalar(member.value) ? ` (${String(member.value).slice(0, 40)})` : "";
      reading.into.adjusted("timeReplaced", 1, `${path}: "${member.key}"${shown} is not a plausible time`);
    } else take(member);
    return time;
  }

  #store({ json, value, target, time: ownTime }: Row, reading: Reading): void {
    const { into } = reading;
    const { path } = target;
    const fromRow = into.batch.rows;
    const { rule } = reading.state;
    const isLastSeen = ownTime !== undefined && rule.time === LAST_SEEN && !rule.overwrites;
    const seen = isLastSeen ? this.#lastSeen.timeOf(BigInt(ownTime), path, reading) : undefined;
    const time = seen?.time ?? ownTime ?? this.#arrivals.next(path, reading);
    if (time === undefined) {
      countNames(reading, 1);
      return;
    }
    if (isObject(value)) this.#members.add(path, value, time, reading);
    else if (value !== undefined) this.#members.addValue(target.parent, target.lastLevel, value, time, reading);
    this.#members.add(path, json, time, reading);
    if (into.batch.rows === fromRow && value === undefined && hasOnlyTaken(json))
      into.adjusted("valueSkipped", 1, `${path} has no values`);
    const { batch, undecided } = into;
    if (seen?.placement !== undefined)
      into.stale.push({ reading, path, placement: seen.placement, fromRow, toRow: batch.rows });
    this.#collisions.resolve(
      { json, path, batch, fromRow, toRow: batch.rows, undecided, isArrival: ownTime === undefined },
      reading,
    );
  }
}

function timeMemberOf(json: JsonObject, named: string | undefined): Member | undefined {
  if (named === ARRIVAL) return undefined;
  const member = named === undefined ? undefined : findMember(json, named);
  if (member !== undefined) return member;
  const key = TIME_KEYS.find((one) => json[one] !== undefined);
  return key === undefined ? undefined : { owner: json, key, value: json[key] };
}

function hasOnlyTaken(json: JsonObject): boolean {
  return Object.keys(json).length > 0 && countValues(json) === 0;
}

function skipKeys(json: JsonObject, { state, into }: Reading, only?: (key: string) => boolean): void {
  for (const key of state.rule.skipped) {
    const member = only?.(key) === false ? undefined : findMember(json, key);
    if (member !== undefined) into.adjusted("skippedByRule", countValues(take(member)), `${state.path}: skip=${key}`);
  }
}

function noteMissing(key: string, json: JsonObject, { topic, into }: Reading): void {
  const keys = listed(Object.keys(json), SHOWN_KEYS);
  into.adjusted(
    "keyMissing",
    1,
    `topic ${topic}: the rule names "${key}", which is missing or unusable. The keys are ${keys}`,
  );
}
