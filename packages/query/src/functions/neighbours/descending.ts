import { concatBatches, reverseBatch, sliceBatch, takeRows } from "@ringtide/tsfile";
import type { Chooser } from "../choices/chooser.ts";
import { type Points, pointsOf, timesOf, valuesOf } from "../points.ts";
import type { Alongside } from "./neighbours.ts";

/** Evaluates a preceding-row function in descending time order: each point waits for the next, earlier one. */
export class DescendingNeighbours implements Chooser {
  readonly #begin: () => Alongside;
  #waiting: Points | undefined;

  constructor(begin: () => Alongside) {
    this.#begin = begin;
  }

  get isOpen(): boolean {
    return this.#waiting !== undefined;
  }

  add(points: Points): Points | undefined {
    if (points.rows === 0) return undefined;
    const joined = this.#waiting === undefined ? points : concatBatches([this.#waiting, points]);
    this.#waiting = takeRows(points, Uint32Array.of(points.rows - 1));
    return reverseBatch(this.#computed(reverseBatch(joined), 1));
  }

  end(): Points | undefined {
    const first = this.#waiting;
    this.#waiting = undefined;
    return first && this.#computed(first, 0);
  }

  /** Computes the values from row `from` onward. The points must ascend. */
  #computed(points: Points, from: number): Points {
    const times = timesOf(points);
    const values = this.#begin()(valuesOf(points), () => times);
    const all = { rows: points.rows, times: undefined, columns: [times, values] };
    const computed = sliceBatch(all, from, points.rows);
    return pointsOf(timesOf(computed), valuesOf(computed));
  }
}
