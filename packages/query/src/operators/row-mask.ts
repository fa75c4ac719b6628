import type { ColumnBatch, SeriesType } from "@ringtide/tsfile";
import type { Work } from "../work.ts";

/** A column that a series of the predicate stands for. */
export interface FilterColumn {
  readonly index: number;
  readonly type: SeriesType;
  readonly name: string;
}

/** One byte a row: 1 where the predicate holds. */
export type RowMask = (batch: ColumnBatch) => Uint8Array;

/** The same for a condition that is computed, which may take long. */
export type ComputedMask = (batch: ColumnBatch) => Work<Uint8Array>;

/** Changes `out` to what both masks say together. */
export function mergeMask(kind: "and" | "or", out: Uint8Array, mask: Uint8Array): void {
  if (kind === "and") for (let i = 0; i < out.length; i++) out[i] = (out[i] as number) & (mask[i] as number);
  else for (let i = 0; i < out.length; i++) out[i] = (out[i] as number) | (mask[i] as number);
}
