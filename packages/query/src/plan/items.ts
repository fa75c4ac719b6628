import { assert } from "@ringtide/common";
import {
  type AggregateName,
  type Call,
  type Expression,
  entryOf,
  isAggregate,
  isGroupKey,
  mapSeries,
  NOWHERE,
  type PathText,
  type SelectItem,
  seriesIn,
} from "@ringtide/sql";
import { isHeldAggregate, splitLastNode } from "../expressions/held.ts";
import { takesNull } from "../expressions/nulls.ts";
import { operandsIn, seesEmptyRows, withFixedTimes } from "../expressions/operands.ts";
import { needsCoordinator } from "../functions/aggregates.ts";
import { integratesIntervals, LENGTH_ITEM } from "../held-model.ts";
import type { AggregateOfComputed, ComputedItem, ComputeStep, GroupKey } from "../model.ts";
import { isFullPath } from "../series.ts";
import type { HeldPlanner } from "./held.ts";

/** The stages that turn the columns that are read into the result columns of a SELECT. */
export interface Stages {
  /** The series, or aggregates of series, to read. */
  readonly read: readonly SelectItem[];
  /** The expressions to compute per input row, and the aggregates over them. */
  readonly ofRows?: {
    readonly compute: ComputeStep;
    readonly aggregates: readonly AggregateOfComputed[];
    /** The item of `compute` that determines window boundaries. */
    readonly decider: number | undefined;
    readonly keys: readonly GroupKey[] | undefined;
  };
  /** The expressions to compute per result row. If omitted, the columns pass through unchanged. */
  readonly compute?: ComputeStep;
}

export interface StageOptions {
  /** The value of `now()`. */
  readonly now: bigint;
  /** Returns an aggregate's name as it appears in column names. */
  readonly calledAs: (name: AggregateName, typed: string) => string;
  /** True if the aggregate can be read directly, rather than computed from rows. */
  readonly isReadable: (name: AggregateName) => boolean;
  /** The WHERE condition, if the replicas do not evaluate it. */
  readonly where: Expression | undefined;
  /** True if WHERE also reads the devices below those of FROM. */
  readonly testsNested?: boolean;
  /** True if the source has a `matchFilter`. */
  readonly filtersMatches?: boolean;
  /** True if WHERE tests each device, and aggregates have a column for each. */
  readonly testsDevices?: boolean;
  /** True if the columns of the devices are aggregated by level. */
  readonly hasLevels?: boolean;
  readonly having: Expression | undefined;
  /** The expression that determines the boundaries of data-driven windows. */
  readonly decider: Expression | undefined;
  readonly held: HeldPlanner | undefined;
}

type Item = Omit<ComputedItem, "operands">;

/** Holds the items of a SELECT, plus hidden items for steps that need columns outside the result. */
export class PlannedItems {
  readonly #items: Item[];

  constructor(items: readonly SelectItem[]) {
    this.#items = items.map((item) => ({ ...item, isHidden: false }));
  }

  get expressions(): readonly Expression[] {
    return this.#items.map(({ expression }) => expression);
  }

  /**
   * Returns the index of the item with this expression, adding a hidden item if there is none. The item's columns
   * have this index in `RowColumn.item`. An item has several columns if its paths match several series.
   */
  numberOf(expression: Expression): number {
    const key = keyOf(expression);
    const known = this.#items.findIndex((item) => keyOf(item.expression) === key);
    return known >= 0 ? known : this.#items.push(hidden(expression)) - 1;
  }

  /**
   * Decides what is read and what is computed. No other code makes this decision.
   *
   * - Series and aggregates of series are read directly.
   * - Otherwise, the operands of all items are read, and the coordinator computes the items.
   * - If an operand is an aggregate that cannot be read, such as an aggregate of an expression, raw series are read and
   *   the coordinator aggregates their rows.
   */
  stages(options: StageOptions): Stages {
    const { held, having, decider, testsDevices } = options;
    const items = this.#items.map((item) => ({
      ...item,
      expression: held?.rewrite(item.expression) ?? item.expression,
    }));
    const condition = having && (held?.rewrite(having) ?? having);
    const leaders =
      condition && testsDevices ? [condition, ...items.map(({ expression }) => expression)].flatMap(leadersIn) : [];
    const own = { ...options, where: whereOf(options), having: condition && withLeader(condition, leaders[0]) };
    if (held === undefined) return stagesOf(items, own);
    return stagesOf(items, { ...own, isReadable: () => held.isOnReplicas, decider: decider && held.rewrite(decider) });
  }
}

/** Returns the condition that the stages evaluate. */
function whereOf({ where, held, testsNested }: StageOptions): Expression | undefined {
  if (held?.isOnReplicas === true) return undefined;
  const condition = held === undefined ? where : held.where;
  if (condition === undefined || testsNested !== true) return condition;
  return mapSeries(condition, (path) => (path.isTag || path.isReference ? path : { ...path, findsNested: true }));
}

