/** The syntax of a rule. Rules are stored as their words, so a word must keep its meaning in later releases. */
import { MAX_MQTT_RULE_LENGTH } from "@ringtide/cluster";
import { nearest, RingtideError } from "@ringtide/common";
import type { MqttRule } from "@ringtide/proto";
import { offsetsOf } from "@ringtide/sql";

const FORMATS = ["json", "line", "pairs", "csv", "senml", "value", "text"] as const;
const UNITS = ["s", "ms", "us", "ns"] as const;
export type Format = (typeof FORMATS)[number];
type Unit = (typeof UNITS)[number];

/** The value of `time` for topics whose own times are not used. */
export const ARRIVAL = "arrival";

/** The key with the time at which Zigbee2MQTT last heard a device. */
export const LAST_SEEN = "last_seen";

/** Zigbee2MQTT and Shelly send several events with one value of these keys, so they imply the setting `events`. */
const EVENT_TIME_KEYS: ReadonlySet<string | undefined> = new Set([LAST_SEEN, "params.ts"]);

/** How each setting is written. One without `=` takes no value. */
const EXAMPLES: ReadonlyMap<string, string> = new Map(
  [
    "time=ts",
    "unit=ms",
    "zone=Europe/Berlin",
    "rows=values",
    "name=id",
    "tags=line,machine",
    "value=v",
    "skip=rssi,debug",
    "numbers",
    "overwrite",
    "events",
    "availability",
    "format=json",
    "columns=time,temperature,humidity",
    "ignore",
  ].map((word) => [nameOfSetting(word), word]),
);

/** Release 0.6.0 stored this setting, and still does in a cluster that is being upgraded. */
export const REMOVED_SETTING = "compat=0.4.0";

/** The settings that apply to the formats whose keys a rule cannot choose. */
const ALLOWED: Readonly<Partial<Record<Format, readonly string[]>>> = {
  line: ["format", "unit", "overwrite"],
  senml: ["format", "skip", "overwrite", "events"],
  value: ["format", "availability"],
  text: ["format", "availability"],
};

export interface Rule extends MqttRule {
  readonly ignores: boolean;
  readonly format: Format | undefined;
  readonly columns: readonly string[];
  readonly time: string | undefined;
  readonly unit: Unit | undefined;
  readonly zone: string | undefined;
  readonly rows: string | undefined;
  readonly names: readonly string[];
  readonly tags: readonly string[];
  readonly value: string | undefined;
  readonly skipped: readonly string[];
  readonly readsNumbers: boolean;
  readonly overwrites: boolean;
  /** A different value with the same time is a further event, and never a correction. */
  readonly keepsEvents: boolean;
  readonly storesAvailability: boolean;
}

export function nameOfSetting(word: string): string {
  return word.split("=", 1)[0] as string;
}

/**
 * Returns a stored rule as it applies now: of `REMOVED_SETTING`, only the `overwrite` that it implied remains. The meta
 * state keeps the stored words, because it must equal that of replicas on 0.6.0.
 */
export function migratedRule(rule: MqttRule): MqttRule {
  if (!rule.settings.includes(REMOVED_SETTING)) return rule;
  const settings = rule.settings.filter((word) => word !== REMOVED_SETTING);
  // With format=value, rows have no time of their own.
  const needsOverwrite = !["overwrite", "events", "format=value"].some((word) => settings.includes(word));
  return { topics: rule.topics, settings: needsOverwrite ? [...settings, "overwrite"] : settings };
}

/** Interprets a rule that `checkedRule` or `migratedRule` has returned. */
export function parseRule({ topics, settings }: MqttRule): Rule {
  const words = settings.includes("format=senml") ? [...settings, "name=n", "value=v", "unit=s"] : settings;
  const values = new Map(words.map((word) => [nameOfSetting(word), word.slice(word.indexOf("=") + 1)]));
  const list = (name: string): readonly string[] => values.get(name)?.split(",") ?? [];
  return {
    topics,
    settings,
    ignores: values.has("ignore"),
    format: (values.get("format") ?? (values.has("columns") ? "csv" : undefined)) as Format | undefined,
    columns: list("columns"),
    time: values.get("time"),
    unit: values.get("unit") as Unit | undefined,
    zone: values.get("zone"),
    rows: values.get("rows"),
    names: list("name"),
    tags: list("tags"),
    value: values.get("value"),
    skipped: list("skip"),
    readsNumbers: values.has("numbers"),
    overwrites: values.has("overwrite"),
    keepsEvents: values.has("events") || EVENT_TIME_KEYS.has(values.get("time")),
    storesAvailability: values.has("availability"),
  };
}

/** Applies to the topics that no rule matches. */
export const NO_RULE: Rule = parseRule({ topics: "#", settings: [] });

/** Returns the rule in its stored spelling. Throws CONFIG_INVALID_VALUE with what to write instead. */
export function checkedRule({ topics, settings }: MqttRule): MqttRule {
  const text = [topics, ...settings].join(" ");
  if (text.length > MAX_MQTT_RULE_LENGTH)
    throw invalid(`the rule has ${text.length} characters, and the limit is ${MAX_MQTT_RULE_LENGTH}: name fewer keys`);
  if (!text.isWellFormed() || /\p{Cc}/u.test(text)) throw invalid("the rule has an unprintable character: remove it");
  checkFilter(topics);
  if (settings.length === 0)
    throw invalid(`the rule for '${topics}' needs a setting after the topics, such as time=ts or ignore`);
  const rule = { topics, settings: settings.map(checkedSetting) };
  checkCombination(parseRule(rule));
  return rule;
}

