import type { Expression, FunctionName } from "@ringtide/sql";
import { operandsIn } from "../expressions/operands.ts";
import type { KeyedColumn, RowColumn, Step } from "../model.ts";

/** The functions that return null if any input is null. */
const STRICT: ReadonlySet<FunctionName> = new Set(["+", "-", "*", "/", "%", "negate"]);

type Operand = Pick<KeyedColumn, "item" | "key">;

/**
 * Returns the aggregates that must each have a point in a window for a computed column to be non-null there, or
 * undefined if they cannot be determined.
 */
export function neededOperands(
  { item, operands }: RowColumn,
  above: readonly Step[] = [],
): readonly Operand[] | undefined {
  const [step, ...others] = above.filter(({ kind }) => kind === "compute" || kind === "aggregate" || kind === "level");
  if (step?.kind !== "compute" || others.length > 0 || operands === undefined) return undefined;
  const expression = step.items[item]?.expression;
  if (expression === undefined || !isStrict(expression)) return undefined;
  const called = operandsIn(expression);
  const needed = operands.filter((_, at) => !isCount(called[at]));
  return needed.length === 0 ? undefined : needed;
}

function isStrict(expression: Expression): boolean {
  if (expression.kind !== "call" || operandsIn(expression)[0] === expression) return true;
  return STRICT.has(expression.function) && expression.inputs.every(isStrict);
}

/** Counts are non-null even in windows without points. */
function isCount(operand: Expression | undefined): boolean {
  return operand?.kind === "call" && operand.function.startsWith("count");
}
