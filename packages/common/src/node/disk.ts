import { constants, writev } from "node:fs";
import {
  access,
  type FileHandle,
  link,
  mkdir,
  open,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  unlink,
} from "node:fs/promises";
import { dirname } from "node:path";
import { asRingtideError, RingtideError } from "../errors.ts";
import type { Disk, DiskFile, DiskStat, OpenMode } from "../ports/index.ts";
import { diskError, guarded, hasErrno, spaceOf } from "./disk-errors.ts";

/**
 * Called when an fdatasync or fsync is passed to the kernel. The returned function is called once, when the sync has
 * ended. With its own clock, an observer can measure the latency and the age of the oldest pending sync.
 */
export type FsyncObserver = (path: string) => (error?: RingtideError) => void;

/** An open file of the real disk. */
class NodeFile implements DiskFile {
  readonly #handle: FileHandle;
  readonly #path: string;
  readonly #observer: FsyncObserver | undefined;
  /** A second handle, opened with O_DSYNC: writes through it are durable when they return. */
  #durable: Promise<FileHandle> | undefined;
  /** The O_DSYNC handle, once it is open. */
  #durableFile: FileHandle | undefined;
  /** Writes in flight. The descriptors must stay open meanwhile, or a write could go to another file. */
  #writes = 0;
  #onWritten: (() => void) | undefined;
  #syncFailure: RingtideError | undefined;
  #closed = false;

  constructor(handle: FileHandle, path: string, observer: FsyncObserver | undefined) {
    this.#handle = handle;
    this.#path = path;
    this.#observer = observer;
  }

  get descriptor(): number {
    return this.#handle.fd;
  }

