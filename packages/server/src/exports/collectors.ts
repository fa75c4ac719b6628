import { addressText, isLoopback, isUnspecified, parseAddress, RingtideError, supports } from "@ringtide/common";
import type { Collecting, CopyRequest, ExportTask } from "@ringtide/proto";
import { otherDirectoriesOf } from "../other-directories.ts";
import type { Serving } from "../readiness.ts";
import { digestOfToken, runningTools } from "./programs.ts";
import { denialOf } from "./rights.ts";

/* Handles the requests that a collector sends to its local node. */

/** Records that the collector is alive, and the endpoint at which SyncTools reach it. */
export function collecting({ cluster }: Serving, request: CopyRequest<"collect">): Collecting {
  const { host, port } = parseAddress(request.endpoint);
  const own = cluster.members.find(({ id }) => id === cluster.self)?.addresses.host ?? host;
  const endpoint = addressText({ host: isUnspecified(host) ? own : host, port });
  cluster.exportPrograms.heardCollector(endpoint);
  const answer = { node: cluster.self, otherDirectories: otherDirectoriesOf(cluster) };
  if (!isLoopback(host) || isLoopback(own)) return answer;
  const warning = `endpoint is ${endpoint}, but the address of node ${cluster.self} is ${own}: a SyncTool on another machine cannot reach this collector`;
  return { ...answer, warning };
}

/** Authorizes a caller of the collector, and returns the task whose rows it may read. */
export async function ticket({ cluster }: Serving, request: CopyRequest<"ticket">): Promise<ExportTask> {
  const digest = digestOfToken(request.token);
  const [statuses] = await Promise.all([cluster.clusterStatus(), cluster.coordinator.confirmMeta()]);
  if (runningTools(statuses).every(({ tokenDigest }) => tokenDigest !== digest))
    throw new RingtideError("UNAUTHENTICATED", `node ${cluster.self} knows of no running SyncTool with this token`);
  const task = cluster.metaState.exports.tasks.find((one) => one.id === request.task);
  if (task === undefined) throw new RingtideError("EXPORT_NOT_FOUND", "the export task has ended");
  const denial = denialOf(cluster, task);
  if (denial !== undefined) throw new RingtideError("NO_PERMISSION", denial);
  // An older collector would send deletions with their entire time range.
  if (!task.isArchive && request.keepsExpiredRows !== true && supports(cluster.metaState, "visibleExportDeletions"))
    throw new RingtideError(
      "UNSUPPORTED",
      "this collector is too old, and would delete expired rows from the tables: upgrade it",
    );
  return task;
}
