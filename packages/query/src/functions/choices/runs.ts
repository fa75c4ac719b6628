import { DataType } from "@ringtide/tsfile";
import { compareColumn, type TypedComparison } from "../comparisons.ts";
import { halvesOf } from "../numbers.ts";
import { type Points, timesIn, valuesOf } from "../points.ts";
import type { Chooser, ChooserMaker } from "./chooser.ts";

interface RunOptions {
  /** The test that every point of a run passes. */
  readonly test: TypedComparison;
  readonly measure: "count" | "duration";
  readonly min: number;
  readonly max: number;
}

/** Returns the length of each run of zero (or nonzero) values, at the timestamp of its first point. */
export function runsOf(what: "zeros" | "others", measure: RunOptions["measure"]): ChooserMaker {
  const comparison = what === "zeros" ? "=" : "!=";
  return (type, parameters) => {
    const test: TypedComparison =
      type === DataType.INT64 ? { kind: "int64", comparison, value: 0n } : { kind: "number", comparison, value: 0 };
    return new Runs({ test, measure, min: Number(parameters.get("min")), max: Number(parameters.get("max")) });
  };
}

/** Measures runs. It works on the 32-bit halves of timestamps, because a BigInt per row is slow. */
class Runs implements Chooser {
  readonly #options: RunOptions;
  /** The number of points in the current run. If it is 0, the times below are meaningless. */
  #count = 0;
  #firstLow = 0;
  #firstHigh = 0;
  #lastLow = 0;
  #lastHigh = 0;

  constructor(options: RunOptions) {
    this.#options = options;
  }

  get isOpen(): boolean {
    return this.#count > 0;
  }

  add(points: Points): Points | undefined {
    const isInRun = new Uint8Array(points.rows);
    compareColumn(valuesOf(points), points.rows, this.#options.test, isInRun);
    const times = halvesOf(timesIn(points));
    const lengths = new Lengths(points.rows);
    for (let row = 0; row < points.rows; row++) {
      if (isInRun[row] === 0) {
        this.#finish(lengths);
        continue;
      }
      this.#lastLow = times[row * 2] as number;
      this.#lastHigh = times[row * 2 + 1] as number;
      if (this.#count === 0) {
        this.#firstLow = this.#lastLow;
        this.#firstHigh = this.#lastHigh;
      }
      this.#count++;
    }
    return lengths.points();
  }

  end(): Points | undefined {
    const lengths = new Lengths(1);
    this.#finish(lengths);
    return lengths.points();
  }

  #finish(lengths: Lengths): void {
    if (this.#count === 0) return;
    const { measure, min, max } = this.#options;
    let low = this.#count;
    let high = Math.floor(this.#count / 2 ** 32);
    if (measure === "duration") {
      low = (this.#lastLow >>> 0) - (this.#firstLow >>> 0);
      high = this.#lastHigh - this.#firstHigh - (low < 0 ? 1 : 0);
    }
    const length = high * 2 ** 32 + (low >>> 0);
    if (length >= min && length <= max) lengths.push(this.#firstLow, this.#firstHigh, low, high);
    this.#count = 0;
  }
}

/** Collects the start times and lengths of runs. */
class Lengths {
  readonly #times: BigInt64Array;
  readonly #lengths: BigInt64Array;
  readonly #timeHalves: Int32Array;
  readonly #lengthHalves: Int32Array;
  #count = 0;

  constructor(most: number) {
    this.#times = new BigInt64Array(most);
    this.#lengths = new BigInt64Array(most);
    this.#timeHalves = halvesOf(this.#times);
    this.#lengthHalves = halvesOf(this.#lengths);
  }

  push(timeLow: number, timeHigh: number, low: number, high: number): void {
    const at = this.#count++ * 2;
    this.#timeHalves[at] = timeLow;
    this.#timeHalves[at + 1] = timeHigh;
    this.#lengthHalves[at] = low;
    this.#lengthHalves[at + 1] = high;
  }

  points(): Points | undefined {
    const rows = this.#count;
    if (rows === 0) return undefined;
    const columns = [this.#times, this.#lengths].map(
      (values) => ({ type: DataType.INT64, values: values.slice(0, rows), present: undefined }) as const,
    );
    return { rows, times: undefined, columns };
  }
}
