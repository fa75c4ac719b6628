import type { Deletion, Expression, Select, Show } from "../ast.ts";
import { errorAt } from "./errors.ts";
import type { Parsing } from "./tokens.ts";

/* Translation and planning cannot pause, so these limits keep a long statement from stalling the node. */

/** The most different names in WHERE, and the most items in GROUP BY. Each is a column that every row carries. */
export const MAX_NAMES = 1_000;
const MAX_OPERATIONS = 10_000;
/** Replicas take conditions of 200 levels, and the translation adds a few. */
const MAX_CONDITION_LEVELS = 190;
/** Each subquery adds dozens of steps, and each step is a frame on the stack while rows are fetched. */
const MAX_SUBQUERY_LEVELS = 32;

/** Throws if a statement is too complex. Returns the number of its operators and functions, added to `before`. */
export function* checkSize(statement: Select | Show | Deletion, before = 0, level = 0): Parsing<number> {
  if (level > MAX_SUBQUERY_LEVELS)
    throw errorAt(
      statement.place,
      `subqueries are nested more than ${MAX_SUBQUERY_LEVELS} levels deep`,
      "SQL_SEMANTIC",
    );
  if (statement.where !== undefined && levelsOf(statement.where, "") > MAX_CONDITION_LEVELS)
    throw errorAt(
      statement.where.place,
      `AND and OR are nested more than ${MAX_CONDITION_LEVELS} levels deep`,
      "SQL_SEMANTIC",
    );
  let operations = statement.where === undefined ? before : yield* counted(statement.where, before);
  if (statement.kind !== "select") return operations;
  for (const { expression } of statement.fields) operations = yield* counted(expression, operations);
  for (const dimension of statement.dimensions) operations = yield* counted(dimension, operations);
  for (const source of statement.sources)
    if (source.kind === "select") operations = yield* checkSize(source, operations, level + 1);
  return operations;
}

/** A chain of one operator is one level. */
function levelsOf(tree: Expression, above: string): number {
  if (tree.kind !== "binary" || (tree.operator !== "and" && tree.operator !== "or")) return 0;
  const { operator, left, right } = tree;
  return (operator === above ? 0 : 1) + Math.max(levelsOf(left, operator), levelsOf(right, operator));
}

function* counted(tree: Expression, before: number): Parsing<number> {
  const names = new Set<string>();
  const open = [tree];
  let operations = before;
  let previous: string | undefined;
  for (let next = open.pop(), steps = 1; next !== undefined; next = open.pop(), steps++) {
    if (steps % 1024 === 0) yield;
    if (next.kind === "name" && names.add(next.name).size > MAX_NAMES)
      throw errorAt(next.place, `the expression has more than ${MAX_NAMES} different tags and fields`, "SQL_SEMANTIC");
    if (next.kind === "call") for (const input of next.inputs) open.push(input);
    else if (next.kind === "binary") open.push(next.right, next.left);
    else continue;
    if (next.kind === "binary" && (next.operator === "and" || next.operator === "or")) continue;
    const list = listOf(next);
    if ((list === undefined || list !== previous) && ++operations > MAX_OPERATIONS)
      throw errorAt(
        next.place,
        `the statement has more than ${MAX_OPERATIONS} operators and functions`,
        "SQL_SEMANTIC",
      );
    previous = list;
  }
  return operations;
}

/** Identifies the list that a comparison belongs to. `a = 'x' OR a = 'y' OR …` becomes one IN, so it counts once. */
function listOf(tree: Expression): string | undefined {
  if (tree.kind !== "binary" || tree.left.kind !== "name" || tree.right.kind !== "string") return undefined;
  return tree.operator === "=" || tree.operator === "!=" ? `${tree.operator} ${tree.left.name}` : undefined;
}
