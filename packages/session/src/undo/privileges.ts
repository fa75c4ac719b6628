import type { DeletionTarget } from "@ringtide/cluster";
import { PathPattern, parentOf } from "@ringtide/common";
import { type Need, on } from "../access/needs.ts";

/** Undoing needs the privileges of the deletion itself and those of writing the restored points. */
export function needsToUndo(target: DeletionTarget, into: string | undefined): readonly Need[] {
  if (target.kind === "ttl") return on("SET_STORAGE_GROUP", [target.path]);
  const isDatabase = target.kind === "database";
  const paths = isDatabase
    ? [target.path]
    : (target.filter?.scope ?? target.patterns.map((text) => PathPattern.fromLog(text).text));
  const deletes = on(isDatabase ? "DELETE_STORAGE_GROUP" : "DELETE_TIMESERIES", paths);
  if (into === undefined)
    return [...deletes, ...on("INSERT_TIMESERIES", paths), ...(isDatabase ? on("SET_STORAGE_GROUP", paths) : [])];
  const sources =
    !isDatabase && target.aliasesCount && target.filter?.scope === undefined ? paths.map(reachOfAlias) : paths;
  return [...deletes, ...on("READ_TIMESERIES", sources), ...on("INSERT_TIMESERIES", [into])];
}

/** The last node of a path may have been the alias of any series of its device. */
function reachOfAlias(path: string): string {
  const { isExact, nodes } = new PathPattern(path);
  return isExact && nodes.length > 2 ? parentOf(nodes) : path;
}
