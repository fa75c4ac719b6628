import { type Disk, groupName, makeDirectory, RingtideError, randomUuid, within } from "@ringtide/common";
import { type DataDirectories, directoriesOf, isInside, TRASH_FOLDER } from "../base/group-disks.ts";
import type { ClusterOptions, Ports } from "../base/options.ts";
import { replacedIn } from "../base/replaced.ts";
import { IDENTITY_FILE, type Identity, type IdentityFile, type NotedDisk } from "../formation/identity.ts";
import { roomiest } from "./balance.ts";
import { DataDisks, groupFolders, removeOldFolder, withGroups } from "./data-disks.ts";
import { ifLost } from "./failures.ts";
import { MARKER_FILE, markerPath, readMarker, writeMarker } from "./marker.ts";
import { movingIn } from "./replica-copy.ts";
import { removeTemporaryLinks } from "./temporary-links.ts";

export interface DiskOptions extends DataDirectories, Pick<ClusterOptions, "logDirectory" | "diskLowWaterBytes"> {
  readonly ports: Pick<Ports, "disk" | "clock" | "random" | "logger">;
}

/** A new data directory may have these: from the file system, and from programs that started before the node. */
const HARMLESS_NAMES = ["lost+found", "export", "sync-client"];
/** A dropped directory that does not answer within this time counts as lost. */
const DROPPED_ANSWER_MS = 5000;

/**
 * Checks the list of data directories before anything is written to the first one. A first disk that is not mounted
 * looks like that of a new node, except that the other directories have markers.
 */
export async function checkFirstDirectory(options: DiskOptions): Promise<void> {
  const { dataDirectory, otherDataDirectories = [], ports } = options;
  const all = directoriesOf(options);
  for (const [i, directory] of all.entries()) {
    const other = all.find((one, j) => j !== i && (one === directory || isInside(directory, one)));
    if (other === undefined) continue;
    const how = other === directory ? "twice" : `and ${other}, which contains it`;
    throw new RingtideError("CONFIG_INVALID_VALUE", `data_dirs lists ${directory} ${how}: list one directory per disk`);
  }
  // A shell expands `~` only before the first entry of a list, and a configuration file never does.
  const unexpanded = otherDataDirectories.find((directory) => directory.split("/").includes("~"));
  if (unexpanded !== undefined)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `data_dirs lists ${unexpanded}, in which ~ does not mean the home directory: write the full path`,
    );
  const has = async (path: string) => (await ports.disk.stat(path)) !== undefined;
  if (await has(`${dataDirectory}/${IDENTITY_FILE}`)) return;
  for (const other of otherDataDirectories)
    if (await has(`${other}/${IDENTITY_FILE}`))
      throw foreign(
        `${other} has the node's ${IDENTITY_FILE}, so data_dirs must begin with it: list ${dataDirectory} after it`,
      );
  if (await has(markerPath(dataDirectory)))
    throw new RingtideError(
      "DATA_DIR_FOREIGN",
      `${dataDirectory} is an additional data directory of a node: data_dirs must begin with the directory that has ${IDENTITY_FILE}. ${ifLost(options, dataDirectory)}`,
    );
  for (const other of otherDataDirectories)
    if (await has(markerPath(other)))
      throw new RingtideError(
        "DISK_NOT_FOUND",
        `the first data directory ${dataDirectory} has no ${IDENTITY_FILE}, but ${other} belongs to a node: mount the disk of ${dataDirectory}. ${ifLost(options, dataDirectory)}`,
        { details: { directory: dataDirectory } },
      );
}

/**
 * Matches the configured data directories with those that the node had. Marks new ones, gives the replicas of dropped
 * ones other directories, and removes what an interrupted move left behind. Throws DISK_NOT_FOUND for a disk that is
 * not mounted, DATA_DIR_FOREIGN for one that must not be used, and CONFIG_INVALID_VALUE for one that is not listed
 * although it works and has replicas.
 */
export async function openDataDisks(options: DiskOptions, identity: IdentityFile): Promise<DataDisks> {
  const { disk, logger } = options.ports;
  const parts = { ...options, disk, identity };
  const before = identity.now.disks ?? [];
  await removeTemporaryLinks(disk, options.dataDirectory);
  if (before.length === 0 && directoriesOf(options).length === 1) return new DataDisks(parts, []);
  const found = await recognize(options, identity.now);
  for (const directory of found.keys()) await removeTemporaryLinks(disk, directory);
  const present = await markNew(options, identity.now.nodeUuid, found);
  const lost = before.filter(({ id }) => !present.some((one) => one.id === id));
  const noted = await withReplicasOf(lost, present, options);
  // Written even if unchanged: a killed process may have left a record that is not durable yet.
  await identity.change({ disks: noted });
  for (const { directory } of present) if (!found.has(directory)) logger.info("data directory added", { directory });
  for (const { directory, groups } of lost) {
    const fields = { directory, groups: groups.map(groupName) };
    if (groups.length === 0) logger.info("data directory without replicas removed", fields);
    else logger.warn("a data directory is no longer in data_dirs; fetching its files from the other replicas", fields);
  }
  const disks = new DataDisks(parts, lost);
  await removeLeftovers(options, disks);
  await warnOfSharedFileSystems(options);
  return disks;
}