function stagesOf(
  all: readonly Item[],
  { now, calledAs, isReadable, where, filtersMatches = false, hasLevels = false, having, decider, held }: StageOptions,
): Stages {
  const isRead = (expression: Expression) => isReadAsItIs(expression, isReadable);
  const computes = where !== undefined || having !== undefined || filtersMatches || held?.isOnReplicas === false;
  if (!computes && all.every(({ expression, isHidden }) => !isHidden && isRead(expression))) return { read: all };
  const operands = new Distinct();
  const items = all.map((item) => computedItem(item, operands, now));
  const ofAggregates = operands.all.some(({ kind }) => kind === "call");
  // Held values at a single time give every device a row, with or without a point.
  const range = held?.select.parameters.range;
  const needsPoints = range === undefined || range.from !== range.to || held?.rules.hasIntervals === true;
  const ofPoints = !ofAggregates && needsPoints;
  const compute = filtered({ kind: "compute", items, needsValue: !ofAggregates, ofPoints }, having, operands, now);
  const withWhere = (step: ComputeStep, read: Distinct): ComputeStep =>
    where === undefined && !filtersMatches
      ? step
      : { ...filtered(step, where, read, now), isWhere: true, needsSelectedValue: !needsAllRows(step) };
  if (operands.all.every(isRead) && (where === undefined || !ofAggregates)) {
    const filtering = withWhere(compute, operands);
    return { read: unnamed(operands), compute: filtering };
  }
  const inputs = new Distinct();
  const aggregates = operands.all.map((operand) => aggregateOf(operand, inputs, calledAs));
  const deciding = decider === undefined ? undefined : inputs.numberOf(decider);
  // The intervals tell where an episode ends, and tell groups of values that some rows have no point.
  if (held?.rules.hasIntervals === true && inputs.all.some(isGroupKey)) inputs.numberOf(INTERVAL_LENGTH);
  const series = new Distinct();
  const ofInputs = inputs.all.map((input: Following, at): ComputedItem => {
    if (input === INTERVAL_LENGTH) return { ...hidden(input), operands: [LENGTH_ITEM] };
    if (isGroupKey(input)) return computedItem(hidden(input.inputs[0] as Expression), series, now);
    const isCondition = aggregates.some(({ name, inputs: [first] }) => name.endsWith("_if") && first === at);
    return {
      ...computedItem(hidden(input), series, now),
      followsItem: input.leader && inputs.numberOf(input.leader),
      typeIfMissing: isCondition ? "BOOLEAN" : "DOUBLE",
      ...(hasLevels && takesNull(input) && !readsIntervals(input) && { allowsMissingOperands: true }),
      ...(held?.rules.hasIntervals === true && { isOnlyAtPoints: !readsIntervals(input) }),
    };
  });
  const rows = withWhere({ kind: "compute", items: ofInputs, needsValue: false, ofPoints: needsPoints }, series);
  return {
    read: unnamed(series),
    ofRows: { compute: rows, aggregates, decider: deciding, keys: keysAmong(inputs) },
    compute,
  };
}

/**
 * True if an item could tell which rows are dropped for lack of a selected value, and a counter is among those values.
 * Between its points, a counter has none in the rows of length 0, which also end batches and the values of other devices.
 */
function needsAllRows({ items }: ComputeStep): boolean {
  const isCounter = ({ holding }: PathText): boolean => holding?.kind === "step" || holding?.kind === "meter";
  return (
    items.some(({ expression }) => seriesIn(expression).some(isCounter)) &&
    items.some(({ expression, isOnlyAtPoints }) => isOnlyAtPoints === true && seesEmptyRows(expression))
  );
}

/** True for an argument that also has a value in the rows that only begin an interval. */
function readsIntervals(input: Expression): boolean {
  const holding = seriesIn(input)[0]?.holding;
  return input === INTERVAL_START || holding?.isPerDevice === true || holding?.isOverTime === true;
}

function keysAmong({ all }: Distinct): readonly GroupKey[] | undefined {
  const keys = all.flatMap((input, item) =>
    isGroupKey(input) ? [{ item, clause: input.typed, names: seriesIn(input).map(({ text }) => text) }] : [],
  );
  return keys.length === 0 ? undefined : keys;
}

function isReadAsItIs(expression: Expression, isReadable: (name: AggregateName) => boolean): boolean {
  if (expression.kind !== "call") return expression.kind === "series";
  if (isGroupKey(expression)) return false;
  const { function: name, inputs } = expression;
  const hasReadableInputs = isHeldAggregate(expression) || inputs.every(({ kind }) => kind === "series");
  return isAggregate(name) && !needsCoordinator(name) && isReadable(name) && hasReadableInputs;
}

function hidden(expression: Expression): Item {
  return { expression, alias: undefined, isHidden: true };
}

function computedItem(item: Item, operands: Distinct, now: bigint): ComputedItem {
  return {
    ...item,
    expression: withFixedTimes(item.expression, now),
    operands: operandsIn(item.expression).map((operand) => operands.numberOf(operand)),
  };
}

