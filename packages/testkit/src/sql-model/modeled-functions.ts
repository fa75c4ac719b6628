import { type Call, callsIn, type Expression, entryOf, type FunctionName, OF_ROWS, seriesIn } from "@ringtide/sql";

/** These depend on the session's time zone or dialect. `query/test/local-time.test.ts` covers them. */
const OF_TIME: readonly FunctionName[] = [
  "minute",
  "hour",
  "day_of_week",
  "day",
  "month",
  "year",
  "date_trunc",
  "to_timestamp",
];

/**
 * The general model computes a result from the rows in the query's range. Held values and `time_shift` also read other
 * rows, and OVER other partitions, so they have their own models and tests.
 */
export function isModeled(name: FunctionName): boolean {
  const { kind, reads } = entryOf(name);
  return reads === undefined && !["held", "shift", "over"].includes(kind) && !OF_TIME.includes(name);
}

export const MODELED_OF_ROWS: readonly FunctionName[] = OF_ROWS.filter(isModeled);

/** True if the expression pairs the series of each device. The model combines them, so it can take only one device. */
export function pairsSeries(expression: Expression): boolean {
  const pairs = (call: Call) => seriesIn(call.function === "coalesce" ? expression : call).length > 1;
  return callsIn(expression).some((call) => ["coalesce", "corr"].includes(call.function) && pairs(call));
}
