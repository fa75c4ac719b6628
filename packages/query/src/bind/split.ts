import { hasWildcard } from "@ringtide/common";
import {
  aggregatesLocfOverTime,
  type Call,
  callOf,
  callsIn,
  DEVICE_KEY,
  type Expression,
  entryOf,
  expressionsOf,
  type FunctionName,
  GROUP_RATE,
  hasEpisodes,
  hasValueGroups,
  isAggregate,
  isChoice,
  isGroupKey,
  isPlainTagQuery,
  type SelectItem,
  seriesIn,
} from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import type { QueryOptions } from "../api.ts";
import {
  type BoundSelect,
  keyNamesOf,
  NO_CLAUSES,
  type OperandPlace,
  overRange,
  type Split,
  type SplitPart,
  subqueryOf,
  withoutRowClauses,
} from "../bound-select.ts";
import { followsFirstSeries, splitLastNode, withHeldSeries } from "../expressions/held.ts";
import { operandsIn } from "../expressions/operands.ts";
import { needsAllPoints } from "../functions/aggregates.ts";
import { isSameName } from "../operators/result-columns.ts";
import { withoutWindowEnds } from "../operators/window-ends.ts";
import { isCount } from "../plan/clauses.ts";
import { HeldPlanner, usesHeldValues } from "../plan/held.ts";
import { keyOf } from "../plan/items.ts";
import { keyNamedBy } from "../plan/keys.ts";
import { aggregatesOf, callsOf, columnNamed, seriesKeysOf } from "../plan/outer-query.ts";
import { checkRowByRow, rangeOf } from "../plan/range.ts";
import { semantic } from "../plan/select.ts";
import { TimeShift } from "../time-shift.ts";
import { withDeviceKey } from "./device-keys.ts";
import { checkShifts, hasShift, shiftedBack } from "./time-shifts.ts";

/*
 * Splits a statement into queries that read its operands, and an outer query that computes the result from them.
 * - `time_shift` needs a query for each distance.
 * - GROUP BY TAGS forms its rows in its last step, and needs a second query for the aggregates that read tag sets.
 * - `integral`, and `rate` in value groups, need a query by device, whose results are added up.
 * - Value groups become partitions of the outer query, so that FILL and `difference` follow each group through time.
 */

/** The aggregates of conditions or of several columns. */
export const UNGROUPED: readonly FunctionName[] = ["count_if", "count_time", "max_by", "min_by", "corr"];

/** True if an aggregate of GROUP BY TAGS must be read by tag set, because it needs the rows of each device. */
function needsTagSets({ function: name, typed, inputs }: Call): boolean {
  if (typed === "__endTime" || entryOf(name).reads !== undefined) return false;
  return UNGROUPED.includes(name) || inputs.some(({ kind }) => kind !== "series");
}

/** Returns undefined if one query can read all operands. The parts still lack the times that the binder looks up. */
export function splitOf(select: BoundSelect, options: QueryOptions): Split | undefined {
  return needsSplit(select, options) ? new Splitter(select, options).split() : undefined;
}

export function needsSplit(select: BoundSelect, options: QueryOptions): boolean {
  const { withoutNull, columnLimit, columnOffset } = select;
  if (expressionsOf(select).some(hasShift) || callsOf(select).some((call) => addsDevices(call, select))) return true;
  if (hasValueGroups(select) || hasEpisodes(select))
    return (withoutNull ?? columnLimit ?? columnOffset) !== undefined || followsGroups(select);
  if (!pivotsSeries(select)) return false;
  return (
    !isPlainTagQuery(select) ||
    (options.rules?.restrictsTags !== true &&
      (aggregatesOf(select).some(needsTagSets) || filtersHeldRowsHere(select, options)))
  );
}

function pivotsSeries({ shape, input }: BoundSelect): boolean {
  return shape === "pivot" && input.of === "series";
}

/** True if the coordinator filters the held values of GROUP BY TAGS, for which it needs the rows of each device. */
function filtersHeldRowsHere(select: BoundSelect, options: QueryOptions): boolean {
  const held = HeldPlanner.of(withoutWindowEnds({ ...select, shape: "sets" }), options);
  return held?.isOnReplicas === false && seriesIn(held.where).length > 0;
}

