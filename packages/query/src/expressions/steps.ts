import type { Column, ColumnBatch } from "@ringtide/tsfile";
import type { Computation, Input } from "../functions/kernel.ts";

/** A column that steps read. */
export interface Slot extends Input {
  /** Reads the column from the batch. If omitted, a step computes it. */
  readonly read?: (batch: ColumnBatch) => Column;
}

/** Computes the column of one slot from the columns of other slots. */
export interface Step {
  readonly computation: Computation;
  readonly inputs: readonly number[];
  readonly output: number;
}
