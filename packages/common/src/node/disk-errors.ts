import { execFile } from "node:child_process";
import { statfs } from "node:fs/promises";
import { userInfo } from "node:os";
import { promisify } from "node:util";
import { asRingtideError, type ErrorCode, RingtideError } from "../errors.ts";
import { hasTwoBlockSizes, mayBeInUse } from "./platform/files.ts";
import { PLATFORM, type Platform } from "./platform/platform.ts";

const CODES: Readonly<Record<string, ErrorCode>> = {
  ENOENT: "DISK_NOT_FOUND",
  EEXIST: "DISK_EXISTS",
  ENOTDIR: "DISK_EXISTS",
  ENOSPC: "DISK_FULL",
  EDQUOT: "DISK_FULL",
  EACCES: "DISK_DENIED",
  EPERM: "DISK_DENIED",
  EROFS: "DISK_DENIED",
};

/** The errors of link() that only a file system without hard links returns. EISDIR is that of Windows on FAT. */
export const NO_HARD_LINKS: readonly unknown[] = ["ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EISDIR"];

/** Converts a failed file operation's error to a `Disk` error, such as `open of /data/x failed: ENOENT`. */
export function diskError(
  operation: string,
  path: string,
  error: unknown,
  platform: Platform = PLATFORM,
): RingtideError {
  if (error instanceof RingtideError) return error;
  if (!(error instanceof Error) || !("code" in error) || typeof error.code !== "string") return asRingtideError(error);
  return new RingtideError(
    CODES[error.code] ?? "DISK_IO",
    `${operation} of ${path} failed: ${reasonOf(operation, error.code, platform)}`,
    {
      details: { operation, path, errno: error.code },
      cause: error,
    },
  );
}

/** Returns the errno name, with an explanation if users can act on it. */
function reasonOf(operation: string, errno: string, platform: Platform): string {
  if (operation === "link" && NO_HARD_LINKS.includes(errno))
    return `the file system does not support hard links (${errno})`;
  if (mayBeInUse(errno, platform)) {
    const denied = errno === "EPERM" ? `${processUser()} has no permission, or ` : "";
    return `${denied}another program has the file open, such as a virus scanner or a backup tool (${errno})`;
  }
  // Linux gives the same error for both causes.
  if (operation === "link" && errno === "EPERM")
    return `the file system does not support hard links (as with exFAT or FAT), or ${processUser()} does not own the file (EPERM)`;
  if (errno === "EMFILE") return "the process has reached its open file limit; raise LimitNOFILE or ulimit -n (EMFILE)";
  if (errno === "EROFS") return "the file system is mounted read-only (EROFS)";
  if (errno === "ENOTDIR") return "a part of that path is a file, not a directory (ENOTDIR)";
  return CODES[errno] === "DISK_DENIED" ? `${processUser()} has no permission (${errno})` : errno;
}

function processUser(): string {
  try {
    const { username, uid } = userInfo();
    return uid < 0 ? `user ${username}` : `user ${username} (uid ${uid})`;
  } catch {
    return `uid ${process.getuid?.()}`; // many containers have no name for the user
  }
}

/** Converts any thrown value to a RingtideError. A failed system call on a file becomes a `Disk` error. */
export function asDiskError(error: unknown): RingtideError {
  const { syscall, path } = error instanceof Error ? (error as NodeJS.ErrnoException) : {};
  return syscall === undefined || path === undefined ? asRingtideError(error) : diskError(syscall, path, error);
}

/** Runs a file operation and converts its errors. */
export async function guarded<T>(operation: string, path: string, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    throw diskError(operation, path, error);
  }
}

/** True when a system call failed with this error number. */
export function hasErrno(error: unknown, errno: string): boolean {
  return error instanceof Error && "code" in error && error.code === errno;
}

const ASK_MS = 5000;

/** The result of `statfs`. Early versions of Node 24 have no `frsize`. */
export interface FileSystemCounts {
  readonly blocks: number;
  readonly bavail: number;
  /** The optimal transfer size. On network and shared file systems it is much larger than a block. */
  readonly bsize: number;
  /** The unit of `blocks` and `bavail`. */
  readonly frsize?: number;
}

export async function spaceOf(path: string): Promise<{ readonly freeBytes: number; readonly totalBytes: number }> {
  return await spaceFrom(path, await statfs(path));
}

export async function spaceFrom(path: string, counts: FileSystemCounts) {
  const blockBytes = counts.frsize ?? (await askBlockBytes(path)) ?? counts.bsize;
  return { freeBytes: counts.bavail * blockBytes, totalBytes: counts.blocks * blockBytes };
}

/** Gets the block size from the `stat` tool, if it is installed. */
async function askBlockBytes(path: string): Promise<number | undefined> {
  if (!hasTwoBlockSizes()) return undefined;
  try {
    const { stdout } = await promisify(execFile)("stat", ["-f", "-c", "%S", path], { timeout: ASK_MS });
    return Number(stdout) || undefined;
  } catch (error) {
    if (hasErrno(error, "ENOENT")) return undefined;
    throw error;
  }
}
