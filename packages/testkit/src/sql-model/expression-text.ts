import { ticksLiteral } from "@ringtide/common";
import { type Call, type Expression, isComparison } from "@ringtide/sql";

/** Formats an expression as SQL, with parentheses around every operator expression. */
export function textOf(expression: Expression): string {
  switch (expression.kind) {
    case "time":
      return "time";
    case "series":
      return expression.path.isTag ? `TAGS(${quoted(expression.path.text)})` : expression.path.text;
    case "call":
      return textOfCall(expression);
    case "constant": {
      const { value } = expression;
      if (value.kind === "now") return `now() + ${value.offset}ms`;
      if (value.kind === "null") return "NULL";
      if (value.kind === "text") return quoted(value.value);
      if (value.kind === "blob") return `X'${value.value.slice(2)}'`;
      // Without an exponent, it would parse as an integer.
      if (value.kind === "decimal" && Object.is(value.value, -0)) return "-0e0";
      if (value.kind === "decimal" && Number.isInteger(value.value)) return value.value.toExponential();
      return String(value.value);
    }
  }
}

function quoted(text: string): string {
  return `'${text.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;
}

/** A number that looks like a time in another unit is refused unless it has a sign. */
function textBesideTime(input: Expression): string {
  const isTicks = input.kind === "constant" && input.value.kind === "integer";
  return isTicks ? ticksLiteral(input.value.value, "ms") : textOf(input);
}

function isTime(input: Expression): boolean {
  if (input.kind !== "call") return input.kind === "time";
  if (input.function === "cast") return input.parameters?.get("type") === "TIMESTAMP";
  return input.function === "min_time" || input.function === "max_time";
}

function textOfCall({ function: name, inputs, parameters = new Map<string, string>() }: Call): string {
  const testsTime = (isComparison(name) || ["in", "not in", "between"].includes(name)) && inputs.some(isTime);
  const texts = inputs.map(testsTime ? textBesideTime : textOf);
  const [first = "", ...others] = texts;
  switch (name) {
    case "not":
      return `(NOT ${first})`;
    case "negate":
      return `(- ${first})`;
    case "in":
    case "not in":
      return `(${first} ${name} (${others.join(", ")}))`;
    case "is null":
      return `(${first} IS NULL)`;
    case "between":
      return `(${first} BETWEEN ${others.join(" AND ")})`;
    case "like":
    case "regexp":
      return `(${first} ${name} ${quoted(parameters.get("pattern") ?? "")})`;
    case "count_if":
      if (parameters.size === 1 && parameters.get("keep")?.startsWith(">="))
        return `count_if(${first}, ${parameters.get("keep")?.slice(2)})`;
      return callText(name, texts, parameters);
    case "case":
      return caseText("CASE", texts);
    case "case of":
      // A minus sign after CASE would parse as a subtraction from a series named `case`.
      return caseText(`CASE ${first.startsWith("-") ? `(${first})` : first}`, others);
    default:
      if (!/^[a-z]\w*$/.test(name) || name === "and" || name === "or") return `(${texts.join(` ${name} `)})`;
      return callText(name, texts, parameters);
  }
}

function callText(name: string, inputs: readonly string[], parameters: ReadonlyMap<string, string>): string {
  const pairs = Array.from(parameters, ([key, value]) => `${quoted(key)}=${quoted(value)}`);
  return `${name}(${[...inputs, ...pairs].join(", ")})`;
}

function caseText(begin: string, parts: readonly string[]): string {
  const pairs = parts.flatMap((part, at) => {
    if (at % 2 === 1) return [`THEN ${part}`];
    return [at === parts.length - 1 ? `ELSE ${part}` : `WHEN ${part}`];
  });
  return `${begin} ${pairs.join(" ")} END`;
}
