import type { SeededRandom } from "../../random/seeded-random.ts";
import { KvStore } from "../kv/kv-store.ts";
import type { Owner } from "../owner.ts";
import type { Scheduler } from "../scheduler.ts";
import { DiskDevice, type DiskLatency } from "./disk-device.ts";
import { diskError } from "./disk-error.ts";
import { DiskTree } from "./disk-tree.ts";
import { type Entry, SimDirectory } from "./sim-directory.ts";
import { SECTOR_BYTES, SimFile } from "./sim-file.ts";

export interface DiskStoreOptions {
  readonly totalBytes?: number;
  readonly latency?: Partial<DiskLatency>;
}

/** Facts about a file, for checkers. */
interface FileFacts {
  readonly path: string;
  readonly sizeBytes: number;
  readonly unsyncedBytes: number;
}

const DEFAULT_TOTAL_BYTES = 1024 ** 4;

/** The disk of a machine. Its content outlives every process, and its synced content survives a power loss. */
export class DiskStore {
  readonly tree = new DiskTree();
  /** Latencies and failures. */
  readonly device: DiskDevice;
  /** Size of the disk. Writes beyond it fail with DISK_FULL. */
  totalBytes: number;
  readonly #random: SeededRandom;
  #usedBytes = 0;
  /** Files without a name that a process still has open. */
  readonly #nameless = new Set<SimFile>();

