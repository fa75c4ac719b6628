import type { FunctionName, Literal } from "@ringtide/sql";
import type { Column, ColumnBatch, SeriesType } from "@ringtide/tsfile";
import type { Work } from "../work.ts";

/** An expression over the columns of batches. Names have become positions, and all types are known. */
export type BoundExpression =
  | { readonly kind: "constant"; readonly value: Literal }
  /** The time of the row. */
  | { readonly kind: "time" }
  /** `name` is for messages. */
  | { readonly kind: "column"; readonly at: number; readonly type: SeriesType; readonly name: string }
  /** A series that is not there: it has no value in any row. */
  | { readonly kind: "missing"; readonly type: SeriesType }
  | {
      readonly kind: "call";
      readonly function: FunctionName;
      readonly inputs: readonly BoundExpression[];
      readonly parameters: ReadonlyMap<string, string>;
    };

/** A checked expression, ready to be computed. */
export interface Program {
  readonly type: SeriesType;
  /** Begins with the first row of a series of batches. Functions that look at earlier rows remember them from here on. */
  begin(): ProgramRun;
}

/** Computes the value of each row of a batch. Batches come in the order of their rows. */
export type ProgramRun = (batch: ColumnBatch) => Work<Column>;
