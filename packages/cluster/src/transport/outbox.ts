import {
  asRingtideError,
  type Clock,
  type GroupNumber,
  type Logger,
  type MessageStream,
  type Timer,
} from "@ringtide/common";

export interface OutboxOptions<T> {
  /** Opens the stream. After a break it is called again, after a pause that grows with each break. */
  readonly open: () => MessageStream;
  readonly encode: (items: readonly T[]) => Uint8Array;
  readonly sizeOf: (item: T) => number;
  readonly groupOf: (item: T) => GroupNumber;
  /** True for an item that nobody waits for. It may stay for GATHER_MS, and leave with later ones. */
  readonly mayWait: (item: T) => boolean;
  /** Items leave in batches of up to this size. A larger item leaves alone. */
  readonly maxBatchBytes: number;
  /** While more than this is queued, new items are refused. */
  readonly maxQueuedBytes: number;
  /** The stream broke, with this error if there is one. What was on it is lost. */
  readonly onLoss: (error: Error | undefined) => void;
  /** The queue is full: this item is not sent. */
  readonly onRefusal: (item: T) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** What is on its way for one group. */
interface Leaving {
  /** Number of its items in the queue. */
  queued: number;
  /** Position in the stream at which its last item ends. */
  endBytes: number;
}

/** Queues a microtask at less cost than Node's `queueMicrotask`, which makes a context for each. */
const NOW = Promise.resolve();

const GATHER_MS = 10;
/** To gather more would save little of what the peer has to do. */
const GATHER_BYTES = 16 * 1024;

const REOPEN_MIN_MS = 50;
const REOPEN_MAX_MS = 1000;
/**
 * After a stream that lived this long, the next pause is short again. Age is the only sign that a stream worked: the
 * peer sends nothing on it.
 */
const PROVEN_MS = 5000;

/**
 * The sending half of a link to one peer: a bounded queue and one stream. Items that queue up during one turn of the
 * main loop, or while the peer is slow, leave as one batch. Items may be lost: the consensus core repeats what matters.
 */
export class Outbox<T> {
  readonly #options: OutboxOptions<T>;
  #stream: MessageStream | undefined;
  #queue: T[] = [];
  #queuedBytes = 0;
  #flushing = false;
  #closed = false;
  #reopenMs = REOPEN_MIN_MS;
  #openedMs = 0;
  #lastSentMs = Number.NEGATIVE_INFINITY;
  /** Bytes written to the current stream. */
  #writtenBytes = 0;
  readonly #leaving = new Map<GroupNumber, Leaving>();
  #pause: Timer | undefined;
  /** Set while all items of the queue may wait. */
  #gathering: Timer | undefined;

  constructor(options: OutboxOptions<T>) {
    this.#options = options;
  }

  /** When the last message was written to the stream. */
  get lastSentMs(): number {
    return this.#lastSentMs;
  }

  /**
   * True while something that was sent for this group has not left. Other groups do not count: their steady traffic
   * must not keep the core from repeating a lost message of this group. Nor do items that are being gathered: they say
   * nothing of the link.
   */
  isSending(group: GroupNumber): boolean {
    const leaving = this.#leaving.get(group);
    const leftBytes = this.#writtenBytes - (this.#stream?.queuedBytes ?? 0);
    return leaving !== undefined && ((leaving.queued > 0 && this.#flushing) || leaving.endBytes > leftBytes);
  }

  /** The peer is up: ends the pause, so that the next item opens a stream at once. */
  peerIsThere(): void {
    if (this.#pause === undefined) return;
    this.#pause.cancel();
    this.#pause = undefined;
    this.#reopenMs = REOPEN_MIN_MS;
  }

  /** Sends a message without items, unless items are leaving already. It only shows that this node lives. */
  sendEmpty(): void {
    if (this.#closed || this.#pause !== undefined || this.#flushing) return;
    this.#write(this.#ensureStream(), []);
  }

  #write(stream: MessageStream, batch: readonly T[]): boolean {
    this.#lastSentMs = this.#options.clock.monotonicMs();
    const bytes = this.#options.encode(batch);
    this.#writtenBytes += bytes.length;
    for (const item of batch) {
      const leaving = this.#leavingOf(item);
      leaving.queued--;
      leaving.endBytes = this.#writtenBytes;
    }
    return stream.write(bytes);
  }

  #leavingOf(item: T): Leaving {
    const group = this.#options.groupOf(item);
    let leaving = this.#leaving.get(group);
    if (leaving === undefined) {
      leaving = { queued: 0, endBytes: 0 };
      this.#leaving.set(group, leaving);
    }
    return leaving;
  }

  send(item: T): void {
    if (this.#closed) return;
    if (this.#pause !== undefined) return; // the peer is down; the core sends again when it answers a heartbeat
    if (this.#queuedBytes > this.#options.maxQueuedBytes) {
      // What is queued still goes. If it were dropped too, a burst above the limit would fail again each time it is
      // repeated.
      this.#options.onRefusal(item);
      return;
    }
    this.#queue.push(item);
    this.#leavingOf(item).queued++;
    this.#queuedBytes += this.#options.sizeOf(item);
    if (this.#flushing) return;
    if (this.#queuedBytes < GATHER_BYTES && this.#options.mayWait(item))
      this.#gathering ??= this.#options.clock.setTimer(GATHER_MS, () => this.#flushSoon());
    else this.#flushSoon();
  }

  #flushSoon(): void {
    this.#endGathering();
    this.#flushing = true;
    void NOW.then(() => this.#flush());
  }

  #endGathering(): void {
    this.#gathering?.cancel();
    this.#gathering = undefined;
  }

  #flush(): void {
    while (this.#queue.length > 0 && !this.#closed && this.#pause === undefined) {
      const stream = this.#ensureStream();
      if (!this.#write(stream, this.#takeBatch())) {
        stream.drained().then(
          () => this.#flush(),
          () => this.#broken(stream, undefined),
        );
        return;
      }
    }
    this.#flushing = false;
  }

  #takeBatch(): T[] {
    let bytes = 0;
    let count = 0;
    for (const item of this.#queue) {
      const size = this.#options.sizeOf(item);
      if (count > 0 && bytes + size > this.#options.maxBatchBytes) break;
      bytes += size;
      count++;
    }
    this.#queuedBytes -= bytes;
    return this.#queue.splice(0, count);
  }

  #ensureStream(): MessageStream {
    if (this.#stream !== undefined) return this.#stream;
    const stream = this.#options.open();
    this.#stream = stream;
    this.#openedMs = this.#options.clock.monotonicMs();
    stream.onMessage(() => undefined);
    stream.onClose((error) => this.#broken(stream, error));
    return stream;
  }

  #broken(stream: MessageStream, error: Error | undefined): void {
    if (this.#stream !== stream) return;
    this.#stream = undefined;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#writtenBytes = 0;
    this.#leaving.clear();
    this.#endGathering();
    this.#flushing = false;
    if (this.#closed) return;
    this.#options.onLoss(error);
    if (error !== undefined) {
      const { code, message } = asRingtideError(error);
      this.#options.logger.debug("link broke", { code, reason: message });
    }
    if (this.#options.clock.monotonicMs() - this.#openedMs > PROVEN_MS) this.#reopenMs = REOPEN_MIN_MS;
    this.#pause = this.#options.clock.setTimer(this.#reopenMs, () => {
      this.#pause = undefined;
    });
    this.#reopenMs = Math.min(this.#reopenMs * 2, REOPEN_MAX_MS);
  }

  close(): void {
    this.#closed = true;
    this.#endGathering();
    this.#pause?.cancel();
    this.#stream?.close();
  }
}
