import {
  type Call,
  calledName,
  type Expression,
  entryOf,
  type FunctionName,
  GROUP_RATE,
  isComparison,
  type Literal,
  seriesIn,
  type TimeExpression,
} from "@ringtide/sql";
import type { DialectRules } from "../api.ts";
import type { PlannedItem } from "../model.ts";
import { FROM_FIRST_POINT, isHeldAggregate, splitLastNode } from "./held.ts";
import { isOperand } from "./operands.ts";

export type NameStyle = Pick<DialectRules, "namesAsTyped" | "namesInShort">;

interface Naming {
  /** The remaining names of series and aggregates, in order of appearance. */
  readonly left: Iterator<string>;
  readonly style: NameStyle;
}

/**
 * Returns the column name of an expression, such as `root.a.d1.s1 + 1` or `top_k(root.a.d1.s1, "k"="2")`. `names` has
 * the names of its series and aggregates.
 */
export function nameOf(expression: Expression, names: readonly string[], style: NameStyle): string {
  return written(expression, { left: names.values(), style });
}

/** Returns the name of an item's column for a series, a level name or a measurement. It ignores the alias. */
export function nameOfItem({ aggregate, called, heldCall, text }: PlannedItem, key: string, style: NameStyle): string {
  if (heldCall === undefined) return aggregate === undefined ? key : `${called}(${key})`;
  const { parent } = splitLastNode(key);
  const names = seriesIn(heldCall).map((path) => (path.text === text ? key : parent + splitLastNode(path.text).name));
  return callName(heldCall, { left: names.values(), style });
}

function written(expression: Expression, naming: Naming): string {
  const holding = expression.kind === "series" ? expression.path.holding : undefined;
  if (holding?.shownParameters !== undefined) {
    const name = holding.kind === "defect" ? "meter_defect" : "locf";
    return `${name}(${[naming.left.next().value, ...holding.shownParameters].join(", ")})`;
  }
  if (isOperand(expression)) return naming.left.next().value ?? "";
  if (expression.kind === "time") return "Time";
  if (expression.kind === "call" && expression.typed === FROM_FIRST_POINT)
    return expression.inputs.map((input) => written(input, naming))[1] as string;
  return expression.kind === "constant" ? constantName(expression.value) : callName(expression, naming);
}

/** The symbols of the binary operators. */
const SIGNS: Readonly<Partial<Record<FunctionName, string>>> = {
  ...{ "+": "+", "-": "-", "*": "*", "/": "/", "%": "%", and: "&", or: "|" },
  ...{ "<": "<", "<=": "<=", ">": ">", ">=": ">=", "=": "=", "!=": "!=" },
};

/** Operator precedence. All other calls bind tighter. */
const BINDING: Readonly<Partial<Record<FunctionName, number>>> = {
  ...{ or: 1, and: 2, in: 3, "not in": 3, between: 4, "is null": 5, like: 6, regexp: 6 },
  ...{ "<": 7, "<=": 7, ">": 7, ">=": 7, "=": 7, "!=": 7, "+": 8, "-": 8, "*": 9, "/": 9, "%": 9 },
};

function bindingOf(expression: Expression | undefined): number {
  return (expression?.kind === "call" ? BINDING[expression.function] : undefined) ?? Number.POSITIVE_INFINITY;
}

type Parameters = ReadonlyMap<string, string>;

/** The calls that have a special form with `namesInShort`. */
const SHORT: Readonly<Partial<Record<FunctionName, (names: readonly string[], parameters: Parameters) => string>>> = {
  in: ([first, ...others]) => `${first} IN (${others.join(",")})`,
  "not in": ([first, ...others]) => `${first} NOT IN (${others.join(",")})`,
  round: (names) => `ROUND(${names.join(",")})`,
  replace: (names) => `REPLACE(${names.join(", ")})`,
  substring: ([text, from, length]) => `SUBSTRING(${text} FROM ${from}${length === undefined ? "" : ` FOR ${length}`})`,
  cast: ([value], parameters) => `CAST(${value} AS ${parameters.get("type")})`,
  "case of": ([value, ...parts]) =>
    caseName(
      "CASE",
      parts.map((part, at) => (at % 2 === 0 && at < parts.length - 1 ? `${value} = ${part}` : part)),
    ),
};

