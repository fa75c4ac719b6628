import type { Literal } from "@ringtide/sql";
import { type Column, type ColumnBatch, DataType, type SeriesType } from "@ringtide/tsfile";
import type { Work } from "../work.ts";
import { doublesIn } from "./numbers.ts";
import { inBoth } from "./presence.ts";

/** What is known of an input of a function before there are rows. */
export interface Input {
  readonly type: SeriesType;
  /** For messages: the series, or what stands in its place. */
  readonly name: string;
  /** The value, if it is the same in all rows. */
  readonly constant?: Literal;
}

/** Memory for results. It holds old values, so each row has to be written. */
type Allocate = (rows: number) => Float64Array;

/**
 * Computes a column from others, which all have the rows of the batch. Numbers in rows without a value mean nothing,
 * neither in the inputs nor in the result; texts there are empty. The inputs may change once it has returned, so it
 * returns none of them.
 */
export type Kernel = (inputs: readonly Column[], batch: ColumnBatch, allocate: Allocate) => Column;

/** A kernel that may take long even for one row, and so pauses. */
type PausingKernel = (inputs: readonly Column[]) => Work<Column>;

/** A call whose types are known. */
export interface Computation {
  /** Positions of the inputs that it reads. The others are constants, which it knows. */
  readonly reads: readonly number[];
  /** Positions of those that it wants as DOUBLE, whatever they are. */
  readonly doubles?: readonly number[];
  /** Called before the first of a series of batches. Kernels that remember earlier rows begin anew. */
  readonly begin: () => Kernel | PausingKernel;
}

/** Prepares a call. The types of its inputs have been checked. */
export type Preparation = (inputs: readonly Input[], parameters: ReadonlyMap<string, string>) => Computation;

/** What functions of one or two numbers are made of. A loop for each keeps the loops fast. */
type Loop<Numbers extends readonly unknown[]> = (out: Float64Array, ...inputs: Numbers) => void;

/** Computes each row by itself. */
export function ofColumns(reads: readonly number[], kernel: Kernel): Computation {
  return { reads, begin: () => kernel };
}

/** The same for the first input, with pauses. */
export function withPauses(kernel: PausingKernel): Computation {
  return { reads: [0], begin: () => kernel };
}

/** Makes a DOUBLE of a number. */
export function ofNumber(loop: Loop<[Float64Array]>): Preparation {
  const kernel: Kernel = ([column], _, allocate) => {
    const values = doublesIn(column);
    const out = allocate(values.length);
    loop(out, values);
    return { type: DataType.DOUBLE, values: out, present: column?.present };
  };
  const computation = { ...ofColumns([0], kernel), doubles: [0] };
  return () => computation;
}

/** Makes a DOUBLE of two numbers. */
export function ofTwoNumbers(loop: Loop<[Float64Array, Float64Array]>): Preparation {
  const kernel: Kernel = ([left, right], _, allocate) => {
    const a = doublesIn(left);
    const out = allocate(a.length);
    loop(out, a, doublesIn(right));
    return { type: DataType.DOUBLE, values: out, present: inBoth(left?.present, right?.present) };
  };
  const computation = { ...ofColumns([0, 1], kernel), doubles: [0, 1] };
  return () => computation;
}
