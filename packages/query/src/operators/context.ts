import type { SeriesOrder } from "../api.ts";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import type { Findings } from "../findings.ts";
import type { ResolvedSeries, Source } from "../model.ts";
import type { Note } from "../note.ts";

/** The context of the coordinator's steps. */
export interface StepContext {
  readonly source: Source;
  /** The matching series of each pattern in all groups: first the selected patterns, then the filter patterns. */
  readonly found: readonly (readonly ResolvedSeries[])[];
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
  /** Reorders series from path order into the order that the client expects. */
  readonly inOrder: SeriesOrder;
  /** Returned with the result. */
  readonly notes: Note[];
  readonly findings: Findings;
}

export type StepResources = Pick<StepContext, "budget" | "pacer">;
