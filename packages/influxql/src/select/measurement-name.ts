/* `_name`, which in WHERE stands for the name of the measurement. */

import type { Binary, Expression, Pattern } from "../ast.ts";
import { matcherOf } from "../syntax/patterns.ts";
import { invalid } from "./errors.ts";

/** Compiling takes longer than matching, and a condition is decided for each measurement. */
const MATCHERS = new WeakMap<Pattern, (name: string) => boolean>();

/** A condition is decided for a measurement without a pause. */
const MAX_PATTERNS = 100;

function isNameTest({ operator, left, right }: Binary): boolean {
  if (left.kind !== "name" || left.name !== "_name") return false;
  return right.kind === "pattern" || (right.kind === "string" && (operator === "=" || operator === "!="));
}

/** Returns the comparisons of `_name` with a string or a pattern. Throws if there are too many patterns. */
export function nameTestsIn(where: Expression | undefined): readonly Binary[] {
  const tests = allNameTests(where);
  const excess = tests.filter(({ right }) => right.kind === "pattern")[MAX_PATTERNS];
  if (excess !== undefined)
    invalid(excess, `_name is compared with more than ${MAX_PATTERNS} patterns: use FROM instead`);
  return tests;
}

function allNameTests(where: Expression | undefined): readonly Binary[] {
  if (where?.kind !== "binary") return [];
  if (where.operator === "and" || where.operator === "or") return [where.left, where.right].flatMap(allNameTests);
  return isNameTest(where) ? [where] : [];
}

export function passesNameTest({ operator, right }: Binary, name: string): boolean {
  if (right.kind !== "pattern") return (right.kind === "string" && right.value === name) === (operator === "=");
  const matches = MATCHERS.get(right) ?? matcherOf(right);
  MATCHERS.set(right, matches);
  return matches(name) === (operator === "=~");
}

/** Replaces the comparisons of `_name` with their outcomes for a measurement. */
export function withMeasurement(where: Expression, name: string): Expression {
  if (where.kind !== "binary") return where;
  if (where.operator === "and" || where.operator === "or")
    return { ...where, left: withMeasurement(where.left, name), right: withMeasurement(where.right, name) };
  return isNameTest(where) ? { kind: "boolean", value: passesNameTest(where, name), place: where.place } : where;
}
