import { concatBatches } from "@ringtide/tsfile";
import type { MemoryBudget } from "../../budget.ts";
import { batchBytes } from "../../columns.ts";
import type { Points } from "../points.ts";

/** Buffers points until later ones arrive, and charges them to the query's memory. */
export class HeldPoints {
  readonly #budget: MemoryBudget;
  #batches: Points[] = [];
  #bytes = 0;
  rows = 0;

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  add(points: Points): void {
    if (points.rows === 0) return;
    const bytes = batchBytes(points);
    this.#budget.reserve(bytes);
    this.#bytes += bytes;
    this.#batches.push(points);
    this.rows += points.rows;
  }

  /** Removes and returns all points. */
  take(): Points | undefined {
    const [first, ...others] = this.#batches;
    this.#budget.release(this.#bytes);
    this.#batches = [];
    this.#bytes = 0;
    this.rows = 0;
    return first === undefined ? undefined : concatBatches([first, ...others]);
  }
}
