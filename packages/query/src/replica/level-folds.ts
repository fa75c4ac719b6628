import { assert } from "@ringtide/common";
import type { AggregateName } from "@ringtide/sql";
import type { MemoryBudget } from "../budget.ts";
import { type Aggregate, aggregateOf, foldingOf } from "../functions/aggregates.ts";
import type { Fold } from "../functions/folds.ts";
import type { WindowState } from "../operators/windows.ts";

/** One function of one series of a device, and the column that it is folded into. */
export interface FoldSource {
  readonly series: number;
  readonly name: AggregateName;
  readonly column: number;
}

export interface FoldInput extends FoldSource {
  readonly aggregate: Aggregate;
  readonly using: readonly Aggregate[];
}

export function foldInput(source: FoldSource): FoldInput {
  const { series, name, column } = source;
  return { series, name, column, aggregate: aggregateOf(name), using: (foldingOf(name).using ?? []).map(aggregateOf) };
}

/** A column that a task has folded from its devices. */
export interface PartialFold {
  readonly column: number;
  readonly name: AggregateName;
  /** The value of each window, followed by those of each aggregate that the fold uses. */
  readonly values: readonly Fold["values"][];
}

/** The folds of the columns of GROUP BY LEVEL, for the windows of one chunk. */
export class Folds {
  readonly #folds: (Fold | undefined)[] = [];
  readonly #windows: number;
  readonly #budget: MemoryBudget;
  #textBytes = 0;

  constructor(windows: number, budget: MemoryBudget) {
    this.#windows = windows;
    this.#budget = budget;
  }

  /** Undefined if no series was folded into the column. */
  at(column: number): Fold | undefined {
    return this.#folds[column];
  }

  /** Folds the series of one device. */
  add(inputs: readonly FoldInput[], states: readonly (WindowState | undefined)[]): void {
    let textLength = 0;
    for (const { series, name, aggregate, using, column } of inputs) {
      const state = states[series];
      const fold = this.#foldOf(column, name);
      assert(state !== undefined, "every series of a column was read");
      const other = using[0];
      const another = using[1];
      textLength -= fold.textLength;
      for (let window = 0; window < this.#windows; window++)
        fold.add(
          window,
          state.value(aggregate, window),
          other && state.value(other, window),
          another && state.value(another, window),
        );
      textLength += fold.textLength;
    }
    this.#charge(textLength);
  }

  /** Folds the result of a task, as the coordinator does with that of a group. */
  join({ column, name, values: [own, other, another] }: PartialFold): void {
    const fold = this.#foldOf(column, name);
    const before = fold.textLength;
    for (let window = 0; window < this.#windows; window++)
      fold.add(window, own?.[window], other?.[window], another?.[window]);
    this.#charge(fold.textLength - before);
  }

  release(): void {
    this.#budget.release(this.#textBytes);
  }

  #foldOf(column: number, name: AggregateName): Fold {
    this.#folds[column] ??= foldingOf(name).fold(this.#windows);
    return this.#folds[column];
  }

  #charge(textLength: number): void {
    this.#textBytes += 2 * textLength;
    this.#budget.reserve(2 * textLength);
  }
}

/** Folds the devices of a task. It also folds the aggregates that a fold uses, because joining the result needs them. */
export class TaskFolds {
  readonly #folds: Folds;
  /** For each column of the query, the sources of its own fold and of those that it uses. */
  readonly #columns = new Map<number, readonly Omit<FoldSource, "series">[]>();
  #count = 0;

  constructor(windows: number, budget: MemoryBudget) {
    this.#folds = new Folds(windows, budget);
  }

  /** Returns the function that folds a device of one kind. */
  adderOf(sources: readonly FoldSource[]): (states: readonly WindowState[]) => void {
    const inputs = sources.flatMap(({ series, name, column }) => {
      const own =
        this.#columns.get(column) ??
        [name, ...(foldingOf(name).using ?? [])].map((part) => ({ name: part, column: this.#count++ }));
      this.#columns.set(column, own);
      return own.map((part) => foldInput({ ...part, series }));
    });
    return (states) => this.#folds.add(inputs, states);
  }

  finish(): PartialFold[] {
    return Array.from(this.#columns, ([column, parts]) => ({
      column,
      name: parts[0]?.name as AggregateName,
      values: parts.map((part) => this.#folds.at(part.column)?.values ?? []),
    }));
  }
}
