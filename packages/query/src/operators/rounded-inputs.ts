/*
 * Decides whether an integer that a shared column has rounded changes the result. It does if the result shows it, or if
 * a step needs its last digits. A count, or a comparison with a different number, is the same either way.
 */
import { type Call, type Expression, entryOf, type FunctionName, type SelectClauses } from "@ringtide/sql";
import { type Column, type ColumnBatch, columnAt, DataType, valueAt } from "@ringtide/tsfile";
import { programFor } from "../expressions/bind.ts";
import type { ProgramRun } from "../expressions/bound.ts";
import { combinationsOf } from "../expressions/combinations.ts";
import { isOperand, joinsRows } from "../expressions/operands.ts";
import { MAX_FINDINGS } from "../findings.ts";
import type { AggregateStep, ComputedItem, RowColumn, Rows, Step } from "../model.ts";
import { mapKeepingEmpty } from "../partitions.ts";
import { atOnce } from "../work.ts";
import { checkRounding, hasRounded, ignoresValues, type RoundingContext } from "./common-type.ts";

/** Returns true if the rounded value in this row may change the result. */
type RoundingTest = (value: number, row: number, batch: ColumnBatch) => boolean;

/** A test for the columns of one item. Each column gets its own, because a test may have state. */
interface ItemTest {
  readonly item: number;
  readonly create: () => RoundingTest;
}

/** An input of a call, and the item of each of its operands. */
type CallInput = Pick<ComputedItem, "expression" | "operands">;

type FunctionNames = ReadonlySet<FunctionName>;

/** These ignore the last digits, or convert integers to DOUBLE anyway. So do the row functions that return DOUBLE. */
const IGNORES_DIGITS: FunctionNames = new Set<FunctionName>([
  "is null",
  "sign",
  "const",
  "in_range",
  "on_off",
  "zero_count",
  "non_zero_count",
  "zero_duration",
  "non_zero_duration",
  "time_difference",
  "time_duration",
  "count_time",
  "duration",
  "sum",
  "avg",
  "median",
  "moving_average",
  "time_weighted_avg",
  "integral",
  "corr",
  "variance",
  "var_pop",
  "var_samp",
  "stddev",
  "stddev_pop",
  "stddev_samp",
]);

/** These return one of their inputs, apart from its sign, so a later test still recognizes it. */
const RETURNS_INPUT: FunctionNames = new Set<FunctionName>([
  "abs",
  "negate",
  "coalesce",
  "case",
  "lag",
  "locf",
  "min_value",
  "max_value",
  "first_value",
  "last_value",
  "extreme",
  "percentile",
]);

/** Rounding keeps the order of numbers, so it changes a comparison only by making two of them equal. */
const COMPARES_INPUTS: FunctionNames = new Set<FunctionName>(["<", "<=", ">", ">=", "=", "!=", "in", "between"]);
const COMPARES_ROWS: FunctionNames = new Set<FunctionName>([
  "count_distinct",
  "mode",
  "max_by",
  "min_by",
  "time_of_min",
  "time_of_max",
]);

/** Reports the rounded integers in the input of a step that needs their last digits. */
export function watchStepInput(rows: Rows, step: Step, run: RoundingContext): Rows {
  if (!hasDoubles(rows)) return rows;
  return watch(rows, testsOfStep(step, rows.columns), run);
}

/** Reports the rounded integers in a result, except where the statement asks for a DOUBLE. */
export function watchResult(rows: Rows, { items }: SelectClauses, run: RoundingContext): Rows {
  if (!hasDoubles(rows)) return rows;
  const shown = [...new Set(rows.columns.map(({ item }) => item))].filter((item) => {
    const expression = items[item]?.expression;
    return expression?.kind !== "call" || !ignoresDigits(expression);
  });
  const tests = shown.map((item) => ({ item, create: anyValue }));
  return watch(rows, tests, run);
}

/** Only a DOUBLE can be a rounded integer. */
function hasDoubles({ columns }: Rows): boolean {
  return columns.some(({ type }) => type === DataType.DOUBLE);
}

function watch(rows: Rows, tests: readonly ItemTest[], run: RoundingContext): Rows {
  if (tests.length === 0) return rows;
  let ofColumns: readonly (readonly RoundingTest[])[] | undefined;
  const check = (batch: ColumnBatch): ColumnBatch => {
    if (!hasRounded(run.findings)) return batch;
    ofColumns ??= testsOfColumns(rows.columns, tests);
    for (const [at, own] of ofColumns.entries())
      if (own.length > 0)
        checkRounding(columnAt(batch, at), run, (value, row) => own.some((test) => test(value, row, batch)));
    return batch;
  };
  return { ...rows, batches: mapKeepingEmpty(rows.batches, check) };
}

