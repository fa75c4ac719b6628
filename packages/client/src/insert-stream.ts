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
  /** How long an insert waits for its response. */
  readonly requestTimeoutMs: number;
}

interface Waiting {
  readonly untilMs: number;
  resolve(response: InsertResponse): void;
  reject(reason: unknown): void;
}

/** Queued requests are sent immediately once they reach this size, because a larger message would gain nothing. */
const ENOUGH_BYTES = 64 * 1024;

/**
 * Sends inserts over one stream and matches the responses to them. Inserts made in the same event loop iteration share
 * a message. If the stream breaks, all pending inserts fail with its error.
 */
export class InsertStream {
  readonly #stream: MessageStream;
  readonly #options: InsertStreamOptions;
  /** Pending inserts by sequence number, oldest first. */
  readonly #waiting = new Map<number, Waiting>();
  /** Runs while inserts are pending, and fires no later than the deadline of the oldest one. */
  #timer: Timer | undefined;
  #requests: Init<InsertRequest>[] = [];
  #requestBytes = 0;
  #isScheduled = false;
  #ended: RingtideError | undefined;

  /** `onEnd` is called once, when the stream stops accepting inserts. */
  constructor(stream: MessageStream, options: InsertStreamOptions, onEnd: () => void) {
    this.#stream = stream;
    this.#options = options;
    stream.onMessage((message) => this.#answer(message));
    stream.onClose((error) => {
      this.#fail(asRingtideError(error ?? new RingtideError("NET_CLOSED", "the node closed the insert stream")));
      onEnd();
    });
  }

  /**
   * Sends an insert. Rejects with NET_TIMEOUT if no response arrives, or with the signal's reason if that is aborted.
   * No limit is needed here, because the session's window bounds the inserts in flight.
   */
  send(
    sequence: number,
    request: Init<InsertRequest>,
    sizeBytes: number,
    signal?: AbortSignal,
  ): Promise<InsertResponse> {
    const answer = this.#send(sequence, request, sizeBytes);
    if (signal === undefined) return answer;
    const onAbort = () => this.cancel(sequence, signal.reason);
    signal.addEventListener("abort", onAbort, { once: true });
    return answer.finally(() => signal.removeEventListener("abort", onAbort));
  }

  /** Stops waiting for the response to an insert, and rejects it with `reason`. */
  cancel(sequence: number, reason: unknown): void {
    this.#take(sequence)?.reject(reason);
  }

  #send(sequence: number, request: Init<InsertRequest>, sizeBytes: number): Promise<InsertResponse> {
    const { clock, requestTimeoutMs } = this.#options;
    return new Promise((resolve, reject) => {
      if (this.#ended !== undefined) {
        reject(this.#ended);
        return;
      }
      // After a failover, a retry can return to this node while the first attempt is pending. Either response will do.
      this.#take(sequence)?.reject(new RingtideError("NET_TIMEOUT", "a retry has replaced this attempt"));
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
      const message = `${address} did not respond to an insert within ${msText(requestTimeoutMs)}`;
      this.#take(sequence)?.reject(new RingtideError("NET_TIMEOUT", message));
    }
  }

  /** Removes and returns a pending insert, or returns undefined if it is no longer pending. */
  #take(sequence: number): Waiting | undefined {
    const waiting = this.#waiting.get(sequence);
    this.#waiting.delete(sequence);
    if (this.#waiting.size === 0) {
      // An active timer would keep the process alive.
      this.#timer?.cancel();
      this.#timer = undefined;
    }
    return waiting;
  }

  /** Closes the stream. Pending inserts fail with NET_CLOSED. */
  close(): void {
    if (this.#waiting.size === 0) this.#stream.close();
    else this.#stream.close(new RingtideError("NET_CLOSED", "the client closed the insert stream"));
  }

  #answer(message: Uint8Array): void {
    let responses: readonly InsertResponse[];
    try {
      ({ responses } = decodeMessage(InsertResponses, message, "insert responses"));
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
