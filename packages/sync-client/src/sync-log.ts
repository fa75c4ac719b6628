import {
  asRingtideError,
  type Clock,
  type Disk,
  hasCode,
  type Logger,
  makeDirectory,
  readSealedJson,
  sealedJson,
} from "@ringtide/common";
import type { RangePlace } from "@ringtide/engine";
import type { CopyBorder } from "@ringtide/proto";
import type { SenderSettings } from "./settings.ts";

/** How far a range has come. */
export interface Place {
  /** Where the range ends. */
  readonly end: CopyBorder;
  /** As in `RangeReader`. */
  readonly cut?: number;
  /** The centre has everything up to here. Missing: nothing yet. */
  readonly place?: RangePlace | undefined;
  /** The centre has the whole range. */
  readonly isWhole?: boolean;
}

/** The settings of a sender that `--verify` has to know. */
export type NotedSettings = Pick<SenderSettings, "storageGroups" | "sendsDeletions" | "periodMs">;

interface StoredLog {
  readonly format: 1;
  readonly feed: number;
  readonly groups: Readonly<Record<string, Place>>;
  /** Release 0.3.0 did not note them. */
  readonly settings?: NotedSettings | undefined;
}

/** What arrives between two writes is sent again if the sender dies. */
const WRITE_EVERY_MS = 1000;

/**
 * The file `sync.log`: what of each group has arrived last. A sender that was killed goes on there. If the file is lost, more
 * is sent again, and has no effect.
 */
export class SyncLog {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #path: string;
  #feed = 0;
  #groups: ReadonlyMap<number, Place> = new Map();
  #writtenMs = Number.NEGATIVE_INFINITY;
  #isChanged = false;
  /** Those of the last round. */
  settings: NotedSettings | undefined;

  private constructor(disk: Disk, clock: Clock, path: string) {
    this.#disk = disk;
    this.#clock = clock;
    this.#path = path;
  }

  static async open(ports: { readonly disk: Disk; readonly clock: Clock; readonly logger: Logger }, directory: string) {
    const log = new SyncLog(ports.disk, ports.clock, `${directory}/sync.log`);
    await makeDirectory(ports.disk, directory);
    try {
      const stored = (await readSealedJson(ports.disk, log.#path)) as StoredLog | undefined;
      if (stored?.format === 1) {
        log.#feed = stored.feed;
        log.settings = stored.settings;
        log.#groups = new Map(Object.entries(stored.groups).map(([group, place]) => [Number(group), place]));
      }
    } catch (error) {
      ports.logger.warn("sync.log cannot be read: some rows are sent again, without effect", {
        path: log.#path,
        reason: asRingtideError(error).message,
      });
    }
    return log;
  }

  /** What is noted belongs to one feed. */
  use(feed: number, given?: NotedSettings): void {
    if (given !== undefined) {
      const settings = {
        storageGroups: given.storageGroups,
        sendsDeletions: given.sendsDeletions,
        periodMs: given.periodMs,
      };
      this.#isChanged ||= JSON.stringify(settings) !== JSON.stringify(this.settings);
      this.settings = settings;
    }
    if (feed === this.#feed) return;
    this.#feed = feed;
    this.#groups = new Map();
  }

  of(group: number): Place | undefined {
    return this.#groups.get(group);
  }

  /** `place` undefined: forgets the group. */
  note(group: number, place: Place | undefined): void {
    const groups = new Map(this.#groups);
    if (place === undefined) groups.delete(group);
    else groups.set(group, place);
    this.#groups = groups;
    this.#isChanged = true;
  }

  /** Writes the file, if that is due. */
  async save({ isDue = this.#clock.monotonicMs() - this.#writtenMs >= WRITE_EVERY_MS } = {}): Promise<void> {
    if (!isDue || !this.#isChanged) return;
    this.#isChanged = false;
    this.#writtenMs = this.#clock.monotonicMs();
    const groups = Object.fromEntries(this.#groups);
    const stored: StoredLog = { format: 1, feed: this.#feed, groups, settings: this.settings };
    try {
      await this.#disk.replaceFile(this.#path, sealedJson(stored));
    } catch (error) {
      // Rows are sent all the same: what has arrived may free the disk.
      if (!hasCode(error, "DISK_FULL")) throw error;
      this.#isChanged = true;
    }
  }
}
