import type { Expression, SelectStatement } from "./ast.ts";
import { calledName, entryOf } from "./functions.ts";

/**
 * Names the first function, synonym or parameter in an expression that nodes without the feature `tagSets` can neither
 * parse nor run, such as "the function median".
 */
function newerFunctionIn(expression: Expression | undefined): string | undefined {
  if (expression?.kind !== "call") return undefined;
  const { function: name, typed, inputs, parameters } = expression;
  const entry = entryOf(name);
  const called = calledName(name, typed);
  if (entry.isNewer === true || called !== name) return `the function ${called}`;
  const parameter = parameters?.keys().find((key) => entry.parameters?.[key]?.isNewer === true);
  return parameter === undefined ? firstIn(inputs) : `the parameter ${parameter} of ${name}`;
}

/** Like `newerFunctionIn`, for all clauses of a SELECT. */
export function newerFunctionOf(select: SelectStatement): string | undefined {
  const { items, where, having, groupByRows, withoutNull, orderBy = [] } = select;
  const columns = [...items, ...(withoutNull?.columns ?? []), ...orderBy].map(({ expression }) => expression);
  return firstIn([...columns, where, having, groupByRows?.decider]);
}

function firstIn(expressions: readonly (Expression | undefined)[]): string | undefined {
  for (const expression of expressions) {
    const found = newerFunctionIn(expression);
    if (found !== undefined) return found;
  }
  return undefined;
}
