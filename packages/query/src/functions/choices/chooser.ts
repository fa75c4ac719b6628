import { concatBatches, type DataType } from "@ringtide/tsfile";
import type { MemoryBudget } from "../../budget.ts";
import { batchBytes } from "../../columns.ts";
import type { Points } from "../points.ts";

/** Computes the result points of a function whose values depend on later points. */
export interface Chooser {
  /** Consumes the next points of the series, and returns the result points that are now final. */
  add(points: Points): Points | undefined;
  /** Returns the remaining result points. */
  end(): Points | undefined;
  /** True while a point that was already consumed may still produce a value. */
  readonly isOpen: boolean;
}

/** Creates a chooser for a series of this type. The parameters include all defaults. */
export type ChooserMaker = (type: DataType, parameters: ReadonlyMap<string, string>, budget: MemoryBudget) => Chooser;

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
