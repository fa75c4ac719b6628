import { knows } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { callOf, type Expression, type SelectStatement, seriesIn } from "@ringtide/sql";
import { columnAt, MIN_TIME, valueAt } from "@ringtide/tsfile";
import { windowGrid } from "../../operators/window-grid.ts";
import { clockRange, clockWindows, minTimeItems } from "../../plan/clock.ts";
import { timeRangeOf } from "../../plan/select.ts";
import { windowsOf } from "../../plan/windows.ts";
import { ALL_TIMES, earlier, isEmptyRange, NO_TIMES } from "../../ranges.ts";
import type { WindowSpec } from "../../window-spec.ts";
import type { QueryRun } from "../reply.ts";
import { readSets } from "./read-sets.ts";

/** The windows of a query with ALIGN BY TAGS. */
export interface SetWindows {
  readonly windows: WindowSpec | undefined;
  /** The range that they were asked for. Windows before it have a row only if they have points. */
  readonly range: TimeRange;
}

/** Plans the windows. If GROUP BY time() has no lower bound, it first asks for the time of the first point. */
export async function windowsOfSets(run: QueryRun, statement: SelectStatement): Promise<SetWindows> {
  const { groupBy, groupByClock, where, alignByTags } = statement;
  const { now } = run.options;
  const options = { ...run.options, calendarDays: knows(run.cluster, "calendarDays") };
  if (groupByClock === undefined) return { windows: groupBy && windowsOf(groupBy, options).spec, range: ALL_TIMES };
  const range = clockRange(alignByTags?.windowRange ?? timeRangeOf(where, now), now);
  const isOpen = range.from === MIN_TIME;
  const first = isOpen || alignByTags?.subqueries !== undefined ? await firstTime(run, statement) : range.from;
  const from = isOpen || first === undefined ? first : earlier(first, range.from);
  const covered = from === undefined || isEmptyRange(range) ? NO_TIMES : { from, to: range.to };
  return { windows: clockWindows(groupByClock, covered, options).spec, range };
}

/** Returns a time before which the statement's input has no row, or undefined if it has none at all. */
async function firstTime(run: QueryRun, statement: SelectStatement): Promise<bigint | undefined> {
  const selects = statement.alignByTags?.subqueries?.selects;
  if (selects === undefined) {
    const { from } = timeRangeOf(statement.where, run.options.now);
    return from === MIN_TIME ? await firstPoint(run, statement) : from;
  }
  let first: bigint | undefined;
  for (const select of selects) {
    const time = await firstRow(run, select);
    if (time !== undefined) first = earlier(first ?? time, time);
  }
  return first;
}

async function firstRow(run: QueryRun, select: SelectStatement): Promise<bigint | undefined> {
  const { windows } = await windowsOfSets(run, select);
  if (windows === undefined) return await firstTime(run, select);
  const grid = windowGrid(windows);
  return grid.count === 0 ? undefined : grid.label(0);
}

async function firstPoint(run: QueryRun, statement: SelectStatement): Promise<bigint | undefined> {
  const paths = statement.items.flatMap(({ expression }) => seriesIn(expression)).filter(({ isTag }) => isTag !== true);
  const items = minTimeItems(paths);
  const { columns, batches } = await readSets(run, {
    ...statement,
    ...{ items, keys: [], descending: false, windows: undefined, mostRows: undefined },
    reversesSets: false,
  });
  let first: bigint | undefined;
  for await (const batch of batches)
    for (const at of columns.keys()) {
      const time = valueAt(columnAt(batch, at), 0);
      if (typeof time === "bigint") first = earlier(first ?? time, time);
    }
  return first;
}

/** Returns a condition that also requires the time to be in the range. */
export function withinRange(where: Expression | undefined, { from, to }: TimeRange): Expression {
  const bound = (comparison: ">=" | "<=", value: bigint) =>
    callOf(comparison, [{ kind: "time" }, { kind: "constant", value: { kind: "ticks", value } }]);
  return callOf("and", [bound(">=", from), bound("<=", to), ...(where === undefined ? [] : [where])]);
}
