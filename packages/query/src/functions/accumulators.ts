import type { Runs } from "@ringtide/engine";
import type { AggregateName } from "@ringtide/sql";
import type { Column, ColumnStatistics, SeriesType, TimeVector } from "@ringtide/tsfile";
import {
  type Accumulator,
  type CellStates,
  type Hold,
  InputAccumulators,
  InputRows,
  type TimeBounds,
  type WindowSpan,
} from "./accumulator.ts";
import { accumulate, type Finish } from "./aggregates.ts";

export interface AggregateCall {
  readonly name: AggregateName;
  /** The indexes of the input columns. */
  readonly inputs: readonly number[];
  /** For a function without partial results, the `inputs` of further series that are merged into the result. */
  readonly otherSeries?: readonly (readonly number[])[];
  readonly parameters?: ReadonlyMap<string, string> | undefined;
  /** The type of the result. A count of type DOUBLE, as in a `SetsMessage`, is null without points. */
  readonly type: SeriesType;
}

/** The exact state of some cells. Only `Accumulators` with the same calls and input types can merge it. */
export type AccumulatorState = readonly CellStates[];

/** Computes aggregate calls over the columns of batches, for many cells. Calls of one input share state and passes. */
export class Accumulators {
  readonly cellBytes: number;
  /** True if `state` and `merge` are supported. */
  readonly isMergeable: boolean;
  readonly #calls: readonly AggregateCall[];
  readonly #finishes: readonly Finish[];
  readonly #all: readonly Accumulator[];
  /** Each input or combination of inputs that a call reads. */
  readonly #inputs: { readonly columns: readonly number[]; readonly accumulators: InputAccumulators }[] = [];
  /** By column, the accumulators that read only that column. */
  readonly #ofColumn: (InputAccumulators | undefined)[];
  #combinesColumns = false;

  /** `hold` is charged the memory beyond `cellBytes`, such as texts and the values of a median. */
  constructor(calls: readonly AggregateCall[], inputTypes: readonly SeriesType[], hold: Hold) {
    this.#calls = calls;
    this.#ofColumn = inputTypes.map(() => undefined);
    const inputOf = (columns: readonly number[]): InputAccumulators => this.#inputOf(columns, inputTypes, hold);
    this.#finishes = calls.map(({ name, parameters, inputs, otherSeries }) =>
      accumulate(name, parameters, inputOf(inputs), otherSeries?.map(inputOf)),
    );
    this.#all = this.#inputs.flatMap(({ accumulators }) => accumulators.all);
    this.cellBytes = this.#all.reduce((bytes, { cellBytes }) => bytes + cellBytes, 0);
    this.isMergeable = this.#all.every((accumulator) => accumulator.merge !== undefined);
  }

  #inputOf(columns: readonly number[], types: readonly SeriesType[], hold: Hold): InputAccumulators {
    const first = columns[0] as number;
    const known = columns.length === 1 ? this.#ofColumn[first] : undefined;
    if (known !== undefined) return known;
    const accumulators = new InputAccumulators(types[first] as SeriesType, hold);
    this.#inputs.push({ columns, accumulators });
    if (columns.length === 1) this.#ofColumn[first] = accumulators;
    else this.#combinesColumns = true;
    return accumulators;
  }

  /** True if statistics are enough for all calls of the input. */
  takesStatistics(input: number): boolean {
    const own = this.#ofColumn[input]?.all ?? [];
    return !this.#combinesColumns && own.every((accumulator) => accumulator.updateFromStatistics !== undefined);
  }

  /** True if `ignores` can be true for all inputs. */
  get mayIgnoreRows(): boolean {
    return !this.#combinesColumns && this.#all.every((accumulator) => accumulator.ignores !== undefined);
  }

  /** True if no points of the input within these statistics and times can change the cell. Requires `mayIgnoreRows`. */
  ignores(input: number, cell: number, statistics: ColumnStatistics, times: TimeBounds): boolean {
    const own = this.#ofColumn[input]?.all ?? [];
    return own.every((accumulator) => accumulator.ignores?.(cell, statistics, times) === true);
  }

  /** True if a call needs the first or the last value of statistics. */
  get keepsValues(): boolean {
    return this.#all.some(({ keepsValues }) => keepsValues === true);
  }

  /** Grows the capacity to exactly this many cells, which copies the state. New cells are empty. */
  resize(cells: number): void {
    for (const accumulator of this.#all) accumulator.resize(cells);
  }

  link(cell: number, window: WindowSpan, previous: number | undefined): void {
    for (const accumulator of this.#all) accumulator.link?.(cell, window, previous);
  }

  interrupt(cell: number): void {
    for (const accumulator of this.#all) accumulator.interrupt?.(cell);
  }

  /** Adds runs of rows to the cells that their ids name. With `input`, `columns` has only the column of that input. */
  update(columns: readonly Column[], times: TimeVector, runs: Runs, input?: number): void {
    if (runs.count === 0) return;
    if (input !== undefined) {
      this.#ofColumn[input]?.update(new InputRows(columns, times, runs));
      return;
    }
    for (const { columns: indexes, accumulators } of this.#inputs) {
      const own = indexes.map((at) => columns[at] as Column);
      accumulators.update(new InputRows(own, times, runs));
    }
  }

  /** Requires `takesStatistics(input)`. */
  updateFromStatistics(input: number, cell: number, base: bigint, statistics: ColumnStatistics): void {
    if (statistics.count === 0) return;
    for (const accumulator of this.#ofColumn[input]?.all ?? []) {
      if (accumulator.updateFromStatistics === undefined)
        throw new TypeError("an aggregate needs rows, not statistics");
      accumulator.updateFromStatistics(cell, base, statistics);
    }
  }

  state(cells: Uint32Array): AccumulatorState {
    return this.#all.map((accumulator) => {
      if (accumulator.state === undefined) throw new TypeError("the state of an aggregate cannot be merged");
      return accumulator.state(cells);
    });
  }

  /** Adds the i-th cell of the state to `cells[i]`. */
  merge(state: AccumulatorState, cells: Uint32Array): void {
    for (const [at, accumulator] of this.#all.entries()) accumulator.merge?.(state[at] as CellStates, cells);
  }

  /** Returns a column for each call, without changing the state. Cells may repeat, and may be empty. */
  finish(cells: Uint32Array): Column[] {
    return this.#calls.map(({ type }, at) => (this.#finishes[at] as Finish)(cells, type));
  }

  /** Makes the cells empty again. */
  release(cells: Uint32Array): void {
    for (const accumulator of this.#all) accumulator.release(cells);
  }
}
