import {
  type Disk,
  hasCode,
  makeDirectory,
  parentDirectory,
  type Random,
  RingtideError,
  randomId,
} from "@ringtide/common";
import { fileUrlOf, NO_HARD_LINKS } from "@ringtide/common/node";
import { type BrowsableStore, type Content, checkedName, type StoredObject } from "./api.ts";

const PIECE_BYTES = 4 * 1024 * 1024;
/** This directory exists at the top of a file system, and only root can read it. */
const OF_FILE_SYSTEM = "lost+found";
/** For a file that this process has just created, EPERM cannot mean that it belongs to another user. */
const LINK_UNSUPPORTED = ["EPERM", ...NO_HARD_LINKS];

/** Stores objects as files under a directory. */
export class DiskStore implements BrowsableStore {
  readonly url: string;
  readonly #directory: string;
  readonly #disk: Disk;
  readonly #random: Random;

  /** `directory` is an absolute path. The first write creates it. */
  constructor(directory: string, { disk, random }: { readonly disk: Disk; readonly random: Random }) {
    this.url = fileUrlOf(directory);
    this.#directory = directory;
    this.#disk = disk;
    this.#random = random;
  }

  async read(name: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    const path = this.#pathOf(name);
    try {
      const file = await this.#disk.open(path, "read");
      try {
        const bytes = new Uint8Array(Math.max(0, Math.min(length, (await file.sizeBytes()) - offset)));
        return bytes.subarray(0, await file.read(bytes, offset));
      } finally {
        await file.close();
      }
    } catch (error) {
      if (hasCode(error, "DISK_NOT_FOUND")) return undefined;
      throw error;
    }
  }

  async create(name: string, bytes: Uint8Array): Promise<boolean> {
    const path = this.#pathOf(name);
    const content = { sizeBytes: bytes.length, read: async (at: number, end: number) => bytes.subarray(at, at + end) };
    const part = await this.#write(path, content);
    try {
      await this.#disk.link(part, path);
    } catch (error) {
      if (hasCode(error, "DISK_EXISTS")) return false;
      if (!hasCode(error, "DISK_DENIED", "DISK_IO") || !LINK_UNSUPPORTED.includes(error.details["errno"])) throw error;
      throw new RingtideError(
        "UNSUPPORTED",
        `${this.url} is on a file system without hard links, such as exFAT, FAT or a mounted bucket (${error.details["errno"]}). Without them, two writers could overwrite each other's files: use a file system such as ext4, XFS, NTFS or NFS, or s3://`,
        { cause: error },
      );
    } finally {
      await this.#disk.unlink(part);
    }
    await this.#disk.syncDir(parentDirectory(path));
    return true;
  }

  async put(name: string, content: Content, signal?: AbortSignal): Promise<void> {
    const path = this.#pathOf(name);
    await this.#disk.rename(await this.#write(path, content, signal), path);
    await this.#disk.syncDir(parentDirectory(path));
  }

  async *list(folder: string): AsyncGenerator<StoredObject> {
    yield* this.#list(folder === "" ? folder : checkedName(folder));
  }

  async folders(): Promise<readonly string[]> {
    const isFolder = async (path: string) => (await this.#disk.stat(path))?.isDirectory === true;
    if (!(await isFolder(this.#directory))) return [];
    const found: string[] = [];
    for (const name of await this.#disk.list(this.#directory))
      if (await isFolder(`${this.#directory}/${name}`)) found.push(name);
    return found;
  }

  /** Does not validate names, because other programs may have created directories with any name. */
  async *#list(folder: string): AsyncGenerator<StoredObject> {
    const path = folder === "" ? this.#directory : `${this.#directory}/${folder}`;
    const found = await this.#disk.stat(path);
    if (found?.isDirectory !== true) return;
    for (const entry of await this.#disk.list(path)) {
      const name = folder === "" ? entry : `${folder}/${entry}`;
      if (name === OF_FILE_SYSTEM) continue;
      const stat = await this.#disk.stat(`${path}/${entry}`);
      if (stat?.isDirectory === true) yield* this.#list(name);
      else if (stat !== undefined) yield { name, sizeBytes: stat.sizeBytes };
    }
  }

  async remove(name: string): Promise<void> {
    await this.#disk.unlink(this.#pathOf(name));
  }

  #pathOf(name: string): string {
    return `${this.#directory}/${checkedName(name)}`;
  }

  /** Writes a temporary file next to `path`, and returns its path. */
  async #write(path: string, content: Content, signal?: AbortSignal): Promise<string> {
    await makeDirectory(this.#disk, parentDirectory(path));
    const part = `${path}.${randomId(this.#random).toString(36)}.part`;
    const file = await this.#disk.open(part, "create");
    try {
      for (let at = 0; at < content.sizeBytes; at += PIECE_BYTES) {
        signal?.throwIfAborted();
        await file.write([await content.read(at, Math.min(PIECE_BYTES, content.sizeBytes - at))], at);
      }
      await file.datasync();
      await file.close();
      return part;
    } catch (error) {
      await file.close();
      await this.#disk.unlink(part);
      throw error;
    }
  }
}
