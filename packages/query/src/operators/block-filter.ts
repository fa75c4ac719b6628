import type { StatisticsOf } from "@ringtide/engine";
import type { ColumnStatistics } from "@ringtide/tsfile";
import { type TypedComparison, typedComparison } from "../functions/comparisons.ts";
import type { Predicate } from "../model.ts";
import type { FilterColumn } from "./filter.ts";

/** Returns false if no row of a block with these statistics can satisfy the predicate. */
export type BlockTest = (statisticsOf: StatisticsOf) => boolean;

/**
 * Compiles the block-level counterpart of `compilePredicate`. Removing points from a block never makes more rows pass,
 * because every comparison is false on null and nothing inverts it. Statistics cannot rule out an expression.
 */
export function compileBlockTest(predicate: Predicate, find: (series: string) => readonly FilterColumn[]): BlockTest {
  switch (predicate.kind) {
    case "time":
    case "timeIn":
    case "expression":
      return () => true;
    case "and":
    case "or":
      return combine(
        predicate.kind,
        predicate.operands.map((operand) => compileBlockTest(operand, find)),
      );
    case "value":
      return combine(
        predicate.quantifier === "every" ? "and" : "or",
        predicate.series.flatMap(find).map((column) => {
          const test = typedComparison(column.name, column.type, predicate.comparison, predicate.literal);
          return (statisticsOf) => mayHold(test, statisticsOf(column.index));
        }),
      );
    case "valueIn":
      if (predicate.negated) return () => true;
      return combine(
        predicate.quantifier === "every" ? "and" : "or",
        predicate.series.flatMap(find).map((column) => {
          const tests = predicate.literals.map((literal) => typedComparison(column.name, column.type, "=", literal));
          return (statisticsOf) => tests.some((test) => mayHold(test, statisticsOf(column.index)));
        }),
      );
  }
}

function combine(kind: "and" | "or", tests: readonly BlockTest[]): BlockTest {
  return kind === "and"
    ? (statisticsOf) => tests.every((test) => test(statisticsOf))
    : (statisticsOf) => tests.some((test) => test(statisticsOf));
}

/** False if no value of the column can pass the comparison. Min and max exclude NaN. */
function mayHold(test: TypedComparison, statistics: ColumnStatistics | undefined): boolean {
  if (statistics === undefined) return true;
  if (statistics.count === 0 || test.kind === "never") return false;
  const { min, max } = statistics;
  if ((test.kind !== "number" && test.kind !== "int64") || min === undefined || max === undefined) return true;
  const { comparison, value } = test;
  switch (comparison) {
    case "<":
      return min < value;
    case "<=":
      return min <= value;
    case ">":
      return max > value;
    case ">=":
      return max >= value;
    case "=":
      return min <= value && max >= value;
    case "!=":
      return true;
  }
}
