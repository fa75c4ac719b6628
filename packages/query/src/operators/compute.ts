import { type ColumnBatch, emptyColumn } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { joinsRows, usesGaps } from "../expressions/operands.ts";
import { runAll } from "../expressions/run.ts";
import type { ComputeStep, RowColumn, Rows } from "../model.ts";
import { filterPartitions, type PartitionedBatch, partitioned, splitBatch } from "../partitions.ts";
import type { AskedRun } from "./asked-run.ts";
import { addChoices } from "./choices.ts";
import { noRows } from "./columns.ts";
import { type ComputedColumn, columnsOfItems } from "./computed-columns.ts";
import { checkCondition, conditionsMask } from "./expression-filter.ts";
import { rowsWithValues } from "./filter.ts";
import { rowsPerBatch } from "./merge.ts";
import { Parts } from "./parts.ts";
import { mergeMask } from "./row-mask.ts";

/**
 * Computes the columns of the items. Functions of several rows restart in each partition.
 *
 * A condition normally filters the rows before anything is computed. One that depends on other rows, such as `HAVING
 * difference(avg(s)) > 0`, filters after those functions, so that the result shows the values that it tested.
 */
export async function computeColumns(rows: Rows, step: ComputeStep, run: AskedRun): Promise<Rows> {
  const { budget, pacer } = run;
  const { computed, calls } = await columnsOfItems(rows.columns, step.items, run);
  const results = computed.filter(({ column }) => column.item !== step.condition);
  if (results.length === 0 && step.allowsNoColumns !== true) return noRows();
  const conditions = computed.filter(({ column }) => column.item === step.condition);
  for (const { column } of conditions) checkCondition(column, step.isWhere === true ? "WHERE" : "HAVING");
  const filtersLast = step.items.some(({ expression }, item) => item === step.condition && joinsRows(expression));
  let { batches } = rows;
  if (conditions.length > 0 && !filtersLast) {
    const selected = step.needsSelectedValue === true ? placesOfSelected(rows, step) : undefined;
    batches = rowsWhere(batches, conditions, { step, required: selected, pacer });
  }
  if (calls.length > 0) {
    batches = addChoices(batches, calls, {
      types: rows.columns.map(({ type }) => type),
      needed: new Set((filtersLast ? computed : results).flatMap(({ reads }) => reads)),
      keepsRows: !step.needsValue || step.items.some(({ expression }) => usesGaps(expression)),
      descending: step.descending === true,
      isInterleaved: step.isInterleaved === true,
      budget,
      pacer,
    });
  }
  if (filtersLast) batches = rowsWhere(batches, conditions, { step, required: undefined, pacer });
  const columns = results.map(({ column }) => column);
  const required = step.needsValue ? placesOfValues(columns, step) : undefined;
  return { columns, batches: computedRows(batches, results, { step, required, pacer }) };
}

/** Returns the input columns that are read by an item other than the condition. */
function placesOfSelected({ columns }: Rows, { items, condition }: ComputeStep): readonly number[] {
  const read = new Set(items.flatMap(({ operands }, item) => (item === condition ? [] : operands)));
  return columns.flatMap(({ item }, at) => (read.has(item) ? [at] : []));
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

/** Keeps the rows in which all conditions are true. */
async function* rowsWhere(
  batches: AsyncIterable<ColumnBatch>,
  conditions: readonly ComputedColumn[],
  { step, required, pacer }: Evaluation,
): AsyncGenerator<PartitionedBatch> {
  const evaluate = conditionsMask(
    "and",
    conditions.map(({ program }) => program),
  );
  const parts = new Parts(pacer);
  for await (const input of batches) {
    let batch = partitioned(input);
    if (batch.rows > 0) {
      const mask = await parts.mask(programInput(batch, step), evaluate);
      if (required !== undefined) mergeMask("and", mask, rowsWithValues(batch, required));
      batch = filterPartitions(batch, mask);
    }
    if (batch.partitions.length > 0) yield batch;
  }
}

async function* computedRows(
  batches: AsyncIterable<ColumnBatch>,
  results: readonly ComputedColumn[],
  { step, required, pacer }: Evaluation,
): AsyncGenerator<PartitionedBatch> {
  const runs = results.map(({ program }) => program.begin());
  const parts = new Parts(pacer);
  for await (const input of batches) {
    // A statement may compute many more columns than it reads.
    for (const batch of splitBatch(partitioned(input), rowsPerBatch(runs.length))) {
      const columns =
        batch.rows === 0
          ? results.map(({ column }) => emptyColumn(column.type, 0))
          : await parts.columns(programInput(batch, step), (part) => runAll(runs, part));
      const all = { ...batch, columns };
      const kept = required === undefined ? all : filterPartitions(all, rowsWithValues(all, required));
      if (kept.partitions.length > 0) yield kept;
    }
  }
}

function programInput(batch: PartitionedBatch, { hasTime }: ComputeStep): ColumnBatch {
  return hasTime === false ? { rows: batch.rows, times: undefined, columns: batch.columns } : batch;
}
