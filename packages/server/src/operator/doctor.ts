import { sleep } from "@ringtide/common";
import type { DoctorReport, Problem } from "@ringtide/proto";
import type { Serving } from "../readiness.ts";
import { backupProblems } from "./backup-problems.ts";
import { continuousProblems } from "./continuous-problems.ts";
import { damageProblems } from "./damage-problems.ts";
import { exportProblems } from "./export-problems.ts";
import { collectFacts, type Evidence } from "./facts.ts";
import { groupProblems } from "./group-problems.ts";
import { moveProblems } from "./move-problems.ts";
import { nodeProblems } from "./node-problems.ts";
import { protocolProblems } from "./protocol-problems.ts";
import { protocolsReport } from "./protocols.ts";
import { settingProblems } from "./setting-problems.ts";
import { syncProblems } from "./sync-problems.ts";

const PAUSE_MS = 1000;

/** Implements `nodetool doctor`: samples the cluster twice and reports its problems. */
export async function examine({ cluster, clock, config, sessions }: Serving): Promise<DoctorReport> {
  const earlier = await cluster.clusterStatus();
  await sleep(clock, PAUSE_MS);
  const backups = { lastBackup: cluster.metaState.backups.last, backupMaxAgeHours: config.backupMaxAgeHours };
  const { isReadOnly } = cluster.metaState;
  const facts = await collectFacts(cluster);
  const continuousQueries = await sessions.continuous.states(facts.statuses.values());
  const problems = problemsOf({ ...facts, continuousQueries, ...backups, isReadOnly, earlier });
  const { protocols } = protocolsReport(facts);
  return { problems, ...(protocols.length > 0 && { protocols }) };
}

/** Returns every problem with advice. The `problem` names are a public interface. */
export function problemsOf(evidence: Evidence): readonly Problem[] {
  return [
    nodeProblems,
    damageProblems,
    groupProblems,
    moveProblems,
    syncProblems,
    exportProblems,
    backupProblems,
    continuousProblems,
    protocolProblems,
    settingProblems,
  ].flatMap((find) => find(evidence));
}
