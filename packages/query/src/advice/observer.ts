import { runPlan } from "../coordinator/execute.ts";
import type { ObservedPlan, PlanRows, StepObserver } from "../coordinator/observer.ts";
import type { QueryRun } from "../coordinator/reply.ts";
import type { Rows, RowsPlan, Step } from "../model.ts";
import { incompleteRowsObserver } from "./incomplete-rows.ts";
import { notedBatches, noteGroupedKeys, noteHeldColumns, noteSelected } from "./notes.ts";

/** Collects the notes and findings that any plan may get. */
export const NOTES_OBSERVER: StepObserver = { beforeStep, operandsOf: incompleteRowsObserver };

export function runWithNotes(query: QueryRun, plan: RowsPlan): Promise<PlanRows> {
  return runPlan(query, plan, NOTES_OBSERVER);
}

function beforeStep(rows: Rows, step: Step, { query, source, found }: ObservedPlan): Rows | Promise<Rows> {
  switch (step.kind) {
    case "notes":
      return noteSelected(query, source, found).then(() => rows);
    case "setNotes":
      return notedBatches(query, step.select, rows).then((batches) => ({ ...rows, batches }));
    case "tags":
      return noteGroupedKeys(query, source, found).then(() => rows);
    case "hold":
      return noteHeldColumns(query, source, rows).then(() => rows);
    default:
      return rows;
  }
}
