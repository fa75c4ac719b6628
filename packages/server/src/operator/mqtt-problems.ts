import { counted, durationText } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import { migratedRule, nameOfSetting, REMOVED_SETTING, ruleFor, suggestedRule } from "@ringtide/ingest";
import type { MqttRule, Problem, Remark, TopicEvents } from "@ringtide/proto";
import type { Adjustment } from "@ringtide/session";
import { nodetool } from "./commands.ts";
import type { Evidence } from "./facts.ts";
import { protocolsReport } from "./protocols.ts";

/** The counters only restart with the node, so a finding ends some time after its last event. */
const PROBLEM_MS = 5 * 60_000;
/** Some devices send once per hour. */
const REMARK_MS = 2 * 60 * 60_000;
const MAX_FINDINGS_PER_REASON = 5;
const RULE_ADVICE = "Add this rule, with + in place of a level that differs between devices:";

/** An adjustment, the stable name of its finding, and what it means for a topic. */
type Kind = readonly [reason: Adjustment, name: string, text: string, applies?: (events: TopicEvents) => boolean];

/** Writing a time again is the usual way to correct a value, so it must not change the exit code. */
function isCorrection({ settings }: TopicEvents): boolean {
  return settings?.[0] === "overwrite";
}

const PROBLEMS: readonly Kind[] = [
  [
    "valueOverwritten",
    "mqtt-values-overwritten",
    "values overwrote others with the same series and time",
    (events) => !isCorrection(events),
  ],
  ["rowsMixed", "mqtt-rows-mixed", "the values of several sensors go into the same series"],
  ["aliasUnknown", "sparkplug-alias-unknown", "values are not stored, because their birth is missing"],
];
const REMARKS: readonly Kind[] = [
  ["valueOverwritten", "mqtt-values-corrected", "values replaced earlier ones with the same time", isCorrection],
  ["timeUnused", "mqtt-time-unused", "messages get the arrival time although they seem to have their own"],
  ["rowsUnnamed", "mqtt-rows-unnamed", "the rows of an array are not stored by their own names and times"],
  ["topicShared", "mqtt-topic-shared", "several sensors seem to share the topic"],
  ["numberQuoted", "mqtt-numbers-quoted", "numbers are sent in quotes"],
  ["numberAsText", "mqtt-numbers-as-text", "numbers are stored as text"],
  ["sequenceGap", "sparkplug-sequence-gap", "messages of its edge node are missing"],
];

/** Finds the MQTT topics that lose or confuse values, and the rules that they need. */
export function mqttProblems(evidence: Evidence): readonly Problem[] {
  const ofTopics = PROBLEMS.flatMap((kind) => findingsOf(evidence, kind, PROBLEM_MS)).map(({ name, ...finding }) => ({
    problem: name,
    ...finding,
    commands: [finding.fix ?? nodetool(evidence, "protocols")],
  }));
  return [...ofTopics, ...migratedRules(evidence)];
}

/** Such a rule stores some payloads differently than before the upgrade, so the operator must confirm it. */
function migratedRules(evidence: Evidence): readonly Problem[] {
  const { mqttRules = [] } = evidence;
  return mqttRules
    .filter(({ settings }) => settings.includes(REMOVED_SETTING))
    .map((rule) => {
      const fix = ruleCommand(evidence, migratedRule(rule));
      return {
        problem: "mqtt-rule-migrated",
        text: `the MQTT rule for ${rule.topics} has the removed setting ${REMOVED_SETTING}, and applies without it`,
        advice:
          "Implausible times, numbers such as 05, empty texts and long arrays are now stored as for other topics. Check a payload with nodetool mqtt-test. Then delete the rule, or save it as it applies now:",
        fix,
        commands: [fix],
      };
    });
}

function ruleCommand(evidence: Evidence, { topics, settings }: MqttRule): string {
  return nodetool(evidence, ["mqtt-rule", topics, ...settings].map(shellQuoted).join(" "));
}

/** Finds the MQTT topics that lose nothing, but that a rule would store better. */
export function mqttRemarks(evidence: Evidence): readonly Remark[] {
  const findings = REMARKS.flatMap((kind) => findingsOf(evidence, kind, REMARK_MS));
  const printed = new Set(mqttProblems(evidence).flatMap(({ fix }) => fix ?? []));
  return findings
    .filter(({ fix = "" }) => !printed.has(fix))
    .map(({ name, ...finding }) => ({ remark: name, ...finding }));
}

type Finding = Omit<Remark, "remark"> & { readonly name: string };

/** Topics that need the same settings make one finding. */
function findingsOf(
  evidence: Evidence,
  [reason, name, text, applies = () => true]: Kind,
  recentMs: number,
): readonly Finding[] {
  const { mqttRules = [] } = evidence;
  const mqtt = protocolsReport(evidence).protocols.find(({ protocol }) => protocol === "mqtt");
  const { topics = [], advice = "" } = mqtt?.adjusted.find((events) => events.reason === reason) ?? {};
  const open = topics.filter((events) => applies(events) && events.agoMs < recentMs && !isSettled(events, mqttRules));
  const groups = Array.from(Map.groupBy(open, ({ settings }) => String(settings)).values());
  return groups.slice(0, MAX_FINDINGS_PER_REASON).map((alike) => {
    const { topic, agoMs, settings } = alike[0] as TopicEvents;
    const others = alike.length > 1 ? ` and at least ${counted(alike.length - 1, "other")}` : "";
    const finding = { name, text: `MQTT topic ${topic}${others}: ${text}, last ${durationText(agoMs)} ago`, advice };
    const rule = settings && suggestedRule(topic, settings, ruleFor(topic, mqttRules));
    if (rule === undefined) return finding;
    const fix = ruleCommand(evidence, rule);
    return { ...finding, advice: reason === "numberAsText" ? RULE_ADVICE : `${advice} ${RULE_ADVICE}`, fix };
  });
}

/** True if the topic has got a rule that decides the matter since, in the suggested way or another. */
function isSettled({ topic, settings, agoMs }: TopicEvents, rules: readonly MqttRule[]): boolean {
  const current = ruleFor(topic, rules)?.settings ?? [];
  if (current.includes("ignore")) return true;
  const [main] = settings ?? [];
  if (current.includes("events") && main === "time=arrival") return true;
  if (main === undefined) return false;
  return agoMs < PROBLEM_MS ? current.includes(main) : current.map(nameOfSetting).includes(nameOfSetting(main));
}
