import { posix } from "node:path";
import type { DiskStore } from "./disk-store.ts";

/** A data directory on a simulated disk, as an operator sees it. Paths are relative to it, and calls take no time. */
export class NodeFiles {
  readonly #disk: DiskStore;
  readonly #directory: string;

  constructor(disk: DiskStore, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  /** The full path, as the node names it in messages. */
  path(name: string): string {
    return `${this.#directory}/${name}`;
  }

  exists(name: string): boolean {
    return this.#disk.tree.find(this.path(name)) !== undefined;
  }

  list(name: string): string[] {
    return [...this.#disk.tree.directory("list", this.path(name)).names.keys()].sort();
  }

  read(name: string): Buffer {
    return Buffer.from(this.#disk.content(this.path(name)));
  }

  /** Overwrites an existing file in place, so that open handles see the change. Otherwise creates it. */
  write(name: string, content: Uint8Array | string): void {
    const [disk, path] = [this.#disk, this.path(name)];
    disk.tree.mkdir(posix.dirname(path));
    const file = this.exists(name) ? disk.tree.file("open", path) : disk.create("open", path);
    disk.resize(file, path, 0);
    disk.write(file, path, [Buffer.from(content)], 0);
  }

  truncate(name: string, sizeBytes: number): void {
    this.write(name, this.read(name).subarray(0, sizeBytes));
  }

  flipBit(name: string, position = 100): void {
    this.#disk.flipBit(this.path(name), position, 0);
  }

  /** Removes a file, or a directory with its content. */
  remove(name: string): void {
    if (!this.exists(name)) throw new Error(`${this.path(name)} does not exist`);
    this.#disk.released(...this.#disk.tree.removeDir(this.path(name)));
  }
}
