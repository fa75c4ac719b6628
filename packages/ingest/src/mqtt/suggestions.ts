/** Derives the settings of a rule from a payload. These are guesses for `doctor`, and never change what is stored. */
import { isObject, plainNode } from "@ringtide/common";
import type { Reading } from "./gathering.ts";
import { findMember } from "./json.ts";
import { TIME_KEYS } from "./message.ts";
import { ARRIVAL } from "./rule-syntax.ts";
import { isSenml } from "./senml.ts";
import { SharedTopic } from "./shared-topic.ts";
import { FEBRUARY_2000_MS, type PayloadTimes } from "./times.ts";
import type { Finding } from "./topics.ts";
import { isScalar, type JsonObject } from "./values.ts";

/** Keys that say which sensor or quantity a row is about. */
const IDENTITY =
  /^(?:n|key|idx|type|value_type|(?:sensor|device|dev|node|tag|meter|machine|channel|ch|cpu|host|model|mac|addr|address|serial|sn|variable|metric|room|location|station|DataSetWriter)?[_-]?(?:id|name|eui)?)$/i;
const VALUE = /^(?:v|val|value)$/i;
/** Keys that usually have the time of the reading. Other keys count only if their time is current. */
const TIME = /^[_@]?(?:t|ts|tst|dt|time|time_?stamp|date_?time|epoch|last_?seen|(?:received|measured)_?at)$/i;
const MAYBE_TIME = /time|date|stamp|utc|clock|zeit|ts$|_at$/i;
/** Keys whose text may look like a decimal number. */
const VERSION = /ver(?:sion)?$|rev|^[fhs]w|ware|rpc|proto|id$|name/i;
const CURRENT_MS = 10 * 60_000;
/** A rule can name these keys. */
const PLAIN_KEY = /^(?! )[\p{L}\d_@: -]{1,50}(?<! )$/u;
const MAX_MEMBERS = 200;
const MAX_DEPTH = 4;
const MAX_TAGS = 4;
const SAMPLE_ROWS = 20;

interface Entry {
  /** The key as a rule names it, and its last part. */
  readonly key: string;
  readonly name: string;
  readonly value: unknown;
  readonly depth: number;
}

/** Lists the members of an object and of the objects in it, the outer ones first. */
function entriesOf(json: JsonObject): readonly Entry[] {
  const entries: Entry[] = [{ key: "", name: "", value: json, depth: 0 }];
  for (const { key, value, depth } of entries) {
    if (!isObject(value) || depth === MAX_DEPTH) continue;
    for (const name in value) {
      if (entries.length === MAX_MEMBERS) break;
      if (PLAIN_KEY.test(name))
        entries.push({ key: depth === 0 ? name : `${key}.${name}`, name, value: value[name], depth: depth + 1 });
    }
  }
  return entries.slice(1);
}

function telegrafSettings(json: JsonObject): readonly string[] | undefined {
  const isTelegraf = isObject(json["fields"]) && isObject(json["tags"]) && typeof json["name"] === "string";
  return isTelegraf ? ["name=name", "tags=tags", "value=fields"] : undefined;
}

function isIdentity(name: string, value: unknown): boolean {
  return IDENTITY.test(name) && isScalar(value) && (name !== "n" || typeof value === "string");
}

/** Returns a detector for a topic whose messages name a sensor, unless its rule already separates them. */
export function watchSensors(json: unknown, { state: { rule } }: Reading): SharedTopic | undefined {
  if (!isObject(json) || telegrafSettings(json) !== undefined || rule.names.length + rule.tags.length > 0)
    return undefined;
  const keys = Object.keys(json).filter(
    (key) => PLAIN_KEY.test(key) && isIdentity(key, json[key]) && !rule.skipped.includes(key),
  );
  return keys.length === 0 ? undefined : new SharedTopic(keys.slice(0, MAX_TAGS));
}

/** Returns the settings that give an object series of its own, if one of the `differing` series identifies a sensor. */
export function separatingSettings(
  json: JsonObject,
  differing: readonly string[],
  { state }: Reading,
): readonly string[] | undefined {
  if (state.finding?.how === "rowsUnnamed") return state.finding.settings;
  const keys = entriesOf(json)
    .filter(({ name, value }) => isIdentity(name, value))
    .filter(({ key }) => {
      const suffix = `.${key.split(".").map(plainNode).join(".")}`;
      return differing.some((path) => path.endsWith(suffix));
    })
    .map(({ key }) => key);
  const tags = [...state.rule.tags, ...keys.slice(0, MAX_TAGS)];
  return telegrafSettings(json) ?? (keys.length === 0 ? undefined : [`tags=${tags.join(",")}`]);
}

