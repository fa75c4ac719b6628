import type { SeriesType } from "@ringtide/tsfile";

/** The FILL rule for one type, or for all if `type` is undefined. Distances are in ticks; undefined is unlimited. */
export interface FillRule {
  readonly type: SeriesType | undefined;
  /** `untilLast` fills with the previous value, but only if a later point exists. */
  readonly method: "previous" | "linear" | "untilLast";
  readonly before: bigint | undefined;
  readonly after: bigint | undefined;
}
