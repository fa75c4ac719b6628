import { type Clock, type Histogram, hasCode, Pacer, RoomWait, sleep, yieldTurn } from "@ringtide/common";
import type { ContentVersion, DigestVersion, StateDigest } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { DataFiles } from "../files/data-files.ts";
import type { Memtable } from "../memory/memtable.ts";
import type { Captured } from "../memory/state.ts";
import type { Checkpoint, Compaction, FileRecord } from "../store/records.ts";
import { Backlog } from "./background.ts";
import { coveredDeletions } from "./covered.ts";
import { FileReplacer, type ReplacedFiles } from "./file-replacer.ts";
import { needlessDeletions } from "./garbage.ts";
import { digestWithout, nextStateDigest } from "./state-digest.ts";
import { type FileDevice, recordOf, type WritingOptions, writeFile } from "./write-file.ts";

interface FlushPaceOptions {
  readonly clock: Clock;
  /** Aborted when the storage stops. */
  readonly signal: AbortSignal;
  /** True while someone waits for the file. */
  readonly isAwaited: () => boolean;
  /** Memory of the memtables that are newer than the one being written. */
  readonly newerBytes: () => number;
}

const BYTES_PER_SECOND = 8 * 1024 * 1024;
/**
 * Newer memtables may grow to this share of what is written, and a little more. Above it the close hurries, because both
 * take memory.
 */
const NEWER_SHARE = 1 / 4;
const NEWER_ROOM_BYTES = 256 * 1024;
const STEP_MS = 20;
/** Without new rows for this long, there is nobody to leave disk and main loop to. */
const QUIET_MS = 200;
/** The close has the main loop for so long at once. New rows wait no longer than that. */
const STRETCH_MS = 1;
/** Then it rests for so many times as long: while a caller waits for the file, and else. */
const SHORT_REST = 1;
const LONG_REST = 4;

/**
 * Slows down the writing of a memtable while new rows come, and there is time. All replicas write it at the same moment,
 * and new rows need the same disks and main loops.
 */
class FlushPace {
  readonly #options: FlushPaceOptions;
  readonly #beganMs: number;
  #writtenBytes = 0;
  #newerBytes: number;
  /** When new rows were last seen. */
  #rowsMs = Number.NEGATIVE_INFINITY;

  constructor(options: FlushPaceOptions) {
    this.#options = options;
    this.#beganMs = options.clock.monotonicMs();
    this.#newerBytes = options.newerBytes();
  }

  /** For the work between two writes. */
  get pacer(): Pacer {
    const { clock, isAwaited } = this.#options;
    return new Pacer(clock, STRETCH_MS, (workedMs) => {
      const rest = isAwaited() ? SHORT_REST : LONG_REST;
      return this.#hasTime() ? sleep(clock, Math.min(rest * workedMs, STEP_MS)) : yieldTurn(clock);
    });
  }

