import { readFileSync, writeFileSync } from "node:fs";
import { eventually } from "@ringtide/testkit/testing";
import { formatted, type Recipe, readRecipes } from "../../support/recipes.ts";
import { PROJECT } from "../../support/scripts.ts";
import { Machine, prepareSite } from "./machine.ts";
import { INSTALL_ARCHIVE, INSTALL_ENGINES } from "./page.ts";
import { check, say } from "./steps.ts";

/* Types docs/recipes.md into a container. Both shells get an additional flag, to print CSV. */

const page = readFileSync(`${PROJECT}/docs/recipes.md`, "utf8");
const [first = "", gateway = ""] = Array.from(page.matchAll(/^```sh\n(.*?)^```/gms), ([, text]) => text);
const [load = "", shell = ""] = first.split("\n");
const [, psql = ""] = /`(PGTZ=[^`]+)`/.exec(page) ?? [];
const [, password = ""] = /password, type `(\w+)`/.exec(page) ?? [];

prepareSite();
const machine = new Machine("10.0.0.1");

/** Runs a server as if in another terminal. */
async function serve(script: string, port: number): Promise<void> {
  await machine.run(`(${script}) >${port}.log 2>&1 &`);
  await eventually(`port ${port} is ready`, async () => (await machine.run(`cat ${port}.log`)).includes("ready"));
}

/** The page shows local times without an offset. */
function cellOf(printed: string): string | number | null {
  const text = printed.replaceAll('"', "");
  if (text === "") return null;
  if (/^\d{4}-\d\d-\d\d[T ]/.test(text)) return text.slice(0, 19).replace("T", " ");
  return Number.isNaN(Number(text)) ? text : Number(text);
}

async function ask({ question, sql, needsGateway, table }: Recipe): Promise<void> {
  // Without a controlling terminal, psql reads the password from its input.
  writeFileSync(`${machine.root}/root/recipe.sql`, needsGateway ? `${password}\n${sql}` : sql);
  const csv = await machine.run(
    `${needsGateway ? `setsid --wait env ${psql} --csv` : `${shell} --format csv`} <recipe.sql`,
  );
  const lines = csv.trim().split(/\r?\n/);
  const rows = lines.map((line) => line.split(",").map(cellOf));
  check(question, formatted(rows, table), table);
}

await machine.boot();
await machine.run(INSTALL_ARCHIVE + INSTALL_ENGINES);
await serve("ringtide start --single", 55_560);
await machine.run(load);
await serve(gateway, 15_432);
const hasPsql = (await machine.run("type -P psql || true")) !== "";
if (!hasPsql) say("SKIPPED: there is no psql");
const recipes = readRecipes().filter(({ needsGateway }) => hasPsql || !needsGateway);
for (const recipe of recipes) await ask(recipe);
say(`recipes with the page's result: ${recipes.length}`);
process.exit(); // this ends the machine with its namespaces