/** Searches a payload for rows of several sensors, for a time that is not used, and for numbers in quotes. */
export function inspect(json: unknown, times: PayloadTimes, reading: Reading): Finding | undefined {
  const { rule, path } = reading.state;
  const rows = rowsIn(rule.rows === undefined ? json : findMember(json, rule.rows)?.value);
  const first = rows?.[0] ?? json;
  if (!isObject(first)) return undefined;
  if (rows !== undefined && isSenml(first))
    return { how: "rowsUnnamed", text: `${path} gets SenML records`, settings: ["format=senml"] };
  const time = unusedTime(first, times, reading);
  const numbers = quotedNumbers(first, reading);
  const isShaped = rule.names.length + rule.tags.length > 0;
  const naming = rows === undefined || isShaped ? undefined : namingSettings(rows);
  if (naming !== undefined)
    return {
      how: "rowsUnnamed",
      text: `${path} gets the rows of several sensors`,
      settings: [...naming, ...time, ...numbers],
    };
  // An array below the top level is rarely the main content of a message.
  for (const name in rule.rows === undefined ? first : {}) {
    const nested = rowsIn(first[name]);
    if (nested === undefined || !PLAIN_KEY.test(name) || rule.skipped.includes(name)) continue;
    const row = nested[0] as JsonObject;
    const settings = [...((isShaped ? undefined : namingSettings(nested)) ?? []), ...unusedTime(row, times, reading)];
    if (settings.length === 0 && !hasUsedTime(row, times, reading)) continue;
    const text = `${path}: the rows in "${name}" are stored by their position`;
    return { how: "rowsUnnamed", text, settings: [`rows=${name}`, ...settings, ...quotedNumbers(row, reading)] };
  }
  if (time[0] === undefined)
    return numbers.length === 0
      ? undefined
      : { how: "numberQuoted", text: `${path} gets numbers in quotes`, settings: numbers };
  const text = `${path}: "${time[0].slice("time=".length)}" looks like the time, but is stored as a value`;
  return { how: "timeUnused", text, settings: [...time, ...numbers] };
}

function quotedNumbers(json: JsonObject, { guessesTypes }: Reading): readonly string[] {
  const isQuoted = (key: string, value: unknown): boolean =>
    typeof value === "string" && /^-?\d+\.\d+$/.test(value) && !VERSION.test(key) && !MAYBE_TIME.test(key);
  for (const key in json) if (!guessesTypes && isQuoted(key, json[key])) return ["numbers"];
  return [];
}

function rowsIn(json: unknown): readonly JsonObject[] | undefined {
  if (!Array.isArray(json) || json.length === 0) return undefined;
  const sample: readonly unknown[] = json.slice(0, SAMPLE_ROWS);
  return sample.every(isObject) ? sample : undefined;
}

function namingSettings(rows: readonly JsonObject[]): readonly string[] | undefined {
  const first = rows[0] as JsonObject;
  const keys = Object.keys(first).filter((key) => PLAIN_KEY.test(key) && isScalar(first[key]));
  const timeKey = keys.find((key) => TIME.test(key));
  const hasOneTime = timeKey === undefined || rows.every((row) => row[timeKey] === first[timeKey]);
  // A number that changes along with the time is more likely a sequence number.
  const identities = keys.filter((key) => IDENTITY.test(key) && (typeof first[key] === "string" || hasOneTime));
  const identity = identities.find((key) => rows.some((row) => row[key] !== first[key]));
  const value = keys.find((key) => VALUE.test(key));
  const telegraf = telegrafSettings(first);
  if (telegraf !== undefined || identity === undefined) return telegraf;
  return value === undefined ? [`tags=${identity}`] : [`name=${identity}`, `value=${value}`];
}

function hasUsedTime(json: JsonObject, times: PayloadTimes, reading: Reading): boolean {
  const key = TIME_KEYS.find((one) => json[one] !== undefined);
  return key !== undefined && times.probe(undefined, json[key], reading) !== undefined;
}

/** Returns the setting for a key that looks like the time, or no setting. */
function unusedTime(json: JsonObject, times: PayloadTimes, reading: Reading): readonly string[] {
  const { rule } = reading.state;
  if (rule.time === ARRIVAL || hasUsedTime(json, times, reading)) return [];
  if (rule.time !== undefined && (rule.rows !== undefined || findMember(json, rule.time) !== undefined)) return [];
  const named = [...rule.skipped, ...rule.tags, ...rule.names];
  const candidates = entriesOf(json).filter(({ key, name, value }) => {
    if (!(TIME.test(name) || MAYBE_TIME.test(name)) || named.includes(key)) return false;
    const ms = times.probe(key, value, reading);
    // An earlier time may be an uptime, for which a rule would do harm.
    return (
      ms !== undefined && ms >= FEBRUARY_2000_MS && (TIME.test(name) || Math.abs(ms - reading.nowMs) <= CURRENT_MS)
    );
  });
  const best = candidates.find(({ name }) => TIME.test(name)) ?? candidates[0];
  return best === undefined ? [] : [`time=${best.key}`];
}
