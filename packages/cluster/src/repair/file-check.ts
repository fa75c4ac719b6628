import { hasCode } from "@ringtide/common";
import type { GroupReplica } from "../group/group-replica.ts";

/** True when the replica knows that this data file is damaged. */
export function isKnownDamage({ storage }: Pick<GroupReplica, "storage">, name: string): boolean {
  return storage?.damagedFiles().some((file) => file.name === name) === true;
}

/**
 * Compares a data file with what the replica knows of it. Returns true when it is damaged. It is then marked, so that
 * others answer until it is mended. `digestOf` rejects with DISK_CORRUPT or DISK_NOT_FOUND when it cannot be read.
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
  // A merge may have removed the file meanwhile. The storage knows, and marks the file only if it is damaged.
  await storage.verify(signal, { name });
  return isKnownDamage(replica, name);
}
