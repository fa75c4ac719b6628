import type { DataType } from "@ringtide/tsfile";
import type { MemoryBudget } from "../../budget.ts";
import type { Points } from "../points.ts";

/** Computes the result points of a function whose values depend on later points. */
export interface Chooser {
  /** Consumes the next points of the series, and returns the result points that are now final. */
  add(points: Points): Points | undefined;
  /** Returns the remaining result points. */
  end(): Points | undefined;
  /** True while a point that was already consumed may still produce a value. */
  readonly isOpen: boolean;
}

/** Creates a chooser for a series of this type. The parameters include all defaults. */
export type ChooserMaker = (type: DataType, parameters: ReadonlyMap<string, string>, budget: MemoryBudget) => Chooser;
