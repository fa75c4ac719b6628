/** Follows "Watch a machine" of docs/console.md on an empty node, with the manual's own commands. */
import { exec, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { addressOf, killNode, restartNode } from "@ringtide/cli";
import type { Page } from "playwright-core";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { addReceiver, fillRule, startWebhook } from "./alert-support.ts";
import { button } from "./sql-support.ts";
import { expectErrors, hasChromium, NODE_DOWN, openConsole } from "./support.ts";
import { card, commandOf, goTo } from "./tables.ts";

const MANUAL = readFileSync(new URL("../../../docs/console.md", import.meta.url), "utf8");
const PANELS = [
  ["state", "Plot", "State"],
  ["state", "Table", "Changes"],
  ["temperature", "Plot", "Trend"],
  ["temperature", "Value", "Now"],
] as const;

const hasMosquitto = spawnSync("mosquitto_pub", ["--help"]).error === undefined;
if (!hasMosquitto) {
  const problem = "mosquitto_pub not found on the PATH: install mosquitto-clients";
  if (process.env["MOSQUITTO"] === "required") throw new Error(problem);
  console.warn(`SKIPPED: ${problem}`);
}

async function addPanels(page: Page): Promise<void> {
  for (const [at, [series, kind, title]] of PANELS.entries()) {
    await goTo(page, "Explorer");
    if (at > 0) await button(page, "Remove all").click();
    await page.getByRole("treeitem", { name: series, checked: false }).click();
    await button(page, "Add to dashboard").click();
    await button(page, kind).click();
    await page.getByRole("textbox", { name: "Title" }).fill(title);
    if (at === 0) await page.getByRole("textbox", { name: "Name" }).fill("Oven");
    await button(page, "Add").click();
    await page.getByRole("article", { name: title }).waitFor();
  }
}

it.skipIf(!hasChromium || !hasMosquitto)("the manual leads from MQTT to a wall screen and an alert", async () => {
  const webhook = await startWebhook();
  onTestFinished(webhook.close);
  const cluster = await startTestCluster({ nodes: 1 });
  onTestFinished(() => endTestCluster(cluster));
  const { port } = addressOf(cluster.nodes[0]?.mqtt ?? "");
  const command = /mosquitto_pub -h 127.0.0.1 -p PORT [^`]*/.exec(MANUAL)?.[0].replace("PORT", String(port)) ?? "";
  const publish = (temperature: string): Promise<unknown> => promisify(exec)(command.replace("85.5", temperature));

  const page = await openConsole(cluster);
  await button(page, "MQTT").click();
  await commandOf(card(page, "Connect a program"), `-p ${port}`);
  await publish("85.5");
  await addPanels(page);
  expect(await page.getByRole("article").count()).toBe(4);
  await page.getByRole("article", { name: "Changes" }).getByText("heating").waitFor();
  for (const name of ["State", "Trend"]) await page.getByRole("article", { name }).locator("canvas").first().waitFor();
  const wall = await page.context().newPage();
  await wall.goto(page.url());
  await wall.getByText("Wall mode").click();
  const value = wall.getByRole("article", { name: "Now" });
  await value.getByText("85.5").waitFor();

  await goTo(page, "Explorer");
  await page.getByRole("link", { name: "Create alert" }).click();
  await addReceiver(page, webhook);
  await fillRule(page, { Value: "90", Window: "10s" });
  await page.getByLabel("sends only changes").check();
  await button(page, "Create alert").click();
  await page.getByText("No alert is firing.").waitFor();
  await publish("95.5");
  await expect.poll(() => webhook.received).toEqual(["firing oven_temperature_above root.mqtt.plant.oven"]);
  await card(page, "Firing").getByText("root.mqtt.plant.oven").waitFor();
  await value.getByText("95.5").waitFor();

  expectErrors(page, NODE_DOWN, /status of 503/);
  await killNode(cluster.directory, 1);
  await wall.getByRole("alert").getByText("Node 1 does not respond").waitFor();
  await restartNode(cluster.directory, 1);
  await publish("70.5");
  await value.getByText("70.5").waitFor();
  await expect.poll(() => wall.getByRole("alert").count()).toBe(0);
  await expect.poll(() => webhook.received.at(-1)).toBe("resolved oven_temperature_above root.mqtt.plant.oven");
  await page.getByText("No alert is firing.").waitFor();
});
