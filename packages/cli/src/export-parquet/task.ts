import { RingtideError } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import { type CreatedExport, type ExportDefinition, type ExportsReport, exportScope } from "@ringtide/proto";
import type { Cluster } from "./cluster.ts";
import type { Flags } from "./flags.ts";
import { TOOL_PREFIX } from "./programs.ts";

/* The export task of one run. It exists only while the program runs; an archive is paused between runs. */

export type Order = Pick<ExportDefinition, "path" | "destination" | "isArchive">;

/** A cluster has one active SyncTool, and a permanent one would never give way to this program's. */
export function requireNoSyncTool({ tools }: ExportsReport, { path, archive }: Pick<Flags, "path" | "archive">): void {
  const permanent = tools.find(({ address }) => !address.startsWith(TOOL_PREFIX));
  if (permanent === undefined) return;
  throw new RingtideError(
    "EXPORT_REFUSED",
    `the SyncTool at ${permanent.address} runs all exports of this cluster. Stop it first, or give it the task: synctool-helper.sh create -t ${shellQuoted(path)} ${archive ? "-m 2 --archive" : "-m 0"} -d DESTINATION`,
  );
}

/** Creates the task, or takes over the one that a killed run has left. */
export async function beginTask({ ask }: Cluster, order: Order): Promise<CreatedExport> {
  const { tasks } = await ask({ do: "exports" });
  const task = tasks.find(
    ({ path, destination }) => exportScope(path) === exportScope(order.path) && destination === order.destination,
  );
  const create = () => ask({ do: "createExport", mode: "FULL", ...order });
  if (task === undefined) return create();
  if (task.mode === "FULL") {
    if (task.isArchive === order.isArchive) return { task };
    // The cluster then converts the export to an archive, or refuses the opposite.
    await ask({ do: "deleteExport", ...order, isPaused: true });
    return create();
  }
  throw new RingtideError(
    "EXPORT_REFUSED",
    `a continuous task already exports ${task.path} to ${task.destination}. Start its SyncTool, or choose another directory`,
  );
}
