import { durationText, ttlsFor } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import type { ExportDefinition, PausedArchive, Problem, TaskReport } from "@ringtide/proto";
import { readPathOf } from "../exports/rights.ts";
import { exportTool } from "./commands.ts";
import { exportsReport } from "./exports.ts";
import type { Evidence } from "./facts.ts";

/** Short waits are normal: programs restart, and object stores have brief outages. */
const MAX_WAITING_SECONDS = 300;

export function exportProblems(evidence: Evidence): readonly Problem[] {
  const { tasks, pausedArchives } = exportsReport(evidence);
  const ofTasks = tasks.flatMap((task) => [
    ...standstill(task, evidence),
    ...emptiness(task, evidence),
    ...expiring(task, evidence),
    ...losses(task, evidence),
  ]);
  return [...ofTasks, ...pausedArchives.flatMap((task) => [...expiring(task, evidence), ...losses(task, evidence)])];
}

function nameOf({ path, destination }: ExportDefinition): string {
  return `the export of ${path} to ${destination}`;
}

function standstill(task: TaskReport, evidence: Evidence): readonly Problem[] {
  if (task.failure !== undefined)
    return [
      {
        problem: "export-failed",
        text: `${nameOf(task)} has failed: ${task.failure.code}: ${task.failure.text}`,
        advice: `fix the cause, then run: synctool-helper.sh retry -t '${task.path}'`,
        commands: [exportTool(evidence, `retry -t ${shellQuoted(task.path)}`)],
      },
    ];
  const waiting = task.subtasks.filter(({ waitingSeconds = 0 }) => waitingSeconds >= MAX_WAITING_SECONDS);
  const [first] = waiting;
  if (first === undefined) return [];
  return [
    {
      problem: "export-waits",
      text: `${nameOf(task)} has waited for ${durationText((first.waitingSeconds ?? 0) * 1000)} in ${waiting.length} groups: ${first.reason}`,
      advice: "fix the cause; the task resumes automatically",
      commands: [exportTool(evidence, "status")],
    },
  ];
}

function emptiness(task: TaskReport, evidence: Evidence): readonly Problem[] {
  const ageMs = evidence.nowMs - task.createdMs;
  if (task.isEmpty !== true || ageMs < MAX_WAITING_SECONDS * 1000) return [];
  return [
    {
      problem: "export-empty",
      text: `${nameOf(task)} has found no rows since it was created ${durationText(ageMs)} ago`,
      advice: `check its path${task.from === undefined ? "" : " and -ts"}. If the task was created by mistake, run: synctool-helper.sh delete -t '${task.path}'`,
      commands: [exportTool(evidence, "status")],
    },
  ];
}

/** Expiry waits only for archives. Otherwise a forgotten task would fill the disk. */
function expiring(task: TaskReport | PausedArchive, evidence: Evidence): readonly Problem[] {
  const { ttls, nowMs } = evidence;
  const path = readPathOf(task.path);
  const ttlMs = Math.min(...ttlsFor(ttls, path).map((ttl) => ttl.ttlMs));
  const lagMs = task.lagSeconds === undefined ? nowMs - task.createdMs : task.lagSeconds * 1000;
  if (task.isArchive) return lagMs < ttlMs ? [] : [delayedExpiry(task, lagMs, evidence)];
  if (lagMs < ttlMs / 2) return [];
  return [
    {
      problem: "export-behind",
      text: `${nameOf(task)} is ${durationText(lagMs)} behind, and rows expire after ${durationText(ttlMs)} even if they were not exported`,
      advice: "synctool-helper.sh status shows what it is waiting for. Use SET TTL to keep the rows longer",
      commands: [exportTool(evidence, "status")],
    },
  ];
}

function delayedExpiry(task: TaskReport | PausedArchive, lagMs: number, evidence: Evidence): Problem {
  const remedy =
    "isPaused" in task
      ? "run export-parquet.sh --archive again"
      : "synctool-helper.sh status shows what it is waiting for";
  return {
    problem: "export-behind",
    text: `${nameOf(task)} is an archive and ${durationText(lagMs)} behind. Expired rows stay on disk for it, and are lost if disk space runs low or a statement deletes them`,
    advice: `${remedy}. If the archive is no longer needed, run: synctool-helper.sh delete -t ${shellQuoted(task.path)}`,
    commands: [exportTool(evidence, "status")],
  };
}

function losses(task: TaskReport | PausedArchive, evidence: Evidence): readonly Problem[] {
  const { lost, missesDeletions, path } = task;
  const texts = [
    ...(lost === undefined
      ? []
      : [`points from ${lost.from} to ${lost.to} expired before ${nameOf(task)} copied them`]),
    ...(missesDeletions ? [`too many deletions were pending for ${nameOf(task)}, and some were dropped`] : []),
  ];
  const advice = `the tables will not be corrected. To acknowledge the loss, run: synctool-helper.sh retry -t '${path}'`;
  return texts.map((text) => ({
    problem: "export-lost",
    text,
    advice,
    commands: [exportTool(evidence, `retry -t ${shellQuoted(path)}`)],
  }));
}
