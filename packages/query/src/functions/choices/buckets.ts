import { sliceBatch, takeRows } from "@ringtide/tsfile";
import type { MemoryBudget } from "../../budget.ts";
import type { Points } from "../points.ts";
import type { Chooser } from "./chooser.ts";
import { HeldPoints } from "./held-points.ts";

/** Computes the result points for consecutive buckets. Only the last bucket may have fewer than `size` points. */
export type OfBuckets = (points: Points, size: number) => Points;

/** Splits the points of a series into buckets of equal size. */
export class Buckets implements Chooser {
  readonly #size: number;
  readonly #compute: OfBuckets;
  readonly #held: HeldPoints;

  constructor(size: number, compute: OfBuckets, budget: MemoryBudget) {
    this.#size = size;
    this.#compute = compute;
    this.#held = new HeldPoints(budget);
  }

  get isOpen(): boolean {
    return this.#held.rows > 0;
  }

  add(points: Points): Points | undefined {
    this.#held.add(points);
    if (this.#held.rows < this.#size) return undefined;
    const all = this.#held.take() ?? points;
    const inFull = all.rows - (all.rows % this.#size);
    // Copy the remainder: it may be held for a long time, and a slice would retain the full buckets.
    this.#held.add(
      takeRows(
        all,
        Uint32Array.from({ length: all.rows - inFull }, (_, row) => inFull + row),
      ),
    );
    return this.#compute(sliceBatch(all, 0, inFull), this.#size);
  }

  end(): Points | undefined {
    const points = this.#held.take();
    return points === undefined ? undefined : this.#compute(points, this.#size);
  }
}

/** Writes the chosen rows of [from, to) to `out` at `place`, ascending, and returns the next free position. */
export type ChooseRows = (from: number, to: number, out: Uint32Array, place: number) => number;

/** Chooses at most `most` points from each bucket. */
export function choosing(most: number, prepare: (points: Points) => ChooseRows): OfBuckets {
  return (points, size) => {
    const choose = prepare(points);
    const rows = new Uint32Array(Math.min(points.rows, Math.ceil(points.rows / size) * most));
    let count = 0;
    for (let from = 0; from < points.rows; from += size)
      count = choose(from, Math.min(from + size, points.rows), rows, count);
    return takeRows(points, rows.subarray(0, count));
  };
}
