import type { Literal } from "@ringtide/sql";
import type { Predicate } from "../model.ts";

/** With fewer comparisons, a list is no faster. */
const LEAST_JOINED = 16;

/** Rewrites `s = 1 OR s = 2 …` to `s IN (…)` and `s != 1 AND s != 2 …` to `s NOT IN (…)`, which use binary search. */
export function joinTests(kind: "and" | "or", operands: readonly Predicate[]): Predicate {
  if (operands.length < LEAST_JOINED) return { kind, operands };
  const joined = kind === "or" ? "=" : "!=";
  const negated = kind === "and";
  const rest: Predicate[] = [];
  const times: bigint[] = [];
  const literals = new Map<string, Literal[]>();
  for (const operand of operands) {
    const { kind: test } = operand;
    if (test === "time" && operand.comparison === joined) times.push(operand.time);
    else if (test === "value" && operand.comparison === joined && isOneSeries(operand.series)) {
      const [series = ""] = operand.series;
      const known = literals.get(series);
      if (known === undefined) literals.set(series, [operand.literal]);
      else known.push(operand.literal);
    } else rest.push(operand);
  }
  if (times.length > 0) rest.push({ kind: "timeIn", times, negated });
  for (const [series, ofSeries] of literals)
    rest.push({ kind: "valueIn", series: [series], quantifier: "every", literals: ofSeries, negated });
  const [only] = rest;
  return only !== undefined && rest.length === 1 ? only : { kind, operands: rest };
}

/** The rewrite is valid for one series only: with several, all would have to equal the same list member. */
function isOneSeries(series: readonly string[]): boolean {
  return series.length === 1 && series[0]?.includes("*") === false;
}
