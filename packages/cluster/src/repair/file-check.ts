import { hasCode } from "@ringtide/common";
import type { GroupReplica } from "../group/group-replica.ts";

/** Whether the replica has already marked this data file as damaged. */
export function isKnownDamage({ storage }: Pick<GroupReplica, "storage">, name: string): boolean {
  return storage?.damagedFiles().some((file) => file.name === name) === true;
}

/**
 * Checks a data file against its recorded digest, and returns true if it is damaged. A damaged file is marked, so that
 * other replicas serve reads until it is repaired. `digestOf` rejects with DISK_CORRUPT or DISK_NOT_FOUND if the file
 * cannot be read.
 */
export async function findDamage(
  replica: Pick<GroupReplica, "storage" | "snapshot">,
  name: string,
  digestOf: (path: string) => Promise<string>,
  signal: AbortSignal,
): Promise<boolean> {
  const { storage, snapshot } = replica;
  const file = storage?.files().find((one) => one.name === name);
  if (storage === undefined || file === undefined) return false;
  if (isKnownDamage(replica, name)) return true;
  try {
    if ((await digestOf(`${snapshot.directory}/${name}`)) === file.digest) return false;
  } catch (error) {
    if (!hasCode(error, "DISK_CORRUPT", "DISK_NOT_FOUND")) throw error;
  }
  // A compaction may have removed the file meanwhile. The storage knows that, and marks only a damaged file.
  await storage.verify(signal, { name });
  return isKnownDamage(replica, name);
}
