import { type KvEntry, keyBytes } from "../kv/kv-store.ts";
import type { DiskStore } from "./disk-store.ts";
import { SimDirectory } from "./sim-directory.ts";
import type { SimFile } from "./sim-file.ts";

interface CopiedDirectory {
  readonly path: string;
  /** Content of the key-value store in it. */
  readonly entries: readonly KvEntry[] | undefined;
}

/** A point-in-time copy of a disk, like a volume snapshot. */
export class DiskImage {
  readonly #directories: readonly CopiedDirectory[];
  /** Each file with all of its names. */
  readonly #files: readonly { readonly names: readonly string[]; readonly bytes: Uint8Array }[];

  constructor(disk: DiskStore) {
    const directories: CopiedDirectory[] = [];
    const names = new Map<SimFile, string[]>();
    for (const [path, entry] of disk.tree.walk())
      if (entry instanceof SimDirectory) directories.push({ path, entries: entry.kv?.entries() });
      else names.set(entry, [...(names.get(entry) ?? []), path]);
    this.#directories = directories;
    this.#files = Array.from(names, ([file, paths]) => ({ names: paths, bytes: file.content() }));
  }

  /** Replaces everything on the disk, durably. All processes must have ended. */
  putBack(disk: DiskStore): void {
    const { tree, hasRotted, hasLostRecords } = disk;
    disk.clear();
    for (const { path, entries } of this.#directories) {
      tree.mkdir(path);
      const changes = entries?.map(([key, value]) => ({ op: "put", key: keyBytes(key), value }) as const);
      if (changes !== undefined) disk.kvIn(path).apply(changes, true, 0);
    }
    for (const { names, bytes } of this.#files) {
      const [first = "", ...others] = names;
      tree.create("put back", first).write(bytes, 0);
      for (const name of others) tree.link(first, name);
    }
    disk.settle();
    disk.losePower(); // loses nothing; recomputes the used space
    Object.assign(disk, { hasRotted, hasLostRecords });
  }
}
