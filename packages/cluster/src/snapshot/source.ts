import {
  asRingtideError,
  ByteRate,
  type Clock,
  type Disk,
  type GroupNumber,
  groupName,
  type Logger,
  RingtideError,
} from "@ringtide/common";
import type { SnapshotManifest } from "@ringtide/engine";
import { createDigest } from "@ringtide/tsfile";
import type { SnapshotExporter } from "../group/group-replica.ts";
import { type FileRange, readChunks } from "./file-stream.ts";
import { HeldLinks, type LinkDirectory } from "./held-links.ts";

export interface SnapshotSourceOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Holds nothing but snapshots, on the file system of the data files. It is emptied at the start. */
  readonly directory: string;
  /** Limit for all files that are being sent, together. */
  readonly bytesPerSecond: number;
  /**
   * A snapshot is removed when nobody has read from it or asked to keep it for this long. The log after it is then free
   * too.
   */
  readonly keepMs: number;
  /** A file of a snapshot was sent and is not what the manifest says. */
  readonly onRotten: (group: GroupNumber, name: string) => void;
}

interface Held extends LinkDirectory {
  readonly group: GroupNumber;
  readonly manifest: SnapshotManifest;
  readers: number;
}

/** A snapshot is in use when its receiver was heard of within this time. Receivers report every 15 s. */
const IN_USE_MS = 20_000;
/** Limit for the files that are sent at a time. More requests are refused (OVERLOADED) and come again. */
const MAX_READERS = 8;

/**
 * The sending side of snapshots. It makes a snapshot of a group when a follower asks for it, and sends its files. While
 * a snapshot is held or being made, the log after it must not be cut, because the receiver continues from there
 * (`pinnedIndex`).
 */
export class SnapshotSource {
  readonly #options: SnapshotSourceOptions;
  readonly #held: HeldLinks<Held>;
  /** Snapshots that are being made. They will be at `fromIndex` or later. */
  readonly #opening = new Map<GroupNumber, { readonly held: Promise<Held>; readonly fromIndex: number }>();
  readonly #rate: ByteRate;
  #readers = 0;

  constructor(options: SnapshotSourceOptions) {
    this.#options = options;
    this.#rate = new ByteRate(options.clock, options.bytesPerSecond);
    const { disk, clock, logger, keepMs } = options;
    const onRemovalFailure = ({ group }: Held, error: unknown) => {
      const { code, message } = asRingtideError(error);
      logger.warn("an old snapshot could not be removed", { code, group: groupName(group), reason: message });
    };
    this.#held = new HeldLinks({ disk, clock, keepMs, onRemovalFailure });
  }

