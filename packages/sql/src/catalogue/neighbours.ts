import { ANYTHING, NUMBERS } from "./data-types.ts";
import { type FunctionEntries, UNIT } from "./entry.ts";

const unit = { ...UNIT, default: "1" } as const;
const ignoreDecreases = { kind: "boolean", default: "false" } as const;

/** Functions that also use preceding points. They skip rows in which their input is null. */
export const NEIGHBOUR_FUNCTIONS = {
  difference: {
    kind: "neighbours",
    number: 0,
    takes: [NUMBERS],
    result: "input",
    about: "value minus the previous value",
    example: "difference(s)",
  },
  non_negative_difference: {
    kind: "neighbours",
    number: 1,
    takes: [NUMBERS],
    parameters: { ignoreDecreases },
    result: "input",
    about: "absolute difference from the previous value; with `ignoreDecreases`, null for a decrease",
    example: "non_negative_difference(s)",
  },
  time_difference: {
    kind: "neighbours",
    number: 2,
    takes: [ANYTHING],
    result: "INT64",
    about: "time since the previous point, in timestamp units",
    example: "time_difference(s)",
  },
  derivative: {
    kind: "neighbours",
    number: 3,
    takes: [NUMBERS],
    parameters: { unit },
    positional: "unit",
    result: "DOUBLE",
    about: "change of the value per `unit` of time",
    example: "derivative(s, 1s)",
  },
  non_negative_derivative: {
    kind: "neighbours",
    number: 4,
    takes: [NUMBERS],
    parameters: { unit, ignoreDecreases },
    positional: "unit",
    result: "DOUBLE",
    about: "absolute change of the value per `unit` of time; with `ignoreDecreases`, null for a decrease",
    example: "non_negative_derivative(s, 1s, 'ignoreDecreases'='true')",
  },
  diff: {
    kind: "neighbours",
    number: 5,
    takes: [NUMBERS],
    parameters: { ignoreNull: { kind: "boolean", default: "true" } },
    result: "DOUBLE",
    about: "value minus the previous value; if `ignoreNull` is false, null after a null row",
    example: "diff(s, 'ignoreNull'='false')",
  },
  change_points: {
    kind: "neighbours",
    number: 6,
    takes: [ANYTHING],
    result: "input",
    about: "values that differ from the previous value",
    example: "change_points(s)",
  },
  moving_average: {
    kind: "neighbours",
    number: 7,
    takes: [NUMBERS],
    parameters: { points: { kind: "whole number", least: 1, most: 100_000 } },
    positional: "points",
    result: "DOUBLE",
    about:
      "mean of the last `points` values; null until there are that many. `moving_average(s, 1h)` averages those of the last hour",
    example: "moving_average(s, 4)",
  },
  cumulative_sum: {
    kind: "neighbours",
    number: 8,
    takes: [NUMBERS],
    result: "DOUBLE",
    about: "sum of the values so far",
    example: "cumulative_sum(s)",
  },
  lag: {
    kind: "neighbours",
    number: 9,
    takes: [ANYTHING],
    parameters: {
      rows: { kind: "whole number", least: 1, most: 100_000, default: "1" },
      ignoreNull: { kind: "boolean", default: "true" },
    },
    positional: "rows",
    result: "input",
    about: "the value `rows` points or windows earlier",
    example: "lag(s, 2)",
  },
  /** An indicator of technical analysis over `points` values. It is null for the first `hold`, or with −1 while it warms up. */
  indicator: {
    kind: "neighbours",
    number: 10,
    isInternal: true,
    takes: [NUMBERS],
    parameters: {
      name: {
        kind: "text",
        oneOf: [
          "exponential_moving_average",
          "double_exponential_moving_average",
          "triple_exponential_moving_average",
          "triple_exponential_derivative",
          "relative_strength_index",
          "chande_momentum_oscillator",
          "kaufmans_efficiency_ratio",
          "kaufmans_adaptive_moving_average",
        ],
      },
      points: { kind: "whole number", least: 1, most: 100_000 },
      hold: { kind: "whole number", least: -1 },
      warmup: { kind: "text", oneOf: ["none", "exponential", "simple"] },
    },
    result: "DOUBLE",
  },
  /** See `checks/over.ts`. `resultTypeIfKnown` applies the types of its aggregate. */
  over: { kind: "over", number: 0, takes: [ANYTHING], more: true, result: "input" },
  time_shift: {
    kind: "shift",
    number: 0,
    takes: [ANYTHING],
    result: "input",
    about: "the value that the series or aggregate had a duration earlier",
    example: "time_shift(s, 1s)",
  },
} as const satisfies FunctionEntries;
