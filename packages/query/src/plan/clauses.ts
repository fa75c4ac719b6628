import { nameOfNode, TICKS_PER_MS } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  type CalendarOptions,
  callsIn,
  type Duration,
  type Expression,
  expressionsOf,
  type FillItem,
  fillNeedsLookBack,
  isAggregate,
  isChoice,
  isGroupKey,
  monthAdder,
  type OrderItem,
  type SelectItem,
} from "@ringtide/sql";
import { MIN_TIME, SeriesType } from "@ringtide/tsfile";
import { OWN_RULES, type QueryOptions, type ResultSet } from "../api.ts";
import { type BoundSelect, withParameters } from "../bound-select.ts";
import {
  type FillStep,
  type LimitPartitionsStep,
  type LimitStep,
  type LookBack,
  type PartitionKey,
  type PlannedColumn,
  type PlannedKey,
  type Step,
  WHOLE,
} from "../model.ts";
import type { ColumnFill } from "../operators/fill.ts";
import { ALL_TIMES, intersectRanges, isEmptyRange, NO_TIMES } from "../ranges.ts";
import type { PlannedItems } from "./items.ts";
import { keyNamedBy } from "./keys.ts";
import { rangeOf } from "./range.ts";

/** The columns that WITHOUT NULL and ORDER BY refer to. */
export interface RowClauses {
  readonly nullColumns: readonly PlannedColumn[] | undefined;
  readonly keys: readonly PlannedKey[];
  /** The selected items, and the hidden ones that these clauses have added. */
  readonly items: readonly Expression[];
}

/** Resolves the items that the clauses refer to, and adds those that are not selected to `items` as hidden ones. */
export function rowClauses(select: BoundSelect, items: PlannedItems): RowClauses {
  const { withoutNull, orderBy = [] } = select;
  const columnOf = (expression: Expression): PlannedColumn => {
    const text = expression.kind === "series" ? expression.path.text : "";
    const named = select.items.findIndex(({ alias }) => alias !== undefined && alias === text);
    return { item: named >= 0 ? named : items.numberOf(expression), text };
  };
  const byOf = ({ expression }: OrderItem): PlannedKey["by"] => {
    if (expression.kind === "time") return "time";
    const name = keyNamedBy(expression, select);
    return name === undefined ? columnOf(expression) : { name };
  };
  const columns = withoutNull?.columns.map(({ expression }) => pathColumn(expression) ?? columnOf(expression)) ?? [];
  return {
    nullColumns: columns.length === 0 ? undefined : columns,
    keys: orderBy.map((item) => ({ by: byOf(item), descending: item.descending, nullsFirst: item.nullsFirst })),
    items: items.expressions,
  };
}

/** Resolves a column given by its quoted path, as in IoTDB 0.13: "root.a.d.s". */
function pathColumn(expression: Expression): PlannedColumn | undefined {
  const path = expression.kind === "series" ? expression.path.text : "";
  const text = path.startsWith('"') ? nameOfNode(path) : path;
  return text.startsWith("root.") ? { item: WHOLE, text } : undefined;
}

/** How the clauses differ between columns, devices, tag sets and the rows of inner queries. */
export interface ClauseRules {
  /** What SLIMIT and SOFFSET count. Undefined if another step applies them. */
  readonly slimit:
    | { readonly counts: "columns"; readonly needsValue: boolean }
    | ({ readonly counts: "partitions" } & Pick<LimitPartitionsStep, "counted" | "descending">)
    | undefined;
  readonly fill: Omit<FillStep, "kind" | "items">;
  /** The items that are keys of value groups. SLIMIT does not count them, and they do not keep a row of nulls. */
  readonly keyItems: readonly number[];
  /** The steps that give the partitions their final form and direction. */
  readonly arrangement: readonly Step[];
  /** Empty if the rows are in order already. */
  readonly sortKeys: readonly PlannedKey[];
  /** The columns that identify a partition, which a sort needs in the rows. */
  readonly partitionKey: PartitionKey | undefined;
  /** True if LIMIT and OFFSET count in each partition. */
  readonly limitsEach: boolean;
}

