import { existsSync, lstatSync, readFileSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { asRingtideError, type Config, type Disk, RingtideError } from "@ringtide/common";
import {
  absolutePath,
  checkWritable,
  isOtherDataDirectory,
  prepareDataDirectory,
  protectNewDirectory,
  requireLocalDirectory,
} from "@ringtide/common/node";
import { type NotedDirectory, noteDisk, requireNotedDisk } from "./disk-note.ts";

interface Recorded {
  readonly hasCluster: boolean;
  readonly otherDirectories: readonly string[];
}

/** An unreadable identity file counts as a cluster; the node reports the damage when it starts. */
function recordedIn(dataDirectory: string): Recorded {
  const identityPath = `${dataDirectory}/identity.json`;
  if (!existsSync(identityPath)) return { hasCluster: false, otherDirectories: [] };
  try {
    const { formation, disks = [] } = JSON.parse(readFileSync(identityPath, "utf8")) as {
      readonly formation?: unknown;
      readonly disks?: readonly { readonly directory: string }[];
    };
    return { hasCluster: formation !== undefined, otherDirectories: disks.map(({ directory }) => directory) };
  } catch {
    return { hasCluster: true, otherDirectories: [] };
  }
}

/** True if the data directory already belongs to a cluster, in which case the seed list is irrelevant. */
export function hasCluster(dataDirectory: string): boolean {
  return recordedIn(dataDirectory).hasCluster;
}

function notedDirectory(home: string, { dataDirs, clusterRpcIp }: Config): NotedDirectory {
  const directory = absolutePath(dataDirs[0] ?? "data", home);
  return { home, directory, host: clusterRpcIp, hasCluster: hasCluster(directory) };
}

/**
 * Throws DISK_NOT_FOUND if the first data directory's disk is not mounted. It must precede the checks of a first start,
 * whose advice would mislead.
 */
export async function requireMountedDisk(disk: Disk, home: string, config: Config, replaces: boolean): Promise<void> {
  const noted = notedDirectory(home, config);
  const others = config.dataDirs.slice(1).map((directory) => absolutePath(directory, home));
  // Then the cluster refuses to start, with advice about the other directories.
  if (!noted.hasCluster && others.some(isOtherDataDirectory)) return;
  await requireNotedDisk(disk, noted, replaces || existsSync(`${noted.directory}/restore.json`));
}

/** Checks and prepares the directories up front, so that a permission error shows before the node waits for the other seeds. */
export async function checkDirectories(disk: Disk, home: string, config: Config): Promise<void> {
  const { dataDirs, logDir } = config;
  const [first = "", ...others] = dataDirs.map((directory) => absolutePath(directory, home));
  for (const directory of [first, ...others]) requireLocalDirectory(directory, "data_dirs");
  if (logDir !== "") requireLocalDirectory(absolutePath(logDir, home), "log_dir");
  const recorded = recordedIn(first);
  const marked = others.filter(isOtherDataDirectory);
  // An empty mount point is usually not writable. The cluster reports that its disk is not mounted, which is the cause.
  const isFirstMissing = !recorded.hasCluster && marked.length > 0;
  const added = others.filter((other) => !marked.includes(other) && !recorded.otherDirectories.includes(other));
  const used = {
    "--home": ["run"],
    data_dirs: isFirstMissing ? marked : [first, ...marked, ...added],
    log_dir: logDir === "" ? [] : [logDir],
  };
  if (!isFirstMissing) for (const directory of added) requireDirectoryOrNothing(directory);
  for (const [key, directories] of Object.entries(used)) {
    try {
      for (const directory of directories) await checkWritable(absolutePath(directory, home));
    } catch (error) {
      const { code, message } = asRingtideError(error);
      throw new RingtideError(code, `${message} (set by ${key})`, { cause: error });
    }
  }
  for (const directory of used.data_dirs) await prepareDataDirectory(disk, directory);
  for (const directory of used.log_dir) await protectNewDirectory(absolutePath(directory, home));
  if (!isFirstMissing) await noteDisk(disk, notedDirectory(home, config));
}

function requireDirectoryOrNothing(path: string): void {
  // Other errors, such as a missing permission, are left to `checkWritable`.
  if (!existsSync(`${dirname(path)}/.`) || lstatSync(path, { throwIfNoEntry: false }) === undefined) return;
  if (existsSync(path) && statSync(path).isDirectory()) return;
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `data_dirs lists ${path}, which is a file or a broken symbolic link: list a directory`,
  );
}
