import { firstWhere, hasWildcard } from "@ringtide/common";
import {
  aggregatesLocfOverTime,
  type Call,
  callOf,
  callsIn,
  DEVICE_KEY,
  type Expression,
  expressionsOf,
  fixTime,
  GROUP_RATE,
  hasEpisodes,
  hasValueGroups,
  isAggregate,
  isChoice,
  isGroupKey,
  isPlainTagQuery,
  type SelectItem,
  type SelectStatement,
  seriesIn,
  singleTime,
  type TimeExpression,
  timeIn,
} from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { QueryOptions } from "../api.ts";
import { followsFirstSeries, splitLastNode, withHeldSeries } from "../expressions/held.ts";
import { operandsIn } from "../expressions/operands.ts";
import type { OperandPlace, Plan, ResultInput, Step } from "../model.ts";
import { isSameName } from "../operators/result-columns.ts";
import { withoutWindowEnds } from "../operators/window-ends.ts";
import { windowGrid } from "../operators/window-grid.ts";
import { later } from "../ranges.ts";
import { TimeShift } from "../time-shift.ts";
import { isCount } from "./clauses.ts";
import { HeldPlanner, usesHeldValues } from "./held.ts";
import { keyOf } from "./items.ts";
import { keyNamedBy, keyNamesOf, withDeviceKey } from "./keys.ts";
import { aggregatesOf, callsOf, columnNamed, outerPlan, seriesKeysOf } from "./outer-query.ts";
import { checkRowByRow, isTest, withinRange } from "./range.ts";
import { semantic, timeRangeOf } from "./select.ts";
import { interleavesDevices, type PlanContext } from "./sets.ts";
import { needsTagSets } from "./tags.ts";

/*
 * Splits a statement into queries that read its operands, and an outer query that computes the result from them.
 * - `time_shift` needs a query for each distance.
 * - GROUP BY TAGS forms its rows in its last step, and needs a second query for the aggregates that read tag sets.
 * - `integral`, and `rate` in value groups, need a query by device, whose results are added up.
 * - Value groups become partitions of the outer query, so that FILL and `difference` follow each group through time.
 */

const MAX_SHIFTS = 16;
/** Of more windows, only a sample is checked. A clock change displaces all windows for at least a day. */
const MAX_CHECKED_WINDOWS = 10_000;

function hasShift(expression: Expression | undefined): boolean {
  return expression?.kind === "call" && (expression.function === "time_shift" || expression.inputs.some(hasShift));
}

export function needsSplit(select: SelectStatement, context: PlanContext): boolean {
  const { groupByTags, subquery, withoutNull, columnLimit, columnOffset } = select;
  if (expressionsOf(select).some(hasShift) || callsOf(select).some((call) => addsDevices(call, select))) return true;
  if (hasValueGroups(select) || hasEpisodes(select))
    return (withoutNull ?? columnLimit ?? columnOffset) !== undefined || followsGroups(select);
  if (groupByTags === undefined || subquery !== undefined) return false;
  return (
    !isPlainTagQuery(select) ||
    (context.options.rules?.restrictsTags !== true &&
      (aggregatesOf(select).some(needsTagSets) || filtersHeldRowsHere(select, context)))
  );
}

/** True if the coordinator filters the held values of GROUP BY TAGS, for which it needs the rows of each device. */
function filtersHeldRowsHere(
  { groupByTags: keys = [], ...select }: SelectStatement,
  { options }: PlanContext,
): boolean {
  const held = HeldPlanner.of(withoutWindowEnds({ ...select, alignByTags: { keys } }), options);
  return held?.isOnReplicas === false && seriesIn(held.where).length > 0;
}

/** True if a row of a value group depends on the group's other windows. The group then has a row in every window. */
function followsGroups(select: SelectStatement): boolean {
  const joinsWindows = (call: Call): boolean =>
    isChoice(call.function) && call.function !== "over" && operandsIn(call).every(({ kind }) => kind === "call");
  return hasValueGroups(select) && (select.fill.length > 0 || callsOf(select).some(joinsWindows));
}

