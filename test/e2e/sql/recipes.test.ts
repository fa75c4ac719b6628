import { readFileSync } from "node:fs";
import { connect, type Session } from "@ringtide/client";
import type { ConsoleDashboard, PanelResult } from "@ringtide/proto";
import { afterAll, beforeAll, expect, it } from "vitest";
import { NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { formatted, readRecipes, type Table, writeResult } from "../../support/recipes.ts";
import { runScript } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { type Gateway, startGateway } from "../tables/support.ts";

const ZONE = "Europe/Berlin";

let consoleUrl: string;
let session: Session;
let addresses: readonly string[];
let gateway: Gateway | undefined;
let flags: readonly string[];

beforeAll(async () => {
  const cluster = await sharedCluster();
  addresses = rpcAddresses(cluster);
  consoleUrl = `http://${cluster.nodes[0]?.http}/console`;
  flags = ["-h", addresses.join()];
  session = await connect({ addresses, zone: ZONE, ...NO_TIMEOUTS });
  expect(await runScript("demo-plant.sh", flags)).toMatchObject({ code: 0, err: "" });
});
afterAll(() => Promise.all([session.close(), gateway?.stop()]));

const pageOf = (name: string): string => readFileSync(new URL(`../../../docs/${name}.md`, import.meta.url), "utf8");
const localTime = (ms: unknown): string => new Date(Number(ms)).toLocaleString("sv-SE", { timeZone: ZONE });

/** The plant's meters have defects, which a note counts. */
function unexpected(notes: readonly string[]): readonly string[] {
  return notes.filter((note) => !note.startsWith("consumption ignored"));
}

async function tableOf(sql: string): Promise<Table> {
  const result = await session.execute(sql);
  const rows = (await result.toArray()).map(({ time, values }) => [
    localTime(time),
    ...values.map((value, at) => {
      if (result.columns[at]?.type === "TIMESTAMP") return localTime(value);
      return value === null || typeof value === "string" ? value : Number(value);
    }),
  ]);
  expect(unexpected(result.notes)).toEqual([]);
  return [["Time", ...result.columns.map(({ name }) => name)], ...rows].map((row) => row.slice(result.hasTime ? 0 : 1));
}

/** Runs a recipe in the tables gateway, with the CSV files that the page creates. */
async function joinedTableOf(text: string): Promise<Table> {
  const lists = pageOf("recipes").matchAll(/^printf \S+ (.*) >lists\/(.*)/gm);
  const files = Object.fromEntries(Array.from(lists, ([, rows = "", name = ""]) => [name, rows.replaceAll(" ", "\n")]));
  gateway ??= await startGateway(addresses, { files });
  const client = await gateway.connect({ options: `-c TimeZone=${ZONE}` });
  const { fields, rows } = await client.query({ text, rowMode: "array" });
  return [fields.map(({ name }) => name), ...rows];
}

it.each(readRecipes())("$question", async (recipe) => {
  const table = await (recipe.needsGateway ? joinedTableOf(recipe.sql) : tableOf(recipe.sql));
  if (process.env["UPDATE_GENERATED"] === "1") writeResult(recipe, table);
  else expect(formatted(table, recipe.table)).toEqual(recipe.table);
});

it("the demo plant has a dashboard, whose panels have rows and units", async () => {
  const { dashboard } = (await (await fetch(`${consoleUrl}/dashboard?id=demo-plant`)).json()) as ConsoleDashboard;
  const units: string[] = [];
  for (const panel of dashboard.panels) {
    const body = JSON.stringify({ ...panel, range: dashboard.range });
    const result = (await (await fetch(`${consoleUrl}/panel`, { method: "POST", body })).json()) as PanelResult;
    expect(unexpected(result.notes), panel.sql).toEqual([]);
    expect(result.rows).not.toEqual([]);
    units.push((result.rowUnits ?? result.units).filter(Boolean).join());
  }
  expect(units).toEqual(["°C", "", "", "kWh", "°C,°C", "", "bar", "kWh", "kWh,°C"]);
});

it("the demo plant is not loaded into an existing database", async () => {
  const err = expect.stringContaining("root.demo already exists, so nothing was loaded");
  expect(await runScript("demo-plant.sh", flags)).toMatchObject({ code: 1, err });
});

// This hint needs no further request, so it does not depend on the speed of the machine.
it("a client gets a hint with a statement that it can run", async () => {
  const result = await session.execute("SELECT sum(non_negative_difference(kwh)) AS e FROM root.demo.press1");
  await result.toArray();
  const [reason, meant = ""] = result.notes.join().split(", write: ");
  expect(reason).toMatch(/^hint: root.demo.press1.kwh falls from/);
  expect(await tableOf(meant)).toEqual(await tableOf("SELECT consumption(kwh) AS e FROM root.demo.press1"));
});

it("the hourly values of the plant guide combine to those of the raw rows", async () => {
  const [, select = ""] = /^BEGIN$(.*?)^END;/ms.exec(pageOf("plant")) ?? [];
  const day = "WHERE time >= 2025-03-25 AND time < 2025-03-26";
  await (
    await session.execute(select.replaceAll("root.mqtt", "root.demo").replace("GROUP BY", `${day} GROUP BY`))
  ).toArray();
  const [, ...hourly] = await tableOf(
    "SELECT avg(temperature), avg(pressure), sum(kwh), sum(running_seconds) FROM root.demo/hourly.press1",
  );
  const [, ...raw] = await tableOf(`${select.split("INTO")[0]} FROM root.demo.press1 ${day}`);
  expect(hourly.flat()).toEqual(raw.flat().map((value) => expect.closeTo(Number(value), 6)));
});
