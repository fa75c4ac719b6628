/** Dashboards in a browser, on one node. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import type { Panel } from "@ringtide/proto";
import type { Locator, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";
import { button, execute, MARKUP, run } from "./sql-support.ts";
import {
  accessibilityProblems,
  type ConsoleOptions,
  consoleUrl,
  expectErrors,
  hasChromium,
  logIn,
  NODE_DOWN,
  openConsole,
} from "./support.ts";
import { goTo } from "./tables.ts";

const REFUSED = /status of 4\d\d .*\/console\/(panel|[\w-]*dashboard)/;
const SCREEN = { width: 1920, height: 1080 };
/** Longer than any run of this file, and shorter than the silence of the tank. */
const staleAfterMs = 3_600_000;
const OVEN: Panel = {
  title: "Oven 1",
  kind: "value",
  sql: "SELECT temperature FROM root.hall.oven1",
  high: 180,
  staleAfterMs,
};
const TANK: Panel = { title: "Tank", kind: "value", sql: "SELECT fill_level FROM root.hall.tank", staleAfterMs };
const HALL: readonly Panel[] = [
  OVEN,
  { title: "Average of oven 2", kind: "value", sql: "SELECT avg(temperature) FROM root.hall.oven2", staleAfterMs },
  { title: "Press", kind: "value", sql: "SELECT state, pressure FROM root.hall.press", staleAfterMs },
  TANK,
  { title: "Temperatures", kind: "plot", sql: "SELECT temperature FROM root.hall.*", staleAfterMs },
  {
    title: "Pressure and state",
    kind: "plot",
    sql: "SELECT pressure, state FROM root.hall.press",
    lines: "steps",
    staleAfterMs,
  },
  { title: "Peaks", kind: "plot", sql: "SELECT max_value(temperature) FROM root.hall.* ALIGN BY DEVICE", staleAfterMs },
  { title: "All sensors", kind: "table", sql: "SELECT LAST * FROM root.hall.*", high: 180, staleAfterMs },
];

let cluster: LocalClusterState;

const panel = (page: Page, name: string): Locator => page.getByRole("article", { name, exact: true });
const titles = (page: Page): Promise<string[]> =>
  page.getByRole("main").getByRole("article").getByRole("heading").allTextContents();
const field = (page: Page, name: string): Locator => page.getByRole("dialog").getByRole("textbox", { name });
const tool = (page: Page, title: string, name: string): Promise<void> =>
  panel(page, title).getByRole("button", { name }).click();

