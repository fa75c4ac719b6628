import type { Disk, DiskStat, OpenMode } from "@ringtide/common";
import type { Owner } from "../owner.ts";
import type { Scheduler } from "../scheduler.ts";
import type { DiskOperationName } from "./disk-device.ts";
import { diskError } from "./disk-error.ts";
import type { DiskStore } from "./disk-store.ts";
import { OpenFile } from "./open-file.ts";
import { SimDirectory } from "./sim-directory.ts";
import { refusalOfName, refusalOfRemoval, refusalOfRename } from "./windows-rules.ts";

/** The file systems of a machine. */
export interface FileSystems {
  /** Returns the disk that has this path. */
  diskAt(path: string): DiskStore;
  /** Describes the links and renames that were refused because they would cross disks. */
  readonly crossings: string[];
}

/** Implements `Disk` for one process on the simulated disks of its machine. */
export class SimDisk implements Disk {
  readonly #scheduler: Scheduler;
  readonly #owner: Owner;
  readonly #systems: FileSystems;
  #replacements = 0;

  constructor(scheduler: Scheduler, owner: Owner, systems: FileSystems) {
    this.#scheduler = scheduler;
    this.#owner = owner;
    this.#systems = systems;
  }

  #perform<T>(name: DiskOperationName, path: string, effect: (store: DiskStore) => T): Promise<T> {
    const store = this.#systems.diskAt(path);
    return store.device.perform(this.#owner, { name, path, effect: () => effect(store) });
  }

  #performWithin(name: "rename" | "link", from: string, to: string, effect: (store: DiskStore) => void): Promise<void> {
    const path = `${from} to ${to}`;
    const target = this.#systems.diskAt(to);
    return this.#perform(name, path, (store) => {
      if (store === target) return effect(store);
      this.#systems.crossings.push(`${name} of ${path}`);
      throw diskError(name, path, "EXDEV");
    });
  }

  /** Also ends the run, because a caller that retries or logs the error would hide that it never works on Windows. */
  #refuseAsWindows(operation: string, path: string, reason: string | undefined): void {
    if (reason === undefined) return;
    this.#scheduler.onStep.push(() => {
      throw new Error(`Windows refuses the ${operation} of ${path} by ${this.#owner.name}: ${reason}`);
    });
    throw diskError(operation, path, "EPERM");
  }

  open(path: string, mode: OpenMode): Promise<OpenFile> {
    return this.#perform("open", path, (store) => {
      if (mode === "create") this.#refuseAsWindows("creation", path, refusalOfName(store.tree, path));
      const file = mode === "create" ? store.create("open", path) : store.tree.file("open", path);
      return this.#opened(store, path, file, mode !== "read");
    });
  }

  #opened(store: DiskStore, path: string, file: ReturnType<DiskStore["create"]>, writable: boolean): OpenFile {
    return new OpenFile(this.#scheduler, this.#owner, store, { file, path, writable });
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.#perform("read", path, (store) => store.content(path));
  }

  /** Takes the same steps as the real disk, so that a crash can come between any two. */
  async replaceFile(path: string, content: Uint8Array): Promise<void> {
    const temporary = `${path}.${this.#replacements++}.tmp`;
    try {
      const file = await this.#perform("open", temporary, (store) => {
        const { tree } = store;
        this.#refuseAsWindows("creation", temporary, refusalOfName(tree, temporary));
        const left = tree.find(temporary) === undefined ? undefined : tree.file("open", temporary);
        if (left !== undefined) store.resize(left, temporary, 0);
        return this.#opened(store, temporary, left ?? store.create("open", temporary), true);
      });
      try {
        await file.write([content], 0);
        await file.datasync();
      } finally {
        await file.close();
      }
      await this.rename(temporary, path);
    } catch (error) {
      await this.unlink(temporary).catch(() => undefined);
      throw error;
    }
    await this.syncDir(parentDirectory(path));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#performWithin("rename", from, to, (store) => {
      this.#refuseAsWindows("rename", `${from} to ${to}`, refusalOfRename(store.tree, from, to));
      store.rename(from, to);
    });
  }

  link(existing: string, added: string): Promise<void> {
    return this.#performWithin("link", existing, added, ({ tree }) => {
      this.#refuseAsWindows("creation", added, refusalOfName(tree, added));
      tree.link(existing, added);
    });
  }

  unlink(path: string): Promise<void> {
    return this.#perform("unlink", path, (store) => {
      const { tree } = store;
      if (tree.find(path) !== undefined) store.released(tree.unlink(path));
    });
  }

  mkdir(path: string): Promise<void> {
    return this.#perform("mkdir", path, ({ tree }) => {
      this.#refuseAsWindows("creation", path, refusalOfName(tree, path));
      tree.mkdir(path);
    });
  }

  removeDir(path: string): Promise<void> {
    return this.#perform("rm", path, (store) => {
      this.#refuseAsWindows("removal", path, refusalOfRemoval(store.tree, path));
      store.released(...store.tree.removeDir(path));
    });
  }

  list(path: string): Promise<string[]> {
    return this.#perform("list", path, (store) => [...store.tree.directory("list", path).names.keys()].sort());
  }

  stat(path: string): Promise<DiskStat | undefined> {
    return this.#perform("stat", path, (store) => {
      const found = store.tree.find(path);
      if (found === undefined) return undefined;
      if (found instanceof SimDirectory) return { sizeBytes: 4096, isDirectory: true };
      return { sizeBytes: found.size, isDirectory: false };
    });
  }

  async syncDir(path: string): Promise<void> {
    const { tree, device } = this.#systems.diskAt(path);
    const directory = await this.#perform("open", path, () => tree.directory("open", path));
    await device.perform(this.#owner, { name: "fsync", path, effect: tree.journal.beginSync(directory) });
  }

  space(path: string): Promise<{ readonly freeBytes: number; readonly totalBytes: number }> {
    return this.#perform("statfs", path, (store) => {
      store.tree.directory("statfs", path);
      return { freeBytes: store.freeBytes, totalBytes: store.totalBytes };
    });
  }
}

/** The directory part of a path. */
function parentDirectory(path: string): string {
  const slash = path.replace(/\/+$/, "").lastIndexOf("/");
  return slash <= 0 ? "/" : path.slice(0, slash);
}
