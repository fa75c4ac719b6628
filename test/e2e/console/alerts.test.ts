/** The Alerts page and its form. The tests run in order on one node. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { LocalClusterState } from "@ringtide/cli";
import type { Locator, Page, Request } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { addReceiver, fillRule, receiversFile, startWebhook, type Webhook } from "./alert-support.ts";
import { button, execute, MARKUP, REFUSED } from "./sql-support.ts";
import {
  accessibilityProblems,
  consoleUrl,
  expectErrors,
  hasChromium,
  logIn,
  openConsole,
  screenshot,
} from "./support.ts";
import { card, commandOf, goTo, rowsOf } from "./tables.ts";

const OVEN = "root.plant.oven1";
const ODD_DEVICE = `root.a--b."${MARKUP}"`;
const ODD_NAME = `${MARKUP} "it's" \\`;
const ODD_PUMP = `root.pumps."it's ${MARKUP}; x until y"`;
const PASSWORD = "a long password";
const NOT_SAVED = /status of 4\d\d .*\/console\/save-alert/;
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

function limitSql(name: string, limit: number): string {
  return `CREATE OR REPLACE ALERT ${name} ON ${OVEN} WHEN last_value(temperature) > ${limit} OVER 5m`;
}

function rowOf(page: Page, table: string, text: string | RegExp): Locator {
  return page.getByRole("table", { name: table, exact: true }).getByRole("row").filter({ hasText: text });
}

function click(within: Locator, name: string): Promise<void> {
  return within.getByRole("button", { name, exact: true }).click();
}

async function submitDialog(page: Page, action: string): Promise<void> {
  await click(page.getByRole("dialog"), action);
  await page.getByRole("dialog").waitFor({ state: "detached" });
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

  it("explain how to begin, with an example that works", async () => {
    const page = await openForm();
    const sql = await commandOf(card(page, "Rules"));
    await expectUsable(page, "alerts-empty");
    await execute(cluster, sql);
    await page.getByText("No alert is firing.").waitFor();
  });

  it("create a rule without a receiver, which fires for a lasting value but not for one reading", async () => {
    const read = (time: string) => execute(cluster, `INSERT INTO root.tank.t1(time, bar) VALUES (${time}, 0.5)`);
    await read("now() - 1h");
    const page = await openForm("root.tank.t1.bar");
    await fillRule(page, { Condition: "is below", Value: "1", Window: "2s", Name: "leak" });
    expect(await create(page)).toMatch(/WHEN last_value\(bar\) < 1\nOVER 2s FOR 2s$/);
    const rule = rowOf(page, "Rules", "leak by root, notifies nobody");
    expect(await rule.getByRole("button", { name: "Test" }).isDisabled()).toBe(true);
    await read("now() + 1s");
    await rule.getByText("too sparse for FOR").waitFor();
    expect(await execute(cluster, "SHOW ALERT HISTORY")).not.toContain("leak");
    await expect.poll(() => read("now()").then(() => rowOf(page, "Firing alerts", "leak").count())).toBe(1);
    await click(rule, "Drop");
    await submitDialog(page, "Drop rule");
    await rowOf(page, "Episodes", /leak.*dropped.*root.tank.t1.*= 0.5.*no receiver/).waitFor();
  });

  it("name a command that adds a receiver, and report an invalid file", async () => {
    const page = await openForm();
    await addReceiver(page, webhook);
    const saved = readFileSync(receiversFile(cluster));
    writeFileSync(receiversFile(cluster), "{");
    await page.getByText("The receivers cannot be loaded.").waitFor();
    writeFileSync(receiversFile(cluster), saved);
    await page.getByText("The receivers cannot be loaded.").waitFor({ state: "detached" });
  });

  it("watch the siblings of a device, and keep the form when the node refuses it", async () => {
    const page = await openForm(`${OVEN}.state`, `${OVEN}.temperature`);
    expectErrors(page, REFUSED);
    await fillRule(page, { Series: `${OVEN}.temperature`, Value: "90,5" });
    await page.getByText("Enter the value as a number").waitFor();
    expect(await button(page, "Create alert").isDisabled()).toBe(true);
    await fillRule(page, { Value: "90", Watch: "each device below root.plant", Window: "1s" });
    await commandOf(card(page, "New rule"), "WHEN last_value(temperature) > 90");
    await page.getByLabel("sends only changes").check();
    await expectUsable(page, "alerts-form");
    await button(page, "Create alert").click();
    await page.getByRole("alert").getByText("OVER must be").waitFor();
    await fillRule(page, { Window: "2s" });
    await create(page);
    await page.getByText(/\b3 .*\b2 .*pending/).waitFor();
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
      "last_value(locf(temperature)) < -5",
    ],
    [OVEN, "state", { Name: "select", Value: "it's hot" }, "duration_if(state = 'it''s hot') > 0"],
    [OVEN, "open", { Name: "door", "How long": "throughout the window" }, "last_value(locf(open)) = true"],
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
      .toContainEqual(expect.stringMatching(/^plant_temp.*500.* \| 1 \| 1 \| Test Pause Edit Drop$/));
    await row.getByRole("button", { name: "Test" }).click();
    await page.getByRole("alert").getByText("ALERT_NOT_DELIVERED").waitFor();
    await expectUsable(page, "alerts");
    webhook.status = 200;
    await row.getByRole("button", { name: "Test" }).click();
    await page.getByRole("alert").getByText("to ops, which answered with status 200").waitFor();
    await row.getByRole("button", { name: "Drop" }).click();
    expect(await accessibilityProblems(page)).toEqual([]);
    expect(await page.locator("main img").count()).toBe(0);
    await button(page, "Drop rule").click();
    await row.waitFor({ state: "detached" });
    await expect.poll(() => webhook.received).toContain(`resolved ${ODD_NAME} ${ODD_DEVICE}`);
  });

  it("report blind devices and rules that match nothing, also on the overview", async () => {
    const device = `root.wells."${MARKUP}"`;
    await execute(
      cluster,
      `INSERT INTO ${device}(time, level) VALUES (now() + 2h, 1)`,
      "CREATE ALERT dry ON root.wells.* WHEN last_value(level) < 5 OVER 5m EVERY 1s",
      "CREATE ALERT typo ON root.wels.* WHEN last_value(level) < 5 OVER 5m EVERY 1s",
    );
    const page = await openConsole(cluster);
    // All viewers share this report, so it only counts the devices.
    await page.getByText("alert dry: the points of 1 device are not on time").waitFor();
    await card(page, /note/).getByText("alert typo").waitFor();
    await expectUsable(page, "alerts-overview-blind");
    await page.getByRole("link", { name: "Show the rules" }).first().click();
    await rowOf(page, "Rules", "1 device not fully seen").getByText(device).waitFor();
    await rowOf(page, "Rules", "typo").getByText("matches nothing", { exact: true }).waitFor();
    expect(
      await rowOf(page, "Rules", /^(dry|typo) /)
        .getByText("active")
        .count(),
    ).toBe(0);
  });

  it("pause a pending instance, and send its alert only when it is resumed", async () => {
    await execute(cluster, `INSERT INTO ${ODD_PUMP}(time, flow) VALUES (now() - 1h, 0)`);
    const page = await openForm();
    await execute(
      cluster,
      `CREATE ALERT "it's off" ON root.pumps.* WHEN last_value(locf(flow)) < 1 OVER 2s FOR 1h NOTIFY ops`,
    );
    await click(rowOf(page, "Pending alerts", ODD_PUMP), "Pause");
    await page.getByLabel("Duration").fill("1h; DROP ALERT hot");
    await click(page.getByRole("dialog"), "Pause");
    await page.getByRole("dialog").getByText("Enter a duration").waitFor();
    await expectUsable(page, "alerts-pause");
    await page.getByLabel("Duration").fill("2h");
    await submitDialog(page, "Pause");
    await rowOf(page, "Pauses", ODD_PUMP).waitFor();
    await expectUsable(page, "alerts-paused");

    await click(rowOf(page, "Rules", "it's off"), "Edit");
    const statement = page.getByRole("textbox", { name: "Statement" });
    await statement.fill((await statement.inputValue()).replace(" FOR 1h", ""));
    await submitDialog(page, "Save");
    await rowOf(page, "Firing alerts", ODD_PUMP).getByText("paused until").waitFor();
    await rowOf(page, "Episodes", ODD_PUMP).getByText("paused").waitFor();
    expect(await page.locator("main img").count()).toBe(0);
    expect(webhook.received).not.toContain(`firing it's off ${ODD_PUMP}`);
    await click(rowOf(page, "Pauses", ODD_PUMP), "Resume");
    await expect.poll(() => webhook.received).toContain(`firing it's off ${ODD_PUMP}`);
    await rowOf(page, "Episodes", ODD_PUMP).getByText("delivered").waitFor();
  });

  it("pause a rule until a time in the browser's zone, and refuse an unknown instance", async () => {
    const page = await openForm();
    expectErrors(page, REFUSED);
    const end = `${new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 10)} 06:00`;
    const rule = rowOf(page, "Rules", /^cold /);
    await click(rule, "Pause");
    await page.getByLabel("Duration").fill(end);
    await page.getByLabel("Only this device").fill("root.plant.oven4");
    await click(page.getByRole("dialog"), "Pause");
    await page.getByRole("dialog").getByText("has no instance").waitFor();
    await page.getByLabel("Only this device").clear();
    await submitDialog(page, "Pause");
    await rule.getByText("paused").waitFor();
    expect(await rowsOf(page, "Pauses")).toEqual([`cold | ${end}:00 | the whole rule | Resume`]);
    await click(card(page, "Paused"), "Resume");
    await rule.getByText("active").waitFor();
  });

  it("edit a rule, which keeps its episode and its time zone", async () => {
    const body = `/* CREATE ALERT */ create alert warm ON ${OVEN} WHEN last_value(locf(temperature)) > 50 OVER 2s`;
    expect((await fetch(`${consoleUrl(cluster)}sql?zone=Asia/Tokyo`, { method: "POST", body })).status).toBe(200);
    const page = await openForm();
    expectErrors(page, NOT_SAVED);
    await rowOf(page, "Firing alerts", "warm").waitFor();
    const history = await execute(cluster, "SHOW ALERT HISTORY warm");
    await click(rowOf(page, "Rules", "warm"), "Edit");
    const statement = page.getByRole("textbox", { name: "Statement" });
    const text = await statement.inputValue();
    expect(text).toBe(body.replace("create", "create OR REPLACE"));
    await statement.fill("DELETE FROM root.plant");
    await click(page.getByRole("dialog"), "Save");
    await page.getByText("must begin with CREATE OR REPLACE ALERT").waitFor();
    await statement.fill(text.replace("2s", "1s"));
    await click(page.getByRole("dialog"), "Save");
    await page.getByRole("dialog").getByText("OVER must be").waitFor();
    await expectUsable(page, "alerts-edit");
    await statement.fill(text.replace("50", "60"));
    await submitDialog(page, "Save");
    await rowOf(page, "Rules", "> 60").waitFor();
    expect(await execute(cluster, "SHOW ALERT HISTORY warm")).toBe(history);
    expect(await execute(cluster, "SHOW ALERTS")).toMatch(/> 60.*Asia\/Tokyo/);
  });

  /** Creates a rule, and opens its editor. */
  async function edit(name: string): Promise<{ page: Page; save: (from: string, to: string) => Promise<string> }> {
    await execute(cluster, limitSql(name, 200));
    const page = await openForm();
    expectErrors(page, NOT_SAVED);
    await click(rowOf(page, "Rules", name), "Edit");
    const statement = page.getByRole("textbox", { name: "Statement" });
    const save = async (from: string, to: string): Promise<string> => {
      await statement.fill((await statement.inputValue()).replace(from, to));
      const isStatement = (request: Request) => request.postData()?.includes("OR REPLACE") === true;
      await Promise.all([
        page.waitForResponse((response) => isStatement(response.request())),
        page.getByRole("dialog").getByRole("button", { name: /save/i }).click(),
      ]);
      return execute(cluster, "SHOW ALERTS");
    };
    return { page, save };
  }

  it("do not overwrite a newer change of an edited rule, and can keep both", async () => {
    const { page, save } = await edit("shared");
    await execute(cluster, limitSql("shared", 300));
    expect(await save("200", "400")).toContain(limitSql("shared", 300));
    await page.getByRole("dialog").getByText("was changed in the meantime. The last change is by root").waitFor();
    await screenshot(page, "alerts-conflict");
    const rules = await save("shared", "shared2");
    for (const sql of [limitSql("shared", 300), limitSql("shared2", 400)]) expect(rules).toContain(sql);
  });

  it("do not overwrite another rule by its name, and restore a dropped rule only when asked", async () => {
    await execute(cluster, limitSql("theirs", 500));
    const { page, save } = await edit("mine");
    expect(await save("mine", "theirs")).toContain(limitSql("theirs", 500));
    await page.getByRole("dialog").getByText("another alert is called theirs").waitFor();
    await execute(cluster, "DROP ALERT mine");
    expect(await save("theirs", "mine")).not.toContain("mine");
    await button(page, "Restore and save").waitFor();
    expect(await save("200", "600")).toContain(limitSql("mine", 600));
  });

  it("show a reader neither receivers nor the devices of others", async () => {
    await execute(
      cluster,
      `CREATE USER ann '${PASSWORD}'`,
      "GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.plant",
      "GRANT USER ann PRIVILEGES MONITOR ON root",
      `CREATE USER bob '${PASSWORD}'`,
      "GRANT USER bob PRIVILEGES READ_TIMESERIES, CREATE_CONTINUOUS_QUERY ON root.plant",
      `PAUSE ALERT quiet INSTANCE '${ODD_DEVICE}' FOR 1h`,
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
    await card(page, "Recent episodes").getByText("root.plant.oven3").waitFor();
    expect(await card(page, "Recent episodes").textContent()).not.toContain("a--b");
    expect(await rowOf(page, "Pauses", "a--b").count()).toBe(0);
    await rowOf(page, "Rules", "quiet").getByText("The statement is hidden").waitFor();
    expect(await page.getByRole("main").getByRole("button", { disabled: false }).count()).toBe(0);
  });

  it("let an owner pause and drop a rule without DROP_CONTINUOUS_QUERY", async () => {
    const page = await openForm(`${OVEN}.temperature`);
    await logIn(page, "bob", PASSWORD);
    await fillRule(page, { Value: "200", Receiver: "none (console only)" });
    expect(await create(page)).not.toContain("NOTIFY");
    await button(page, "Pause").click();
    await submitDialog(page, "Pause");
    await card(page, "Paused").waitFor();
    await button(page, "Drop").click();
    await submitDialog(page, "Drop rule");
    await button(page, "Drop").waitFor({ state: "detached" });
  });

  it("do not say that there are no rules while those of others are hidden", async () => {
    const page = await openForm();
    await logIn(page, "bob", PASSWORD);
    await page.getByText("alerts of other users are hidden").first().waitFor();
    expect(await card(page, "Rules").locator(".empty > strong").textContent()).toBe(
      "You have no alert rules of your own",
    );
    await screenshot(page, "alerts-hidden");
  });
});
