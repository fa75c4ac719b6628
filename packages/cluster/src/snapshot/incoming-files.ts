import { type Disk, type GroupNumber, groupName, type Logger, utf8Bytes, utf8Text } from "@ringtide/common";
import { checkManifest, type SnapshotManifest } from "@ringtide/engine";
import type { GroupDisks } from "../base/group-disks.ts";
import { replacedIn } from "../base/replaced.ts";

const MANIFEST = "manifest.json";

/**
 * Stores the files of incoming snapshots, in one directory per group together with the manifest. They survive failed
 * attempts and restarts, until the snapshot is installed or no longer needed.
 */
export class IncomingFiles {
  readonly #disk: Disk;
  readonly #disks: GroupDisks;
  readonly #folder: string;
  readonly #logger: Logger;
  /** Each group's directory, and the index of the snapshot in it, which is 0 if its manifest is missing or damaged. */
  readonly #stored = new Map<GroupNumber, { readonly directory: string; readonly index: number }>();

  /** `folder` is relative to the data directory of each replica. */
  constructor(disk: Disk, logger: Logger, disks: GroupDisks, folder: string) {
    this.#disk = disk;
    this.#logger = logger;
    this.#disks = disks;
    this.#folder = folder;
  }

  /** Finds the files left over from before the restart. */
  async start(): Promise<void> {
    for (const parent of this.#disks.directories.map((one) => `${one}/${this.#folder}`)) {
      if ((await this.#disk.stat(parent)) === undefined) continue;
      for (const name of (await this.#disk.list(parent)).filter((one) => /^\d+$/.test(one))) {
        const directory = `${parent}/${name}`;
        this.#stored.set(Number(name), { directory, index: await this.#indexOf(Number(name), directory) });
      }
    }
  }

  async #indexOf(group: GroupNumber, directory: string): Promise<number> {
    try {
      const json = utf8Text(await this.#disk.readFile(`${directory}/${MANIFEST}`));
      return checkManifest(JSON.parse(json), group).index;
    } catch (error) {
      const fields = { group: groupName(group), reason: String(error) };
      this.#logger.warn("cannot resume a partly received snapshot: its manifest is missing or damaged", fields);
      return 0;
    }
  }

  get count(): number {
    return this.#stored.size;
  }

  /**
   * Prepares the directory for a snapshot, keeping the files of the same snapshot. From a different snapshot it keeps
   * only the data files that the new manifest lists, because data files with the same name are identical.
   */
  async prepare(manifest: SnapshotManifest): Promise<string> {
    const disk = this.#disk;
    const { group, index, files } = manifest;
    const directory = `${this.#disks.directoryOf(group)}/${this.#folder}/${group}`;
    // The replica may have moved to another disk since the last attempt.
    if (this.#stored.get(group)?.directory !== directory) await this.remove(group);
    this.#stored.set(group, { directory, index });
    await disk.mkdir(directory);
    await this.#takeReplaced(manifest, directory);
    const json = JSON.stringify(manifest);
    const known = new Set(files.map(({ name }) => name));
    const names = await disk.list(directory);
    const isSame = names.includes(MANIFEST) && utf8Text(await disk.readFile(`${directory}/${MANIFEST}`)) === json;
    if (isSame) return directory;
    for (const name of names)
      if (!known.has(name) || !name.endsWith(".tsfile")) await disk.unlink(`${directory}/${name}`);
    await disk.replaceFile(`${directory}/${MANIFEST}`, utf8Bytes(json));
    return directory;
  }

  /**
   * Reuses the replaced node's data files that the snapshot lists, if they are on the replica's disk. They are verified
   * like received files. The others are obsolete, and are deleted to free space.
   */
  async #takeReplaced({ group, files }: SnapshotManifest, directory: string): Promise<void> {
    const disk = this.#disk;
    const replaced = `${replacedIn(this.#disks.directoryOf(group))}/groups/${group}`;
    if ((await disk.stat(replaced)) === undefined) return;
    let taken = 0;
    for (const { name, sizeBytes } of files) {
      if ((await disk.stat(`${replaced}/${name}`))?.sizeBytes !== sizeBytes) continue;
      await disk.rename(`${replaced}/${name}`, `${directory}/${name}`);
      taken++;
    }
    await disk.syncDir(directory);
    await disk.removeDir(replaced);
    this.#logger.info("reusing data files of the replaced node", { group: groupName(group), files: taken });
  }

  /** Returns a group whose files `isUseless` allows to be removed. */
  find(isUseless: (group: GroupNumber, index: number) => boolean): GroupNumber | undefined {
    for (const [group, { index }] of this.#stored) if (isUseless(group, index)) return group;
    return undefined;
  }

  /** Frees the space of the files received so far. */
  async discardFiles(directory: string): Promise<void> {
    for (const name of await this.#disk.list(directory))
      if (name !== MANIFEST) await this.#disk.unlink(`${directory}/${name}`);
  }

  async remove(group: GroupNumber): Promise<void> {
    const stored = this.#stored.get(group);
    this.#stored.delete(group);
    if (stored !== undefined) await this.#disk.removeDir(stored.directory);
  }
}
