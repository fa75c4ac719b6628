import { RingtideError, type ServedStream } from "@ringtide/common";
import { decodeMessage, encodeMessage, ReadsRequest, ReadsResponse } from "@ringtide/proto";
import { errorToWire } from "./error-wire.ts";

/** A read pauses while this many bytes of its result have been sent and not consumed. */
export const READ_WINDOW_BYTES = 2 * 1024 * 1024;
export const MAX_READS_PER_STREAM = 256;

/** Created once, because many queries cancel their reads, and the stack trace is of no use. */
const CANCELED = new RingtideError("NET_CLOSED", "the caller no longer waits for the read");

type RunRead = (request: Uint8Array, signal: AbortSignal) => AsyncIterable<Uint8Array>;

interface ServedRead {
  readonly canceled: AbortController;
  unconsumedBytes: number;
  /** Ends the wait for the caller to consume more. */
  wake?: () => void;
}

/** Serves the reads that a peer's `RemoteReads` sends on one stream. A malformed message closes the stream. */
export function serveReads(stream: ServedStream, run: RunRead): void {
  const reads = new ServedReads(stream, run);
  stream.onMessage((bytes) => reads.handle(decodeMessage(ReadsRequest, bytes, "batch of reads")));
  stream.beforeEnd(() => reads.finish());
  stream.onClose(() => reads.cancelAll());
}

class ServedReads {
  readonly #stream: ServedStream;
  readonly #run: RunRead;
  readonly #running = new Map<number, ServedRead>();
  #lastId = 0;
  /** Set once no more messages of the caller will arrive. */
  #onFinished: (() => void) | undefined;

  constructor(stream: ServedStream, run: RunRead) {
    this.#stream = stream;
    this.#run = run;
  }

  handle({ id, reads, consumedBytes, cancel }: ReadsRequest): void {
    const read = this.#running.get(id);
    if (reads.length > 0) this.#start(id, reads);
    else if (read === undefined) return;
    else if (cancel) this.#cancel(id, read);
    else {
      read.unconsumedBytes -= consumedBytes;
      read.wake?.();
    }
  }

  #start(firstId: number, requests: readonly Uint8Array[]): void {
    if (firstId <= this.#lastId)
      throw new RingtideError(
        "FRAME_MALFORMED",
        `a new read has the id ${firstId}, but needs one above ${this.#lastId}`,
      );
    if (this.#running.size + requests.length > MAX_READS_PER_STREAM)
      throw new RingtideError("FRAME_MALFORMED", `a stream may carry at most ${MAX_READS_PER_STREAM} reads at a time`);
    this.#lastId = firstId + requests.length - 1;
    for (const [position, request] of requests.entries()) void this.#serve(firstId + position, request);
  }

  async #serve(id: number, request: Uint8Array): Promise<void> {
    const read: ServedRead = { canceled: new AbortController(), unconsumedBytes: 0 };
    const { signal } = read.canceled;
    const stream = this.#stream;
    this.#running.set(id, read);
    try {
      for await (const result of this.#run(request, signal)) {
        if (signal.aborted) return;
        read.unconsumedBytes += result.length;
        if (!stream.write(encodeMessage(ReadsResponse, { id, result }))) await stream.drained();
        while (read.unconsumedBytes >= READ_WINDOW_BYTES && !signal.aborted) await this.#untilConsumed(read);
        if (signal.aborted) return;
      }
      stream.write(encodeMessage(ReadsResponse, { id, isEnd: true }));
    } catch (error) {
      if (!signal.aborted) stream.write(encodeMessage(ReadsResponse, { id, isEnd: true, ...errorToWire(error) }));
    } finally {
      this.#remove(id);
    }
  }

  #untilConsumed(read: ServedRead): Promise<void> {
    if (this.#onFinished !== undefined) throw new RingtideError("NET_CLOSED", "the node is stopping");
    return new Promise((resolve) => {
      read.wake = resolve;
    });
  }

  #cancel(id: number, read: ServedRead): void {
    read.canceled.abort(CANCELED);
    read.wake?.();
    this.#remove(id);
  }

  #remove(id: number): void {
    this.#running.delete(id);
    if (this.#running.size === 0) this.#onFinished?.();
  }

  /** Lets the reads finish whose result fits into their window. The others fail, and resume on another replica. */
  finish(): Promise<void> {
    return new Promise((resolve) => {
      this.#onFinished = resolve;
      if (this.#running.size === 0) resolve();
      for (const read of this.#running.values()) read.wake?.();
    });
  }

  cancelAll(): void {
    for (const [id, read] of this.#running) this.#cancel(id, read);
  }
}
