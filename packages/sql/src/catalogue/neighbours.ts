import { ANYTHING, NUMBERS } from "../data-types.ts";
import type { FunctionEntries } from "./entry.ts";

/** Functions that also use the previous point. They skip rows in which their input is null. */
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
    result: "input",
    about: "absolute difference from the previous value",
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
    result: "DOUBLE",
    about: "change of the value per timestamp unit",
    example: "derivative(s)",
  },
  non_negative_derivative: {
    kind: "neighbours",
    number: 4,
    takes: [NUMBERS],
    result: "DOUBLE",
    about: "absolute change of the value per timestamp unit",
    example: "non_negative_derivative(s)",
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
} as const satisfies FunctionEntries;