/** True if a call must be computed for each device of a tag group or level, and the results added up. */
function addsDevices(call: Call, select: SelectStatement): boolean {
  const { groupByTags, alignByTags, groupByRows, subquery } = select;
  if (call.function !== "integral" && !isGroupRate(call)) return false;
  if ((groupByTags ?? alignByTags) === undefined || groupByRows !== undefined) return false;
  if (keyNamesOf(select).some((key) => isSameName(key, DEVICE_KEY))) return false;
  if (subquery !== undefined && aggregatesLocfOverTime(call)) return false;
  if (subquery !== undefined)
    return seriesKeysOf(subquery.select)?.some((key) => !keyNamesOf(select).includes(key)) ?? true;
  // Plain ALIGN BY TAGS draws one line through its devices, and the columns of GROUP BY TAGS are added up anyway.
  return isGroupRate(call) || (groupByTags === undefined ? !interleavesDevices(select) : needsTagSets(call));
}

function isGroupRate(call: Call): boolean {
  return call.typed === GROUP_RATE;
}

/** How a part groups the devices, if not as the statement does. */
type Grouping = "tag sets" | "devices" | undefined;

interface Part {
  readonly shift: TimeShift | undefined;
  readonly grouping: Grouping;
  readonly items: SelectItem[];
}

export class SplitQuery {
  readonly #select: SelectStatement;
  readonly #options: QueryOptions;
  readonly #outer: SelectStatement;
  readonly #parts: Part[] = [];
  /** The operand that each name in the outer query stands for. */
  readonly #operands = new Map<string, OperandPlace>();
  /** The keys of value groups by their names. They are the first items of every part. */
  readonly #keys: ReadonlyMap<string, Expression>;
  readonly #filtersHeldRows: boolean;

