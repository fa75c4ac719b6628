import type { Clock } from "@ringtide/common";

/** What the link had done when something was sent. */
export interface SentAt {
  readonly deliveredBytes: number;
  readonly sinceMs: number;
}

/** Chunks that the rate is taken from. */
const SAMPLES = 8;
/** What is under way takes the link about this long. */
const WINDOW_SECONDS = 2;
const FIRST_WINDOW_BYTES = 128 * 1024;
const MAX_CHUNK_BYTES = 256 * 1024;
/** On a slow link, chunks are smaller: when it breaks, what was on the way is lost. */
const MIN_CHUNK_BYTES = 16 * 1024;
const CHUNKS_IN_WINDOW = 4;

/** Learns from the answers how much the link carries, and so how much should be under way. */
export class LinkRate {
  readonly #clock: Clock;
  #deliveredBytes = 0;
  #deliveredMs: number;
  #samples: readonly number[] = [];
  /** What the other side takes. */
  limitBytes = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#deliveredMs = clock.monotonicMs();
  }

  /** Call it when something is sent. `isAlone`: nothing else is under way. */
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

  /** 0: unknown. */
  get bytesPerSecond(): number {
    return Math.max(0, ...this.#samples);
  }

  /** How many bytes may be under way, beside at least one chunk. */
  get windowBytes(): number {
    const bytes = this.#samples.length === 0 ? FIRST_WINDOW_BYTES : this.bytesPerSecond * WINDOW_SECONDS;
    return Math.min(bytes, this.limitBytes);
  }

  get chunkBytes(): number {
    return Math.min(Math.max(this.windowBytes / CHUNKS_IN_WINDOW, MIN_CHUNK_BYTES), MAX_CHUNK_BYTES);
  }
}
