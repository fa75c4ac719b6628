import { addSums, type Value } from "@ringtide/tsfile";
import { joinSpreads, type Spread } from "./spread.ts";

type Missing = null | undefined;

/** Incrementally combines the values of several series into one value per row. */
export interface Fold {
  /** The value of each row, or undefined if no series has supplied one yet. */
  readonly values: readonly (Value | undefined)[];
  /** The total length of the text values. */
  readonly textLength: number;
  /** `other` and `another` are the values of the aggregates listed in `using`. */
  add(row: number, value: Missing | Value, other?: Missing | Value, another?: Missing | Value): void;
}

function noValues(rows: number): (Value | undefined)[] {
  return new Array<Value | undefined>(rows).fill(undefined);
}

/** Creates a fold from a binary function. */
export function pairwise(join: (a: Value, b: Value) => Value | undefined): (rows: number) => Fold {
  return (rows) => {
    const values = noValues(rows);
    return {
      values,
      textLength: 0,
      add: (row, value) => {
        if (value === null || value === undefined) return;
        const before = values[row];
        values[row] = before === undefined ? value : join(before, value);
      },
    };
  };
}

/** Sums with compensation for rounding errors. */
export function summed(rows: number): Fold {
  const values = noValues(rows);
  const sums: { readonly sum: number; readonly lost: number }[] = [];
  return {
    values,
    textLength: 0,
    add: (row, value) => {
      if (value === null || value === undefined) return;
      const { sum, lost } = addSums(sums[row] ?? { sum: 0, lost: 0 }, { sum: Number(value) });
      sums[row] = { sum, lost };
      values[row] = sum + lost;
    },
  };
}

/** Folds variances, using the sum and count of each series. */
export function spreadFold(rows: number): Fold {
  const values = noValues(rows);
  const spreads: (Spread | undefined)[] = [];
  return {
    values,
    textLength: 0,
    add: (row, variance, sum, count) => {
      if (variance === null || variance === undefined) return;
      const number = Number(count);
      const own = { count: number, mean: Number(sum) / number, squares: Number(variance) * number };
      const before = spreads[row];
      const spread = before === undefined ? own : joinSpreads(before, own);
      spreads[row] = spread;
      values[row] = spread.squares / spread.count;
    },
  };
}

class Outermost implements Fold {
  readonly values: (Value | undefined)[];
  readonly #side: "earliest" | "latest";
  readonly #times: Value[] = [];
  textLength = 0;

  constructor(side: "earliest" | "latest", rows: number) {
    this.#side = side;
    this.values = noValues(rows);
  }

  add(row: number, value: Missing | Value, time: Missing | Value): void {
    if (value === null || value === undefined || time === null || time === undefined) return;
    const before = this.values[row];
    const at = this.#times[row];
    if (at !== undefined && at !== time && time < at !== (this.#side === "earliest")) return;
    // Among values with the same timestamp, the greatest wins, with NaN above all. This keeps the result independent of
    // how series are distributed over groups.
    if (at === time && before !== undefined && (value <= before || Number.isNaN(before))) return;
    this.#times[row] = time;
    this.values[row] = value;
    this.textLength += lengthOf(value) - lengthOf(before);
  }
}

/** Folds the times of extremes, using the extreme value of each series. Among equal values, the earliest time wins. */
export function timeOfExtreme(side: "least" | "greatest"): (rows: number) => Fold {
  return (rows) => {
    const values = noValues(rows);
    const extremes = noValues(rows);
    return {
      values,
      textLength: 0,
      add: (row, time, extreme) => {
        if (time === null || time === undefined || extreme === null || extreme === undefined) return;
        const best = extremes[row];
        const at = values[row];
        if (best !== undefined && at !== undefined) {
          const [isLess, isGreater] = [extreme < best, extreme > best];
          if (isLess || isGreater ? isLess !== (side === "least") : time >= at) return;
        }
        extremes[row] = extreme;
        values[row] = time;
      },
    };
  };
}

function lengthOf(value: Value | undefined): number {
  return typeof value === "string" ? value.length : 0;
}

/** Keeps the value with the earliest or the latest time. */
export function outermost(side: "earliest" | "latest"): (rows: number) => Fold {
  return (rows) => new Outermost(side, rows);
}
