/*
 * A mount point without its disk looks like the directory of a new node. A node whose first data directory is on another
 * mount than `--home` therefore notes that mount in `--home`. The other data directories have markers instead.
 */

import { createHash } from "node:crypto";
import { existsSync, readFileSync, realpathSync, statfsSync, statSync } from "node:fs";
import { hostname } from "node:os";
import { basename, dirname, join } from "node:path";
import { type Disk, hasCode, makeDirectory, RingtideError, readSealedJson, sealedJson } from "@ringtide/common";
import { absolutePath } from "@ringtide/common/node";

/** Where a directory is. If it does not exist, all fields but `realPath` describe its nearest parent that does. */
interface Location {
  readonly realPath: string;
  readonly mountPoint: string;
  /** The device, type and size of the file system. A reboot may change the device. */
  readonly fileSystem: string;
  readonly inode: string;
}

interface Note extends Location {
  readonly format: number;
  readonly hostname: string;
}

export interface NotedDirectory {
  readonly home: string;
  /** The first data directory. */
  readonly directory: string;
  /** The node's address. It tells apart machines that share `--home`. */
  readonly host: string;
  readonly hasCluster: boolean;
}

const MOUNT_TABLE = "/proc/self/mountinfo";

/**
 * Throws DISK_NOT_FOUND if the directory is not on the disk that an earlier start has noted. With `expectsNewDisk`, any
 * disk at the same mount point will do.
 */
export async function requireNotedDisk(disk: Disk, noted: NotedDirectory, expectsNewDisk: boolean): Promise<void> {
  for (const [path, note] of await notesOf(disk, noted)) {
    const problem = problemOf(note, noted, expectsNewDisk);
    if (problem === undefined) continue;
    const instead = noted.hasCluster ? "To use the data that is there now" : "To start afresh in this directory";
    throw new RingtideError(
      "DISK_NOT_FOUND",
      `the data directory ${noted.directory} ${problem}: mount its disk, and start the node again. If that disk is lost, mount a new one and use add-node.sh --replace. ${instead}, delete ${path}`,
      { details: { directory: noted.directory } },
    );
  }
}

/** `note` is undefined if it is damaged. */
function problemOf(
  note: Note | undefined,
  { directory, hasCluster }: NotedDirectory,
  expectsNewDisk: boolean,
): string | undefined {
  if (note === undefined)
    return hasCluster || expectsNewDisk ? undefined : "is empty, and the note of its disk is damaged";
  const now = locationOf(directory);
  // Sandboxes such as systemd's add mount points of their own, and a link may lead to a new place of the data.
  if (hasCluster && (now.inode === note.inode || now.realPath !== note.realPath)) return undefined;
  if (locationOf(note.mountPoint).mountPoint !== note.mountPoint)
    return `was on the file system at ${note.mountPoint}, which is not mounted`;
  // In a container, a volume is mounted even if the host's disk is not.
  if (hasCluster || expectsNewDisk || now.fileSystem === note.fileSystem) return undefined;
  return "is empty, and on another file system than at the last start";
}

/** Replaces the notes of earlier starts. */
export async function noteDisk(disk: Disk, noted: NotedDirectory): Promise<void> {
  const { folder, ownPath } = pathsOf(noted);
  const location = locationOf(noted.directory);
  const isNeeded = location.mountPoint !== "/" && location.mountPoint !== locationOf(folder).mountPoint;
  const earlier = await notesOf(disk, noted);
  if (isNeeded) {
    await makeDirectory(disk, folder);
    const { directory } = noted;
    await disk.replaceFile(ownPath, sealedJson({ format: 1, directory, hostname: hostname(), ...location }));
  }
  for (const path of earlier.keys()) if (!isNeeded || path !== ownPath) await disk.unlink(path);
}

/** `run` is the only part of `--home` that must be writable. Several nodes may share it. */
function pathsOf({ home, directory, host }: NotedDirectory): Record<"folder" | "prefix" | "ownPath", string> {
  const digest = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 8);
  const folder = absolutePath("run", home);
  const prefix = `disk-${digest(directory)}-`;
  return { folder, prefix, ownPath: `${folder}/${prefix}${digest(host)}.note` };
}

/** Returns the directory's notes by path: that of this address, and those of this machine's earlier addresses. */
async function notesOf(disk: Disk, noted: NotedDirectory): Promise<ReadonlyMap<string, Note | undefined>> {
  const { folder, prefix, ownPath } = pathsOf(noted);
  const notes = new Map<string, Note | undefined>();
  for (const name of existsSync(folder) ? await disk.list(folder) : []) {
    if (!name.startsWith(prefix) || !name.endsWith(".note")) continue;
    const path = `${folder}/${name}`;
    const note = await readNote(disk, path);
    if (path === ownPath || note?.hostname === hostname()) notes.set(path, note);
  }
  return notes;
}

/** Returns undefined for a damaged note. */
async function readNote(disk: Disk, path: string): Promise<Note | undefined> {
  const note = (await readSealedJson(disk, path).catch((error: unknown) => {
    if (hasCode(error, "DISK_CORRUPT")) return undefined;
    throw error;
  })) as Note | undefined;
  if (note === undefined || note.format === 1) return note;
  throw new RingtideError("FORMAT_UNKNOWN", `${path} has format ${note.format}; this release reads format 1`);
}

function locationOf(path: string): Location {
  if (!existsSync(path)) {
    // On Windows, a whole drive may be missing.
    if (dirname(path) === path) return { realPath: path, mountPoint: "", fileSystem: "", inode: "" };
    const parent = locationOf(dirname(path));
    return { ...parent, realPath: join(parent.realPath, basename(path)) };
  }
  const realPath = realpathSync(path);
  const { dev, ino } = statSync(realPath, { bigint: true });
  const { type, blocks } = statfsSync(realPath);
  return { realPath, mountPoint: mountPointOf(realPath), fileSystem: `${dev} ${type} ${blocks}`, inode: String(ino) };
}

/** Only Linux has the table, which also shows bind mounts within one file system. Elsewhere, the device changes. */
function mountPointOf(realPath: string): string {
  const mountPoints = existsSync(MOUNT_TABLE) ? readMountPoints() : undefined;
  const isMountPoint = (path: string): boolean =>
    mountPoints?.has(path) ?? statSync(path).dev !== statSync(dirname(path)).dev;
  let path = realPath;
  while (dirname(path) !== path && !isMountPoint(path)) path = dirname(path);
  return path;
}

function readMountPoints(): ReadonlySet<string> {
  const unescaped = (field: string): string =>
    field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
  const lines = readFileSync(MOUNT_TABLE, "utf8").split("\n");
  return new Set(lines.map((line) => unescaped(line.split(" ")[4] ?? "")));
}
