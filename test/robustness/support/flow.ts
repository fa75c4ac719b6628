import type { Socket } from "node:net";

/** One direction of the link between two machines. */
export interface Direction {
  isCut: boolean;
  /** The delay of each chunk of data. */
  delayMs: number;
  /**
   * The fraction of chunks that are lost. TCP retransmits them, so they and all later chunks arrive a timeout later.
   */
  loss: number;
  /** The bandwidth that all connections share. Default: unlimited. */
  readonly bytesPerSecond?: number;
  /** Earlier data uses all of the bandwidth until this time. */
  busyUntilMs?: number;
  readonly flows: Set<Flow>;
}

/** TCP's initial retransmission timeout. */
const RETRANSMIT_MS = 200;
/** The payload of a packet. On a link with limited bandwidth, loss is decided per packet. */
const PACKET_BYTES = 1400;
/** A flow that buffers more than this stops reading, so the sender's socket fills up. */
const MAX_BUFFERED_BYTES = 256 * 1024;

/** The bytes of one connection in one direction. */
export class Flow {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #direction: Direction;
  readonly #held: { readonly bytes: Buffer; readonly dueMs: number }[] = [];
  #bufferedBytes = 0;
  #lastDueMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #isEnded = false;

  constructor(from: Socket, to: Socket, direction: Direction) {
    this.#from = from;
    this.#to = to;
    this.#direction = direction;
    from.on("data", (bytes) => this.#take(bytes as Buffer));
    from.on("end", () => {
      this.#isEnded = true;
      this.pump();
    });
    to.on("drain", () => this.pump());
    direction.flows.add(this);
    from.on("close", () => {
      clearTimeout(this.#timer);
      direction.flows.delete(this);
    });
  }

  #take(bytes: Buffer): void {
    const { bytesPerSecond = 0 } = this.#direction;
    if (bytesPerSecond === 0) this.#hold(bytes, 0);
    else
      for (let at = 0; at < bytes.length; at += PACKET_BYTES) {
        const packet = bytes.subarray(at, at + PACKET_BYTES);
        this.#hold(packet, (packet.length * 1000) / bytesPerSecond);
      }
    if (this.#bufferedBytes > MAX_BUFFERED_BYTES) this.#from.pause();
    this.pump();
  }

  /** Queues a chunk, which occupies the link for `sendMs`. */
  #hold(bytes: Buffer, sendMs: number): void {
    const direction = this.#direction;
    const { delayMs, loss } = direction;
    const sentMs = Math.max(direction.busyUntilMs ?? 0, performance.now()) + sendMs;
    direction.busyUntilMs = sentMs;
    const lateMs = delayMs + (loss > 0 && Math.random() < loss ? RETRANSMIT_MS : 0);
    this.#lastDueMs = Math.max(this.#lastDueMs, sentMs + lateMs);
    this.#held.push({ bytes, dueMs: this.#lastDueMs });
    this.#bufferedBytes += bytes.length;
  }

  /** Forwards all chunks that are due, unless the direction is blocked. */
  pump(): void {
    clearTimeout(this.#timer);
    while (!this.#direction.isCut && !this.#to.destroyed) {
      const first = this.#held[0];
      if (first === undefined) {
        if (this.#isEnded) this.#to.end();
        return;
      }
      const leftMs = first.dueMs - performance.now();
      if (leftMs > 0) {
        this.#timer = setTimeout(() => this.pump(), leftMs);
        return;
      }
      this.#held.shift();
      this.#bufferedBytes -= first.bytes.length;
      if (this.#bufferedBytes <= MAX_BUFFERED_BYTES) this.#from.resume();
      if (!this.#to.write(first.bytes)) return;
    }
  }

  /** Resets the connection, as a middlebox does that has lost its state. */
  reset(): void {
    this.#from.resetAndDestroy();
    this.#to.resetAndDestroy();
  }
}
