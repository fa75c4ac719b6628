import type { JobParts } from "@ringtide/cluster";
import { msOfTicks } from "@ringtide/common";
import type { ConsoleTasks } from "@ringtide/proto";
import { exportsReport } from "../operator/exports.ts";
import type { ClusterFacts } from "../operator/facts.ts";
import { jobReportOf } from "../operator/jobs.ts";
import { syncReport } from "../operator/sync.ts";
import type { Serving } from "../readiness.ts";

/** Uses this node's meta state without confirming it, so that it works without a majority. */
export async function tasksReport(
  { cluster, sessions }: Serving,
  facts: ClusterFacts,
  jobs: JobParts,
): Promise<ConsoleTasks> {
  const lastBackup = cluster.metaState.backups.last;
  const states = await sessions.continuous.states(facts.statuses.values());
  return {
    nowMs: facts.nowMs,
    ...(lastBackup !== undefined && { lastBackup }),
    sync: syncReport(facts),
    exports: exportsReport(facts),
    job: jobReportOf(jobs),
    subscriptions: sessions.subscriptions.reports(),
    continuousQueries: states.map(({ name, sql, state, node, lagMs, error, errorAt }) => ({
      ...{ name, sql, state, lagMs },
      ...(node !== 0 && { node }),
      ...(error !== undefined && { error }),
      ...(errorAt !== undefined && { errorMs: msOfTicks(errorAt, facts.precision) }),
    })),
  };
}