  /** Call it when `bytes` have been written. Resolves when it is time to write more. */
  async passed(bytes: number): Promise<void> {
    const { clock, isAwaited } = this.#options;
    this.#writtenBytes += bytes;
    const dueMs = this.#beganMs + (this.#writtenBytes / BYTES_PER_SECOND) * 1000;
    while (!isAwaited() && this.#hasTime() && clock.monotonicMs() < dueMs) await sleep(clock, STEP_MS);
  }

  #hasTime(): boolean {
    const { clock, signal } = this.#options;
    const nowMs = clock.monotonicMs();
    const newerBytes = this.#options.newerBytes();
    if (newerBytes !== this.#newerBytes) this.#rowsMs = nowMs;
    this.#newerBytes = newerBytes;
    if (signal.aborted || nowMs - this.#rowsMs >= QUIET_MS) return false;
    return newerBytes <= this.#writtenBytes * NEWER_SHARE + NEWER_ROOM_BYTES;
  }
}

/** A FLUSH whose file and checkpoint are not written yet. */
export interface PendingFlush {
  readonly index: number;
  readonly captured: Captured;
  /** What the host stores with the checkpoint. */
  readonly groupState: Uint8Array;
  readonly digestVersion: DigestVersion;
  readonly contentVersion?: ContentVersion;
  /** Log index of the oldest entry in the memtable; 0 when it is empty. */
  readonly oldestIndex: number;
}

export interface FlusherOptions extends WritingOptions {
  readonly files: DataFiles;
  /** The compactions of earlier checkpoints whose new file does not count yet. */
  readonly compactions: () => readonly Compaction[];
  /** Memory of the open memtable. */
  readonly openBytes: () => number;
  /**
   * Called when a checkpoint is durable, in the same turn in which its memtable leaves the queue. So a read sees either
   * the memtable or the file.
   */
  readonly onDone: (flushing: PendingFlush, file: DataFile | undefined) => void;
  /** The last checkpoint before the start. */
  readonly stored: Checkpoint;
}

/** Replicas that compare their digests are seldom further apart. */
const KEPT_DIGESTS = 8;

/** While the disk is full, a close is retried after this time. Each wait is twice as long, up to the last value. */
const WRITE_ATTEMPTS = 3;
const FIRST_PAUSE_MS = 1000;
const LONGEST_PAUSE_MS = 5000;

/**
 * Writes memtables to files, one after the other, and moves the checkpoint. While the disk is full, it waits for room.
 * After any other failure it does nothing more.
 */
export class Flusher {
  readonly #options: FlusherOptions;
  readonly #seconds: Histogram;
  readonly #backlog: Backlog<PendingFlush>;
  readonly #room: RoomWait;
  readonly #replacer: FileReplacer;
  /** False until the first checkpoint after the start. */
  #hasFlushed = false;
  /** Those of the last checkpoints. One that has none ends the chain, and is no part of the list. */
  #stateDigests: readonly StateDigest[];
  #stateDigest: string | undefined;

  constructor(options: FlusherOptions) {
    this.#options = options;
    const { index, stateDigest } = options.stored;
    this.#stateDigest = stateDigest;
    this.#stateDigests = stateDigest === undefined ? [] : [{ index, digest: stateDigest }];
    this.#backlog = new Backlog({
      logger: options.logger,
      what: "closing a file",
      work: (flushing, signal) => this.#flush(flushing, signal),
      onFailure: options.onFailure,
    });
    this.#replacer = new FileReplacer(options);
    this.#room = new RoomWait({
      clock: options.clock,
      firstPauseMs: FIRST_PAUSE_MS,
      longestPauseMs: LONGEST_PAUSE_MS,
      onFull: ({ message }) =>
        options.logger.error("no room to close a file: it is tried again until there is", { reason: message }),
    });
    this.#seconds = options.metrics.histogram({
      name: "ringtide_engine_close_seconds",
      help: "Time from FLUSH to its durable checkpoint, waiting for earlier ones left out",
      buckets: [0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30],
    });
  }

  /** The memtables that are being closed, oldest first. */
  get queue(): readonly PendingFlush[] {
    return this.#backlog.items;
  }

  get stateDigests(): readonly StateDigest[] {
    return this.#stateDigests;
  }

  /** True while a close waits for room on the disk. */
  get isDiskFull(): boolean {
    return this.#room.isFull;
  }

  add(flushing: PendingFlush): void {
    this.#backlog.add(flushing);
  }

  /**
   * Resolves when the queue is empty. A waiting caller speeds up the close. Rejects when a close failed, or when `stop`
   * prevents one.
   */
  settled(): Promise<void> {
    return this.#backlog.settled();
  }

  /** Finishes the close that is under way, unless it waits for room. Begins no other. */
  stop(): Promise<void> {
    return this.#backlog.stop();
  }

  async #flush(flushing: PendingFlush, signal: AbortSignal): Promise<void> {
    const { clock, logger, exclusive } = this.#options;
    const { index, captured } = flushing;
    const startMs = clock.monotonicMs();
    const { record, file } = await this.#makeFile(index, captured, signal);
    let removeOld: () => Promise<void>;
    try {
      const change = { ...flushing, file: record };
      const stateDigest =
        flushing.digestVersion === 0
          ? undefined
          : await nextStateDigest(this.#stateDigest ?? "", change, new Pacer(clock));
      // The file stays if the checkpoint fails: after a crash the write may turn out to be durable, and it names the
      // file.
      removeOld = await this.#room.repeat(
        () => exclusive.run(() => this.#checkpoint(flushing, record, file, stateDigest)),
        signal,
      );
    } catch (error) {
      await file?.close();
      throw error;
    }
    await removeOld();
    const tookMs = clock.monotonicMs() - startMs;
    this.#seconds.observe(tookMs / 1000);
    const { points, sizeBytes } = record ?? { points: 0, sizeBytes: 0 };
    logger.debug("closed a file", { index, points, sizeBytes, tookMs: Math.round(tookMs) });
  }

  /** Writes the file again if the disk damages it before it is opened: the memtable still has everything. */
  async #makeFile(index: number, captured: Captured, signal: AbortSignal) {
    const { logger, files } = this.#options;
    for (let attempt = 1; ; attempt++) {
      const record = await this.#room.repeat(() => this.#writeFile(index, captured, signal), signal);
      try {
        return { record, file: record && (await files.openWritten(record)) };
      } catch (error) {
        if (!hasCode(error, "DISK_CORRUPT") || attempt === WRITE_ATTEMPTS) throw error;
        logger.warn("a data file was damaged while it was written, and is written again", { reason: error.message });
      }
    }
  }

  /** Returns a function that removes the files that others have replaced. */
  async #checkpoint(
    flushing: PendingFlush,
    record: FileRecord | undefined,
    file: DataFile | undefined,
    logDigest: string | undefined,
  ): Promise<() => Promise<void>> {
    const replacer = this.#replacer;
    const replaced = await replacer.begin(flushing.captured.replacements);
    const stateDigest = replaced.lacksFile && logDigest !== undefined ? await digestWithout(logDigest) : logDigest;
    try {
      await this.#write(flushing, record, replaced, stateDigest);
    } catch (error) {
      await replacer.abort(replaced);
      throw error;
    }
    this.#stateDigest = stateDigest;
    if (stateDigest !== undefined)
      this.#stateDigests = [...this.#stateDigests, { index: flushing.index, digest: stateDigest }].slice(-KEPT_DIGESTS);
    this.#hasFlushed = true;
    const removeOld = replacer.finish(replaced);
    this.#backlog.done();
    this.#options.onDone(flushing, file);
    return removeOld;
  }

  async #write(
    flushing: PendingFlush,
    record: FileRecord | undefined,
    { list, records: replacedFiles }: ReplacedFiles,
    stateDigest: string | undefined,
  ): Promise<void> {
    const { store, deletions, clock } = this.#options;
    const { index, captured, groupState } = flushing;
    const pending = [...this.#options.compactions(), ...captured.compactions].map((one) => one.index);
    // Only a new deletion covers others. But a replica may start with covered ones, from a release that kept them.
    const devices = this.#hasFlushed ? captured.addedDeletions.map((one) => one.deviceId) : deletions.devices();
    const covered = await coveredDeletions(deletions, devices, index, pending, new Pacer(clock));
    const needless = new Set([...needlessDeletions(deletions, list, index), ...covered]);
    const { nextIds, encoderVersion } = captured;
    await store.write({
      checkpoint: { index, nextDeviceId: nextIds.device, nextSeriesId: nextIds.series, encoderVersion, stateDigest },
      groupState,
      devices: captured.devices,
      file: record,
      addedDeletions: captured.addedDeletions.filter((one) => !needless.has(one)),
      removedDeletions: Array.from(needless),
      compactions: captured.compactions,
      replacedFiles,
      requests: captured.requests.bytes,
      feeds: captured.feeds,
      origins: captured.origins,
    });
    deletions.remove(Array.from(needless));
  }

  /** Writes a memtable to a file. Undefined when there is nothing to write. */
  async #writeFile(
    index: number,
    { memtable, encoderVersion }: Captured,
    signal: AbortSignal,
  ): Promise<FileRecord | undefined> {
    const { group, directory, disk, logger, blockRows } = this.#options;
    const pace = this.#pace(signal);
    const file = {
      ...{ disk, directory, group, index, blockRows, encoderVersion },
      pause: (bytes: number) => pace.passed(bytes),
      onLeftover: (problem: unknown) =>
        logger.warn("could not remove a file that was begun", { index, reason: String(problem) }),
    };
    const finished = await writeFile(file, this.#devicesOf(memtable, index), pace.pacer);
    return finished === undefined ? undefined : recordOf(index, index, finished);
  }

  /** The devices of a memtable, each with the deletions before `index`. */
  *#devicesOf(memtable: Memtable, index: number): Generator<FileDevice> {
    const { deletions } = this.#options;
    for (const { id, slot, blocks } of memtable.sealedDevices()) {
      const earlier = deletions.of(id).filter((one) => one.index < index);
      yield { id, slot, blocks, deletions: earlier };
    }
  }

  #pace(signal: AbortSignal): FlushPace {
    const { clock, openBytes } = this.#options;
    return new FlushPace({
      ...{ clock, signal },
      isAwaited: () => this.#backlog.isAwaited,
      newerBytes: () =>
        this.queue.slice(1).reduce((bytes, { captured }) => bytes + captured.memtable.sizeBytes, openBytes()),
    });
  }
}
