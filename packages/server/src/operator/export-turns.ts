import type { RunningCluster } from "@ringtide/cluster";
import { addressText, RingtideError, randomId } from "@ringtide/common";
import type { Changed, ExportGroup, ExportPlan, OperatorRequest, ToolProgress } from "@ringtide/proto";
import { POSITIVE_INTEGER, parseFields, TEXT } from "@ringtide/proto/commands";
import * as v from "valibot";
import { collectorOf, digestOfToken, runningTools } from "../exports/programs.ts";
import { denialOf } from "../exports/rights.ts";
import type { Serving, Statuses } from "../readiness.ts";
import { leaderOf } from "./facts.ts";

/* Handles the requests that a SyncTool sends to the cluster. */

/** The progress report is limited because it is part of every status that nodes exchange. */
const MAX_PROGRESS_LENGTH = 1024 * 1024;

/** The parts of a progress report, which are rejected with different error codes. */
const TOOL_IDENTITY = v.object({
  id: POSITIVE_INTEGER,
  address: TEXT,
  startedMs: POSITIVE_INTEGER,
  defaultStore: TEXT,
});
const TOOL_STATE = v.object({
  role: v.picklist(["active", "standby", "stopped"]),
  destinations: v.array(v.unknown()),
  tasks: v.array(v.object({ subtasks: v.array(v.unknown()), tables: v.array(v.unknown()) })),
});

/** Records a SyncTool's progress, and returns its work plan. */
export async function exportTurn({ cluster }: Serving, request: OperatorRequest<"exportTurn">): Promise<ExportPlan> {
  const tool = toolOf(request.tool);
  cluster.exportPrograms.heardTool(tool, digestOfToken(request.token));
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

function toolOf(tool: ToolProgress): ToolProgress {
  if (!v.is(TOOL_STATE, tool) || JSON.stringify(tool).length > MAX_PROGRESS_LENGTH)
    throw new RingtideError("FRAME_MALFORMED", "the SyncTool's progress report is malformed or too large");
  const { id, address, startedMs, defaultStore } = parseFields(TOOL_IDENTITY, tool);
  const { role, destinations, tasks } = tool;
  return { id, address, startedMs, role, defaultStore, destinations: destinations.map(String), tasks };
}

export async function finishExport({ cluster }: Serving, request: OperatorRequest<"finishExport">): Promise<Changed> {
  const end = { id: request.id, outcome: "SUCCESS", endedMs: Math.floor(cluster.time.nowMs) } as const;
  const remark = request.isEmpty === true && { reason: "no rows matched the path, so no table was written" };
  const { affected } = await cluster.coordinator.writeMeta(undefined, { kind: "endExport", ...end, ...remark });
  return { changed: affected > 0 };
}

export async function renewExport(
  { cluster, random }: Serving,
  request: OperatorRequest<"renewExport">,
): Promise<Changed> {
  const renewal = { id: request.id, feed: request.feed, by: randomId(random) };
  const { affected } = await cluster.coordinator.writeMeta(undefined, { kind: "renewExport", ...renewal });
  return { changed: affected > 0 };
}
