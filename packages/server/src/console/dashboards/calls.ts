/* Lists, saves and deletes dashboards. */

import { asRingtideError, Pacer, RingtideError } from "@ringtide/common";
import type { ConsoleDashboard, ConsoleDashboards, Panel, PanelResult, SavedDashboard } from "@ringtide/proto";
import { type CallCounts, needsOf } from "@ringtide/session";
import type { Statement } from "@ringtide/sql";
import { changeDashboard, dashboardCommand } from "../../operator/dashboards.ts";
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
async function visiblePart(saved: SavedDashboard, request: ConsoleRequest): Promise<ConsoleDashboard | undefined> {
  const { serving, principal } = request;
  const mayChange = serving.cluster.metaState.dashboards.mayChange(principal.name, saved);
  if (mayChange) return { ...saved, mayChange, hiddenPanels: 0 };
  const panels: Panel[] = [];
  for (const panel of saved.dashboard.panels) {
    const statement = await statementOf(panel, request).catch(() => undefined);
    if (statement && serving.sessions.may(principal, needsOf(statement, principal.name))) panels.push(panel);
  }
  if (panels.length === 0) return undefined;
  const hiddenPanels = saved.dashboard.panels.length - panels.length;
  return { ...saved, dashboard: { ...saved.dashboard, panels }, mayChange, hiddenPanels };
}

function statementOf({ sql }: Panel, { serving: { sessions }, principal }: ConsoleRequest): Promise<Statement> {
  return parsePanel(sessions, sessions.requestSession({ session: 0, principal, zone: "UTC" }), sql);
}

async function save(request: ConsoleRequest): Promise<ConsoleDashboard> {
  const { serving, principal, body } = request;
  const { cluster, sessions } = serving;
  const command = dashboardCommand("saveDashboard", cluster, body, principal);
  const { id, dashboard, user, atMs } = command;
  for (const [at, panel] of dashboard.panels.entries())
    await statementOf(panel, request).catch((error: unknown) => {
      throw new RingtideError("DASHBOARD_INVALID", `panel ${at + 1}: ${asRingtideError(error).message}`);
    });
  const audited = `save dashboard ${id} (${dashboard.name})`;
  const { revision } = await sessions.order(principal, audited, () => changeDashboard(cluster, command), []);
  // This node's state may be behind this revision, or already have another user's next one.
  const owner = cluster.metaState.dashboards.find(id)?.owner ?? user;
  return { id, revision, owner, changedBy: user, changedMs: atMs, dashboard, mayChange: true, hiddenPanels: 0 };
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
