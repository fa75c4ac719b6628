import { type Disk, Exclusive, type GroupNumber } from "@ringtide/common";
import type { GroupDisks } from "../base/group-disks.ts";
import { replacedIn } from "../base/replaced.ts";
import type { IdentityFile, NotedDisk } from "../formation/identity.ts";
import { roomiest } from "./balance.ts";

/** A data directory that the node had at its last start, and that is no longer configured. */
export interface LostDisk {
  readonly directory: string;
  readonly groups: readonly GroupNumber[];
}

interface DataDisksParts {
  readonly disk: Disk;
  readonly identity: IdentityFile;
  readonly dataDirectory: string;
  readonly diskLowWaterBytes: number;
}

/**
 * Records in `identity.json` which data directory has each replica. The key-value store cannot hold this, because it may
 * be rebuilt from other nodes. A replica that is not recorded is in the first directory.
 */
export class DataDisks implements GroupDisks {
  readonly directories: readonly string[];
  readonly lost: readonly LostDisk[];
  readonly #parts: DataDisksParts;
  readonly #changes = new Exclusive();

  constructor(parts: DataDisksParts, lost: readonly LostDisk[]) {
    this.#parts = parts;
    this.lost = lost;
    this.directories = [parts.dataDirectory, ...this.#noted.map(({ directory }) => directory)];
  }

  get #noted(): readonly NotedDisk[] {
    return this.#parts.identity.now.disks ?? [];
  }

  directoryOf(group: GroupNumber): string {
    return this.#noted.find(({ groups }) => groups.includes(group))?.directory ?? this.#parts.dataDirectory;
  }

  /** True for a directory other than the first that has no replica. */
  isUnused(directory: string): boolean {
    return this.#noted.some((one) => one.directory === directory && one.groups.length === 0);
  }

  /** Durably chooses directories for new replicas. Call it before their first file. Existing replicas stay. */
  async place(groups: readonly GroupNumber[]): Promise<void> {
    if (this.directories.length === 1) return;
    const { disk, dataDirectory, diskLowWaterBytes } = this.#parts;
    await this.#changes.run(async () => {
      const onFirst = await groupFolders(disk, `${dataDirectory}/groups`);
      const all = [{ directory: dataDirectory, groups: onFirst }, ...this.#noted];
      const rooms = [];
      for (const { directory, groups: held } of all) {
        const roomBytes = (await disk.space(directory)).freeBytes - diskLowWaterBytes;
        const inherited = await groupFolders(disk, `${replacedIn(directory)}/groups`);
        rooms.push({ directory, roomBytes, replicas: held.length, inherited });
      }
      let noted = this.#noted;
      for (const group of groups) {
        if (all.some((one) => one.groups.includes(group))) continue;
        // A snapshot reuses the files of a replaced node only on the same disk.
        const chosen = rooms.find(({ inherited }) => inherited.includes(group)) ?? roomiest(rooms);
        chosen.replicas++;
        noted = withGroups(noted, [group], chosen.directory);
      }
      if (noted !== this.#noted) await this.#parts.identity.change({ disks: noted });
    });
  }

  /** Durably records that the replicas are in this directory. */
  async note(groups: readonly GroupNumber[], directory: string): Promise<void> {
    if (this.directories.length === 1) return;
    await this.#changes.run(() => this.#parts.identity.change({ disks: withGroups(this.#noted, groups, directory) }));
  }

  /** Call it after a replica's files were removed. */
  async forget(group: GroupNumber): Promise<void> {
    const { disk, dataDirectory } = this.#parts;
    // Otherwise a power failure could bring back a folder that nothing refers to, also on a disk that the replica left.
    for (const directory of this.directories)
      if ((await disk.stat(`${directory}/groups`)) !== undefined) await disk.syncDir(`${directory}/groups`);
    if (this.directoryOf(group) !== dataDirectory) await this.note([group], dataDirectory);
  }
}

export function withGroups(
  noted: readonly NotedDisk[],
  groups: readonly GroupNumber[],
  directory: string,
): NotedDisk[] {
  return noted.map((one) => {
    const others = one.groups.filter((group) => !groups.includes(group));
    return { ...one, groups: one.directory === directory ? [...others, ...groups] : others };
  });
}

/** Removes the folder that a move left behind. If it came back after the new disk was lost, it would be kept aside. */
export async function removeOldFolder(disk: Disk, directory: string, group: GroupNumber): Promise<void> {
  await disk.removeDir(`${directory}/groups/${group}`);
  await disk.syncDir(`${directory}/groups`);
}

/** The groups that have a folder in `parent`, which may not exist. */
export async function groupFolders(disk: Disk, parent: string): Promise<readonly GroupNumber[]> {
  if ((await disk.stat(parent)) === undefined) return [];
  return (await disk.list(parent)).filter((name) => /^\d+$/.test(name)).map(Number);
}
