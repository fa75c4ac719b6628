import { type Disk, RingtideError, readSealedJson, sealedJson } from "@ringtide/common";
import { addressText, type FormationRecord, type Restored } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";

/**
 * Describes a restore in a data directory, until its cluster has formed. Restored seeds form a cluster like any others,
 * so each attempt gets its own identity, and they do so only if all have the same plan.
 */
export interface RestorePlan extends Pick<FormationRecord, "clusterName" | "replicas" | "formedAtVersion"> {
  /** Describes the backup and the restore options for people. Seeds also compare it, so it identifies the plan. */
  readonly text: string;
  /** The value of seed_nodes. A node's position in this list is its id. */
  readonly seeds: string;
  /** The configuration keys that the restored rows depend on. */
  readonly keys: Readonly<Record<string, string>>;
  readonly restored: Restored;
}

export interface RestoreNote {
  readonly plan: RestorePlan;
  /** The directory has everything that the plan assigns to its node. */
  readonly isWhole: boolean;
  /** The addresses of the node that owns this directory, in the format of seed_nodes. */
  readonly self: string;
}

export const RESTORE_FILE = "restore.json";

/** Returns undefined if the directory has no restore note. */
export async function readRestoreNote(disk: Disk, directory: string): Promise<RestoreNote | undefined> {
  const path = `${directory}/${RESTORE_FILE}`;
  const fields = await readSealedJson(disk, path);
  if (fields === undefined) return undefined;
  if (fields["format"] === 1) return fields as unknown as RestoreNote;
  throw new RingtideError(
    "FORMAT_UNKNOWN",
    `${path} has format ${String(fields["format"])}; this release reads format 1`,
  );
}

export function writeRestoreNote(disk: Disk, directory: string, note: RestoreNote): Promise<void> {
  return disk.replaceFile(`${directory}/${RESTORE_FILE}`, sealedJson({ format: 1, ...note }));
}

/**
 * Returns the plan from which a directory without a cluster was restored, if any. Throws DATA_DIR_FOREIGN if the
 * restore is incomplete, or was made for a different configuration.
 */
export async function restorePlanIn(options: ClusterOptions): Promise<RestorePlan | undefined> {
  const { dataDirectory, agreement, addresses } = options;
  const note = await readRestoreNote(options.ports.disk, dataDirectory);
  if (note === undefined) return undefined;
  const refuse = (why: string) => new RingtideError("DATA_DIR_FOREIGN", `${dataDirectory} ${why}`);
  if (!note.isWhole) throw refuse("has only a part of a backup: run restore.sh again to resume");
  if (options.join !== undefined) throw refuse("was restored for a new cluster: start its node with start-node.sh");
  const { plan, self } = note;
  if (self.toLowerCase() !== addressText(addresses).toLowerCase())
    throw refuse(`was restored for the node ${self}, and this one is ${addressText(addresses)}`);
  const wanted = { ...plan.keys, cluster_name: plan.clusterName, seed_nodes: plan.seeds };
  for (const [key, value] of Object.entries(wanted))
    if (agreement[key] !== value)
      throw refuse(`was restored with ${key} '${value}', and the configuration says '${agreement[key]}'`);
  return plan;
}
