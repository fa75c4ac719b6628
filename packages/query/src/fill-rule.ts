import type { SeriesType } from "@ringtide/tsfile";

/** How to fill series of a type. Type undefined: all types. Distances are in ticks; undefined: any distance. */
export interface FillRule {
  readonly type: SeriesType | undefined;
  /** `untilLast`: the value before, if there is one behind, too. */
  readonly method: "previous" | "weighted" | "linear" | "untilLast";
  readonly before: bigint | undefined;
  readonly after: bigint | undefined;
}
