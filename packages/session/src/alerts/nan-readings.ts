/*
 * Sensors send NaN instead of a reading, so rules ignore it. Excluding it makes a query read every row instead of the
 * statistics of blocks. A run therefore does that only after it has found a NaN.
 */
import { hasCode, type Precision, TICKS_PER_MS } from "@ringtide/common";
import { type Call, callOf, callsIn, type Expression, type FunctionName, seriesIn } from "@ringtide/sql";
import type { WorkingQuery } from "../queries.ts";
import type { Rule } from "./definition.ts";
import { aggregateAll, seriesOf } from "./series-reads.ts";

/** With only these functions, an aggregate is either NaN, or the same as without the NaN among its points. */
const SHOWS_NAN: ReadonlySet<FunctionName> = new Set<FunctionName>([
  "sum",
  "avg",
  "min_value",
  "max_value",
  "first_value",
  "last_value",
  "median",
  "percentile",
  "spread",
  "time_weighted_avg",
  "increase",
  "rate",
  "consumption",
  "locf",
  "+",
  "-",
  "*",
  "/",
  "abs",
]);

const NAN: Expression = { kind: "constant", value: { kind: "decimal", value: Number.NaN } };

/**
 * Returns the rule's columns without NaN, or undefined if its own are right for the window of this run. `sawNaN` tells
 * whether any of their aggregates was NaN.
 */
export async function columnsWithoutNaN(
  query: WorkingQuery,
  rule: Rule,
  at: bigint,
  sawNaN: boolean,
): Promise<readonly Expression[] | undefined> {
  const comparisons = rule.comparisons.filter(({ namesNaN }) => !namesNaN);
  const aggregates = comparisons.flatMap((comparison) => comparison.aggregates);
  const suspects = aggregates.filter(
    ({ expression }) => sawNaN || !callsIn(expression).every((call) => SHOWS_NAN.has(call.function)),
  );
  const expressions = suspects.map(({ expression }) => expression);
  const scope = await scopeOfNaN(query, rule, expressions, { after: at - rule.statement.overTicks, upTo: at }, sawNaN);
  if (scope === undefined) return undefined;
  const changed = new Set([...comparisons, ...aggregates].map(({ column }) => column));
  return rule.columns.map((expression, column) => (changed.has(column) ? withoutNaN(expression, scope) : expression));
}

/** Returns a test of rows that no NaN passes, or undefined if `test` itself is right for the range. */
export async function rowTestWithoutNaN(
  query: WorkingQuery,
  rule: Rule,
  test: Expression,
  range: Range,
): Promise<Expression | undefined> {
  if (rule.comparisons.some(({ namesNaN }) => namesNaN)) return undefined;
  const scope = await scopeOfNaN(query, rule, [test], range, false);
  return scope && withoutNaN(test, scope);
}

interface Range {
  readonly after: bigint;
  readonly upTo: bigint;
}

/** Returns undefined if the series of the expressions have no NaN in the range. */
async function scopeOfNaN(
  query: WorkingQuery,
  rule: Rule,
  expressions: readonly Expression[],
  range: Range,
  sawNaN: boolean,
): Promise<Scope | undefined> {
  const names = new Set(expressions.flatMap(seriesIn).map(({ text }) => text));
  const numeric = new Set<string>();
  let hasNaN = sawNaN;
  for (const series of seriesOf(rule).filter(({ text }) => names.has(text))) {
    const sums = await aggregateAll(query, rule, "sum", series, range).catch((error: unknown) => {
      // Only numbers can be NaN.
      if (hasCode(error, "SQL_SEMANTIC", "TYPE_MISMATCH")) return [];
      throw error;
    });
    if (sums.length > 0) numeric.add(series.text);
    hasNaN ||= sums.some(Number.isNaN);
  }
  if (!hasNaN || numeric.size === 0) return undefined;
  return { numeric, overTicks: rule.statement.overTicks, precision: query.options.precision };
}

interface Scope {
  /** The series that are numbers. `nullif` accepts NaN for no others. */
  readonly numeric: ReadonlySet<string>;
  readonly overTicks: bigint;
  readonly precision: Precision;
}

function withoutNaN(expression: Expression, scope: Scope): Expression {
  if (!seriesIn(expression).some(({ text }) => scope.numeric.has(text))) return expression;
  if (expression.kind !== "call") return callOf("nullif", [expression, NAN]);
  switch (expression.function) {
    case "locf":
      return callOf("nullif", [expression, NAN]);
    case "increase":
    case "rate":
      return callOf("coalesce", [callOf("nullif", [expression, NAN]), asMeter(expression, scope)]);
    case "consumption":
    case "meter_defect":
      return expression;
    default:
      return { ...expression, inputs: expression.inputs.map((input) => withoutNaN(input, scope)) };
  }
}

/** Counters accept no expression, but `consumption` steps over a NaN. */
function asMeter(counter: Call, { overTicks, precision }: Scope): Expression {
  const amount: Call = { ...counter, function: "consumption", typed: "consumption" };
  if (counter.function === "increase") return amount;
  const seconds = Number(overTicks) / Number(1000n * TICKS_PER_MS[precision]);
  return callOf("/", [amount, { kind: "constant", value: { kind: "decimal", value: seconds } }]);
}
