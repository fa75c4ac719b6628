/* Compiles a `compute` step: a column for each combination of an item's operands, and the rows that each one sees. */

import { RingtideError } from "@ringtide/common";
import { callsIn, seriesIn } from "@ringtide/sql";
import { type Column, type ColumnBatch, columnAt, SeriesType } from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import { withNulls } from "../columns.ts";
import { compiledFor } from "../expressions/bind.ts";
import type { BoundExpression, Program, WindowEnds } from "../expressions/bound.ts";
import { type ChoiceCall, columnsIn, withoutChoices } from "../expressions/choice-calls.ts";
import { agreeingCombinations, combinationsOf, countCombinations } from "../expressions/combinations.ts";
import { followsFirstSeries, isSingleName } from "../expressions/held.ts";
import { jointMatch, MatchIndex, matchKey, matchOfFrom } from "../expressions/matches.ts";
import { nameOf } from "../expressions/name.ts";
import { hasValueWithoutSeries, propagatesNull } from "../expressions/nulls.ts";
import { joinsRows, operandsIn, seesEmptyRows } from "../expressions/operands.ts";
import { programOf } from "../expressions/program.ts";
import { POINT_ITEM } from "../held-model.ts";
import type { ComputedItem, ComputeStep, Match, RowColumn } from "../model.ts";
import { COLUMN_BYTES } from "../series.ts";
import type { Work } from "../work.ts";
import { checkAlias } from "./columns.ts";
import type { StepContext } from "./context.ts";
import { type ComputedMask, checkCondition, conditionsMask } from "./filter.ts";
import {
  combinationsByDevice,
  lacksAllOperands,
  missingColumn,
  type ReadColumn,
  withFirstSeries,
} from "./held/combinations.ts";
import { isHeld, MatchRows, onlyInRows, type RowFilter, type RowKind } from "./match-rows.ts";
import { windowEndsOf } from "./window-ends.ts";

export interface ComputedColumn {
  readonly column: RowColumn;
  readonly program: Program;
  /** The indexes of the columns that it reads: the inputs, then the flags of `MatchRows`, then the choice calls. */
  readonly reads: readonly number[];
  /** The index of the input column of each operand. */
  readonly operandPlaces: readonly number[];
}

interface CompiledStep {
  readonly results: readonly ComputedColumn[];
  readonly conditions: readonly ComputedColumn[];
  /** The calls in these columns that depend on other rows. */
  readonly calls: readonly ChoiceCall[];
  /** Drops the rows that no column needs, and adds `flagCount` columns. Undefined if all columns see all rows. */
  readonly filter: RowFilter | undefined;
  readonly flagCount: number;
}

export interface Combination {
  readonly operands: readonly ReadColumn[];
  /** The index of the combination of FROM paths. */
  readonly prefix: number;
  readonly match?: Match | undefined;
  readonly needsFirstOperand?: boolean;
}

interface PlannedColumn extends Combination {
  readonly item: number;
  /** If set, the column sees only the rows in which the column at this position is true. */
  readonly flags?: number | undefined;
}

/** With `filtersLast`, the choice calls run before `filter`, and see all rows. */
export async function compileStep(
  columns: readonly RowColumn[],
  step: ComputeStep,
  run: StepContext,
  filtersLast: boolean,
): Promise<CompiledStep> {
  const { source, pacer } = run;
  const inputs = columns.map((column, at): ReadColumn => ({ ...column, at }));
  const filter = step.isWhere === true ? source.matchFilter : undefined;
  const hasCondition = step.condition !== undefined || filter !== undefined;
  const rows = new MatchRows(inputs, step, pacer);
  const planned: PlannedColumn[] = [];
  for (const column of plannedColumns(inputs, step, run.budget)) {
    if (pacer.isDue) await pacer.pace();
    const { match, item } = column;
    if (match !== undefined) rows.add(match);
    const kind = rows.hasSeveralMatches
      ? rowKindOf(column, step.items[item] as ComputedItem, step, hasCondition)
      : undefined;
    planned.push({ ...column, flags: match && kind && rows.flagsOf(match, kind) });
  }
  // A column of full paths has the rows of all matches.
  if (planned.some(({ match, operands }) => match === undefined && operands.some(({ item }) => item >= 0)))
    for (const { match } of inputs) if (match !== undefined) rows.add(matchOfFrom(match));

  const compiler = new ColumnCompiler(inputs, step, run, { flagCount: rows.flagCount, filtersLast });
  const results: ComputedColumn[] = [];
  for (const column of planned) {
    if (pacer.isDue) await pacer.pace();
    const compiled = compiler.compile(column);
    // Such a column has no values, and its type may not be that of the other devices.
    const isVoid = step.items[column.item]?.allowsMissingOperands === true && compiled.column.isMissing === true;
    if (!isVoid || column.operands.every(({ at }) => at >= 0)) results.push(compiled);
  }
  const conditionOf = step.condition === undefined ? undefined : compiler.conditionOf.bind(compiler, step.condition);
  return {
    results,
    filter: await rows.compile({ conditionOf, filter }),
    conditions: compiler.conditions,
    calls: compiler.calls,
    flagCount: rows.flagCount,
  };
}

