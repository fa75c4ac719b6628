import type { ComputeStep, Rows, Source, Step } from "../model.ts";
import type { InputObserver } from "../operators/compute.ts";
import type { MatchedSeries } from "../series.ts";
import type { QueryRun } from "./reply.ts";

export interface PlanRows extends Rows {
  readonly found: MatchedSeries;
}

export interface ObservedPlan {
  readonly query: QueryRun;
  readonly source: Source;
  readonly found: MatchedSeries;
}

/** How `advice/` sees a running plan. It may add notes and findings to the query, but does not change the rows. */
export interface StepObserver {
  /** Gets the input of each step, and returns the same rows. A plan that streams passes no rows for the steps it replaces. */
  beforeStep(rows: Rows, step: Step, plan: ObservedPlan): Rows | Promise<Rows>;
  /** Returns an observer for the operands of `step`, which is one of `steps`. */
  operandsOf(step: ComputeStep, steps: readonly Step[], query: QueryRun): InputObserver | undefined;
}
