import { utf8Bytes } from "@ringtide/common";
import { takeRows, type Value, valueAt } from "@ringtide/tsfile";
import type { MemoryBudget } from "../../budget.ts";
import { keepRows } from "../../columns.ts";
import { compareColumn, type TypedComparison } from "../comparisons.ts";
import { comparerOf, isNaNAt } from "../order.ts";
import { type Points, valuesOf } from "../points.ts";
import type { Chooser, ChooserMaker } from "./chooser.ts";
import { HeldPoints } from "./chooser.ts";

/** Selects the k greatest or least values. Among equal values, the earliest are kept. */
export function bestOf(which: "greatest" | "least"): ChooserMaker {
  return (_, parameters, budget) => new Best(which, Number(parameters.get("k")), budget);
}

/** How many points to buffer beyond 2k before pruning to the best k. */
const SPARE_POINTS = 512;

class Best implements Chooser {
  readonly isOpen = true;
  readonly #which: "greatest" | "least";
  readonly #k: number;
  readonly #held: HeldPoints;
  /** The test that a new point must pass to be a candidate. Undefined until there are k points. */
  #test: TypedComparison | undefined;

  constructor(which: "greatest" | "least", k: number, budget: MemoryBudget) {
    this.#which = which;
    this.#k = k;
    this.#held = new HeldPoints(budget);
  }

  add(points: Points): undefined {
    this.#held.add(this.#test === undefined ? points : passing(points, this.#test));
    if (this.#held.rows >= 2 * this.#k + SPARE_POINTS) this.#letOthersGo();
  }

  end(): Points | undefined {
    this.#letOthersGo();
    return this.#held.take();
  }

  #letOthersGo(): void {
    const points = this.#held.take();
    if (points === undefined) return;
    const values = valuesOf(points);
    const compare = comparerOf(values);
    const sign = this.#which === "greatest" ? -1 : 1;
    const order = Uint32Array.from({ length: points.rows }, (_, row) => row).sort(
      (a, b) => Number(isNaNAt(values, a)) - Number(isNaNAt(values, b)) || sign * compare(a, b) || a - b,
    );
    const best = order.subarray(0, this.#k);
    const last = best.at(-1) ?? 0;
    const value = best.length < this.#k || isNaNAt(values, last) ? null : valueAt(values, last);
    if (value !== null) this.#test = comparedWith(value, this.#which === "greatest" ? ">" : "<");
    this.#held.add(takeRows(points, best.toSorted()));
  }
}

function comparedWith(value: Value, comparison: ">" | "<"): TypedComparison {
  if (typeof value === "string") return { kind: "text", comparison, value: utf8Bytes(value) };
  if (typeof value === "bigint") return { kind: "int64", comparison, value };
  return { kind: "number", comparison, value: Number(value) };
}

function passing(points: Points, test: TypedComparison): Points {
  const mask = new Uint8Array(points.rows);
  compareColumn(valuesOf(points), points.rows, test, mask);
  let kept = 0;
  for (let row = 0; row < points.rows; row++) kept += mask[row] as number;
  return keepRows(points, mask, kept);
}
