import { durationText } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import type { Evidence } from "./facts.ts";

const HOUR_MS = 3_600_000;

/** Says nothing before the first backup: not every cluster needs one. */
export function backupProblems({ lastBackup, backupMaxAgeHours = 0, nowMs }: Evidence): readonly Problem[] {
  const ageMs = nowMs - (lastBackup?.beganMs ?? nowMs);
  if (backupMaxAgeHours === 0 || ageMs <= backupMaxAgeHours * HOUR_MS) return [];
  return [
    {
      problem: "backup-old",
      text: `the last good backup is ${durationText(ageMs)} old, and backup_max_age_hours is ${backupMaxAgeHours}`,
      advice: "look at the log of what runs backup.sh. If this cluster needs no backups any more, set the key to 0",
    },
  ];
}
