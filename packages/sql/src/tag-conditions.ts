import type { Expression, Literal, PathText } from "./ast.ts";
import { callOf, seriesIn } from "./expressions.ts";
import type { FunctionName } from "./functions.ts";
import { type Operand, unquote } from "./operand.ts";
import { K, refuse } from "./tokens.ts";

/*
 * Conditions on tags. `TAGS(key)` is parsed like a series, and its conditions are then taken out of WHERE, because they
 * choose series instead of rows.
 */

/** The two parts of a WHERE. Both must hold. */
export interface SplitCondition {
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

/** Separates the conditions on tags from the rest, to which only AND may join them. */
export function splitByTags(condition: Expression): SplitCondition {
  if (firstTag(condition) === undefined) return { where: condition };
  const { tags = [], rows = [] } = Object.groupBy(conjuncts(condition), (part) => (firstTag(part) ? "tags" : "rows"));
  const checked = tags.map((part) => checkedCondition(part, firstTag(part) as PathText));
  return { where: rows.length === 0 ? undefined : allOf(rows), tagCondition: allOf(checked) };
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

/** Throws unless the condition tests only tags. `first` is the tag to point at if a part has none. */
function checkedCondition(condition: Expression, first: PathText): Expression {
  if (condition.kind === "call" && LOGIC.has(condition.function))
    return { ...condition, inputs: condition.inputs.map((input) => checkedCondition(input, first)) };
  const tag = firstTag(condition);
  if (tag === undefined)
    refuse(
      first.place,
      "conditions on tags choose series, so only AND can join them to conditions on values or time: add parentheses, or use several queries",
    );
  const [subject, ...values] = condition.kind === "call" ? condition.inputs : [];
  if (condition.kind === "call" && subject?.kind === "series") {
    if (condition.function === "is null")
      return callOf("=", [subject, { kind: "constant", value: { kind: "text", value: "" } }]);
    if (TESTS.has(condition.function) && values.every((one) => one.kind === "constant" && one.value.kind === "text"))
      return condition;
  }
  return refuse(tag.place, "TAGS(key) takes =, !=, IN, LIKE or REGEXP with strings in quotes, or IS NULL");
}