function checkFilter(topics: string): void {
  const levels = topics.split("/");
  if (topics.includes("=") && EXAMPLES.has(nameOfSetting(topics)))
    throw invalid(`a rule begins with its topics: write 'meter/#' ${topics}`);
  if (topics.startsWith("root.mqtt")) throw invalid(`'${topics}' is a path: write the MQTT topic, such as 'hall3/#'`);
  if (topics.startsWith("$")) throw invalid("topics that begin with $ are never stored, so they need no rule");
  if (topics.includes("*"))
    throw invalid("* is not a wildcard in MQTT: write + for one level or # for all further levels, as in 'tele/+/#'");
  const partial = levels.find((level) => level.length > 1 && /[+#]/.test(level));
  if (partial !== undefined)
    throw invalid(
      `a wildcard stands for a whole level, so '${partial}' is not valid: write 'tele/+/STATE' or 'tele/#'`,
    );
  if (levels.slice(0, -1).includes("#"))
    throw invalid(`# must be the last level: write '${topics.replaceAll("#/", "+/")}'`);
}

function checkedSetting(word: string): string {
  const given = nameOfSetting(word);
  const name = given.trim().toLowerCase();
  if (name === nameOfSetting(REMOVED_SETTING))
    throw invalid(
      `'${word}' is no longer supported: remove it, and write overwrite if a value should replace one with the same time`,
    );
  const example = EXAMPLES.get(name);
  if (example === undefined) {
    const names = Array.from(EXAMPLES.keys());
    const likely = EXAMPLES.get(names.findLast((known) => name.includes(known)) ?? nearest(name, names));
    throw invalid(`'${word}' is not a setting: write one such as ${likely}. The settings are ${names.join(", ")}`);
  }
  if (example === name) {
    if (word.includes("=")) throw invalid(`${name} takes no value: write only ${name}`);
    return name;
  }
  const text = word.slice(given.length + 1);
  const items = text.split(",").map((item) => item.trim());
  if (items.includes("")) throw invalid(`'${word}' lacks a value: write it without spaces, as in ${example}`);
  if (/\s\w+=/.test(text)) throw invalid(`'${word}' has several settings: write them without the quotes around them`);
  if (items.length > 1 && name !== "name" && !example.includes(","))
    throw invalid(`${name} takes one value: write ${name}=${items[0]}`);
  if (items.some((item) => /^\$\.|\[[\d*]*\]/.test(item)))
    throw invalid(`'${word}' is not valid: write a nested key with dots only, as in ${name}=data.sensors.0.id`);
  const value = items.join(",");
  if (name === "format") return checkedChoice(name, value, FORMATS);
  if (name === "unit") return checkedChoice(name, value, UNITS);
  // Throws for an unknown zone.
  if (name === "zone") offsetsOf(value);
  return `${name}=${value}`;
}

function checkedChoice(name: string, value: string, choices: readonly string[]): string {
  if (choices.includes(value.toLowerCase())) return `${name}=${value.toLowerCase()}`;
  throw invalid(`'${value}' is not a ${name}: write one of ${choices.map((one) => `${name}=${one}`).join(", ")}`);
}

function checkCombination(rule: Rule): void {
  const { format, columns } = rule;
  const names = rule.settings.map(nameOfSetting);
  const twice = repeatedIn(names);
  if (twice !== undefined) throw invalid(`${twice} is set twice: write it once, as in ${EXAMPLES.get(twice)}`);
  if (rule.ignores && names.length > 1)
    throw invalid("ignore stores nothing, so it takes no other settings. To leave out some keys, write skip=KEY,KEY");
  if (names.includes("events") && names.includes("overwrite"))
    throw invalid("events keeps the values that overwrite replaces: remove one of them");
  const unused = names.find((name) => format !== undefined && ALLOWED[format]?.includes(name) === false);
  if (unused !== undefined) throw invalid(`${unused} has no effect with format=${format}: remove one of them`);
  if (rule.time === ARRIVAL && (rule.unit ?? rule.zone) !== undefined)
    throw invalid("unit and zone have no effect with time=arrival: remove them");
  if ((format === "csv") !== columns.length > 0)
    throw invalid(`csv and columns belong together: write format=csv ${EXAMPLES.get("columns")}`);
  const timeKey = rule.time === ARRIVAL ? undefined : rule.time;
  const keys = [timeKey ?? [], rule.value ?? [], rule.names, rule.tags, rule.skipped].flat();
  const reused = repeatedIn(keys) ?? repeatedIn(columns);
  if (reused !== undefined) throw invalid(`the key '${reused}' is named twice: name it once`);
  const unknown = format === "csv" ? keys.find((key) => !columns.includes(key)) : undefined;
  if (unknown !== undefined) throw invalid(`'${unknown}' is not a column: write one of ${columns.join(", ")}`);
}

function repeatedIn(items: readonly string[]): string | undefined {
  return items.find((item, i) => items.indexOf(item) < i);
}

function invalid(message: string): RingtideError {
  return new RingtideError("CONFIG_INVALID_VALUE", message);
}
