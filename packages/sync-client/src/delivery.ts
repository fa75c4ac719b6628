import {
  asRingtideError,
  assert,
  ByteRate,
  type Clock,
  type Deferred,
  deferred,
  hasCode,
  type MessageStream,
  RingtideError,
} from "@ringtide/common";
import {
  decodeMessage,
  encodeMessage,
  errorFromWire,
  type Init,
  SyncAnswer,
  SyncPart,
  type SyncRange,
} from "@ringtide/proto";
import type { Attempts } from "./attempts.ts";
import type { Chunk } from "./chunks.ts";
import { LinkRate, type SentAt } from "./link-rate.ts";

/** A part that has been sent and not yet acknowledged. */
interface UnderWay {
  /** The part's data. Undefined for the part that announces the range. */
  readonly chunk: Chunk | undefined;
  readonly bytes: number;
  readonly sequence: number;
  readonly at: SentAt;
}

/** A stream to the target, with the target's limits. */
export interface Connected {
  readonly stream: MessageStream;
  readonly maxChunkBytes: number;
  readonly maxWindowBytes: number;
}

export interface DeliveryOptions {
  readonly clock: Clock;
  readonly attempts: Attempts;
  readonly signal: AbortSignal;
  /** 0 means no limit. */
  readonly maxBytesPerSecond: number;
  /** Opens a stream. With `elsewhere`, prefers another node than the last one, which failed. */
  readonly connect: (elsewhere: boolean) => Promise<Connected>;
}

/** Called for each chunk that a majority of the target's replicas has on disk. */
export type OnDelivered = (chunk: Chunk, answer: SyncAnswer) => void;

/** The interval for checking that the stream makes progress. */
const LOOK_MS = 5000;
/** How long the target may take to respond, in addition to the transfer time. */
const STALL_TIMEOUT_MS = 60_000;
/** The rate assumed until one has been measured. */
const SLOWEST_BYTES_PER_SECOND = 1000;

/**
 * Sends the parts of ranges in order, reconnecting when a stream breaks. Unacknowledged parts are resent on the next
 * stream; acknowledged parts never are.
 */
export class Delivery {
  readonly #options: DeliveryOptions;
  readonly #pace: ByteRate | undefined;
  readonly #link: LinkRate;
  #range: Init<SyncRange> | undefined;
  #onDelivered: OnDelivered = () => undefined;
  #stream: MessageStream | undefined;
  /** The target's maximum chunk size. Set when the first stream opens. */
  maxChunkBytes = 0;
  #sequence = 0;
  #underWay: readonly UnderWay[] = [];
  #underWayBytes = 0;
  /** Chunks that have not been sent yet, or must be resent. */
  #waiting: readonly Chunk[] = [];
  #change: Deferred<void> = deferred();
  #problem: RingtideError | undefined;
  /** Includes retries. */
  sentBytes = 0;
  /** True if the last attempt to send failed. */
  isBroken = false;

  constructor(options: DeliveryOptions) {
    this.#options = options;
    const { clock, maxBytesPerSecond } = options;
    this.#link = new LinkRate(clock);
    this.#pace = maxBytesPerSecond === 0 ? undefined : new ByteRate(clock, maxBytesPerSecond);
  }

  get bytesPerSecond(): number {
    return this.#link.bytesPerSecond;
  }

  get chunkBytes(): number {
    return this.#link.chunkBytes;
  }

