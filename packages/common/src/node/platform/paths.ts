/*
 * Ringtide joins, splits and compares paths at forward slashes, which Windows accepts too. So every path from a flag, a
 * configuration file or `node:path` is converted where it enters.
 */

import { posix, win32 } from "node:path";
import { fileURLToPath } from "node:url";
import { RingtideError } from "../../errors.ts";
import { isForbiddenOnWindows } from "../../file-names.ts";
import { PLATFORM, type Platform } from "./platform.ts";

/** Outside Windows, a backslash is an ordinary character of a name. */
export function withForwardSlashes(path: string, platform: Platform = PLATFORM): string {
  return platform === "windows" ? path.replaceAll("\\", "/") : path;
}

/** Resolves `path` against `base`. On Windows, the result has the form `C:/data`, or `//server/share/data`. */
export function absolutePath(path: string, base = ".", platform: Platform = PLATFORM): string {
  if (platform !== "windows") return posix.resolve(base, path);
  return withForwardSlashes(win32.resolve(base, path), platform).replace(/^[a-z]:/, (drive) => drive.toUpperCase());
}

/** Changes a name that the platform does not allow for a file, such as an IPv6 address or the host `aux.example.com`. */
export function allowedFileName(name: string, platform: Platform = PLATFORM): string {
  if (platform !== "windows" || !isForbiddenOnWindows(name)) return name;
  // The prefix ends the special meaning of a device's name.
  return `_${name.replaceAll(/[^\w.-]|\.$/g, "_")}`;
}

/** The URL of a result of `absolutePath`. Only on Windows can that begin with a drive letter or a server. */
export function fileUrlOf(path: string): string {
  const prefix = path.startsWith("//") ? "file:" : path.startsWith("/") ? "file://" : "file:///";
  return prefix + encodeURI(path);
}

/** The absolute path of a `file:` URL. */
export function pathOfFileUrl(url: string, platform: Platform = PLATFORM): string {
  const windows = platform === "windows";
  if (windows && !/^file:\/\/(?:[^/]|\/[a-z](?::|%3a))/i.test(url))
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `${url} has no drive letter: on Windows, use a directory such as C:/lake or file:///C:/lake, and map a network share to a drive`,
    );
  // `fileUrlOf` leaves this character of a name as it is, like released versions.
  const path = fileURLToPath(windows ? url.replaceAll("#", "%23") : url, { windows });
  // Without a slash, `C:` would mean the working directory on that drive.
  return absolutePath(path.replace(/^[a-z]:$/i, "$&/"), ".", platform);
}

/** Rejects an absolute path that cannot hold a node's data. `setting` is the key or flag that named it. */
export function requireLocalDirectory(directory: string, setting: string, platform: Platform = PLATFORM): void {
  if (platform !== "windows") return;
  if (directory.startsWith("//"))
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `${directory} is a UNC path, and a network share does not guarantee syncs and locks: set ${setting} to a directory on a local drive, such as C:/ringtide/data`,
    );
  // Windows keeps its own files there, and all users can read what is created there.
  if (/^[A-Z]:\/$/.test(directory))
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `${directory} is the root of a drive: set ${setting} to a directory on it, such as ${directory}ringtide`,
    );
}
