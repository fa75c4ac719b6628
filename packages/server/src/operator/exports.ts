import { groupName } from "@ringtide/common";
import type {
  DeletedExport,
  ExportsReport,
  ExportTask,
  PausedArchive,
  SubtaskProgress,
  SubtaskState,
  TaskReport,
} from "@ringtide/proto";
import { collectorOf, type HeardTool, heardTools, runningTools } from "../exports/programs.ts";
import type { ClusterFacts } from "./facts.ts";
import { copyReport, type SyncFacts } from "./sync.ts";

export type ExportFacts = SyncFacts & Pick<ClusterFacts, "exports" | "pausedArchives" | "exportFeeds" | "nowMs">;

/** A task has the first of these states that one of its subtasks has. */
const WORST_FIRST: readonly SubtaskState[] = ["FAILED", "REASSIGNING", "RUNNING", "INIT", "SUCCESS"];

/** Reports the export tasks and the programs that work on them. */
export function exportsReport(facts: ExportFacts): Required<ExportsReport> {
  const tools = runningTools(facts.statuses);
  const beside = Array.from(facts.statuses).flatMap(([node, status]) => {
    const endpoint = collectorOf(status);
    return endpoint === undefined ? [] : [{ node, endpoint }];
  });
  return {
    tasks: facts.exports.map((task) => taskReport(task, tools[0], facts)),
    pausedArchives: (facts.pausedArchives ?? []).map((task) => pausedReport(task, facts)),
    tools: tools.map(({ tokenDigest: _digest, silentMs: _silentMs, tasks, ...tool }) => ({
      ...tool,
      tasks: tasks.length,
    })),
    collectors: Array.from(
      Map.groupBy(beside, ({ endpoint }) => endpoint),
      ([endpoint, some]) => ({ endpoint, nodes: some.map(({ node }) => node) }),
    ),
  };
}

function pausedReport(task: DeletedExport, facts: ExportFacts): PausedArchive {
  const feed = facts.exportFeeds.find(({ id }) => id === task.feed);
  const { lost, missesDeletions = false, secondsBehind } = feed === undefined ? {} : copyReport(feed, facts);
  return {
    ...task,
    ...(lost !== undefined && { lost }),
    ...(secondsBehind !== undefined && { lagSeconds: secondsBehind }),
    missesDeletions,
  };
}

function taskReport(task: ExportTask, tool: HeardTool | undefined, facts: ExportFacts): TaskReport {
  const feed = facts.exportFeeds.find(({ id }) => id === task.feed);
  const { lost, missesDeletions = false, secondsBehind } = feed === undefined ? {} : copyReport(feed, facts);
  const told = tool?.tasks.find(({ id }) => id === task.id);
  const progress = told ?? { subtasks: waitingSubtasks(task, tool, secondsBehind, facts), tables: [] };
  const { subtasks } = progress;
  const lags = subtasks.flatMap(({ lagSeconds }) => lagSeconds ?? []);
  // Prefer the SyncTool's figures: groups learn what the tables contain one round later.
  const lagSeconds = lags.length > 0 && lags.length === subtasks.length ? Math.max(...lags) : secondsBehind;
  return {
    ...task,
    ...progress,
    state: WORST_FIRST.find((state) => subtasks.some((one) => one.state === state)) ?? "INIT",
    failedSubtasks: subtasks.filter(({ state }) => state === "FAILED").length,
    ...(lagSeconds !== undefined && { lagSeconds }),
    ...(lost !== undefined && { lost }),
    missesDeletions,
  };
}

/** Returns placeholder subtasks for a task that no SyncTool reports on. */
function waitingSubtasks(
  { createdMs }: ExportTask,
  tool: HeardTool | undefined,
  secondsBehind: number | undefined,
  { groups, statuses, nowMs }: ExportFacts,
): readonly SubtaskProgress[] {
  const silentMs = Math.min(nowMs - createdMs, ...heardTools(statuses).map((one) => one.silentMs));
  const waiting = {
    reason:
      tool === undefined
        ? "no SyncTool is running: start one with start-synctool.sh"
        : "the SyncTool is taking over the task",
    waitingSeconds: Math.max(0, Math.round(silentMs / 1000)),
  };
  const state = secondsBehind === undefined || secondsBehind === 0 ? "INIT" : "REASSIGNING";
  return groups.map(({ group }) => ({ group: groupName(group), state, rows: 0, ...waiting }));
}
