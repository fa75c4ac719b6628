import {
  asRingtideError,
  type Clock,
  type Disk,
  hasCode,
  type Logger,
  type Metrics,
  RingtideError,
  RoomWait,
  type Timer,
  utf8Bytes,
} from "@ringtide/common";
import { Batch } from "./batch.ts";
import { FillerPlan } from "./filler.ts";
import type { HardStateFile, HardStates } from "./hard-state-file.ts";
import { Segment, type SegmentList } from "./segment.ts";
import type { TruncationFile } from "./truncation-file.ts";

const SYNC_BUCKETS = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

type LogMetrics = ReturnType<typeof logMetrics>;

export function logMetrics(metrics: Metrics) {
  return {
    commits: metrics.counter({ name: "ringtide_raftlog_commits_total", help: "Batches written and synced" }),
    written: metrics.counter({ name: "ringtide_raftlog_written_bytes_total", help: "Bytes written to the log" }),
    commitSeconds: metrics.histogram({
      name: "ringtide_raftlog_commit_seconds",
      help: "Time of one write and fdatasync of the log",
      buckets: SYNC_BUCKETS,
    }),
  };
}

/** The backoff between attempts to write to a full disk. */
const FIRST_ROOM_PAUSE_MS = 200;
const LONGEST_ROOM_PAUSE_MS = 1000;

/** A batch of this size accepts no more appends, which bounds the duration of a commit. */
const BATCH_BYTES = 8 * 1024 * 1024;
/**
 * After this long without appends, a mark is written after the last batch. From then on, damage in that batch cannot be
 * mistaken for a torn tail.
 */
const IDLE_MARK_MS = 50;

export interface CommitterOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly directory: string;
  readonly segmentBytes: number;
  readonly identity: string;
  readonly segments: SegmentList;
  readonly truncationFile: TruncationFile;
  readonly hardStateFile: HardStateFile;
  /** Returns the current hard state of all groups. */
  readonly hardStates: () => HardStates;
  readonly metrics: LogMetrics;
  readonly onFailure: (error: RingtideError) => void;
}

/**
 * Implements group commit: while one batch is being written and synced, appends accumulate in the last batch of a
 * queue. Only one batch is in flight at a time. On a full disk, a write waits for space. After any other error the log
 * rejects all appends, because a failed fdatasync must not be retried.
 */
export class Committer {
  readonly #options: CommitterOptions;
  readonly #identity: Uint8Array;
  readonly #room: RoomWait;
  readonly #filler: FillerPlan;
  /** While the log is being opened, a full disk is an error. */
  #isOpening = true;
  /** Aborted to stop all waiting for disk space. */
  readonly #roomEnd = new AbortController();
  readonly #waiting: Batch[] = [];
  #committing: Batch | undefined;
  #running: Promise<void> = Promise.resolve();
  #isRunning = false;
  #durable: number;
  /** True if nothing was appended after the last mark. */
  #isMarked = true;
  #idleTimer: Timer | undefined;
  #committedMs = 0;
  #failure: RingtideError | undefined;
  #isClosing = false;

