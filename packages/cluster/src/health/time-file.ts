import {
  asRingtideError,
  type Clock,
  type Disk,
  EARLIEST_CLOCK_MS,
  Exclusive,
  hasCode,
  type Logger,
  RingtideError,
  readSealedJson,
  sealedJson,
} from "@ringtide/common";
import type { TimeDoubt } from "../base/status.ts";

const TIME_FILE = "time.json";
const SAVE_INTERVAL_MS = 600_000;

export interface StoredTime {
  /** Absent until the node has trusted a time. */
  readonly trustedMs?: number | undefined;
  readonly doubt?: TimeDoubt | undefined;
}

interface TimeFileParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly dataDirectory: string;
  readonly expiryIntervalMs: number;
}

/** Keeps the trusted time across starts. */
export class TimeFile {
  readonly #parts: TimeFileParts;
  readonly #path: string;
  readonly #writes = new Exclusive();
  #stored: StoredTime = {};
  #nextSaveMs = 0;
  #isSaving = false;

  private constructor(parts: TimeFileParts) {
    this.#parts = parts;
    this.#path = `${parts.dataDirectory}/${TIME_FILE}`;
  }

  /**
   * Without the file, the last change of `activePaths` says when the node last ran. Call this before the start changes
   * them.
   */
  static async open(parts: TimeFileParts, activePaths: readonly string[]): Promise<TimeFile> {
    const file = new TimeFile(parts);
    const found = await file.#read();
    file.#stored = found ?? { trustedMs: await lastChangeMs(parts.disk, activePaths) };
    // At the next start, those paths have the time of this start's clock, which may be wrong.
    if (found === undefined) await file.#trySave(file.#stored);
    return file;
  }

  /** The content at the start. */
  get stored(): StoredTime {
    return this.#stored;
  }

  async #read(): Promise<StoredTime | undefined> {
    const { disk, logger } = this.#parts;
    try {
      const fields = await readSealedJson(disk, this.#path);
      if (fields === undefined || fields["format"] === 1) return fields;
      throw new RingtideError(
        "FORMAT_UNKNOWN",
        `${this.#path} has format ${String(fields["format"])}; this release reads format 1`,
      );
    } catch (error) {
      if (!hasCode(error, "DISK_CORRUPT")) throw error;
      logger.warn(`${error.message}; using the modification times of the node's files instead`, { code: error.code });
      return undefined;
    }
  }

  /** Makes the next `saveIfDue` write. */
  markChanged(): void {
    this.#nextSaveMs = 0;
  }

  saveIfDue(time: StoredTime): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (this.#isSaving || nowMs < this.#nextSaveMs) return;
    // Deletion lags by the expiry interval, so every deleted point has expired by the saved time.
    this.#nextSaveMs = nowMs + Math.min(SAVE_INTERVAL_MS, this.#parts.expiryIntervalMs);
    void this.#trySave(time);
  }

  save({ trustedMs, doubt }: StoredTime): Promise<void> {
    const content = sealedJson({ format: 1, trustedMs, doubt });
    return this.#writes.run(() => this.#parts.disk.replaceFile(this.#path, content));
  }

  /** A node must run on a full disk. An outdated file only makes the next start more cautious. */
  async #trySave(time: StoredTime): Promise<void> {
    this.#isSaving = true;
    try {
      await this.save(time);
    } catch (error) {
      const { code, message } = asRingtideError(error);
      this.#parts.logger.warn("failed to save the trusted time; retrying later", { code, reason: message });
    }
    this.#isSaving = false;
  }

  /** Waits for the pending writes. */
  close(): Promise<void> {
    return this.#writes.run(() => Promise.resolve());
  }
}

async function lastChangeMs(disk: Disk, paths: readonly string[]): Promise<number | undefined> {
  let latestMs = 0;
  for (const path of paths) latestMs = Math.max(latestMs, (await disk.stat(path))?.modifiedMs ?? 0);
  // Some archives and container images reset the times of their files.
  return latestMs < EARLIEST_CLOCK_MS ? undefined : latestMs;
}
