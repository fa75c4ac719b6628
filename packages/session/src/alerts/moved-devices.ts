import type { ClusterApi } from "@ringtide/cluster";
import { inPolicy, policyOfPath } from "@ringtide/common";
import type { Rule } from "./definition.ts";
import { type EvaluationParts, type RuleRun, withRuleQuery } from "./evaluate.ts";
import { newestTimes } from "./series-reads.ts";

/**
 * Returns the devices of a rule whose senders have moved on to the default retention policy. They would stay silent, or
 * firing, forever.
 */
export async function movedDevices(
  { policies }: ClusterApi["metaState"],
  parts: EvaluationParts,
  rule: Rule,
  run: RuleRun,
): Promise<ReadonlySet<string>> {
  const moved = new Set<string>();
  if (rule.statement.tagKeys !== undefined) return moved;
  const newest = await withRuleQuery(parts, rule, run, (query) => newestTimes(query, rule, { upTo: run.at }));
  for (const [device, time] of newest) {
    if (time > run.at - rule.statement.overTicks) continue;
    const defaultPath = policies.map.get(policyOfPath(device).database)?.defaultPath;
    if (defaultPath !== undefined && (newest.get(inPolicy(device, defaultPath)) ?? time) > time) moved.add(device);
  }
  return moved;
}
