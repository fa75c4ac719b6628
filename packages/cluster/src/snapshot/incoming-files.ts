import { type Disk, type GroupNumber, groupName, type Logger, utf8Bytes, utf8Text } from "@ringtide/common";
import { checkManifest, type SnapshotManifest } from "@ringtide/engine";

const MANIFEST = "manifest.json";

/**
 * Stores the files of incoming snapshots, in one directory per group together with the manifest. They survive failed
 * attempts and restarts, until the snapshot is installed or no longer needed.
 */
export class IncomingFiles {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #logger: Logger;
  /** The directory with the data files of the node that this one replaced, by group. */
  readonly #replaced: string;
  /** The index of the snapshot in each group's directory, or 0 if its manifest is missing or damaged. */
  readonly #indexes = new Map<GroupNumber, number>();

  constructor(disk: Disk, logger: Logger, directory: string, replaced: string) {
    this.#disk = disk;
    this.#logger = logger;
    this.#directory = directory;
    this.#replaced = replaced;
  }

  /** Finds the files left over from before the restart. */
  async start(): Promise<void> {
    if ((await this.#disk.stat(this.#directory)) === undefined) return;
    for (const name of await this.#disk.list(this.#directory))
      if (/^\d+$/.test(name)) this.#indexes.set(Number(name), await this.#indexOf(Number(name)));
  }

  async #indexOf(group: GroupNumber): Promise<number> {
    try {
      const json = utf8Text(await this.#disk.readFile(`${this.#directory}/${group}/${MANIFEST}`));
      return checkManifest(JSON.parse(json), group).index;
    } catch (error) {
      const fields = { group: groupName(group), reason: String(error) };
      this.#logger.warn("cannot resume a partly received snapshot: its manifest is missing or damaged", fields);
      return 0;
    }
  }

  get count(): number {
    return this.#indexes.size;
  }

  /**
   * Prepares the directory for a snapshot, keeping the files of the same snapshot. From a different snapshot it keeps
   * only the data files that the new manifest lists, because data files with the same name are identical.
   */
  async prepare(manifest: SnapshotManifest): Promise<string> {
    const disk = this.#disk;
    const { group, index, files } = manifest;
    const directory = `${this.#directory}/${group}`;
    this.#indexes.set(group, index);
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
   * Reuses the replaced node's data files that the snapshot lists. They are verified like received files. The others
   * are obsolete, and are deleted to free space.
   */
  async #takeReplaced({ group, files }: SnapshotManifest, directory: string): Promise<void> {
    const disk = this.#disk;
    const replaced = `${this.#replaced}/${group}`;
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
    for (const [group, index] of this.#indexes) if (isUseless(group, index)) return group;
    return undefined;
  }

  async remove(group: GroupNumber): Promise<void> {
    this.#indexes.delete(group);
    await this.#disk.removeDir(`${this.#directory}/${group}`);
  }
}
