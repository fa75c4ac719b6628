import { callOf, FLIPPED, type Expression as Sql, seriesIn } from "@ringtide/sql";
import type { Binary, Expression, Name, Pattern } from "../ast.ts";
import { type Clock, isComparison, isLiteral } from "./constants.ts";
import { invalid, shownExpression } from "./errors.ts";
import { splitWhere } from "./time-range.ts";
import { isNumeric, type Scope, sqlCall, type Typed, tag, text, typedOf, type ValueType } from "./values.ts";

/** A condition, or its outcome if that is the same for all rows. */
export type Condition = Sql | boolean;

/** Translates a WHERE without its conditions on time. A comparison of unlike types is false. */
export function conditionOf(where: Expression | undefined, operand: (name: Name) => Typed): Condition {
  if (where === undefined) return true;
  const withMainType = (name: Name): Typed => ({ ...operand(name), types: [] });
  let compared: ReadonlySet<string> | undefined;
  // A query reads a field with one type. In `v > 0 OR v = 'n/a'`, a device with texts must not make it fail for all.
  const withUsableTypes = (name: Name): Typed => {
    const typed = operand(name);
    if ((typed.types?.length ?? 0) < 2) return typed;
    const paths = compared ?? new Set(comparedPaths(where, scopeOf(withMainType)));
    compared = paths;
    return seriesIn(typed.sql).some((path) => paths.has(path.text)) ? withMainType(name) : typed;
  };
  return translated(where, scopeOf(withUsableTypes));
}

/** Returns the paths in those comparisons whose sides have like types. */
function comparedPaths(condition: Expression, scope: Scope): readonly string[] {
  if (condition.kind === "binary" && (condition.operator === "and" || condition.operator === "or"))
    return chainOf(condition, condition.operator, []).flatMap((part) => comparedPaths(part, scope));
  const sql = translated(condition, scope);
  return typeof sql === "boolean" ? [] : seriesIn(sql).flatMap((path) => (path.isTag === true ? [] : path.text));
}

function scopeOf(operand: (name: Name) => Typed): Scope {
  return {
    operand: (one) =>
      one.kind === "name" ? operand(one) : invalid(one, `invalid function call in condition: ${shownExpression(one)}`),
    dividesIntegers: true,
  };
}

/** Translates the WHERE of a SHOW statement, in which every name is a tag and conditions on time are ignored. */
export function tagConditionOf(where: Expression | undefined, clock: Clock): Condition {
  return conditionOf(splitWhere(where, clock).rest, ({ name }) => ({ sql: tag(name), type: "tag" }));
}

function translated(condition: Expression, scope: Scope): Condition {
  if (condition.kind === "boolean") return condition.value;
  if (condition.kind !== "binary")
    return invalid(condition, `invalid condition expression: ${shownExpression(condition)}: expected a comparison`);
  const { operator, left, right } = condition;
  if (operator === "and" || operator === "or")
    return joined(
      operator,
      chainOf(condition, operator, []).map((part) => translated(part, scope)),
    );
  if (operator === "&" || operator === "|" || operator === "^")
    invalid(condition, `invalid condition: compare the result of ${operator}, as in flags & 4 != 0`);
  if (right.kind === "pattern") return matching(condition, right, typedOf(left, scope));
  if (!isComparison(operator) || left.kind === "duration" || right.kind === "duration") return false;
  const flips = isLiteral(left);
  const comparison = flips ? FLIPPED[operator] : operator;
  const [a, b] = (flips ? [right, left] : [left, right]).map((side) => typedOf(side, scope)) as [Typed, Typed];
  const isEquality = operator === "=" || operator === "!=";
  // Two tags are equal only if both exist. `host = "web1"` compares with a tag called web1, and so matches nothing.
  if (operator === "=" && a.type === "tag" && b.type === "tag")
    return callOf("and", [callOf("=", [a.sql, b.sql]), callOf("!=", [a.sql, text("")])]);
  const areAlike = [a, b].every(isText) || [a, b].every((side) => mayBe(side, "boolean"));
  return (isNumeric(a.type) && isNumeric(b.type)) || (isEquality && areAlike)
    ? callOf(comparison, [a.sql, b.sql])
    : false;
}

/** If only some devices have the type, the comparison is made, and the query skips the series of the others. */
function mayBe({ type, types = [] }: Typed, wanted: ValueType): boolean {
  return type === wanted || types.includes(wanted);
}

function isText(typed: Typed): boolean {
  return mayBe(typed, "string") || typed.type === "tag";
}

/** Appends the operands of nested uses of an operator to `parts`. */
export function chainOf(condition: Expression, operator: "and" | "or", parts: Expression[]): Expression[] {
  if (condition.kind !== "binary" || condition.operator !== operator) parts.push(condition);
  else chainOf(condition.right, operator, chainOf(condition.left, operator, parts));
  return parts;
}

function matching({ operator }: Binary, pattern: Pattern, subject: Typed): Condition {
  const { sql } = subject;
  if (!isText(subject) || (operator !== "=~" && operator !== "!~")) return false;
  const matches = sqlCall("regexp", sql, { pattern: pattern.source });
  return operator === "=~" ? matches : callOf("not", [matches]);
}

export function joined(operator: "and" | "or", conditions: readonly Condition[]): Condition {
  if (conditions.length === 1) return conditions[0] as Condition;
  const decisive = operator === "or";
  if (conditions.includes(decisive)) return decisive;
  const open = withLists(
    operator,
    conditions.filter((condition) => typeof condition !== "boolean"),
  );
  return open.length > 1 ? callOf(operator, open) : (open[0] ?? !decisive);
}

/** Turns `a = 'x' OR a = 'y'` into IN, and `a != 'x' AND a != 'y'` into NOT IN. */
function withLists(operator: "and" | "or", conditions: readonly Sql[]): readonly Sql[] {
  const [test, list] = operator === "or" ? (["=", "in"] as const) : (["!=", "not in"] as const);
  if (!conditions.some((one) => one.kind === "call" && (one.function === test || one.function === list)))
    return conditions;
  const groups = Map.groupBy(conditions, (one) => {
    const [subject, value] = one.kind === "call" && (one.function === test || one.function === list) ? one.inputs : [];
    const isListed = subject?.kind === "series" && value?.kind === "constant" && value.value.kind === "text";
    return isListed ? `${subject.path.isTag} ${subject.path.text}` : one;
  });
  return Array.from(groups.values(), (group) => {
    const inputs = group.flatMap((one, at) => (one.kind === "call" ? one.inputs.slice(Math.min(at, 1)) : []));
    return group.length === 1 ? (group[0] as Sql) : callOf(list, inputs);
  });
}

/** Separates the parts of a condition that only test tags against constants. These choose the series. */
export function splitByTags(condition: Sql): { readonly tags: readonly Sql[]; readonly rows: readonly Sql[] } {
  const parts = condition.kind === "call" && condition.function === "and" ? condition.inputs : [condition];
  const { tags = [], rows = [] } = Object.groupBy(parts, (part) => (testsTags(part) ? "tags" : "rows"));
  return { tags, rows };
}

function testsTags(condition: Sql): boolean {
  if (condition.kind !== "call") return false;
  if (["and", "or", "not"].includes(condition.function)) return condition.inputs.every(testsTags);
  const series = seriesIn(condition);
  return series.length === 1 && series[0]?.isTag === true;
}