/** Adds a filter condition to the step. */
function filtered(step: ComputeStep, where: Expression | undefined, operands: Distinct, now: bigint): ComputeStep {
  if (where === undefined) return step;
  const { items } = step;
  return { ...step, items: [...items, computedItem(hidden(where), operands, now)], condition: items.length };
}

/** The second input of the aggregates that weight values by time. No series has this name. */
const INTERVAL_LENGTH: Expression = { kind: "series", path: { text: "", place: NOWHERE } };

/** The `time` of `max_by(time, locf(x))`. Its mark keeps it from sharing the column of a `time` that is only at points. */
const INTERVAL_START = { kind: "time", isOverTime: true } as const;

function aggregateOf(operand: Expression, inputs: Distinct, calledAs: StageOptions["calledAs"]): AggregateOfComputed {
  assert(operand.kind === "call" && isAggregate(operand.function), "series are not mixed with aggregates");
  const { function: name, typed, parameters = new Map() } = operand;
  // Unlike the argument of an aggregate, a key has a value in inserted rows, so the two must not share a column.
  if (isGroupKey(operand))
    return { name, called: "", role: "key", inputs: [inputs.numberOf(operand)], parameters, text: undefined };
  const [input] = operand.inputs;
  const all = operand.inputs.map(
    (one): Expression => (one.kind === "time" && readsIntervals(operand) ? INTERVAL_START : one),
  );
  if (entryOf(name).reads === "intervals" || integratesIntervals(parameters)) all.push(INTERVAL_LENGTH);
  return {
    name,
    called: calledAs(name, typed),
    role: typed === "__endTime" ? "end" : undefined,
    inputs: all.map((one, at) => {
      const leader = one === INTERVAL_START || one === INTERVAL_LENGTH ? undefined : leaderOfArgument(operand, at);
      if (leader === undefined) return inputs.numberOf(one);
      inputs.numberOf(leader);
      const following: Following = { ...one, leader };
      return inputs.numberOf(following);
    }),
    isPerDevice: name === "corr" && !("leader" in operand) && namesOneDevice(operand.inputs),
    parameters,
    shownParameters: operand.shownParameters,
    text: name === "count_time" && input?.kind === "series" ? input.path.text : undefined,
  };
}

/** An aggregate or an argument without relative names, which is computed for each match of the `leader`. */
type Following = Expression & { readonly leader?: Expression };

function hasRelativeName(expression: Expression | undefined): boolean {
  return seriesIn(expression).some(({ text }) => !isFullPath(text));
}

/** Returns the arguments of aggregates that have a relative name. */
function leadersIn(expression: Expression): readonly Expression[] {
  const calls = operandsIn(expression).filter((operand) => operand.kind === "call" && !isGroupKey(operand));
  return calls.flatMap((call) => (call.kind === "call" ? call.inputs : [])).filter(hasRelativeName);
}

/** In `HAVING avg(x) > avg(root.a.y)`, both aggregates must cover the rows in which the device of `x` passes WHERE. */
function withLeader(expression: Expression, leader: Expression | undefined): Following {
  if (leader === undefined || expression.kind !== "call" || isGroupKey(expression)) return expression;
  if (!isAggregate(expression.function))
    return { ...expression, inputs: expression.inputs.map((input) => withLeader(input, leader)) };
  return hasRelativeName(expression) ? expression : { ...expression, leader };
}

/** Returns what an argument of an aggregate follows. In `max_by(x, time)`, the rows of other devices must not win. */
function leaderOfArgument(call: Call & Following, at: number): Expression | undefined {
  const [first, second] = call.inputs;
  const isSharedRank = call.function.endsWith("_by") && at === 1 && hasRelativeName(first) && !hasRelativeName(second);
  return isSharedRank ? first : call.leader;
}

/** True if each argument has series, and all their paths differ only in the measurement. */
function namesOneDevice(inputs: readonly Expression[]): boolean {
  const paths = inputs.map((input) => seriesIn(input).filter(({ isTag }) => isTag !== true));
  const devices = new Set(paths.flat().map(({ text }) => splitLastNode(text).parent));
  return devices.size === 1 && paths.every(({ length }) => length > 0);
}

function unnamed({ all }: Distinct): readonly SelectItem[] {
  return all.map((expression) => ({ expression, alias: undefined }));
}

/** Deduplicates expressions and numbers them in order of first use. */
class Distinct {
  readonly all: Expression[] = [];
  readonly #numbers = new Map<string, number>();

  numberOf(expression: Expression): number {
    const key = keyOf(expression);
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    const number = this.all.push(expression) - 1;
    this.#numbers.set(key, number);
    return number;
  }
}

/** Returns a key that is equal for identical expressions, regardless of their position in the statement. */
export function keyOf(expression: Expression): string {
  return JSON.stringify(expression, (name, value: unknown) => {
    if (name === "place") return undefined;
    if (typeof value === "bigint") return `${value}n`;
    return value instanceof Map ? Array.from(value) : value;
  });
}
