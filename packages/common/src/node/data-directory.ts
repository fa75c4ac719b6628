import { existsSync } from "node:fs";
import { hasCode, RingtideError } from "../errors.ts";
import type { Disk } from "../ports/index.ts";
import { NO_HARD_LINKS } from "./disk-errors.ts";
import { requiresHardLinksAtStart } from "./platform/files.ts";
import { requireLocalDirectory } from "./platform/paths.ts";
import { PLATFORM, type Platform } from "./platform/platform.ts";
import { protectNewDirectory } from "./private-files.ts";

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

/** Checks and protects a data directory before a node or a restore first writes to it. Only Windows needs this. */
export async function prepareDataDirectory(
  disk: Disk,
  directory: string,
  platform: Platform = PLATFORM,
): Promise<void> {
  requireLocalDirectory(directory, "data_dirs", platform);
  await protectNewDirectory(directory, platform);
  if (requiresHardLinksAtStart(platform)) await requireHardLinks(disk, directory);
}

async function requireHardLinks(disk: Disk, directory: string): Promise<void> {
  const probe = `${directory}/hard-link-probe`;
  await disk.removeDir(probe);
  try {
    await disk.mkdir(probe);
    await (await disk.open(`${probe}/file`, "create")).close();
    await disk.link(`${probe}/file`, `${probe}/link`);
  } catch (error) {
    // A node must start on a full disk, so that it can serve reads and delete data.
    if (hasCode(error, "DISK_FULL")) return;
    if (!hasCode(error, "DISK_IO") || !NO_HARD_LINKS.includes(error.details["errno"])) throw error;
    throw new RingtideError(
      "UNSUPPORTED",
      `${directory} is on a file system without hard links, such as FAT or exFAT. Snapshots, backups and repair need them: use a directory on an NTFS drive`,
      { details: { directory }, cause: error },
    );
  } finally {
    await disk.removeDir(probe);
  }
}
