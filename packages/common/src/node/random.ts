import { randomFillSync } from "node:crypto";
import type { Random } from "../ports/index.ts";

/** How many numbers are fetched from the system's generator per call. */
const POOL_SIZE = 1024;

class SystemRandom implements Random {
  /**
   * This must not be a DataView: V8's optimized code (13.6) rejects one here, and randomFillSync would throw after tens
   * of thousands of numbers.
   */
  readonly #pool = new Uint32Array(POOL_SIZE);
  #used = POOL_SIZE;

  uint32(): number {
    if (this.#used === POOL_SIZE) {
      randomFillSync(this.#pool);
      this.#used = 0;
    }
    return this.#pool[this.#used++] as number;
  }

  bytes(length: number): Uint8Array {
    return randomFillSync(new Uint8Array(length));
  }
}

/** The cryptographic generator of the operating system. */
export const systemRandom: Random = new SystemRandom();
