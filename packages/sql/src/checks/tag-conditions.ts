import type { Expression, Literal, PathText } from "../ast/ast.ts";
import { callOf, seriesIn } from "../ast/expressions.ts";
import type { FunctionName } from "../catalogue/functions.ts";
import { type Operand, unquote } from "../grammar/operand.ts";
import { K, refuse } from "../grammar/tokens.ts";

/*
 * Conditions on tags. `TAGS(key)` is parsed like a series, and its conditions are then taken out of WHERE, because they
 * choose series instead of rows.
 */

/** The two parts of a WHERE. Both must hold. */
interface SplitCondition {
  readonly where: Expression | undefined;
  readonly tagCondition?: Expression;
}

const TESTS: ReadonlySet<FunctionName> = new Set(["=", "!=", "in", "not in", "like", "regexp"]);
const LOGIC: ReadonlySet<FunctionName> = new Set(["and", "or", "not"]);

/** Tags are strings, so a number or a date stands for its spelling: `TAGS(rack) = 007`. */
export function tagValueOf(operand: Operand): Literal {
  if (operand.kind === "string") return { kind: "text", value: unquote(operand.token) };
  if ("text" in operand) return { kind: "text", value: operand.text };
  if ("token" in operand && operand.token.tokenType !== K.NULL) return { kind: "text", value: operand.token.image };
  return refuse(operand.place, "a tag is compared with a string in quotes; a missing tag equals the empty string");
}

/**
 * Separates the conditions on tags from the rest. A part of the outermost AND that tests both tags and rows is rejected
 * with the message `ifMixed`. Without a message, it stays in `where`.
 */
export function splitByTags(condition: Expression, ifMixed: string | undefined): SplitCondition {
  if (firstTag(condition) === undefined) return { where: condition };
  checkKeyCount(condition);
  const [tags, rows]: [Expression[], Expression[]] = [[], []];
  for (const part of conjuncts(condition)) {
    const tag = firstTag(part);
    const isPure = testsOnlyTags(part);
    if (tag !== undefined && !isPure && ifMixed !== undefined) refuse(tag.place, ifMixed);
    (isPure ? tags : rows).push(checkedCondition(part));
  }
  return { where: rows.length === 0 ? undefined : allOf(rows), ...(tags.length > 0 && { tagCondition: allOf(tags) }) };
}

/** Each tag is looked up in every device, which a statement of the maximum length could make take hours. */
const MAX_KEYS = 1000;

function checkKeyCount(condition: Expression): void {
  const keys = new Set<string>();
  for (const { text, isTag, place } of seriesIn(condition))
    if (isTag && keys.add(text).size > MAX_KEYS)
      refuse(place, `WHERE tests more than ${MAX_KEYS} different tag keys: use several queries`);
}

function testsOnlyTags(condition: Expression): boolean {
  if (condition.kind === "call" && LOGIC.has(condition.function)) return condition.inputs.every(testsOnlyTags);
  return firstTag(condition) !== undefined;
}

function firstTag(expression: Expression): PathText | undefined {
  return seriesIn(expression).find(({ isTag }) => isTag === true);
}

function conjuncts(condition: Expression): readonly Expression[] {
  return condition.kind === "call" && condition.function === "and" ? condition.inputs.flatMap(conjuncts) : [condition];
}

function allOf(conditions: readonly Expression[]): Expression {
  return conditions.length === 1 ? (conditions[0] as Expression) : callOf("and", conditions);
}

/** Throws unless each test of a tag compares it with strings. */
function checkedCondition(condition: Expression): Expression {
  if (condition.kind === "call" && LOGIC.has(condition.function))
    return { ...condition, inputs: condition.inputs.map(checkedCondition) };
  const tag = firstTag(condition);
  if (tag === undefined) return condition;
  const [subject, ...values] = condition.kind === "call" ? condition.inputs : [];
  if (condition.kind === "call" && subject?.kind === "series") {
    if (condition.function === "is null")
      return callOf("=", [subject, { kind: "constant", value: { kind: "text", value: "" } }]);
    if (TESTS.has(condition.function) && values.every((one) => one.kind === "constant" && one.value.kind === "text"))
      return condition;
  }
  return refuse(tag.place, "TAGS(key) takes =, !=, IN, LIKE or REGEXP with strings in quotes, or IS NULL");
}
