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
import type { GroupDisks } from "../base/group-disks.ts";
import type { SnapshotExporter } from "../group/group-replica.ts";
import { type FileRange, readChunks } from "./file-stream.ts";
import { type LinkDirectory, PinnedLinks } from "./pinned-links.ts";

export interface SnapshotSourceOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly disks: GroupDisks;
  /** The total rate limit for all files being sent. */
  readonly bytesPerSecond: number;
  /** A snapshot that is neither read nor renewed for this long is removed, which unpins the log after it. */
  readonly keepMs: number;
  /** Called when a sent file does not match the manifest. */
  readonly onRotten: (group: GroupNumber, name: string) => void;
}

interface WantedSnapshot {
  readonly fromIndex: number;
  readonly firstIndex: number;
  readonly allowsDamaged?: boolean;
}

interface Pinned extends LinkDirectory {
  readonly group: GroupNumber;
  readonly manifest: SnapshotManifest;
  readers: number;
}

/** A snapshot is in use if its receiver has called within this time. Receivers renew every 15 s. */
const IN_USE_MS = 20_000;
/** The most files sent concurrently. Further requests fail with OVERLOADED and are retried. */
const MAX_READERS = 8;
/** The folder for snapshots in each data directory. It is emptied at startup. */
const FOLDER = "snapshots";

/**
 * The sending side of snapshots. It creates a snapshot of a group when a follower requests one, and sends its files.
 * While a snapshot is held or being created, the log after it must not be truncated, because the receiver continues
 * from there (`pinnedIndex`).
 */
export class SnapshotSource {
  readonly #options: SnapshotSourceOptions;
  readonly #pinned: PinnedLinks<Pinned>;
  /** Snapshots that are being created. Their index will be at least `fromIndex`. */
  readonly #opening = new Map<GroupNumber, { readonly pinned: Promise<Pinned>; readonly fromIndex: number }>();
  readonly #rate: ByteRate;
  #readers = 0;

  constructor(options: SnapshotSourceOptions) {
    this.#options = options;
    this.#rate = new ByteRate(options.clock, options.bytesPerSecond);
    const { disk, clock, logger, keepMs } = options;
    const onRemovalFailure = ({ group }: Pinned, error: unknown) => {
      const { code, message } = asRingtideError(error);
      logger.warn("an old snapshot could not be removed", { code, group: groupName(group), reason: message });
    };
    this.#pinned = new PinnedLinks({ disk, clock, keepMs, onRemovalFailure });
  }

