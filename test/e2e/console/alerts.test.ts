/** The Alerts page and its form. The tests run in order on one node. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { LocalClusterState } from "@ringtide/cli";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { fillRule, receiversFile, saveReceivers, startWebhook, type Webhook } from "./alert-support.ts";
import { button, execute, MARKUP, REFUSED } from "./sql-support.ts";
import { accessibilityProblems, expectErrors, hasChromium, logIn, openConsole } from "./support.ts";
import { card, commandOf, goTo, rowsOf } from "./tables.ts";

const OVEN = "root.plant.oven1";
const ODD_DEVICE = `root.a--b."${MARKUP}"`;
const ODD_NAME = `${MARKUP} "it's" \\`;
const PASSWORD = "a long password";
const OVERFLOW =
  "Math.max(...Array.from(document.querySelectorAll('html, main, .card'), (it) => it.scrollWidth - it.clientWidth))";

let cluster: LocalClusterState;
let webhook: Webhook;

function openForm(...paths: readonly string[]): Promise<Page> {
  const fragment = `#/alerts?${new URLSearchParams(paths.map((path): [string, string] => ["series", path]))}`;
  return openConsole(cluster, { fragment, timezoneId: "Europe/Berlin" });
}

/** Returns the statement that the form showed. */
async function create(page: Page): Promise<string> {
  const sql = await commandOf(card(page, "New rule"));
  await button(page, "Create alert").click();
  await page
    .getByRole("alert")
    .getByText(/^Created /)
    .waitFor();
  return sql;
}

async function expectUsable(page: Page, name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  for (const colorScheme of ["dark", "light"] as const)
    for (const width of [360, 1920, 1280]) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: width === 1920 ? 1080 : 800 });
      await page.locator(`[data-theme=${colorScheme}]`).waitFor();
      await expect.poll(() => page.evaluate(OVERFLOW)).toBe(0);
      if (width === (colorScheme === "dark" ? 360 : 1280)) expect(await accessibilityProblems(page)).toEqual([]);
      if (directory)
        await page.screenshot({ path: join(directory, `${name}-${colorScheme}-${width}.png`), fullPage: true });
    }
}

