import type { RunningCluster } from "@ringtide/cluster";
import { nearest, RingtideError } from "@ringtide/common";
import { checkedRule, inPrecedence } from "@ringtide/ingest";
import type { MqttRule, MqttRuleChange, MqttRulesReport } from "@ringtide/proto";
import { knownEverywhere } from "@ringtide/session";

export async function mqttRulesReport({ metaState, metaFreshness }: RunningCluster): Promise<MqttRulesReport> {
  await metaFreshness.pending();
  return { rules: inPrecedence(metaState.mqttRules) };
}

/** Returns once all live nodes apply the rule. */
export async function setMqttRule(cluster: RunningCluster, rule: MqttRule): Promise<MqttRuleChange> {
  const after = checkedRule(rule);
  await cluster.coordinator.catchUpMetaForWrite();
  const before = cluster.metaState.mqttRules.find(({ topics }) => topics === after.topics);
  const { index } = await cluster.coordinator.writeMeta(undefined, { kind: "setMqttRule", ...after });
  await knownEverywhere(cluster, index, "the rule is stored");
  return { ...(before && { before }), after };
}

export async function deleteMqttRule(cluster: RunningCluster, topics: string): Promise<MqttRuleChange> {
  await cluster.coordinator.catchUpMetaForWrite();
  const rules = cluster.metaState.mqttRules;
  const before = rules.find((rule) => rule.topics === topics);
  if (before === undefined) {
    const shown = topics.slice(0, 100);
    const filters = rules.map((rule) => rule.topics);
    const advice = rules.length === 0 ? "the cluster has no rules" : `did you mean '${nearest(shown, filters)}'?`;
    throw new RingtideError("CONFIG_INVALID_VALUE", `there is no rule for '${shown}': ${advice}`);
  }
  const { index } = await cluster.coordinator.writeMeta(undefined, { kind: "deleteMqttRule", topics });
  await knownEverywhere(cluster, index, "the rule is deleted");
  return { before };
}
