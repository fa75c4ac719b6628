import { RingtideError } from "@ringtide/common";
import { callsIn, type Expression, seriesIn } from "@ringtide/sql";
import { type Column, type ColumnBatch, columnAt, emptyColumn, SeriesType } from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import { withNulls } from "../columns.ts";
import { compiledFor } from "../expressions/bind.ts";
import type { BoundExpression, Program, WindowEnds } from "../expressions/bound.ts";
import { type ChoiceCall, columnsIn, withoutChoices } from "../expressions/choice-calls.ts";
import { combinationsOf, countCombinations } from "../expressions/combinations.ts";
import { followsFirstSeries, isSingleName } from "../expressions/held.ts";
import { type NameStyle, nameOf } from "../expressions/name.ts";
import { joinsRows, operandsIn, usesGaps } from "../expressions/operands.ts";
import { programOf } from "../expressions/program.ts";
import { runAll } from "../expressions/run.ts";
import { POINT_ITEM } from "../held-model.ts";
import type { ComputedItem, ComputeStep, RowColumn, Rows, Source } from "../model.ts";
import { filterPartitions, type PartitionedBatch, partitioned, splitBatch } from "../partitions.ts";
import { COLUMN_BYTES } from "../series.ts";
import type { Work } from "../work.ts";
import { addChoices, programInput } from "./choices.ts";
import { checkAlias, noRows } from "./columns.ts";
import type { StepContext } from "./context.ts";
import { checkCondition, conditionsMask, mergeMask, rowsWithValues } from "./filter.ts";
import { combinationsByDevice, missingColumn, type ReadColumn, withFirstSeries } from "./held/combinations.ts";
import { rowsPerBatch } from "./merge.ts";
import { Parts } from "./parts.ts";
import { windowEndsOf } from "./window-ends.ts";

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
  const heldFilter = rows.columns.at(-1)?.item === POINT_ITEM ? step.condition : undefined;
  const { computed, calls } = await columnsOfItems(rows.columns, step.items, run, heldFilter);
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
  if (observe !== undefined && !filtersLast) batches = observe(batches, results);
  if (calls.length > 0) {
    batches = addChoices(batches, calls, {
      types: rows.columns.map(({ type }) => type),
      needed: new Set((filtersLast ? computed : results).flatMap(({ reads }) => reads)),
      keepsRows: !step.needsValue || step.items.some(({ expression }) => usesGaps(expression)),
      descending: step.descending === true,
      hasTime: step.hasTime !== false,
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

export interface ComputedColumn {
  readonly column: RowColumn;
  readonly program: Program;
  /** The indexes of the columns that it reads. The columns of choice calls are numbered after the input columns. */
  readonly reads: readonly number[];
  /** The index of the input column of each operand. */
  readonly operandPlaces: readonly number[];
}

interface ComputedColumns {
  readonly computed: readonly ComputedColumn[];
  /** The calls in these columns that depend on other rows. */
  readonly calls: readonly ChoiceCall[];
}

/** Compiles the items in order, with one column per combination of an item's operand columns. */
async function columnsOfItems(
  columns: readonly RowColumn[],
  items: readonly ComputedItem[],
  {
    budget,
    pacer,
    source,
  }: Pick<StepContext, "budget" | "pacer"> & { readonly source: Pick<Source, "rules" | "windows"> },
  heldFilter?: number,
): Promise<ComputedColumns> {
  const read = columns.map((column, at): ReadColumn => ({ ...column, at }));
  const ofItems = Map.groupBy(read, ({ item }) => item);
  const windowEnds = source.windows && windowEndsOf(source.windows);
  const calls: ChoiceCall[] = [];
  const computed: ComputedColumn[] = [];
  for (const [number, item] of items.entries()) {
    // Without a column for a path that matches nothing, the condition would have no combinations, and pass every row.
    const unmatched = number === heldFilter ? [missingColumn("")] : [];
    const lists = item.operands.map((operand) => ofItems.get(operand) ?? unmatched);
    const ofDevices = deviceCombinations(item, lists, budget);
    const count = ofDevices?.length ?? countCombinations(lists);
    checkAlias(item.alias, count);
    reserveColumns(count, budget);
    for (const combination of ofDevices ?? inOrderOfPrefixes(lists)) {
      if (pacer.isDue) await pacer.pace();
      const made = computedColumn(item, number, combination, {
        firstPlace: read.length + calls.length,
        style: source.rules,
        windowEnds,
        points: item.isOnlyAtPoints === true ? ofItems.get(POINT_ITEM)?.[0] : undefined,
      });
      computed.push(made);
      calls.push(...made.calls);
    }
  }
  return { computed, calls };
}

/** Checks the number of columns against the budget before any is created. */
function reserveColumns(count: number, budget: MemoryBudget): void {
  if (count * COLUMN_BYTES > budget.maxBytes - budget.usedBytes) {
    throw new RingtideError(
      "QUERY_TOO_LARGE",
      `an expression stands for ${count} combinations of series: select fewer series, or use ALIGN BY DEVICE`,
    );
  }
  budget.reserve(count * COLUMN_BYTES);
}

export interface Combination {
  readonly operands: readonly ReadColumn[];
  /** The index of the combination of FROM paths. */
  readonly prefix: number;
  readonly needsFirstOperand?: boolean;
}

/** Yields the operand combinations, ordered first by FROM paths and then by the series within them. */
export function* inOrderOfPrefixes(lists: readonly (readonly ReadColumn[])[]): Generator<Combination> {
  const byPrefix = lists.map((list) => [...Map.groupBy(list, ({ prefix = 0 }) => prefix).values()]);
  let prefix = 0;
  for (const parts of combinationsOf(byPrefix)) {
    for (const operands of combinationsOf(parts)) yield { operands, prefix };
    prefix++;
  }
}

/** True for coalesce of series that are aligned by time. A device must not fill its gaps from all other matches of FROM. */
function coalescesSeries(expression: Expression, lists: readonly (readonly ReadColumn[])[]): boolean {
  return (
    callsIn(expression).some((call) => call.function === "coalesce") &&
    operandsIn(expression).every((operand) => operand.kind === "series" && isSingleName(operand.path)) &&
    lists.every((columns) => columns.every(({ key }) => key.startsWith("root.")))
  );
}

/** Returns undefined unless the item has several operands, and has coalesce or is the argument of a held aggregate. */
function deviceCombinations(
  { expression }: ComputedItem,
  lists: readonly (readonly ReadColumn[])[],
  budget: MemoryBudget,
): readonly Combination[] | undefined {
  const first = lists.length > 1 ? operandsIn(expression)[0] : undefined;
  if (first?.kind !== "series") return undefined;
  if (first.path.holding?.isPerDevice !== true && !coalescesSeries(expression, lists)) return undefined;
  const needsFirstOperand = followsFirstSeries(expression);
  const all = combinationsByDevice(seriesIn(expression), lists);
  // One more than fit, so that the caller refuses them.
  const some = (needsFirstOperand ? withFirstSeries(all) : all).take(budget.maxBytes / COLUMN_BYTES + 1);
  return Array.from(some, (operands) => ({ operands, prefix: operands[0]?.prefix ?? 0, needsFirstOperand }));
}

interface ColumnOptions {
  /** The position of the next column that a choice call adds. */
  readonly firstPlace: number;
  readonly style: NameStyle;
  readonly windowEnds: WindowEnds | undefined;
  /** If set, the result is null where this column is false. */
  readonly points: ReadColumn | undefined;
}

function computedColumn(
  { expression, alias, isHidden, typeIfMissing }: ComputedItem,
  item: number,
  { operands, prefix, needsFirstOperand }: Combination,
  { firstPlace, style, windowEnds, points }: ColumnOptions,
): ComputedColumn & { readonly calls: readonly ChoiceCall[] } {
  const typed = operands.map((operand) => {
    const isOther = operand.isMissing === true && typeIfMissing !== undefined;
    return isOther ? { ...operand, type: SeriesType[typeIfMissing] } : operand;
  });
  const compile = (bound: BoundExpression) => {
    // A function of a missing series is missing too, and as a condition it must be BOOLEAN.
    const isCondition = bound.kind === "missing" && typeIfMissing === "BOOLEAN";
    const { rest, calls } = withoutChoices(isCondition ? { ...bound, type: SeriesType.BOOLEAN } : bound, firstPlace);
    const program = points === undefined ? programOf(rest) : onlyAtPoints(programOf(rest), points.at);
    const reads = points === undefined ? columnsIn(rest) : [...columnsIn(rest), points.at];
    return { program, reads, calls, isMissing: rest.kind === "missing" };
  };
  const compiled = compiledFor(expression, typed, compile, windowEnds);
  const key = nameOf(
    expression,
    operands.map(({ name }) => name),
    style,
  );
  const { isMissing, ...computed } = compiled;
  const { type } = computed.program;
  const named = { name: alias ?? key, key, item, prefix, type, aggregate: undefined };
  return {
    column: { ...named, isHidden, isMissing, operands, needsFirstOperand },
    operandPlaces: operands.map(({ at }) => at),
    ...computed,
  };
}

/** CASE would do the same, but convert integers to DOUBLE. `flags` is the position of the column of POINT_ITEM. */
function onlyAtPoints(program: Program, flags: number): Program {
  return { type: program.type, begin: () => runAtPoints.bind(undefined, program.begin(), flags) };
}

function* runAtPoints(run: ReturnType<Program["begin"]>, flags: number, batch: ColumnBatch): Work<Column> {
  return withNulls(yield* run(batch), columnAt(batch, flags).values as Uint8Array);
}
