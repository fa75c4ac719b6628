import type { ExportHistory, ExportOrder, ExportsReport } from "@ringtide/proto";
import type { Principal } from "@ringtide/session";
import { needsToExport, readPathOf } from "../exports/rights.ts";
import { type Fields, textOf } from "../fields.ts";
import type { Serving } from "../readiness.ts";
import { createExport, deleteExport, retryExport } from "./export-orders.ts";
import { exportTurn, finishExport, renewExport } from "./export-turns.ts";
import { exportsReport } from "./exports.ts";
import { collectFacts } from "./facts.ts";

type Command = (serving: Serving, fields: Fields, principal: Principal) => Promise<unknown>;

/** The export commands. Each checks its own privileges. */
export const EXPORT_COMMANDS: ReadonlyMap<unknown, Command> = new Map<string, Command>([
  ["createExport", ofUser(createExport)],
  ["deleteExport", ofUser(deleteExport)],
  ["retryExport", ofUser(retryExport)],
  ["exportTurn", ofSyncTool(exportTurn)],
  ["finishExport", ofSyncTool(finishExport)],
  ["renewExport", ofSyncTool(renewExport)],
  ["exports", status],
  ["exportHistory", history],
]);

/** Wraps a user's command on a task. The audit log omits the destination, which may contain a password by mistake. */
function ofUser(act: Command): Command {
  return (serving, fields, principal) => {
    const path = textOf(fields, "path");
    const order = JSON.stringify({ do: fields["do"], path });
    return serving.sessions.order(principal, order, () => act(serving, fields, principal), needsToExport(path));
  };
}

/** Wraps a SyncTool's command. A SyncTool reads all tasks' rows. It polls often, so only refusals are audited. */
function ofSyncTool(act: (serving: Serving, fields: Fields) => Promise<unknown>): Command {
  return async (serving, fields, principal) => {
    await serving.sessions.require(principal, needsToExport("root"), "SyncTool");
    return act(serving, fields);
  };
}

async function status(serving: Serving, _fields: Fields, principal: Principal): Promise<ExportsReport> {
  const isShown = await shownTo(serving, principal);
  const report = exportsReport(await collectFacts(serving.cluster));
  return { ...report, tasks: report.tasks.filter(isShown), pausedArchives: report.pausedArchives.filter(isShown) };
}

async function history(serving: Serving, _fields: Fields, principal: Principal): Promise<ExportHistory> {
  const isShown = await shownTo(serving, principal);
  return { tasks: serving.cluster.metaState.exports.history.filter(isShown) };
}

/** A user with MONITOR sees all tasks. A user with EXPORT sees the tasks on paths that the user may read. */
async function shownTo({ cluster, sessions }: Serving, principal: Principal): Promise<(task: ExportOrder) => boolean> {
  await cluster.coordinator.catchUpMetaForWrite();
  const { access } = cluster.metaState;
  if (access.may(principal.name, "MONITOR")) return () => true;
  await sessions.require(principal, [{ privilege: "EXPORT" }], "status of exports");
  return ({ path }) => access.may(principal.name, "READ_TIMESERIES", readPathOf(path));
}
