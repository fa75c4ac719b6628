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

/** What an unanswered part of a range is, and when it was sent. */
interface UnderWay {
  /** Undefined: the part names the range. */
  readonly chunk: Chunk | undefined;
  readonly bytes: number;
  readonly sequence: number;
  readonly at: SentAt;
}

/** A stream to the centre, and what that takes. */
export interface Connected {
  readonly stream: MessageStream;
  readonly maxChunkBytes: number;
  readonly maxWindowBytes: number;
  readonly protocol: number;
}

export interface DeliveryOptions {
  readonly clock: Clock;
  readonly attempts: Attempts;
  readonly signal: AbortSignal;
  /** 0: no limit. */
  readonly maxBytesPerSecond: number;
  /** Opens a stream. `elsewhere`: at another node than the last one, which has failed. */
  readonly connect: (elsewhere: boolean) => Promise<Connected>;
}

/** Told of each chunk that the centre has, on the disks of a majority. */
export type OnDelivered = (chunk: Chunk, answer: SyncAnswer) => void;

/** How often it is looked whether anything moves. */
const LOOK_MS = 5000;
/** The centre may take so long for an answer, beside the time that the link needs. */
const STALL_TIMEOUT_MS = 60_000;
/** Slower links are not expected. */
const SLOWEST_BYTES_PER_SECOND = 1000;

/**
 * Sends the parts of ranges in order, over one stream after the other. What was not answered when a stream ended is sent
 * again on the next one. What was answered never is.
 */
export class Delivery {
  readonly #options: DeliveryOptions;
  readonly #pace: ByteRate | undefined;
  readonly #link: LinkRate;
  #range: Init<SyncRange> | undefined;
  #onDelivered: OnDelivered = () => undefined;
  #stream: MessageStream | undefined;
  /** Largest chunk that the centre takes. Known once there was a stream. */
  maxChunkBytes = 0;
  /** The protocol that both ends speak. Known once there was a stream. */
  protocol = 0;
  #sequence = 0;
  #underWay: readonly UnderWay[] = [];
  #underWayBytes = 0;
  /** Chunks that no stream has taken yet, or whose stream has ended. */
  #waiting: readonly Chunk[] = [];
  #change: Deferred<void> = deferred();
  #problem: RingtideError | undefined;
  /** All that went over the link, with repeats. */
  sentBytes = 0;
  /** The last attempt to send something has failed. */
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
   * The following chunks belong to this range. Call it when nothing is under way. Resolves when there is a stream. Fails with
   * SOURCE_SPLIT when the range was read too early: then it has to be read again.
   */
  async begin(range: Init<SyncRange>, onDelivered: OnDelivered): Promise<void> {
    assert(this.#isIdle && this.#waiting.length === 0, "no chunk of another range is under way");
    this.#range = range;
    this.#onDelivered = onDelivered;
    if (this.#stream !== undefined) this.#write(undefined);
    await this.#until(() => this.#stream !== undefined);
  }

  /** Resolves when there is room for the next chunk. Without effect when the range was given up with `close`. */
  async send(chunk: Chunk): Promise<void> {
    if (this.#range === undefined) return;
    this.#waiting = [...this.#waiting, chunk];
    await this.#until(() => this.#waiting.length === 0);
  }

  /** Resolves when the centre has everything, or when the range was given up with `close`. */
  async settled(): Promise<void> {
    const isIdle = () => this.#underWay.length === 0 && this.#waiting.length === 0;
    await this.#until(() => this.#range === undefined || (this.#stream !== undefined && isIdle()));
  }

  /** Ends the stream, and gives up the range with all that was not answered. */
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
    const { stream, maxChunkBytes, maxWindowBytes, protocol } = await this.#options.connect(this.isBroken);
    this.#stream = stream;
    this.maxChunkBytes = maxChunkBytes;
    this.protocol = protocol;
    this.#link.limitBytes = maxWindowBytes;
    this.#sequence = 0;
    stream.onMessage((message) => {
      if (stream === this.#stream) this.#answered(decodeMessage(SyncAnswer, message, "answer of the centre"));
    });
    stream.onClose((error) => {
      if (stream === this.#stream)
        this.#fail(error ?? new RingtideError("NET_CLOSED", "the centre has ended the stream"));
    });
    if (this.#range !== undefined) this.#write(undefined);
  }

  /** Forgets the stream. What it has not answered waits for the next one. */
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

  /** True while no chunk is under way. */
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
    // The window bounds what is queued.
    this.#stream?.write(message);
  }

  #answered(answer: SyncAnswer): void {
    const [part, ...others] = this.#underWay;
    if (part === undefined || answer.sequence !== part.sequence) {
      this.#fail(new RingtideError("FRAME_MALFORMED", `the centre answers ${answer.sequence} out of turn`));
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

  /** Resolves when something was answered or the stream has ended. NET_TIMEOUT when nothing moves any more. */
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
        throw new RingtideError("NET_TIMEOUT", "the centre takes nothing and does not answer");
    }
  }
}
