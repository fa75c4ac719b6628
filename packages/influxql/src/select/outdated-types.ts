/*
 * A statement is translated with the types that this node has cached, and another device may have added one since. A
 * query names the series that it selects, so it reveals most such types without a further request.
 */

import { listedName } from "@ringtide/common";
import type { ResultSet } from "@ringtide/query";
import { typeName } from "@ringtide/tsfile";
import type { Expression, Name } from "../ast.ts";
import { conditionOf } from "./condition.ts";
import type { Query } from "./query.ts";
import { NULL } from "./values.ts";

/** These give other results for integers than for floats. */
const INTEGER_OPERATORS: ReadonlySet<string> = new Set(["/", "%", "&", "|", "^"]);

/** True if the query for a measurement has selected a series of a type that its translation did not expect. */
export function hasUnexpectedType(query: Query, measurement: string, result: ResultSet): boolean {
  const found = query.measurements.get(measurement) ?? [];
  const isUnexpected = result.namedSeries?.().some(({ measurement: node, type }) => {
    const fields = found.flatMap(({ fields }) => fields.get(listedName(node)) ?? []);
    return fields.length > 0 && !fields.some(({ types }) => types.includes(typeName(type)));
  });
  return isUnexpected === true || query.subqueries.some((inner) => hasUnexpectedType(inner, measurement, result));
}

/** True if a new type could change the result, although the query would select no series of that type. */
export function needsCurrentTypes(query: Query): boolean {
  const { fields, where, subqueries } = query;
  return (
    fields.some(({ expression }) => castsToOtherType(expression, query)) ||
    (where !== undefined && (castsToOtherType(where, query) || dependsOnTypes(where, query))) ||
    subqueries.some(needsCurrentTypes)
  );
}

/** `v::string` reads nothing while `v` has only numbers. */
function castsToOtherType(expression: Expression, query: Query): boolean {
  if (expression.kind === "binary")
    return castsToOtherType(expression.left, query) || castsToOtherType(expression.right, query);
  if (expression.kind === "call") return expression.inputs.some((input) => castsToOtherType(input, query));
  if (expression.kind !== "name" || expression.cast === undefined || expression.cast === "tag") return false;
  const { kind, name, place } = expression;
  return query.typeOf(expression) !== query.typeOf({ kind, name, place });
}

/** A comparison of unlike types is translated to false, and a query does not name the series that it only filters by. */
function dependsOnTypes(condition: Expression, query: Query): boolean {
  if (condition.kind !== "binary") return false;
  const { operator, left, right } = condition;
  if (operator === "and" || operator === "or") return dependsOnTypes(left, query) || dependsOnTypes(right, query);
  if (left.kind === "name" && query.typeOf(left) === "tag" && (right.kind === "string" || right.kind === "pattern"))
    return false;
  const operand = (name: Name) => ({ sql: NULL, type: query.typeOf(name) });
  return hasIntegerOperator(condition) || conditionOf(condition, operand) === false;
}

function hasIntegerOperator(expression: Expression): boolean {
  if (expression.kind === "call") return expression.inputs.some(hasIntegerOperator);
  if (expression.kind !== "binary") return false;
  const { operator, left, right } = expression;
  return INTEGER_OPERATORS.has(operator) || hasIntegerOperator(left) || hasIntegerOperator(right);
}
