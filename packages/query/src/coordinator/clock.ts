import { type SelectStatement, seriesIn } from "@ringtide/sql";
import { MIN_TIME, valueAt } from "@ringtide/tsfile";
import { clockRange, minTimeItems } from "../plan/clock.ts";
import { planOf } from "../plan/plan.ts";
import { timeRangeOf } from "../plan/select.ts";
import { earlier, isEmptyRange } from "../ranges.ts";
import type { RunRows } from "./outside.ts";
import { QueryRun } from "./reply.ts";

/**
 * Decides where the windows of GROUP BY time() start. If WHERE has no lower bound, this first queries the time of the
 * first point. If there is none, or the range is empty, the statement returns its columns without rows.
 */
export async function withFirstPoint(
  run: QueryRun,
  statement: SelectStatement,
  runRows: RunRows,
): Promise<SelectStatement> {
  const { groupByClock: clock, where } = statement;
  if (clock === undefined) return statement;
  const { now } = run.options;
  const range = clockRange(timeRangeOf(where, now), now);
  const withoutRows = { ...statement, offset: 0, limit: 0 };
  if (isEmptyRange(range)) return withoutRows;
  if (range.from !== MIN_TIME) return statement;
  const firstPoint = await firstTime(run, firstTimesOf(statement), runRows);
  if (firstPoint === undefined || firstPoint > range.to) return withoutRows;
  return { ...statement, groupByClock: { ...clock, firstPoint } };
}

/** Selects `min_time` of the same series. The grouping stays, because it decides which series WHERE compares. */
function firstTimesOf(statement: SelectStatement): SelectStatement {
  const { groupByClock, having, withoutNull, orderBy, columnLimit, columnOffset, ...rest } = statement;
  const items = minTimeItems(rest.items.flatMap(({ expression }) => seriesIn(expression)));
  return { ...rest, items, fill: [], descending: false, offset: 0, limit: undefined };
}

/** Returns the earliest time in the result. */
async function firstTime(
  { cluster, options, signal }: QueryRun,
  statement: SelectStatement,
  runRows: RunRows,
): Promise<bigint | undefined> {
  const run = new QueryRun(cluster, { ...options, signal });
  try {
    const plan = planOf(statement, cluster, options);
    const { batches } = await runRows(run, { ...plan, above: plan.above.filter(({ kind }) => kind !== "notes") });
    let first: bigint | undefined;
    for await (const { rows, columns } of batches) {
      for (const column of columns)
        for (let row = 0; row < rows; row++) {
          const time = valueAt(column, row);
          if (typeof time === "bigint") first = earlier(first ?? time, time);
        }
      if (run.pacer.isDue) await run.pacer.pace();
    }
    return first;
  } finally {
    await run.close();
  }
}
