import { type Column, type ColumnStatistics, isPresent } from "@ringtide/tsfile";
import { doublesIn } from "./numbers.ts";

/**
 * The state for computing a variance. Spans are merged using these three values (Chan, Golub and LeVeque 1979), because
 * plain sums of squares would lose the significant digits of numbers far from 0.
 */
export interface Spread {
  readonly count: number;
  readonly mean: number;
  /** The sum of squared deviations from the mean. */
  readonly squares: number;
}

export function joinSpreads(a: Spread, b: Spread): Spread {
  const count = a.count + b.count;
  const distance = b.mean - a.mean;
  const part = b.count / count;
  return {
    count,
    mean: a.mean + distance * part,
    squares: a.squares + b.squares + distance * distance * a.count * part,
  };
}

/** Computes the spread of rows [from, to) of a DOUBLE column from their statistics. At least one must be non-null. */
export function spreadOf(
  column: Column,
  from: number,
  to: number,
  { count, sum }: Pick<ColumnStatistics, "count" | "sum">,
): Spread {
  const values = doublesIn(column);
  const near = sum / count;
  let squares = 0;
  let rest = 0;
  for (let row = from; row < to; row++) {
    if (!isPresent(column, row)) continue;
    const distance = (values[row] as number) - near;
    squares += distance * distance;
    rest += distance;
  }
  // `rest` corrects the rounding error of the mean.
  return { count, mean: near + rest / count, squares: Math.max(0, squares - (rest * rest) / count) };
}
