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
import { asRingtideError, hasCode, RingtideError } from "../errors.ts";
import type { Disk, DiskFile, DiskStat, OpenMode } from "../ports/index.ts";
import { printable } from "../printable.ts";
import { msText } from "../time.ts";
import { diskError, guarded, hasErrno, spaceOf } from "./disk-errors.ts";
import {
  directorySyncFlags,
  type FileRetries,
  hasDurableWrites,
  retryWhileInUse,
  syncNeedsWriteAccess,
} from "./platform/files.ts";
import { PLATFORM, type Platform } from "./platform/platform.ts";
import { protectFile } from "./private-files.ts";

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
  readonly #platform: Platform;
  /** A second handle, opened with O_DSYNC: writes through it are durable when they return. */
  #durable: Promise<FileHandle> | undefined;
  /** The O_DSYNC handle, once it is open. */
  #durableFile: FileHandle | undefined;
  /** Without O_DSYNC: resolves when the last durable write has ended. Each write has a waiting caller. */
  #durableQueue: Promise<void> | undefined;
  /** True if a plain write has begun or ended since the last sync began. */
  #hasUnsyncedWrites = false;
  /** Writes in flight. The descriptors must stay open meanwhile, or a write could go to another file. */
  #writes = 0;
  #onWritten: (() => void) | undefined;
  #syncFailure: RingtideError | undefined;
  #closed = false;

  constructor(handle: FileHandle, path: string, observer: FsyncObserver | undefined, platform: Platform) {
    this.#handle = handle;
    this.#path = path;
    this.#observer = observer;
    this.#platform = platform;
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
    this.#checkSyncs(operation);
  }

  #checkSyncs(operation: string): void {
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
    this.#hasUnsyncedWrites = true;
    await this.#write(parts, position);
    this.#hasUnsyncedWrites = true;
  }

  async #write(parts: readonly Uint8Array[], position: number): Promise<void> {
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
    const failure = await this.#sync();
    if (failure === undefined) return;
    this.#syncFailure = failure;
    throw failure;
  }

  /** Returns the error if the sync fails. */
  async #sync(): Promise<RingtideError | undefined> {
    const ended = this.#observer?.(this.#path);
    const hadUnsyncedWrites = this.#hasUnsyncedWrites;
    this.#hasUnsyncedWrites = false;
    let failure: RingtideError | undefined;
    try {
      await this.#handle.datasync();
    } catch (error) {
      failure = diskError("datasync", this.#path, error);
      this.#hasUnsyncedWrites ||= hadUnsyncedWrites;
    }
    ended?.(failure);
    return failure;
  }

  /** Every log commit calls this, so it uses Node's callback API, which is cheaper than the promise API. */
  writeDurably(parts: readonly Uint8Array[], position: number): Promise<void> {
    if (!hasDurableWrites(this.#platform)) return this.#enqueueDurable(parts, position);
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

  /** Runs one write at a time, because a failed sync may drop the pages of another write, whose sync then succeeds. */
  async #enqueueDurable(parts: readonly Uint8Array[], position: number): Promise<void> {
    this.#checkUsable("write");
    const run = () => this.#writeAndSync(parts, position);
    const written = this.#durableQueue?.then(run) ?? run();
    this.#durableQueue = written.catch(() => undefined);
    await written;
  }

  async #writeAndSync(parts: readonly Uint8Array[], position: number): Promise<void> {
    this.#checkSyncs("write");
    await this.#write(parts, position);
    const failure = await this.#sync();
    if (failure === undefined) return;
    // A retry after DISK_FULL rewrites these bytes, but not those of a plain write that the failed sync also covered.
    if (failure.code !== "DISK_FULL" || this.#hasUnsyncedWrites) this.#syncFailure = failure;
    throw failure;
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
      await this.#durableQueue;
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
  /** Called when an operation has succeeded after another program held its file. The default prints to stderr. */
  readonly onRetried?: (retried: RetriedOperation) => void;
  /** How long an operation is retried while another program holds its file. */
  readonly retryLimitMs?: number;
  readonly platform?: Platform;
}

export interface RetriedOperation extends FileRetries {
  readonly operation: string;
  readonly path: string;
}

export function printRetried({ operation, path, waitedMs }: RetriedOperation): void {
  process.stderr.write(
    `${operation} of ${printable(path)} waited ${msText(waitedMs)}: another program had the file open\n`,
  );
}

const OPEN_FLAGS: Readonly<Record<OpenMode, number>> = {
  read: constants.O_RDONLY,
  readWrite: constants.O_RDWR,
  create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
};

/** The machine's file system. */
export function createDisk(options: DiskOptions = {}): Disk {
  return new NodeDisk(options);
}

class NodeDisk implements Disk {
  readonly #observer: FsyncObserver | undefined;
  readonly #onRetried: (retried: RetriedOperation) => void;
  readonly #retryLimitMs: number | undefined;
  readonly #platform: Platform;
  #replacements = 0;

  constructor({ fsyncObserver, onRetried = printRetried, retryLimitMs, platform = PLATFORM }: DiskOptions) {
    this.#observer = fsyncObserver;
    this.#onRetried = onRetried;
    this.#retryLimitMs = retryLimitMs;
    this.#platform = platform;
  }

  /** Runs an operation that fails on Windows while another program has the file open, and converts its errors. */
  async #retried<T>(operation: string, path: string, run: () => Promise<T>): Promise<T> {
    const onRetried = (retries: FileRetries) => this.#onRetried({ operation, path, ...retries });
    try {
      return await retryWhileInUse(run, { platform: this.#platform, limitMs: this.#retryLimitMs, onRetried });
    } catch (error) {
      throw diskError(operation, path, error, this.#platform);
    }
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.#openWith(path, OPEN_FLAGS[mode]);
  }

  async #openWith(path: string, flags: number, mode?: number): Promise<NodeFile> {
    const handle = await this.#retried("open", path, () => open(path, flags, mode));
    return new NodeFile(handle, path, this.#observer, this.#platform);
  }

  async readFile(path: string): Promise<Uint8Array> {
    const buffer = await this.#retried("read", path, () => readFile(path));
    return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength);
  }

  async replaceFile(path: string, content: Uint8Array, { isPrivate } = { isPrivate: false }): Promise<void> {
    // The counter restarts at 0 in each process, so concurrent calls use different files, and temporary files left by a
    // crash are eventually overwritten.
    const temporary = `${path}.${this.#replacements++}.tmp`;
    try {
      const flags = constants.O_WRONLY | constants.O_CREAT | constants.O_TRUNC;
      const file = await this.#openWith(temporary, flags, isPrivate ? 0o600 : undefined);
      try {
        if (isPrivate) await protectFile(temporary, this.#platform);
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
    await this.#retried("rename", `${from} to ${to}`, () => rename(from, to));
  }

  async link(existing: string, added: string): Promise<void> {
    await this.#retried("link", `${existing} to ${added}`, () => link(existing, added));
  }

  async unlink(path: string): Promise<void> {
    try {
      await this.#retried("unlink", path, () => unlink(path));
    } catch (error) {
      if (!hasCode(error, "DISK_NOT_FOUND")) throw error;
    }
  }

  async mkdir(path: string): Promise<void> {
    await guarded("mkdir", path, () => makeDirectories(path));
  }

  async removeDir(path: string): Promise<void> {
    await this.#retried("rm", path, () => rm(path, { recursive: true, force: true }));
  }

  async list(path: string): Promise<string[]> {
    return (await guarded("list", path, () => readdir(path))).sort();
  }

  async stat(path: string): Promise<DiskStat | undefined> {
    try {
      const found = await stat(path);
      return {
        sizeBytes: found.size,
        isDirectory: found.isDirectory(),
        modifiedMs: found.mtimeMs,
        fileSystem: found.dev,
      };
    } catch (error) {
      if (hasErrno(error, "ENOENT") || hasErrno(error, "ENOTDIR")) return undefined;
      throw diskError("stat", path, error);
    }
  }

  async syncDir(path: string): Promise<void> {
    const handle = await this.#retried("open", path, () => this.#openDirectory(path));
    if (handle === undefined) return;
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

  /**
   * Returns undefined for a directory that this user cannot sync. On Windows, that is often the parent of a data
   * directory, such as `C:/`. NTFS has one journal per volume, so the next sync also makes the parent's entry durable.
   */
  async #openDirectory(path: string): Promise<FileHandle | undefined> {
    try {
      return await open(path, directorySyncFlags(this.#platform));
    } catch (error) {
      if (syncNeedsWriteAccess(this.#platform) && hasErrno(error, "EPERM")) return undefined;
      throw error;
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
