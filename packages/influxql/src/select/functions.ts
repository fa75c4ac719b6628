/* The counterparts in SQL of InfluxQL's aggregates, selectors and transformations. */

import { type AggregateName, callOf, type FunctionName, type RowPick, type Expression as Sql } from "@ringtide/sql";
import type { Call, Fill } from "../ast.ts";
import { type Clock, nanosPerTick } from "./constants.ts";
import { indicatorParameters } from "./indicators.ts";
import { cast, decimal, isNumeric, sqlCall, type Typed } from "./values.ts";

const SECOND = 1_000_000_000n;

const RENAMED: Readonly<Record<string, AggregateName>> = {
  mean: "avg",
  min: "min_value",
  max: "max_value",
  first: "first_value",
  last: "last_value",
};

/** The aggregates that give the time of a selector's point. */
export const TIME_OF: Readonly<Record<string, AggregateName>> = {
  min: "time_of_min",
  max: "time_of_max",
  first: "min_time",
  last: "max_time",
};

export const PICKED_BY: Readonly<Record<string, RowPick["by"]>> = {
  min: "least",
  bottom: "least",
  max: "greatest",
  top: "greatest",
  first: "earliest",
  last: "latest",
  percentile: "percentile",
  distinct: "distinct",
  sample: "random",
};

/** Returns the constant after a call's field, if there is one. */
export function argumentOf({ inputs }: Call): bigint | number | undefined {
  const last = inputs.at(-1);
  return last?.kind === "integer" || last?.kind === "number" || last?.kind === "duration" ? last.value : undefined;
}

function unitOf(call: Call, otherwise: bigint, clock: Clock): string {
  return String(Number(argumentOf(call) ?? otherwise) / Number(nanosPerTick(clock)));
}

/**
 * Translates an aggregate. It is null in a window without points, so that `fill` applies. Only under `fill(null)` does a
 * count stay 0.
 */
export function aggregateOf(call: Call, { sql, type }: Typed, fill: Fill, clock: Clock): Sql {
  const { name } = call;
  const count = callOf("count", [sql]);
  const ifCount = (comparison: ">" | "=", points: number) => callOf(comparison, [count, decimal(points)]);
  switch (name) {
    case "count": {
      const counted = call.inputs[0]?.kind === "call" ? callOf("count_distinct", [sql]) : count;
      return fill === "null" ? counted : cast(callOf("case", [ifCount(">", 0), counted]), "integer");
    }
    case "stddev":
      // A window with one point has no deviation, but is not filled. NaN is printed as null.
      return callOf("case", [ifCount("=", 1), decimal(Number.NaN), callOf("stddev", [sql])]);
    case "mode":
      return modeOf({ sql, type });
    case "sum":
    case "spread":
      return type === "integer" ? cast(callOf(name, [sql]), type) : callOf(name, [sql]);
    case "percentile":
      return sqlCall(name, sql, { percent: String(argumentOf(call)) });
    case "integral":
      return sqlCall(name, sql, { unit: unitOf(call, SECOND, clock) });
    default:
      return callOf(RENAMED[name] ?? (name as AggregateName), [sql]);
  }
}

/** If no number repeats, the least is the mode. If both booleans are equally frequent, it is true. */
function modeOf({ sql, type }: Typed): Sql {
  const mode = callOf("mode", [sql]);
  if (type === "boolean") return callOf(">=", [callOf("avg", [cast(sql, "integer")]), decimal(0.5)]);
  if (!isNumeric(type)) return mode;
  const allDiffer = callOf("=", [callOf("count_distinct", [sql]), callOf("count", [sql])]);
  return callOf("case", [allDiffer, callOf("min_value", [sql]), mode]);
}

export interface TransformationOptions extends Clock {
  /** The length of the windows, which is the default unit of a derivative. */
  readonly interval: bigint | undefined;
  readonly descending: boolean;
}

export function transformationOf(call: Call, { sql, type }: Typed, options: TransformationOptions): Sql {
  const name = call.name as FunctionName;
  const indicator = indicatorParameters(call);
  if (indicator !== undefined) return sqlCall("indicator", sql, indicator);
  const ofCounter = call.name.startsWith("non_negative_") ? { ignoreDecreases: "true" } : {};
  if (call.name.endsWith("derivative"))
    return sqlCall(name, sql, { ...ofCounter, unit: unitOf(call, options.interval ?? SECOND, options) });
  if (call.name === "moving_average") return sqlCall(name, sql, { points: String(argumentOf(call)) });
  if (call.name === "cumulative_sum") return cast(callOf(name, [sql]), type);
  if (call.name !== "elapsed") return sqlCall(name, sql, ofCounter);
  const tick = Number(nanosPerTick(options)) * (options.descending ? -1 : 1);
  const nanos = callOf("*", [callOf("time_difference", [sql]), decimal(tick)]);
  return cast(callOf("/", [nanos, decimal(Number(argumentOf(call) ?? 1))]), "integer");
}