  constructor(scheduler: Scheduler, random: SeededRandom, options: DiskStoreOptions = {}) {
    this.#random = random;
    this.device = new DiskDevice(scheduler, random.fork(), options.latency);
    this.totalBytes = options.totalBytes ?? DEFAULT_TOTAL_BYTES;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get freeBytes(): number {
    return Math.max(0, this.totalBytes - this.#usedBytes);
  }

  /** Reserves space for `bytes`, or frees it when negative. DISK_FULL when there is not enough. */
  reserve(operation: string, path: string, bytes: number): void {
    if (bytes > 0 && bytes > this.freeBytes) throw diskError(operation, path, "ENOSPC");
    this.#usedBytes += bytes;
  }

  /** Writes all parts. When there is not enough space, writes what fits and then fails with DISK_FULL. */
  write(file: SimFile, path: string, parts: readonly Uint8Array[], position: number): void {
    let at = position;
    for (const part of parts) {
      const room = file.size + this.freeBytes - at;
      const fitting = part.length <= room ? part : part.subarray(0, Math.max(0, room));
      const before = file.size;
      file.write(fitting, at);
      this.#usedBytes += file.size - before;
      if (fitting.length < part.length) throw diskError("write", path, "ENOSPC");
      at += part.length;
    }
  }

  resize(file: SimFile, path: string, size: number): void {
    this.reserve("truncate", path, size - file.size);
    file.resize(size);
  }

  create(operation: string, path: string): SimFile {
    if (this.freeBytes === 0) throw diskError(operation, path, "ENOSPC");
    return this.tree.create(operation, path);
  }

  /** Call when entries have lost a name or an open handle. Losing the last one frees the space. */
  released(...entries: readonly (Entry | undefined)[]): void {
    for (const entry of entries) {
      if (entry instanceof SimFile && entry.links === 0) {
        if (entry.holders.length > 0) this.#nameless.add(entry);
        else {
          this.#nameless.delete(entry);
          this.#usedBytes -= entry.size;
        }
      }
      if (entry instanceof SimDirectory && entry.kv !== undefined) this.#usedBytes -= entry.kv.sizeBytes;
    }
  }

  rename(from: string, to: string): void {
    const replaced = this.tree.find(to);
    const moved = this.tree.find(from);
    this.tree.rename(from, to);
    if (replaced !== moved) this.released(replaced);
  }

  /** Returns the key-value store in this directory. Creates the directory if it is missing. */
  kvIn(directory: string): KvStore {
    if (this.tree.find(directory) === undefined) this.tree.mkdir(directory);
    const found = this.tree.directory("open", directory);
    found.kv ??= new KvStore();
    return found.kv;
  }

  /** Simulates a power loss: any part of the unsynced data may be gone. All processes must have ended. */
  losePower(): void {
    const random = this.#random;
    this.tree.journal.loseUnsynced(random);
    const files = new Set<SimFile>();
    let usedBytes = 0;
    for (const [, entry] of this.tree.walk()) {
      if (entry instanceof SimDirectory) {
        entry.kv?.loseUnsynced(random);
        usedBytes += entry.kv?.sizeBytes ?? 0;
      } else if (!files.has(entry)) {
        files.add(entry);
        entry.links = 1;
        entry.loseUnsynced(random);
        usedBytes += entry.size;
      } else {
        entry.links++;
      }
    }
    for (const file of files) file.holders = [];
    this.#nameless.clear();
    this.#usedBytes = usedBytes;
  }

  /** Call when a process has ended but the system runs on: its data stays, synced or not. */
  processEnded(owner: Owner): void {
    for (const file of this.#nameless) if (!isHeld(file, owner)) this.#nameless.delete(file);
    const files = new Set<SimFile>(this.#nameless);
    let usedBytes = this.#nameless.values().reduce((bytes, { size }) => bytes + size, 0);
    for (const [, entry] of this.tree.walk()) {
      if (entry instanceof SimDirectory) usedBytes += entry.kv?.sizeBytes ?? 0;
      else if (!files.has(entry)) usedBytes += entry.size;
      if (entry instanceof SimFile) files.add(entry);
    }
    for (const file of files) isHeld(file, owner);
    this.#usedBytes = usedBytes;
  }

  /** Makes everything durable, like the command `sync`. */
  settle(): void {
    this.tree.journal.settle();
    for (const [, entry] of this.tree.walk()) {
      if (entry instanceof SimFile) entry.settle();
      else entry.kv?.settle();
    }
  }

  /** Creates a durable directory before any process runs, as an operator would. */
  prepareDirectory(path: string): void {
    this.tree.mkdir(path);
    this.settle();
  }

  /** Replaces the medium by an empty one. All processes must have ended. */
  clear(): void {
    for (const name of [...this.tree.root.names.keys()]) this.tree.removeDir(name);
    this.settle();
    this.#usedBytes = 0;
    this.hasRotted = false;
    this.hasLostRecords = false;
  }

  /** All files below `under`, sorted by path. */
  files(under = ""): FileFacts[] {
    const found: FileFacts[] = [];
    for (const [path, entry] of this.tree.walk()) {
      if (!(entry instanceof SimFile) || !path.startsWith(under)) continue;
      found.push({ path, sizeBytes: entry.size, unsyncedBytes: entry.unsyncedBytes });
    }
    return found.sort((a, b) => (a.path < b.path ? -1 : 1));
  }

  /** The content as programs read it now. */
  content(path: string): Uint8Array {
    return this.tree.file("read", path).content();
  }

  /** The content that is certain to survive a power loss. */
  durable(path: string): Uint8Array {
    return this.tree.file("read", path).durable();
  }

  /** Bytes of the file that a power loss could lose now. */
  unsyncedBytes(path: string): number {
    return this.tree.file("read", path).unsyncedBytes;
  }

  /** True once the medium has changed or lost durable bytes. */
  hasRotted = false;
  /** True once the key-value store was damaged. */
  hasLostRecords = false;

  /** Flips one bit of the stored data at `position`. */
  flipBit(path: string, position: number, bit = this.#random.below(8)): void {
    this.hasRotted = true;
    this.tree.file("rot", path).rot(position, 1, (stored) => {
      stored[0] = (stored[0] as number) ^ (1 << bit);
    });
  }

  /** Restores damaged bytes, as from a backup. */
  repair(path: string, position: number, bytes: Uint8Array): void {
    if (this.tree.find(path) !== undefined)
      this.tree
        .file("mend", path)
        .rot(position, bytes.length, (stored) => stored.set(bytes.subarray(0, stored.length)));
  }

  /** Loses the sector that contains `position`: it reads as zeros. */
  zeroSector(path: string, position: number): void {
    const start = position - (position % SECTOR_BYTES);
    this.hasRotted = true;
    this.tree.file("rot", path).rot(start, SECTOR_BYTES, (stored) => stored.fill(0));
  }
}

/** Drops the handles of a process. Returns whether other handles remain. */
function isHeld(file: SimFile, ended: Owner): boolean {
  file.holders = file.holders.filter((owner) => owner !== ended);
  return file.holders.length > 0;
}
