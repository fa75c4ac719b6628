/* Lets a rule that is catching up skip the runs that cannot differ from the previous one. */
import type { PendingInstance } from "@ringtide/cluster";
import { ticksOf } from "@ringtide/common";
import { earlier } from "@ringtide/query";
import { aggregatesLocf, type Call, callsIn, type Expression, entryOf } from "@ringtide/sql";
import type { WorkingQuery } from "../queries.ts";
import type { Rule } from "./definition.ts";
import { aggregateAll, seriesOf } from "./series-reads.ts";

/** No function tells the seconds of a time. */
const CLOCK_STEP_MS = 60_000;

/**
 * Returns the first time after the run at `at` at which a verdict may change, or `upTo` if that is earlier: a point
 * enters or leaves the window, or a pending instance is due.
 */
export async function nextChange(
  query: WorkingQuery,
  rule: Rule,
  pending: readonly PendingInstance[],
  { at, upTo }: { readonly at: bigint; readonly upTo: bigint },
): Promise<bigint> {
  const { when, until = when, overTicks, forTicks = 0n } = rule.statement;
  const calls = [when, until].flatMap(callsIn);
  const firstPoint = async (after: bigint, last: bigint): Promise<bigint | undefined> => {
    const times: bigint[] = [];
    for (const series of seriesOf(rule))
      times.push(...((await aggregateAll(query, rule, "min_time", series, { after, upTo: last })) as bigint[]));
    return times.length === 0 ? undefined : times.reduce(earlier);
  };
  const times = [upTo, ...pending.flatMap(({ dueAt }) => [BigInt(dueAt), BigInt(dueAt) + forTicks])];
  if (calls.some(({ inputs, parameters }) => inputs.some(isNow) || parameters?.has("maxAge"))) {
    const step = ticksOf(CLOCK_STEP_MS, query.options.precision);
    times.push(at - (at % step) + step);
  }
  const oldest = await firstPoint(at - overTicks, upTo);
  if (oldest !== undefined && oldest <= at) {
    // A duration or a mean over time changes with every run while its window has a point.
    if (calls.some(isOverTime)) return at + 1n;
    times.push(oldest + overTicks, (await firstPoint(at, upTo)) ?? upTo);
  } else times.push(oldest ?? upTo);
  return times.filter((time) => time > at).reduce(earlier);
}

function isNow(expression: Expression): boolean {
  return expression.kind === "constant" && expression.value.kind === "now";
}

function isOverTime(call: Call): boolean {
  if (entryOf(call.function).reads !== undefined) return true;
  return aggregatesLocf(call) && (call.function === "avg" || call.function === "integral");
}
