/* Compares the results in docs/recipes.md with those that pandas computes from the points of the demo plant. */
import { deepStrictEqual } from "node:assert";
import { execFileSync, spawnSync } from "node:child_process";
import { MACHINES, simulate } from "@ringtide/cli";
import { formatted, readRecipes, type Table } from "../../support/recipes.ts";

const PYTHON = process.env["PYTHON"] ?? "python3";

if (spawnSync(PYTHON, ["-c", "import pandas"]).status !== 0) {
  process.stderr.write(`SKIPPED: ${PYTHON} has no pandas. Install it with pip, or set PYTHON to another interpreter\n`);
  process.exit(process.argv.includes("--required") ? 1 : 0);
}

const input = JSON.stringify(MACHINES.map((machine) => ({ ...machine, points: simulate(machine) })));
const output = execFileSync(PYTHON, [`${import.meta.dirname}/answers.py`], { input, encoding: "utf8" });
const answers = JSON.parse(output) as Readonly<Record<string, Table>>;
const recipes = readRecipes();
deepStrictEqual(
  recipes.map(({ question, table }) => [question, formatted(answers[question] ?? [], table.slice(1))]),
  recipes.map(({ question, table }) => [question, table.slice(1)]),
);
process.stdout.write(`pandas agrees with all ${recipes.length} recipes\n`);
