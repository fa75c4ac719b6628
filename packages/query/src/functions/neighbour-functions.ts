import { type Column, DataType, isPresent, rowsOf } from "@ringtide/tsfile";
import { atOnce } from "../work.ts";
import { inBoth } from "./kernel.ts";
import { changesOf, differencesOf, doubleChangesOf } from "./neighbours/differences.ts";
import { indicator } from "./neighbours/indicators.ts";
import { lag } from "./neighbours/lag.ts";
import { movingAverageByDuration } from "./neighbours/moving-duration.ts";
import {
  type Alongside,
  cumulativeSum,
  movingAverage,
  type NeighbourMaker,
  ofValues,
  ofValuesAndTimes,
} from "./neighbours/neighbours.ts";
import { doublesOf } from "./numbers.ts";
import { abs } from "./rows/numbers.ts";

/** The functions that depend on each point and those before it. */
export const NEIGHBOUR_FUNCTIONS = {
  difference: ofValues(differencesOf),
  non_negative_difference: (parameters) =>
    ofValues((values) => nonNegative(differencesOf(values), values, parameters))(parameters),
  time_difference: ofValuesAndTimes((_, times) => differencesOf(times)),
  derivative: (parameters) => ofValuesAndTimes((values, times) => derivative(values, times, parameters))(parameters),
  non_negative_derivative: (parameters) =>
    ofValuesAndTimes((values, times) => nonNegative(derivative(values, times, parameters), values, parameters))(
      parameters,
    ),
  diff: (parameters) => {
    const differences = ofValues(doubleDifferences)(parameters);
    return parameters.get("ignoreNull")?.toLowerCase() === "false" ? onlyNextTo(differences) : differences;
  },
  change_points: ofValues(changesOf),
  moving_average: (parameters, onBuffered?) =>
    parameters.has("duration") ? movingAverageByDuration(parameters, onBuffered) : movingAverage(parameters),
  cumulative_sum: cumulativeSum,
  lag,
  indicator,
} satisfies Record<string, NeighbourMaker>;

export type NeighbourFunctionName = keyof typeof NEIGHBOUR_FUNCTIONS;

const makeAbsolute = abs([], new Map()).kernel;

function absolute(column: Column): Column {
  const batch = { rows: rowsOf(column), times: undefined, columns: [column] };
  return atOnce(makeAbsolute([column], batch, (rows) => new Float64Array(rows)));
}

/** Makes the changes of `values` absolute. With `ignoreDecreases`, a decrease becomes null instead. */
function nonNegative(changed: Column, values: Column, parameters: ReadonlyMap<string, string>): Column {
  const result = absolute(changed);
  if (parameters.get("ignoreDecreases")?.toLowerCase() !== "true") return result;
  // The sign of an integer difference is not reliable, because it wraps around.
  const { changes } = doubleChangesOf(values);
  const present = new Uint8Array((changes.length + 7) >>> 3);
  for (let row = 1; row < changes.length; row++)
    if (!((changes[row] as number) < 0)) present[row >>> 3] = (present[row >>> 3] as number) | (1 << (row & 7));
  return { ...result, present };
}

function doubleDifferences(values: Column): Column {
  return differencesOf({ type: DataType.DOUBLE, values: doublesOf(values), present: undefined });
}

/** Computes the change per `unit` ticks. */
function derivative(values: Column, times: Column, parameters: ReadonlyMap<string, string>): Column {
  const unit = Number(parameters.get("unit") ?? 1);
  const { changes, present } = doubleChangesOf(values);
  const { changes: ticks } = doubleChangesOf(times);
  const rates = new Float64Array(changes.length);
  for (let i = 0; i < rates.length; i++) rates[i] = (changes[i] as number) / ((ticks[i] as number) / unit);
  return { type: DataType.DOUBLE, values: rates, present };
}

/** Keeps a result only if the input is also non-null in the immediately preceding row. */
function onlyNextTo(compute: Alongside): Alongside {
  let hadValue = false;
  return (column, times) => {
    const rows = rowsOf(column);
    const computed = compute(column, times);
    const behindValue = new Uint8Array((rows + 7) >>> 3);
    for (let row = 0; row < rows; row++) {
      if (hadValue) behindValue[row >>> 3] = (behindValue[row >>> 3] as number) | (1 << (row & 7));
      hadValue = isPresent(column, row);
    }
    return { ...computed, present: inBoth(computed.present, behindValue) };
  };
}