/** A new directory on a mount point without its disk is on the file system of its parent. */
async function warnOfSharedFileSystems(options: DiskOptions): Promise<void> {
  const { disk, logger } = options.ports;
  const byFileSystem = new Map<number, string[]>();
  for (const directory of directoriesOf(options)) {
    const fileSystem = (await disk.stat(directory))?.fileSystem;
    if (fileSystem !== undefined) byFileSystem.set(fileSystem, [...(byFileSystem.get(fileSystem) ?? []), directory]);
  }
  for (const directories of byFileSystem.values())
    if (directories.length > 1)
      logger.warn(
        "data directories share a file system, and each counts all of its free space: check that their disks are mounted",
        { directories },
      );
}

/** Returns the records of the configured directories that the node already has. The others are new and empty. */
async function recognize(options: DiskOptions, identity: Identity): Promise<ReadonlyMap<string, NotedDisk>> {
  const { otherDataDirectories = [], ports } = options;
  const { nodeUuid, disks: known = [] } = identity;
  const found = new Map<string, NotedDisk>();
  const unknown: { readonly directory: string; readonly isMarked: boolean }[] = [];
  for (const directory of otherDataDirectories) {
    const marker = await readMarker(ports.disk, directory).catch((error: unknown) => {
      if (!(error instanceof RingtideError) || error.code === "FORMAT_UNKNOWN") throw error;
      throw new RingtideError(error.code, `${error.message}. ${ifLost(options, directory)}`, { cause: error });
    });
    if (marker !== undefined && marker.nodeUuid !== nodeUuid)
      throw foreign(`${directory} belongs to another node (${marker.nodeUuid}): remove it from data_dirs, or empty it`);
    const noted = known.find(({ id }) => id === marker?.id);
    const twin = found.values().find(({ id }) => id === noted?.id);
    if (twin !== undefined) throw sameDisk(twin.directory, directory);
    if (noted === undefined) unknown.push({ directory, isMarked: marker !== undefined });
    else found.set(directory, { ...noted, directory });
  }
  const missing = known.filter(({ id }) => !found.values().some((one) => one.id === id));
  for (const { directory, isMarked } of unknown) {
    if (missing.some((one) => one.directory === directory))
      throw new RingtideError(
        "DISK_NOT_FOUND",
        `the data directory ${directory} does not have its ${MARKER_FILE}, so its disk seems not to be mounted: mount it, and start the node again. ${ifLost(options, directory)}`,
        { details: { directory } },
      );
    const name = await someContentOf(options, directory);
    if (name === undefined) continue;
    // The advice to empty it would destroy a node.
    if ((await ports.disk.stat(`${directory}/${IDENTITY_FILE}`)) !== undefined)
      throw foreign(
        `${directory} has an ${IDENTITY_FILE}, so it is the first data directory of another node, or a link to ${options.dataDirectory} or a copy of it: remove it from data_dirs`,
      );
    throw foreign(
      isMarked
        ? `${directory} was removed from data_dirs earlier, and its replicas are now in other directories: empty it before you use it again. First save its groups folder if no other node has these groups`
        : `${directory} is new in data_dirs, but contains ${name}: list an empty directory, such as ${directory}/ringtide`,
    );
  }
  for (const dropped of missing) await requireGone(options, dropped);
  return found;
}

/** A mistake in `data_dirs` must not cost the files of a disk that works. */
async function requireGone({ ports }: DiskOptions, { id, directory, groups }: NotedDisk): Promise<void> {
  const late = () => new RingtideError("DISK_IO", `no answer within ${DROPPED_ANSWER_MS} ms`);
  if (groups.length === 0) {
    const trash = `${directory}/${TRASH_FOLDER}`;
    // The directory is expected to be missing or unreadable.
    const names = await within(ports.disk.list(trash), ports.clock, DROPPED_ANSWER_MS, late).catch(() => []);
    if (names.length > 0)
      ports.logger.warn(
        "a removed data directory has deleted rows; if UNDO DELETION needs them, copy its trash to another data directory and restart the node",
        { trash },
      );
    return;
  }
  const marker = await within(readMarker(ports.disk, directory), ports.clock, DROPPED_ANSWER_MS, late).catch(
    (error: unknown) => {
      ports.logger.warn("a former data directory cannot be read", { directory, reason: String(error) });
      return undefined;
    },
  );
  if (marker?.id !== id) return;
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `data_dirs does not list ${directory}, which is still mounted and has the replicas of ${groups.map(groupName).join(", ")}: list it again, and move them away with nodetool move-disk before you remove it. To give up its files instead, unmount it or delete ${markerPath(directory)}`,
  );
}