/** Yields the columns of the items other than the condition, in order. */
function* plannedColumns(
  inputs: readonly ReadColumn[],
  { items, condition }: ComputeStep,
  budget: MemoryBudget,
): Generator<PlannedColumn> {
  const ofItems = Map.groupBy(inputs, ({ item }) => item);
  const read = new Set(items.flatMap(({ operands }, item) => (item === condition ? [] : operands)));
  const selected = inputs.filter(({ item }) => read.has(item));
  const matchesOfItems: (readonly (Match | undefined)[])[] = [];
  for (const [number, item] of items.entries()) {
    if (number === condition) continue;
    const lists = item.operands.map((operand) => ofItems.get(operand) ?? []);
    const matches = item.followsItem === undefined ? undefined : matchesOfItems[item.followsItem];
    const combinations = combinationsOfItem(item, lists, budget, selected);
    const own = matches === undefined ? combinations : inEachMatch(combinations, matches, budget);
    matchesOfItems[number] = own.map(({ match }) => match);
    for (const combination of own) yield { ...combination, item: number };
  }
}

/** Repeats the combinations, which have been charged once, for each distinct match. */
function inEachMatch(
  combinations: readonly Combination[],
  matches: readonly (Match | undefined)[],
  budget: MemoryBudget,
): readonly Combination[] {
  const distinct = [...new Map(matches.map((match) => [matchKey(match), match])).values()];
  reserveColumns(Math.max(0, distinct.length - 1) * combinations.length, budget);
  return distinct.flatMap((match) => combinations.map((combination) => ({ ...combination, match })));
}

/** Returns the rows that a column must be limited to, or undefined if it is null in all others anyway. */
function rowKindOf(
  { operands }: Combination,
  { expression, isOnlyAtPoints, followsItem }: ComputedItem,
  { items, ofPoints, needsValue }: ComputeStep,
  hasCondition: boolean,
): RowKind | undefined {
  const readsIntervals = isOnlyAtPoints !== true && items.some((item) => item.isOnlyAtPoints !== undefined);
  // In raw rows, the purpose of `locf` is to have a value in the rows of other series.
  const carriesValues = needsValue && operands.every(isHeld) && !joinsRows(expression);
  // Unlike a time-weighted aggregate, these would count an instant at which only another device has a point.
  if (readsIntervals && seriesIn(expression)[0]?.holding?.isOverTime === true) return "ownOrInterval";
  if (ofPoints !== true || readsIntervals || carriesValues) return hasCondition ? "passing" : undefined;
  return hasCondition || followsItem !== undefined || operands.some(isHeld) || seesEmptyRows(expression)
    ? "own"
    : undefined;
}

/** Lists the combinations of an item's operand columns, and charges their memory. */
function combinationsOfItem(
  item: ComputedItem,
  lists: readonly (readonly ReadColumn[])[],
  budget: MemoryBudget,
  selected: readonly ReadColumn[] = [],
): readonly Combination[] {
  // One more than fit, so that they are refused.
  const maxCount = Math.floor(budget.maxBytes / COLUMN_BYTES) + 1;
  const paired =
    deviceCombinations(item, lists, selected) ?? (hasMatches(lists) ? combinationsWithinMatches(lists) : undefined);
  const some = paired?.take(maxCount).toArray();
  const count = some?.length ?? countCombinations(lists);
  checkAlias(item.alias, count);
  reserveColumns(count, budget, some?.length === maxCount);
  return some ?? Array.from(inOrderOfPrefixes(lists));
}

/** Checks the number of columns against the budget before any is compiled. */
function reserveColumns(count: number, budget: MemoryBudget, mayBeMore = false): void {
  if (count * COLUMN_BYTES > budget.maxBytes - budget.usedBytes) {
    throw new RingtideError(
      "QUERY_TOO_LARGE",
      `an expression stands for ${count}${mayBeMore ? " or more" : ""} combinations of series: select fewer series, or use ALIGN BY DEVICE`,
    );
  }
  budget.reserve(count * COLUMN_BYTES);
}

