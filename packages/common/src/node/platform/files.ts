/* How file systems differ: syncs, files that other programs hold open, and access rights. */

import { execFile } from "node:child_process";
import { constants, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { PLATFORM, type Platform } from "./platform.ts";

/** True if /proc and /sys describe this process. On Windows, any user could create directories with these names. */
export function hasProcFileSystem(platform: Platform = PLATFORM): boolean {
  return platform === "linux";
}

/** True if `statfs` may report a transfer size that differs from the unit of its counts. */
export function hasTwoBlockSizes(platform: Platform = PLATFORM): boolean {
  return platform === "linux";
}

/** True if a descriptor may be a socket, pipe or terminal that can be made non-blocking. */
export function hasNonBlockingDescriptors(platform: Platform = PLATFORM): boolean {
  return platform !== "windows";
}

/**
 * True if O_DSYNC and plain fsync make data durable. On macOS, both leave it in the drive's cache, and on Windows,
 * Node.js has no O_DSYNC. The syncs of Node.js flush that cache on every platform.
 */
export function hasDurableWrites(platform: Platform = PLATFORM): boolean {
  return platform === "linux";
}

/** Windows syncs a file or directory only through a handle with write access. */
export function syncNeedsWriteAccess(platform: Platform = PLATFORM): boolean {
  return platform === "windows";
}

export function directorySyncFlags(platform: Platform = PLATFORM): number {
  return syncNeedsWriteAccess(platform) ? constants.O_RDWR : constants.O_RDONLY | constants.O_DIRECTORY;
}

/** True if the messages of system errors are in the user's language, so that they cannot be classified by their text. */
export function translatesErrors(platform: Platform = PLATFORM): boolean {
  return platform === "windows";
}

/**
 * True if this error may mean that another program has the file open. Virus scanners and indexers open every new file
 * briefly. Windows reports EPERM for that as well as for a missing permission.
 */
export function mayBeInUse(errno: unknown, platform: Platform = PLATFORM): boolean {
  return platform === "windows" && (errno === "EBUSY" || errno === "EPERM");
}

/** An operation that was repeated because its file seemed to be in use. */
export interface FileRetries {
  readonly retries: number;
  readonly waitedMs: number;
}

export interface RetryOptions {
  readonly platform: Platform;
  /** Called once, when an operation has succeeded after retries. */
  readonly onRetried: (retries: FileRetries) => void;
  readonly limitMs?: number | undefined;
}

const RETRY_LIMIT_MS = 5000;
const FIRST_PAUSE_MS = 5;
const LONGEST_PAUSE_MS = 200;

const pauseMsAfter = (retries: number): number => Math.min(FIRST_PAUSE_MS * 2 ** retries, LONGEST_PAUSE_MS);

/** Runs a file operation, and repeats it while the file seems to be in use. After the limit, throws its last error. */
export function retryWhileInUse<T>(run: () => Promise<T>, options: RetryOptions): Promise<T> {
  return options.platform === "windows" ? retry(run, options) : run();
}

async function retry<T>(
  run: () => Promise<T>,
  { platform, onRetried, limitMs = RETRY_LIMIT_MS }: RetryOptions,
): Promise<T> {
  for (let retries = 0, waitedMs = 0; ; retries++) {
    try {
      const result = await run();
      if (retries > 0) onRetried({ retries, waitedMs });
      return result;
    } catch (error) {
      if (!mayBeInUse((error as NodeJS.ErrnoException).code, platform) || waitedMs >= limitMs) throw error;
    }
    await sleep(pauseMsAfter(retries));
    waitedMs += pauseMsAfter(retries);
  }
}

/**
 * Retries a synchronous operation like `retryWhileInUse`, and blocks the thread meanwhile. Only for code that serves
 * nobody in that time, such as the start and the exit of a program.
 */
export function retrySync<T>(run: () => T, platform: Platform = PLATFORM, limitMs = RETRY_LIMIT_MS): T {
  for (let retries = 0, waitedMs = 0; ; retries++) {
    try {
      return run();
    } catch (error) {
      if (!mayBeInUse((error as NodeJS.ErrnoException).code, platform) || waitedMs >= limitMs) throw error;
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMsAfter(retries));
    waitedMs += pauseMsAfter(retries);
  }
}

/** Removes a file if it exists, with `retrySync`. */
export function removeFileSync(path: string): void {
  retrySync(() => rmSync(path, { force: true }));
}

/**
 * True if a node refuses to start without hard links. On other platforms, released versions start there, and only the
 * operations that need a link fail.
 */
export function requiresHardLinksAtStart(platform: Platform = PLATFORM): boolean {
  return platform === "windows";
}

/** False if a mode such as 0600 has no effect. A new file then inherits the access list of its directory. */
export function hasFileModes(platform: Platform = PLATFORM): boolean {
  return platform !== "windows";
}

/** The owner, the system and the administrators. Their names depend on the language of Windows. */
const TRUSTED_SIDS = ["S-1-3-4", "S-1-5-18", "S-1-5-32-544"];
const ICACLS_TIMEOUT_MS = 30_000;

/** Replaces the inherited access list of a new file or directory with the equivalent of mode 0700. Windows only. */
export async function restrictAccessList(path: string, kind: "file" | "directory"): Promise<void> {
  const rights = kind === "directory" ? "(OI)(CI)F" : "F";
  const grants = TRUSTED_SIDS.flatMap((sid) => ["/grant:r", `*${sid}:${rights}`]);
  // Without the full path, Windows would look for the program in the working directory first.
  const icacls = `${process.env["SystemRoot"] ?? "C:/Windows"}/System32/icacls.exe`;
  await promisify(execFile)(icacls, [path.replaceAll("/", "\\"), "/inheritance:r", ...grants], {
    timeout: ICACLS_TIMEOUT_MS,
    windowsHide: true,
  });
}