  constructor(options: CommitterOptions) {
    this.#options = options;
    this.#identity = utf8Bytes(options.identity);
    this.#room = new RoomWait({
      clock: options.clock,
      firstPauseMs: FIRST_ROOM_PAUSE_MS,
      longestPauseMs: LONGEST_ROOM_PAUSE_MS,
      onFull: ({ message }) =>
        options.logger.warn("disk full; log write is waiting for space", { code: "DISK_FULL", reason: message }),
    });
    this.#filler = new FillerPlan(options.segmentBytes);
    this.#durable = options.segments.last.end;
  }

  /** True while a write waits because the disk is full. */
  get isDiskFull(): boolean {
    return this.#room.isFull;
  }

  /** Called once the log is open. From then on, a write to a full disk waits for space. */
  waitForRoom(): void {
    this.#isOpening = false;
  }

  /** Makes writes to a full disk fail with SHUTTING_DOWN, including those that are already waiting. */
  endWaitForRoom(): void {
    this.#isOpening = false;
    this.#roomEnd.abort(new RingtideError("SHUTTING_DOWN", "the log was closed while the disk was full"));
  }

  /** Runs a write and retries it while the disk is full. A retry must overwrite what a failed attempt left. */
  #whenRoom(write: () => Promise<void>): Promise<void> {
    return this.#isOpening ? write() : this.#room.repeat(write, this.#roomEnd.signal);
  }

  /** The position up to which the log is durable. */
  get durable(): number {
    return this.#durable;
  }

  oldestPendingMs(): number {
    const oldest = this.#committing ?? this.#waiting[0];
    return oldest === undefined ? 0 : this.#options.clock.monotonicMs() - oldest.openedMs;
  }

  /** Throws when the log has failed or is closed. */
  checkOpen(): void {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#isClosing) throw new RingtideError("SHUTTING_DOWN", "the log is closed");
  }

  /** Returns the batch for the next append. The caller must add to it immediately. */
  batch(): Batch {
    this.#isMarked = false;
    const last = this.#waiting.at(-1);
    return last !== undefined && last.sizeBytes < BATCH_BYTES ? last : this.#begin();
  }

  /** Writes a mark, which proves to recovery that everything before it was durable. */
  async mark(): Promise<void> {
    this.checkOpen();
    const batch = this.#begin();
    this.#isMarked = true;
    await batch.done;
  }

  /**
   * Begins a new segment if the current one is larger than `bytes`. Resolves to true once the new one is durable.
   */
  async rotateAbove(bytes: number): Promise<boolean> {
    const { base, end } = this.#options.segments.last;
    if (end - base <= bytes || this.#isClosing || this.isDiskFull) return false;
    this.checkOpen();
    this.#addSegment();
    await this.mark();
    return true;
  }

  /** Throws while appends are waiting for disk space, because waiting for them could take a long time. */
  checkRoom(): void {
    if (!this.isDiskFull) return;
    throw new RingtideError("DISK_FULL", `${this.#options.directory}: the log is waiting for disk space`);
  }

  /**
   * Resolves when the log is durable up to `position`. Rejects when the log has failed, and with DISK_FULL like
   * `checkRoom`.
   */
  async settledTo(position: number): Promise<void> {
    if (this.#failure === undefined && position <= this.#durable) return;
    this.checkRoom();
    await this.settled();
  }

  /** Resolves when everything appended so far is durable. Rejects when the log has failed. */
  async settled(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    await (this.#waiting.at(-1) ?? this.#committing)?.done;
  }

  /** Commits the pending batches and a final mark. */
  async close(): Promise<void> {
    const marked = this.#failure === undefined && !this.#isMarked ? this.mark() : undefined;
    this.#isClosing = true;
    this.#idleTimer?.cancel();
    this.endWaitForRoom();
    await Promise.allSettled([marked]);
    await this.#running;
    if (this.#failure === undefined && this.#filler.end > this.#durable) await this.#truncateFiller();
  }

  /** Makes a closed log end with its last record. Earlier releases would report filler as a torn tail. */
  async #truncateFiller(): Promise<void> {
    const { file, base } = this.#options.segments.last;
    try {
      await file.truncate(this.#durable - base);
    } catch (error) {
      this.#options.logger.warn("cannot remove the log's filler; the next start will", { reason: String(error) });
    }
  }

  #addSegment(): void {
    const { segments, directory } = this.#options;
    segments.add(new Segment(directory, segments.last.sequence + 1, segments.last.end));
  }

  #begin(): Batch {
    const { segments, segmentBytes, clock } = this.#options;
    if (segments.last.end - segments.last.base >= segmentBytes) this.#addSegment();
    const batch = new Batch(segments.last, this.#identity, clock.monotonicMs());
    this.#waiting.push(batch);
    if (!this.#isRunning) {
      this.#isRunning = true;
      this.#running = this.#run();
    }
    return batch;
  }

  /** Never rejects. Failures are reported to waiting callers and to onFailure. */
  async #run(): Promise<void> {
    while (this.#waiting.length > 0 && this.#failure === undefined) {
      // Yield, so that appends triggered by the last commit or made in the same event loop turn join this batch.
      await Promise.resolve();
      const batch = this.#waiting.shift() as Batch;
      this.#committing = batch;
      try {
        const startedMs = this.#options.clock.monotonicMs();
        await this.#commit(batch);
        this.#committed(batch, startedMs);
      } catch (error) {
        this.#fail(asRingtideError(error));
      }
    }
    this.#isRunning = false;
    if (this.#idleTimer === undefined) this.#markWhenIdle();
  }

  /** The timer keeps running across batches, which is cheaper than setting one per batch. */
  #markWhenIdle(): void {
    this.#idleTimer = undefined;
    if (this.#isRunning || this.#isMarked || this.#isClosing || this.#failure !== undefined) return;
    const { clock } = this.#options;
    const leftMs = this.#committedMs + IDLE_MARK_MS - clock.monotonicMs();
    if (leftMs > 0) {
      this.#idleTimer = clock.setTimer(leftMs, () => this.#markWhenIdle());
      return;
    }
    this.#isMarked = true;
    this.#begin();
  }

  /** Most batches need only one write, which starts synchronously. */
  #commit(batch: Batch): Promise<void> {
    const isPlain = !batch.carriesHardState && !batch.opensSegment && !batch.beginsGroup;
    return isPlain ? this.#write(batch) : this.#commitWithFiles(batch);
  }

  async #commitWithFiles(batch: Batch): Promise<void> {
    const { truncationFile, hardStateFile, hardStates } = this.#options;
    const steps = [batch.opensSegment ? this.#openSegment(batch) : this.#write(batch)];
    if (batch.carriesHardState) steps.push(hardStateFile.write(hardStates(), (write) => this.#whenRoom(write)));
    // All steps must finish before the files can be closed, even if one fails.
    for (const result of await Promise.allSettled(steps)) if (result.status === "rejected") throw result.reason;
    this.#noteForTruncations(batch);
    // Unless `cuts` records a new segment or group, a later start cannot detect its loss.
    if (batch.opensSegment || batch.beginsGroup) await this.#whenRoom(() => truncationFile.write());
  }

  async #openSegment(batch: Batch): Promise<void> {
    const { disk, directory, segments } = this.#options;
    // Recovery accepts filler only in the last segment, and a segment that ends early may still have some.
    if (this.#filler.end > batch.start) {
      const { file, base } = segments.holding(batch.start - 1);
      await this.#whenRoom(() => file.truncate(batch.start - base));
      await file.datasync();
    }
    await this.#whenRoom(() => batch.segment.create(disk));
    await this.#write(batch);
    await disk.syncDir(directory);
  }

  /** A disk without space for the filler may still have space for the batch alone. */
  #write({ segment, start, end, parts }: Batch): Promise<void> {
    const filler = this.#filler.behind(segment.base, start, end);
    const write = (all: readonly Uint8Array[]) => segment.file.writeDurably(all, start - segment.base);
    return write(filler === undefined ? parts : [...parts, filler]).catch((error: unknown) => {
      if (!hasCode(error, "DISK_FULL")) throw error;
      return this.#whenRoom(() => write(parts));
    });
  }

  #noteForTruncations({ segment, end }: Batch): void {
    const { truncationFile } = this.#options;
    truncationFile.durable = end;
    truncationFile.lastSegment = segment.sequence;
  }

  #committed(batch: Batch, startedMs: number): void {
    const { clock, metrics } = this.#options;
    this.#noteForTruncations(batch);
    this.#durable = batch.end;
    this.#committing = undefined;
    this.#committedMs = clock.monotonicMs();
    metrics.commits.add(1);
    metrics.written.add(batch.sizeBytes);
    metrics.commitSeconds.observe((this.#committedMs - startedMs) / 1000);
    batch.succeed();
  }

  #fail(error: RingtideError): void {
    this.#failure = error;
    this.#idleTimer?.cancel();
    const pending = [this.#committing, ...this.#waiting.splice(0)];
    this.#committing = undefined;
    for (const batch of pending) batch?.fail(error);
    if (!hasCode(error, "SHUTTING_DOWN")) this.#options.onFailure(error);
  }
}
