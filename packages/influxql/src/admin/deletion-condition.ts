/* The WHERE of a deletion, without its conditions on time. */

import { RingtideError } from "@ringtide/common";
import type { Binary, Expression, Pattern } from "../ast.ts";
import type { Context } from "../context.ts";
import { invalid } from "../select/errors.ts";

/** In a condition, this stands for the name of the measurement. */
export const NAME = "_name";
/** Each different outcome of these comparisons takes a deletion of its own. */
const MAX_NAME_TESTS = 100;

interface TagTest {
  readonly comparison: Binary;
  readonly key: string;
  readonly value: string | Pattern;
}

export function fieldsNotSupported(): RingtideError {
  return new RingtideError("SQL_SEMANTIC", "fields not supported in WHERE clause during deletion");
}

/** Throws for anything but a comparison of a tag with a text, because a misread condition would delete other series. */
function testsIn(where: Expression | undefined): readonly TagTest[] {
  if (where?.kind !== "binary") return [];
  const { operator, left, right } = where;
  if (operator === "and" || operator === "or") return [left, right].flatMap(testsIn);
  const [key, value] = left.kind === "name" ? [left, right] : [right, left];
  if (key.kind !== "name" || (key.cast ?? "tag") !== "tag") throw fieldsNotSupported();
  if (value.kind === "name") invalid(value, "a tag value must be in single quotes");
  if (value.kind !== "string" && value.kind !== "pattern") throw fieldsNotSupported();
  if (!["=", "!=", "=~", "!~"].includes(operator)) invalid(where, `invalid tag comparison operator ${operator}`);
  return [{ comparison: where, key: key.name, value: value.kind === "string" ? value.value : value }];
}

/** Checks a condition, and returns the keys that it compares. */
export function testedKeys(where: Expression | undefined): ReadonlySet<string> {
  return new Set(testsIn(where).map(({ key }) => key));
}

interface NameGroup {
  readonly names: readonly string[];
  /** The condition with the outcomes of the comparisons of `_name`. */
  readonly where: Expression | undefined;
}

/** Groups measurements by the outcomes of the comparisons of `_name`. */
export async function byNameTests(
  where: Expression | undefined,
  names: readonly string[],
  context: Context,
): Promise<readonly NameGroup[]> {
  const outcomes = new Map<Expression, (name: string) => boolean>();
  for (const { comparison, value } of testsIn(where).filter(({ key }) => key === NAME)) {
    if (outcomes.size === MAX_NAME_TESTS)
      invalid(comparison, `${NAME} is compared more than ${MAX_NAME_TESTS} times: use FROM`);
    const matching = typeof value === "string" ? new Set([value]) : await context.names.matching(value, names);
    outcomes.set(comparison, (name) => matching.has(name) !== comparison.operator.startsWith("!"));
  }
  const decided = (tree: Expression, name: string): Expression => {
    const value = outcomes.get(tree)?.(name);
    if (value !== undefined) return { kind: "boolean", value, place: tree.place };
    return tree.kind === "binary"
      ? { ...tree, left: decided(tree.left, name), right: decided(tree.right, name) }
      : tree;
  };
  const groups = Map.groupBy(names, (name) => Array.from(outcomes.values(), (outcome) => outcome(name)).join());
  return Array.from(groups.values(), (group) => ({ names: group, where: where && decided(where, group[0] as string) }));
}
