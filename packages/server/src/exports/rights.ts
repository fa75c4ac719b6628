import type { RunningCluster } from "@ringtide/cluster";
import { PathPattern } from "@ringtide/common";
import type { ExportDefinition } from "@ringtide/proto";

/** The read privilege alone must not be enough to start a permanent export. */
export function needsToExport(path: string) {
  return [{ privilege: "EXPORT" }, { privilege: "READ_TIMESERIES", path: readPathOf(path) }] as const;
}

/** Returns the prefix of `path` before any wildcard, because privileges are never granted on wildcards. */
export function readPathOf(path: string): string {
  return new PathPattern(path).prefixPath;
}

/** Returns why the creator of a task may no longer export its rows, or undefined if the export is still allowed. */
export function denialOf(
  { metaState: { access } }: RunningCluster,
  { user, path }: ExportDefinition,
): string | undefined {
  const advice = "or delete the task and create it as another user";
  if (!access.hasUser(user)) return `its creator ${user} was dropped: create that user again, ${advice}`;
  if (!access.may(user, "EXPORT")) return `its creator ${user} lacks the privilege EXPORT: grant it, ${advice}`;
  if (access.may(user, "READ_TIMESERIES", readPathOf(path))) return undefined;
  return `its creator ${user} lacks the privilege READ_TIMESERIES on ${readPathOf(path)}: grant it, ${advice}`;
}
