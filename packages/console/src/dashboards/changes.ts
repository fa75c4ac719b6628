/*
 * Saves changes to dashboards. Each change is saved at once, and is a function of the dashboard. After a conflict it is
 * applied to the newer revision, so two people get in each other's way only if they change the same panel or setting.
 */

import type { ConsoleDashboard, Dashboard, Panel } from "@ringtide/proto";
import { asCallError, CallError, call } from "../api/calls.ts";

export const CONFLICT = "DASHBOARD_CONFLICT";
export const NOT_FOUND = "DASHBOARD_NOT_FOUND";
const MAX_ATTEMPTS = 4;

/** Returns undefined if the part that it changes is no longer as the user saw it. */
export type Change = (dashboard: Dashboard) => Dashboard | undefined;

/** `crypto.randomUUID` would need a secure context. */
export function newId(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(2)), (part) => part.toString(36)).join("");
}

export function loadDashboard(id: string, signal?: AbortSignal): Promise<ConsoleDashboard> {
  return call(`dashboard?${new URLSearchParams({ id })}`, signal && { signal });
}

/** Revision 0 creates the dashboard. */
export function saveDashboard(id: string, revision: number, dashboard: Dashboard): Promise<ConsoleDashboard> {
  return call("save-dashboard", { body: { id, revision, dashboard } });
}

export async function saveChange(base: ConsoleDashboard, change: Change): Promise<ConsoleDashboard> {
  let current = base;
  for (let attempt = 1; ; attempt++) {
    const changed = change(current.dashboard);
    if (changed === undefined) {
      const message = `Not saved: the same part of the dashboard was changed in the meantime. The last change is by ${current.changedBy}`;
      throw new CallError({ code: CONFLICT, message });
    }
    try {
      return await saveDashboard(current.id, current.revision, changed);
    } catch (thrown) {
      if (asCallError(thrown).code !== CONFLICT || attempt === MAX_ATTEMPTS) throw thrown;
    }
    current = await loadDashboard(base.id);
  }
}

/** Equal for flat objects with the same properties, in any order. */
function contentOf(value: object): string {
  return JSON.stringify(value, Object.keys(value).sort());
}

/** Identifies panels by their content, so that a key follows a panel that moves, and ends when the panel changes. */
export function keysOf(panels: readonly Panel[]): string[] {
  const contents = panels.map(contentOf);
  return contents.map((content, at) => content + contents.slice(0, at).filter((other) => other === content).length);
}

export function insertPanel(panel: Panel, at = Infinity): Change {
  return (dashboard) => ({ ...dashboard, panels: dashboard.panels.toSpliced(at, 0, panel) });
}

/** Without a replacement, the panel is removed. */
export function replacePanel(key: string, ...replacement: Panel[]): Change {
  return (dashboard) => {
    const at = keysOf(dashboard.panels).indexOf(key);
    return at < 0 ? undefined : { ...dashboard, panels: dashboard.panels.toSpliced(at, 1, ...replacement) };
  };
}

export function movePanel(key: string, by: number): Change {
  return (dashboard) => {
    const at = keysOf(dashboard.panels).indexOf(key);
    const panel = dashboard.panels[at];
    return (
      panel && { ...dashboard, panels: dashboard.panels.toSpliced(at, 1).toSpliced(Math.max(0, at + by), 0, panel) }
    );
  };
}

/** Sets the name and the range, as far as they differ between `before` and `after`. */
export function changeSettings(before: Dashboard, after: Dashboard): Change {
  return (dashboard) => {
    let changed = dashboard;
    for (const key of ["name", "range"] as const) {
      const [old, ours, theirs] = [before, after, dashboard].map((each) => JSON.stringify(each[key]));
      if (ours === old) continue;
      if (theirs !== old && theirs !== ours) return undefined;
      changed = { ...changed, [key]: after[key] };
    }
    return changed;
  };
}
