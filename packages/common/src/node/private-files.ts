/* On Windows, modes such as 0600 have no effect, and by default all users can read a new directory on `C:/`. */

import { existsSync } from "node:fs";
import { mkdir, rmdir } from "node:fs/promises";
import { RingtideError } from "../errors.ts";
import { guarded } from "./disk-errors.ts";
import { hasFileModes, restrictAccessList } from "./platform/files.ts";
import { PLATFORM, type Platform } from "./platform/platform.ts";

/** Protects a new file that is still empty, on a platform where its mode does not. */
export async function protectFile(path: string, platform: Platform = PLATFORM): Promise<void> {
  if (hasFileModes(platform)) return;
  await restrictAccessList(path, "file").catch((error: unknown) => {
    throw unprotected(path, error, "use a directory on an NTFS drive");
  });
}

/**
 * On a platform without modes, creates a directory for secrets that only its owner and the administrators can access.
 * An existing directory keeps the access list that its creator chose. Does nothing on other platforms.
 */
export async function protectNewDirectory(path: string, platform: Platform = PLATFORM): Promise<void> {
  if (hasFileModes(platform)) return;
  if (existsSync(path)) return;
  await guarded("mkdir", path, () => mkdir(path, { recursive: true }));
  try {
    await restrictAccessList(path, "directory");
  } catch (error) {
    // Otherwise the next attempt would accept the directory as it is.
    await guarded("rmdir", path, () => rmdir(path));
    throw unprotected(path, error, "create the directory yourself, and deny other users access to it");
  }
}

function unprotected(path: string, error: unknown, advice: string): RingtideError {
  const reason = (error instanceof Error ? error.message : String(error)).trim().split("\n").at(-1);
  return new RingtideError("DISK_DENIED", `icacls cannot restrict access to ${path} (${reason}): ${advice}`, {
    details: { path },
    cause: error,
  });
}
