import { type ClusterApi, requireWritable, type Written } from "@ringtide/cluster";
import { RingtideError } from "@ringtide/common";
import type { ImportCommand, ImportItem } from "@ringtide/engine";
import { typeChangeFor } from "@ringtide/tsfile";
import type { Guard } from "./access/guard.ts";
import type { Need } from "./access/needs.ts";
import type { Principal } from "./access/principal.ts";
import type { WriteGate } from "./write-gate.ts";

/** Part of a change range that a source cluster sends. */
export interface SentImport {
  readonly principal: Principal;
  /** The target path, at or below which all its data is written. */
  readonly path: string;
  readonly command: ImportCommand;
  /** Aborted when the sync client disconnects. */
  readonly signal?: AbortSignal;
}

/** The audit log's `what` for an import. Filters select by it, so do not reword it. */
export const IMPORT = "rows of another cluster";

/** Returns the privileges that a sync client needs to write rows and series below a path. */
export function needsOfImport(path: string): readonly Need[] {
  return [
    { privilege: "INSERT_TIMESERIES", path },
    { privilege: "CREATE_TIMESERIES", path },
  ];
}

/** Writes rows from a source cluster on behalf of a user. */
export async function takeImport(
  { principal, path, command, signal }: SentImport,
  { cluster, guard, gate }: { readonly cluster: ClusterApi; readonly guard: Guard; readonly gate: WriteGate },
): Promise<Written> {
  guard.requireCurrent(principal);
  const deletes = command.items.some(({ kind }) => kind === "deletion");
  await guard.require(principal, deletes ? [{ privilege: "DELETE_TIMESERIES", path }] : needsOfImport(path), IMPORT);
  requireWritable(cluster.metaState);
  const source = cluster.metaState.sources.get(command.origin.feed);
  // A user with privileges only on another path must not advance this source's position.
  if (source !== undefined && source.targetPath !== path)
    throw new RingtideError(
      "SOURCE_MISMATCH",
      `the rows of ${source.clusterName} go to ${source.targetPath}, not to ${path}`,
    );
  if (
    command.items.some(
      (item) =>
        item.kind === "series" &&
        item.widenedFrom !== undefined &&
        typeChangeFor(item.widenedFrom, item.type) !== "integerToDouble",
    )
  )
    throw new RingtideError(
      "FRAME_MALFORMED",
      "the sync protocol marks only integer series that became DOUBLE as widened",
    );
  const bytes = bytesOf(command.items);
  const end = guard.limits.begin(principal.name, bytes);
  try {
    // If a series cannot be widened here, its rows are rejected and reported when they arrive.
    const paths = command.items.flatMap((item) =>
      item.kind === "series" && item.widenedFrom !== undefined ? item.path : [],
    );
    if (paths.length > 0 && source !== undefined) await cluster.data.widen({ paths, onlyInferred: false });
    if (deletes) await cluster.deletions.listSynced(command, principal.name);
    const sender = { user: principal.name, protocol: "sync", ...(signal && { abandoned: () => signal }) } as const;
    const written = await gate.run(sender, bytes, () => cluster.data.write(command, undefined));
    if (deletes) guard.note(principal, "deletes", `${command.items.length} deletions of another cluster below ${path}`);
    return written;
  } finally {
    end();
  }
}

function bytesOf(items: readonly ImportItem[]): number {
  return items.reduce((bytes, item) => bytes + (item.kind === "rows" ? item.block.length : 0), 0);
}
