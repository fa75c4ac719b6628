import { RingtideError } from "@ringtide/common";
import { type Column, columnAt, concatBatches, emptyColumn, isPresent, sliceBatch } from "@ringtide/tsfile";
import type { AnswerStyle } from "../../api.ts";
import type { QueryPacer } from "../../budget.ts";
import { spreadColumn } from "../../columns.ts";
import type { Program } from "../../expressions/bound.ts";
import type { ChoiceCall } from "../../expressions/choice-calls.ts";
import { joinsRows } from "../../expressions/operands.ts";
import { runAll } from "../../expressions/run.ts";
import { NEIGHBOUR_FUNCTIONS, type NeighbourFunctionName } from "../../functions/neighbour-functions.ts";
import type { Alongside } from "../../functions/neighbours/neighbours.ts";
import { AVERAGE_FEWER, heldBytesOf } from "../../functions/neighbours/running-sums.ts";
import { timeColumn } from "../../functions/times.ts";
import type { ComputeStep } from "../../model.ts";
import { columnsOfItems } from "../../operators/computed-columns.ts";
import { checkCondition, conditionsMask } from "../../operators/expression-filter.ts";
import { rowsWithValues } from "../../operators/filter.ts";
import { rowsPerBatch } from "../../operators/merge.ts";
import { Parts } from "../../operators/parts.ts";
import { filterPartitions, type PartitionedBatch, splitBatch, startOf } from "../../partitions.ts";
import type { SetRows, TagSet } from "../../set-batch.ts";
import type { SetRun } from "./each-set.ts";

export interface ComputeOptions extends SetRun {
  readonly answers: AnswerStyle;
  /** The items of the input that are tags. A value computed only from them does not keep a row. */
  readonly tagItems: ReadonlySet<number>;
  /** True if the rows descend in time. */
  readonly descending: boolean;
}

/** Like `computeColumns`, for batches with many sets. Functions of preceding rows restart in each set. */
export async function computeSets(rows: SetRows, step: ComputeStep, options: ComputeOptions): Promise<SetRows> {
  const { budget, pacer, answers, tagItems } = options;
  const { computed, calls } = await columnsOfItems(rows.columns, step.items, { budget, pacer, source: { answers } });
  const { results = [], conditions = [] } = Object.groupBy(computed, ({ column }) =>
    column.item === step.condition ? "conditions" : "results",
  );
  for (const { column } of conditions) checkCondition(column, step.isWhere === true ? "WHERE" : "HAVING");
  budget.reserve(heldBytesOf(calls), AVERAGE_FEWER);
  const tests = conditions.map(({ program }) => program);
  const judgesLast = step.items.some(({ expression }, item) => item === step.condition && joinsRows(expression));
  let batches = inParts(rows.batches, rowsPerBatch(rows.columns.length + computed.length + calls.length));
  if (tests.length > 0 && !judgesLast) batches = rowsWhere(batches, tests, pacer);
  const makers = calls.map((call) => columnMaker(call, options));
  if (makers.length > 0) batches = withColumns(batches, makers);
  if (judgesLast) batches = rowsWhere(batches, tests, pacer);
  const valued = results.flatMap(({ column: { isHidden, operands = [] } }, at) =>
    isHidden === true || operands.every(({ item }) => tagItems.has(item)) ? [] : [at],
  );
  const programs = results.map(({ program }) => program);
  return {
    columns: results.map(({ column }) => column),
    batches: computedRows(batches, programs, step.needsValue ? valued : undefined, pacer),
  };
}

/** Splits batches, because a statement may compute many more columns than it reads. */
async function* inParts(batches: AsyncIterable<PartitionedBatch>, mostRows: number): AsyncGenerator<PartitionedBatch> {
  for await (const batch of batches) yield* splitBatch(batch, mostRows);
}

async function* rowsWhere(
  batches: AsyncIterable<PartitionedBatch>,
  conditions: readonly Program[],
  pacer: QueryPacer,
): AsyncGenerator<PartitionedBatch> {
  const judge = conditionsMask("and", conditions);
  const parts = new Parts(pacer);
  for await (const batch of batches) {
    const kept = filterPartitions(batch, await parts.mask(batch, judge));
    if (kept.rows > 0) yield kept;
  }
}

