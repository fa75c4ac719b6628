import { WINDOW_BYTES } from "./limits.ts";

/** Large enough for a few small chunks. */
const MIN_WINDOW_BYTES = 32 * 1024;

/** Computes how many bytes each sync client may have in flight: the more clients share the node, the fewer. */
export class Windows {
  readonly #sharedBytes: number;
  #streams = 0;

  constructor(sharedBytes: number) {
    this.#sharedBytes = sharedBytes;
  }

  /** Registers a stream. Call the returned function when it closes. */
  open(): () => void {
    this.#streams++;
    return () => {
      this.#streams--;
    };
  }

  get bytes(): number {
    const share = Math.floor(this.#sharedBytes / Math.max(this.#streams, 1));
    return Math.min(Math.max(share, MIN_WINDOW_BYTES), WINDOW_BYTES);
  }
}