/** True if a row of a value group depends on the group's other windows. The group then has a row in every window. */
function followsGroups(select: BoundSelect): boolean {
  const joinsWindows = (call: Call): boolean =>
    isChoice(call.function) && call.function !== "over" && operandsIn(call).every(({ kind }) => kind === "call");
  return hasValueGroups(select) && (select.fill.length > 0 || callsOf(select).some(joinsWindows));
}

/** True if a call must be computed for each device of a tag set, a level or a subquery, and the results added up. */
function addsDevices(call: Call, select: BoundSelect): boolean {
  const { shape, groupByRows } = select;
  const subquery = subqueryOf(select);
  if (call.function !== "integral" && !isGroupRate(call)) return false;
  if (groupByRows !== undefined || keyNamesOf(select).some((key) => isSameName(key, DEVICE_KEY))) return false;
  if (subquery !== undefined) {
    if (aggregatesLocfOverTime(call)) return false;
    const keys = seriesKeysOf(subquery) ?? [DEVICE_KEY];
    return shape === "columns" ? keys.includes(DEVICE_KEY) : keys.some((key) => !keyNamesOf(select).includes(key));
  }
  if (shape === "sets") return select.setRules.mixesDevices !== true;
  // The columns of GROUP BY TAGS are added up anyway.
  return shape === "pivot" && (isGroupRate(call) || needsTagSets(call));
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

class Splitter {
  readonly #select: BoundSelect;
  readonly #options: QueryOptions;
  readonly #outer: BoundSelect;
  readonly #parts: Part[] = [];
  /** The operand that each name in the outer query stands for. */
  readonly #operands = new Map<string, OperandPlace>();
  /** The keys of value groups by their names. They are the first items of every part. */
  readonly #keys: ReadonlyMap<string, Expression>;
  readonly #filtersHeldRows: boolean;
  /** The measurements whose points GROUP BY TAGS reads by tag set in any case. */
  readonly #readBySets: ReadonlySet<string>;

  constructor(written: BoundSelect, options: QueryOptions) {
    if (expressionsOf(written).some(hasShift)) checkShifts(written);
    // Rejects locf of an aggregate, which as an operand would be split again without end.
    for (const expression of expressionsOf(written)) withHeldSeries(expression);
    // The same holds for an aggregate in WHERE, which every part would inherit.
    for (const call of written.where === undefined ? [] : callsIn(written.where))
      if (isAggregate(call.function)) checkRowByRow(call);
    const select = withoutWindowEnds(written);
    const { items, having, orderBy, withoutNull } = select;
    this.#select = select;
    this.#options = options;
    const keys = hasValueGroups(select) ? aggregatesOf(select).filter(isGroupKey) : [];
    this.#keys = new Map(keys.map((key) => [describe(key), key]));
    for (const [item, name] of [...this.#keys.keys()].entries()) this.#operands.set(name, { input: undefined, item });
    this.#filtersHeldRows = pivotsSeries(select) && filtersHeldRowsHere(select, options);
    const aggregates = aggregatesOf(select).filter((call) => !isGroupKey(call));
    const sharesSets = pivotsSeries(select) && !usesHeldValues(select) && !expressionsOf(select).some(hasShift);
    const bySets = sharesSets ? aggregates.filter((call) => needsTagSets(call) && !addsDevices(call, select)) : [];
    this.#readBySets = new Set(bySets.flatMap(measurementsIn));
    // The unshifted query determines the windows, even if none of its values is selected.
    // Without a lower bound, they begin at the first point of any of the series.
    const isOpen = select.timeWindows?.kind === "clock" && rangeOf(select, options.now).from === MIN_TIME;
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
      ...select,
      input: { of: "operands" },
      items: items.map(replace),
      where: undefined,
      isSingleTime: false,
      parameters: NO_CLAUSES.parameters,
      timeWindows: undefined,
      groupByRows: undefined,
      ...(having && { having: this.#replaceOperands(having) }),
      ...(orderBy && { orderBy: orderBy.map((key) => (isName(key) ? key : replace(key))) }),
      ...(withoutNull && {
        withoutNull: { ...withoutNull, columns: withoutNull.columns.map((one) => (isName(one) ? one : replace(one))) },
      }),
    };
  }

  split(): Split {
    const select = this.#select;
    const { now } = this.#options;
    const isByTags = pivotsSeries(select);
    // With ALIGN BY DEVICE, one query may have only the measurements that the devices lack.
    const keepsMissing = select.keepsMissing || (select.shape === "devices" && this.#parts.length > 1);
    const plain = { ...withoutRowClauses(select), keepsMissing };
    const fillsPart = this.#fillsPart;
    const parts = this.#parts.map(({ items, shift, grouping }): SplitPart => {
      const part = { ...plain, items, fill: fillsPart ? select.fill : [] };
      const grouped = isByTags && grouping !== undefined ? asTagSets(withoutEmptyRows(part, shift)) : part;
      const divided = grouping === "devices" ? withDeviceKey(grouped) : grouped;
      return {
        select: shift === undefined ? divided : shiftedBack(divided, shift, now),
        shift,
        addsDevices: grouping === "devices",
      };
    });
    const readsTagSets = isByTags && this.#parts.some(({ grouping }) => grouping !== undefined);
    return {
      parts: readsTagSets ? [...parts, { select: allTagGroups(plain, now) }] : parts,
      outer: fillsPart ? { ...this.#outer, fill: [] } : this.#outer,
      operands: this.#operands,
      valueKeys: [...this.#keys.keys()],
      isSparse: select.shape === "sets" || this.#keys.size > 0 || readsTagSets,
      followsGroups: followsGroups(select),
    };
  }

  /**
   * True if GROUP BY TAGS is split only for clauses that follow FILL. Its one part is then filled, because only that can
   * look outside the range.
   */
  get #fillsPart(): boolean {
    const select = this.#select;
    const { items, having, orderBy = [], withoutNull, timeWindows, fill } = select;
    if (!pivotsSeries(select) || timeWindows === undefined || having !== undefined || this.#keys.size > 0) return false;
    if (fill.every(({ method }) => method === "value") || usesHeldValues(select)) return false;
    const isComputed = ({ expression }: Pick<SelectItem, "expression">): boolean =>
      expression.kind === "call" && !isAggregate(expression.function);
    if ([...items, ...orderBy, ...(withoutNull?.columns ?? [])].some(isComputed)) return false;
    return this.#parts.every(({ grouping, shift }) => grouping === undefined && shift === undefined);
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
    if (!pivotsSeries(this.#select) || !isAggregate(operand.function)) return undefined;
    return needsTagSets(operand) || this.#sharesTagSets(operand) ? "tag sets" : undefined;
  }

  /** True if an aggregate of a series needs no query of its own, because that by tag set has its points. */
  #sharesTagSets(call: Call): boolean {
    if (!isAggregate(call.function) || needsAllPoints(call.function) || call.typed === "__endTime") return false;
    return seriesIn(call).every(({ text }) => this.#readBySets.has(text));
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

/** Omits wildcards, whose columns are in another order in tag sets. */
function measurementsIn(call: Call): readonly string[] {
  return seriesIn(call).flatMap(({ text }) => (hasWildcard(text) ? [] : text));
}

function asTagSets(select: BoundSelect): BoundSelect {
  const path = expressionsOf(select)
    .flatMap(seriesIn)
    .find(({ text }) => splitLastNode(text).parent !== "");
  if (path !== undefined)
    throw semantic(
      `GROUP BY TAGS computes these aggregates for each device, so it takes measurement names, not '${path.text}': put the devices in FROM`,
    );
  return { ...select, shape: "sets" };
}

/**
 * With held values, a tag set has rows even if it has only the series of WHERE. This drops the rows without a value, since
 * `allTagGroups` adds those that belong to the result. The `zeroCounts` step restores the counts of 0, but not shifted ones,
 * so a row with a shifted count is kept. With a wildcard, all rows are kept, because one HAVING cannot test its columns.
 */
function withoutEmptyRows(select: BoundSelect, shift: TimeShift | undefined): BoundSelect {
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
function allTagGroups(select: BoundSelect, now: bigint): BoundSelect {
  const paths = new Map(
    aggregatesOf(select)
      .flatMap((call) =>
        usesHeldValues(select) && followsFirstSeries(call) ? seriesIn(call).slice(0, 1) : seriesIn(call),
      )
      .map((path) => [path.text, path]),
  );
  const items = Array.from(paths.values(), (path) => ({
    expression: callOf("count", [{ kind: "series", path }]),
    alias: undefined,
  }));
  const range = rangeOf(select, now);
  // Without a lower bound, the windows begin at the first point that passes the filter.
  const needsFilter = select.timeWindows?.kind === "clock" && range.from === MIN_TIME && !usesHeldValues(select);
  return { ...(needsFilter ? select : overRange(select, range)), items };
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
