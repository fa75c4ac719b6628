import { durationText } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import type { Evidence } from "./facts.ts";

const HOUR_MS = 3_600_000;

/** Reports nothing before the first backup, because not every cluster needs backups. */
export function backupProblems({ lastBackup, backupMaxAgeHours = 0, nowMs }: Evidence): readonly Problem[] {
  const ageMs = nowMs - (lastBackup?.beganMs ?? nowMs);
  if (backupMaxAgeHours === 0 || (ageMs >= -HOUR_MS && ageMs <= backupMaxAgeHours * HOUR_MS)) return [];
  if (ageMs < 0) {
    return [
      {
        problem: "backup-old",
        text: `the last successful backup is dated ${durationText(-ageMs)} in the future, so its age is unknown`,
        advice: "check the clocks, finish a pending upgrade, and create a new backup",
        commands: ["sbin/backup.sh --help"],
      },
    ];
  }
  return [
    {
      problem: "backup-old",
      text: `the last successful backup is ${durationText(ageMs)} old, and backup_max_age_hours is ${backupMaxAgeHours}`,
      advice: "check the log of the job that runs backup.sh. If this cluster no longer needs backups, set the key to 0",
      commands: ["sbin/backup.sh --help"],
    },
  ];
}
