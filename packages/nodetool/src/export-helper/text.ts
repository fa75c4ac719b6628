import { bytesText, durationText, printable } from "@ringtide/common";
import {
  EXPORT_MODES,
  type ExportDefinition,
  type ExportHistory,
  type ExportsReport,
  exportDifferences,
  type SubtaskProgress,
  type TaskReport,
} from "@ringtide/proto";
import { table } from "../table.ts";

/** Escapes each cell, so that a line break in a name cannot start a new line. */
function tableOf(head: string[], rows: readonly (readonly (string | number)[])[]): string {
  const made = table(head);
  for (const row of rows) made.push(row.map((cell) => printable(String(cell))));
  return made.toString();
}

const secondsText = (seconds: number | undefined) =>
  seconds === undefined ? "" : seconds === 0 ? "0 s" : durationText(seconds * 1000);
const dateText = (ms: number) => new Date(ms).toISOString().replace(/\.\d+Z$/, "Z");

export function modeText({ mode, from, isArchive }: ExportDefinition): string {
  return `${EXPORT_MODES.indexOf(mode)} ${mode}${from === undefined ? "" : ` from ${from}`}${isArchive ? ", archive" : ""}`;
}

function progressText({ rows, doneBytes = 0, totalBytes }: SubtaskProgress): string {
  const range = totalBytes === undefined ? "" : `, ${bytesText(doneBytes)}/${bytesText(totalBytes)}`;
  return `${rows.toLocaleString("en")} ${rows === 1 ? "row" : "rows"}${range}`;
}

export function statusText({ tasks, pausedArchives }: ExportsReport): string {
  const paused = pausedArchives.flatMap((task) =>
    [
      `the archive ${task.destination} is waiting for export-parquet, which last ran at ${dateText(task.endedMs)}`,
      ...exportDifferences({ ...task, tables: [] }),
    ].map((line) => printable(`${task.path}: ${line}`)),
  );
  if (tasks.length === 0) return paused.join("\n") || "there are no tasks";
  const subtasks = tasks.flatMap(({ path, subtasks, isAccepted }) =>
    subtasks.map((one) => [
      path,
      one.group,
      one.state,
      // The counts are stored in the tables, so they are known only after a SyncTool has read those.
      isAccepted === true ? progressText(one) : "",
      secondsText(one.lagSeconds),
      one.collector ?? "",
    ]),
  );
  const scope = tasks.map((task) => [
    ...[task.path, modeText(task), task.destination, task.state],
    ...[`${task.failedSubtasks} of ${task.subtasks.length}`, secondsText(task.lagSeconds)],
  ]);
  return [
    tableOf(["Path", "Group", "State", "Progress", "Lag", "Collector"], subtasks),
    "table scope",
    tableOf(["Path", "Mode", "Destination", "State", "Failed", "Lag"], scope),
    ...tasks.flatMap((task) => remarksOf(task).map((line) => printable(`${task.path}: ${line}`))),
    ...paused,
  ].join("\n");
}

/** Returns the failures, waits and warnings of a task. */
export function remarksOf(task: TaskReport): readonly string[] {
  const { failure, subtasks, start, isEmpty, from } = task;
  const waiting = Map.groupBy(subtasks, ({ reason }) => reason);
  waiting.delete(undefined);
  const waits = Array.from(waiting, ([reason, some]) => {
    const longest = secondsText(Math.max(...some.map(({ waitingSeconds = 0 }) => waitingSeconds)));
    return `${some.length === subtasks.length ? "all subtasks" : some.map(({ group }) => group).join(", ")} waiting for ${longest}: ${reason}`;
  });
  return [
    ...(failure === undefined
      ? waits
      : [`${failure.code}: ${failure.text}`, "after fixing the cause, run: synctool-helper.sh retry"]),
    ...(isEmpty === true ? [`no rows have matched so far: check the path${from === undefined ? "" : " and -ts"}`] : []),
    ...(start === "compared"
      ? [
          "the tables are older than their change feed: all rows are compared once, and the deletions that the cluster still retains are applied",
        ]
      : []),
    ...exportDifferences(task),
  ];
}

export function toolsText(tools: ExportsReport["tools"]): string {
  if (tools.length === 0) return "no SyncTool is running";
  const rows = tools.map((tool) => [
    tool.address,
    tool.role,
    dateText(tool.startedMs),
    tool.tasks,
    tool.destinations.join(", "),
  ]);
  return tableOf(["SyncTool", "Role", "Since", "Tasks", "Destinations"], rows);
}

export function collectorsText(collectors: ExportsReport["collectors"]): string {
  if (collectors.length === 0) return "no collector is running";
  return tableOf(
    ["Collector", "Nodes"],
    collectors.map(({ endpoint, nodes }) => [endpoint, nodes.join(", ")]),
  );
}

export function historyText({ tasks }: ExportHistory): string {
  if (tasks.length === 0) return "no task has ended";
  const rows = tasks.map((task) => [
    task.path,
    modeText(task),
    task.destination,
    task.user,
    task.outcome,
    dateText(task.endedMs),
  ]);
  return [
    tableOf(["Path", "Mode", "Destination", "User", "Outcome", "Ended"], rows),
    ...tasks.flatMap(({ path, reason }) => (reason === undefined ? [] : [printable(`${path}: ${reason}`)])),
  ].join("\n");
}
