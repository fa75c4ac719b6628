import type { RunningCluster } from "@ringtide/cluster";
import { omissionText, omittedPolicies, PathPattern, RingtideError, randomId } from "@ringtide/common";
import {
  type CreatedExport,
  destinationUrl,
  type ExportDefinition,
  type ExportTask,
  exportScope,
  type OperatorRequest,
  requireAllowedDestination,
} from "@ringtide/proto";
import type { Principal } from "@ringtide/session";
import { parseTimeArgument } from "@ringtide/sql";
import { noteOnPath } from "../exports/path-note.ts";
import { runningTools } from "../exports/programs.ts";
import type { Serving } from "../readiness.ts";
import { collectFacts } from "./facts.ts";
import { copyReport, forgetLosses } from "./sync.ts";

/* Creates, deletes and retries export tasks. The caller has checked the privileges on the path. */

const MAX_REASON_LENGTH = 1000;
const QUOTES_NOTE =
  'this export began before the upgrade was complete, so a wildcard such as Fan* misses names in quotes such as "Fan 2": after the upgrade, export to a new destination';
const CONVERSION_NOTE = "the export is now an archive. Rows that were deleted since it last ran may stay in the tables";

export async function createExport(
  serving: Serving,
  request: OperatorRequest<"createExport">,
  principal: Principal,
): Promise<CreatedExport> {
  const { cluster, random } = serving;
  const { coordinator, metaState, time } = cluster;
  const destination = destinationUrl(request.destination);
  const order = { path: request.path, ...modeOf(serving, request), destination, user: principal.name };
  const [statuses] = await Promise.all([cluster.clusterStatus(), coordinator.catchUpMetaForWrite()]);
  const isArchive = request.isArchive === true;
  const { deleted } = metaState.exports;
  const [tool] = runningTools(statuses);
  if (tool !== undefined) requireAllowedDestination(destination, tool.destinations);
  const ignoresQuotes = new PathPattern(order.path).hasPartialNames;
  const id = randomId(random);
  await coordinator.writeMeta(undefined, {
    ...{ kind: "createExport", id },
    order: {
      ...order,
      createdMs: Math.floor(time.nowMs),
      ...(isArchive && { isArchive }),
      ...(ignoresQuotes && { ignoresQuotes }),
    },
  });
  const task = metaState.exports.tasks.find((one) => one.id === id);
  if (task === undefined)
    throw new RingtideError("OUTCOME_UNKNOWN", "the task was created, but this node does not show it yet: see status");
  const missesQuoted = ignoresQuotes && task.ignoresQuotes !== true;
  const note = await noteOnPath(serving, principal, task.path);
  const isConverted = isArchive && deleted.some((before) => before.feed === task.feed && !before.isArchive);
  const omissions = omittedPolicies([task.path], metaState.policies.map).map(omissionText);
  return {
    task,
    ...(note !== undefined && { note }),
    ...(isConverted && { archiveNote: CONVERSION_NOTE }),
    ...(missesQuoted && { quotesNote: QUOTES_NOTE }),
    ...(omissions.length > 0 && { policyNote: `${omissions.join("; ")}: each policy needs its own export` }),
  };
}

function modeOf(
  { cluster, config }: Serving,
  { mode, from }: OperatorRequest<"createExport">,
): Pick<ExportDefinition, "mode" | "from"> {
  if (mode === "INCREMENTAL_BY_TIMESTAMP" && from === undefined)
    throw new RingtideError("CONFIG_INVALID_VALUE", `mode 1 (${mode}) needs -ts: the earliest timestamp to export`);
  if (from === undefined) return { mode };
  if (mode !== "INCREMENTAL_BY_TIMESTAMP")
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `-ts applies only to mode 1: ${mode} exports rows regardless of their timestamps`,
    );
  return {
    mode,
    from: String(parseTimeArgument(from, { precision: cluster.record.precision, zone: config.timeZone })),
  };
}

export async function deleteExport(
  { cluster }: Serving,
  request: OperatorRequest<"deleteExport">,
): Promise<ExportDefinition> {
  const task = await taskNamed(cluster, request);
  const reason = request.refusal?.slice(0, MAX_REASON_LENGTH);
  await cluster.coordinator.writeMeta(undefined, {
    ...{ kind: "endExport", id: task.id, endedMs: Math.floor(cluster.time.nowMs) },
    ...(reason === undefined ? { outcome: "DELETED" } : { outcome: "REFUSED", reason }),
    ...(task.isArchive && request.isPaused === true && { isPaused: true }),
  });
  return task;
}

export async function retryExport(
  { cluster }: Serving,
  request: OperatorRequest<"retryExport">,
): Promise<ExportDefinition> {
  const task = await taskNamed(cluster, request);
  await cluster.coordinator.writeMeta(undefined, { kind: "retryExport", id: task.id, retries: task.retries + 1 });
  const facts = await collectFacts(cluster);
  const feed = facts.exportFeeds.find(({ id }) => id === task.feed);
  const { lost, missesDeletions } = feed === undefined ? {} : copyReport(feed, facts);
  if (lost !== undefined || missesDeletions === true) await forgetLosses(cluster, task.feed);
  return task;
}

async function taskNamed(
  { coordinator, metaState }: RunningCluster,
  { path, destination: given }: OperatorRequest<"retryExport">,
): Promise<ExportTask> {
  const destination = given === undefined ? undefined : destinationUrl(given);
  await coordinator.catchUpMetaForWrite();
  const { tasks, deleted } = metaState.exports;
  const paused = deleted.filter(({ isPaused }) => isPaused);
  const ofPath = [...tasks, ...paused].filter((task) => exportScope(task.path) === exportScope(path));
  const [task, second] = ofPath.filter((one) => destination === undefined || one.destination === destination);
  const known = ofPath.map((one) => one.destination).join(", ");
  if (task === undefined)
    throw new RingtideError(
      "EXPORT_NOT_FOUND",
      ofPath.length === 0 ? `no task exports ${path}: see status` : `${path} is exported only to ${known}`,
    );
  if (second === undefined) return task;
  throw new RingtideError("CONFIG_INVALID_VALUE", `${path} has several destinations; choose one with -d: ${known}`);
}
