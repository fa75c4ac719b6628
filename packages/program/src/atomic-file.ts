import { type FileHandle, open, rm, stat } from "node:fs/promises";
import { RingtideError } from "@ringtide/common";
import { createDisk, diskError } from "@ringtide/common/node";

export type Append = (content: string | Uint8Array) => Promise<void>;

/** Writes a file atomically: `fill` writes a temporary file, which replaces `path` once it is complete. */
export async function writeWhole<T>(path: string, fill: (append: Append) => Promise<T>): Promise<T> {
  const failed = (error: unknown): never => {
    throw diskError("write", path, error);
  };
  // The rename would replace a device or a pipe with a regular file.
  const older = await stat(path).catch((error: NodeJS.ErrnoException) =>
    error.code === "ENOENT" ? undefined : failed(error),
  );
  if (older?.isFile() === false)
    throw new RingtideError("CONFIG_INVALID_VALUE", `${path} exists and is not a regular file`);
  const newPath = `${path}.${process.pid}.new`;
  const file: FileHandle = await open(newPath, "w", older?.mode).catch(failed);
  try {
    const result = await fill((content) => file.writeFile(content).catch(failed));
    await file.close().catch(failed);
    await createDisk().rename(newPath, path);
    return result;
  } catch (error) {
    await file.close();
    await rm(newPath, { force: true });
    throw error;
  }
}
