import { addressText, isLoopback, isUnspecified, parseAddress, RingtideError } from "@ringtide/common";
import type { Collecting, ExportTask } from "@ringtide/proto";
import { type Fields, numberOf, textOf } from "../fields.ts";
import type { Serving } from "../readiness.ts";
import { digestOfToken, runningTools } from "./programs.ts";
import { denialOf } from "./rights.ts";

/* What a collector asks the node beside it. */

/** Notes that the collector lives, and where SyncTools reach it. */
export function collecting({ cluster }: Serving, fields: Fields): Collecting {
  const { host, port } = parseAddress(textOf(fields, "endpoint"));
  const own = cluster.members.find(({ id }) => id === cluster.self)?.addresses.host ?? host;
  const endpoint = addressText({ host: isUnspecified(host) ? own : host, port });
  cluster.exportPrograms.heardCollector(endpoint);
  if (!isLoopback(host) || isLoopback(own)) return { node: cluster.self };
  const warning = `endpoint is ${endpoint}, but others reach node ${cluster.self} at ${own}: a SyncTool on another machine cannot reach this collector`;
  return { node: cluster.self, warning };
}

/** The task whose rows a caller of the collector may get. */
export async function ticket({ cluster }: Serving, fields: Fields): Promise<ExportTask> {
  const [digest, id] = [digestOfToken(textOf(fields, "token")), numberOf(fields, "task")];
  const [statuses] = await Promise.all([cluster.clusterStatus(), cluster.coordinator.confirmMeta()]);
  if (runningTools(statuses).every(({ tokenDigest }) => tokenDigest !== digest))
    throw new RingtideError("UNAUTHENTICATED", `node ${cluster.self} knows no SyncTool with this token`);
  const task = cluster.metaState.exports.tasks.find((one) => one.id === id);
  if (task === undefined) throw new RingtideError("EXPORT_NOT_FOUND", "the task has ended");
  const denial = denialOf(cluster, task);
  if (denial !== undefined) throw new RingtideError("NO_PERMISSION", denial);
  return task;
}
