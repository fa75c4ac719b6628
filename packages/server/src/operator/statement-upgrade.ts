/* Rewrites the statements that earlier releases have stored, and reports those whose meaning has changed nonetheless. */

import { PeriodicTask, type RunningCluster, type TaskPorts } from "@ringtide/cluster";
import { type Clock, Pacer, supports } from "@ringtide/common";
import type { Remark } from "@ringtide/proto";
import { MEANING_CHANGES, needsUpgrade, upgradedDefinition } from "@ringtide/session";
import { type MeaningChange, SQL_VERSION } from "@ringtide/sql";
import { upgradedDashboard } from "./dashboards.ts";
import type { ChangedStatement, Evidence } from "./facts.ts";

const RETRY_MS = 1000;

/**
 * Runs on the meta leader. The commands contain the new texts, so replaying them does not depend on the parser. It keeps
 * looking, because an imported file or a slow node may still add a text without a version.
 */
export function rewriteStatementsTask(cluster: RunningCluster, ports: TaskPorts): PeriodicTask {
  const { metaState } = cluster;
  const hasEarlierTexts = (): boolean =>
    metaState.scheduledQueries.some(({ order }) => needsUpgrade(order)) ||
    metaState.dashboards.list.some(({ sqlVersion }) => sqlVersion === undefined);
  return new PeriodicTask(ports, {
    name: "rewrite_statements",
    failureMessage: "failed to rewrite the statements of an earlier release; retrying",
    retryMs: RETRY_MS,
    isWanted: () => supports(metaState, "sqlVersions") && hasEarlierTexts(),
    run: async () => {
      await rewriteQueries(cluster, ports);
      await rewriteDashboards(cluster, ports);
    },
  });
}

async function rewriteQueries(
  { metaState, coordinator, record }: RunningCluster,
  { logger }: TaskPorts,
): Promise<void> {
  for (const { place, order, alert } of metaState.scheduledQueries) {
    if (!needsUpgrade(order)) continue;
    const { name, created } = order;
    const { sql, changes = [], valueNames } = upgradedDefinition(order, alert !== undefined, record.precision);
    const rewrite = { place, created, sql, sqlVersion: SQL_VERSION, changes, ...(valueNames && { valueNames }) };
    const { affected } = await coordinator.writeMeta(undefined, { kind: "rewriteQuery", ...rewrite });
    if (affected > 0 && sql !== order.sql)
      logger.info(`rewrote ${alert ? "an alert" : "a continuous query"} to keep its meaning`, { name });
  }
}

async function rewriteDashboards(
  { metaState, coordinator, record }: RunningCluster,
  { logger }: TaskPorts,
): Promise<void> {
  for (const saved of metaState.dashboards.list) {
    if (saved.sqlVersion !== undefined) continue;
    const { id, revision } = saved;
    const { dashboard, changes = [] } = upgradedDashboard(saved, record.precision);
    const rewrite = { id, revision, sqlVersion: SQL_VERSION, dashboard, changes };
    const { affected } = await coordinator.writeMeta(undefined, { kind: "rewriteDashboard", ...rewrite });
    if (affected > revision) logger.info("rewrote the panels of a dashboard to keep their meaning", { id });
  }
}

/** Includes the statements that are not rewritten yet. */
export async function changedStatementsOf(cluster: RunningCluster, clock: Clock): Promise<readonly ChangedStatement[]> {
  const { metaState, record } = cluster;
  const pacer = new Pacer(clock);
  const found: ChangedStatement[] = [];
  for (const { order, alert } of metaState.scheduledQueries) {
    if (pacer.isDue) await pacer.pace();
    if (alert?.droppedAt !== undefined) continue;
    const kind = alert === undefined ? "continuous query" : "alert";
    const { changes = [] } = upgradedDefinition(order, alert !== undefined, record.precision);
    for (const change of changes) found.push({ kind, name: order.name, owner: order.user, change });
  }
  for (const saved of metaState.dashboards.list) {
    if (pacer.isDue) await pacer.pace();
    const { dashboard, owner, changes = [] } = upgradedDashboard(saved, record.precision);
    for (const { panel, change } of changes)
      found.push({ kind: "panel", name: `${panel} of the dashboard '${dashboard.name}'`, owner, change });
  }
  return found;
}

const HOW_TO_CONFIRM: Readonly<Record<ChangedStatement["kind"], string>> = {
  "continuous query": "drop the query and create it again",
  alert: "run CREATE OR REPLACE ALERT",
  panel: "save the dashboard",
};

/** These are notes, because the new meaning is usually the intended one, and cannot be confirmed during an upgrade. */
export function statementRemarks({ changedStatements = [] }: Evidence): readonly Remark[] {
  return changedStatements.map(({ kind, name, owner, change }) => {
    const { subject, effect, advice } = MEANING_CHANGES[change as MeaningChange];
    return {
      remark: "statement-changed",
      text: `${kind} ${name} of user ${owner} was written for an earlier release: ${subject} ${effect}`,
      advice: `check its result: ${advice}. Once all nodes are upgraded, ${HOW_TO_CONFIRM[kind]} to end this note (CHANGELOG.md)`,
    };
  });
}
