import { asRingtideError, type ErrorCode, RingtideError } from "../errors.ts";

/** Converts a LevelDB error. The code may be on its cause, because opening wraps the original error. */
export function kvError(directory: string, operation: string, error: unknown): RingtideError {
  if (error instanceof RingtideError) return error;
  for (let at: unknown = error; at instanceof Error; at = at.cause) {
    const code = "code" in at ? at.code : undefined;
    const text = `${operation} of the key-value store in ${directory} failed: ${at.message}`;
    const options = { details: { directory, operation }, cause: error };
    if (code === "LEVEL_LOCKED")
      return new RingtideError("DATA_DIR_IN_USE", `${directory} is in use by another node`, options);
    if (code === "LEVEL_CORRUPTION") return new RingtideError("DISK_CORRUPT", text, options);
    if (code === "LEVEL_IO_ERROR") return new RingtideError(codeOf(at), text, options);
  }
  return asRingtideError(error);
}

/** Classifies an I/O error by its message, because LevelDB does not pass on the errno. */
function codeOf({ message }: Error): ErrorCode {
  if (/no space left on device|disk quota exceeded/i.test(message)) return "DISK_FULL";
  return /permission denied|not permitted|read-only file system/i.test(message) ? "DISK_DENIED" : "DISK_IO";
}
