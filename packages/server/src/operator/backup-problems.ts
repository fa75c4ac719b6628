import { durationText } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import type { Evidence } from "./facts.ts";

const HOUR_MS = 3_600_000;

/** Reports nothing before the first backup, because not every cluster needs backups. */
export function backupProblems({ lastBackup, backupMaxAgeHours = 0, nowMs }: Evidence): readonly Problem[] {
  const ageMs = nowMs - (lastBackup?.beganMs ?? nowMs);
  if (backupMaxAgeHours === 0 || ageMs <= backupMaxAgeHours * HOUR_MS) return [];
  return [
    {
      problem: "backup-old",
      text: `the last successful backup is ${durationText(ageMs)} old, and backup_max_age_hours is ${backupMaxAgeHours}`,
      advice: "check the log of the job that runs backup.sh. If this cluster no longer needs backups, set the key to 0",
      commands: ["sbin/backup.sh --help"],
    },
  ];
}