/** Returns the steps for SLIMIT, FILL, WITHOUT NULL, ORDER BY and LIMIT. No other code decides their order. */
export function clauseSteps(select: BoundSelect, { nullColumns }: RowClauses, rules: ClauseRules): readonly Step[] {
  const { items, fill, withoutNull, offset, limit } = select;
  const { keyItems, sortKeys, partitionKey } = rules;
  const steps: Step[] = [...slimitSteps(select, rules)];
  if (fill.length > 0) steps.push({ kind: "fill", items: fill, ...rules.fill });
  if (withoutNull !== undefined) {
    const { quantifier } = withoutNull;
    const skipsKeys = quantifier === "all" && keyItems.length > 0 && keyItems.length < items.length;
    steps.push({ kind: "withoutNull", quantifier, items: nullColumns, ...(skipsKeys && { keyItems }) });
  }
  steps.push(...rules.arrangement);
  if (sortKeys.length > 0) {
    if (partitionKey !== undefined) steps.push({ kind: "keyColumns", key: partitionKey });
    steps.push({ kind: "sort", keys: sortKeys, maxRows: maxRowsOf(select) });
  }
  if (offset === 0 && limit === undefined) return steps;
  const isSingle = partitionKey?.length === 0;
  return [
    ...steps,
    rules.limitsEach ? { kind: "limitEach", offset, limit, isSingle } : { kind: "limit", offset, limit },
  ];
}

export function slimitSteps(
  { columnLimit: limit, columnOffset: offset = 0 }: BoundSelect,
  { slimit, sortKeys, keyItems }: Pick<ClauseRules, "slimit" | "sortKeys" | "keyItems">,
): readonly Step[] {
  if (slimit === undefined || (offset === 0 && limit === undefined)) return [];
  if (slimit.counts === "partitions")
    return [{ kind: "limitPartitions", offset, limit, counted: slimit.counted, descending: slimit.descending }];
  const sortedBy = sortKeys.flatMap(({ by }) => (typeof by === "object" && "item" in by ? [by.item] : []));
  return [{ kind: "choose", offset, limit, needsValue: slimit.needsValue, sortedBy, keyItems }];
}

/** Returns the step that removes the hidden columns, if the steps that compute the result have any. */
export function hideSteps(steps: readonly Step[]): readonly Step[] {
  const hides = steps.some(
    (step) =>
      (step.kind === "compute" && step.items.some(({ isHidden }) => isHidden)) ||
      (step.kind === "choose" && step.sortedBy.length > 0),
  );
  return hides ? [{ kind: "hide" }] : [];
}

/** The number of rows up to the end of LIMIT. */
export function maxRowsOf({ offset, limit }: Pick<BoundSelect, "offset" | "limit">): number | undefined {
  return limit === undefined ? undefined : offset + limit;
}

/** Returns the positions of the items whose expressions pass the test. */
export function itemsWhere(items: readonly SelectItem[], test: (expression: Expression) => boolean): number[] {
  return items.flatMap(({ expression }, item) => (test(expression) ? [item] : []));
}

export function resultOperation(isAggregated: boolean, hasWindows: boolean, isFilled: boolean): ResultSet["operation"] {
  if (hasWindows) return isFilled ? "GROUP_BY_FILL" : "GROUPBYTIME";
  return isAggregated ? "AGGREGATION" : isFilled ? "FILL" : "QUERY";
}

export function isCount(expression: Expression | undefined): boolean {
  return expression?.kind === "call" && expression.function.startsWith("count");
}

export function limited(offset: number, limit: number | undefined): readonly LimitStep[] {
  return offset === 0 && limit === undefined ? [] : [{ kind: "limit", offset, limit }];
}