  /**
   * After a failed fdatasync, the kernel may have dropped the changed pages and consider them clean. Later reads and
   * syncs may then succeed although the data is not on the disk. So the file accepts only `close` from then on.
   */
  #checkUsable(operation: string): void {
    if (this.#closed) throw new RingtideError("INTERNAL", `${operation} of ${this.#path} after close`);
    if (this.#syncFailure !== undefined)
      throw new RingtideError("DISK_IO", `${operation} of ${this.#path} refused: an earlier datasync of it failed`, {
        details: { operation, path: this.#path },
        cause: this.#syncFailure,
      });
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    this.#checkUsable("read");
    return guarded("read", this.#path, async () => {
      let done = 0;
      while (done < into.length) {
        const { bytesRead } = await this.#handle.read(into, done, into.length - done, position + done);
        if (bytesRead === 0) break;
        done += bytesRead;
      }
      return done;
    });
  }

  async write(parts: readonly Uint8Array[], position: number): Promise<void> {
    this.#checkUsable("write");
    const error = await new Promise<Error | undefined>((done) => this.#writeTo(this.#handle, parts, position, done));
    if (error !== undefined) throw diskError("write", this.#path, error);
  }

  #writeTo({ fd }: FileHandle, parts: readonly Uint8Array[], position: number, done: Written): void {
    this.#writes++;
    writeAll(fd, parts, position, (error) => {
      if (--this.#writes === 0) this.#onWritten?.();
      done(error);
    });
  }

  async datasync(): Promise<void> {
    this.#checkUsable("datasync");
    const ended = this.#observer?.(this.#path);
    try {
      await this.#handle.datasync();
    } catch (error) {
      this.#syncFailure = diskError("datasync", this.#path, error);
      ended?.(this.#syncFailure);
      throw this.#syncFailure;
    }
    ended?.();
  }

  /** Every log commit calls this, so it uses Node's callback API, which is cheaper than the promise API. */
  writeDurably(parts: readonly Uint8Array[], position: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#checkUsable("write");
      const write = (file: FileHandle) => {
        this.#durableFile = file;
        this.#writeThrough(file, parts, position, (failure) => (failure === undefined ? resolve() : reject(failure)));
      };
      if (this.#durableFile !== undefined) write(this.#durableFile);
      else {
        this.#durable ??= guarded("open", this.#path, () => open(this.#path, constants.O_WRONLY | constants.O_DSYNC));
        this.#durable.then(write).catch(reject);
      }
    });
  }

  #writeThrough(file: FileHandle, parts: readonly Uint8Array[], position: number, done: Written): void {
    const ended = this.#observer?.(this.#path);
    this.#writeTo(file, parts, position, (error) => {
      const failure = error && diskError("durable write", this.#path, error);
      // A durable write may be retried after DISK_FULL: it rewrites all of its bytes, which marks their pages dirty
      // again.
      if (failure !== undefined && failure.code !== "DISK_FULL") this.#syncFailure = failure;
      ended?.(failure);
      done(failure);
    });
  }

  async truncate(sizeBytes: number): Promise<void> {
    this.#checkUsable("truncate");
    await guarded("truncate", this.#path, () => this.#handle.truncate(sizeBytes));
  }

  async sizeBytes(): Promise<number> {
    this.#checkUsable("stat");
    return (await guarded("stat", this.#path, () => this.#handle.stat())).size;
  }

  async close(): Promise<void> {
    if (this.#closed) throw new RingtideError("INTERNAL", `close of ${this.#path} after close`);
    this.#closed = true;
    await guarded("close", this.#path, async () => {
      await this.#durable?.catch(() => undefined);
      if (this.#writes > 0) await new Promise<void>((resolve) => (this.#onWritten = resolve));
      await this.#handle.close();
      await this.#durableFile?.close();
    });
  }
}

type Written = (error?: Error) => void;

/** Writes all bytes, continuing after short writes. Never throws. */
function writeAll(fd: number, parts: readonly Uint8Array[], position: number, done: Written): void {
  try {
    writev(fd, parts, position, (error, bytesWritten) => {
      const left = error === null ? withoutFirst(parts, bytesWritten) : [];
      if (left.length > 0) writeAll(fd, left, position + bytesWritten, done);
      else done(error ?? undefined);
    });
  } catch (error) {
    done(asRingtideError(error));
  }
}

/** What is left to write after the first `count` bytes of `parts`. */
function withoutFirst(parts: readonly Uint8Array[], count: number): Uint8Array[] {
  let left = count;
  for (let i = 0; i < parts.length; i++) {
    const part = parts[i] as Uint8Array;
    if (left < part.length) return [part.subarray(left), ...parts.slice(i + 1)];
    left -= part.length;
  }
  return [];
}

export interface DiskOptions {
  readonly fsyncObserver?: FsyncObserver;
}

const OPEN_FLAGS: Readonly<Record<OpenMode, number>> = {
  read: constants.O_RDONLY,
  readWrite: constants.O_RDWR,
  create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
};

/** The machine's file system. */
export function createDisk(options: DiskOptions = {}): Disk {
  return new NodeDisk(options.fsyncObserver);
}

class NodeDisk implements Disk {
  readonly #observer: FsyncObserver | undefined;
  #replacements = 0;

  constructor(observer: FsyncObserver | undefined) {
    this.#observer = observer;
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.#openWith(path, OPEN_FLAGS[mode]);
  }

  async #openWith(path: string, flags: number): Promise<NodeFile> {
    const handle = await guarded("open", path, () => open(path, flags));
    return new NodeFile(handle, path, this.#observer);
  }

  async readFile(path: string): Promise<Uint8Array> {
    const buffer = await guarded("read", path, () => readFile(path));
    return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength);
  }

  async replaceFile(path: string, content: Uint8Array): Promise<void> {
    // The counter restarts at 0 in each process, so concurrent calls use different files, and temporary files left by a
    // crash are eventually overwritten.
    const temporary = `${path}.${this.#replacements++}.tmp`;
    try {
      const file = await this.#openWith(temporary, constants.O_WRONLY | constants.O_CREAT | constants.O_TRUNC);
      try {
        await file.write([content], 0);
        await file.datasync();
      } finally {
        await file.close();
      }
      await this.rename(temporary, path);
    } catch (error) {
      await this.unlink(temporary);
      throw error;
    }
    await this.syncDir(dirname(path));
  }

  async rename(from: string, to: string): Promise<void> {
    await guarded("rename", `${from} to ${to}`, () => rename(from, to));
  }

  async link(existing: string, added: string): Promise<void> {
    await guarded("link", `${existing} to ${added}`, () => link(existing, added));
  }

  async unlink(path: string): Promise<void> {
    try {
      await unlink(path);
    } catch (error) {
      if (!hasErrno(error, "ENOENT")) throw diskError("unlink", path, error);
    }
  }

  async mkdir(path: string): Promise<void> {
    await guarded("mkdir", path, () => makeDirectories(path));
  }

  async removeDir(path: string): Promise<void> {
    await guarded("rm", path, () => rm(path, { recursive: true, force: true }));
  }

  async list(path: string): Promise<string[]> {
    return (await guarded("list", path, () => readdir(path))).sort();
  }

  async stat(path: string): Promise<DiskStat | undefined> {
    try {
      const found = await stat(path);
      return { sizeBytes: found.size, isDirectory: found.isDirectory(), modifiedMs: found.mtimeMs };
    } catch (error) {
      if (hasErrno(error, "ENOENT") || hasErrno(error, "ENOTDIR")) return undefined;
      throw diskError("stat", path, error);
    }
  }

  async syncDir(path: string): Promise<void> {
    const handle = await guarded("open", path, () => open(path, constants.O_RDONLY | constants.O_DIRECTORY));
    const ended = this.#observer?.(path);
    try {
      await handle.sync();
      ended?.();
    } catch (error) {
      const failure = diskError("fsync", path, error);
      ended?.(failure);
      throw failure;
    } finally {
      await guarded("close", path, () => handle.close());
    }
  }

  async space(path: string): Promise<{ readonly freeBytes: number; readonly totalBytes: number }> {
    return await guarded("statfs", path, () => spaceOf(path));
  }
}

/**
 * Creates a directory and its parents. With `recursive`, Node reports ENOENT for many other problems with a parent,
 * such as a read-only file system. Creating the parents one at a time then yields the real error.
 */
async function makeDirectories(path: string): Promise<void> {
  try {
    await mkdir(path, { recursive: true });
  } catch (error) {
    if (!hasErrno(error, "ENOENT") || dirname(path) === path) throw error;
    await makeDirectories(dirname(path));
    await mkdir(path);
  }
}

/** Throws DISK_DENIED when this process may not write in the directory, or may not create it if it is missing. */
export async function checkWritable(directory: string): Promise<void> {
  try {
    await access(directory, constants.W_OK | constants.X_OK);
  } catch (error) {
    if (!hasErrno(error, "ENOENT") || dirname(directory) === directory) throw diskError("use", directory, error);
    await checkWritable(dirname(directory));
  }
}
