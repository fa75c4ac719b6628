import { SEED } from "./seed.ts";

function parseSeconds(text: string | undefined): number {
  if (!text) return Number.POSITIVE_INFINITY;
  if (Number(text) > 0) return Number(text);
  throw new Error(`SEED_SECONDS must be a positive number, not '${text}'`);
}

/** After this time, a loop over seeds starts no further one. `npm run test:full` sets it. By default, there is no limit. */
export const SEED_BUDGET_MS = 1000 * parseSeconds(process.env["SEED_SECONDS"]);

/** Consecutive seeds from SEED on, for one loop. It ends early when its time is up, but never before the first seed. */
export class TimedSeeds implements Iterable<number> {
  /** The number of seeds that the loop has started. */
  count = 0;
  readonly #maxCount: number;
  readonly #budgetMs: number;

  constructor(maxCount: number, budgetMs: number = SEED_BUDGET_MS) {
    this.#maxCount = maxCount;
    this.#budgetMs = budgetMs;
  }

  *[Symbol.iterator](): Iterator<number> {
    const endMs = performance.now() + this.#budgetMs;
    while (this.count < this.#maxCount) {
      yield SEED + this.count++;
      if (performance.now() >= endMs) return;
    }
  }

  get summary(): string {
    return `${this.count} of ${this.#maxCount} seeds, starting at ${SEED}`;
  }
}
