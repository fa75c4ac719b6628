import type { AggregateName, Comparison } from "@ringtide/sql";
import { type Column, DataType, isPresent, type TimeVector, type Value, valueAt } from "@ringtide/tsfile";
import { type Key, keysOf } from "./keys.ts";
import { comesBefore } from "./order.ts";

/** The rows [from, to) of a batch. */
export interface RunOfRows {
  readonly times: TimeVector;
  readonly from: number;
  readonly to: number;
}

/** Accumulates one window's rows for an aggregate that needs more than the points of a single series. */
export interface Collector {
  /** `inputs` are whole columns. The rows of a window may arrive in either time order. */
  add(inputs: readonly Column[], run: RunOfRows): void;
  /** Merges a collector of the same kind for other series. If omitted, all series must be added together. */
  join?(other: Collector): void;
  value(): Value | undefined;
}

/** The parameters of the call. */
type CollectorOptions = ReadonlyMap<string, string>;

const COMPARED: Readonly<Record<Comparison, (rows: number, count: number) => boolean>> = {
  "<": (rows, count) => rows < count,
  "<=": (rows, count) => rows <= count,
  ">": (rows, count) => rows > count,
  ">=": (rows, count) => rows >= count,
  "=": (rows, count) => rows === count,
  "!=": (rows, count) => rows !== count,
};

/** Evaluates `rows <comparison> count`. */
export function comparesTo(rows: number, comparison: Comparison, count: number): boolean {
  return COMPARED[comparison](rows, count);
}

/** Implements count_if: counts the runs of consecutive true rows whose length satisfies `keep`. */
class TrueRuns implements Collector {
  readonly #ignoresNull: boolean;
  readonly #comparison: Comparison;
  readonly #rows: number;
  #runs = 0;
  #length = 0;

  constructor(parameters: CollectorOptions) {
    const [, comparison = ">=", rows = "1"] = /^(\D+)(\d+)$/.exec(parameters.get("keep") ?? "") ?? [];
    this.#ignoresNull = parameters.get("ignoreNull")?.toLowerCase() !== "false";
    this.#comparison = comparison as Comparison;
    this.#rows = Number(rows);
  }

  add([condition]: readonly Column[], { from, to }: RunOfRows): void {
    if (condition?.type !== DataType.BOOLEAN) throw new TypeError("the count_if condition must be BOOLEAN");
    for (let row = from; row < to; row++) {
      const isThere = isPresent(condition, row);
      if (!isThere && this.#ignoresNull) continue;
      if (isThere && condition.values[row] === 1) {
        this.#length++;
        continue;
      }
      this.#runs += this.#open;
      this.#length = 0;
    }
  }

  join(other: Collector): void {
    if (other instanceof TrueRuns) this.#runs += other.#runs + other.#open;
  }

  /** 1 if the unfinished run counts, otherwise 0. */
  get #open(): number {
    return this.#length > 0 && comparesTo(this.#length, this.#comparison, this.#rows) ? 1 : 0;
  }

  value(): Value {
    return this.#runs + this.#open;
  }
}

/** Implements max_by and min_by: the value of the first column where the second is greatest or least. */
class ValueAtExtreme implements Collector {
  readonly #isGreatest: boolean;
  #extreme: Key | undefined;
  #base = 0n;
  #offset = 0;
  #value: Value | undefined;

  constructor(isGreatest: boolean) {
    this.#isGreatest = isGreatest;
  }

  add([values, by]: readonly Column[], { times, from, to }: RunOfRows): void {
    if (values === undefined || by === undefined) throw new TypeError("max_by and min_by need two columns");
    const keyAt = keysOf(by);
    let found: number | undefined;
    for (let row = from; row < to; row++) {
      if (!isPresent(by, row)) continue;
      const key = keyAt(row);
      const offset = times.offsets[row] as number;
      if (Number.isNaN(key) || !this.#isBeyond(key, times.base, offset)) continue;
      this.#extreme = key;
      this.#base = times.base;
      this.#offset = offset;
      found = row;
    }
    if (found !== undefined) this.#value = valueAt(values, found) ?? undefined;
  }

  join(other: Collector): void {
    if (!(other instanceof ValueAtExtreme) || other.#extreme === undefined) return;
    if (!this.#isBeyond(other.#extreme, other.#base, other.#offset)) return;
    this.#extreme = other.#extreme;
    this.#base = other.#base;
    this.#offset = other.#offset;
    this.#value = other.#value;
  }

  /** True if the key beats the current extreme. Among equal keys, the earliest wins. */
  #isBeyond(key: Key, base: bigint, offset: number): boolean {
    if (this.#extreme === undefined) return true;
    if (key === this.#extreme) return base === this.#base ? offset < this.#offset : base < this.#base;
    const isGreater =
      typeof key === "string" || typeof this.#extreme === "string"
        ? comesBefore(String(this.#extreme), String(key))
        : key > this.#extreme;
    return isGreater === this.#isGreatest;
  }

  value(): Value | undefined {
    return this.#value;
  }
}

/** Implements count_time: counts the rows in which any column has a value. */
class FilledRows implements Collector {
  #rows = 0;

  add(inputs: readonly Column[], { from, to }: RunOfRows): void {
    const full = inputs.some(({ present }) => present === undefined);
    if (full) this.#rows += to - from;
    else for (let row = from; row < to; row++) if (inputs.some((column) => isPresent(column, row))) this.#rows++;
  }

  value(): Value {
    return this.#rows;
  }
}

const COLLECTORS = {
  count_time: () => new FilledRows(),
  count_if: (parameters) => new TrueRuns(parameters),
  max_by: () => new ValueAtExtreme(true),
  min_by: () => new ValueAtExtreme(false),
} as const satisfies Partial<Record<AggregateName, (parameters: CollectorOptions) => Collector>>;

/** The aggregates that only the coordinator computes, from rows. */
export type CollectedName = keyof typeof COLLECTORS;

export function isCollected(name: AggregateName): name is CollectedName {
  return name in COLLECTORS;
}

/** A call of an aggregate that has several input columns or takes parameters. */
export interface CollectedCall {
  readonly name: AggregateName;
  /** The indexes of the input columns. */
  readonly inputs: readonly number[];
  readonly parameters: ReadonlyMap<string, string>;
}

export function collectorOf({ name, parameters }: CollectedCall): Collector {
  if (!isCollected(name)) throw new TypeError(`${name} is a single-series aggregate and has no collector`);
  return COLLECTORS[name](parameters);
}
