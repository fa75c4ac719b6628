import {
  ByteRate,
  type Clock,
  type Disk,
  type GroupNumber,
  hasCode,
  makeDirectory,
  RingtideError,
} from "@ringtide/common";
import type { FileIdentity, ReplicaStorage } from "@ringtide/engine";
import { createDigest } from "@ringtide/tsfile";
import { readChunks } from "../snapshot/file-stream.ts";

/** The folder of a data directory in which a replica's files arrive. It is removed at startup. */
export function movingIn(directory: string): string {
  return `${directory}/moving`;
}

interface ReplicaCopyParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly group: GroupNumber;
  /** Data directories. */
  readonly from: string;
  readonly to: string;
  readonly bytesPerSecond: number;
  readonly signal: AbortSignal;
  /** Called after each chunk. Throws to end the copy. */
  readonly onCopied: (bytes: number) => void;
}

/** Copies the folder of a replica to another disk: most of it while the replica runs, and the rest while it is closed. */
export class ReplicaCopy {
  readonly #parts: ReplicaCopyParts;
  readonly #source: string;
  readonly #folder: string;
  /** The digests of the complete copies, by file name. */
  readonly #copied = new Map<string, string>();

  constructor(parts: ReplicaCopyParts) {
    this.#parts = parts;
    this.#source = `${parts.from}/groups/${parts.group}`;
    this.#folder = `${movingIn(parts.to)}/${parts.group}`;
  }

  async begin(): Promise<void> {
    await this.discard();
    await this.#parts.disk.mkdir(this.#folder);
  }

  /** The intact files that have no copy yet. A damaged file is left for `finish`, because a repair may replace it. */
  missingOf(storage: ReplicaStorage): readonly FileIdentity[] {
    const damaged = new Set(storage.damagedFiles().map(({ name }) => name));
    return storage.files().filter(({ name, digest }) => !damaged.has(name) && this.#copied.get(name) !== digest);
  }

  /** Copies the files that the running replica has now, within the rate limit. */
  async catchUp(storage: ReplicaStorage): Promise<void> {
    const { clock, bytesPerSecond, signal } = this.#parts;
    const rate = new ByteRate(clock, bytesPerSecond);
    await this.#dropObsolete(storage);
    for (const { name, digest } of this.missingOf(storage)) {
      const found = await this.#copy(name, rate).catch((error: unknown) => {
        if (!hasCode(error, "DISK_NOT_FOUND", "DISK_CORRUPT")) throw error;
        return undefined;
      });
      if (found === digest) this.#copied.set(name, digest);
      // Otherwise a compaction has replaced the file.
      else if (storage.files().some((file) => file.name === name)) {
        await storage.verify(signal, { name });
        throw this.#mismatch(name);
      } else await this.#parts.disk.unlink(`${this.#folder}/${name}`);
    }
  }

  /**
   * Completes the copy of a replica that no longer writes, and durably renames it to the replica's folder on the new
   * disk. Damaged and salvaged files are copied as they are, because a repair may need their intact parts.
   */
  async finish(storage: ReplicaStorage): Promise<void> {
    const { disk, clock, to, group } = this.#parts;
    const unlimited = new ByteRate(clock, Number.POSITIVE_INFINITY);
    await this.#dropObsolete(storage);
    const intact = new Map(this.missingOf(storage).map(({ name, digest }) => [name, digest]));
    for (const name of new Set([...intact.keys(), ...(await disk.list(this.#source))])) {
      if (this.#copied.has(name) || name.endsWith(".tmp")) continue;
      const found = await this.#copy(name, unlimited);
      if (found !== (intact.get(name) ?? found)) throw this.#mismatch(name);
    }
    await disk.syncDir(this.#folder);
    await makeDirectory(disk, `${to}/groups`);
    await disk.removeDir(`${to}/groups/${group}`);
    await disk.rename(this.#folder, `${to}/groups/${group}`);
    await disk.syncDir(`${to}/groups`);
    await disk.syncDir(movingIn(to));
  }

  async #dropObsolete(storage: ReplicaStorage): Promise<void> {
    const current = new Map(storage.files().map(({ name, digest }) => [name, digest]));
    for (const [name, digest] of this.#copied) {
      if (current.get(name) === digest) continue;
      this.#copied.delete(name);
      await this.#parts.disk.unlink(`${this.#folder}/${name}`);
    }
  }

  /** Copies one file durably. Returns the digest of its bytes. */
  async #copy(name: string, rate: ByteRate): Promise<string> {
    const { disk, signal, onCopied } = this.#parts;
    const digest = await createDigest();
    const file = await disk.open(`${this.#folder}/${name}`, "create");
    try {
      let position = 0;
      for await (const chunk of readChunks(disk, rate, `${this.#source}/${name}`, { offset: 0 }, signal)) {
        signal.throwIfAborted();
        digest.update(chunk);
        await file.write([chunk], position);
        position += chunk.length;
        onCopied(chunk.length);
      }
      await file.datasync();
    } finally {
      await file.close();
    }
    return digest.hex();
  }

  #mismatch(name: string): RingtideError {
    return new RingtideError(
      "DISK_CORRUPT",
      `${this.#source}/${name} is missing or does not match its digest: move the replica again once the file is repaired`,
    );
  }

  /** Removes the files of an unfinished copy. */
  discard(): Promise<void> {
    return this.#parts.disk.removeDir(this.#folder);
  }
}
