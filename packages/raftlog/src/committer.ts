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

/** The pauses between two attempts to write to a full disk. */
const FIRST_ROOM_PAUSE_MS = 200;
const LONGEST_ROOM_PAUSE_MS = 1000;

/** A batch of this size takes no further append, so that one commit stays short. */
const BATCH_BYTES = 8 * 1024 * 1024;
/**
 * After this long without appends, a mark is written after the last batch. From then on, damage in that batch is not
 * taken for a torn tail.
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
  /** The present hard state of all groups. */
  readonly hardStates: () => HardStates;
  readonly metrics: LogMetrics;
  readonly onFailure: (error: RingtideError) => void;
}

/**
 * Commits appends in groups: while one batch is written and synced, appends gather in the last batch of a queue. Only
 * one batch at a time is on its way to the disk. A write that finds the disk full waits for room. After any other error
 * the log takes nothing more, because a failed fdatasync must not be repeated.
 */
export class Committer {
  readonly #options: CommitterOptions;
  readonly #identity: Uint8Array;
  readonly #room: RoomWait;
  readonly #filler: FillerPlan;
  /** While the log is being opened, a full disk is an error. */
  #isOpening = true;
  /** Aborting it ends all waiting for room. */
  readonly #roomEnd = new AbortController();
  readonly #waiting: Batch[] = [];
  #committing: Batch | undefined;
  #running: Promise<void> = Promise.resolve();
  #isRunning = false;
  #durable: number;
  /** Nothing was appended after the last mark. */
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
        options.logger.warn("the disk is full, the log waits for room", { code: "DISK_FULL", reason: message }),
    });
    this.#filler = new FillerPlan(options.segmentBytes);
    this.#durable = options.segments.last.end;
  }

  /** True while a write waits because the disk is full. */
  get isDiskFull(): boolean {
    return this.#room.isFull;
  }

  /** The log is open: from now on a write that finds the disk full waits for room. */
  waitForRoom(): void {
    this.#isOpening = false;
  }

  /** From now on a write that finds the disk full fails with SHUTTING_DOWN, and so do the writes that wait already. */
  endWaitForRoom(): void {
    this.#isOpening = false;
    this.#roomEnd.abort(new RingtideError("SHUTTING_DOWN", "the log was closed while the disk was full"));
  }

  /** Runs a write, again and again while the disk is full. The write must overwrite what a failed attempt left. */
  #whenRoom(write: () => Promise<void>): Promise<void> {
    return this.#isOpening ? write() : this.#room.repeat(write, this.#roomEnd.signal);
  }

  /** The log is on the disk up to this position. */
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

  /** The batch that takes the next append. The caller must add to it at once. */
  batch(): Batch {
    this.#isMarked = false;
    const last = this.#waiting.at(-1);
    return last !== undefined && last.sizeBytes < BATCH_BYTES ? last : this.#begin();
  }

  /** Writes a mark. It tells recovery that everything before it was durable. */
  async mark(): Promise<void> {
    this.checkOpen();
    const batch = this.#begin();
    this.#isMarked = true;
    await batch.done;
  }

  /** Throws while appends wait for room on a full disk, because waiting for them may take long. */
  checkRoom(): void {
    if (!this.isDiskFull) return;
    throw new RingtideError("DISK_FULL", `${this.#options.directory}: the log waits for room on the disk`);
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

  /** Commits what is pending, and a last mark. */
  async close(): Promise<void> {
    const marked = this.#failure === undefined && !this.#isMarked ? this.mark() : undefined;
    this.#isClosing = true;
    this.#idleTimer?.cancel();
    this.endWaitForRoom();
    await Promise.allSettled([marked]);
    await this.#running;
    if (this.#failure === undefined && this.#filler.end > this.#durable) await this.#truncateFiller();
  }

  /** A closed log ends with its last record. Earlier releases would warn of filler as of a torn tail. */
  async #truncateFiller(): Promise<void> {
    const { file, base } = this.#options.segments.last;
    try {
      await file.truncate(this.#durable - base);
    } catch (error) {
      this.#options.logger.warn("the log's filler stays until the next start", { reason: String(error) });
    }
  }

  #begin(): Batch {
    const { segments, segmentBytes, directory, clock } = this.#options;
    const { sequence, base, end } = segments.last;
    if (end - base >= segmentBytes) segments.add(new Segment(directory, sequence + 1, end));
    const batch = new Batch(segments.last, this.#identity, clock.monotonicMs());
    this.#waiting.push(batch);
    if (!this.#isRunning) {
      this.#isRunning = true;
      this.#running = this.#run();
    }
    return batch;
  }

  /** Never rejects. Failures are reported to the callers that wait, and to onFailure. */
  async #run(): Promise<void> {
    while (this.#waiting.length > 0 && this.#failure === undefined) {
      // Appends that the last commit caused, or that come in the same turn, join this batch.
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

  /** The timer runs on while batches come and go: to set one for each of them would cost more. */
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

  /** Most batches need only one write. It begins at once. */
  #commit(batch: Batch): Promise<void> {
    const isPlain = !batch.carriesHardState && !batch.opensSegment && !batch.beginsGroup;
    return isPlain ? this.#write(batch) : this.#commitWithFiles(batch);
  }

  async #commitWithFiles(batch: Batch): Promise<void> {
    const { truncationFile, hardStateFile, hardStates } = this.#options;
    const steps = [batch.opensSegment ? this.#openSegment(batch) : this.#write(batch)];
    if (batch.carriesHardState) steps.push(hardStateFile.write(hardStates(), (write) => this.#whenRoom(write)));
    // All steps must end before the files may be closed, even if one fails.
    for (const result of await Promise.allSettled(steps)) if (result.status === "rejected") throw result.reason;
    this.#noteForTruncations(batch);
    // Without a new segment or a new group in `cuts`, a later start could not notice their loss.
    if (batch.opensSegment || batch.beginsGroup) await this.#whenRoom(() => truncationFile.write());
  }

  async #openSegment(batch: Batch): Promise<void> {
    const { disk, directory } = this.#options;
    await this.#whenRoom(() => batch.segment.create(disk));
    await this.#write(batch);
    await disk.syncDir(directory);
  }

  /** A disk that has no room for the filler may have room for the batch alone. */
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