  #pinnedOf(group: GroupNumber): Pinned | undefined {
    return this.#pinned.all.find((pinned) => pinned.group === group);
  }

  /** Removes snapshots left over from before the restart. */
  async start(): Promise<void> {
    const { disk, disks } = this.#options;
    for (const directory of disks.directories) {
      await disk.removeDir(`${directory}/${FOLDER}`);
      await disk.mkdir(`${directory}/${FOLDER}`);
    }
  }

  /**
   * Returns the group's held snapshot, so that an interrupted receiver can resume, or creates a new one. A held
   * snapshot is useless once the log, which begins at `firstIndex`, no longer continues from it. It is also useless to
   * a caller that needs one at `fromIndex` or later; that caller gets OVERLOADED while another receiver is using the
   * held one.
   */
  async open(
    group: GroupNumber,
    exporter: SnapshotExporter,
    { fromIndex, firstIndex, allowsDamaged = false }: WantedSnapshot,
  ): Promise<SnapshotManifest> {
    let opening = this.#opening.get(group);
    if (opening === undefined) {
      const pinned = this.#pinnedOf(group);
      const nowMs = this.#options.clock.monotonicMs();
      const isOfUse =
        pinned !== undefined &&
        pinned.manifest.index + 1 >= firstIndex &&
        (allowsDamaged || pinned.manifest.damaged === undefined);
      if (isOfUse && pinned.manifest.index >= fromIndex) {
        this.#pinned.touch(pinned);
        return pinned.manifest;
      }
      if (isOfUse && (pinned.readers > 0 || nowMs - pinned.touchedMs < IN_USE_MS))
        throw new RingtideError(
          "OVERLOADED",
          `an earlier snapshot of ${groupName(group)} is being fetched: retry later`,
        );
      this.letGo(group);
      const { checkpointIndex } = exporter;
      const exported = this.#export(group, exporter, allowsDamaged).finally(() => this.#opening.delete(group));
      opening = { pinned: exported, fromIndex: checkpointIndex };
      this.#opening.set(group, opening);
    }
    return (await opening.pinned).manifest;
  }

  async #export(group: GroupNumber, exporter: SnapshotExporter, allowsDamaged: boolean): Promise<Pinned> {
    const { disk, clock, logger } = this.#options;
    const directory = `${this.#options.disks.directoryOf(group)}/${FOLDER}/${group}`;
    // A new snapshot of the same group uses the same directory.
    await this.#pinned.idle();
    await disk.removeDir(directory);
    await disk.mkdir(directory);
    const manifest = await exporter.exportSnapshot(directory, { allowsDamaged });
    const pinned = { group, manifest, directory, touchedMs: clock.monotonicMs(), readers: 0 };
    this.#pinned.add(pinned);
    logger.info("snapshot created", { group: groupName(group), index: manifest.index, files: manifest.files.length });
    return pinned;
  }

  /** Throws DISK_NOT_FOUND if the snapshot is not held. */
  #require(group: GroupNumber, index: number): Pinned {
    const pinned = this.#pinnedOf(group);
    if (pinned?.manifest.index === index) return pinned;
    throw new RingtideError(
      "DISK_NOT_FOUND",
      `no snapshot of ${groupName(group)} at ${index} is held here: request the snapshot again`,
    );
  }

  /** Keeps the snapshot from expiring. Throws DISK_NOT_FOUND if it is not held. */
  renew(group: GroupNumber, index: number): void {
    this.#pinned.touch(this.#require(group, index));
  }

  /**
   * Sends a file of a held snapshot, starting at `offset`. Throws DISK_NOT_FOUND if the snapshot is not held,
   * OVERLOADED if too many files are being sent, and DISK_CORRUPT after the last byte if the file does not match the
   * manifest.
   */
  async *part(
    group: GroupNumber,
    index: number,
    name: string,
    offset: number,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const pinned = this.#require(group, index);
    const file = pinned.manifest.files.find((one) => one.name === name);
    if (file === undefined)
      throw new RingtideError(
        "DISK_NOT_FOUND",
        `no file ${name} is in the snapshot of ${groupName(group)} at ${index}`,
      );
    pinned.readers++;
    try {
      // The digest covers the whole file, so a resumed transfer cannot be checked here. The receiver verifies all
      // files.
      const digest = offset === 0 ? await createDigest() : undefined;
      for await (const chunk of this.send(`${pinned.directory}/${name}`, { offset }, signal)) {
        this.#pinned.touch(pinned);
        digest?.update(chunk);
        yield chunk;
      }
      if (digest !== undefined && digest.hex() !== file.digest) throw this.#rotten(group, pinned, name);
    } finally {
      pinned.readers--;
    }
  }

  /** Releases a snapshot that has a damaged file. The next one is created after the file is repaired. */
  #rotten(group: GroupNumber, pinned: Pinned, name: string): RingtideError {
    if (this.#pinned.has(pinned)) this.letGo(group);
    this.#options.onRotten(group, name);
    return new RingtideError(
      "DISK_CORRUPT",
      `${pinned.directory}/${name}, which was just sent, does not match its manifest: request another snapshot`,
    );
  }

  /** Sends any immutable file, within this source's limits on rate and concurrency. */
  async *send(path: string, range: FileRange, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    if (this.#readers >= MAX_READERS)
      throw new RingtideError("OVERLOADED", `${MAX_READERS} files are already being sent`);
    this.#readers++;
    try {
      yield* readChunks(this.#options.disk, this.#rate, path, range, signal);
    } finally {
      this.#readers--;
    }
  }

  /** The number of snapshots that are held or being created. */
  get count(): number {
    return this.#pinned.all.length + this.#opening.size;
  }

  /** Entries after this index must stay in the group's log. Undefined if no snapshot needs them. */
  pinnedIndex(group: GroupNumber): number | undefined {
    return this.#pinnedOf(group)?.manifest.index ?? this.#opening.get(group)?.fromIndex;
  }

  /** Releases expired snapshots. */
  tick(): void {
    for (const pinned of this.#pinned.all)
      if (pinned.readers === 0 && this.#pinned.isExpired(pinned)) this.letGo(pinned.group);
  }

  /** Releases the snapshots that no receiver is using, before they expire. */
  releaseUnused(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const { group, readers, touchedMs } of this.#pinned.all)
      if (readers === 0 && nowMs - touchedMs >= IN_USE_MS) this.letGo(group);
  }

  /** Releases the group's snapshot, if there is one, which unpins the log after it. */
  letGo(group: GroupNumber): void {
    const pinned = this.#pinnedOf(group);
    if (pinned === undefined) return;
    this.#options.logger.info("snapshot released", { group: groupName(group), index: pinned.manifest.index });
    this.#pinned.drop(pinned);
  }

  close(): Promise<void> {
    return this.#pinned.idle();
  }
}
