import type { ColumnBatch, SeriesType } from "@ringtide/tsfile";
import type { Work } from "../work.ts";

/** A column that a series in the predicate refers to. */
export interface FilterColumn {
  readonly index: number;
  readonly type: SeriesType;
  readonly name: string;
}

/** Returns one byte per row: 1 where the predicate holds. */
export type RowMask = (batch: ColumnBatch) => Uint8Array;

/** Like `RowMask`, but for a computed condition, which may pause. */
export type ComputedMask = (batch: ColumnBatch) => Work<Uint8Array>;

/** Combines `mask` into `out` with AND or OR. */
export function mergeMask(kind: "and" | "or", out: Uint8Array, mask: Uint8Array): void {
  if (kind === "and") for (let i = 0; i < out.length; i++) out[i] = (out[i] as number) & (mask[i] as number);
  else for (let i = 0; i < out.length; i++) out[i] = (out[i] as number) | (mask[i] as number);
}
