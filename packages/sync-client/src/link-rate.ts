import type { Clock } from "@ringtide/common";

/** The delivery counters at the time a part was sent. */
export interface SentAt {
  readonly deliveredBytes: number;
  readonly sinceMs: number;
}

/** The number of recent chunks from which the rate is estimated. */
const SAMPLES = 8;
/** The window holds about this many seconds of data. */
const WINDOW_SECONDS = 2;
const FIRST_WINDOW_BYTES = 128 * 1024;
const MAX_CHUNK_BYTES = 256 * 1024;
/** Slow connections use smaller chunks, because the data in flight is lost when a connection breaks. */
const MIN_CHUNK_BYTES = 16 * 1024;
const CHUNKS_IN_WINDOW = 4;

/** Estimates the connection's throughput from acknowledgments, and derives the window and chunk size from it. */
export class LinkRate {
  readonly #clock: Clock;
  #deliveredBytes = 0;
  #deliveredMs: number;
  #samples: readonly number[] = [];
  /** The window that the target allows. */
  limitBytes = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#deliveredMs = clock.monotonicMs();
  }

  /** Records a send. `isAlone` is true if nothing else is in flight. */
  sent(isAlone: boolean): SentAt {
    if (isAlone) this.#deliveredMs = this.#clock.monotonicMs();
    return { deliveredBytes: this.#deliveredBytes, sinceMs: this.#deliveredMs };
  }

  answered(bytes: number, at: SentAt): void {
    this.#deliveredBytes += bytes;
    this.#deliveredMs = this.#clock.monotonicMs();
    const seconds = Math.max(this.#deliveredMs - at.sinceMs, 1) / 1000;
    this.#samples = [...this.#samples.slice(1 - SAMPLES), (this.#deliveredBytes - at.deliveredBytes) / seconds];
  }

  /** 0 until the first acknowledgment. */
  get bytesPerSecond(): number {
    return Math.max(0, ...this.#samples);
  }

  /** How many bytes may be in flight. One chunk is always allowed. */
  get windowBytes(): number {
    const bytes = this.#samples.length === 0 ? FIRST_WINDOW_BYTES : this.bytesPerSecond * WINDOW_SECONDS;
    return Math.min(bytes, this.limitBytes);
  }

  get chunkBytes(): number {
    return Math.min(Math.max(this.windowBytes / CHUNKS_IN_WINDOW, MIN_CHUNK_BYTES), MAX_CHUNK_BYTES);
  }
}
