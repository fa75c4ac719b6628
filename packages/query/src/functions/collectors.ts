import type { AggregateName, Comparison } from "@ringtide/sql";
import { type Column, DataType, isPresent, type Value, valueAt } from "@ringtide/tsfile";
import { Area } from "./area.ts";
import type { Collector, RunOfRows } from "./collector.ts";
import { type Key, keysOf } from "./keys.ts";
import { comesBefore } from "./order.ts";
import { RankedValues } from "./ranked-values.ts";

export type { Collector, RunOfRows };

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

/** The account to which a collector charges the values that it holds, such as a `KeptPoints`. */
interface CollectorMemory {
  readonly hold: (bytes: number) => void;
}

class Percentile implements Collector {
  readonly #percent: number;
  readonly #hold: (bytes: number) => void;
  #values: RankedValues | undefined;

  constructor(parameters: CollectorOptions, memory: CollectorMemory | undefined) {
    this.#percent = Number(parameters.get("percent"));
    this.#hold = memory?.hold ?? (() => undefined);
  }

  add([column]: readonly Column[], { from, to }: RunOfRows): void {
    if (column === undefined) throw new TypeError("percentile needs a column");
    this.#values ??= new RankedValues(this.#hold, column.type === DataType.INT64);
    this.#values.add(column, from, to);
  }

  join(other: Collector): void {
    if (!(other instanceof Percentile) || other.#values === undefined) return;
    if (this.#values === undefined) this.#values = other.#values;
    else this.#values.join(other.#values);
  }

  value(): Value | undefined {
    return this.#values?.percentile(this.#percent);
  }
}

type CollectorMaker = (parameters: CollectorOptions, memory: CollectorMemory | undefined) => Collector;

const COLLECTORS = {
  count_time: () => new FilledRows(),
  count_if: (parameters) => new TrueRuns(parameters),
  max_by: () => new ValueAtExtreme(true),
  min_by: () => new ValueAtExtreme(false),
  percentile: (parameters, memory) => new Percentile(parameters, memory),
  integral: (parameters) => new Area(parameters),
} as const satisfies Partial<Record<AggregateName, CollectorMaker>>;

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

/** `memory` may be omitted only if the collector gets no rows. */
export function collectorOf({ name, parameters }: CollectedCall, memory?: CollectorMemory): Collector {
  if (!isCollected(name)) throw new TypeError(`${name} is a single-series aggregate and has no collector`);
  return COLLECTORS[name](parameters, memory);
}
