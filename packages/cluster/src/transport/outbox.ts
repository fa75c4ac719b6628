import {
  asRingtideError,
  type Clock,
  type GroupNumber,
  type Logger,
  type MessageStream,
  type Timer,
} from "@ringtide/common";

export interface OutboxOptions<T> {
  /** Opens the stream. If the stream breaks, this is called again with exponential backoff. */
  readonly open: () => MessageStream;
  readonly encode: (items: readonly T[]) => Uint8Array;
  readonly sizeOf: (item: T) => number;
  readonly groupOf: (item: T) => GroupNumber;
  /** Whether an item is not urgent. It may be delayed for GATHER_MS, and sent with later ones. */
  readonly mayWait: (item: T) => boolean;
  /** The size limit of a batch. A larger item is sent on its own. */
  readonly maxBatchBytes: number;
  /** While more than this is queued, new items are refused. */
  readonly maxQueuedBytes: number;
  /** Called when the stream breaks. The items on it are lost. */
  readonly onLoss: (error: Error | undefined) => void;
  /** Called with an item that is dropped because the queue is full. */
  readonly onRefusal: (item: T) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The unsent data of one group. */
interface Leaving {
  /** The number of its items in the queue. */
  queued: number;
  /** The stream offset at which its last item ends. */
  endBytes: number;
}

/** Queues a microtask more cheaply than Node's `queueMicrotask`, which creates an async context for each. */
const NOW = Promise.resolve();

const GATHER_MS = 10;
/** Larger batches would save the peer little work. */
const GATHER_BYTES = 16 * 1024;

const REOPEN_MIN_MS = 50;
const REOPEN_MAX_MS = 1000;
/**
 * A stream that lived this long resets the backoff. Its age is the only sign that it worked, because the peer sends
 * nothing on it.
 */
const PROVEN_MS = 5000;

/**
 * The sending half of a connection to one peer: a bounded queue and one stream. Items that accumulate during one turn
 * of the event loop, or while the peer is slow, are sent as one batch. Items may be lost; Raft resends what matters.
 */
export class Outbox<T> {
  readonly #options: OutboxOptions<T>;
  #stream: MessageStream | undefined;
  #queue: T[] = [];
  #queuedBytes = 0;
  #flushing = false;
  #closed = false;
  /** True from `renew` until the peer has read the stream to its end. Items wait in the queue meanwhile. */
  #isRenewing = false;
  #reopenMs = REOPEN_MIN_MS;
  #openedMs = 0;
  #lastSentMs = Number.NEGATIVE_INFINITY;
  /** Bytes written to the current stream. */
  #writtenBytes = 0;
  readonly #leaving = new Map<GroupNumber, Leaving>();
  #pause: Timer | undefined;
  /** Set while no queued item is urgent. */
  #gathering: Timer | undefined;

  constructor(options: OutboxOptions<T>) {
    this.#options = options;
  }

  /** When the last message was written to the stream. */
  get lastSentMs(): number {
    return this.#lastSentMs;
  }

  /**
   * Whether any item of this group is still unsent. Other groups do not count, because their steady traffic must not
   * keep Raft from resending a lost message of this group. Deliberately delayed items do not count either, because they
   * say nothing about the connection.
   */
  isSending(group: GroupNumber): boolean {
    const leaving = this.#leaving.get(group);
    const leftBytes = this.#writtenBytes - (this.#stream?.queuedBytes ?? 0);
    return leaving !== undefined && ((leaving.queued > 0 && this.#flushing) || leaving.endBytes > leftBytes);
  }

  /** Called when the peer is known to be up. Ends the backoff, so that the next item opens a stream immediately. */
  peerIsThere(): void {
    if (this.#pause === undefined) return;
    this.#pause.cancel();
    this.#pause = undefined;
    this.#reopenMs = REOPEN_MIN_MS;
  }

  /** Opens the stream although there may be nothing to send, unless it is in its backoff. */
  keepOpen(): void {
    if (!this.#closed && this.#pause === undefined) this.#ensureStream();
  }

  /** Sends an empty message to show that this node is alive, unless items are already being sent. */
  sendEmpty(): void {
    if (this.#closed || this.#pause !== undefined || this.#flushing || this.#isRenewing) return;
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
    if (this.#pause !== undefined) return; // the peer is down; Raft resends when it answers a heartbeat
    if (this.#queuedBytes > this.#options.maxQueuedBytes) {
      // Keep the queued items. If they were dropped too, a burst above the limit would fail on every retry.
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

  /**
   * Continues on a new stream without losing items. The peer drops what it has not read of a stream when the next one
   * opens, so the old one has to end first.
   */
  renew(): void {
    if (this.#stream === undefined || this.#isRenewing) return;
    this.#isRenewing = true;
    this.#stream.close();
  }

  #flush(): void {
    if (this.#isRenewing) return;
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
    const isRenewed = this.#isRenewing && error === undefined && !this.#closed;
    this.#isRenewing = false;
    if (isRenewed) {
      this.#ensureStream();
      this.#flushSoon();
      return;
    }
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
      this.#options.logger.debug("stream to a peer broke", { code, reason: message });
    }
    // An attempt that has timed out was a pause already.
    const hasTimedOut = error !== undefined && asRingtideError(error).details["isSilent"] === true;
    if (hasTimedOut || this.#options.clock.monotonicMs() - this.#openedMs > PROVEN_MS) this.#reopenMs = REOPEN_MIN_MS;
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
