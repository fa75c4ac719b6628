import {
  type Clock,
  type Deferred,
  deferred,
  hasCode,
  type Random,
  RingtideError,
  randomBelow,
  skipBlank,
  type Timer,
  yieldTurn,
} from "@ringtide/common";
import {
  type Queue,
  type WaitingWrite,
  type Write,
  type WriteProtocol,
  WriteQueues,
  type WriteSender,
} from "./write-queues.ts";

export type { WriteProtocol, WriteSender };

const KIB = 1024;

/** The writes in progress are limited to what the node has recently completed in this time. So is an overloaded queue. */
const TARGET_MS = 1000;
/** This many writes or bytes may always be in progress, so that the limit can grow after an idle period. */
const MIN_WRITES = 4;
const MIN_BYTES = 2048 * KIB;
/** Under overload, those minimums could be seconds of work for a slow machine. Two writes still overlap CPU and disk. */
const MIN_WRITES_OVERLOADED = 2;
/**
 * A queue with no write in progress may start one beyond the limit, while fewer queues than this have one. It is more
 * than one user has protocols. Without it, a user per device would disable the limit.
 */
const MAX_BUSY_QUEUES = 12;
/** A write that takes longer waits for something other than capacity, and no longer counts against the limit. */
const STUCK_MS = 5000;
/** The bytes that are admitted in one event loop iteration, so that probes and heartbeats are served in between. */
const TURN_BYTES = 512 * KIB;
/** The work of a request apart from its rows, as the equivalent number of bytes. */
const REQUEST_BYTES = 2 * KIB;
/** Parsing SQL costs about this many times more per byte than the other formats. */
const SQL_FACTOR = 8;
/** The longest pause in admissions while the ports accept connections. */
const MAX_PAUSE_MS = 2000;
/** A pause also ends after this many connections without a write, so that readers cannot hold writes back. */
const MAX_OTHER_CONNECTIONS = 16;
/** After a pause that was ended by these limits, there is none for this long. */
const NO_PAUSE_MS = 500;

/** Bulk loaders have at most this many connections. They wait patiently, and some of them never retry. */
const FEW_SENDERS = 64;
/** The longest wait if there are more senders. It outlasts an election, and leaves 2 s of Telegraf's 5 s for the write. */
const SHORT_WAIT_MS = 3000;
/** If the node has writes to work on for less than this share of the time, slow senders cause the waits for memory. */
const MIN_BUSY_SHARE = 2 / 3;
/** The weight of the latest sample in a moving average. */
const SAMPLE_WEIGHT = 0.1;
const SWEEP_MS = 100;
const MIN_RETRY_AFTER_MS = 500;

/** Why a write was not executed: the node rejected it, or its sender disconnected while it waited. */
export type ShedReason = "rejected" | "abandoned";

/** The history of a request that is admitted in several parts. */
export interface WriteProgress {
  /** How long its earlier parts have waited, which counts against its time limit. */
  readonly waitedMs: number;
  /** True if rejecting it would waste much earlier work, so that it may wait longer. */
  readonly isContinued: boolean;
}

const NEW_REQUEST: WriteProgress = { waitedMs: 0, isContinued: false };

export interface WriteGateOptions {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * The number of writes that wait for a leader or for `commit_delay_ms`. They use no capacity, and must not hold back
   * other writes.
   */
  readonly stalledWrites: () => number;
  /** `isOverloaded` is false if a sender disconnected from a queue of normal length. */
  readonly onShed: (protocol: WriteProtocol, reason: ShedReason, isOverloaded: boolean) => void;
}

/**
 * Admission control for the writes of all protocols. It starts only as much work as the node completes in about a second.
 * Other writes wait unparsed, where rejecting or dropping them wastes little. A listener calls `run` with bytes that it
 * has already received, so a slow sender holds no capacity. Each queue is overloaded or not by itself, so a flood of one
 * user gets no other user rejected.
 */
export class WriteGate {
  readonly #options: WriteGateOptions;
  readonly #queues: WriteQueues;
  /** The writes that count against the limit, with their start times, oldest first. */
  readonly #running = new Map<Write, number>();
  #runningBytes = 0;
  /** The number of queues that have a write in `#running`. */
  #busyQueues = 0;
  /** Unlike `#running`, this includes the writes that are stuck. */
  #unfinished = 0;
  /** A moving average of the size of admitted writes. */
  #meanBytes = 0;
  #waiting = 0;
  /** The part of `#waiting` that waits for memory. */
  #waitingForMemory = 0;
  /** A moving average over the sweeps: how often a write was running or ready to run. */
  #busyShare = 1;
  /** The bytes of completed writes as of `#completedAtMs`. They decay with the time constant `TARGET_MS`. */
  #completedBytes = 0;
  #completedAtMs: number;
  #turnBytes = 0;
  #isScheduled = false;
  #hasAccepted = false;
  #isPaused = false;
  #connectionsSinceWrite = 0;
  #noPauseUntilMs = Number.NEGATIVE_INFINITY;
  #sweep: Timer | undefined;
  #isClosed = false;