function testsOfColumns(columns: readonly RowColumn[], tests: readonly ItemTest[]): readonly RoundingTest[][] {
  const ofItems = Map.groupBy(tests, ({ item }) => item);
  return columns.map(({ item, type }) =>
    type === DataType.DOUBLE ? (ofItems.get(item) ?? []).map(({ create }) => create()) : [],
  );
}

function testsOfStep(step: Step, columns: readonly RowColumn[]): readonly ItemTest[] {
  switch (step.kind) {
    case "compute":
      return step.items.flatMap((item) => testsOfExpression(item, columns));
    case "aggregate":
      return testsOfAggregates(step);
    case "hold":
      return step.holdings.flatMap((holding, item) =>
        holding === undefined || holding.kind === "value" ? [] : { item, create: anyValue },
      );
    case "sort":
      return step.keys.flatMap(({ by }) =>
        by !== "time" && "item" in by ? { item: by.item, create: repeatedValue } : [],
      );
    default:
      return [];
  }
}

function testsOfAggregates({ items, keys = [], decider }: AggregateStep): readonly ItemTest[] {
  const tests = keys.map(({ item }) => ({ item, create: repeatedValue }));
  if (decider !== undefined) tests.push({ item: decider, create: anyValue });
  for (const { name, inputs } of items) {
    if (ignoresDigits({ function: name }) || RETURNS_INPUT.has(name)) continue;
    for (const item of inputs) tests.push({ item, create: COMPARES_ROWS.has(name) ? repeatedValue : anyValue });
  }
  return tests;
}

function testsOfExpression({ expression, operands }: ComputedItem, columns: readonly RowColumn[]): readonly ItemTest[] {
  const tests: ItemTest[] = [];
  let nextOperand = 0;
  /** Adds the tests for a part, and returns the items whose values the part may return. */
  const visit = (part: Expression): readonly number[] => {
    if (part.kind !== "call" && part.kind !== "series") return [];
    if (isOperand(part)) return [operands[nextOperand++] as number];
    const inputs = part.inputs.map((input) => {
      const first = nextOperand;
      const returned = visit(input);
      return { expression: input, operands: operands.slice(first, nextOperand), returned };
    });
    if (RETURNS_INPUT.has(part.function)) return inputs.flatMap(({ returned }) => returned);
    if (ignoresDigits(part)) return [];
    for (const own of inputs) {
      const create = (): RoundingTest =>
        COMPARES_INPUTS.has(part.function)
          ? equalToAny(
              inputs.filter((one) => one !== own),
              columns,
            )
          : anyValue();
      for (const item of own.returned) tests.push({ item, create });
    }
    return [];
  };
  visit(expression);
  return tests;
}

function ignoresDigits({ function: name, parameters }: Pick<Call, "function" | "parameters">): boolean {
  if (name === "cast") return ["DOUBLE", "FLOAT", "BOOLEAN"].includes(parameters?.get("type")?.toUpperCase() ?? "");
  const { kind, result } = entryOf(name);
  return ignoresValues(name) || IGNORES_DIGITS.has(name) || (kind === "row" && result === "DOUBLE");
}

function anyValue(): RoundingTest {
  return () => true;
}

function repeatedValue(): RoundingTest {
  const seen = new Set<number>();
  return (value) => {
    if (seen.has(value) || seen.size === MAX_FINDINGS) return true;
    seen.add(value);
    return false;
  };
}

/** Tests whether one of the inputs has the magnitude of the value in its row. */
function equalToAny(inputs: readonly CallInput[], columns: readonly RowColumn[]): RoundingTest {
  if (inputs.some(({ expression }) => joinsRows(expression))) return anyValue();
  const ofItems = Map.groupBy(
    columns.map((column, at) => ({ ...column, at })),
    ({ item }) => item,
  );
  const constants = new Set<number>();
  const runs: ProgramRun[] = [];
  for (const { expression, operands } of inputs) {
    if (expression.kind !== "constant") {
      for (const read of combinationsOf(operands.map((item) => ofItems.get(item) ?? [])))
        runs.push(programFor(expression, read).begin());
    } else if ("value" in expression.value) constants.add(Math.abs(Number(expression.value.value)));
  }
  let evaluated: ColumnBatch | undefined;
  let others: readonly Column[] = [];
  return (value, row, batch) => {
    if (batch !== evaluated) others = runs.map((run) => atOnce(run(batch)));
    evaluated = batch;
    const magnitude = Math.abs(value);
    return constants.has(magnitude) || others.some((other) => Math.abs(Number(valueAt(other, row))) === magnitude);
  };
}
