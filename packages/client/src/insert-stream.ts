import { asRingtideError, type Clock, type MessageStream, msText, RingtideError, type Timer } from "@ringtide/common";
import {
  decodeMessage,
  encodeMessage,
  type Init,
  type InsertRequest,
  InsertRequests,
  type InsertResponse,
  InsertResponses,
} from "@ringtide/proto";

interface InsertStreamOptions {
  readonly address: string;
  readonly clock: Clock;
  /** The longest wait for an answer. */
  readonly requestTimeoutMs: number;
}

interface Waiting {
  readonly untilMs: number;
  resolve(response: InsertResponse): void;
  reject(reason: unknown): void;
}

/** Requests of this size together are sent at once: a larger message would gain nothing. */
const ENOUGH_BYTES = 64 * 1024;

/**
 * The inserts on one stream that wait for answers. Inserts made in the same turn of the main loop share a message. When
 * the stream breaks, all of them fail with the stream's error.
 */
export class InsertStream {
  readonly #stream: MessageStream;
  readonly #options: InsertStreamOptions;
  /** By sequence, the oldest first. */
  readonly #waiting = new Map<number, Waiting>();
  /** Runs while inserts wait. It is not due later than the oldest of them. */
  #timer: Timer | undefined;
  #requests: Init<InsertRequest>[] = [];
  #requestBytes = 0;
  #isScheduled = false;
  #ended: RingtideError | undefined;

  /** `onEnd` is called once, when this stream takes no more inserts. */
  constructor(stream: MessageStream, options: InsertStreamOptions, onEnd: () => void) {
    this.#stream = stream;
    this.#options = options;
    stream.onMessage((message) => this.#answer(message));
    stream.onClose((error) => {
      this.#fail(asRingtideError(error ?? new RingtideError("NET_CLOSED", "the node ended the insert stream")));
      onEnd();
    });
  }

  /**
   * Has no limit of its own: the session's window bounds what is on the way. Rejects with NET_TIMEOUT when no answer comes,
   * and with the reason of the signal when that aborts.
   */
  send(
    sequence: number,
    request: Init<InsertRequest>,
    sizeBytes: number,
    signal?: AbortSignal,
  ): Promise<InsertResponse> {
    const answer = this.#send(sequence, request, sizeBytes);
    if (signal === undefined) return answer;
    const onAbort = () => this.#take(sequence)?.reject(signal.reason);
    signal.addEventListener("abort", onAbort, { once: true });
    return answer.finally(() => signal.removeEventListener("abort", onAbort));
  }

  #send(sequence: number, request: Init<InsertRequest>, sizeBytes: number): Promise<InsertResponse> {
    const { clock, requestTimeoutMs } = this.#options;
    return new Promise((resolve, reject) => {
      if (this.#ended !== undefined) {
        reject(this.#ended);
        return;
      }
      this.#waiting.set(sequence, { untilMs: clock.monotonicMs() + requestTimeoutMs, resolve, reject });
      this.#timer ??= clock.setTimer(requestTimeoutMs, () => this.#failLate());
      this.#requests.push(request);
      this.#requestBytes += sizeBytes;
      if (this.#requestBytes >= ENOUGH_BYTES) this.#flush();
      else this.#schedule();
    });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.clock.endOfTurn(() => {
      this.#isScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    const requests = this.#requests;
    if (requests.length === 0 || this.#ended !== undefined) return;
    this.#requests = [];
    this.#requestBytes = 0;
    this.#stream.write(encodeMessage(InsertRequests, { requests }));
  }

  #failLate(): void {
    const { address, clock, requestTimeoutMs } = this.#options;
    this.#timer = undefined;
    for (const [sequence, { untilMs }] of this.#waiting) {
      const leftMs = untilMs - clock.monotonicMs();
      if (leftMs > 0) {
        this.#timer = clock.setTimer(Math.ceil(leftMs), () => this.#failLate());
        return;
      }
      const message = `${address} did not answer an insert in ${msText(requestTimeoutMs)}`;
      this.#take(sequence)?.reject(new RingtideError("NET_TIMEOUT", message));
    }
  }

  /** Ends the wait of an insert. Undefined when it has ended before. */
  #take(sequence: number): Waiting | undefined {
    const waiting = this.#waiting.get(sequence);
    this.#waiting.delete(sequence);
    if (this.#waiting.size === 0) {
      // A timer would keep the program running.
      this.#timer?.cancel();
      this.#timer = undefined;
    }
    return waiting;
  }

  /** Inserts that still wait for answers fail with NET_CLOSED. */
  close(): void {
    if (this.#waiting.size === 0) this.#stream.close();
    else this.#stream.close(new RingtideError("NET_CLOSED", "the insert stream was closed on this side"));
  }

  #answer(message: Uint8Array): void {
    let responses: readonly InsertResponse[];
    try {
      ({ responses } = decodeMessage(InsertResponses, message, "answers to inserts"));
    } catch (error) {
      this.#stream.close(asRingtideError(error));
      return;
    }
    for (const response of responses) this.#take(response.sequence)?.resolve(response);
  }

  #fail(error: RingtideError): void {
    this.#ended = error;
    for (const sequence of this.#waiting.keys()) this.#take(sequence)?.reject(error);
  }
}