function foreign(message: string): RingtideError {
  return new RingtideError("DATA_DIR_FOREIGN", message);
}

function sameDisk(one: string, other: string): RingtideError {
  return foreign(`${one} and ${other} are the same directory, or copies of one: remove one of them from data_dirs`);
}

/** Returns a name that keeps the directory from counting as empty. A crash may have left a marker that is not recorded. */
async function someContentOf({ ports, logDirectory }: DiskOptions, directory: string): Promise<string | undefined> {
  if ((await ports.disk.stat(directory)) === undefined) return undefined;
  return (await ports.disk.list(directory)).find((name) => {
    const path = `${directory}/${name}`;
    if (HARMLESS_NAMES.includes(name) || name.startsWith(MARKER_FILE) || path === replacedIn(directory)) return false;
    return path !== logDirectory && !isInside(logDirectory, path);
  });
}

/** Writes the markers of the new directories. Returns the records of all but the first directory. */
async function markNew(
  { otherDataDirectories = [], ports: { disk, random } }: DiskOptions,
  nodeUuid: string,
  found: ReadonlyMap<string, NotedDisk>,
): Promise<readonly NotedDisk[]> {
  const all = otherDataDirectories.map(
    (directory) => found.get(directory) ?? { id: randomUuid(random), directory, groups: [] },
  );
  const added = all.filter(({ directory }) => !found.has(directory));
  for (const { id, directory } of added) {
    await makeDirectory(disk, directory);
    await writeMarker(disk, directory, { nodeUuid, id });
  }
  // Two paths may lead to one directory through a symbolic link. A move between them would delete the replica.
  for (const { id, directory } of added) {
    const marker = await readMarker(disk, directory);
    const twin = added.find((one) => one.id === marker?.id && one.id !== id);
    if (twin !== undefined) throw sameDisk(directory, twin.directory);
  }
  return all;
}

/** Spreads the replicas of lost disks over the others. They keep their logs and votes, and open with missing files. */
async function withReplicasOf(
  lost: readonly NotedDisk[],
  present: readonly NotedDisk[],
  { dataDirectory, diskLowWaterBytes, ports }: DiskOptions,
): Promise<readonly NotedDisk[]> {
  const rooms = [];
  for (const directory of [dataDirectory, ...present.map((one) => one.directory)])
    rooms.push({
      directory,
      roomBytes: (await ports.disk.space(directory)).freeBytes - diskLowWaterBytes,
      replicas: 0,
    });
  let noted = present;
  for (const group of lost.flatMap(({ groups }) => groups)) {
    const chosen = roomiest(rooms);
    chosen.replicas++;
    noted = withGroups(noted, [group], chosen.directory);
  }
  return noted;
}

/** Removes the folders of replicas that are recorded in another directory. */
async function removeLeftovers({ ports: { disk, clock, logger } }: DiskOptions, disks: DataDisks): Promise<void> {
  for (const directory of disks.directories) {
    if ((await disk.stat(movingIn(directory))) !== undefined) await disk.removeDir(movingIn(directory));
    for (const group of await strangers(disk, disks, directory, "incoming"))
      await disk.removeDir(`${directory}/incoming/${group}`);
    for (const group of await strangers(disk, disks, directory, "groups")) {
      const folder = `${directory}/groups/${group}`;
      const recorded = `${disks.directoryOf(group)}/groups/${group}`;
      if ((await disk.stat(recorded)) !== undefined) {
        await removeOldFolder(disk, directory, group);
        logger.info("removed a folder that an interrupted move left behind", { folder, recorded });
        continue;
      }
      // No move leaves this state, so the folder may be the only copy. The next start would take it for a leftover.
      const keptIn = `${directory}/unused/${group}-${Math.floor(clock.wallMs())}`;
      await makeDirectory(disk, `${directory}/unused`);
      await disk.rename(folder, keptIn);
      for (const parent of ["unused", "groups"]) await disk.syncDir(`${directory}/${parent}`);
      logger.warn(
        "a replica's folder was on another disk than recorded, and is not used: stop the node and copy its files to the recorded folder, or delete it once the replica is repaired",
        { folder, recorded, keptIn },
      );
    }
  }
}

async function strangers(disk: Disk, disks: DataDisks, directory: string, folder: string) {
  return (await groupFolders(disk, `${directory}/${folder}`)).filter((group) => disks.directoryOf(group) !== directory);
}
