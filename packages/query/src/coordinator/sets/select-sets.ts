import { assert } from "@ringtide/common";
import { calledName, type Expression, fixTime, isAggregate, type SelectStatement, seriesIn } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import { isTime, joinsRows, operandsIn } from "../../expressions/operands.ts";
import { gathersTogether } from "../../functions/aggregates.ts";
import type { ComputeStep, StepBelow } from "../../model.ts";
import { aggregateRows } from "../../operators/aggregate.ts";
import type { AskedRun } from "../../operators/asked-run.ts";
import type { ColumnFill } from "../../operators/fill-column.ts";
import { ruleFor } from "../../operators/fill-rows.ts";
import { type WindowGrid, wholeRange, windowGrid } from "../../operators/window-grid.ts";
import type { PartitionedBatch } from "../../partitions.ts";
import { describeStep } from "../../plan/describe.ts";
import { fillRules } from "../../plan/fill-rules.ts";
import { PlannedItems, type Stages } from "../../plan/items.ts";
import { ALL_TIMES, intersectRanges, NO_TIMES } from "../../ranges.ts";
import type { SetRows } from "../../set-batch.ts";
import type { WindowSpec } from "../../window-spec.ts";
import type { QueryRun } from "../reply.ts";
import type { WatchedSteps } from "../watched-steps.ts";
import { chosenSets, setsWithin } from "./chosen-sets.ts";
import { computeSets } from "./compute.ts";
import { sortEachSet } from "./each-set.ts";
import { addEmptyWindows } from "./empty-windows.ts";
import { fillSets } from "./fill.ts";
import { limitEachSet, limitSets } from "./limits.ts";
import { pickRows } from "./picks.ts";
import { isTag, readSets } from "./read-sets.ts";
import { withRowTimes } from "./row-times.ts";
import { readSubqueries, type SubqueryRows } from "./subqueries.ts";
import { type SetWindows, windowsOfSets, withinRange } from "./windows.ts";

type ByTags = NonNullable<SelectStatement["alignByTags"]>;

export interface SelectedSets extends SetRows {
  readonly isAggregated: boolean;
  readonly windows: WindowSpec | undefined;
  /** What the replicas do, for EXPLAIN. */
  readonly below: readonly StepBelow[];
}

/** Opens the reads of a SELECT with ALIGN BY TAGS, and chains its steps. The result may have hidden columns. */
export async function selectSets(
  run: QueryRun,
  statement: SelectStatement,
  watched: WatchedSteps | undefined,
): Promise<SelectedSets> {
  // Planning a wide statement takes long, and each of its subqueries is planned here too.
  if (run.pacer.isDue) await run.pacer.pace();
  return await new SetSelect(run, statement, await windowsOfSets(run, statement), watched).rows();
}

const CHOOSE_SETS = "choose tag sets";

const ZERO: ColumnFill = {
  type: DataType.INT64,
  method: "value",
  value: { kind: "integer", value: 0n },
  before: undefined,
  after: undefined,
};

function isCount(name: string | undefined): boolean {
  return name?.startsWith("count") === true;
}

/** The steps run in the order of `rows`. Each method adds those that the statement needs. */
class SetSelect {
  readonly #run: QueryRun;
  readonly #statement: SelectStatement;
  readonly #byTags: ByTags;
  readonly #windows: SetWindows;
  readonly #grid: WindowGrid;
  readonly #watched: WatchedSteps | undefined;
  readonly #stages: Stages;
  readonly #isAggregated: boolean;
  /** The time of each set's row, or the hidden item that has it. */
  readonly #rowTime: bigint | number | undefined;
  #rows!: SetRows;
  /** The direction that the rows have so far. */
  #descending = false;

  constructor(run: QueryRun, statement: SelectStatement, windows: SetWindows, watched: WatchedSteps | undefined) {
    const { alignByTags, having } = statement;
    assert(alignByTags !== undefined, "the statement has ALIGN BY TAGS");
    [this.#run, this.#statement, this.#byTags] = [run, statement, alignByTags];
    [this.#windows, this.#watched] = [windows, watched];
    this.#grid = windows.windows === undefined ? wholeRange(ALL_TIMES) : windowGrid(windows.windows);
    const { subqueries, rowTime } = alignByTags;
    const { now } = run.options;
    const items = new PlannedItems(statement.items);
    this.#rowTime =
      rowTime?.kind === "constant" && isTime(rowTime.value)
        ? fixTime(rowTime.value, now)
        : rowTime && items.numberOf(rowTime);
    const operands = [...statement.items.map(({ expression }) => expression), ...(having ? [having] : [])].flatMap(
      operandsIn,
    );
    const isFolded = subqueries === undefined && run.options.computesHere !== true && operands.every(canBeFolded);
    this.#isAggregated = operands.some(({ kind }) => kind === "call");
    this.#stages = items.stages({
      now,
      calledAs: (name, typed) => (run.answers.namesAsTyped ? typed : calledName(name, typed)),
      isReadable: () => isFolded,
      where: subqueries && statement.where,
      having,
      decider: undefined,
    });
  }

