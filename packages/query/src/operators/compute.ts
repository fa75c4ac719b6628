import { type ColumnBatch, DataType, emptyColumn } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { joinsRows, usesGaps } from "../expressions/operands.ts";
import { runAll } from "../expressions/run.ts";
import type { ComputeStep, RowColumn, Rows } from "../model.ts";
import { filterPartitions, type PartitionedBatch, partitioned, splitBatch } from "../partitions.ts";
import { addChoices, programInput } from "./choices.ts";
import { noRows } from "./columns.ts";
import { type ComputedColumn, compileStep } from "./computed-columns.ts";
import type { StepContext } from "./context.ts";
import { rowsWithValues } from "./filter.ts";
import { rowsPerBatch } from "./merge.ts";
import { Parts } from "./parts.ts";

/** Receives the input rows that pass the condition, and returns the same rows. */
export type InputObserver = (
  batches: AsyncGenerator<ColumnBatch>,
  columns: readonly ComputedColumn[],
) => AsyncGenerator<ColumnBatch>;

/**
 * Computes the columns of the items. Functions of several rows restart in each partition.
 *
 * A condition normally filters the rows before anything is computed. One that depends on other rows, such as `HAVING
 * difference(avg(s)) > 0`, filters after those functions, so that the result shows the values that it tested.
 */
export async function computeColumns(
  rows: Rows,
  step: ComputeStep,
  run: StepContext,
  observe?: InputObserver,
): Promise<Rows> {
  const { budget, pacer } = run;
  const filtersLast = step.items.some(({ expression }, item) => item === step.condition && joinsRows(expression));
  const { results, conditions, calls, filter, flagCount } = await compileStep(rows.columns, step, run, filtersLast);
  if (results.length === 0 && step.allowsNoColumns !== true) return noRows();
  let { batches } = rows;
  if (filter !== undefined && !filtersLast) batches = filter(batches);
  if (observe !== undefined && !filtersLast) batches = observe(batches, results);
  if (calls.length > 0) {
    batches = addChoices(batches, calls, {
      types: [...rows.columns.map(({ type }) => type), ...Array.from({ length: flagCount }, () => DataType.BOOLEAN)],
      needed: new Set((filtersLast ? [...results, ...conditions] : results).flatMap(({ reads }) => reads)),
      keepsRows: !step.needsValue || step.items.some(({ expression }) => usesGaps(expression)),
      descending: step.descending === true,
      hasTime: step.hasTime !== false,
      isInterleaved: step.isInterleaved === true,
      budget,
      pacer,
    });
  }
  if (filter !== undefined && filtersLast) batches = filter(batches);
  const columns = results.map(({ column }) => column);
  const required = step.needsValue ? placesOfValues(columns, step) : undefined;
  return { columns, batches: computedRows(batches, results, { step, required, pacer }) };
}

/** Returns the visible result columns that depend on a series, and not only on constants and tags. */
function placesOfValues(columns: readonly RowColumn[], { tagItems }: ComputeStep): readonly number[] {
  const tags = new Set(tagItems);
  return columns.flatMap(({ isHidden, operands = [] }, at) =>
    isHidden === true || operands.every(({ item }) => tags.has(item)) ? [] : [at],
  );
}

interface Evaluation {
  readonly step: ComputeStep;
  /** If set, an output row is kept only if one of these columns has a value. */
  readonly required: readonly number[] | undefined;
  readonly pacer: QueryPacer;
}

async function* computedRows(
  batches: AsyncIterable<ColumnBatch>,
  results: readonly ComputedColumn[],
  { step, required, pacer }: Evaluation,
): AsyncGenerator<PartitionedBatch> {
  const runs = results.map(({ program }) => program.begin());
  const parts = new Parts(pacer);
  for await (const input of batches) {
    if (input.rows === 0) {
      const empty = { ...partitioned(input), columns: results.map(({ column }) => emptyColumn(column.type, 0)) };
      if (empty.partitions.length > 0) yield empty;
      continue;
    }
    // A statement may compute many more columns than it reads.
    for (const batch of splitBatch(partitioned(input), rowsPerBatch(runs.length)))
      for await (const [slice, columns] of parts.slices(batch, (part) => runAll(runs, programInput(part, step)))) {
        const all = { ...slice, columns };
        const kept = required === undefined ? all : filterPartitions(all, rowsWithValues(all, required));
        if (kept.partitions.length > 0) yield kept;
      }
  }
}
