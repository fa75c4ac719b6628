import { type ColumnBatch, type SeriesType, sliceBatch } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { keepRows } from "../columns.ts";
import type { Program } from "../expressions/bound.ts";
import { joinsRows, usesGaps } from "../expressions/operands.ts";
import { runAll } from "../expressions/run.ts";
import type { ComputeStep, Rows } from "../model.ts";
import type { AskedRun } from "./asked-run.ts";
import { addChoices } from "./choices.ts";
import { noRows } from "./columns.ts";
import { type ComputedColumn, type ComputedColumns, columnsOfItems } from "./computed-columns.ts";
import { ofEachDevice } from "./devices.ts";
import { checkCondition, conditionsMask, trueRows } from "./expression-filter.ts";
import { countMask, rowsWithValues } from "./filter.ts";
import { rowsPerBatch } from "./merge.ts";
import { Parts } from "./parts.ts";
import { mergeMask } from "./row-mask.ts";

/**
 * Computes the columns of the items. With ALIGN BY DEVICE, the Device column stays first.
 *
 * A condition normally filters the rows before anything is computed. One that depends on other rows, such as `HAVING
 * difference(avg(s)) > 0`, filters afterward, so that the result shows the values that it tested.
 */
export async function computeColumns(rows: Rows, step: ComputeStep, run: AskedRun): Promise<Rows> {
  const { computed, calls } = await columnsOfItems(rows.columns, step.items, run);
  const isCondition = ({ column }: ComputedColumn) => column.item === step.condition;
  const results = computed.filter((column) => !isCondition(column));
  if (results.length === 0) return noRows();
  const conditions = computed.filter(isCondition);
  for (const { column } of conditions) checkCondition(column, step.isWhere === true ? "WHERE" : "HAVING");
  const made = { computed: results, calls, types: rows.columns.map(({ type }) => type) };
  const selected = step.isWhere === true ? placesOfSelected(rows, step) : undefined;
  const programs = conditions.map(({ program }) => program);
  const chosen = (batches: AsyncGenerator<ColumnBatch>) => {
    const fitting = rowsWhere(batches, programs, run.pacer);
    return selected === undefined ? fitting : rowsWithAny(fitting, selected);
  };
  const judgesLast = step.items.some(({ expression }, item) => item === step.condition && joinsRows(expression));
  const compute = (batches: AsyncGenerator<ColumnBatch>) => {
    if (!judgesLast) return computedRows(conditions.length === 0 ? batches : chosen(batches), made, step, run);
    const all = computedRows(batches, { ...made, computed: [...results, ...conditions] }, step, run);
    return withoutConditions(all, results.length);
  };
  const columns = results.map(({ column }) => column);
  const [device] = run.source.byDevice ? rows.columns : [];
  if (device === undefined) return { ...rows, columns, batches: compute(rows.batches) };
  return { ...rows, columns: [device, ...columns], batches: ofEachDevice(rows, compute) };
}

/** Returns the columns that are read by an item other than the condition. */
function placesOfSelected({ columns }: Rows, { items, condition }: ComputeStep): readonly number[] {
  const read = new Set(items.flatMap(({ operands }, item) => (item === condition ? [] : operands)));
  return columns.flatMap(({ item }, at) => (read.has(item) ? [at] : []));
}

/** `types` has the types of the input columns. */
function computedRows(
  rows: AsyncGenerator<ColumnBatch>,
  { computed, calls, types }: ComputedColumns & { readonly types: readonly SeriesType[] },
  { needsValue, items }: ComputeStep,
  { budget, pacer }: AskedRun,
): AsyncGenerator<ColumnBatch> {
  const needed = new Set(computed.flatMap(({ reads }) => reads));
  const keepsRows = !needsValue || items.some(({ expression }) => usesGaps(expression));
  const complete = calls.length === 0 ? rows : addChoices(rows, calls, { types, needed, keepsRows, budget, pacer });
  const programs = computed.map(({ program }) => program);
  const all = computedBatches(complete, programs, pacer);
  const valued = computed.flatMap(({ column: { isHidden, isConstant } }, at) =>
    isHidden === true || isConstant === true ? [] : [at],
  );
  return needsValue ? rowsWithAny(all, valued) : all;
}

async function* computedBatches(
  batches: AsyncIterable<ColumnBatch>,
  programs: readonly Program[],
  pacer: QueryPacer,
): AsyncGenerator<ColumnBatch> {
  const most = rowsPerBatch(programs.length);
  const runs = programs.map((program) => program.begin());
  const parts = new Parts(pacer);
  for await (const whole of batches) {
    for (let from = 0; from < whole.rows; from += most) {
      const batch = sliceBatch(whole, from, Math.min(from + most, whole.rows));
      const columns = await parts.columns(batch, (part) => runAll(runs, part));
      yield { rows: batch.rows, times: batch.times, columns };
    }
  }
}

/** Keeps the rows in which all conditions are true. */
async function* rowsWhere(
  batches: AsyncIterable<ColumnBatch>,
  conditions: readonly Program[],
  pacer: QueryPacer,
): AsyncGenerator<ColumnBatch> {
  const judge = conditionsMask("and", conditions);
  const parts = new Parts(pacer);
  for await (const batch of batches) {
    const mask = await parts.mask(batch, judge);
    const kept = countMask(mask);
    if (kept > 0) yield keepRows(batch, mask, kept);
  }
}

/** Keeps the rows in which all columns after the first `count` are true, and drops those columns. */
async function* withoutConditions(batches: AsyncIterable<ColumnBatch>, count: number): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    const mask = new Uint8Array(batch.rows).fill(1);
    for (const condition of batch.columns.slice(count)) mergeMask("and", mask, trueRows(condition, batch.rows));
    const kept = countMask(mask);
    if (kept > 0) yield keepRows({ ...batch, columns: batch.columns.slice(0, count) }, mask, kept);
  }
}

/** Keeps the rows in which any of these columns is non-null. */
async function* rowsWithAny(
  batches: AsyncIterable<ColumnBatch>,
  columns: readonly number[],
): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    const mask = rowsWithValues(batch, columns);
    const kept = countMask(mask);
    if (kept > 0) yield keepRows(batch, mask, kept);
  }
}