function hasMatches(lists: readonly (readonly ReadColumn[])[]): boolean {
  return lists.some((columns) => columns.some(({ match }) => match !== undefined));
}

/** Yields the combinations of the operands of one call. */
export function operandCombinations(lists: readonly (readonly ReadColumn[])[]): Iterable<Combination> {
  return hasMatches(lists) ? combinationsWithinMatches(lists) : inOrderOfPrefixes(lists);
}

function* combinationsWithinMatches(lists: readonly (readonly ReadColumn[])[]): Generator<Combination> {
  for (const operands of agreeingCombinations(lists)) {
    const { prefix = 0 } = operands.find(({ match }) => match !== undefined) ?? {};
    yield { operands, prefix, match: jointMatch(operands) };
  }
}

/** Yields all combinations, ordered first by FROM paths and then by the series within them. */
function* inOrderOfPrefixes(lists: readonly (readonly ReadColumn[])[]): Generator<Combination> {
  const byPrefix = lists.map((list) => [...Map.groupBy(list, ({ prefix = 0 }) => prefix).values()]);
  let prefix = 0;
  for (const parts of combinationsOf(byPrefix)) {
    for (const operands of combinationsOf(parts)) yield { operands, prefix };
    prefix++;
  }
}

/** True if the operands are series that are aligned by time, and a device that lacks one of them still has a column. */
function keepsIncompleteDevices(
  { expression, allowsMissingOperands }: ComputedItem,
  lists: readonly (readonly ReadColumn[])[],
): boolean {
  const isAllowed = allowsMissingOperands === true && hasMatches(lists);
  return (
    (isAllowed || callsIn(expression).some((call) => call.function === "coalesce")) &&
    operandsIn(expression).every((operand) => operand.kind === "series" && isSingleName(operand.path)) &&
    lists.every((columns) => columns.every(({ key }) => key.startsWith("root.")))
  );
}

/** Returns undefined unless a device may lack operands of the item, or it is the argument of a held aggregate. */
function deviceCombinations(
  item: ComputedItem,
  lists: readonly (readonly ReadColumn[])[],
  selected: readonly ReadColumn[],
): IteratorObject<Combination> | undefined {
  const { expression, allowsMissingOperands = false } = item;
  const needsSeries = !allowsMissingOperands || !hasValueWithoutSeries(expression);
  const first = lists.length > 1 || !needsSeries ? operandsIn(expression)[0] : undefined;
  if (first?.kind !== "series") return undefined;
  if (first.path.holding?.isPerDevice !== true && !keepsIncompleteDevices(item, lists)) return undefined;
  const needsFirstOperand = !allowsMissingOperands && followsFirstSeries(expression);
  const all = combinationsByDevice(seriesIn(expression), lists, allowsMissingOperands ? selected : []).filter(
    (operands) => !needsSeries || !lacksAllOperands({ operands }),
  );
  return (needsFirstOperand ? withFirstSeries(all) : all).map((operands) => {
    return { operands, prefix: operands[0]?.prefix ?? 0, match: jointMatch(operands), needsFirstOperand };
  });
}

function* noRowPasses({ rows }: ColumnBatch): Work<Uint8Array> {
  yield;
  return new Uint8Array(rows);
}

/** Compiles columns, and collects their choice calls. */
class ColumnCompiler {
  readonly calls: ChoiceCall[] = [];
  readonly conditions: ComputedColumn[] = [];
  readonly #step: ComputeStep;
  readonly #run: StepContext;
  readonly #ofItems: ReadonlyMap<number, readonly ReadColumn[]>;
  /** The position of the column of the first choice call. */
  readonly #firstCall: number;
  readonly #filtersLast: boolean;
  readonly #windowEnds: WindowEnds | undefined;
  /** If true, a series that does not exist is null in the condition. Otherwise all rows pass, as in IoTDB. */
  readonly #testsMissing: boolean;
  readonly #indexes = new Map<number, MatchIndex<ReadColumn>>();
  /** By the positions of the operands' columns. */
  readonly #masks = new Map<string, ComputedMask>();

  constructor(
    inputs: readonly ReadColumn[],
    step: ComputeStep,
    run: StepContext,
    { flagCount, filtersLast }: { readonly flagCount: number; readonly filtersLast: boolean },
  ) {
    this.#step = step;
    this.#run = run;
    this.#ofItems = Map.groupBy(inputs, ({ item }) => item);
    this.#firstCall = inputs.length + flagCount;
    this.#filtersLast = filtersLast;
    this.#windowEnds = run.source.windows && windowEndsOf(run.source.windows);
    this.#testsMissing = this.#ofItems.has(POINT_ITEM) || !run.source.rules.joinsDevices;
  }

