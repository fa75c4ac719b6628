import { entryOf, type FunctionName, type Literal } from "@ringtide/sql";
import { type Column, type ColumnBatch, DataType, hasBit, type SeriesType } from "@ringtide/tsfile";
import type { Work } from "../work.ts";
import { doublesIn } from "./numbers.ts";

/** Describes a function input at compile time. */
export interface Input {
  readonly type: SeriesType;
  /** The series name or a substitute, for error messages. */
  readonly name: string;
  /** The value, if it is the same in all rows. */
  readonly constant?: Literal;
  /** See `RowColumn.hasFloats`. */
  readonly hasFloats?: boolean | undefined;
}

/** True if the results of a function are values of its first input, and some of those were FLOAT. */
export function keepsFloats(name: FunctionName, input: Pick<Input, "hasFloats"> | undefined): boolean {
  return input?.hasFloats === true && entryOf(name).result === "input";
}

/** Allocates a result buffer. It may hold stale values, so every row must be written. */
type Allocate = (rows: number) => Float64Array;

/**
 * Computes a column from input columns that have the batch's row count. In null rows of both inputs and result, numbers
 * are unspecified and texts are empty. Input buffers may be reused after the call, so a kernel must not return one.
 */
export type Kernel = (inputs: readonly Column[], batch: ColumnBatch, allocate: Allocate) => Column;

/** A kernel that can pause, because even one row may take a long time. */
type PausingKernel = (inputs: readonly Column[]) => Work<Column>;

/** A call whose types are known. */
export interface Computation {
  /** The indexes of the inputs that the kernel reads. The others are constants that it has captured. */
  readonly reads: readonly number[];
  /** The indexes of the inputs to convert to DOUBLE first. */
  readonly doubles?: readonly number[];
  /** Its result must not depend on earlier calls: it serves all partitions, and may get the same rows again. */
  readonly kernel: Kernel | PausingKernel;
}

/** Prepares a call. The types of its inputs have been checked. */
export type Preparation = (inputs: readonly Input[], parameters: ReadonlyMap<string, string>) => Computation;

/** The inner loop of a numeric function. Each function has its own, which keeps the loops fast. */
type Loop<Numbers extends readonly unknown[]> = (out: Float64Array, ...inputs: Numbers) => void;

/** Wraps a stateless kernel. */
export function ofColumns(reads: readonly number[], kernel: Kernel): Computation {
  return { reads, kernel };
}

/** Wraps a stateless pausing kernel that reads only the first input. */
export function withPauses(kernel: PausingKernel): Computation {
  return { reads: [0], kernel };
}

/** Defines a function of one number that returns DOUBLE. */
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

/** Defines a function of two numbers that returns DOUBLE. */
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

type Present = Column["present"];

/** Returns the presence bitmap of the rows that are non-null in both columns. */
export function inBoth(a: Present, b: Present): Present {
  if (a === undefined || a === b) return b;
  if (b === undefined) return a;
  const both = new Uint8Array(a.length);
  for (let i = 0; i < both.length; i++) both[i] = (a[i] as number) & (b[i] as number);
  return both;
}

/** Returns the presence bitmap of the rows that are non-null in all columns. */
export function inAll(columns: readonly Column[]): Present {
  let present: Present;
  for (const column of columns) present = inBoth(present, column.present);
  return present;
}

/** Returns the presence bitmap of the rows that are non-null in any column. */
export function inAny(columns: readonly Column[]): Present {
  const [first, ...others] = columns;
  if (first === undefined || columns.some((column) => column.present === undefined)) return undefined;
  const any = (first.present as Uint8Array).slice();
  for (const { present } of others)
    for (let i = 0; i < any.length; i++) any[i] = (any[i] as number) | (present?.[i] as number);
  return any;
}

/** Clears the presence bits of the rows for which `fits` is 0. */
export function withoutUnfit(present: Present, fits: Uint8Array): Present {
  if (!fits.includes(0)) return present;
  const left = new Uint8Array((fits.length + 7) >>> 3);
  for (let row = 0; row < fits.length; row++)
    if (fits[row] === 1 && hasBit(present, row)) left[row >>> 3] = (left[row >>> 3] as number) | (1 << (row & 7));
  return left;
}
