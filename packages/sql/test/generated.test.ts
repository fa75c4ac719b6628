import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { withTable } from "../../../test/support/tables.ts";
import type { FunctionEntry, ParameterEntry } from "../src/catalogue/entry.ts";
import { CALLED, entryOf } from "../src/functions.ts";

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

function tableOf([title, kind]: readonly [string, FunctionEntry["kind"]]): string {
  const rows = CALLED.filter((name) => entryOf(name).kind === kind).map((name) => {
    const entry = entryOf(name);
    const parameters = Object.entries(entry.parameters ?? {}).map(parameterText);
    const cells = [`\`${name}\``, inputText(entry), resultText(entry), entry.about ?? "", parameters.join("; ")];
    return `| ${[...cells, `\`${entry.example}\``].join(" | ")} |`;
  });
  return [
    `| ${title} | Arguments | Result | Description | Parameters | Example |`,
    "|---|---|---|---|---|---|",
    ...rows,
  ].join("\n");
}

function inputText({ takes, optional = 0, more }: FunctionEntry): string {
  const words = takes.map(({ words: text }, at) => (at < takes.length - optional ? text : `[${text}]`));
  return [...words, ...(more === undefined ? [] : ["…"])].join(", ");
}

function resultText({ result }: FunctionEntry): string {
  if (typeof result !== "string") return "depends on its parameters";
  return result === "input" ? "the same type" : result;
}

/** Such as `k`: 1 to 1000, or `min` (1). */
function parameterText([name, { kind, default: fallback = "", least, most, oneOf }]: [string, ParameterEntry]): string {
  const values = kind === "boolean" ? ["true", "false"] : oneOf;
  const range = least === undefined || most === undefined ? undefined : `${least} to ${most}`;
  const allowed = values?.map((value) => `\`${value}\``).join(", ") ?? range;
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
