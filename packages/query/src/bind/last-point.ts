/* A statement without any time range ends with the last point of its devices, instead of now. */

import { PathPattern } from "@ringtide/common";
import { aggregatesLocfOverTime, callsIn, entryOf, expressionsOf, hasEpisodes, hasValueGroups } from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import { OWN_RULES } from "../api.ts";
import { type BoundSelect, NO_CLAUSES, seriesInputOf, subqueryOf, withParameters } from "../bound-select.ts";
import type { RunPlan } from "../coordinator/fill.ts";
import { QueryRun } from "../coordinator/reply.ts";
import { isHeldAggregate, splitLastNode } from "../expressions/held.ts";
import type { Plan } from "../model.ts";
import { isTimeTest } from "../plan/cuts.ts";
import { aggregatesOf, columnNamed } from "../plan/outer-query.ts";
import { rangeOf } from "../plan/range.ts";
import { joinPath, type PlanContext } from "../plan/select.ts";
import { lastPlan } from "../plan/series.ts";
import { later } from "../ranges.ts";
import { measurementsIn } from "./names.ts";
import { hasShift } from "./time-shifts.ts";

/** True if no level of a statement has a time range, and its result depends on where it ends. */
export function needsLastPoint(select: BoundSelect, now: bigint): boolean {
  const levels = levelsOf(select);
  return levels.some(dependsOnEnd) && !levels.some((level) => hasRange(level, now));
}

function levelsOf(select: BoundSelect): readonly BoundSelect[] {
  const inner = subqueryOf(select);
  return inner === undefined ? [select] : [select, ...levelsOf(inner)];
}

function dependsOnEnd(select: BoundSelect): boolean {
  if (select.timeWindows !== undefined || hasEpisodes(select) || expressionsOf(select).some(hasShift)) return true;
  // A counter does not grow after its last point, but a condition or a key may change.
  const dividesTime = select.where !== undefined || hasValueGroups(select);
  return aggregatesOf(select).some(
    (call) =>
      entryOf(call.function).reads === "intervals" ||
      aggregatesLocfOverTime(call) ||
      (dividesTime && isHeldAggregate(call)),
  );
}

function hasRange(select: BoundSelect, now: bigint): boolean {
  const { where, parameters, setRules } = select;
  if ((parameters.range ?? parameters.windowEnds ?? setRules.windowRange) !== undefined) return true;
  if (where === undefined) return false;
  // Bounds under OR or NOT remain in the condition.
  const hasBound = callsIn(where).some((call) => isTimeTest(call) && !["!=", "not in"].includes(call.function));
  return hasBound || rangeOf(select, now).from !== MIN_TIME;
}

/** Sets the end of a statement and of its subqueries. */
export function endingAt(select: BoundSelect, lastPoint: bigint): BoundSelect {
  const inner = subqueryOf(select);
  const input = inner === undefined ? select.input : ({ of: "subquery", select: endingAt(inner, lastPoint) } as const);
  return withParameters({ ...select, input }, { lastPoint });
}

/**
 * Returns the time of the last point of a statement's devices that is not in the future, or now if there is none. It
 * streams a SELECT LAST, whose cost depends neither on the length of the history nor on the number of distinct names.
 */
export async function findLastPoint(select: BoundSelect, outer: QueryRun, runPlan: RunPlan): Promise<bigint> {
  const { cluster, options, signal } = outer;
  const rules = { ...OWN_RULES, fixesDepth: true, hasNotes: false };
  const run = new QueryRun(cluster, { ...options, rules, signal, takesPoints: false });
  try {
    let last: bigint | undefined;
    for await (const { rows, times } of (await runPlan(run, lastPointsPlan(select, run))).batches) {
      if (rows > 0 && times !== undefined) {
        const offset = times.offsets.reduce((a, b) => Math.max(a, b));
        last = later(last ?? MIN_TIME, times.base + BigInt(offset));
      }
      if (run.pacer.isDue) await run.pacer.pace();
    }
    return last ?? options.now;
  } finally {
    await run.close();
  }
}

function lastPointsPlan(select: BoundSelect, context: PlanContext): Plan {
  const innermost = levelsOf(select).at(-1) ?? select;
  const from = selectedDevices(innermost);
  const { tagCondition } = innermost.parameters;
  const lastPoints: BoundSelect = {
    ...NO_CLAUSES,
    last: true,
    input: { of: "series", from },
    items: [{ expression: columnNamed("*"), alias: undefined }],
    parameters: { range: { from: MIN_TIME, to: context.options.now }, tagCondition, windowEnds: undefined },
  };
  const plan = lastPlan(lastPoints, context);
  // Here `*` matches no deeper device, so a statement about one device needs no other group.
  const groups = [...new Set(context.cluster.groupsOf(from.map((device) => new PathPattern(device))))];
  return { ...plan, source: { ...plan.source, groups } };
}

/** A reference series belongs to another device, which may still be running. */
function selectedDevices(select: BoundSelect): readonly string[] {
  const paths = select.items.flatMap(({ expression }) => measurementsIn(expression));
  const own = paths.filter(({ isReference }) => isReference !== true);
  const devices = seriesInputOf(select).from.flatMap((prefix) =>
    own.flatMap(({ text }) => {
      const { parent, name } = splitLastNode(joinPath(prefix, text));
      const device = parent.slice(0, -1);
      if (device === "") return [];
      return name === "*" || name === "**" ? [device, `${device}.**`] : [device];
    }),
  );
  return [...new Set(devices)];
}
