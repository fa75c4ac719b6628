import { type CancelReport, type MovesReport, type NewReplica, operate } from "@ringtide/client";
import { bytesText, durationText } from "@ringtide/common";
import type { Command } from "./command.ts";
import { table } from "./table.ts";
import { nodesText, noticeLines } from "./text.ts";

export const moves: Command = {
  usage: "moves",
  describe: "show the progress of replica moves, or pause, resume or cancel them",
  options: {
    pause: { type: "boolean", conflicts: ["resume", "cancel"], describe: "start no new moves" },
    resume: { type: "boolean", conflicts: "cancel", describe: "resume paused moves" },
    cancel: { type: "boolean", describe: "revert all running moves, and pause" },
  },
  run: async ({ address, access, args }) => {
    if (args["cancel"] === true) {
      const report = await operate(address, { do: "cancel" }, access);
      return { json: { ...report, isPaused: true }, text: cancelText(report) };
    }
    if (args["pause"] === true || args["resume"] === true) {
      const isPaused = args["pause"] === true;
      const { changed } = await operate(address, { do: "pause", isPaused }, access);
      return { json: { changed, isPaused }, text: pauseText(isPaused, changed) };
    }
    const report = await operate(address, { do: "moves" }, access);
    return { json: report, text: movesText(report) };
  },
};

const RESUME = "run nodetool moves --resume to continue";

function cancelText({ cancelled }: CancelReport): string {
  const what =
    cancelled.length === 0 ? "no group was moving" : `${cancelled.join(", ")}: the replicas stay where they were`;
  return `${what}\nMoves are now paused: ${RESUME}`;
}

function pauseText(isPaused: boolean, changed: boolean): string {
  if (!isPaused) return changed ? "moves resumed" : "moves were not paused";
  const what = changed ? "moves are paused" : "moves were already paused";
  return `${what}: running moves will finish, and no new ones start; ${RESUME}`;
}

export function movesText(report: MovesReport): string {
  const { moves: running, waiting, splitting, leaving, isPaused, missingBytes, msLeft } = report;
  const lines: string[] = [];
  if (running.length + waiting.length === 0) lines.push("no moves in progress");
  else {
    const rows = table(["Group", "From", "To", "State", "Size", "To copy", "Time left"]);
    for (const { group, from, to, replicas, bytes, msLeft: ms } of running) {
      const missing = replicas.reduce((sum, replica) => sum + replica.missingBytes, 0);
      const state = replicas.map(stateText).join("\n") || "gives one up";
      rows.push([group, nodesText(from), nodesText(to), state, bytesText(bytes), bytesText(missing), durationText(ms)]);
    }
    for (const { group, from, to, bytes } of waiting)
      rows.push([group, nodesText(from), nodesText(to), "planned", bytesText(bytes), bytesText(bytes * to.length), ""]);
    lines.push(rows.toString());
    lines.push(`${bytesText(missingBytes)} to copy, about ${durationText(msLeft)} left`);
  }
  if (splitting.length > 0) lines.push(`to split first: ${splitting.join(", ")}`);
  for (const node of leaving) lines.push(`node ${node} is being removed`);
  lines.push(...noticeLines(report.notices));
  if (isPaused) lines.push(`moves are paused: ${RESUME}`);
  return lines.join("\n");
}

function stateText({ state, bytes, missingBytes, behind }: NewReplica): string {
  switch (state) {
    case "down":
      return "node is down";
    case "stopped":
      return "has stopped";
    case "waits":
      return "waits";
    case "files":
      return `files ${Math.floor((1 - missingBytes / Math.max(1, bytes)) * 100)} %`;
    case "log":
      return `log, ${behind} left`;
    case "ready":
      return "has all";
  }
}
