import { existsSync } from "node:fs";
import { RingtideError } from "../errors.ts";

/** True for a node's second or later data directory. It has replicas, but not the files that identify the node. */
export function isOtherDataDirectory(directory: string): boolean {
  return existsSync(`${directory}/disk.json`);
}

/** Rejects a directory through which a program cannot reach the node. `setting` is the key or flag that named it. */
export function requireFirstDataDirectory(directory: string, setting: string): void {
  if (!isOtherDataDirectory(directory)) return;
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `${directory} is not the first data directory of its node: set ${setting} to the first one in the node's data_dirs`,
  );
}