  constructor(options: WriteGateOptions) {
    this.#options = options;
    this.#queues = new WriteQueues(options.clock);
    this.#completedAtMs = options.clock.monotonicMs();
  }

  get waitingCount(): number {
    return this.#waiting;
  }

  get isLightlyLoaded(): boolean {
    return this.#waiting === 0 && this.#running.size < MIN_WRITES;
  }

  /** True if requests wait for memory although the node has capacity for them. */
  get lacksOnlyMemory(): boolean {
    return this.#waiting > 0 && this.#waiting === this.#waitingForMemory;
  }

  /**
   * Call it when a port has accepted a connection. Node.js accepts only one per event loop iteration, so admissions pause
   * to keep iterations short. Otherwise senders and probes would time out in the kernel's listen queue.
   */
  noteConnection(): void {
    this.#hasAccepted = true;
    this.#connectionsSinceWrite++;
  }

  /** Yields between the steps of an admitted write, and waits for the end of such a pause. */
  async yieldTurn(): Promise<void> {
    do await yieldTurn(this.#options.clock);
    while (this.#isPaused);
  }

  /** Throws OVERLOADED if a new write would wait too long. Call it before reading a body. */
  check(sender: WriteSender): void {
    this.#connectionsSinceWrite = 0;
    const queue = this.#queues.queueOf(sender);
    if (this.#isTooLong(queue, queue.waitingBytes)) throw this.#reject(queue);
  }

  /** Calls `check`, and reads a whole body. If there is no memory for the body, that counts as a rejection too. */
  async receive<T>(sender: WriteSender, read: () => Promise<T>): Promise<T> {
    this.check(sender);
    try {
      return await read();
    } catch (error) {
      if (hasCode(error, "OVERLOADED")) this.#options.onShed(sender.protocol, "rejected", true);
      throw error;
    }
  }

  /**
   * Runs `act` when the node has capacity for it, synchronously if possible. Otherwise rejects with OVERLOADED, or with
   * NET_CLOSED if the sender has left.
   */
  run<T>(
    sender: WriteSender,
    sizeBytes: number,
    act: () => Promise<T>,
    progress: WriteProgress = NEW_REQUEST,
  ): Promise<T> {
    const { waitedMs, isContinued } = progress;
    const queue = this.#queues.queueOf(sender);
    const write: Write = { queue, bytes: sizeBytes + REQUEST_BYTES };
    this.#connectionsSinceWrite = 0;
    if (this.#waiting === 0 && this.#hasRoom(queue)) return this.#execute(write, act);
    // Requests that wait for memory are behind this write, so they do not delay it.
    if (!isContinued && this.#isTooLong(queue, queue.receivedBytes)) return Promise.reject(this.#reject(queue));
    const { promise, resolve, reject }: Deferred<T> = deferred();
    const start = (): void => void this.#execute(write, act, waiting).then(resolve, reject);
    const signal = sender.abandoned?.(queue.isOverloaded(this.#nowMs));
    const sinceMs = this.#nowMs - waitedMs;
    const waiting: WaitingWrite = { ...write, sender, signal, sinceMs, isContinued, start, reject };
    this.#enqueue(waiting);
    return promise;
  }

  /** Like `run`, for parsing and executing SQL. Only INSERT statements need admission. */
  runSql<T>(sender: WriteSender, statements: readonly string[], act: () => Promise<T>): Promise<T> {
    const length = statements.reduce((sum, sql) => sum + (isInsert(sql) ? sql.length : 0), 0);
    return length === 0 ? act() : this.run(sender, SQL_FACTOR * length, act);
  }

  /**
   * Counts a request as queued until `memory` for its body is available. A busy node rejects it by the same rules as
   * `run`. An idle node does not, so `memory` needs a time limit of its own.
   */
  async waitFor(sender: WriteSender, bytes: number, memory: Promise<void>, progress: WriteProgress): Promise<void> {
    const { waitedMs, isContinued } = progress;
    const { promise, reject } = deferred<never>();
    const queue = this.#queues.queueOf(sender);
    const signal = sender.abandoned?.(queue.isOverloaded(this.#nowMs));
    const write = {
      queue,
      bytes,
      sender,
      signal,
      sinceMs: this.#nowMs - waitedMs,
      isContinued,
      start: undefined,
      reject,
    };
    this.#enqueue(write);
    try {
      await Promise.race([memory, promise]);
    } finally {
      this.#dequeue(write);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#sweep?.cancel();
    for (const { waiting } of this.#queues.all()) for (const write of waiting) this.#fail(write, stopping());
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  get #isIdle(): boolean {
    return this.#busyShare < MIN_BUSY_SHARE;
  }

  #recentBytes(nowMs: number): number {
    return this.#completedBytes * Math.exp((this.#completedAtMs - nowMs) / TARGET_MS);
  }

  #isBelowLimit(isOverloaded: boolean, writes: number, bytes: number): boolean {
    const isFew = isOverloaded ? writes < MIN_WRITES_OVERLOADED : writes < MIN_WRITES || bytes < MIN_BYTES;
    return isFew || bytes < this.#recentBytes(this.#nowMs);
  }

  #hasRoom(queue: Queue): boolean {
    if (this.#turnBytes >= TURN_BYTES) return false;
    return this.#mayExceedLimit(queue) || this.#hasCapacity(queue.isOverloaded(this.#nowMs));
  }

  #mayExceedLimit(queue: Queue): boolean {
    return queue.running === 0 && this.#busyQueues < MAX_BUSY_QUEUES;
  }

  #hasCapacity(isOverloaded: boolean): boolean {
    if (this.#isBelowLimit(isOverloaded, this.#running.size, this.#runningBytes)) return true;
    // The gate does not know which writes are stalled, so it estimates the size of the others.
    const active = this.#unfinished - this.#options.stalledWrites();
    return active < this.#running.size && this.#isBelowLimit(isOverloaded, active, active * this.#meanBytes);
  }

  /** The expected wait is only an estimate, so it rejects a write only after real waits have been too long. */
  #isTooLong(queue: Queue, bytesAhead: number): boolean {
    if (!queue.mayReject || !queue.isOverloaded(this.#nowMs)) return false;
    return !this.#isBelowLimit(true, queue.waiting.size, bytesAhead);
  }

  async #execute<T>(write: Write, act: () => Promise<T>, waited?: WaitingWrite): Promise<T> {
    const { queue, bytes } = write;
    this.#running.set(write, this.#nowMs);
    this.#runningBytes += bytes;
    this.#unfinished++;
    this.#meanBytes += SAMPLE_WEIGHT * (bytes - this.#meanBytes);
    if (queue.running++ === 0) this.#busyQueues++;
    queue.backlog.running++;
    this.#turnBytes += bytes;
    if (this.#turnBytes >= TURN_BYTES) this.#schedule();
    try {
      const result = await act();
      const nowMs = this.#nowMs;
      this.#completedBytes = this.#recentBytes(nowMs) + bytes;
      this.#completedAtMs = nowMs;
      return result;
    } finally {
      if (waited?.signal?.aborted === true) queue.noteAbandoned(waited, this.#nowMs);
      this.#unfinished--;
      this.#release(write);
      if (this.#waiting > 0) this.#schedule();
    }
  }

  #release(write: Write): void {
    if (!this.#running.delete(write)) return;
    this.#runningBytes -= write.bytes;
    if (--write.queue.running === 0) this.#busyQueues--;
    write.queue.backlog.running--;
  }

  #enqueue(write: WaitingWrite): void {
    if (this.#isClosed) {
      write.reject(stopping());
      return;
    }
    this.#queues.add(write, this.#nowMs);
    this.#waiting++;
    if (write.start === undefined) this.#waitingForMemory++;
    this.#scheduleSweep();
    this.#schedule();
  }

  #dequeue(write: WaitingWrite): void {
    if (!this.#queues.remove(write, this.#nowMs)) return;
    this.#waiting--;
    if (write.start === undefined) this.#waitingForMemory--;
  }

  #fail(write: WaitingWrite, error: RingtideError): void {
    this.#dequeue(write);
    write.reject(error);
  }

  #schedule(sinceMs: number = this.#nowMs): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.clock.endOfTurn(() => {
      const nowMs = this.#nowMs;
      const isTooLong = nowMs - sinceMs >= MAX_PAUSE_MS || this.#connectionsSinceWrite > MAX_OTHER_CONNECTIONS;
      if (this.#hasAccepted && isTooLong) this.#noPauseUntilMs = nowMs + NO_PAUSE_MS;
      this.#isPaused = this.#hasAccepted && nowMs >= this.#noPauseUntilMs;
      this.#isScheduled = false;
      this.#hasAccepted = false;
      if (this.#isPaused) this.#schedule(sinceMs);
      else this.#admit();
    });
  }

  #admit(): void {
    this.#turnBytes = 0;
    for (let write = this.#next(); write !== undefined; write = this.#next()) {
      if (write.signal?.aborted === true) {
        this.#drop(write);
        continue;
      }
      this.#dequeue(write);
      this.#queues.noteServed(write);
      write.start?.();
    }
  }

  #next(): WaitingWrite | undefined {
    if (this.#turnBytes >= TURN_BYTES || this.#waiting === 0) return undefined;
    // Thousands of queues may be asked, so the capacity is judged only once.
    const nowMs = this.#nowMs;
    const hasCapacity = this.#hasCapacity(false);
    if (!hasCapacity && this.#busyQueues >= MAX_BUSY_QUEUES) return undefined;
    const hasCapacityForAll = this.#hasCapacity(true);
    return this.#queues.next(
      nowMs,
      (queue) => hasCapacityForAll || this.#mayExceedLimit(queue) || (hasCapacity && !queue.isOverloaded(nowMs)),
    );
  }

  #scheduleSweep(): void {
    this.#sweep ??= this.#options.clock.setTimer(SWEEP_MS, () => {
      this.#sweep = undefined;
      const nowMs = this.#nowMs;
      for (const [write, sinceMs] of this.#running) if (nowMs - sinceMs >= STUCK_MS) this.#release(write);
      const isBusy = this.#running.size > 0 || this.#waiting > this.#waitingForMemory;
      this.#busyShare += SAMPLE_WEIGHT * (Number(isBusy) - this.#busyShare);
      const crowded = this.#queues.crowded(FEW_SENDERS);
      for (const queue of this.#queues.all()) this.#expire(queue, crowded.has(queue), nowMs);
      if (this.#waiting === 0) return;
      this.#scheduleSweep();
      this.#schedule();
    });
  }

  /** Removes the writes that were abandoned or have waited too long. */
  #expire(queue: Queue, hasManySenders: boolean, nowMs: number): void {
    if (this.#isIdle) queue.endOverload();
    const isStrict = queue.mayReject && (queue.isOverloaded(nowMs) || hasManySenders);
    for (const write of queue.waiting) {
      const maxWaitMs = isStrict && !write.isContinued ? SHORT_WAIT_MS : queue.policy.maxWaitMs;
      if (write.signal?.aborted === true) this.#drop(write);
      else if (!this.#isIdle && nowMs - write.sinceMs >= maxWaitMs) {
        queue.noteLongWait(nowMs);
        this.#fail(write, this.#reject(queue));
      }
    }
  }

  #drop(write: WaitingWrite): void {
    const { queue } = write;
    if (!this.#isIdle) queue.noteAbandoned(write, this.#nowMs);
    this.#options.onShed(queue.protocol, "abandoned", queue.isOverloaded(this.#nowMs));
    this.#fail(write, new RingtideError("NET_CLOSED", "the sender disconnected while its write waited for admission"));
  }

  /** Counts a rejection, and returns its error. The delay is random, so that the senders do not all return at once. */
  #reject(queue: Queue): RingtideError {
    const { random, onShed } = this.#options;
    const { retryAfterMs: meanMs = TARGET_MS } = queue.policy;
    queue.noteRejection(this.#nowMs);
    onShed(queue.protocol, "rejected", true);
    const retryAfterMs = MIN_RETRY_AFTER_MS + randomBelow(random, 2 * (meanMs - MIN_RETRY_AFTER_MS));
    return new RingtideError(
      "OVERLOADED",
      `this node receives writes faster than it can commit them, and ${this.#waiting} are waiting, ${queue.user.waiting} of them from this user: retry later`,
      { details: { retryAfterMs, isShed: true } },
    );
  }
}

/** Looks only at the first word, because parsing is most of the work that needs admission. */
function isInsert(sql: string): boolean {
  const start = skipBlank(sql, 0);
  return /^insert\b/i.test(sql.slice(start));
}

function stopping(): RingtideError {
  return new RingtideError("SHUTTING_DOWN", "this node is stopping: use another node");
}
