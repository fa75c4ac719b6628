/* Lists, saves and deletes dashboards. */

import { checkedDashboard } from "@ringtide/cluster";
import { asRingtideError, hasCode, isObject, Pacer, RingtideError, supports } from "@ringtide/common";
import type {
  ConsoleDashboard,
  ConsoleDashboards,
  Dashboard,
  JsonObject,
  Panel,
  PanelResult,
  SavedDashboard,
} from "@ringtide/proto";
import { type CallCounts, needsOf } from "@ringtide/session";
import { type ParsedStatement, SQL_VERSION } from "@ringtide/sql";
import {
  changeDashboard,
  dashboardCommand,
  type SaveCommand,
  upgradedDashboard,
  upgradePanels,
  versionedSave,
} from "../../operator/dashboards.ts";
import type { ConsoleCall, ConsoleRequest } from "../call.ts";
import { parsePanel, runPanel } from "./panel.ts";
import { resultUnits } from "./units.ts";
import { statementWindows } from "./windows.ts";

export function dashboardCalls(counts: CallCounts): readonly ConsoleCall[] {
  // Wall screens are a steady load, which the metrics of queries must show.
  const countedPanel = async (request: ConsoleRequest): Promise<PanelResult> => {
    const sinceMs = counts.nowMs;
    try {
      const result = await runPanel(request);
      counts.done("query", sinceMs);
      return result;
    } catch (error) {
      counts.failed(error);
      throw error;
    }
  };
  return [
    { name: "dashboards", method: "GET", needs: [], answer: list },
    { name: "dashboard", method: "GET", needs: [], answer: find },
    { name: "save-dashboard", method: "POST", needs: [], answer: save },
    { name: "delete-dashboard", method: "POST", needs: [], answer: remove },
    { name: "panel", method: "POST", needs: [], answer: countedPanel },
    { name: "units", method: "POST", needs: [], answer: resultUnits },
    { name: "windows", method: "POST", needs: [], answer: statementWindows },
  ];
}

async function list(request: ConsoleRequest): Promise<ConsoleDashboards> {
  const { cluster, clock } = request.serving;
  const pacer = new Pacer(clock);
  const dashboards: ConsoleDashboard[] = [];
  for (const saved of cluster.metaState.dashboards.list) {
    await pacer.pace();
    const visible = await visiblePart(saved, request);
    if (visible !== undefined) dashboards.push(visible);
  }
  const { compare } = new Intl.Collator("en", { numeric: true });
  return { dashboards: dashboards.sort((a, b) => compare(a.dashboard.name, b.dashboard.name)) };
}

async function find(request: ConsoleRequest): Promise<ConsoleDashboard> {
  const { metaState, coordinator } = request.serving.cluster;
  const { id } = request.body;
  // It may just have been created through another node.
  if (metaState.dashboards.find(id) === undefined) await coordinator.catchUpMetaForWrite();
  const saved = metaState.dashboards.find(id);
  const visible = saved && (await visiblePart(saved, request));
  if (visible !== undefined) return visible;
  throw new RingtideError("DASHBOARD_NOT_FOUND", "the dashboard does not exist, or you may not read any of its panels");
}

/** Titles and statements reveal paths, so a viewer gets only the panels that they may run. */
async function visiblePart(stored: SavedDashboard, request: ConsoleRequest): Promise<ConsoleDashboard | undefined> {
  const { serving, principal } = request;
  const { changes: _, ...saved } = upgradedDashboard(stored, serving.cluster.record.precision);
  const mayChange = serving.cluster.metaState.dashboards.mayChange(principal.name, saved);
  if (mayChange) return { ...saved, mayChange, hiddenPanels: 0 };
  const panels: Panel[] = [];
  for (const panel of saved.dashboard.panels) {
    const statement = await statementOf(panel, request).catch((error: unknown) => {
      // A lookup of names that was not admitted or was canceled says nothing about the panel.
      if (hasCode(error, "OVERLOADED", "QUERY_CANCELLED")) throw error;
      return undefined;
    });
    if (statement && serving.sessions.may(principal, needsOf(statement, principal.name))) panels.push(panel);
  }
  if (panels.length === 0) return undefined;
  const hiddenPanels = saved.dashboard.panels.length - panels.length;
  return { ...saved, dashboard: { ...saved.dashboard, panels }, mayChange, hiddenPanels };
}

