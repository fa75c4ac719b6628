import { type Column, hasBit } from "@ringtide/tsfile";
import type { InputRows } from "./accumulator.ts";
import type { CellObject } from "./object-accumulators.ts";

/**
 * Implements corr with Welford's updates. The means are relative to the first pair, because meter readings and timestamps
 * vary little compared with their size, and a mean of that size would round the variation away.
 */
export class Correlation implements CellObject {
  #count = 0;
  #originX = 0;
  #originY = 0;
  #meanX = 0;
  #meanY = 0;
  #squaresX = 0;
  #squaresY = 0;
  #products = 0;

  add(rows: InputRows, from: number, to: number): void {
    const [first, second] = rows.columns as readonly [Column, Column];
    const { doubles: xs, secondDoubles: ys } = rows;
    for (let row = from; row < to; row++)
      if (hasBit(first.present, row) && hasBit(second.present, row))
        this.#addGroup(1, xs[row] as number, ys[row] as number, 0, 0);
  }

  merge(other: Correlation): void {
    if (other.#count === 0) return;
    this.#addGroup(other.#count, other.#originX, other.#originY, other.#meanX, other.#meanY);
    this.#squaresX += other.#squaresX;
    this.#squaresY += other.#squaresY;
    this.#products += other.#products;
  }

  /** Adds `count` pairs as if all were at their mean, which is given relative to their own origin. */
  #addGroup(count: number, originX: number, originY: number, meanX: number, meanY: number): void {
    if (this.#count === 0) {
      this.#originX = originX;
      this.#originY = originY;
    }
    const dx = originX - this.#originX + meanX - this.#meanX;
    const dy = originY - this.#originY + meanY - this.#meanY;
    const share = count / (this.#count + count);
    const weight = this.#count * share;
    this.#squaresX += dx * dx * weight;
    this.#squaresY += dy * dy * weight;
    this.#products += dx * dy * weight;
    this.#meanX += dx * share;
    this.#meanY += dy * share;
    this.#count += count;
  }

  /** As in PostgreSQL, the result is null unless both inputs vary. */
  value(): number | undefined {
    if (this.#squaresX === 0 || this.#squaresY === 0) return undefined;
    const scale = Math.sqrt(this.#squaresX) * Math.sqrt(this.#squaresY);
    // An overflow must not look like a correlation of 0, and rounding must not exceed the range.
    return Number.isFinite(scale) ? Math.max(-1, Math.min(1, this.#products / scale)) : Number.NaN;
  }
}