/** Returns how FILL(previous) searches before the range, if it does. `keys` are those of the partitions it fills. */
export function lookBackOf(
  select: BoundSelect,
  { items }: RowClauses,
  keys: readonly string[],
  { now, rules = OWN_RULES }: QueryOptions,
): LookBack | undefined {
  const { timeWindows, input, isSingleTime, shape } = select;
  const rows = { windows: timeWindows?.kind, isSingleTime, hasTagSets: shape === "sets" };
  if (!fillNeedsLookBack(select, rows)) return undefined;
  if (rules.fillsFromOutside !== "always" || select.fillsWithinRange === true) return undefined;
  if (input.of !== "series" || input.rowMarker !== undefined) return undefined;
  // These would give other values over another range.
  const calls = expressionsOf(select).flatMap(callsIn);
  if (calls.some((call) => isChoice(call.function) || call.function === "integral" || isGroupKey(call)))
    return undefined;
  if (timeWindows === undefined && calls.some((call) => isAggregate(call.function))) return undefined;
  const range = rangeBefore(select, now);
  return isEmptyRange(range) ? undefined : { select, items, keys, range };
}

/** The bounds of WHERE limit the search only if GROUP BY has a range of its own. */
function rangeBefore(select: BoundSelect, now: bigint): TimeRange {
  const { timeWindows, parameters } = select;
  const { range = ALL_TIMES, windowEnds } = parameters;
  if (isEmptyRange(range)) return NO_TIMES;
  if (timeWindows?.kind === "range" && windowEnds !== undefined) {
    const to = timeWindows.bounds === "(]" ? windowEnds.start : windowEnds.start - 1n;
    return intersectRanges(rangeOf(select, now), { from: MIN_TIME, to });
  }
  return { from: rangeOf(withParameters(select, { range: undefined }), now).from, to: range.from - 1n };
}

const DAY_MS = 86_400_000n;

/** Returns the FILL rules for rows at arbitrary timestamps, with distances in ticks. */
export function fillRules(items: readonly FillItem[], calendar: CalendarOptions): ColumnFill[] {
  const day = DAY_MS * TICKS_PER_MS[calendar.precision];
  // The extra day covers daylight saving time changes.
  const atMost = (span: Duration | undefined) =>
    span && (span.months === 0 ? span.ticks : (31n * BigInt(span.months) + 1n) * day);
  return items.map((item) => {
    const rule = { ...ruleOf(item), before: atMost(item.before), after: atMost(item.after) };
    const hasMonths = [item.before, item.after].some((span) => span !== undefined && span.months !== 0);
    return hasMonths ? { ...rule, isNear: withinMonths(item, calendar, day) } : rule;
  });
}

/** Returns the FILL rules for a single row at `time`, where calendar months have a known length. */
export function fillRulesAt(time: bigint, items: readonly FillItem[], options: QueryOptions): ColumnFill[] {
  const exact = (span: Duration | undefined, sign: 1 | -1) =>
    span && (span.months === 0 ? span.ticks : (monthAdder(options)(time, sign * span.months) - time) * BigInt(sign));
  return items.map((item) => {
    const isPrevious = item.method === "untilLast" && options.rules?.fillsPastLast === true;
    const rule = ruleOf(isPrevious ? { ...item, method: "previous" } : item);
    return { ...rule, before: exact(item.before, -1), after: exact(item.after, 1) };
  });
}

function ruleOf({ type, method, value }: FillItem): Omit<ColumnFill, "before" | "after"> {
  return {
    type: type === "ALL" ? undefined : SeriesType[type],
    method,
    ...(value !== undefined && { value }),
  };
}

/** Months are counted from the row's timestamp: one month before March 31 is the last day of February. */
function withinMonths(item: FillItem, calendar: CalendarOptions, day: bigint): NonNullable<ColumnFill["isNear"]> {
  const add = monthAdder(calendar);
  return (point, row) => {
    const isBefore = point <= row;
    const months = (isBefore ? item.before : item.after)?.months ?? 0;
    // Calendar arithmetic is slow, and matters only for points near the limit.
    if (months === 0 || (isBefore ? row - point : point - row) <= (28n * BigInt(months) - 1n) * day) return true;
    return isBefore ? point >= add(row, -months) : point <= add(row, months);
  };
}
