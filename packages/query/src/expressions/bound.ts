import type { FunctionName, Literal } from "@ringtide/sql";
import type { Column, ColumnBatch, SeriesType } from "@ringtide/tsfile";
import type { Input } from "../functions/kernel.ts";
import type { Work } from "../work.ts";

/** Returns the last timestamp of the time window of each row. */
export type WindowEnds = (batch: ColumnBatch) => Column;

/** An expression bound to batch columns: names are resolved to indexes, and all types are known. */
export type BoundExpression =
  | { readonly kind: "constant"; readonly value: Literal }
  /** The row's timestamp, or with `windowEnds` the end of its time window. */
  | { readonly kind: "time"; readonly windowEnds?: WindowEnds }
  | ({ readonly kind: "column"; readonly at: number } & Omit<Input, "constant">)
  /** A series that does not exist, and is null in every row. */
  | { readonly kind: "missing"; readonly type: SeriesType }
  | {
      readonly kind: "call";
      readonly function: FunctionName;
      readonly inputs: readonly BoundExpression[];
      readonly parameters: ReadonlyMap<string, string>;
    };

/** A type-checked expression, ready to be evaluated. */
export interface Program extends Pick<Input, "type" | "hasFloats"> {
  /** Starts a run over a sequence of batches. Functions that depend on earlier rows keep their state in the run. */
  begin(): ProgramRun;
}

/** Evaluates the expression for each row of a batch. Batches must be passed in row order. */
export type ProgramRun = (batch: ColumnBatch) => Work<Column>;
