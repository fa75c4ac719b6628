/* Completes a bound query with what its plan depends on: its inner queries, the series of SLIMIT, and times of the data. */

import { RingtideError } from "@ringtide/common";
import { seriesIn } from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import type { DialectRules } from "../api.ts";
import { type BoundSelect, type SplitPart, withParameters } from "../bound-select.ts";
import { semantic } from "../plan/select.ts";
import { earlier, later } from "../ranges.ts";
import { resolveBuiltInColumns } from "./built-in-columns.ts";
import { withChosenSeries } from "./chosen-series.ts";
import { type BindContext, DataTimes } from "./data-times.ts";
import { subqueryFor } from "./device-keys.ts";
import { endingAt, findLastPoint, needsLastPoint } from "./last-point.ts";
import { bindLocfAggregates } from "./locf-aggregates.ts";
import { needsSplit, splitOf, UNGROUPED } from "./split.ts";

export async function completeStatement(written: BoundSelect, context: BindContext): Promise<BoundSelect> {
  const { run, runPlan } = context;
  const { rules, options } = run;
  const select = rules.weightsLocf ? bindLocfAggregates(written, options.now) : written;
  if (!rules.endsWithData || !needsLastPoint(select, options.now))
    return await completeSelect(select, { ...context, outermost: select });
  const open = endingAt(select, options.now);
  // Inner queries are built from the end. Without them, the search runs beside that for the first point.
  if (select.input.of !== "series" || needsSplit(open, options))
    return await completeSelect(endingAt(select, await findLastPoint(select, run, runPlan)), context);
  const search = findLastPoint(select, run, runPlan);
  const completing = completeSelect(open, context);
  // Neither may still be running if the other fails.
  await Promise.allSettled([completing, search]);
  const completed = await completing;
  // The first point may have been written in the meantime.
  const first = earlier(completed.parameters.firstPoint ?? MIN_TIME, options.now);
  return endingAt(completed, later(first, await search));
}

function completeSelect(select: BoundSelect, context: BindContext): Promise<BoundSelect> {
  if (!context.endsAtLastPoint) return completeLevel(select, context);
  // If the windows must end early, they end at the same time in all parts of a split.
  return new DataTimes(context, completeLevel).withLastPoint(select).then((ended) => completeLevel(ended, context));
}

async function completeLevel(select: BoundSelect, context: BindContext): Promise<BoundSelect> {
  const { run } = context;
  const { input, shape, columnLimit, columnOffset = 0 } = select;
  const split = splitOf(select, run.options);
  if (split !== undefined) {
    const parts: SplitPart[] = [];
    for (const part of split.parts) parts.push({ ...part, select: await completeLevel(part.select, context) });
    return { ...select, split: { ...split, parts: shape === "sets" ? withSameFirstPoint(parts) : parts } };
  }
  const times = new DataTimes(context, completeLevel);
  if (input.of === "subquery") {
    const written = await resolveBuiltInColumns(input.select, run);
    const inner = await completeSelect(subqueryFor(select, written), context);
    return await times.withRangeOfInput({ ...select, input: { of: "subquery", select: inner } }, inner);
  }
  if (shape === "pivot") checkTagGroups(select, run.rules);
  let known = times.hasOpenRate(select) ? await times.withRateSpans(select) : select;
  if (shape !== "sets" && (columnLimit !== undefined || columnOffset > 0)) known = await withChosenSeries(known, run);
  if (known.timeWindows?.kind === "clock") known = await times.withFirstPoint(known, select === context.outermost);
  if (input.of !== "fields") return known;
  const selects: BoundSelect[] = [];
  for (const inner of input.selects) selects.push(await completeSelect(inner, context));
  return { ...known, input: { ...input, selects } };
}

/** Without a lower bound, the windows of all sets begin at the first point of any part, also if a set is not in that part. */
function withSameFirstPoint(parts: readonly SplitPart[]): readonly SplitPart[] {
  const firstOf = ({ select, shift }: SplitPart) => (shift === undefined ? select.parameters.firstPoint : undefined);
  const times = parts.flatMap((part) => firstOf(part) ?? []);
  return parts.map((part) =>
    firstOf(part) === undefined
      ? part
      : { ...part, select: withParameters(part.select, { firstPoint: times.reduce(earlier) }) },
  );
}

/** Throws for a GROUP BY TAGS that the dialect does not have. */
function checkTagGroups({ items, where, offset, limit }: BoundSelect, { restrictsTags }: DialectRules): void {
  for (const { expression } of items)
    if (expression.kind === "call" && UNGROUPED.includes(expression.function))
      throw new RingtideError(
        "UNSUPPORTED",
        `GROUP BY TAGS does not support ${expression.function} across several series`,
      );
  if (restrictsTags && seriesIn(where).length > 0)
    throw semantic("GROUP BY TAGS supports only time conditions for this client", { rule: "tagsWithValueFilter" });
  if (restrictsTags && (limit !== undefined || offset > 0))
    throw semantic("GROUP BY TAGS cannot be combined with LIMIT or OFFSET for this client", {
      rule: "tagsWithClause",
      clause: limit === undefined ? "OFFSET" : "LIMIT",
    });
}