  #heldOf(group: GroupNumber): Held | undefined {
    return this.#held.get(`${this.#options.directory}/${group}`);
  }

  /** Removes snapshots from before the restart. */
  async start(): Promise<void> {
    const { disk, directory } = this.#options;
    await disk.removeDir(directory);
    await disk.mkdir(directory);
  }

  /**
   * Returns the held snapshot of the group, so that an interrupted receiver can resume, or makes a new one. A held
   * snapshot is useless once the log, which begins at `firstIndex`, no longer continues from it. It is also useless to
   * a caller that needs one at `fromIndex` or later. Such a caller gets OVERLOADED while another receiver uses the held
   * one.
   */
  async open(
    group: GroupNumber,
    exporter: SnapshotExporter,
    { fromIndex, firstIndex }: { readonly fromIndex: number; readonly firstIndex: number },
  ): Promise<SnapshotManifest> {
    let opening = this.#opening.get(group);
    if (opening === undefined) {
      const held = this.#heldOf(group);
      const nowMs = this.#options.clock.monotonicMs();
      const isOfUse = held !== undefined && held.manifest.index + 1 >= firstIndex;
      if (isOfUse && held.manifest.index >= fromIndex) {
        this.#held.touch(held);
        return held.manifest;
      }
      if (isOfUse && (held.readers > 0 || nowMs - held.touchedMs < IN_USE_MS))
        throw new RingtideError(
          "OVERLOADED",
          `an earlier snapshot of ${groupName(group)} is being fetched: ask again later`,
        );
      this.letGo(group);
      const { checkpointIndex } = exporter;
      const exported = this.#export(group, exporter).finally(() => this.#opening.delete(group));
      opening = { held: exported, fromIndex: checkpointIndex };
      this.#opening.set(group, opening);
    }
    return (await opening.held).manifest;
  }

  async #export(group: GroupNumber, exporter: SnapshotExporter): Promise<Held> {
    const { disk, clock, logger } = this.#options;
    const directory = `${this.#options.directory}/${group}`;
    // A new snapshot of the same group uses the same directory.
    await this.#held.idle();
    await disk.removeDir(directory);
    await disk.mkdir(directory);
    const manifest = await exporter.exportSnapshot(directory);
    const held = { group, manifest, directory, touchedMs: clock.monotonicMs(), readers: 0 };
    this.#held.add(held);
    logger.info("snapshot made", { group: groupName(group), index: manifest.index, files: manifest.files.length });
    return held;
  }

  /** DISK_NOT_FOUND when the snapshot is not held. */
  #require(group: GroupNumber, index: number): Held {
    const held = this.#heldOf(group);
    if (held?.manifest.index === index) return held;
    throw new RingtideError(
      "DISK_NOT_FOUND",
      `no snapshot of ${groupName(group)} at ${index} is held here: ask for the snapshot again`,
    );
  }

  /** Keeps the snapshot, because its receiver still needs it. DISK_NOT_FOUND when it is not held. */
  renew(group: GroupNumber, index: number): void {
    this.#held.touch(this.#require(group, index));
  }

  /**
   * Sends a file of a held snapshot from `offset` on. DISK_NOT_FOUND when the snapshot is not held, OVERLOADED when too
   * many files are being sent. DISK_CORRUPT after the last byte when the file is not what the manifest says.
   */
  async *part(
    group: GroupNumber,
    index: number,
    name: string,
    offset: number,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const held = this.#require(group, index);
    const file = held.manifest.files.find((one) => one.name === name);
    if (file === undefined)
      throw new RingtideError(
        "DISK_NOT_FOUND",
        `no file ${name} is in the snapshot of ${groupName(group)} at ${index}`,
      );
    held.readers++;
    try {
      // The digest covers the whole file, so it cannot check a part. The receiver checks everything that it received
      // anyway.
      const digest = offset === 0 ? await createDigest() : undefined;
      for await (const chunk of this.send(`${held.directory}/${name}`, { offset }, signal)) {
        this.#held.touch(held);
        digest?.update(chunk);
        yield chunk;
      }
      if (digest !== undefined && digest.hex() !== file.digest) throw this.#rotten(group, held, name);
    } finally {
      held.readers--;
    }
  }

  /** Drops the snapshot. The next one is made when the file is repaired. */
  #rotten(group: GroupNumber, held: Held, name: string): RingtideError {
    if (this.#held.has(held)) this.letGo(group);
    this.#options.onRotten(group, name);
    return new RingtideError(
      "DISK_CORRUPT",
      `${held.directory}/${name}, which was just sent, is not what its manifest says: ask for another snapshot`,
    );
  }

  /** Sends any file that does not change, within the limits of this source. */
  async *send(path: string, range: FileRange, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    if (this.#readers >= MAX_READERS)
      throw new RingtideError("OVERLOADED", `${MAX_READERS} files are being sent already`);
    this.#readers++;
    try {
      yield* readChunks(this.#options.disk, this.#rate, path, range, signal);
    } finally {
      this.#readers--;
    }
  }

  /** Number of snapshots that are held or being made for replicas that catch up. */
  get count(): number {
    return this.#held.all.length + this.#opening.size;
  }

  /** Entries after this index must stay in the group's log. Undefined: no snapshot needs them. */
  pinnedIndex(group: GroupNumber): number | undefined {
    return this.#heldOf(group)?.manifest.index ?? this.#opening.get(group)?.fromIndex;
  }

  /** Called regularly. Drops snapshots that nobody needs any more. */
  tick(): void {
    for (const held of this.#held.all) if (held.readers === 0 && this.#held.isExpired(held)) this.letGo(held.group);
  }

  /** Drops the group's snapshot, if there is one. Nobody can read from it any more, and the log after it is free. */
  letGo(group: GroupNumber): void {
    const held = this.#heldOf(group);
    if (held === undefined) return;
    this.#options.logger.info("snapshot let go", { group: groupName(group), index: held.manifest.index });
    this.#held.drop(held);
  }

  close(): Promise<void> {
    return this.#held.idle();
  }
}
