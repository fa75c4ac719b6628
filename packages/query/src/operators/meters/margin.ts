/* Collects the readings on one side of a time range that can affect the consumption within it. */

import { isOrdinaryStep, Levels, type PackedLevels, REACH, type Readings, STEADY_STEPS } from "./levels.ts";

/** The readings that complete the margin of a meter that runs steadily, and of one with a short defect. */
const STEADY_READINGS = STEADY_STEPS + 1;
export const USUAL_READINGS: number = 3 * STEADY_STEPS;

const MAX_CHUNK_ROWS = 1024;
/** A margin is packed before any pause, so all queries of a thread share these arrays. */
const LEVELS = new Levels(REACH + 1 + MAX_CHUNK_ROWS);

export class Margin {
  isComplete = false;
  /** The time of the reading that is furthest from the range, or NaN if there is none. */
  furthest: number = Number.NaN;
  readonly base: bigint;
  readonly #isBefore: boolean;
  /** In the order of reading, but in time order once the margin is complete. */
  #packed: PackedLevels = [];

  constructor(base: bigint, isBefore: boolean) {
    this.base = base;
    this.#isBefore = isBefore;
  }

  /** Takes readings in the order of their distance from the range, and skips those that it has seen. */
  add(readings: Readings, from: number, to: number): void {
    const { offsets, shift } = readings;
    const direction = this.#isBefore ? -1 : 1;
    let row = from;
    while (row < to && direction * ((offsets[row] as number) + shift - this.furthest) <= 0) row++;
    if (row === to) return;
    this.#load();
    for (let rows = STEADY_READINGS; row < to && !this.isComplete; rows = Math.min(4 * rows, MAX_CHUNK_ROWS)) {
      LEVELS.addReadings(readings, row, Math.min(to, row + rows));
      row += rows;
      const needed = this.#neededLevels();
      this.isComplete = needed !== undefined;
      LEVELS.length = needed ?? LEVELS.length;
    }
    this.furthest = LEVELS.lasts[LEVELS.length - 1] as number;
    this.#packed = LEVELS.pack(0, LEVELS.length, this.isComplete && this.#isBefore);
  }

  /** Returns the levels in time order. */
  levels(): PackedLevels {
    if (this.isComplete || !this.#isBefore) return this.#packed;
    this.#load();
    return LEVELS.pack(0, LEVELS.length, true);
  }

  #load(): void {
    LEVELS.length = 0;
    LEVELS.addPacked(this.#packed);
  }

  /** Returns undefined if further levels may matter. */
  #neededLevels(): number | undefined {
    const { values, length } = LEVELS;
    for (let level = 0, steady = 0; level < length; level++) {
      const far = values[level] as number;
      const near = level === 0 ? far : (values[level - 1] as number);
      const isOrdinary = this.#isBefore ? isOrdinaryStep(far, near) : isOrdinaryStep(near, far);
      steady = isOrdinary ? steady + 1 : 0;
      if (steady === STEADY_STEPS || level === REACH || LEVELS.isLong(level)) return level + 1;
    }
    return undefined;
  }
}
