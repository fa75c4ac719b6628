import type { TypeChange } from "@ringtide/tsfile";

/** Asks to widen series. Repeating it is harmless. It is sent between nodes as JSON. */
export type Widening = WidenedSeries & {
  /** Default: `integerToDouble`. */
  readonly change?: TypeChange;
};

type WidenedSeries =
  /** A pattern also matches the series below it. */
  | { readonly pattern: string }
  /** Missing series are ignored. With `onlyInferred`, series whose type was declared are refused. */
  | { readonly paths: readonly string[]; readonly onlyInferred: boolean };

export type GroupWidening = Widening & { readonly epoch: number };

/** A request to one group has at most this many paths, and its report lists at most this many refusals. */
export const MAX_WIDENING_PATHS = 512;

export interface WideningReport {
  /** The series that have the new type now, even if it is INT64, including those that already had it. */
  doubles: number;
  /** How many of `doubles` were created as FLOAT. */
  formerFloats?: number;
  /** The series to whose type the change does not apply. */
  others: number;
  /** The integer series that keep their type. For a pattern, `refusals` may list only some of them. */
  refused: number;
  readonly refusals: { readonly path: string; readonly reason: string }[];
  /** True if the leader ran out of time. The request must be sent again. */
  isUnfinished?: boolean;
}
