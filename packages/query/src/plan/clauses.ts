import { nameOfNode, TICKS_PER_MS } from "@ringtide/common";
import {
  type CalendarOptions,
  type Duration,
  type Expression,
  type FillItem,
  monthAdder,
  type OrderItem,
  type SelectStatement,
} from "@ringtide/sql";
import { SeriesType } from "@ringtide/tsfile";
import type { QueryOptions } from "../api.ts";
import { type LimitStep, type PlannedColumn, type PlannedKey, type Source, type Step, WHOLE } from "../model.ts";
import type { ColumnFill } from "../operators/fill.ts";
import type { PlannedItems } from "./items.ts";
import { keyNamedBy } from "./keys.ts";

/** The columns that WITHOUT NULL and ORDER BY refer to. */
interface RowClauses {
  readonly nullColumns: readonly PlannedColumn[] | undefined;
  readonly keys: readonly PlannedKey[];
}

/** Resolves the items that the clauses refer to, and adds those that are not selected to `items` as hidden ones. */
export function rowClauses(statement: SelectStatement, items: PlannedItems): RowClauses {
  const { withoutNull, orderBy = [] } = statement;
  const columnOf = (expression: Expression): PlannedColumn => {
    const text = expression.kind === "series" ? expression.path.text : "";
    const named = statement.items.findIndex(({ alias }) => alias !== undefined && alias === text);
    return { item: named >= 0 ? named : items.numberOf(expression), text };
  };
  const byOf = ({ expression }: OrderItem): PlannedKey["by"] => {
    if (expression.kind === "time") return "time";
    const name = keyNamedBy(expression, statement);
    return name === undefined ? columnOf(expression) : { name };
  };
  const columns = withoutNull?.columns.map(({ expression }) => pathColumn(expression) ?? columnOf(expression)) ?? [];
  return {
    nullColumns: columns.length === 0 ? undefined : columns,
    keys: orderBy.map((item) => ({ by: byOf(item), descending: item.descending, nullsFirst: item.nullsFirst })),
  };
}

/** Resolves a column given by its quoted path, as in IoTDB 0.13: "root.a.d.s". */
function pathColumn(expression: Expression): PlannedColumn | undefined {
  const path = expression.kind === "series" ? expression.path.text : "";
  const text = path.startsWith('"') ? nameOfNode(path) : path;
  return text.startsWith("root.") ? { item: WHOLE, text } : undefined;
}

/** The properties of the rows that affect the steps. */
interface Rows {
  readonly source: Pick<Source, "byDevice" | "rules" | "ordersByFrom">;
  readonly hasTime: boolean;
  /** True for raw rows, each of which must have at least one non-null result column. */
  readonly isPlain: boolean;
  /** True if a device may have several rows with one time. */
  readonly repeatsTimes?: boolean;
  /** The steps that compute the window columns. Undefined if they cannot be rerun outside the range. */
  readonly ofWindows: readonly Step[] | undefined;
}

/** Returns the steps for SLIMIT, FILL, WITHOUT NULL, ORDER BY and LIMIT, which always run in this order. */
export function clauseSteps(
  statement: SelectStatement,
  { nullColumns, keys }: RowClauses,
  rows: Rows,
): readonly Step[] {
  const { items, fill, descending, withoutNull, columnLimit, columnOffset = 0, offset, limit } = statement;
  const steps: Step[] = [];
  // The rows of a subquery may arrive in any order.
  const sorted = statement.subquery === undefined ? keysToSort(keys, rows) : keys;
  if (columnLimit !== undefined || columnOffset > 0) {
    const sortedBy = sorted.flatMap(({ by }) => (typeof by === "object" && "item" in by ? [by.item] : []));
    steps.push({ kind: "choose", offset: columnOffset, limit: columnLimit, needsValue: rows.isPlain, sortedBy });
  }
  if (fill.length > 0) {
    const counts = items.flatMap(({ expression }, item) => (isCount(expression) ? [item] : []));
    steps.push({
      kind: "fill",
      items: fill,
      unfilled: counts,
      descending,
      windowSteps: rows.ofWindows,
      definesMissing: false,
    });
  }
  if (withoutNull !== undefined)
    steps.push({ kind: "withoutNull", quantifier: withoutNull.quantifier, items: nullColumns });
  if (sorted.length > 0 && rows.source.byDevice) steps.push({ kind: "keyColumns", key: "device" });
  if (sorted.length > 0)
    steps.push({ kind: "sort", keys: sorted, maxRows: limit === undefined ? undefined : offset + limit });
  return [...steps, ...limited(offset, limit)];
}

/** True if any input row may end up among the first result rows, so that LIMIT cannot be pushed down. */
export function needsAllRows(statement: SelectStatement, { keys }: RowClauses, rows: Rows): boolean {
  const { withoutNull, columnLimit, columnOffset } = statement;
  const sorts = keysToSort(keys, rows).length > 0;
  return withoutNull !== undefined || columnLimit !== undefined || columnOffset !== undefined || sorts;
}

export function isCount(expression: Expression | undefined): boolean {
  return expression?.kind === "call" && expression.function.startsWith("count");
}

export function limited(offset: number, limit: number | undefined): readonly LimitStep[] {
  return offset === 0 && limit === undefined ? [] : [{ kind: "limit", offset, limit }];
}

/** Returns the sort keys, or none if the rows already arrive in that order. */
function keysToSort(keys: readonly PlannedKey[], { source, hasTime, repeatsTimes }: Rows): readonly PlannedKey[] {
  const some = hasTime ? keys : keys.filter(({ by }) => by !== "time");
  const [first, second] = some;
  if (first === undefined) return [];
  if (repeatsTimes === true && second !== undefined) return some;
  const { byDevice, rules, ordersByFrom } = source;
  // There is one row per timestamp, or one per timestamp and device.
  if (first.by === "time") return byDevice && (rules.mixesDevices || second !== undefined) ? some : [];
  const isByDevice = typeof first.by === "object" && "name" in first.by;
  const isInOrder = isByDevice && !first.descending && !ordersByFrom && (second === undefined || second.by === "time");
  return isInOrder ? [] : some;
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
