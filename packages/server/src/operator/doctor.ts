import type { RunningCluster } from "@ringtide/cluster";
import { sleep } from "@ringtide/common";
import type { DoctorReport, Problem } from "@ringtide/proto";
import { damageProblems } from "./damage-problems.ts";
import { exportProblems } from "./export-problems.ts";
import { collectFacts, type Evidence } from "./facts.ts";
import { groupProblems } from "./group-problems.ts";
import { moveProblems } from "./move-problems.ts";
import { nodeProblems } from "./node-problems.ts";
import { settingProblems } from "./setting-problems.ts";
import { syncProblems } from "./sync-problems.ts";

const PAUSE_MS = 1000;

/** Looks at the cluster twice, and says what is wrong. */
export async function examine(cluster: RunningCluster, clock: Parameters<typeof sleep>[0]): Promise<DoctorReport> {
  const earlier = await cluster.clusterStatus();
  await sleep(clock, PAUSE_MS);
  return { problems: problemsOf({ ...(await collectFacts(cluster)), earlier }) };
}

/** All that is wrong, and what to do about it. */
export function problemsOf(evidence: Evidence): readonly Problem[] {
  return [
    nodeProblems,
    damageProblems,
    groupProblems,
    moveProblems,
    syncProblems,
    exportProblems,
    settingProblems,
  ].flatMap((find) => find(evidence));
}
