import { NUMBERS, ORDERED, type TypeSet } from "./data-types.ts";
import type { FunctionEntries, ResultRule } from "./entry.ts";

const ZEROS: TypeSet = { types: [...NUMBERS.types, "BOOLEAN"], words: "numbers or booleans" };

const LEAST = "-9223372036854775808";
const MOST = "9223372036854775807";

const K = { k: { kind: "whole number", least: 1, most: 1000 } } as const;
const COUNTS = {
  min: { kind: "whole number", default: "1", least: 1 },
  max: { kind: "whole number", default: MOST, least: 1 },
} as const;
const DURATIONS = {
  min: { kind: "whole number", default: "0", least: 0 },
  max: { kind: "whole number", default: MOST, least: 0 },
} as const;
const PROPORTION = { proportion: { kind: "number", default: "0.1", least: 1e-6, most: 1 } } as const;

const ofAggregates: ResultRule = ([input = "DOUBLE"], parameters) =>
  ["avg", "variance"].includes(parameters.get("type") ?? "avg") ? "DOUBLE" : input;

/** Whole-series functions. Their values depend on later points, and they return only some of the input's times. */
export const CHOICE_FUNCTIONS = {
  top_k: {
    kind: "choice",
    number: 0,
    takes: [ORDERED],
    parameters: K,
    result: "input",
    about: "the k largest values",
    example: "top_k(s, 'k'='2')",
  },
  bottom_k: {
    kind: "choice",
    number: 1,
    takes: [ORDERED],
    parameters: K,
    result: "input",
    about: "the k smallest values",
    example: "bottom_k(s, 'k'='2')",
  },
  zero_count: {
    kind: "choice",
    number: 2,
    takes: [ZEROS],
    parameters: COUNTS,
    result: "INT64",
    about: "number of points in each run of 0 or false",
    example: "zero_count(s, 'min'='2')",
  },
  non_zero_count: {
    kind: "choice",
    number: 3,
    takes: [ZEROS],
    parameters: COUNTS,
    result: "INT64",
    about: "number of points in each run without 0 or false",
    example: "non_zero_count(b)",
  },
  zero_duration: {
    kind: "choice",
    number: 4,
    takes: [ZEROS],
    parameters: DURATIONS,
    result: "INT64",
    about: "duration (in timestamp units) from the first to the last point of each run of 0 or false",
    example: "zero_duration(b)",
  },
  non_zero_duration: {
    kind: "choice",
    number: 5,
    takes: [ZEROS],
    parameters: DURATIONS,
    result: "INT64",
    about: "duration (in timestamp units) from the first to the last point of each run without 0 or false",
    example: "non_zero_duration(s, 'min'='1000')",
  },
  equal_size_bucket_random_sample: {
    kind: "choice",
    number: 6,
    takes: [NUMBERS],
    parameters: PROPORTION,
    result: "input",
    about: "a random point of each bucket; buckets have 1/proportion points",
    example: "equal_size_bucket_random_sample(s, 'proportion'='0.5')",
  },
  equal_size_bucket_agg_sample: {
    kind: "choice",
    number: 7,
    takes: [NUMBERS],
    parameters: {
      ...PROPORTION,
      type: { kind: "text", default: "avg", oneOf: ["avg", "max", "min", "sum", "extreme", "variance"] },
    },
    result: ofAggregates,
    about: "an aggregate of each bucket, at the time of its first point",
    example: "equal_size_bucket_agg_sample(s, 'type'='max', 'proportion'='0.5')",
  },
  equal_size_bucket_m4_sample: {
    kind: "choice",
    number: 8,
    takes: [NUMBERS],
    parameters: PROPORTION,
    result: "input",
    about: "the first, minimum, maximum and last point of each bucket; buckets have 4/proportion points",
    example: "equal_size_bucket_m4_sample(s, 'proportion'='0.5')",
  },
  equal_size_bucket_outlier_sample: {
    kind: "choice",
    number: 9,
    takes: [NUMBERS],
    parameters: {
      ...PROPORTION,
      type: { kind: "text", default: "avg", oneOf: ["avg", "stendis", "cos", "prenextdis"] },
      number: { kind: "whole number", default: "3", least: 1, most: 100_000 },
    },
    result: "input",
    about: "the strongest outliers of each bucket; buckets have number/proportion points",
    example: "equal_size_bucket_outlier_sample(s, 'type'='avg', 'number'='1', 'proportion'='0.5')",
  },
  m4: {
    kind: "choice",
    number: 10,
    takes: [NUMBERS],
    parameters: {
      windowSize: { kind: "whole number", default: "0", least: 0 },
      timeInterval: { kind: "whole number", default: "0", least: 0 },
      slidingStep: { kind: "whole number", default: "0", least: 0 },
      displayWindowBegin: { kind: "whole number", default: LEAST },
      displayWindowEnd: { kind: "whole number", default: MOST },
    },
    result: "input",
    about:
      "the first, minimum, maximum and last point of each window of windowSize points or timeInterval timestamp units",
    example: "m4(s, 'windowSize'='4')",
  },
} as const satisfies FunctionEntries;
