import { RingtideError } from "@ringtide/common";
import { quoted } from "@ringtide/program";
import { type CreatedExport, type ExportOrder, type ExportsReport, exportScope } from "@ringtide/proto";
import type { Cluster } from "./cluster.ts";
import { TOOL_PREFIX } from "./programs.ts";

/* The export task of one run. It exists only while the program runs. */

export type Order = Pick<ExportOrder, "path" | "destination">;

/** A cluster has one active SyncTool, and a permanent one would never give way to this program's. */
export function requireNoSyncTool({ tools }: ExportsReport, { path }: Pick<Order, "path">): void {
  const permanent = tools.find(({ address }) => !address.startsWith(TOOL_PREFIX));
  if (permanent === undefined) return;
  throw new RingtideError(
    "EXPORT_REFUSED",
    `the SyncTool at ${permanent.address} runs all exports of this cluster. Stop it first, or give it the task: synctool-helper.sh create -t ${quoted(path)} -m 0 -d DESTINATION`,
  );
}

/** Creates the task, or takes over the one that a killed run has left. */
export async function beginTask({ ask }: Cluster, order: Order): Promise<CreatedExport> {
  const { tasks } = await ask<ExportsReport>({ do: "exports" });
  const task = tasks.find(
    ({ path, destination }) => exportScope(path) === exportScope(order.path) && destination === order.destination,
  );
  if (task === undefined) return ask<CreatedExport>({ do: "createExport", mode: "FULL", ...order });
  if (task.mode === "FULL") return { task };
  throw new RingtideError(
    "EXPORT_REFUSED",
    `a continuous task already exports ${task.path} to ${task.destination}. Start its SyncTool, or choose another directory`,
  );
}
