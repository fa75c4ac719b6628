import { ByteCache, hasCode, plainNode } from "@ringtide/common";
import type { MqttRule } from "@ringtide/proto";
import type { Adjustment } from "@ringtide/session";
import { DATABASE } from "./message.ts";
import { ARRIVAL, checkedRule, migratedRule, NO_RULE, nameOfSetting, parseRule, type Rule } from "./rule-syntax.ts";
import type { SharedTopic } from "./shared-topic.ts";
import { type SparkplugTopic, sparkplugTopicOf } from "./sparkplug/topic.ts";

const TOPIC_BYTES = 64 * 1024 * 1024;

/** Something in a payload that a rule would read better, and the settings of that rule. */
export interface Finding {
  readonly how: Adjustment;
  readonly text: string;
  readonly settings: readonly string[];
}

/** What a node knows about a topic. */
export interface TopicState {
  readonly rule: Rule;
  readonly path: string;
  readonly sparkplug: SparkplugTopic | undefined;
  /** The path without its last node, and the last level: the device and measurement of a bare value. */
  readonly parent: string;
  readonly lastLevel: string;
  /** The last level as a path node. */
  readonly measurement: string;
  /** True once the topic has had a bare value, which may have created its series. */
  sendsValues: boolean;
  /** When the topic was last found to have no TEXT series. */
  noSeriesAtMs: number | undefined;
  /** The latest time that a payload has stated. */
  latestMs: number;
  /** The time that the previous row has stated. */
  previousMs: number | undefined;
  /** When that row arrived. */
  previousArrivalMs: number;
  /** True once the topic has sent a numeric time in 1970. Its numbers before 2000 are then uptimes too. */
  sendsUptime: boolean;
  /** When a payload was last searched for a finding, and the result. */
  inspectedMs: number;
  finding: Finding | undefined;
  sensors: SharedTopic | undefined;
}

/** Finds the rule and the path of each topic. */
export class Topics {
  readonly #known = new ByteCache<TopicState>(TOPIC_BYTES);
  #stored: readonly MqttRule[] = [];
  #rules: readonly { readonly filter: readonly string[]; readonly rule: Rule }[] = [];

  /** `stored` must be the same array until a rule changes. */
  stateOf(name: string, stored: readonly MqttRule[]): TopicState {
    if (stored !== this.#stored) {
      this.#stored = stored;
      this.#rules = inPrecedence(stored).map((rule) => ({ filter: rule.topics.split("/"), rule: parseRule(rule) }));
      this.#known.clear();
    }
    return this.#known.get(name) ?? this.#add(name);
  }

  #add(name: string): TopicState {
    const levels = name.split("/");
    const rule = this.#rules.find(({ filter }) => matches(filter, levels))?.rule ?? NO_RULE;
    const lastLevel = levels.pop() as string;
    const parent = [DATABASE, ...levels.map(plainNode)].join(".");
    const measurement = plainNode(lastLevel);
    const path = `${parent}.${measurement}`;
    const state: TopicState = {
      rule,
      path,
      sparkplug: sparkplugTopicOf(name),
      parent,
      lastLevel,
      measurement,
      sendsValues: false,
      noSeriesAtMs: undefined,
      latestMs: 0,
      previousMs: undefined,
      previousArrivalMs: 0,
      sendsUptime: false,
      inspectedMs: 0,
      finding: undefined,
      sensors: undefined,
    };
    this.#known.put(name, state, 896 + (state.sparkplug === undefined ? 4 : 8) * path.length);
    return state;
  }
}

/**
 * Returns stored rules as they apply: migrated, and sorted so that the first match is the most specific. From the left, a
 * name precedes `+`, and `+` precedes `#`.
 */
export function inPrecedence(rules: readonly MqttRule[]): readonly MqttRule[] {
  const rankOf = (level: string): string => (level === "#" ? "2" : level === "+" ? "1" : `0${level}`);
  return rules
    .map((rule) => ({ rule, rank: rule.topics.split("/").map(rankOf).join("\0") }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .map(({ rule }) => migratedRule(rule));
}

/** Returns the rule that applies to a topic. */
export function ruleFor(topic: string, rules: readonly MqttRule[]): MqttRule | undefined {
  const levels = topic.split("/");
  return inPrecedence(rules.filter(({ topics }) => matches(topics.split("/"), levels)))[0];
}

/** Returns a filter for a topic. A level that a rule or a command line cannot have becomes a wildcard. */
export function filterFor(topic: string): string {
  const levels = topic.split("/").map((level) => (/^-|[*+#=\p{Cc}]/u.test(level) ? "+" : level));
  return levels.join("/");
}

/** Adds settings to those that apply to a topic now. Returns undefined if they do not make a valid rule. */
export function suggestedRule(topic: string, added: readonly string[], current?: MqttRule): MqttRule | undefined {
  const replaced = [...added.map(nameOfSetting), ...(added.includes(`time=${ARRIVAL}`) ? ["unit", "zone"] : [])];
  const kept = current?.settings.filter((word) => !replaced.includes(nameOfSetting(word))) ?? [];
  try {
    return checkedRule({ topics: filterFor(topic), settings: [...kept, ...added] });
  } catch (error) {
    if (hasCode(error, "CONFIG_INVALID_VALUE")) return undefined;
    throw error;
  }
}

function matches(filter: readonly string[], levels: readonly string[]): boolean {
  for (let i = 0; i < filter.length; i++) {
    if (filter[i] === "#") return true;
    if (i === levels.length || (filter[i] !== "+" && filter[i] !== levels[i])) return false;
  }
  return filter.length === levels.length;
}
