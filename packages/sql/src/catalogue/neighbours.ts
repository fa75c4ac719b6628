import { ANYTHING, NUMBERS } from "../data-types.ts";
import { type FunctionEntries, UNIT } from "./entry.ts";

const unit = { ...UNIT, default: "1", since: "tagSets" } as const;
const ignoreDecreases = { kind: "boolean", default: "false", since: "tagSets" } as const;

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
    since: "tagSets",
    takes: [NUMBERS],
    parameters: { points: { kind: "whole number", least: 1, most: 100_000 } },
    positional: "points",
    result: "DOUBLE",
    about: "mean of the last `points` values; null until there are that many",
    example: "moving_average(s, 4)",
  },
  cumulative_sum: {
    kind: "neighbours",
    number: 8,
    since: "tagSets",
    takes: [NUMBERS],
    result: "DOUBLE",
    about: "sum of the values so far",
    example: "cumulative_sum(s)",
  },
} as const satisfies FunctionEntries;
