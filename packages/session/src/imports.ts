import { type ClusterFront, requireWritable, type Written } from "@ringtide/cluster";
import { RingtideError } from "@ringtide/common";
import type { ImportCommand, ImportItem } from "@ringtide/engine";
import type { Guard } from "./access/guard.ts";
import type { Need } from "./access/needs.ts";
import type { Principal } from "./access/principal.ts";

/** A part of a range that another cluster sends. */
export interface SentImport {
  readonly principal: Principal;
  /** All of it lies at or below this path. */
  readonly path: string;
  readonly command: ImportCommand;
}

/** The audit has this as what the sender asked for. */
export const IMPORT = "rows of another cluster";

/** What a sender needs for rows and series below a path. */
export function needsOfImport(path: string): readonly Need[] {
  return [
    { privilege: "INSERT_TIMESERIES", path },
    { privilege: "CREATE_TIMESERIES", path },
  ];
}

/** Takes rows of another cluster for a user. */
export async function takeImport(
  { principal, path, command }: SentImport,
  { cluster, guard }: { readonly cluster: ClusterFront; readonly guard: Guard },
): Promise<Written> {
  guard.requireCurrent(principal);
  const deletes = command.items.some(({ kind }) => kind === "deletion");
  await guard.require(principal, deletes ? [{ privilege: "DELETE_TIMESERIES", path }] : needsOfImport(path), IMPORT);
  requireWritable(cluster.metaState);
  const source = cluster.metaState.sources.get(command.origin.feed);
  // Who has rights on another path only must not move on what this source has sent.
  if (source !== undefined && source.targetPath !== path)
    throw new RingtideError(
      "SOURCE_MISMATCH",
      `the rows of ${source.clusterName} go to ${source.targetPath}, not to ${path}`,
    );
  const end = guard.limits.begin(principal.name, bytesOf(command.items));
  try {
    const written = await cluster.data.write(command, undefined);
    if (deletes) guard.note(principal, "deletes", `${command.items.length} deletions of another cluster below ${path}`);
    return written;
  } finally {
    end();
  }
}

function bytesOf(items: readonly ImportItem[]): number {
  return items.reduce((bytes, item) => bytes + (item.kind === "rows" ? item.block.length : 0), 0);
}