  constructor(written: SelectStatement, context: PlanContext) {
    const { options } = context;
    if (expressionsOf(written).some(hasShift)) checkShifts(written);
    // Rejects locf of an aggregate, which as an operand would be split again without end.
    for (const expression of expressionsOf(written)) withHeldSeries(expression);
    // The same holds for an aggregate in WHERE, which every part would inherit.
    for (const call of written.where === undefined ? [] : callsIn(written.where))
      if (isAggregate(call.function)) checkRowByRow(call);
    const select = withoutWindowEnds(written);
    const { groupByClock: _, groupByRows: __, items, having, orderBy, withoutNull, ...rest } = select;
    this.#select = select;
    this.#options = options;
    const keys = hasValueGroups(select) ? aggregatesOf(select).filter(isGroupKey) : [];
    this.#keys = new Map(keys.map((key) => [describe(key), key]));
    for (const [item, name] of [...this.#keys.keys()].entries()) this.#operands.set(name, { input: undefined, item });
    this.#filtersHeldRows = this.#isByTags && filtersHeldRowsHere(select, context);
    const aggregates = aggregatesOf(select).filter((call) => !isGroupKey(call));
    // The unshifted query determines the windows, even if none of its values is selected.
    // Without a lower bound, they begin at the first point of any of the series.
    const isOpen = select.groupByClock !== undefined && timeRangeOf(select.where, options.now).from === MIN_TIME;
    for (const aggregate of aggregates.slice(0, isOpen ? undefined : 1)) this.#replaceOperands(aggregate);
    if (keys.length > 0) this.#partFor(undefined, undefined);
    const replace = <Column extends Pick<SelectItem, "expression">>(column: Column): Column => ({
      ...column,
      expression: this.#replaceOperands(column.expression),
    });
    const isName = ({ expression }: Pick<SelectItem, "expression">): boolean =>
      keyNamedBy(expression, select) !== undefined ||
      (expression.kind === "series" && items.some(({ alias }) => alias === expression.path.text));
    this.#outer = {
      ...rest,
      items: items.map(replace),
      where: undefined,
      groupBy: undefined,
      groupByLevels: undefined,
      ...(having && { having: this.#replaceOperands(having) }),
      ...(orderBy && { orderBy: orderBy.map((key) => (isName(key) ? key : replace(key))) }),
      ...(withoutNull && {
        withoutNull: { ...withoutNull, columns: withoutNull.columns.map((one) => (isName(one) ? one : replace(one))) },
      }),
    };
  }

  get #isByTags(): boolean {
    return this.#select.groupByTags !== undefined && this.#select.subquery === undefined;
  }

  get #readsTagSets(): boolean {
    return this.#isByTags && this.#parts.some(({ grouping }) => grouping !== undefined);
  }

  get queries(): readonly SelectStatement[] {
    const { having, orderBy, withoutNull, columnLimit, columnOffset, ...rest } = this.#select;
    // With ALIGN BY DEVICE, one query may have only the measurements that the devices lack.
    const missing = rest.alignByDevice && this.#parts.length > 1 ? ({ keepsMissing: true } as const) : undefined;
    const { now } = this.#options;
    const plain = { ...rest, ...missing, fill: [], descending: false, offset: 0, limit: undefined };
    const queries = this.#parts.map(({ items, shift, grouping }) => {
      const part = { ...plain, items };
      const grouped = this.#isByTags && grouping !== undefined ? asTagSets(withoutEmptyRows(part, shift)) : part;
      const select = grouping === "devices" ? withDeviceKey(grouped) : grouped;
      return shift === undefined ? select : shiftedBack(select, shift, now);
    });
    return this.#readsTagSets ? [...queries, allTagGroups(plain, now)] : queries;
  }

  /** `prepared` has the plans of `queries`. */
  plan(prepared: readonly ResultInput[], context: PlanContext): Plan {
    const inputs = prepared.map((input, at) => ({
      ...input,
      plan: withMissingColumns(input.plan),
      shift: this.#parts[at]?.shift,
      addsDevices: this.#parts[at]?.grouping === "devices",
    }));
    const first = inputs[0] as ResultInput;
    for (const input of inputs) checkWindows(first, input);
    const read = {
      inputs,
      keys: [...keyNamesOf(this.#select), ...this.#keys.keys()],
      names: { of: "operands", operands: this.#operands } as const,
      needsTimeOrder: this.#keys.size > 0,
      perSeriesPart: undefined,
    };
    const plan = outerPlan(this.#outer, read, context);
    const { windows } = first.plan.source;
    return {
      ...plan,
      source: { ...plan.source, windows, range: timeRangeOf(this.#select.where, this.#options.now) },
      steps: [...this.#completingSteps(plan, windows), ...plan.steps.map((step) => this.#adapt(step))],
      answer: { ...plan.answer, operation: first.plan.answer.operation },
    };
  }

  /** Tag sets and value groups have no rows where they have no points, but their counts are 0 there. */
  #completingSteps({ source }: Plan, windows: Plan["source"]["windows"]): readonly Step[] {
    const steps: Step[] = [];
    if (windows !== undefined && followsGroups(this.#select)) {
      const keyItems = source.items.flatMap(({ text }, item) => (this.#keys.has(text) ? [item] : []));
      steps.push({
        kind: "emptyWindows",
        windows,
        keyItems,
        from: MIN_TIME,
        startsAtFirstPoint: false,
        descending: false,
        maxRows: undefined,
      });
    }
    const isSparse = this.#select.alignByTags !== undefined || this.#keys.size > 0 || this.#readsTagSets;
    return isSparse ? [...steps, { kind: "zeroCounts" }] : steps;
  }

  /** The outer query sees only columns, so it does not know which of them are aggregates, counts or keys. */
  #adapt(step: Step): Step {
    const itemsWhere = (test: (expression: Expression) => boolean): readonly number[] =>
      this.#select.items.flatMap(({ expression }, item) => (test(expression) ? [item] : []));
    const needsValue = aggregatesOf(this.#select).length === 0;
    switch (step.kind) {
      case "compute":
        return { ...step, needsValue };
      case "choose":
        return { ...step, needsValue, keyItems: itemsWhere(isGroupKey) };
      case "fill":
        return { ...step, unfilled: itemsWhere((expression) => isCount(expression) || isGroupKey(expression)) };
      case "withoutNull": {
        const values = itemsWhere((expression) => !isGroupKey(expression));
        const hasKeys = values.length > 0 && values.length < this.#select.items.length;
        return hasKeys && step.quantifier === "all" ? { ...step, keyItems: itemsWhere(isGroupKey) } : step;
      }
      default:
        return step;
    }
  }

  #replaceOperands(expression: Expression): Expression {
    if (expression.kind === "series") return this.#read(expression, undefined);
    if (expression.kind !== "call") return expression;
    if (expression.function === "time_shift") return this.#read(expression.inputs[0] as Expression, expression);
    if (isAggregate(expression.function) || expression.function === "locf" || isGroupRate(expression))
      return this.#read(expression, undefined);
    return { ...expression, inputs: expression.inputs.map((input) => this.#replaceOperands(input)) };
  }

  #read(expression: Expression, call: Call | undefined): Expression {
    const name = describe(call ?? expression);
    if (this.#operands.has(name)) return columnNamed(name);
    const input = this.#partFor(call, this.#groupingOf(expression));
    const item = (this.#parts[input] as Part).items.push({ expression, alias: undefined }) - 1;
    this.#operands.set(name, { input, item });
    return columnNamed(name);
  }

  #groupingOf(operand: Expression): Grouping {
    if (operand.kind !== "call") return undefined;
    if (addsDevices(operand, this.#select)) return "devices";
    if (this.#filtersHeldRows) return operand.function === "integral" ? "devices" : "tag sets";
    return this.#isByTags && isAggregate(operand.function) && needsTagSets(operand) ? "tag sets" : undefined;
  }

  /** Returns the position of the part for a call of `time_shift`, or for unshifted operands. */
  #partFor(call: Call | undefined, grouping: Grouping): number {
    const distance = call?.shownParameters?.[0];
    const known = this.#parts.findIndex((part) => part.shift?.text === distance && part.grouping === grouping);
    if (known >= 0) return known;
    const items = Array.from(this.#keys.values(), (expression) => ({ expression, alias: undefined }));
    return this.#parts.push({ shift: call && new TimeShift(call, this.#options), grouping, items }) - 1;
  }
}

function asTagSets({ groupByTags: keys = [], ...select }: SelectStatement): SelectStatement {
  const path = expressionsOf(select)
    .flatMap(seriesIn)
    .find(({ text }) => splitLastNode(text).parent !== "");
  if (path !== undefined)
    throw semantic(
      `GROUP BY TAGS computes these aggregates for each device, so it takes measurement names, not '${path.text}': put the devices in FROM`,
    );
  return { ...select, alignByTags: { keys, separatesDevices: true } };
}

/**
 * With held values, a tag set has rows even if it has only the series of WHERE. This drops the rows without a value, since
 * `allTagGroups` adds those that belong to the result. The `zeroCounts` step restores the counts of 0, but not shifted ones,
 * so a row with a shifted count is kept. With a wildcard, all rows are kept, because one HAVING cannot test its columns.
 */
function withoutEmptyRows(select: SelectStatement, shift: TimeShift | undefined): SelectStatement {
  const operands = select.items.map(({ expression }) => expression);
  const hasWildcards = operands.flatMap(seriesIn).some(({ text }) => hasWildcard(text));
  if (!usesHeldValues(select) || seriesIn(select.where).length === 0 || hasWildcards) return select;
  const hasValue = (operand: Expression): Expression =>
    isCount(operand) && shift === undefined
      ? callOf(">", [operand, { kind: "constant", value: { kind: "integer", value: 0n } }])
      : callOf("not", [callOf("is null", [operand])]);
  return { ...select, having: operands.map(hasValue).reduce((some, next) => callOf("or", [some, next])) };
}

/** Returns a query with a row for each tag group and window, because tag sets without points have none. */
function allTagGroups(select: SelectStatement, now: bigint): SelectStatement {
  const paths = new Map(
    aggregatesOf(select)
      .flatMap((call) =>
        usesHeldValues(select) && !followsFirstSeries(call) ? seriesIn(call) : seriesIn(call).slice(0, 1),
      )
      .map((path) => [path.text, path]),
  );
  const items = Array.from(paths.values(), (path) => ({
    expression: callOf("count", [{ kind: "series", path }]),
    alias: undefined,
  }));
  const range = timeRangeOf(select.where, now);
  // Without a lower bound, the windows begin at the first point that passes the filter.
  const needsFilter = select.groupByClock !== undefined && range.from === MIN_TIME && !usesHeldValues(select);
  return { ...select, items, where: needsFilter ? select.where : withinRange(undefined, range) };
}

/** Returns a name that identifies an operand, and that error messages can show. The space keeps it apart from aliases. */
function describe(expression: Expression): string {
  const text = (one: Expression): string => {
    if (one.kind !== "call") return one.kind === "series" ? one.path.text : keyOf(one);
    if (one.function === "over") return keyOf(one);
    return `${one.typed}(${[...one.inputs.map(text), ...(one.shownParameters ?? one.parameters ?? [])].join(", ")})`;
  };
  return `${text(expression)} `;
}

/** Keeps the columns of a query that finds no device, because the other queries may find some. */
function withMissingColumns(plan: Plan): Plan {
  const { source } = plan;
  if (source.keepsMissing !== true) return plan;
  return { ...plan, source: { ...source, rules: { ...source.rules, keepsColumns: true } } };
}

function checkShifts(select: SelectStatement): void {
  const calls = callsOf(select);
  const shifts = calls.filter((call) => call.function === "time_shift");
  const refuse = (part: string, advice: string): never => {
    throw semantic(`time_shift cannot be used ${part}: ${advice}`);
  };
  if (select.subquery !== undefined && aggregatesOf(select).length === 0)
    refuse("on the rows of a subquery", "move it into the subquery, or shift an aggregate");
  for (let inner = select.subquery?.select; inner !== undefined; inner = inner.subquery?.select)
    if (expressionsOf(inner).some(hasShift)) refuse("both in a subquery and outside it", "move it into the subquery");
  if (select.last) refuse("with SELECT LAST", "select time_shift(last(x), 1d) instead");
  if (select.fill.length > 0 && singleTime(select.where) !== undefined)
    refuse("with FILL at a single timestamp", "write time_shift(locf(x), 1w)");
  if (hasShift(select.where)) refuse("in WHERE", "select it in a subquery, and filter outside");
  if (select.groupByRows !== undefined) refuse("with windows that depend on values", "use GROUP BY time(), or lag");
  if (select.alignByTags !== undefined && aggregatesOf(select).length === 0)
    refuse("on the points of a tag set", "shift an aggregate, or use ALIGN BY DEVICE");
  if (shifts.some(({ inputs }) => inputs.some(hasShift))) refuse("inside time_shift", "add up the durations");
  if (shifts.some((call) => seriesIn(call).length === 0)) refuse("without a series", "write time_shift(x, 1w)");
  const outer = calls.find((call) => (isAggregate(call.function) || call.function === "locf") && hasShift(call));
  if (outer !== undefined)
    refuse(`inside ${outer.typed}`, `write time_shift(${outer.typed}(x), 1w), or use a subquery`);
  // Each period is read by itself, so its values would not hold in the rows of the others.
  const hasPoints = aggregatesOf(select).length === 0 && singleTime(select.where) === undefined;
  if (hasPoints && callsOf({ ...select, where: undefined }).some((call) => call.function === "locf"))
    refuse("with locf of points", "shift the series in a subquery and apply locf outside, or compare windows");
  if (new Set(shifts.map(({ shownParameters }) => shownParameters?.[0])).size > MAX_SHIFTS)
    refuse(`with more than ${MAX_SHIFTS} different durations`, "use lag, or several queries");
}

/** Returns the query for the points that a shift moves into the range. A range without an end reaches up to now. */
function shiftedBack(written: SelectStatement, shift: TimeShift, now: bigint): SelectStatement {
  const { subquery } = written;
  const select =
    subquery === undefined ? written : { ...written, subquery: { select: shiftedBack(subquery.select, shift, now) } };
  const { where, groupBy } = select;
  const back = (time: TimeExpression, isEnd: boolean): TimeExpression => {
    const ticks = fixTime(time, now);
    return { kind: "ticks", value: isEnd ? later(MIN_TIME, shift.backward(ticks + 1n) - 1n) : shift.backward(ticks) };
  };
  const moved = (expression: Expression): Expression => {
    if (expression.kind === "time")
      throw semantic(
        "with time_shift, WHERE can only compare time with timestamps: use a subquery, and filter outside",
      );
    if (expression.kind !== "call") return expression;
    const [subject, ...constants] = expression.inputs;
    if (subject?.kind !== "time" || !isTest(expression)) return { ...expression, inputs: expression.inputs.map(moved) };
    const isEnd = expression.function === "<=" || expression.function === ">";
    const times = constants.map((one): Expression => ({ kind: "constant", value: back(timeIn(one), isEnd) }));
    return { ...expression, inputs: [subject, ...times] };
  };
  const { from, to } = timeRangeOf(where, now);
  // Values hold until just before now, and the shifted period must have the same length.
  const end = usesHeldValues(select) ? now - 1n : now;
  const range = { from, to: to === MAX_TIME && groupBy === undefined ? end : to };
  // A subquery limits the range itself, and its rows may have no time.
  const bounded = subquery === undefined ? withinRange(where, range) : where;
  const shifted = bounded && moved(bounded);
  if (groupBy === undefined) return { ...select, where: shifted };
  if (groupBy.bounds === "(]" && shift.months > 0)
    throw semantic("time_shift by months needs windows that include their start: use GROUP BY ([start, end), …)");
  return {
    ...select,
    where: shifted,
    groupBy: { ...groupBy, start: back(groupBy.start, false), end: back(groupBy.end, false) },
  };
}

/** Throws unless the shift moves each window onto a window of the unshifted query. */
function checkWindows(unshifted: ResultInput, { plan, statement, shift }: ResultInput): void {
  const { windows } = unshifted.plan.source;
  if (shift === undefined || windows === undefined || plan.source.windows === undefined) return;
  const targets = windowGrid(windows);
  const sources = windowGrid(plan.source.windows);
  // A query without rows has a placeholder for its windows.
  if (statement.limit === 0 || unshifted.statement.limit === 0 || targets.count === 0) return;
  const stride = Math.ceil(sources.count / MAX_CHECKED_WINDOWS);
  for (let window = 0; window < sources.count; window += stride) {
    const label = shift.forward(sources.label(window));
    if (label === undefined) continue;
    const target = firstWhere(0, targets.count, (at) => targets.label(at) >= label);
    if (target === targets.count || targets.label(target) !== label)
      throw semantic(
        `time_shift by ${shift.text} does not move the windows onto each other: use GROUP BY time() and a multiple of its interval, such as 1d for days or 52w for weeks`,
      );
  }
}