  /** Returns the function that evaluates the item for a match. It must be true for all combinations within that. */
  async conditionOf(item: number, match: Match | undefined): Promise<ComputedMask> {
    const { budget, pacer } = this.#run;
    const condition = this.#step.items[item] as ComputedItem;
    const lists = condition.operands.map((operand) => this.#columnsOf(operand, match));
    const key = lists.map((columns) => columns.map(({ at }) => at).join()).join(" ");
    const known = this.#masks.get(key);
    if (known !== undefined) return known;
    const programs: Program[] = [];
    for (const combination of combinationsOfItem(condition, lists, budget)) {
      if (pacer.isDue) await pacer.pace();
      const compiled = this.compile({ ...combination, item });
      checkCondition(compiled.column, this.#step.isWhere === true ? "WHERE" : "HAVING");
      this.conditions.push(compiled);
      programs.push(compiled.program);
    }
    const mask = programs.length === 0 && hasMatches(lists) ? noRowPasses : conditionsMask("and", programs);
    this.#masks.set(key, mask);
    return mask;
  }

  #columnsOf(operand: number, match: Match | undefined): readonly ReadColumn[] {
    const index = this.#indexes.get(operand) ?? new MatchIndex(this.#ofItems.get(operand) ?? []);
    this.#indexes.set(operand, index);
    const columns = index.agreeingWith(match);
    return columns.length === 0 && this.#testsMissing ? [missingColumn("")] : columns;
  }

  compile({ item, operands, prefix, match, needsFirstOperand, flags }: PlannedColumn): ComputedColumn {
    const { expression, alias, isHidden, typeIfMissing, isOnlyAtPoints } = this.#step.items[item] as ComputedItem;
    const typed = operands.map((operand) => {
      const isOther = operand.isMissing === true && typeIfMissing !== undefined;
      return isOther ? { ...operand, type: SeriesType[typeIfMissing] } : operand;
    });
    const split = (bound: BoundExpression) => {
      // A function of a missing series is missing too, and as a condition it must be BOOLEAN.
      const isCondition = bound.kind === "missing" && typeIfMissing === "BOOLEAN";
      const whole = isCondition ? { ...bound, type: SeriesType.BOOLEAN } : bound;
      const { rest, calls } = withoutChoices(whole, this.#firstCall + this.calls.length);
      return { program: programOf(rest), reads: columnsIn(rest), calls, isMissing: rest.kind === "missing" };
    };
    const { calls, isMissing, ...compiled } = compiledFor(expression, typed, split, this.#windowEnds);
    const callFlags = this.#filtersLast ? undefined : flags;
    for (const call of calls) this.calls.push(callFlags === undefined ? call : callInRows(call, callFlags));
    let { program, reads } = compiled;
    // The flags would make `top_k` and others buffer the rows.
    const followsCalls = !this.#filtersLast && reads.every((at) => at >= this.#firstCall) && propagatesNull(expression);
    if (flags !== undefined && !followsCalls) {
      program = onlyInRows(program, flags, reads);
      if (!this.#filtersLast) reads = [...reads, flags];
    }
    const points = isOnlyAtPoints === true ? this.#ofItems.get(POINT_ITEM)?.[0] : undefined;
    const key = nameOf(
      expression,
      operands.map(({ name }) => name),
      this.#run.source.rules,
    );
    const { type, hasFloats } = compiled.program;
    const named = { name: alias ?? key, key, item, prefix, type, hasFloats, aggregate: undefined };
    return {
      column: { ...named, isHidden, isMissing, operands, needsFirstOperand, match },
      operandPlaces: operands.map(({ at }) => at),
      program: points === undefined ? program : onlyAtPoints(program, points.at),
      reads: points === undefined ? reads : [...reads, points.at],
    };
  }
}

function callInRows(call: ChoiceCall, flags: number): ChoiceCall {
  return { ...call, input: onlyInRows(call.input, flags, call.reads), reads: [...call.reads, flags], flags };
}

/** CASE would do the same, but convert integers to DOUBLE. `flags` is the position of the column of POINT_ITEM. */
function onlyAtPoints(program: Program, flags: number): Program {
  return { type: program.type, begin: () => runAtPoints.bind(undefined, program.begin(), flags) };
}

function* runAtPoints(run: ReturnType<Program["begin"]>, flags: number, batch: ColumnBatch): Work<Column> {
  return withNulls(yield* run(batch), columnAt(batch, flags).values as Uint8Array);
}