function callName(call: Call, naming: Naming): string {
  const { function: name, typed, inputs, parameters = new Map<string, string>() } = call;
  const { namesAsTyped, namesInShort } = naming.style;
  const names = inputs.map((input) => written(input, naming));
  if (typed === GROUP_RATE) return names[0]?.replace(/^increase/, "rate") ?? "";
  const sign = SIGNS[name];
  if (sign !== undefined) return operatorName(call, names, sign, namesInShort);
  const short = namesInShort ? SHORT[name]?.(names, parameters) : undefined;
  if (short !== undefined) return short;
  const [first = "", ...others] = names;
  switch (name) {
    case "negate":
      return isLeaf(inputs[0]) ? `-${first}` : `-(${first})`;
    case "not":
      return isLeaf(inputs[0]) ? `!${first}` : `!(${first})`;
    case "in":
    case "not in":
      return `${first} ${name.toUpperCase()} (${others.join(", ")})`;
    case "between":
      return `${first} BETWEEN ${others.join(" AND ")}`;
    case "is null":
      return `${first} IS NULL`;
    case "like":
    case "regexp":
      return `${first} ${name.toUpperCase()} '${parameters.get("pattern") ?? ""}'`;
    case "over": {
      const keys = [...(JSON.parse(parameters.get("names") as string) as string[]), ...others];
      const partition = keys.length === 0 ? "" : `PARTITION BY ${keys.join(", ")}`;
      return `${typed.toLowerCase()}(${[first, ...(call.shownParameters ?? [])].join(", ")}) OVER (${partition})`;
    }
    case "case":
      // The argument of `count_if` shows only its condition.
      return parameters.has("aggregate") ? first : caseName("CASE", names);
    case "case of":
      return caseName(`CASE ${first}`, others);
    default: {
      const options = call.shownParameters ?? Array.from(parameters, ([key, value]) => `"${key}"="${value}"`);
      const called = isHeldAggregate(call) ? calledName(name, typed) : name;
      return `${namesAsTyped ? typed : called}(${[...names, ...options].join(", ")})`;
    }
  }
}

function operatorName(
  { function: name, typed, inputs }: Call,
  names: readonly string[],
  sign: string,
  inShort: boolean,
): string {
  const needsParentheses = (input: Expression | undefined) =>
    inShort ? bindingOf(input) < (BINDING[name] ?? 0) : hasSign(input);
  const parts = names.map((part, at) => (needsParentheses(inputs[at]) ? `(${part})` : part));
  // The parser moves a constant from the left to the right side, so restore the order as written.
  if (isComparison(name) && typed !== name) return parts.toReversed().join(` ${typed} `);
  return parts.reduce((left, right, at) => `${at > 1 && !inShort ? `(${left})` : left} ${sign} ${right}`);
}

function hasSign(expression: Expression | undefined): boolean {
  return expression?.kind === "call" && expression.function in SIGNS;
}

/** True if the expression needs no parentheses after a unary operator. */
function isLeaf(expression: Expression | undefined): boolean {
  if (expression?.kind !== "call")
    return expression?.kind !== "constant" || !constantName(expression.value).startsWith("-");
  return entryOf(expression.function).example !== undefined;
}

function caseName(start: string, parts: readonly string[]): string {
  const words = parts.map((part, at) => {
    const isOther = at % 2 === 0 && at === parts.length - 1;
    return `${isOther ? "ELSE" : at % 2 === 0 ? "WHEN" : "THEN"} ${part}`;
  });
  return [start, ...words, "END"].join(" ");
}

function constantName(value: Literal | TimeExpression): string {
  switch (value.kind) {
    case "text":
      return `'${value.value}'`;
    case "null":
      return "NULL";
    case "now":
      return "now()";
    case "ticks":
      return String(value.value);
    case "decimal":
      return value.text ?? (Number.isInteger(value.value) ? value.value.toFixed(1) : String(value.value));
    default:
      return value.text ?? String(value.value);
  }
}
