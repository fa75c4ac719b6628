import {
  asRingtideError,
  type Clock,
  type Histogram,
  hasCode,
  Pacer,
  RoomWait,
  sleep,
  yieldTurn,
} from "@ringtide/common";
import type { ContentVersion, DigestVersion, StateDigest } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { DataFiles } from "../files/data-files.ts";
import type { Captured } from "../memory/state.ts";
import type { Deletion } from "../sources/source.ts";
import type { Checkpoint, Compaction, FileRecord } from "../store/records.ts";
import { Backlog } from "./background.ts";
import { coveredDeletions } from "./covered.ts";
import { encodeParts, type FilePart } from "./file-parts.ts";
import { FileReplacer, type ReplacedFiles } from "./file-replacer.ts";
import { type FlushInput, type FlushThread, flushedDevices } from "./flush-task.ts";
import { forgetDeletions, needlessDeletions } from "./garbage.ts";
import { digestWithout, invalidDigest, nextStateDigest } from "./state-digest.ts";
import { recordOf, type WritingOptions, writeParts } from "./write-file.ts";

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
 * The flush is throttled only while newer memtables stay below this share of the bytes written, plus a small allowance.
 * Beyond that it runs at full speed, because both occupy memory.
 */
const NEWER_SHARE = 1 / 4;
const NEWER_ROOM_BYTES = 256 * 1024;
const STEP_MS = 20;
/** Throttling stops when no rows have arrived for this long. */
const QUIET_MS = 200;
/** The flush holds the event loop for this long at a time, which bounds the delay for new rows. */
const STRETCH_MS = 1;
/** Sleep after each STRETCH_MS, as a multiple of it: short while a caller waits for the file, otherwise long. */
const SHORT_REST = 1;
const LONG_REST = 4;

/**
 * Throttles a flush while new rows arrive and memory allows it. All replicas flush at the same moment, and new rows
 * need the same disks and event loops.
 */
class FlushPace {
  readonly #options: FlushPaceOptions;
  #beganMs = 0;
  #writtenBytes = 0;
  #newerBytes: number;
  /** When new rows were last seen. */
  #rowsMs = Number.NEGATIVE_INFINITY;

  constructor(options: FlushPaceOptions) {
    this.#options = options;
    this.#newerBytes = options.newerBytes();
  }

  /** Call it before the first write. A wait for the flush thread must not permit a burst. */
  begin(): void {
    this.#beganMs = this.#options.clock.monotonicMs();
  }

  /** Paces the CPU work between two writes. */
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
  /** The host's state, which is stored with the checkpoint. */
  readonly groupState: Uint8Array;
  readonly digestVersion: DigestVersion;
  readonly contentVersion?: ContentVersion;
  /** Log index of the oldest entry in the memtable; 0 when it is empty. */
  readonly oldestIndex: number;
}

export interface FlusherOptions extends WritingOptions {
  readonly files: DataFiles;
  readonly flushThread: FlushThread | undefined;
  /** The compactions of earlier checkpoints whose output is not committed yet. */
  readonly compactions: () => readonly Compaction[];
  /** Memory used by the active memtable. */
  readonly openBytes: () => number;
  /**
   * Called when a checkpoint is durable, in the same event loop turn in which its memtable leaves the queue, so that a
   * read sees either the memtable or the file.
   */
  readonly onDone: (flushing: PendingFlush, file: DataFile | undefined) => void;
  /** Called under the lock before a checkpoint. Until that is written, a crash would replay the deletions. */
  readonly saveTrash: (flushing: PendingFlush) => Promise<void>;
  /** The checkpoint that the replica was opened with. */
  readonly stored: Checkpoint;
}

/** The number of digests to keep. Replicas that compare them are rarely further apart. */
const KEPT_DIGESTS = 8;

/** The number of attempts to write a file that turns out to be damaged when it is opened. */
const WRITE_ATTEMPTS = 3;
/** While the disk is full, a flush is retried after this pause, which doubles up to the longest one. */
const FIRST_PAUSE_MS = 1000;
const LONGEST_PAUSE_MS = 5000;

