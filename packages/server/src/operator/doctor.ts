import { plannedCluster } from "@ringtide/cluster";
import { sleep } from "@ringtide/common";
import type { DoctorReport, Problem, Remark } from "@ringtide/proto";
import { markStarved, type Principal } from "@ringtide/session";
import { toleranceOf } from "../health/sites.ts";
import type { Serving } from "../readiness.ts";
import { alertProblems, alertRemarks } from "./alert-problems.ts";
import { backupProblems } from "./backup-problems.ts";
import { certificateProblems, certificateRemarks } from "./certificate-problems.ts";
import { installationOf } from "./commands.ts";
import { continuousProblems, continuousRemarks } from "./continuous-problems.ts";
import { damageProblems } from "./damage-problems.ts";
import { diskProblems, diskRemarks } from "./disk-problems.ts";
import { exportProblems } from "./export-problems.ts";
import { type ClusterFacts, collectFacts, type EarlierFacts, type Evidence } from "./facts.ts";
import { forceProblems } from "./force-problems.ts";
import { groupProblems, majorityProblems } from "./group-problems.ts";
import { linkProblems } from "./link-problems.ts";
import { moveProblems } from "./move-problems.ts";
import { mqttProblems, mqttRemarks } from "./mqtt-problems.ts";
import { deadNodeProblems, nodeProblems, nodeRemarks, noticeRemarks } from "./node-problems.ts";
import { openFileProblems, openFileRemarks } from "./open-file-problems.ts";
import { policyProblems, policyRemarks } from "./policy-problems.ts";
import { protocolProblems, protocolRemarks } from "./protocol-problems.ts";
import { protocolsReport } from "./protocols.ts";
import { repairProblems } from "./repair-problems.ts";
import { replicationProblems } from "./replication-problems.ts";
import { settingProblems, settingRemarks } from "./setting-problems.ts";
import { siteRemarks } from "./site-problems.ts";
import { changedStatementsOf, statementRemarks } from "./statement-upgrade.ts";
import { subscriptionProblems, subscriptionRemarks } from "./subscription-problems.ts";
import { syncProblems } from "./sync-problems.ts";
import { timeProblems, timeRemarks } from "./time.ts";
import { expiringTokensOf, tokenProblems, tokenRemarks } from "./token-problems.ts";
import { trashRemarks } from "./trash-problems.ts";

/** The least time between the two samples. */
export const PAUSE_MS = 1000;

/** Implements `nodetool doctor`: samples the cluster twice and reports its problems. */
export async function examine(serving: Serving, principal: Principal): Promise<DoctorReport> {
  const { facts, earlier } = await sampleTwice(serving);
  const { cluster, clock, config } = serving;
  const sampled = await evidenceOf(serving, facts, earlier, principal);
  // This runs queries, so the console, which polls `evidenceOf`, shows such rules only as notes.
  const affectedByDefaults = await markStarved(sampled.affectedByDefaults ?? [], {
    cluster,
    clock,
    precision: cluster.record.precision,
    queryMemoryBytes: config.queryMemoryBytes,
  });
  const evidence = { ...sampled, affectedByDefaults };
  const problems = problemsOf(evidence);
  const remarks = remarksOf(evidence);
  const { protocols } = protocolsReport(facts);
  return {
    problems,
    ...toleranceOf(evidence),
    ...(remarks.length > 0 && { remarks }),
    ...(protocols.length > 0 && { protocols }),
  };
}

export async function sampleTwice({
  cluster,
  clock,
}: Serving): Promise<{ readonly facts: ClusterFacts; readonly earlier: EarlierFacts }> {
  const { groups } = plannedCluster(cluster.metaState);
  const earlier = { groups, statuses: await cluster.clusterStatus() };
  await sleep(clock, PAUSE_MS);
  return { facts: await collectFacts(cluster), earlier };
}

export async function evidenceOf(
  serving: Serving,
  facts: ClusterFacts,
  earlier: EarlierFacts,
  principal?: Principal,
): Promise<Evidence> {
  const { cluster, config, sessions } = serving;
  const known = new Set(earlier.groups.map(({ group }) => group));
  const forming = facts.groups.filter(
    ({ group, members }) => !known.has(group) && members.every((id) => facts.statuses.get(id) !== undefined),
  );
  return {
    ...facts,
    earlier: earlier.statuses,
    forming: forming.map(({ group }) => group),
    installation: await installationOf(cluster.self, config),
    lastBackup: cluster.metaState.backups.last,
    backupMaxAgeHours: config.backupMaxAgeHours,
    evictedUntilMs: cluster.metaState.deletions.evictedUntilMs,
    mqttRules: cluster.metaState.mqttRules,
    expiringTokens: expiringTokensOf(cluster.metaState.access),
    isReadOnly: cluster.metaState.isReadOnly,
    policies: cluster.metaState.policies.map,
    affectedByDefaults: sessions.defaultPolicies.affected(),
    subscriptions: sessions.subscriptions.reports(),
    alerts: sessions.alerts.states(facts.statuses.values(), principal && { principal }),
    changedStatements: await changedStatementsOf(cluster, serving.clock),
    continuousQueries: await sessions.continuous.states(facts.statuses.values()),
  };
}

/** Returns every problem with advice. The `problem` names are a public interface. */
export function problemsOf(evidence: Evidence): readonly Problem[] {
  return [
    forceProblems,
    certificateProblems,
    nodeProblems,
    deadNodeProblems,
    timeProblems,
    linkProblems,
    diskProblems,
    damageProblems,
    majorityProblems,
    groupProblems,
    repairProblems,
    replicationProblems,
    moveProblems,
    syncProblems,
    exportProblems,
    subscriptionProblems,
    backupProblems,
    continuousProblems,
    alertProblems,
    policyProblems,
    openFileProblems,
    protocolProblems,
    mqttProblems,
    tokenProblems,
    settingProblems,
  ].flatMap((find) => find(evidence));
}

/** Returns the findings that do not affect the exit code. */
export function remarksOf(evidence: Evidence): readonly Remark[] {
  return [
    nodeRemarks,
    noticeRemarks,
    timeRemarks,
    siteRemarks,
    diskRemarks,
    trashRemarks,
    subscriptionRemarks,
    continuousRemarks,
    alertRemarks,
    statementRemarks,
    policyRemarks,
    certificateRemarks,
    tokenRemarks,
    openFileRemarks,
    protocolRemarks,
    mqttRemarks,
    settingRemarks,
  ].flatMap((find) => find(evidence));
}
