import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { withTable } from "../../../test/support/tables.ts";
import type { FunctionEntry, ParameterEntry } from "../src/catalogue/entry.ts";
import { CALLED, entryOf } from "../src/catalogue/functions.ts";

const PAGE = join(import.meta.dirname, "../../../docs/functions.md");

/** The first column header of each table, and the kind of function that it lists. */
const TABLES: Readonly<Record<string, FunctionEntry["kind"]>> = {
  "Scalar function": "row",
  "Preceding-row function": "neighbours",
  "Shift function": "shift",
  "Whole-series function": "choice",
  "Held-value function": "held",
  Aggregate: "aggregate",
};

/** Functions that need no description of their own. Each family has one signature, and shares a row. */
const FAMILIES: Readonly<Record<string, readonly string[]>> = {
  "rounds up or down": ["ceil", "floor"],
  "exponential, logarithms and square root": ["exp", "ln", "log10", "log2", "sqrt"],
  "trigonometric functions, in radians": ["sin", "cos", "tan", "asin", "acos", "atan"],
  "hyperbolic functions": ["sinh", "cosh", "tanh"],
  "converts an angle to this unit": ["degrees", "radians"],
  "converts the case": ["upper", "lower"],
  "bitwise operations": ["bitwise_and", "bitwise_or", "bitwise_xor"],
  "this part of the time": ["minute", "hour", "day", "month", "year"],
  "sample standard deviation": ["stddev", "stddev_samp"],
  "sample variance": ["variance", "var_samp"],
};

function tableOf([title, kind]: readonly [string, FunctionEntry["kind"]]): string {
  const names = CALLED.filter((name) => entryOf(name).kind === kind);
  const rows = Array.from(Map.groupBy(names, cellsOf), ([cells, family]) => {
    const examples = family.map((name) => `\`${entryOf(name).example}\``);
    return `| ${examples.join(", ")} | ${cells} |`;
  });
  return [`| ${title} | Arguments | Result | Description |`, "|---|---|---|---|", ...rows].join("\n");
}

function cellsOf(name: (typeof CALLED)[number]): string {
  const entry = entryOf(name);
  const about = Object.keys(FAMILIES).find((text) => FAMILIES[text]?.includes(name)) ?? entry.about;
  const parameters = Object.entries(entry.parameters ?? {}).map(parameterText);
  return [[inputText(entry), ...parameters].join("; "), resultText(entry), about].join(" | ");
}

function inputText({ takes, optional = 0, more }: FunctionEntry): string {
  const words = takes.map(({ words: text }, at) => (at < takes.length - optional ? text : `[${text}]`));
  return [...words, ...(more === undefined ? [] : ["…"])].join(", ");
}

function resultText({ result }: FunctionEntry): string {
  if (typeof result !== "string") return "varies";
  return result === "input" ? "same" : result;
}

/** Such as `k`: 1 to 1000, or `min` (1). */
function parameterText([name, { default: fallback = "", least, most, oneOf }]: [string, ParameterEntry]): string {
  const range = least === undefined || most === undefined ? undefined : `${least} to ${most}`;
  const allowed = oneOf?.map((value) => `\`${value}\``).join(", ") ?? range;
  // A default this long only means "unlimited", so it is not shown.
  const isLimit = fallback.length > 15;
  return `\`${name}\`${allowed === undefined ? "" : `: ${allowed}`}${fallback === "" || isLimit ? "" : ` (${fallback})`}`;
}

it("fails, instead of replacing the page, if a table is missing", () => {
  expect(() => withTable("# Functions", "| Aggregate |")).toThrow("| Aggregate |");
});

/** `npm run generate -- functions` writes the tables. */
it("has every function in the manual", () => {
  const page = readFileSync(PAGE, "utf8");
  const current = Object.entries(TABLES).map(tableOf).reduce(withTable, page);
  if (process.env["UPDATE_GENERATED"] === "1") writeFileSync(PAGE, current);
  expect(readFileSync(PAGE, "utf8")).toBe(current);
});
