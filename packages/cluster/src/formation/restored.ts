import { type Disk, RingtideError, readSealedJson, sealedJson } from "@ringtide/common";
import { addressText, type FormationRecord, type Restored } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";

/**
 * What a restore has put into a data directory, until its cluster has formed. The seeds form it as they form any other, so it
 * gets an identity of its own each time. They do so only when all of them have the same plan.
 */
export interface RestorePlan extends Pick<FormationRecord, "clusterName" | "replicas" | "formedAtVersion"> {
  /** Says for people which backup it is, and how it was restored. The same for the same plan only. */
  readonly text: string;
  /** As seed_nodes has them. A node's place in this list is its id. */
  readonly seeds: string;
  /** The keys of the configuration that the rows depend on. */
  readonly keys: Readonly<Record<string, string>>;
  readonly restored: Restored;
}

export interface RestoreNote {
  readonly plan: RestorePlan;
  /** The directory has all that the plan gives to its node. */
  readonly isWhole: boolean;
  /** That node, as a seed is written. */
  readonly self: string;
}

export const RESTORE_FILE = "restore.json";

/** Undefined when the directory has none. */
export async function readRestoreNote(disk: Disk, directory: string): Promise<RestoreNote | undefined> {
  const path = `${directory}/${RESTORE_FILE}`;
  const fields = await readSealedJson(disk, path);
  if (fields === undefined) return undefined;
  if (fields["format"] === 1) return fields as unknown as RestoreNote;
  throw new RingtideError("FORMAT_UNKNOWN", `${path} has format ${String(fields["format"])}; this version knows 1`);
}

export function writeRestoreNote(disk: Disk, directory: string, note: RestoreNote): Promise<void> {
  return disk.replaceFile(`${directory}/${RESTORE_FILE}`, sealedJson({ format: 1, ...note }));
}

/**
 * The plan by which a directory that is in no cluster yet was restored. Undefined when it was not. DATA_DIR_FOREIGN when the
 * restore has not ended, or was made for another configuration.
 */
export async function restorePlanIn(options: ClusterOptions): Promise<RestorePlan | undefined> {
  const { dataDirectory, agreement, addresses } = options;
  const note = await readRestoreNote(options.ports.disk, dataDirectory);
  if (note === undefined) return undefined;
  const refuse = (why: string) => new RingtideError("DATA_DIR_FOREIGN", `${dataDirectory} ${why}`);
  if (!note.isWhole) throw refuse("has a part of a backup: run restore.sh again, and it goes on");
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
