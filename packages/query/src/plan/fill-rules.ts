import { knows, TICKS_PER_MS } from "@ringtide/common";
import { type CalendarOptions, type Duration, type FillItem, monthAdder } from "@ringtide/sql";
import { SeriesType } from "@ringtide/tsfile";
import type { QueryCluster, QueryOptions } from "../api.ts";
import type { ColumnFill } from "../operators/fill-column.ts";

const DAY_MS = 86_400_000n;

/** Returns the FILL rules for rows at arbitrary timestamps, with distances in ticks. */
export function fillRules(items: readonly FillItem[], cluster: QueryCluster, calendar: CalendarOptions): ColumnFill[] {
  const day = DAY_MS * TICKS_PER_MS[calendar.precision];
  // The extra day covers daylight saving time changes.
  const atMost = (span: Duration | undefined) =>
    span && (span.months === 0 ? span.ticks : (31n * BigInt(span.months) + 1n) * day);
  return items.map((item) => {
    const rule = { ...ruleOf(item, cluster), before: atMost(item.before), after: atMost(item.after) };
    const hasMonths = [item.before, item.after].some((span) => span !== undefined && span.months !== 0);
    return hasMonths ? { ...rule, isNear: withinMonths(item, calendar, day) } : rule;
  });
}

/** Returns the FILL rules for a single row at `time`, where calendar months have a known length. */
export function fillRulesAt(
  time: bigint,
  items: readonly FillItem[],
  cluster: QueryCluster,
  options: QueryOptions,
): ColumnFill[] {
  const exact = (span: Duration | undefined, sign: 1 | -1) =>
    span && (span.months === 0 ? span.ticks : (monthAdder(options)(time, sign * span.months) - time) * BigInt(sign));
  return items.map((item) => {
    const isPrevious = item.method === "untilLast" && options.answers?.fillsPastLast === true;
    const rule = ruleOf(isPrevious ? { ...item, method: "previous" } : item, cluster);
    return { ...rule, before: exact(item.before, -1), after: exact(item.after, 1) };
  });
}

function ruleOf({ type, method, value }: FillItem, cluster: QueryCluster): Omit<ColumnFill, "before" | "after"> {
  return {
    type: type === "ALL" ? undefined : SeriesType[type],
    method: method === "linear" && !knows(cluster, "exactLines") ? "weighted" : method,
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
