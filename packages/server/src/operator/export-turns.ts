import type { RunningCluster } from "@ringtide/cluster";
import { addressText, RingtideError, randomId } from "@ringtide/common";
import type { Changed, ExportGroup, ExportPlan, ToolProgress } from "@ringtide/proto";
import { collectorOf, digestOfToken, runningTools } from "../exports/programs.ts";
import { denialOf } from "../exports/rights.ts";
import { type Fields, numberOf, textOf } from "../fields.ts";
import type { Serving, Statuses } from "../readiness.ts";
import { leaderOf } from "./facts.ts";

/* Handles the requests that a SyncTool sends to the cluster. */

/** The progress report is limited because it is part of every status that nodes exchange. */
const MAX_PROGRESS_LENGTH = 1024 * 1024;

/** Records a SyncTool's progress, and returns its work plan. */
export async function exportTurn({ cluster }: Serving, fields: Fields): Promise<ExportPlan> {
  const tool = toolOf(fields["tool"]);
  cluster.exportPrograms.heardTool(tool, digestOfToken(textOf(fields, "token")));
  // Confirm the meta state: a partitioned node would otherwise make every SyncTool that contacts it the active one.
  const [statuses] = await Promise.all([cluster.clusterStatus(), cluster.coordinator.confirmMeta()]);
  const { metaState, record, time, members } = cluster;
  return {
    isActive: runningTools(statuses)[0]?.id === tool.id,
    clusterUuid: record.clusterUuid,
    precision: record.precision,
    nowMs: time.nowMs,
    isTimeSure: time.isSure,
    nodes: members.map(({ addresses: { host, clientPort } }) => addressText({ host, port: clientPort })),
    storageGroups: metaState.storageGroups,
    groups: groupsOf(cluster, statuses),
    tasks: metaState.exports.tasks.map((task) => {
      const denied = denialOf(cluster, task);
      return denied === undefined ? task : { ...task, denied };
    }),
  };
}

function groupsOf({ metaState }: RunningCluster, statuses: Statuses): readonly ExportGroup[] {
  return metaState.table.store().map(({ group, epoch = 0, slots, members }) => {
    const leader = leaderOf({ statuses }, group);
    const collectors = members
      .toSorted((a, b) => Number(a === leader) - Number(b === leader))
      .flatMap((node) => {
        const endpoint = collectorOf(statuses.get(node));
        return endpoint === undefined ? [] : [{ node, endpoint }];
      });
    return { group, epoch, slots, collectors };
  });
}

function toolOf(value: unknown): ToolProgress {
  const fields: Fields = { ...Object(value) };
  const { role, destinations, tasks } = fields;
  const isTask = ({ subtasks, tables }: Fields) => Array.isArray(subtasks) && Array.isArray(tables);
  if (
    (role !== "active" && role !== "standby" && role !== "stopped") ||
    !Array.isArray(destinations) ||
    !Array.isArray(tasks) ||
    !tasks.every((task) => isTask({ ...Object(task) })) ||
    JSON.stringify(value).length > MAX_PROGRESS_LENGTH
  )
    throw new RingtideError("FRAME_MALFORMED", "the SyncTool's progress report is malformed or too large");
  return {
    ...{ id: numberOf(fields, "id"), address: textOf(fields, "address"), startedMs: numberOf(fields, "startedMs") },
    ...{ role, defaultStore: textOf(fields, "defaultStore"), destinations: destinations.map(String), tasks },
  };
}

export async function finishExport({ cluster }: Serving, fields: Fields): Promise<Changed> {
  const end = { id: numberOf(fields, "id"), outcome: "SUCCESS", endedMs: Math.floor(cluster.time.nowMs) } as const;
  const remark = fields["isEmpty"] === true && { reason: "no rows matched the path, so no table was written" };
  const { affected } = await cluster.coordinator.writeMeta(undefined, { kind: "endExport", ...end, ...remark });
  return { changed: affected > 0 };
}

export async function renewExport({ cluster, random }: Serving, fields: Fields): Promise<Changed> {
  const renewal = { id: numberOf(fields, "id"), feed: numberOf(fields, "feed"), by: randomId(random) };
  const { affected } = await cluster.coordinator.writeMeta(undefined, { kind: "renewExport", ...renewal });
  return { changed: affected > 0 };
}