  async rows(): Promise<SelectedSets> {
    const { columnLimit, columnOffset = 0, descending } = this.#statement;
    const { pick, countsEmptySets, reversesSets = false } = this.#byTags;
    const { ofRows, compute } = this.#stages;
    const limitsSets = columnLimit !== undefined || columnOffset > 0;
    await this.#read();
    if (limitsSets && countsEmptySets === true)
      this.#add(
        CHOOSE_SETS,
        setsWithin(this.#rows.batches, await chosenSets(this.#run, this.#statement), reversesSets),
      );
    if (ofRows !== undefined) {
      await this.#compute(ofRows.compute);
      const step = { kind: "aggregate", items: ofRows.aggregates, decider: undefined, descending } as const;
      const name = describeStep({ ...step, windows: this.#windows.windows });
      const sparse = { ...step, windows: this.#windows.windows, isSparse: true };
      this.#add(name, aggregateRows(this.#rows, sparse, this.#run as unknown as AskedRun) as SetRows);
    }
    if (this.#isAggregated) this.#completeWindows();
    if (compute !== undefined) await this.#compute(compute);
    if (pick !== undefined) {
      this.#add("pick rows", pickRows(this.#rows, pick, this.#grid, this.#hasWindows, this.#run));
      this.#completeWindows();
    }
    if (limitsSets && countsEmptySets !== true)
      this.#add(CHOOSE_SETS, limitSets(this.#rows.batches, { offset: columnOffset, limit: columnLimit }));
    this.#fill();
    this.#order();
    this.#limit();
    this.#setRowTimes();
    return { ...this.#rows, isAggregated: this.#isAggregated, windows: this.#windows.windows, below: this.#below };
  }

  get #below(): readonly StepBelow[] {
    const items = this.#stages.read.flatMap(({ expression: one }, item) =>
      one.kind === "call" && isAggregate(one.function) ? [{ name: one.function, pattern: item, item }] : [],
    );
    const folds = {
      kind: "windows",
      items,
      windows: this.#windows.windows,
      levels: undefined,
      descending: false,
    } as const;
    return [
      ...(seriesIn(this.#statement.where).length > 0 ? [{ kind: "filter" } as const] : []),
      ...(items.length > 0 ? [folds] : []),
    ];
  }

  get #hasWindows(): boolean {
    return this.#windows.windows !== undefined;
  }

  /** True if a value of the result depends on other rows of it. */
  get #joinsRows(): boolean {
    const computes = this.#stages.compute?.items.some(({ expression }) => joinsRows(expression)) === true;
    return computes || this.#statement.fill.some(({ method }) => method !== "value");
  }

  /** The direction in which the result's rows are computed and filled. */
  get #worksDescending(): boolean {
    return this.#statement.descending && (this.#byTags.followsRowOrder === true || !this.#joinsRows);
  }

  /** The number of rows of each set that the result needs. */
  get #mostRows(): number | undefined {
    const { limit, offset } = this.#statement;
    return limit === undefined ? undefined : offset + limit;
  }

  /** `#mostRows`, if the steps from the computation of the result on neither drop rows nor need later ones. */
  get #mostInputRows(): number | undefined {
    const { compute } = this.#stages;
    const dropsRows = compute?.condition !== undefined || (compute?.needsValue === true && !this.#byTags.keepsNullRows);
    return dropsRows || this.#joinsRows ? undefined : this.#mostRows;
  }

  #add(name: string | undefined, made: SetRows | AsyncGenerator<PartitionedBatch>): void {
    const { columns, batches } = "batches" in made ? made : { columns: this.#rows.columns, batches: made };
    this.#rows = { columns, batches: this.#watched?.count(name, batches) ?? batches };
  }

  async #read(): Promise<void> {
    const { keys, subqueries, pick, reversesSets = false } = this.#byTags;
    const { read: items, ofRows } = this.#stages;
    const reduces = ofRows !== undefined || pick !== undefined;
    const descending = !reduces && this.#worksDescending;
    const read = { items, keys, descending, reversesSets };
    this.#descending = descending;
    if (subqueries !== undefined) {
      const all: SubqueryRows[] = [];
      for (const select of subqueries.selects) {
        const { columns, batches } = await selectSets(this.#run, select, this.#watched);
        all.push({ columns, batches, keys: select.alignByTags?.keys ?? [], descending: select.descending });
      }
      return this.#add("merge subqueries", readSubqueries(all, { ...read, ...subqueries }, this.#run));
    }
    const { from, tagCondition, wildcardTypes, skipped } = this.#statement;
    const rows = await readSets(this.#run, {
      ...read,
      ...{ from, where: this.#where, ...(tagCondition && { tagCondition }), ...(wildcardTypes && { wildcardTypes }) },
      ...(skipped && { skipped }),
      windows: reduces ? undefined : this.#windows.windows,
      mostRows: reduces ? undefined : this.#mostInputRows,
    });
    this.#add("merge by tag set", rows);
  }

  /** Narrows WHERE to the windows, unless an aggregate's input depends on the rows before them. */
  get #where(): Expression | undefined {
    const { where } = this.#statement;
    const looksBack = this.#stages.ofRows?.compute.items.some(({ expression }) => joinsRows(expression));
    if (!this.#hasWindows || looksBack === true) return where;
    const grid = this.#grid;
    const all = grid.count === 0 ? NO_TIMES : { from: grid.first(0), to: grid.last(grid.count - 1) };
    return withinRange(where, intersectRanges(all, this.#windows.range));
  }

  async #compute(step: ComputeStep): Promise<void> {
    const { budget, pacer, answers } = this.#run;
    const tagItems = new Set(this.#stages.read.flatMap(({ expression }, item) => (isTag(expression) ? [item] : [])));
    const needsValue = step.needsValue && this.#byTags.keepsNullRows !== true;
    const options = { budget, pacer, answers, tagItems, descending: this.#descending };
    this.#add(describeStep(step), await computeSets(this.#rows, { ...step, needsValue }, options));
  }

  /** Puts the windows that have points in the direction of the work, and adds the others. */
  #completeWindows(): void {
    const { emptyWindows, pick } = this.#byTags;
    const descending = this.#worksDescending;
    const mostRows = this.#mostInputRows;
    const hasOneRow = !this.#hasWindows && pick === undefined;
    if (descending !== this.#descending && !hasOneRow)
      this.#add("turn to descending time", sortEachSet(this.#rows.batches, descending, mostRows, this.#run));
    this.#descending = hasOneRow ? this.#statement.descending : descending;
    if (this.#hasWindows && emptyWindows !== "none") {
      const firstEmpty = this.#grid.firstEndingFrom(this.#windows.range.from);
      const options = { grid: this.#grid, firstEmpty, descending, mostRows, ...(emptyWindows && { emptyWindows }) };
      this.#add("add empty windows", addEmptyWindows(this.#rows.batches, options, this.#run));
    }
    const zeros = this.#rows.columns.map(({ aggregate }) => (isCount(aggregate) ? ZERO : undefined));
    if (zeros.includes(ZERO)) this.#add(undefined, fillSets(this.#rows, zeros, this.#run));
  }

  #fill(): void {
    const { fill, items } = this.#statement;
    if (fill.length === 0) return;
    const all = fillRules(fill, this.#run.cluster, this.#run.options);
    const rules = this.#rows.columns.map(({ type, item }) => {
      const { expression } = items[item] ?? {};
      const isKept =
        expression === undefined || isTag(expression) || (expression.kind === "call" && isCount(expression.function));
      return isKept ? undefined : ruleFor(all, type);
    });
    this.#add("fill", fillSets(this.#rows, rules, this.#run));
  }

  #order(): void {
    const { descending } = this.#statement;
    if (descending === this.#descending) return;
    this.#add("turn to descending time", sortEachSet(this.#rows.batches, descending, this.#mostRows, this.#run));
  }

  #limit(): void {
    const { offset, limit } = this.#statement;
    if (offset === 0 && limit === undefined) return;
    const name = `${describeStep({ kind: "limit", offset, limit })} of each tag set`;
    this.#add(name, limitEachSet(this.#rows.batches, { offset, limit }, this.#byTags.keys.length === 0));
  }

  #setRowTimes(): void {
    const time = this.#rowTime;
    if (time === undefined || time === 0n) return;
    const column = this.#rows.columns.findIndex(({ item }) => item === time);
    this.#add(undefined, withRowTimes(this.#rows.batches, typeof time === "bigint" ? time : { column }));
  }
}

/** True for an aggregate of a measurement that each replica can compute in part. */
function canBeFolded(operand: Expression): boolean {
  if (operand.kind !== "call" || !isAggregate(operand.function) || gathersTogether(operand.function)) return false;
  return operand.inputs.every((input) => input.kind === "series" && !isTag(input));
}
