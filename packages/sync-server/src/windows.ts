import { WINDOW_BYTES } from "./limits.ts";

/** A window has room for some small chunks. */
const MIN_WINDOW_BYTES = 32 * 1024;

/** How much each sender may have on its way. The more of them there are, the less: most of them wait for their turn. */
export class Windows {
  readonly #sharedBytes: number;
  #streams = 0;

  constructor(sharedBytes: number) {
    this.#sharedBytes = sharedBytes;
  }

  /** Call what is returned when the stream has ended. */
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