async function submit(page: Page, name: string): Promise<void> {
  await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

async function create(id: string, panels: readonly Panel[], name = id): Promise<void> {
  const body = JSON.stringify({ id, revision: 0, dashboard: { name, range: { lastMs: 3_600_000 }, panels } });
  const response = await fetch(`${consoleUrl(cluster)}console/save-dashboard`, {
    method: "POST",
    headers: { "ringtide-console": "1" },
    body,
  });
  expect(response.status, await response.text()).toBe(200);
}

function open(id: string, options: ConsoleOptions = {}): Promise<Page> {
  return openConsole(cluster, { fragment: `#/dashboards?id=${id}`, ...options });
}

function overflow(page: Page, side: "Width" | "Height"): Promise<number> {
  const parts = "html, main, dialog, .wall .panel, .wall .panel-table, .wall .bars";
  return page.evaluate(
    `Math.max(...[...document.querySelectorAll("${parts}")].map((it) => it.scroll${side} - it.client${side}))`,
  );
}

async function inspect(page: Page, name: string): Promise<void> {
  await expect.poll(() => page.getByText("Loading…").filter({ visible: true }).count()).toBe(0);
  expect.soft(await accessibilityProblems(page), name).toEqual([]);
  const directory = process.env["SCREENSHOTS"];
  if (directory) await page.screenshot({ path: join(directory, `dashboard-${name}.png`), fullPage: true });
  expect.soft(await overflow(page, "Width"), name).toBe(0);
}

async function fillHall(): Promise<void> {
  const now = Date.now();
  for (const oven of [1, 2, 3]) {
    const rows = Array.from(
      { length: 360 },
      (_, at) => `(${now - at * 10_000}, ${(200.5 - 14 * oven + 6 * Math.sin(at / 11 / oven)).toFixed(2)})`,
    );
    await execute(
      cluster,
      `CREATE TIMESERIES root.hall.oven${oven}.temperature DOUBLE ATTRIBUTES(unit='°C')`,
      `INSERT INTO root.hall.oven${oven}(time, temperature) VALUES ${rows.join(", ")}`,
    );
  }
  await execute(
    cluster,
    "CREATE TIMESERIES root.hall.press.pressure DOUBLE ATTRIBUTES(unit='bar')",
    "INSERT INTO root.hall.press(time, pressure, state) VALUES (now() - 2h, 6.2, 'running'), (now() - 40m, 1.5, 'idle'), (now() - 28m, 4.1, 'setup'), (now() - 4m, 6.4, 'running')",
    "INSERT INTO root.hall.tank(time, fill_level) VALUES (now() - 20h, 71.5)",
    `INSERT INTO root.other.d(time, note) VALUES (now(), '${MARKUP}')`,
  );
  await create("hall", HALL, "Hall 1");
}

describe.skipIf(!hasChromium)("dashboards", () => {
  beforeAll(async () => {
    cluster = await startTestCluster({ nodes: 1 });
    await fillHall();
  });

  afterAll(() => endTestCluster(cluster));

  it("take panels from the explorer and the editor, and reorder and remove them", async () => {
    const page = await openConsole(cluster, {
      host: "testhost",
      fragment: "#/explorer?series=root.hall.oven1.temperature",
    });
    await button(page, "Add to dashboard").click();
    await page.getByRole("combobox", { name: "Dashboard" }).selectOption("New dashboard");
    await field(page, "Name").fill("Ovens");
    await submit(page, "Add");
    await panel(page, "oven1.temperature").getByRole("img").waitFor();
    await goTo(page, "SQL");
    await run(page, "SELECT temperature FROM root.hall.oven2");
    await button(page, "Add to dashboard").click();
    await field(page, "Title").fill("Now");
    await button(page, "Value").click();
    await page.getByLabel("Upper limit").pressSequentially("-1.05");
    await submit(page, "Add");
    await expect.poll(() => panel(page, "Now").textContent()).toMatch(/172.5 °C.*Above -1.05/);
    await button(page, "Edit").click();
    await tool(page, "Now", "Move earlier");
    await expect.poll(() => titles(page)).toEqual(["Now", "oven1.temperature"]);
    await panel(page, "Now").locator(":focus").waitFor();
    await tool(page, "Now", "Remove panel");
    await expect.poll(() => titles(page)).toEqual(["oven1.temperature"]);
    await button(page, "Undo").click();
    await expect.poll(() => titles(page)).toEqual(["Now", "oven1.temperature"]);
    await button(page, "Settings").click();
    await page.getByRole("dialog").getByRole("combobox").selectOption("Fixed");
    await field(page, "From").fill("2020-01-01");
    await field(page, "To").fill("2020-01-02");
    await submit(page, "Save");
    await panel(page, "Now").getByText("No data").waitFor();
    await page.getByRole("combobox", { name: "Time range" }).selectOption("Last 8 hours");
    await page.reload();
    await panel(page, "Now").getByText("172.5").waitFor();
  });

  it("keep markup as text, also through export and import", async () => {
    const sql = "SELECT note FROM root.other.d";
    const panels = (["value", "table", "plot"] as const).map((kind) => ({
      title: MARKUP,
      kind,
      sql,
      unit: "<img src=x>",
    }));
    await create("markup", panels, MARKUP);
    const page = await open("markup", { expectedErrors: [REFUSED] });
    const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Export").click()]);
    const exported = readFileSync(await download.path(), "utf8");
    expect(JSON.parse(exported)).toMatchObject({ name: MARKUP, panels });
    await goTo(page, "Dashboards");
    await page.getByRole("link", { name: MARKUP }).waitFor();
    const upload = (text: string): Promise<void> =>
      page
        .locator("[type=file]")
        .setInputFiles({ name: "a.json", mimeType: "application/json", buffer: Buffer.from(text) });
    for (const [text, message] of [
      ["{", /not an exported dashboard/],
      ["null", /object/],
      [exported.replace(sql, "DELETE FROM root.other.d.note"), /change nothing/],
    ] as const) {
      await upload(text);
      await page.getByRole("alert").getByText(message).waitFor();
    }
    await upload(`\ufeff${exported}`);
    await submit(page, "Create");
    await page.getByRole("heading", { name: `${MARKUP} (copy)` }).waitFor();
    await page.getByRole("cell", { name: MARKUP }).waitFor();
    await panel(page, MARKUP).first().getByRole("listitem").getByText(MARKUP).waitFor();
    expect(await page.locator("main img").count()).toBe(0);
  });

  it("lose the work of neither of two editors", async () => {
    await create("two", [OVEN, TANK]);
    const ann = await open("two", { expectedErrors: [REFUSED] });
    const bob = await open("two", { expectedErrors: [REFUSED] });
    const retitle = async (page: Page, title: string, to: string): Promise<void> => {
      await tool(page, title, "Edit panel");
      await field(page, "Title").fill(to);
    };
    for (const page of [ann, bob]) await button(page, "Edit").click();
    await retitle(ann, "Oven 1", "A");
    await retitle(bob, "Tank", "B");
    for (const page of [ann, bob]) await submit(page, "Save");
    await expect.poll(() => titles(bob)).toEqual(["A", "B"]);

    await retitle(ann, "A", "Ann's");
    await retitle(bob, "A", "Bob's");
    await submit(ann, "Save");
    await button(bob, "Save").click();
    await bob.getByRole("alert").getByText("Not saved").waitFor();
    await inspect(bob, "conflict");
    await submit(bob, "Keep both");
    await expect.poll(() => titles(ann)).toEqual(["Ann's", "Bob's", "B"]);

    await retitle(bob, "B", "Rescued");
    await button(ann, "Delete").click();
    await submit(ann, "Delete");
    await bob.getByText("Not updated since").waitFor();
    await button(bob, "Save").click();
    await submit(bob, "Restore and save");
    await bob.reload();
    await expect.poll(() => titles(bob)).toEqual(["Ann's", "Bob's", "Rescued"]);
  });

  it.each([360, 1280, 1920].flatMap((width) => (["light", "dark"] as const).map((theme) => [theme, width] as const)))(
    "pass axe and fit the window, %s at %i pixels",
    async (colorScheme, width) => {
      const page = await openConsole(cluster, {
        fragment: "#/dashboards",
        colorScheme,
        viewport: { width, height: width === SCREEN.width ? SCREEN.height : 800 },
      });
      const look = async (name: string, loaded: Locator): Promise<void> => {
        await loaded.waitFor();
        await inspect(page, `${name}-${colorScheme}-${width}`);
      };
      const link = page.getByRole("link", { name: "Hall 1" });
      await look("list", link);
      await link.click();
      await button(page, "Wall mode").click();
      await button(page, "Leave wall mode").waitFor();
      await look("wall", panel(page, "Peaks").getByText("oven3"));
      if (width > 360) expect.soft(await overflow(page, "Height")).toBe(0);
      await page.keyboard.press("Escape");
      await button(page, "Edit").click();
      await look("edit", panel(page, "Peaks").getByText("oven3"));
      await tool(page, "Oven 1", "Edit panel");
      await look("form", panel(page, "Preview").getByText("186.5"));
    },
  );

  it("fit 24 panels on a wall, and say what does not fit into them", async () => {
    const points: Panel = { title: "Points", kind: "table", sql: "SELECT temperature FROM root.hall.*" };
    const many: Panel = { ...OVEN, title: "Many", sql: "SELECT * FROM root.hall.*" };
    await create("full", [...HALL, ...HALL, ...HALL.slice(2), many, points]);
    const page = await open("full&wall=1", { viewport: SCREEN });
    await panel(page, "Points")
      .getByText(/^\d+ of \d+ rows shown/)
      .waitFor();
    await panel(page, "Many").getByText("Above 180").waitFor();
    await inspect(page, "wall-full");
    expect(await overflow(page, "Height")).toBe(0);
  });

  it("show the demo plant on a wall, and do not call its past stale", async () => {
    expect(await runScript("demo-plant.sh", ["-h", rpcAddresses(cluster).join()])).toMatchObject({ code: 0 });
    const page = await open("demo-plant&wall=1", { viewport: SCREEN });
    await page.getByText("Above 95").waitFor();
    await inspect(page, "wall-demo");
    expect(await overflow(page, "Height")).toBe(0);
    expect(await page.getByText(/Stale|Failed|No data/).count()).toBe(0);
  });

  it("start empty, and keep a refused statement in the form", async () => {
    const page = await openConsole(cluster, { fragment: "#/dashboards", expectedErrors: [REFUSED] });
    await button(page, "New dashboard").click();
    await field(page, "Name").fill("Empty");
    await submit(page, "Create");
    await button(page, "Add panel").click();
    await field(page, "Title").fill("Databases");
    await field(page, "Statement").fill("SHOW DATABASEZ");
    await button(page, "Table").click();
    await panel(page, "Preview").getByText("Failed").waitFor();
    await button(page, "Save").click();
    await page.getByRole("dialog").getByRole("alert").waitFor();
    expect(await field(page, "Statement").inputValue()).toBe("SHOW DATABASEZ");
    await field(page, "Statement").fill("SHOW DATABASES");
    await submit(page, "Save");
    await panel(page, "Databases").getByRole("cell", { name: "root.hall" }).waitFor();
  });

  it("show the hint for a misleading statement, with the statement to use instead", async () => {
    const sql = "SELECT kwh FROM root.other.meter WHERE state = 'on'";
    const suggested = sql.replace("state", "locf(state)");
    await execute(cluster, "INSERT INTO root.other.meter(time, state) VALUES (now() - 55s, 'on')");
    const readings = [8120, 8121, 0, 8123, 8124].map((kwh, at) => `(now() - ${50 - at}s, ${kwh})`);
    await execute(cluster, `INSERT INTO root.other.meter(time, kwh) VALUES ${readings.join(", ")}`);
    await create("hints", [
      { title: "Hot", kind: "plot", sql, staleAfterMs },
      { title: "Energy", kind: "value", sql: "SELECT increase(kwh) FROM root.other.meter", staleAfterMs },
      OVEN,
    ]);
    const page = await open("hints");
    await panel(page, "Hot").getByText(suggested, { exact: true }).waitFor();
    await panel(page, "Energy").getByText("root.other.meter.kwh at").waitFor();
    await inspect(page, "hints");
    expect(await page.getByText("May mislead").count()).toBe(2);
    await page.getByText("Wall mode").click();
    await page.locator(".wall").getByText("May mislead").nth(1).waitFor();
    await inspect(page, "hints-wall");
    await page.goto(consoleUrl(cluster));
    await goTo(page, "SQL");
    await run(page, sql);
    await page.getByText(suggested, { exact: true }).waitFor();
  });

  it("mark aggregates of which only one has a silent sensor", async () => {
    const sql = "SELECT last_value(oven1.temperature), last_value(tank.fill_level) FROM root.hall";
    await create("partly", [{ ...TANK, sql }]);
    const tank = panel(await open("partly&wall=1"), "Tank");
    await expect.poll(() => tank.textContent()).toMatch(/Partly stale.*Stale: 20 h old \(root.hall.tank.fill_level\)/);
  });

  it("mark a silent sensor whatever the browser's date is, and a panel that fails or hangs", async () => {
    await execute(cluster, "INSERT INTO root.other.a(time, s) VALUES (now(), 7.5)");
    await create("marks", [OVEN, TANK, { ...OVEN, title: "Sum", sql: "SELECT sum(s) FROM root.other.a" }]);
    const page = await open("marks&wall=1", { expectedErrors: [REFUSED] });
    await page.clock.install({ time: new Date("2099-01-01") });
    await page.reload();
    await panel(page, "Tank").getByText("Stale: 20 h old").waitFor();
    await panel(page, "Sum").getByText("7.5").waitFor();
    await panel(page, "Oven 1").getByText("186.5").waitFor();
    expect(await page.getByText(/Stale|2099-/).count()).toBe(1);
    await execute(
      cluster,
      "DELETE TIMESERIES root.other.a.s",
      "INSERT INTO root.other.a(time, s) VALUES (now(), 'text')",
    );
    await expect.poll(() => panel(page, "Sum").textContent()).toMatch(/Not updated for.*TEXT/);
    await page.route("**/console/panel", () => undefined);
    await page.waitForRequest((request) => request.postData()?.includes(OVEN.sql) === true);
    await page.clock.fastForward(12_000);
    await panel(page, "Oven 1").getByText("Not updated for").waitFor();
  });

  it("return to the wall after an upgrade, even if their code fails to load at first", async () => {
    const page = await open("hall&wall=1", { expectedErrors: [/ERR_FAILED/] });
    await panel(page, "Oven 1").waitFor();
    await page.route("**/console/dashboards.js", (route) => route.abort(), { times: 1 });
    await page.route("**/console/session", (route) => route.fulfill({ json: { release: "9.9.9" } }), { times: 1 });
    await page.getByText("could not be loaded").waitFor();
    await panel(page, "Oven 1").getByText("186.5").waitFor();
    await button(page, "Leave wall mode").waitFor();
  });

  // Last, because it sets a password.
  it("show on the wall that the node hangs or is down, and continue without a new login", async () => {
    await create("wall", [...HALL, { title: "Secret", kind: "value", sql: "SELECT note FROM root.other.d" }]);
    await execute(
      cluster,
      "CREATE USER screen 'password of screen'",
      "GRANT USER screen PRIVILEGES READ_TIMESERIES ON root.hall",
      "ALTER USER root SET PASSWORD 'password of root'",
    );
    const page = await open("wall", { viewport: SCREEN, colorScheme: "dark" });
    await logIn(page, "screen", "password of screen");
    await page.getByText("you lack the privileges: 1 panel").waitFor();
    expect(await button(page, "Edit").count()).toBe(0);
    const [renewal] = await Promise.all([page.waitForResponse("**/console/renew"), button(page, "Wall mode").click()]);
    expect(renewal.status()).toBe(200);
    await button(page, "Leave wall mode").waitFor();
    await expect.poll(() => titles(page)).toHaveLength(HALL.length);
    await expect.poll(() => page.getByText("Loading…").count()).toBe(0);
    expectErrors(page, NODE_DOWN, /status of 503/);
    const marks = (): Promise<number> => page.getByText(/Node 1 does not respond|Not updated for/).count();
    const { pid } = cluster.nodes[0] as LocalClusterState["nodes"][number];
    process.kill(pid, "SIGSTOP");
    try {
      await expect.poll(marks).toBe(1 + HALL.length);
    } finally {
      process.kill(pid, "SIGCONT");
    }
    await expect.poll(marks).toBe(0);

    await killNode(cluster.directory, 1);
    await expect.poll(marks).toBe(1 + HALL.length);
    await inspect(page, "wall-down");
    expect.soft(await overflow(page, "Height")).toBe(0);
    await restartNode(cluster.directory, 1);
    const headers = { authorization: `Basic ${btoa("root:password of root")}` };
    const body = "INSERT INTO root.hall.tank(time, fill_level) VALUES (now(), 12.5)";
    expect((await fetch(`${consoleUrl(cluster)}sql`, { method: "POST", headers, body })).status).toBe(200);
    await expect.poll(() => panel(page, "Tank").textContent()).toMatch(/12.5.* ago/);
    await expect.poll(marks).toBe(0);
  });
});
