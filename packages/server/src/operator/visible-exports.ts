import type { ExportDefinition, ExportHistory, ExportsReport } from "@ringtide/proto";
import type { Principal } from "@ringtide/session";
import { readPathOf } from "../exports/rights.ts";
import type { Serving } from "../readiness.ts";
import { exportsReport } from "./exports.ts";
import { collectFacts } from "./facts.ts";

/* Lists the export tasks that a user may see. */

export async function visibleExports(serving: Serving, principal: Principal): Promise<ExportsReport> {
  const isShown = await shownTo(serving, principal);
  const report = exportsReport(await collectFacts(serving.cluster));
  return { ...report, tasks: report.tasks.filter(isShown), pausedArchives: report.pausedArchives.filter(isShown) };
}

export async function visibleExportHistory(serving: Serving, principal: Principal): Promise<ExportHistory> {
  const isShown = await shownTo(serving, principal);
  return { tasks: serving.cluster.metaState.exports.history.filter(isShown) };
}

/** A user with MONITOR sees all tasks. A user with EXPORT sees the tasks on paths that the user may read. */
async function shownTo(
  { cluster, sessions }: Serving,
  principal: Principal,
): Promise<(task: ExportDefinition) => boolean> {
  await cluster.coordinator.catchUpMetaForWrite();
  const { access } = cluster.metaState;
  if (access.may(principal.name, "MONITOR")) return () => true;
  await sessions.require(principal, [{ privilege: "EXPORT" }], "status of exports");
  return ({ path }) => access.may(principal.name, "READ_TIMESERIES", readPathOf(path));
}