/** With `valued`, keeps only the rows in which one of these columns has a value. */
async function* computedRows(
  batches: AsyncIterable<PartitionedBatch>,
  programs: readonly Program[],
  valued: readonly number[] | undefined,
  pacer: QueryPacer,
): AsyncGenerator<PartitionedBatch> {
  const runs = programs.map((program) => program.begin());
  const parts = new Parts(pacer);
  for await (const batch of batches) {
    const all = { ...batch, columns: await parts.columns(batch, (part) => runAll(runs, part)) };
    const kept = valued === undefined ? all : filterPartitions(all, rowsWithValues(all, valued));
    if (kept.rows > 0) yield kept;
  }
}

/** These would divide by zero, or subtract the values of different devices, if a time repeated. */
const ONE_ROW_PER_TIME: ReadonlySet<string> = new Set([
  "derivative",
  "non_negative_derivative",
  "difference",
  "non_negative_difference",
  "diff",
]);

type ColumnMaker = (batch: PartitionedBatch) => Promise<Column>;

/** Appends columns, each of which may read the earlier ones. A generator for each would overflow the stack. */
async function* withColumns(
  batches: AsyncIterable<PartitionedBatch>,
  makers: readonly ColumnMaker[],
): AsyncGenerator<PartitionedBatch> {
  for await (const batch of batches) {
    const wider = { ...batch, columns: [...batch.columns] };
    for (const make of makers) wider.columns.push(await make(wider));
    yield wider;
  }
}

/** Computes a function of preceding rows, for one batch after the other. */
function columnMaker(
  { function: name, parameters, input, type }: ChoiceCall,
  { pacer, descending }: ComputeOptions,
): ColumnMaker {
  if (!(name in NEIGHBOUR_FUNCTIONS))
    throw new RingtideError("UNSUPPORTED", `ALIGN BY TAGS does not support ${name}: use ALIGN BY DEVICE`);
  const runs = [input.begin()];
  const parts = new Parts(pacer);
  const firsts = ONE_ROW_PER_TIME.has(name) ? new FirstOfEachTime() : undefined;
  let current: { readonly set: TagSet; readonly compute: Alongside } | undefined;
  const computed = async (batch: PartitionedBatch): Promise<Column> => {
    const inputs = { ...batch, times: undefined, columns: [columnAt(batch, 0), timesInRowOrder(batch, descending)] };
    const made = [];
    for (const [at, set] of batch.partitions.entries()) {
      if (pacer.isDue) await pacer.pace();
      if (current?.set !== set)
        current = { set, compute: NEIGHBOUR_FUNCTIONS[name as NeighbourFunctionName](parameters) };
      const own = sliceBatch(inputs, startOf(batch, at), batch.ends[at] as number);
      made.push({ ...own, columns: [current.compute(columnAt(own, 0), () => columnAt(own, 1))] });
    }
    return made.length === 0 ? emptyColumn(type, 0) : columnAt(concatBatches(made), 0);
  };
  return async (batch) => {
    const all = { ...batch, columns: await parts.columns(batch, (part) => runAll(runs, part)) };
    const mask = firsts?.maskOf(all);
    if (mask === undefined) return await computed(all);
    const rows = Int32Array.from(mask.keys().filter((row) => mask[row] === 1));
    return spreadColumn(await computed(filterPartitions(all, mask)), rows, batch.rows);
  };
}

/** The functions expect ascending times, so descending ones are mirrored. */
function timesInRowOrder(batch: PartitionedBatch, descending: boolean): Column {
  const times = timeColumn(batch);
  if (descending) (times.values as BigInt64Array).set((times.values as BigInt64Array).map((time) => ~time));
  return times;
}

/** Finds the values for which an earlier one of their set has the same time. They are left out, and so are no gaps. */
class FirstOfEachTime {
  #set: TagSet | undefined;
  #base: bigint | undefined;
  #offset = Number.NaN;

  /** Returns 1 for each row to keep, or undefined if all are kept. The values are in the first column. */
  maskOf(batch: PartitionedBatch): Uint8Array | undefined {
    const { rows, times, partitions: sets, ends } = batch;
    const column = columnAt(batch, 0);
    const mask = new Uint8Array(rows).fill(1);
    if (times.base !== this.#base) [this.#base, this.#offset] = [times.base, Number.NaN];
    for (let at = 0, row = 0; at < sets.length; at++) {
      if (sets[at] !== this.#set) [this.#set, this.#offset] = [sets[at], Number.NaN];
      for (const end = ends[at] as number; row < end; row++) {
        if (!isPresent(column, row)) continue;
        if (times.offsets[row] === this.#offset) mask[row] = 0;
        this.#offset = times.offsets[row] as number;
      }
    }
    return mask.includes(0) ? mask : undefined;
  }
}
