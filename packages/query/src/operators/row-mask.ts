import type { ColumnBatch, SeriesType } from "@ringtide/tsfile";

/** A column that a series of the predicate stands for. */
export interface FilterColumn {
  readonly index: number;
  readonly type: SeriesType;
  readonly name: string;
}

/** One byte a row: 1 where the predicate holds. */
export type RowMask = (batch: ColumnBatch) => Uint8Array;
