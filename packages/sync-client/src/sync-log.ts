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
import type { ChangeFeedPosition } from "@ringtide/proto";
import type { SenderSettings } from "./settings.ts";

/** The progress within a range. */
export interface Place {
  readonly end: ChangeFeedPosition;
  /** Identifies the block boundaries; see `RangeReader`. */
  readonly cut?: number;
  /** The target has everything up to this position. Absent if it has nothing yet. */
  readonly place?: RangePlace | undefined;
  readonly isWhole?: boolean;
}

/** The client settings that `--verify` needs. */
export type NotedSettings = Pick<SenderSettings, "storageGroups" | "sendsDeletions" | "periodMs">;

interface StoredLog {
  readonly format: 1;
  readonly feed: number;
  readonly groups: Readonly<Record<string, Place>>;
  /** The settings that `--verify` needs. Absent in files written by release 0.3.0. */
  readonly settings?: NotedSettings | undefined;
}

/** Chunks acknowledged since the last write are resent after a crash. */
const WRITE_EVERY_MS = 1000;

/**
 * The file `sync.log`, which records each group's last acknowledged position so that a restarted client can resume.
 * Losing the file only causes duplicates, which the target ignores.
 */
export class SyncLog {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #path: string;
  #feed = 0;
  #groups: ReadonlyMap<number, Place> = new Map();
  #writtenMs = Number.NEGATIVE_INFINITY;
  #isChanged = false;
  /** The settings of the last round. */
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
      ports.logger.warn("cannot read sync.log; some rows will be resent, and the target ignores the duplicates", {
        path: log.#path,
        reason: asRingtideError(error).message,
      });
    }
    return log;
  }

  /** Selects the feed, and discards the positions if they belong to another one. */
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

  /** Records a group's position, or forgets the group if `place` is undefined. */
  note(group: number, place: Place | undefined): void {
    const groups = new Map(this.#groups);
    if (place === undefined) groups.delete(group);
    else groups.set(group, place);
    this.#groups = groups;
    this.#isChanged = true;
  }

  /** Writes the file if it has changed and a write is due. */
  async save({ isDue = this.#clock.monotonicMs() - this.#writtenMs >= WRITE_EVERY_MS } = {}): Promise<void> {
    if (!isDue || !this.#isChanged) return;
    this.#isChanged = false;
    this.#writtenMs = this.#clock.monotonicMs();
    const groups = Object.fromEntries(this.#groups);
    const stored: StoredLog = { format: 1, feed: this.#feed, groups, settings: this.settings };
    try {
      await this.#disk.replaceFile(this.#path, sealedJson(stored));
    } catch (error) {
      // Keep sending, because delivered rows may free disk space.
      if (!hasCode(error, "DISK_FULL")) throw error;
      this.#isChanged = true;
    }
  }
}
