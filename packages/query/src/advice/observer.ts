import { drive } from "@ringtide/common";
import type { BoundSelect } from "../bound-select.ts";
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

async function withNotesOnSets(query: QueryRun, select: BoundSelect, rows: Rows): Promise<Rows> {
  return { ...rows, batches: await drive(notedBatches(query, select, rows), query.pacer) };
}

function beforeStep(rows: Rows, step: Step, { query, source, found }: ObservedPlan): Rows | Promise<Rows> {
  switch (step.kind) {
    case "notes":
      return noteSelected(query, source, found).then(() => rows);
    case "setNotes":
      return withNotesOnSets(query, step.select, rows);
    case "tags":
      return noteGroupedKeys(query, source, found).then(() => rows);
    case "hold":
      return noteHeldColumns(query, source, rows).then(() => rows);
    default:
      return rows;
  }
}