/**
 * Flushes memtables to files, one at a time, and advances the checkpoint. It waits while the disk is full, and stops
 * for good after any other failure.
 */
export class Flusher {
  readonly #options: FlusherOptions;
  readonly #seconds: Histogram;
  readonly #backlog: Backlog<PendingFlush>;
  readonly #room: RoomWait;
  readonly #replacer: FileReplacer;
  /** False until the first checkpoint after the start. */
  #hasFlushed = false;
  /** The digests of recent checkpoints. A checkpoint without a digest ends the chain and is not listed. */
  #stateDigests: readonly StateDigest[];
  #stateDigest: string | undefined;
  /** Set once the state digest is invalidated, because a flush in progress may have built on the valid one. */
  #salt: number | undefined;

  constructor(options: FlusherOptions) {
    this.#options = options;
    const { index, stateDigest } = options.stored;
    this.#stateDigest = stateDigest;
    this.#stateDigests = stateDigest === undefined ? [] : [{ index, digest: stateDigest }];
    this.#backlog = new Backlog({
      logger: options.logger,
      what: "flush",
      work: (flushing, signal) => this.#flush(flushing, signal),
      onFailure: options.onFailure,
    });
    this.#replacer = new FileReplacer(options);
    this.#room = new RoomWait({
      clock: options.clock,
      firstPauseMs: FIRST_PAUSE_MS,
      longestPauseMs: LONGEST_PAUSE_MS,
      onFull: ({ message }) =>
        options.logger.error("flush failed: the disk is full; retrying until space is available", { reason: message }),
    });
    this.#seconds = options.metrics.histogram({
      name: "ringtide_engine_close_seconds",
      help: "Time from FLUSH to its durable checkpoint, excluding the wait for earlier flushes",
      buckets: [0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30],
    });
  }

  /** The memtables being flushed, oldest first. */
  get queue(): readonly PendingFlush[] {
    return this.#backlog.items;
  }

  get stateDigests(): readonly StateDigest[] {
    return this.#stateDigests;
  }

  invalidateStateDigest(salt: number): Promise<void> {
    const { exclusive, store, logger } = this.#options;
    return exclusive.run(async () => {
      const last = this.#stateDigests.at(-1);
      if (last === undefined || this.#salt !== undefined) return;
      const digest = await invalidDigest(last.digest, salt);
      await store.writeStateDigest(digest);
      this.#salt = salt;
      this.#stateDigest = digest;
      this.#stateDigests = [{ index: last.index, digest }];
      logger.info("state digest invalidated", { index: last.index });
    });
  }

  /** True while a flush waits for disk space. */
  get isDiskFull(): boolean {
    return this.#room.isFull;
  }

  add(flushing: PendingFlush): void {
    this.#backlog.add(flushing);
  }

  /**
   * Resolves when the queue is empty. A waiting caller speeds up the flush. Rejects if a flush fails or `stop` prevents
   * it.
   */
  settled(): Promise<void> {
    return this.#backlog.settled();
  }

  /** Completes the flush in progress, unless it is waiting for disk space, and starts no more. */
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
      // Keep the file if the checkpoint fails: after a crash, the checkpoint that references it may prove durable.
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
    logger.debug("flush finished", { index, points, sizeBytes, tookMs: Math.round(tookMs) });
  }

  /** Rewrites the file if it is damaged when first read, since the memtable still has all the data. */
  async #makeFile(index: number, { memtable, encoderVersion, keepsIntegers }: Captured, signal: AbortSignal) {
    const { logger, files, blockRows, deletions } = this.#options;
    const input = { memtable, deletions, index, blockRows, encoderVersion, keepsIntegers };
    for (let attempt = 1; ; attempt++) {
      // Created before the encoding, so that it notices the rows that arrive meanwhile.
      const pace = this.#pace(signal);
      // A full disk must not keep the node's only flush thread busy, so its retries use the same parts.
      const parts = await this.#encodeOnThread(input);
      // A retry starts afresh: the rows that arrived while the disk was full must not delay it further.
      const write = () => this.#writeFile(input, parts, this.#room.isFull ? this.#pace(signal) : pace);
      try {
        const record = await this.#room.repeat(write, signal);
        return { record, file: record && (await files.openWritten(record)) };
      } catch (error) {
        if (!hasCode(error, "DISK_CORRUPT") || attempt === WRITE_ATTEMPTS) throw error;
        logger.warn("a newly flushed data file is damaged; writing it again", { reason: error.message });
      }
    }
  }

  /** Writes the checkpoint. Returns a function that removes the replaced files. */
  async #checkpoint(
    flushing: PendingFlush,
    record: FileRecord | undefined,
    file: DataFile | undefined,
    logDigest: string | undefined,
  ): Promise<() => Promise<void>> {
    if (flushing.captured.marked.marks.length > 0) await this.#options.saveTrash(flushing);
    const replacer = this.#replacer;
    const replaced = await replacer.begin(flushing.captured.replacements);
    let stateDigest = replaced.lacksFile && logDigest !== undefined ? await digestWithout(logDigest) : logDigest;
    if (stateDigest !== undefined && this.#salt !== undefined)
      stateDigest = await invalidDigest(stateDigest, this.#salt);
    let needless: Iterable<Deletion>;
    try {
      needless = await this.#write(flushing, record, replaced, stateDigest);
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
    // Only now, because reads of the memtable needed them.
    await forgetDeletions(this.#options.deletions, needless, new Pacer(this.#options.clock));
    return removeOld;
  }

  /** Returns the deletions that the store no longer has. */
  async #write(
    flushing: PendingFlush,
    record: FileRecord | undefined,
    { list, records: replacedFiles }: ReplacedFiles,
    stateDigest: string | undefined,
  ): Promise<Iterable<Deletion>> {
    const { store, deletions, clock } = this.#options;
    const { index, captured, groupState } = flushing;
    const pending = [...this.#options.compactions(), ...captured.compactions].map((one) => one.index);
    // Only a new deletion covers others. But a replica may start with covered ones, from a release that kept them.
    const devices = this.#hasFlushed ? captured.addedDeletions.map((one) => one.deviceId) : deletions.devices();
    const pacer = new Pacer(clock);
    const covered = await coveredDeletions(deletions, devices, index, pending, pacer);
    const needless = await needlessDeletions(deletions, list, index, covered, pacer);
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
      history: captured.history,
    });
    return needless;
  }

  /** Writes a memtable to a file, and encodes it unless `parts` are given. Undefined when there is nothing to write. */
  async #writeFile(
    input: FlushInput,
    parts: readonly FilePart[] | undefined,
    pace: FlushPace,
  ): Promise<FileRecord | undefined> {
    const { group, directory, disk, logger } = this.#options;
    const { index, encoderVersion } = input;
    const file = {
      disk,
      directory,
      group,
      index,
      encoderVersion,
      pause: (bytes: number) => pace.passed(bytes),
      onLeftover: (problem: unknown) =>
        logger.warn("failed to remove an incomplete data file", { index, reason: String(problem) }),
    };
    pace.begin();
    const { pacer } = pace;
    const finished = await writeParts(file, async (emit) => {
      if (parts === undefined) return encodeParts(input, flushedDevices(input), pacer, emit);
      for (const part of parts) {
        await emit(part);
        await pacer.pace();
      }
    });
    return finished === undefined ? undefined : recordOf(index, index, finished);
  }

  /** Returns undefined if the event loop must encode the memtable. For blocks, that is cheaper than copying them. */
  async #encodeOnThread(input: FlushInput): Promise<readonly FilePart[] | undefined> {
    const { flushThread, logger } = this.#options;
    if (flushThread === undefined || !input.memtable.isMostlyRows) return undefined;
    return flushThread.encode(input).catch((error: unknown) => {
      const { code, message } = asRingtideError(error);
      logger.warn("the flush thread failed; flushing on the event loop", { index: input.index, code, reason: message });
      return undefined;
    });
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
