/* The WHERE of a deletion, without its conditions on time. */

import { RingtideError } from "@ringtide/common";
import type { Expression } from "../ast.ts";
import type { Context } from "../context.ts";
import { invalid } from "../select/errors.ts";
import { nameTestsIn, passesNameTest, withMeasurement } from "../select/measurement-name.ts";

/** In a condition, this stands for the name of the measurement. */
export const NAME = "_name";
/** Each group of measurements takes a deletion of its own. */
const MAX_GROUPS = 100;

export function fieldsNotSupported(): RingtideError {
  return new RingtideError("SQL_SEMANTIC", "fields not supported in WHERE clause during deletion");
}

/**
 * Returns the keys that a condition compares. Throws for anything but a comparison of a tag with a text, because a
 * misread condition would delete other series.
 */
export function testedKeys(where: Expression | undefined): readonly string[] {
  if (where?.kind !== "binary") return [];
  const { operator, left, right } = where;
  if (operator === "and" || operator === "or") return [left, right].flatMap(testedKeys);
  const [key, value] = left.kind === "name" ? [left, right] : [right, left];
  if (key.kind !== "name" || (key.cast ?? "tag") !== "tag") throw fieldsNotSupported();
  if (value.kind === "name") invalid(value, "a tag value must be in single quotes");
  if (value.kind !== "string" && value.kind !== "pattern") throw fieldsNotSupported();
  if (!["=", "!=", "=~", "!~"].includes(operator)) invalid(where, `invalid tag comparison operator ${operator}`);
  if (key.name === NAME && key !== left) invalid(where, `${NAME} must be on the left side of a comparison`);
  return [key.name];
}

interface NameGroup {
  readonly names: string[];
  /** The condition with the outcomes of the comparisons of `_name`. */
  readonly where: Expression | undefined;
}

/** Groups measurements by the outcomes of the comparisons of `_name`. */
export async function byNameTests(
  where: Expression | undefined,
  names: readonly string[],
  { pacer }: Context,
): Promise<readonly NameGroup[]> {
  const tests = nameTestsIn(where);
  const groups = new Map<string, NameGroup>();
  for (const name of names) {
    let outcomes = "";
    for (const test of tests) {
      outcomes += Number(passesNameTest(test, name));
      if (pacer.isDue) await pacer.pace();
    }
    const group: NameGroup = groups.get(outcomes) ?? { names: [], where: where && withMeasurement(where, name) };
    group.names.push(name);
    if (groups.set(outcomes, group).size > MAX_GROUPS)
      throw new RingtideError("SQL_SEMANTIC", `${NAME} is compared too often: choose the measurements with FROM`);
  }
  return Array.from(groups.values());
}
