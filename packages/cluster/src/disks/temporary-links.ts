import type { Disk } from "@ringtide/common";

/**
 * The folder of a data directory for the hard links of backups and of open files. Earlier releases also remove a folder of
 * this name at startup, so no link keeps deleted data after a crash and a downgrade.
 */
export function temporaryLinksIn(directory: string): string {
  return `${directory}/backup-links`;
}

/** Removes the links that a killed process left. Call it before any data file is opened. */
export async function removeTemporaryLinks(disk: Disk, directory: string): Promise<void> {
  const folder = temporaryLinksIn(directory);
  if ((await disk.stat(folder)) !== undefined) await disk.removeDir(folder);
}
