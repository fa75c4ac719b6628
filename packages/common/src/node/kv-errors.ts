import { asRingtideError, type ErrorCode, RingtideError } from "../errors.ts";
import { spaceOf } from "./disk-errors.ts";
import { translatesErrors } from "./platform/files.ts";
import { PLATFORM, type Platform } from "./platform/platform.ts";

/** A full disk is rarely at 0 bytes: LevelDB removes the table that it failed to write, and other files come and go. */
const FULL_BELOW_BYTES = 64 * 1024 * 1024;

/** Converts a LevelDB error. The code may be on its cause, because opening wraps the original error. */
export async function kvError(
  directory: string,
  operation: string,
  error: unknown,
  platform: Platform = PLATFORM,
): Promise<RingtideError> {
  if (error instanceof RingtideError) return error;
  for (let at: unknown = error; at instanceof Error; at = at.cause) {
    const code = "code" in at ? at.code : undefined;
    const text = `${operation} of the key-value store in ${directory} failed: ${at.message}`;
    const options = { details: { directory, operation }, cause: error };
    if (code === "LEVEL_LOCKED")
      return new RingtideError("DATA_DIR_IN_USE", `${directory} is in use by another node`, options);
    if (code === "LEVEL_CORRUPTION") return new RingtideError("DISK_CORRUPT", text, options);
    if (code === "LEVEL_IO_ERROR") return new RingtideError(await codeOf(at, directory, platform), text, options);
  }
  return asRingtideError(error);
}

/** Classifies an I/O error by its message or by the free space, because LevelDB does not pass on the errno. */
async function codeOf({ message }: Error, directory: string, platform: Platform): Promise<ErrorCode> {
  if (/no space left on device|disk quota exceeded|not enough space on the disk/i.test(message)) return "DISK_FULL";
  if (/permission denied|not permitted|read-only file system|access is denied/i.test(message)) return "DISK_DENIED";
  return translatesErrors(platform) && (await isFull(directory)) ? "DISK_FULL" : "DISK_IO";
}

async function isFull(directory: string): Promise<boolean> {
  try {
    return (await spaceOf(directory)).freeBytes < FULL_BELOW_BYTES;
  } catch {
    return false; // the disk has failed, which the original error reports
  }
}