  /**
   * Starts a range, to which the following chunks belong. No chunk may be in flight. Resolves when a stream is open.
   * Fails with SOURCE_SPLIT if the range was read before a split and must be read again.
   */
  async begin(range: Init<SyncRange>, onDelivered: OnDelivered): Promise<void> {
    assert(this.#isIdle && this.#waiting.length === 0, "no chunk of another range is in flight");
    this.#range = range;
    this.#onDelivered = onDelivered;
    if (this.#stream !== undefined) this.#write(undefined);
    await this.#until(() => this.#stream !== undefined);
  }

  /** Resolves when the window has space for the next chunk. Does nothing if `close` has abandoned the range. */
  async send(chunk: Chunk): Promise<void> {
    if (this.#range === undefined) return;
    this.#waiting = [...this.#waiting, chunk];
    await this.#until(() => this.#waiting.length === 0);
  }

  /** Resolves when the target has acknowledged everything, or `close` has abandoned the range. */
  async settled(): Promise<void> {
    const isIdle = () => this.#underWay.length === 0 && this.#waiting.length === 0;
    await this.#until(() => this.#range === undefined || (this.#stream !== undefined && isIdle()));
  }

  /** Closes the stream, and abandons the range with its unacknowledged chunks. */
  close(): void {
    this.#stream?.close();
    this.#leave();
    this.#waiting = [];
    this.#range = undefined;
    this.#wake();
  }

  async #until(isDone: () => boolean): Promise<void> {
    const { attempts, signal } = this.#options;
    while (!isDone()) {
      signal.throwIfAborted();
      try {
        if (this.#problem !== undefined) throw this.#problem;
        if (this.#stream === undefined) await this.#connect();
        await this.#writeWaiting();
        if (!isDone()) await this.#moved();
      } catch (error) {
        this.#stream?.close(asRingtideError(error));
        this.#leave();
        this.isBroken = true;
        if (hasCode(error, "SOURCE_SPLIT")) throw error;
        await attempts.failed(error);
      }
    }
  }

  async #connect(): Promise<void> {
    const { stream, maxChunkBytes, maxWindowBytes } = await this.#options.connect(this.isBroken);
    this.#stream = stream;
    this.maxChunkBytes = maxChunkBytes;
    this.#link.limitBytes = maxWindowBytes;
    this.#sequence = 0;
    stream.onMessage((message) => {
      if (stream === this.#stream) this.#answered(decodeMessage(SyncAnswer, message, "response from the target"));
    });
    stream.onClose((error) => {
      if (stream === this.#stream) this.#fail(error ?? new RingtideError("NET_CLOSED", "the target closed the stream"));
    });
    if (this.#range !== undefined) this.#write(undefined);
  }

  /** Drops the stream, and requeues its unacknowledged chunks. */
  #leave(): void {
    this.#stream = undefined;
    this.#problem = undefined;
    this.#waiting = [...this.#underWay.flatMap(({ chunk }) => chunk ?? []), ...this.#waiting];
    this.#underWay = [];
    this.#underWayBytes = 0;
  }

  async #writeWaiting(): Promise<void> {
    for (let [chunk] = this.#waiting; chunk !== undefined; [chunk] = this.#waiting) {
      if (!this.#isIdle && this.#underWayBytes + chunk.items.length > this.#link.windowBytes) return;
      this.#waiting = this.#waiting.slice(1);
      this.#write(chunk);
      await this.#pace?.passed(chunk.items.length, this.#options.signal);
      if (this.#problem !== undefined) throw this.#problem;
    }
  }

  /** True while no chunk is in flight. */
  get #isIdle(): boolean {
    return this.#underWay.every(({ chunk }) => chunk === undefined);
  }

  #write(chunk: Chunk | undefined): void {
    const sequence = ++this.#sequence;
    const content =
      chunk === undefined
        ? { range: this.#range }
        : { chunk: { items: chunk.items, decompressedBytes: chunk.decompressedBytes, checksum: chunk.checksum } };
    const message = encodeMessage(SyncPart, { sequence, ...content });
    const at = this.#link.sent(this.#isIdle);
    this.#underWay = [...this.#underWay, { chunk, bytes: message.length, sequence, at }];
    this.#underWayBytes += message.length;
    this.sentBytes += message.length;
    // The window bounds the stream's write queue.
    this.#stream?.write(message);
  }

  #answered(answer: SyncAnswer): void {
    const [part, ...others] = this.#underWay;
    if (part === undefined || answer.sequence !== part.sequence) {
      this.#fail(new RingtideError("FRAME_MALFORMED", `the target acknowledged part ${answer.sequence} out of order`));
    } else if (answer.error !== null) {
      const refusal = errorFromWire(answer.error);
      this.#options.attempts.refused(refusal);
      this.#fail(refusal);
    } else {
      this.isBroken = false;
      if (answer.windowBytes > 0) this.#link.limitBytes = answer.windowBytes;
      this.#underWay = others;
      this.#underWayBytes -= part.bytes;
      if (part.chunk !== undefined) {
        this.#link.answered(part.bytes, part.at);
        this.#options.attempts.succeeded();
        this.#onDelivered(part.chunk, answer);
      }
      this.#wake();
    }
  }

  #fail(problem: Error): void {
    this.#problem ??= asRingtideError(problem);
    this.#wake();
  }

  #wake(): void {
    this.#change.resolve();
    this.#change = deferred();
  }

  /** Resolves when a response arrives or the stream closes. Throws NET_TIMEOUT if the stream stalls. */
  async #moved(): Promise<void> {
    const { clock, signal } = this.#options;
    const queuedBytes = () => this.#stream?.queuedBytes ?? 0;
    const rate = this.bytesPerSecond || SLOWEST_BYTES_PER_SECOND;
    const maxWaitMs = STALL_TIMEOUT_MS + (this.#underWayBytes / rate) * 10_000;
    let hasChanged = false;
    const change = this.#change.promise.then(() => {
      hasChanged = true;
    });
    let queued = queuedBytes();
    let sinceMs = clock.monotonicMs();
    while (!hasChanged) {
      const pause = deferred<void>();
      const end = () => pause.resolve();
      const timer = clock.setTimer(LOOK_MS, end);
      signal.addEventListener("abort", end);
      await Promise.race([change, pause.promise]);
      timer.cancel();
      signal.removeEventListener("abort", end);
      signal.throwIfAborted();
      if (queuedBytes() !== queued) [queued, sinceMs] = [queuedBytes(), clock.monotonicMs()];
      if (!hasChanged && clock.monotonicMs() - sinceMs > maxWaitMs)
        throw new RingtideError("NET_TIMEOUT", "the target has stopped reading and does not respond");
    }
  }
}
