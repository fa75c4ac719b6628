import type { Precision } from "@ringtide/common";
import { usesHeldValues } from "@ringtide/query";
import {
  aggregatesLocf,
  type CreateContinuousQueryStatement,
  type Duration,
  entryOf,
  expressionsOf,
  hasValueGroups,
  levelsOf,
  resultWindowsOf,
  roughTicks,
  rowKeysOf,
  rowLagsOf,
  type SelectStatement,
} from "@ringtide/sql";
import { callsIn, hasNoTime, isAggregating, looksBack } from "./dependences.ts";
import type { Schedule } from "./schedule.ts";

/* Each text here completes a sentence that starts with "continuous query NAME". */

export const LEAVES_GAPS =
  "skips the rows between its runs, because its range is shorter than EVERY: make FOR or RANGE cover EVERY, or omit it";
export const FEEDS_ITSELF =
  "reads what it writes, directly or through other continuous queries, so each run changes its own source: write to series that FROM does not match";

/** Returns why a query's runs cannot reproduce its SELECT over the whole period, or undefined if they can. */
export function inexactnessOf(
  statement: CreateContinuousQueryStatement,
  { leavesGaps }: Schedule,
  precision: Precision,
): string | undefined {
  const { select } = statement.body;
  const ticks = (span: Duration) => roughTicks(span, precision);
  const groupBy = resultWindowsOf(select);
  // Windows with gaps between them need only the start of each period.
  const hasAllWindows =
    groupBy !== undefined &&
    ticks(groupBy.step) === ticks(statement.every) &&
    ticks(groupBy.interval) <= ticks(statement.startBefore) - ticks(statement.endBefore);
  const [reason] = levelsOf(select).flatMap(
    (query) => inexactSelect(query) ?? inexactGroups(query) ?? inexactOuterQuery(query) ?? [],
  );
  return reason ?? (leavesGaps && !hasAllWindows ? LEAVES_GAPS : undefined);
}

/** A run cannot wait for the next point, which may come at any time. The error is small, so it gets only a note. */
export function notesOnIntegral({ items, having }: SelectStatement): readonly string[] {
  const expressions = [...items.map(({ expression }) => expression), ...(having === undefined ? [] : [having])];
  if (!expressions.flatMap(callsIn).some((call) => call.function === "integral" && !aggregatesLocf(call))) return [];
  return [
    "integral sees only the points in the range of a run, so it misses the area between the last of them and the next point",
  ];
}

/** A run does not know the groups that have no rows in its range. */
function inexactGroups(select: SelectStatement): string | undefined {
  const comparesWindows = expressionsOf(select)
    .flatMap(callsIn)
    .some((call) => looksBack(call) && callsIn(call).some((inner) => entryOf(inner.function).kind === "aggregate"));
  if (hasValueGroups(select) && (select.fill.length > 0 || comparesWindows))
    return "fills or compares the windows of value groups, but a run sees only the groups that occur in its range: do that when reading";
  if (select.groupBy === undefined || (select.fill.length === 0 && rowLagsOf(select).length === 0)) return undefined;
  if (select.alignByTags === undefined && (select.subquery === undefined || rowKeysOf(select).length === 0))
    return undefined;
  return "has FILL or lag, but a run sees only the devices and tag sets that have rows in its range: apply it when reading";
}

function inexactOuterQuery(select: SelectStatement): string | undefined {
  const inner = select.subquery?.select;
  if (inner === undefined) return undefined;
  const calls = expressionsOf(select).flatMap(callsIn);
  const held = calls.filter(({ function: name }) => name === "locf" || entryOf(name).reads !== undefined);
  if (held.some(({ function: name }) => name !== "increase" && name !== "rate"))
    return "holds the values of a subquery, but a run sees only the devices and rows of its range: move that function into the subquery";
  const hidesSeries =
    !isAggregating(inner) && (inner.alignByTags ?? inner.subquery) !== undefined && !inner.alignByDevice;
  if (hidesSeries && (usesHeldValues(select) || calls.some(looksBack) || select.fill.length > 0))
    return "needs the earlier rows of each device, but its subquery mixes the devices: add ALIGN BY DEVICE to the subquery";
  return undefined;
}

function inexactSelect(select: SelectStatement): string | undefined {
  const { items, having, groupByRows, fill, limit, offset } = select;
  const useWindows = "use GROUP BY with an interval, such as GROUP BY (1h)";
  if (hasNoTime(select))
    return `has aggregates without windows, so each run overwrites the single point at time 0: ${useWindows}`;
  if (groupByRows !== undefined)
    return `has GROUP BY ${groupByRows.windows.kind.toUpperCase()}, whose windows each run would split at the ends of its range: ${useWindows}`;
  if (limit !== undefined || offset > 0)
    return `has ${limit === undefined ? "OFFSET" : "LIMIT"}, which each run would count from the start of its range: omit it`;
  const whole = [...items.map(({ expression }) => expression), ...(having === undefined ? [] : [having])]
    .flatMap(callsIn)
    .find((call) => entryOf(call.function).kind === "choice" || call.function === "cumulative_sum");
  if (whole !== undefined)
    return `has ${whole.function}, which needs the whole series, but each run sees only its range: aggregate by windows, or apply it when reading`;
  if (
    expressionsOf(select)
      .flatMap(callsIn)
      .some((call) => call.function === "over" && !call.parameters?.has("byTime"))
  )
    return "has an OVER that combines all times, but each run sees only its range: write OVER (PARTITION BY time)";
  if (select.alignByTags !== undefined && fill.length > 0)
    return "has FILL with ALIGN BY TAGS, but a run sees only the tag sets that have points in its range: fill when reading";
  const method = fill.find((item) => item.method === "linear" || item.method === "untilLast")?.method;
  if (method === undefined) return undefined;
  return `has FILL(${method === "linear" ? method : "previousUntilLast"}), which needs rows after the range of a run: use FILL(previous), or fill when reading`;
}
