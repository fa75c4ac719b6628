import { expect, it } from "vitest";
import { AGGREGATES, aggregateResultType, COMPARISONS } from "../src/index.ts";
import { errorOf } from "./helpers.ts";

it("keeps the numbers that identify functions in messages between nodes", () => {
  expect(COMPARISONS.join(" ")).toBe("< <= > >= = !=");
  const byNumber =
    "count sum avg min_value max_value min_time max_time first_value last_value extreme stddev stddev_pop " +
    "stddev_samp variance var_pop var_samp time_duration mode count_if count_time max_by min_by " +
    "median percentile count_distinct integral spread time_of_min time_of_max time_weighted_avg duration duration_if increase rate corr consumption";
  expect(AGGREGATES.join(" ")).toBe(byNumber);
});

it("computes the result type of an aggregate, and rejects unsupported input types", () => {
  expect(aggregateResultType("count", "TEXT")).toBe("INT64");
  expect(aggregateResultType("max_time", "BOOLEAN")).toBe("INT64");
  expect(aggregateResultType("sum", "INT32")).toBe("DOUBLE");
  expect(aggregateResultType("min_value", "INT32")).toBe("INT32");
  expect(aggregateResultType("last_value", "TEXT")).toBe("TEXT");
  for (const name of ["sum", "avg", "min_value", "max_value"] as const) {
    for (const type of ["BOOLEAN", "TEXT"] as const) {
      expect(errorOf(() => aggregateResultType(name, type)).code).toBe("SQL_SEMANTIC");
    }
  }
});