function statementOf({ sql }: Panel, request: ConsoleRequest): Promise<ParsedStatement> {
  const { serving, principal } = request;
  return parsePanel(request, serving.sessions.requestSession({ session: 0, principal, zone: "UTC" }), sql);
}

async function save(request: ConsoleRequest): Promise<ConsoleDashboard> {
  const { serving, principal, body } = request;
  const { cluster, sessions } = serving;
  const { fields, isEarlier } = withoutSqlVersion(body);
  const sent = dashboardCommand("saveDashboard", cluster, fields, principal);
  // The file of an earlier release is stored as that release would have, and is then rewritten like any other dashboard.
  const typed = isEarlier ? upgradePanels(sent.dashboard, cluster.record.precision).dashboard : sent.dashboard;
  const dashboard = await parsedDashboard(typed, request);
  const command: SaveCommand = isEarlier ? sent : await versionedSave(cluster, { ...sent, dashboard });
  const { id, user, atMs, sqlVersion } = command;
  const audited = `save dashboard ${id} (${dashboard.name})`;
  const { revision } = await sessions.order(principal, audited, () => changeDashboard(cluster, command), []);
  // This node's state may be behind this revision, or already have another user's next one.
  const owner = cluster.metaState.dashboards.find(id)?.owner ?? user;
  const saved = { id, revision, owner, changedBy: user, changedMs: atMs, dashboard };
  return { ...saved, ...(sqlVersion !== undefined && { sqlVersion }), mayChange: true, hiddenPanels: 0 };
}

/** Removes the version from an imported dashboard. `isEarlier` is true if a release up to 0.6.0 has exported it. */
function withoutSqlVersion(body: JsonObject): { readonly fields: JsonObject; readonly isEarlier: boolean } {
  if (!isObject(body["dashboard"])) return { fields: body, isEarlier: false };
  const { sqlVersion = SQL_VERSION, ...dashboard } = body["dashboard"];
  if (typeof sqlVersion === "number" && Number.isInteger(sqlVersion) && sqlVersion <= SQL_VERSION)
    return { fields: { ...body, dashboard }, isEarlier: sqlVersion < SQL_VERSION };
  const message = `sqlVersion must be an integer up to ${SQL_VERSION}: if a later release has exported the dashboard, upgrade this cluster`;
  throw new RingtideError("DASHBOARD_INVALID", message);
}

/** Checks the statements. While a node of 0.6.0 may run them, their operators get the spaces that it needs. */
async function parsedDashboard(dashboard: Dashboard, request: ConsoleRequest): Promise<Dashboard> {
  const isMixed = !supports(request.serving.cluster.metaState, "sqlVersions");
  const panels: Panel[] = [];
  for (const [at, panel] of dashboard.panels.entries()) {
    const { ambiguity } = await statementOf(panel, request).catch((error: unknown) => {
      throw new RingtideError("DASHBOARD_INVALID", `panel ${at + 1}: ${asRingtideError(error).message}`);
    });
    panels.push(isMixed ? { ...panel, sql: ambiguity?.sql ?? panel.sql } : panel);
  }
  return checkedDashboard({ ...dashboard, panels });
}

async function remove({ serving: { cluster, sessions }, principal, body }: ConsoleRequest): Promise<void> {
  const command = dashboardCommand("deleteDashboard", cluster, body, principal);
  const name = cluster.metaState.dashboards.find(command.id)?.dashboard.name ?? "unknown";
  await sessions.order(
    principal,
    `delete dashboard ${command.id} (${name})`,
    () => changeDashboard(cluster, command),
    [],
  );
}
