import { utf8Text } from "../bytes.ts";
import { hasCode } from "../errors.ts";

/** How a file is opened. `create` fails with DISK_EXISTS when the file exists. */
export type OpenMode = "read" | "readWrite" | "create";

/** An open file. Positions and lengths are bytes. No call may be made after `close`. */
export interface DiskFile {
  /** The operating system's descriptor, through which worker threads read the file. A simulated file has none. */
  readonly descriptor?: number | undefined;
  /** For a file that keeps no descriptor: a hard link that exists until `close`, which worker threads open instead. */
  readonly linkPath?: string | undefined;
  /**
   * Reads up to `into.length` bytes at `position`. Returns how many were read, which are fewer only at the end of the
   * file.
   */
  read(into: Uint8Array, position: number): Promise<number>;
  /** Writes all of `parts` consecutively, starting at `position`. They are durable only after `datasync`. */
  write(parts: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * Calls fdatasync. When it returns, everything written before the call survives a power failure. It must not be
   * retried after an error.
   */
  datasync(): Promise<void>;
  /**
   * Does the `write` and the `datasync` of these bytes in one step, which takes half as many round trips to the disk.
   * After DISK_FULL, the same bytes may be written again.
   */
  writeDurably(parts: readonly Uint8Array[], position: number): Promise<void>;
  truncate(sizeBytes: number): Promise<void>;
  sizeBytes(): Promise<number>;
  close(): Promise<void>;
}

export interface DiskStat {
  readonly sizeBytes: number;
  readonly isDirectory: boolean;
  /** The wall clock time of the last change. A simulated file has none. */
  readonly modifiedMs?: number;
  /** Equal for the files of one file system. A simulated file has none. */
  readonly fileSystem?: number;
}

/**
 * The file system. Errors are RingtideError with code DISK_NOT_FOUND, DISK_EXISTS, DISK_FULL, DISK_DENIED or DISK_IO,
 * and name the path. A created, renamed, linked or removed name is durable only after `syncDir` of its directory.
 */
export interface Disk {
  open(path: string, mode: OpenMode): Promise<DiskFile>;
  /** Reads a whole file. For small files. */
  readFile(path: string): Promise<Uint8Array>;
  /**
   * Creates `path` or replaces its content, durably. After a crash the file has either the old or the new content. Only
   * its owner can read a private file.
   */
  replaceFile(path: string, content: Uint8Array, options?: { readonly isPrivate: boolean }): Promise<void>;
  /** Windows refuses to replace a directory or an open file, and to rename a directory that contains an open file. */
  rename(from: string, to: string): Promise<void>;
  /** Creates a hard link. Both names must be on the same file system. */
  link(existing: string, added: string): Promise<void>;
  /** Removes a file. A missing file is not an error. */
  unlink(path: string): Promise<void>;
  /** Creates the directory and its missing parents. */
  mkdir(path: string): Promise<void>;
  /** Removes a directory recursively. A missing directory is not an error. */
  removeDir(path: string): Promise<void>;
  /** Names (not paths) in the directory, sorted by code unit. */
  list(path: string): Promise<string[]>;
  /** Returns undefined if the path does not exist. */
  stat(path: string): Promise<DiskStat | undefined>;
  syncDir(path: string): Promise<void>;
  space(path: string): Promise<{ readonly freeBytes: number; readonly totalBytes: number }>;
}

/** Reads a small text file. Returns undefined if it does not exist. */
export async function readTextIfThere(disk: Disk, path: string): Promise<string | undefined> {
  try {
    return utf8Text(await disk.readFile(path));
  } catch (error) {
    if (hasCode(error, "DISK_NOT_FOUND")) return undefined;
    throw error;
  }
}

/**
 * Durably creates a directory and its missing parents. The direct parent is always synced, because a crashed run may
 * have created the directory without syncing it.
 */
export async function makeDirectory(disk: Disk, path: string): Promise<void> {
  const parents = [parentDirectory(path)];
  for (let at = parentDirectory(path); !isTop(at) && (await disk.stat(at)) === undefined; at = parentDirectory(at))
    parents.push(parentDirectory(at));
  await disk.mkdir(path);
  for (const parent of parents.reverse()) await disk.syncDir(parent);
}

/** Returns the parent of a path, without accessing the disk. A root is its own parent. */
export function parentDirectory(path: string): string {
  const end = path.lastIndexOf("/");
  if (end < 0) return ".";
  const withSlash = path.slice(0, end + 1);
  return isTop(withSlash) ? withSlash : path.slice(0, end);
}

/** True for the root and the working directory, and on Windows for the root of a drive or of a network share. */
function isTop(path: string): boolean {
  return /^(?:\.|\/|[A-Za-z]:\/|\/\/[^/]+\/[^/]+\/)$/.test(path);
}
