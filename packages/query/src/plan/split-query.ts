import {
  type Call,
  type Expression,
  expressionsOf,
  fixTime,
  isAggregate,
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
import { withHeldSeries } from "../expressions/held.ts";
import type { Plan, ResultInput, Step } from "../model.ts";
import { withoutWindowEnds } from "../operators/window-ends.ts";
import { firstWhere, windowGrid } from "../operators/window-grid.ts";
import { later } from "../ranges.ts";
import { TimeShift } from "../time-shift.ts";
import { isCount } from "./clauses.ts";
import { usesHeldValues } from "./held.ts";
import { keyOf } from "./items.ts";
import { keyNamedBy, keyNamesOf } from "./keys.ts";
import { aggregatesOf, callsOf, columnNamed, outerPlan } from "./outer-query.ts";
import { isTest, withinRange } from "./range.ts";
import { semantic, timeRangeOf } from "./select.ts";
import type { PlanContext } from "./sets.ts";

/*
 * Splits a statement into queries that read its operands, and an outer query that computes the result from them.
 * `time_shift` needs a query for each distance. GROUP BY TAGS needs one, because it forms its rows in its last step.
 */

const MAX_SHIFTS = 16;
/** Of more windows, only a sample is checked. A clock change displaces all windows for at least a day. */
const MAX_CHECKED_WINDOWS = 10_000;

function hasShift(expression: Expression | undefined): boolean {
  return expression?.kind === "call" && (expression.function === "time_shift" || expression.inputs.some(hasShift));
}

export function needsSplit(select: SelectStatement): boolean {
  return (
    expressionsOf(select).some(hasShift) ||
    (select.groupByTags !== undefined && select.subquery === undefined && !isPlainTagQuery(select))
  );
}

interface Part {
  readonly shift: TimeShift | undefined;
  readonly items: SelectItem[];
}

export class SplitQuery {
  readonly #select: SelectStatement;
  readonly #options: QueryOptions;
  readonly #outer: SelectStatement;
  readonly #parts: Part[] = [];
  /** The operand that each name in the outer query stands for. */
  readonly #operands = new Map<string, { readonly input: number; readonly item: number }>();

  constructor(written: SelectStatement, options: QueryOptions) {
    if (expressionsOf(written).some(hasShift)) checkShifts(written);
    // Rejects locf of an aggregate, which as an operand would be split again without end.
    for (const expression of expressionsOf(written)) withHeldSeries(expression);
    const select = withoutWindowEnds(written);
    const { groupByClock: _, items, having, orderBy, withoutNull, ...rest } = select;
    this.#select = select;
    this.#options = options;
    // The unshifted query determines the windows, even if none of its values is selected.
    // Without a lower bound, they begin at the first point of any of the series.
    const isOpen = select.groupByClock !== undefined && timeRangeOf(select.where, options.now).from === MIN_TIME;
    for (const aggregate of aggregatesOf(select).slice(0, isOpen ? undefined : 1)) this.#replaceOperands(aggregate);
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

  get queries(): readonly SelectStatement[] {
    const { having, orderBy, withoutNull, columnLimit, columnOffset, ...rest } = this.#select;
    // With ALIGN BY DEVICE, one query may have only the measurements that the devices lack.
    const missing = rest.alignByDevice && this.#parts.length > 1 ? ({ keepsMissing: true } as const) : undefined;
    return this.#parts.map(({ items, shift }) => {
      const select = { ...rest, ...missing, items, fill: [], descending: false, offset: 0, limit: undefined };
      return shift === undefined ? select : shiftedBack(select, shift, this.#options.now);
    });
  }

  /** `prepared` has the plans of `queries`. */
  plan(prepared: readonly ResultInput[], context: PlanContext): Plan {
    const inputs = prepared.map((input, at) => ({
      ...input,
      plan: withMissingColumns(input.plan),
      shift: this.#parts[at]?.shift,
    }));
    const first = inputs[0] as ResultInput;
    for (const input of inputs) checkWindows(first, input);
    const read = {
      inputs,
      keys: keyNamesOf(this.#select),
      names: { of: "operands", operands: this.#operands } as const,
      needsTimeOrder: false,
      perSeriesPart: undefined,
    };
    const plan = outerPlan(this.#outer, read, context);
    const { windows } = first.plan.source;
    const unfilled = this.#select.items.flatMap(({ expression }, item) => (isCount(expression) ? [item] : []));
    // A tag set that has only shifted points is missing from the unshifted result.
    const zeros: Step[] = inputs.length > 1 && this.#select.alignByTags !== undefined ? [{ kind: "zeroCounts" }] : [];
    const needsValue = aggregatesOf(this.#select).length === 0;
    return {
      ...plan,
      source: { ...plan.source, windows, range: timeRangeOf(this.#select.where, this.#options.now) },
      steps: [...zeros, ...plan.steps].map((step) => {
        if (step.kind === "compute" || step.kind === "choose") return { ...step, needsValue };
        return step.kind === "fill" ? { ...step, unfilled } : step;
      }),
      answer: { ...plan.answer, operation: first.plan.answer.operation },
    };
  }

  #replaceOperands(expression: Expression): Expression {
    if (expression.kind === "series") return this.#read(expression, undefined);
    if (expression.kind !== "call") return expression;
    if (expression.function === "time_shift") return this.#read(expression.inputs[0] as Expression, expression);
    if (isAggregate(expression.function) || expression.function === "locf") return this.#read(expression, undefined);
    return { ...expression, inputs: expression.inputs.map((input) => this.#replaceOperands(input)) };
  }

  #read(expression: Expression, call: Call | undefined): Expression {
    const distance = call?.shownParameters?.[0];
    const name = describe(call ?? expression);
    if (this.#operands.has(name)) return columnNamed(name);
    let input = this.#parts.findIndex(({ shift }) => shift?.text === distance);
    if (input < 0) input = this.#parts.push({ shift: call && new TimeShift(call, this.#options), items: [] }) - 1;
    const item = (this.#parts[input] as Part).items.push({ expression, alias: undefined }) - 1;
    this.#operands.set(name, { input, item });
    return columnNamed(name);
  }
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
  return { ...plan, source: { ...source, answers: { ...source.answers, keepsColumns: true } } };
}

function checkShifts(select: SelectStatement): void {
  const calls = callsOf(select);
  const shifts = calls.filter((call) => call.function === "time_shift");
  const refuse = (part: string, advice: string): never => {
    throw semantic(`time_shift cannot be used ${part}: ${advice}`);
  };
  if (select.subquery !== undefined) refuse("on a subquery", "move it into the subquery");
  if (select.last) refuse("with SELECT LAST", "select time_shift(last(x), 1d) instead");
  if (select.fill.length > 0 && singleTime(select.where) !== undefined)
    refuse("with FILL at a single timestamp", "write time_shift(locf(x), 1w)");
  if (hasShift(select.where)) refuse("in WHERE", "select it in a subquery, and filter outside");
  if (select.groupByTags !== undefined) refuse("with GROUP BY TAGS", "use ALIGN BY TAGS");
  if (select.groupByRows !== undefined || calls.some(isGroupKey))
    refuse("with groups that depend on values", "use GROUP BY time(), or lag");
  if (select.alignByTags !== undefined && aggregatesOf(select).length === 0)
    refuse("on the points of a tag set", "shift an aggregate, or use ALIGN BY DEVICE");
  if (select.alignByTags !== undefined && (select.columnLimit ?? select.columnOffset) !== undefined)
    refuse("with SLIMIT or SOFFSET of tag sets", "choose the sets with a condition on tags");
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
function shiftedBack(select: SelectStatement, shift: TimeShift, now: bigint): SelectStatement {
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
  const shifted = moved(withinRange(where, { from, to: to === MAX_TIME && groupBy === undefined ? end : to }));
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