describe.skipIf(!hasChromium)("alerts in the console", () => {
  beforeAll(async () => {
    webhook = await startWebhook();
    cluster = await startTestCluster({ nodes: 1 });
    await execute(
      cluster,
      `INSERT INTO ${OVEN}(time, temperature, state, open) VALUES (now() - 1h, 95.5, 'it''s hot', true)`,
      "INSERT INTO root.plant.oven2(time, temperature) VALUES (now() - 1h, 97)",
      "INSERT INTO root.plant.oven3(time, temperature) VALUES (now() - 1h, -20)",
      `INSERT INTO ${ODD_DEVICE}(time, "flow (l/s)", \`from\`, \`5\`) VALUES (now() - 1h, 1, 1, 1)`,
    );
  });
  afterAll(async () => {
    await endTestCluster(cluster);
    webhook.close();
  });

  it("explain how to begin, with examples that work", async () => {
    const page = await openForm();
    await page.getByText(receiversFile(cluster)).waitFor();
    const example = await commandOf(page.getByRole("main"), "webhook");
    const sql = await commandOf(card(page, "Rules"));
    await expectUsable(page, "alerts-empty");
    writeFileSync(receiversFile(cluster), "{");
    await page.getByText("The receivers cannot be loaded.").waitFor();
    saveReceivers(cluster, example, webhook);
    await page.getByText("The receivers cannot be loaded.").waitFor({ state: "detached" });
    await execute(cluster, sql);
    await page.getByText("No alert is firing.").waitFor();
  });

  it("watch the siblings of a device, and keep the form when the node refuses it", async () => {
    const page = await openForm(`${OVEN}.state`, `${OVEN}.temperature`);
    expectErrors(page, REFUSED);
    await fillRule(page, { Series: `${OVEN}.temperature`, Value: "90,5" });
    await page.getByText("Enter the value as a number").waitFor();
    expect(await button(page, "Create alert").isDisabled()).toBe(true);
    await fillRule(page, { Value: "90", Watch: "each device below root.plant", Window: "1s" });
    await commandOf(card(page, "New rule"), "WHEN min_value(temperature) > 90");
    await page.getByLabel("sends only changes").check();
    await expectUsable(page, "alerts-form");
    await button(page, "Create alert").click();
    await page.getByRole("alert").getByText("OVER must be").waitFor();
    await fillRule(page, { Window: "2s" });
    await create(page);
    await page.getByText(/\b3 .*\b2 .*fire/).waitFor();
    await expect
      .poll(() => webhook.received.toSorted())
      .toEqual([1, 2].map((oven) => `firing plant_temperature_above root.plant.oven${oven}`));
    await goTo(page, "Overview");
    await card(page, "2 firing alerts").getByText("= 95.5").waitFor();
    await expectUsable(page, "alerts-overview");
  });

  it.each<[string, string, { Name: string } & Record<string, string>, string]>([
    [
      "root.plant.oven3",
      "temperature",
      { Name: "cold", Condition: "is below", Value: "-5" },
      "max_value(locf(temperature)) < -5",
    ],
    [OVEN, "state", { Name: "select", Value: "it's hot" }, "duration_if(state = 'it''s hot') > 0"],
    [OVEN, "open", { Name: "door", "How long": "for the whole window" }, "duration_if(open != true) = 0"],
    [ODD_DEVICE, '"flow (l/s)"', { Name: ODD_NAME, Condition: "equals", Value: "1" }, "= 1) > 0"],
    [ODD_DEVICE, "from", { Name: "quiet", Condition: "is silent" }, "SILENT(`from`)"],
    [ODD_DEVICE, "5", { Name: "five", Condition: "equals", Value: "1" }, "duration_if(`5` = 1) > 0"],
  ])("create a rule that fires for %s.%s", async (device, measurement, fields, condition) => {
    const page = await openForm(`${device}.${measurement}`);
    await fillRule(page, { ...fields, Window: "2s" });
    if (condition.includes("locf")) await page.getByLabel("sends only changes").check();
    expect(await create(page)).toContain(condition);
    await expect.poll(() => webhook.received).toContain(`firing ${fields.Name} ${device}`);
  });

  it("take only the path of a series from a link", async () => {
    const page = await openForm(`${OVEN} WHEN SILENT(*) OVER 5m NOTIFY ops --.x`);
    await page.getByRole("alert").getByText("not the path of a series").waitFor();
  });

  it("show what a receiver has not accepted, and test and drop a rule", async () => {
    const page = await openForm();
    expectErrors(page, /status of [45]\d\d .*\/sql\?/);
    const row = card(page, "Rules").getByRole("row", { name: ODD_NAME });
    webhook.status = 500;
    await execute(cluster, "INSERT INTO root.plant.oven2(time, temperature) VALUES (now(), 20)");
    await expect
      .poll(() => rowsOf(page, "Rules"))
      .toContainEqual(expect.stringMatching(/^plant_temp.*500.* \| 1 \| 1 \| Test Drop$/));
    await row.getByRole("button", { name: "Test" }).click();
    await page.getByRole("alert").getByText("ALERT_NOT_DELIVERED").waitFor();
    await expectUsable(page, "alerts");
    webhook.status = 200;
    await row.getByRole("button", { name: "Test" }).click();
    await page.getByRole("alert").getByText("to ops, which answered HTTP 200").waitFor();
    await row.getByRole("button", { name: "Drop" }).click();
    expect(await accessibilityProblems(page)).toEqual([]);
    expect(await page.locator("main img").count()).toBe(0);
    await button(page, "Drop rule").click();
    await row.waitFor({ state: "detached" });
    await expect.poll(() => webhook.received).toContain(`resolved ${ODD_NAME} ${ODD_DEVICE}`);
  });

  it("show a reader neither receivers nor the devices of others", async () => {
    await execute(
      cluster,
      `CREATE USER ann '${PASSWORD}'`,
      "GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.plant",
      "GRANT USER ann PRIVILEGES MONITOR ON root",
      `ALTER USER root SET PASSWORD '${PASSWORD}'`,
    );
    const page = await openForm(`${OVEN}.temperature`);
    const login = page.waitForResponse("**/console/login");
    await logIn(page, "ann", PASSWORD);
    expect((await (await login).json()).login.alerts).toEqual({
      mayCreate: false,
      mayDrop: false,
      isAnyFiring: true,
      receivers: [],
    });
    await card(page, "Firing").getByText("root.plant.oven3").waitFor();
    await card(page, "Firing")
      .getByText(/hidden.*quiet/)
      .waitFor();
    expect(await card(page, "Firing").textContent()).not.toContain("a--b");
    expect(await page.getByRole("main").getByRole("button", { disabled: false }).count()).toBe(0);
  });
});
