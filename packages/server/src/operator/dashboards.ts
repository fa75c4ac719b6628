/* Changes dashboards, for the console and for the demo plant, and upgrades those of earlier releases. */

import {
  checkedDashboard,
  type DashboardCommand,
  MAX_PANEL_SQL_LENGTH,
  type RunningCluster,
  readDashboardCommand,
} from "@ringtide/cluster";
import { hasCode, msOfTicks, type Precision, RingtideError, supports } from "@ringtide/common";
import type { Dashboard, JsonObject, PanelChange, SavedDashboard } from "@ringtide/proto";
import { type Principal, requireSameMeaning } from "@ringtide/session";
import { SQL_VERSION, type UpgradedText, upgradeText } from "@ringtide/sql";

export type SaveCommand = DashboardCommand & { readonly kind: "saveDashboard" };

export function dashboardCommand<Kind extends DashboardCommand["kind"]>(
  kind: Kind,
  { time, record }: RunningCluster,
  { id, revision, dashboard }: JsonObject,
  principal: Principal,
): DashboardCommand & { readonly kind: Kind } {
  const atMs = msOfTicks(time.nowTicks(), record.precision);
  const command = readDashboardCommand({ kind, id, revision, dashboard, user: principal.name, atMs });
  if (command !== undefined) return command as DashboardCommand & { readonly kind: Kind };
  throw new RingtideError(
    "REQUEST_INVALID",
    "a dashboard needs an id of 1 to 40 letters, digits, - or _, and a revision",
  );
}

export async function changeDashboard(
  cluster: RunningCluster,
  command: DashboardCommand,
): Promise<{ revision: number }> {
  const { affected } = await cluster.coordinator.writeMeta(undefined, command);
  return { revision: affected };
}

/** Marks the panels as written for this release. Until all nodes have it, a new panel must mean the same in 0.6.0. */
export async function versionedSave(cluster: RunningCluster, command: SaveCommand): Promise<SaveCommand> {
  const { metaState, record } = cluster;
  if (!supports(metaState, "sqlVersions")) {
    const saved = metaState.dashboards.find(command.id);
    const kept = saved === undefined ? [] : upgradedDashboard(saved, record.precision).dashboard.panels;
    for (const [at, { sql }] of command.dashboard.panels.entries())
      if (!kept.some((panel) => panel.sql === sql))
        await requireSameMeaning(cluster, `panel ${at + 1}`, upgradePanelText(sql, record.precision).differences);
  }
  return supports(metaState, "sqlVersions") ? { ...command, sqlVersion: SQL_VERSION } : command;
}

const upgraded = new WeakMap<SavedDashboard, SavedDashboard>();

/** Returns the dashboard with the panels that it has, or will have, after its rewrite. */
export function upgradedDashboard(saved: SavedDashboard, precision: Precision): SavedDashboard {
  if (saved.sqlVersion !== undefined) return saved;
  const result = upgraded.get(saved) ?? { ...saved, ...upgradePanels(saved.dashboard, precision) };
  upgraded.set(saved, result);
  return result;
}

export function upgradePanels(
  original: Dashboard,
  precision: Precision,
): { readonly dashboard: Dashboard; readonly changes: readonly PanelChange[] } {
  const texts = original.panels.map((panel) => ({ panel, ...upgradePanelText(panel.sql, precision) }));
  const listed = (key: "changes" | "differences"): readonly PanelChange[] =>
    texts.flatMap((text, at) => text[key].map((change) => ({ panel: at + 1, change })));
  try {
    const panels = texts.map(({ panel, sql }) => ({ ...panel, sql }));
    return { dashboard: checkedDashboard({ ...original, panels }), changes: listed("changes") };
  } catch (error) {
    if (!hasCode(error, "DASHBOARD_INVALID")) throw error;
    // The longer texts exceed the size of a dashboard.
    return { dashboard: original, changes: listed("differences") };
  }
}

function upgradePanelText(sql: string, precision: Precision): UpgradedText {
  return upgradeText(sql, { precision, maxLength: MAX_PANEL_SQL_LENGTH });
}

/** A browser may have loaded its dashboard from a node of 0.6.0, and then sends the text of a panel as that node stores it. */
export function upgradedPanelText({ metaState, record }: RunningCluster, sql: string): string {
  if (supports(metaState, "sqlVersions")) return sql;
  for (const saved of metaState.dashboards.list) {
    const at = saved.dashboard.panels.findIndex((panel) => panel.sql === sql);
    if (at >= 0) return upgradedDashboard(saved, record.precision).dashboard.panels[at]?.sql ?? sql;
  }
  return sql;
}
