import { constants, copyFile } from "node:fs/promises";
import { basename, dirname, relative } from "node:path";
import { type Disk, makeDirectory } from "@ringtide/common";
import { absolutePath, asDiskError, syncNeedsWriteAccess } from "@ringtide/common/node";

/** The actions of IoTDB's load script for a file that has been processed. */
export const ACTIONS = ["none", "mv", "cp", "delete"] as const;
type Action = (typeof ACTIONS)[number];

/** The suffixes of a TsFile's companion files, and of the file itself. */
const ENDINGS = [".mods", ".mods2", ".resource", ""];

/** Returns a file's path relative to its source directory. Base names alone may collide. */
export function shortName(path: string, sources: readonly string[]): string {
  const source = sources.map((one) => absolutePath(one)).find((one) => path.startsWith(`${one}/`));
  return source === undefined ? basename(path) : relative(source, path);
}

/** Copies, moves or deletes a TsFile and its companion files. Returns false and does nothing if a target exists. */
export async function dispose(
  disk: Disk,
  path: string,
  action: Exclude<Action, "none">,
  target: string,
): Promise<boolean> {
  const endings: string[] = [];
  for (const ending of ENDINGS) {
    if (action !== "delete" && (await disk.stat(target + ending)) !== undefined) return false;
    if ((await disk.stat(path + ending)) !== undefined) endings.push(ending);
  }
  if (action !== "delete") {
    await makeDirectory(disk, dirname(target));
    for (const ending of endings) await copy(disk, path + ending, target + ending);
    await disk.syncDir(dirname(target));
  }
  // Delete the TsFile first: if it were left without its deletions, loading it would bring deleted rows back.
  if (action !== "cp") for (const ending of endings.toReversed()) await disk.unlink(path + ending);
  return true;
}

async function copy(disk: Disk, from: string, to: string): Promise<void> {
  await copyFile(from, to, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE).catch((error: unknown) => {
    throw asDiskError(error);
  });
  const file = await disk.open(to, syncNeedsWriteAccess() ? "readWrite" : "read");
  await file.datasync().finally(() => file.close());
}
