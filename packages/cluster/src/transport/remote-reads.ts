import { type Connection, type MessageStream, RingtideError } from "@ringtide/common";
import { decodeMessage, encodeMessage, ReadsRequest, ReadsResponse } from "@ringtide/proto";
import { errorFromWire } from "./error-wire.ts";
import { MAX_READS_PER_STREAM, READ_WINDOW_BYTES } from "./serve-reads.ts";

/** The timeout of a whole read. It is long because the client may pause; each message has its own timeout. */
const LONGEST_READ_MS = 24 * 60 * 60 * 1000;
const MAX_BATCH_BYTES = 4 * 1024 * 1024;
/** Streams are reused, because opening one costs several times as much as a message. */
const MAX_IDLE_STREAMS = 32;

interface WaitingRead {
  readonly request: Uint8Array;
  readonly signal: AbortSignal;
  readonly onSent: (result: AsyncIterable<Uint8Array>) => void;
}

/**
 * Sends reads to one peer. Those that start together, as the fragments of a query do, travel in one request. Each such
 * batch has a stream to itself, so that a large result does not delay those of other queries.
 */
export class RemoteReads {
  readonly #connection: Connection;
  #idle = new Set<BatchStream>();
  #waiting: WaitingRead[] = [];
  #waitingBytes = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Returns the result of an encoded ReadRequest. Waits one microtask for further reads. */
  read(request: Uint8Array, signal: AbortSignal): AsyncIterableIterator<Uint8Array> {
    let results: AsyncIterator<Uint8Array> | undefined;
    const start = async (): Promise<IteratorResult<Uint8Array>> => {
      results = (await this.#enqueue(request, signal))[Symbol.asyncIterator]();
      return results.next();
    };
    // Not a generator, which would add several promises to each message of a single read.
    const iterator: AsyncIterableIterator<Uint8Array> = {
      next: () => results?.next() ?? start(),
      return: async () => results?.return?.() ?? { done: true, value: undefined },
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }

  #enqueue(request: Uint8Array, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>> {
    if (this.#waiting.length === MAX_READS_PER_STREAM || this.#waitingBytes + request.length > MAX_BATCH_BYTES)
      this.#send();
    if (this.#waiting.length === 0) void Promise.resolve().then(() => this.#send());
    this.#waitingBytes += request.length;
    return new Promise((onSent) => this.#waiting.push({ request, signal, onSent }));
  }

  #send(): void {
    const batch = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    if (batch.length > 1) this.#takeStream().start(batch);
    else
      for (const { request, signal, onSent } of batch)
        onSent(this.#connection.serverStream("Read", request, { timeoutMs: LONGEST_READ_MS, signal }));
  }

  #takeStream(): BatchStream {
    for (const stream of this.#idle) {
      this.#idle.delete(stream);
      if (stream.isOpen) return stream;
    }
    const idle = this.#idle;
    return new BatchStream(this.#connection.duplex("Reads"), (stream) => {
      if (idle === this.#idle && idle.size < MAX_IDLE_STREAMS) idle.add(stream);
      else stream.close();
    });
  }

  /** Sends further reads on new streams. Running ones finish on theirs. */
  renew(): void {
    this.close();
    this.#idle = new Set();
  }

  close(): void {
    for (const stream of this.#idle) stream.close();
  }
}

/** The responses of one read that have arrived and are not consumed yet. */
interface Inbox {
  readonly responses: ReadsResponse[];
  wake?: () => void;
}

/**
 * Carries one batch of reads at a time. It never pauses the stream: a merge may need the next message of one read before
 * it consumes any of another. Instead, the peer sends each read only READ_WINDOW_BYTES ahead of its consumer.
 */
class BatchStream {
  readonly #stream: MessageStream;
  readonly #onIdle: (stream: BatchStream) => void;
  /** The reads for which the peer may still send responses. */
  readonly #running = new Map<number, Inbox>();
  #nextId = 1;
  #failure: Error | undefined;

  constructor(stream: MessageStream, onIdle: (stream: BatchStream) => void) {
    this.#stream = stream;
    this.#onIdle = onIdle;
    stream.onMessage((bytes) => this.#receive(decodeMessage(ReadsResponse, bytes, "response to a batch of reads")));
    stream.onClose((error) => {
      this.#failure = error ?? new RingtideError("NET_CLOSED", "the peer ended the stream");
      for (const inbox of this.#running.values()) inbox.wake?.();
      this.#running.clear();
    });
  }

  get isOpen(): boolean {
    return this.#failure === undefined;
  }

  start(batch: readonly WaitingRead[]): void {
    this.#stream.write(encodeMessage(ReadsRequest, { id: this.#nextId, reads: batch.map(({ request }) => request) }));
    for (const { signal, onSent } of batch) {
      const id = this.#nextId++;
      const inbox: Inbox = { responses: [] };
      this.#running.set(id, inbox);
      onSent(this.#results(id, inbox, signal));
    }
  }

  #receive(response: ReadsResponse): void {
    const inbox = this.#running.get(response.id);
    if (inbox === undefined) return; // canceled
    inbox.responses.push(response);
    inbox.wake?.();
    if (response.isEnd) this.#remove(response.id);
  }

  async *#results(id: number, inbox: Inbox, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const cancel = (): void => this.#cancel(id);
    signal.addEventListener("abort", cancel);
    let consumedBytes = 0;
    try {
      for (;;) {
        signal.throwIfAborted();
        const response = inbox.responses.shift();
        if (response === undefined) {
          await this.#untilResponse(inbox);
          continue;
        }
        if (response.errorCode !== "") throw errorFromWire(response);
        if (response.isEnd) return;
        consumedBytes += response.result.length;
        if (consumedBytes >= READ_WINDOW_BYTES / 4) {
          this.#stream.write(encodeMessage(ReadsRequest, { id, consumedBytes }));
          consumedBytes = 0;
        }
        yield response.result;
      }
    } finally {
      signal.removeEventListener("abort", cancel);
      cancel();
    }
  }

  #untilResponse(inbox: Inbox): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    return new Promise((resolve) => {
      inbox.wake = resolve;
    });
  }

  #cancel(id: number): void {
    const inbox = this.#running.get(id);
    if (inbox === undefined) return;
    this.#stream.write(encodeMessage(ReadsRequest, { id, cancel: true }));
    inbox.wake?.();
    this.#remove(id);
  }

  #remove(id: number): void {
    this.#running.delete(id);
    if (this.#running.size === 0) this.#onIdle(this);
  }

  close(): void {
    this.#stream.close();
  }
}
