import type { RunningCluster } from "@ringtide/cluster";
import { PathPattern } from "@ringtide/common";
import type { ExportOrder } from "@ringtide/proto";

/** Reading alone must not be enough for a copy that goes on for ever. */
export function needsToExport(path: string) {
  return [{ privilege: "EXPORT" }, { privilege: "READ_TIMESERIES", path: readPathOf(path) }] as const;
}

/** Wildcards are never granted. */
export function readPathOf(path: string): string {
  return new PathPattern(path).exactPrefix.join(".") || "root";
}

/** Why the creator of a task may not export its rows any more. Undefined: he may. */
export function denialOf({ metaState: { access } }: RunningCluster, { user, path }: ExportOrder): string | undefined {
  const advice = "or delete the task and create it as another user";
  if (!access.hasUser(user)) return `its creator ${user} was dropped: create that user again, ${advice}`;
  if (!access.may(user, "EXPORT")) return `its creator ${user} lacks the privilege EXPORT: grant it, ${advice}`;
  if (access.may(user, "READ_TIMESERIES", readPathOf(path))) return undefined;
  return `its creator ${user} lacks the privilege READ_TIMESERIES on ${readPathOf(path)}: grant it, ${advice}`;
}
