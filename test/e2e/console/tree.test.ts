/** The explorer's tree of paths, its search, and its tags. */
import { killNode, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import type { Locator, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { caughtUp, endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { accessibilityProblems, hasChromium, logIn, openConsole } from "./support.ts";

const MARKUP = "<img src=x onerror=alert(1)>";
const PASSWORD = "a long password";

let cluster: LocalClusterState;

async function withSession(use: (session: Session) => Promise<unknown>): Promise<void> {
  const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  await use(session).finally(() => session.close());
}

function run(...statements: readonly string[]): Promise<void> {
  return withSession(async (session) => {
    for (const sql of statements) await session.execute(sql);
  });
}

const openExplorer = (): Promise<Page> => openConsole(cluster, { fragment: "#/explorer" });
const row = (page: Page, name: string | RegExp): Locator => page.getByRole("treeitem", { name });
const node = (page: Page, name: string): Locator => page.getByRole("treeitem", { name, exact: true });
const search = (page: Page, text: string): Promise<void> => page.getByRole("searchbox").fill(text);

/** Waits until the tree has exactly these rows. */
async function expectRows(page: Page, expected: readonly string[]): Promise<void> {
  await eventually(`the tree shows ${expected.join(", ")}`, async () => {
    const texts = await page.getByRole("treeitem").allTextContents();
    return texts.map((text) => text.replaceAll(/\s+/g, " ").trim()).join("|") === expected.join("|");
  });
}

/** Asks the page, because `page.url()` may lag behind it. */
async function drawn(page: Page): Promise<string[]> {
  const fragment = await page.evaluate<string>("location.hash");
  return new URLSearchParams(fragment.split("?")[1]).getAll("series");
}

// The tests run in order, on a cluster that grows, gets passwords, and finally loses its majority.
describe.skipIf(!hasChromium)("the explorer's tree", () => {
  beforeAll(async () => {
    cluster = await startTestCluster();
  });

  afterAll(() => endTestCluster(cluster));

  it("points to Connect while it is empty, and then opens a small tree by itself", async () => {
    const page = await openExplorer();
    await page.getByRole("link", { name: "Connect a program" }).waitFor();
    await run(
      "CREATE TIMESERIES root.plant.pump17.temp(heat) DOUBLE TAGS(unit='°C', hall='7')",
      "CREATE TIMESERIES root.plant.pump2.temp DOUBLE",
      "CREATE TIMESERIES root.plant.pump2.temp.limit INT32",
    );
    await page.getByRole("button", { name: "Refresh the list" }).click();
    await expectRows(page, ["plant", "pump2", "temp DOUBLE", "limit INT32", "pump17", "temp (heat) °C hall:7 DOUBLE"]);
    await row(page, "heat").click();
    await page.getByRole("treeitem", { name: "heat", checked: true }).waitFor();
    expect(await drawn(page)).toEqual(["root.plant.pump17.temp"]);
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  it("works by keyboard, and stays as it was when the user returns", async () => {
    const page = await openExplorer();
    await row(page, "limit").waitFor();
    const tree = page.getByRole("tree");
    await page.getByRole("searchbox").press("ArrowDown");
    for (const key of ["ArrowDown", "ArrowRight", "Enter", "ArrowLeft"]) await page.keyboard.press(key);
    await expectRows(page, ["plant", "pump2", "temp DOUBLE", "pump17", "temp (heat) °C hall:7 DOUBLE"]);
    expect(await drawn(page)).toEqual(["root.plant.pump2.temp"]);
    for (const key of ["End", "ArrowLeft", " "]) await tree.press(key);
    await page.getByRole("link", { name: "Connect", exact: true }).click();
    await tree.waitFor({ state: "detached" });
    await page.getByRole("link", { name: "Explorer", exact: true }).click();
    await expectRows(page, ["plant", "pump2", "temp DOUBLE", "pump17"]);
  });

  it("lists a large level in pages, and draws the first 50 of many matches", async () => {
    const columns = ["a", "b", "c", "d"].map((name) => ({ name, type: "DOUBLE" as const, values: [1] }));
    const devices = Array.from({ length: 2500 }, (_, at) => `root.fleet.d${1000 + at}`);
    await withSession((session) =>
      session.insert(devices.map((device) => tabletFromArrays({ device, times: [1], columns }))),
    );
    await run("CREATE TIMESERIES root.fleet.count INT64", "CREATE TIMESERIES root.fleet.d1000 INT32");
    const page = await openExplorer();
    await node(page, "fleet").click();
    await row(page, "Show more (100 of 2,501 shown)").click();
    await row(page, "Show more (200 of 2,501 shown)").waitFor();
    expect(await node(page, "count INT64").getAttribute("aria-expanded")).toBeNull();
    expect(await node(page, "d1000 INT32").getAttribute("aria-expanded")).toBe("false");
    await node(page, "d1150").click();
    await node(page, "d DOUBLE").waitFor();
    await search(page, "root.fleet.d*.*");
    await page.getByText("10,000 series match The first 200 are listed").waitFor();
    await page.getByRole("button", { name: "Draw the first 50" }).click();
    await page.getByText("9,950").waitFor();
    expect(await drawn(page)).toHaveLength(50);
  });

  it("opens at the series of a link, also beyond the shown part of a level", async () => {
    const page = await openConsole(cluster, { fragment: "#/explorer?series=root.fleet.d3400.c" });
    const isInView = async (path: string): Promise<boolean> => {
      const box = await page.getByRole("treeitem", { checked: true }).and(page.getByTitle(path)).boundingBox();
      return box !== null && box.y > 0 && box.y < 800;
    };
    await eventually("the series is in view", () => isInView("root.fleet.d3400.c"));
    await node(page, "d DOUBLE").waitFor();
    await node(page, "fleet").click();
    const sent: string[] = [];
    page.on("request", (request) => sent.push(request.postData() ?? ""));
    await page.evaluate(`location.hash = "#/explorer?series=root.fleet.d1050.a&series=root.fleet.x LIMIT 77"`);
    await eventually("the series of the next link is in view", () => isInView("root.fleet.d1050.a"));
    expect(sent.join()).not.toContain("LIMIT 77");
  });

  it.each<[string, (page: Page) => Promise<void>]>([
    ["the tree", (page) => node(page, "house").click()],
    ["the search", (page) => page.getByPlaceholder("Search series").fill("roof temperature")],
  ])("draws last night's temperature in three clicks through %s, among 10,000 series", async (_, find) => {
    await run("INSERT INTO root.house.north.roof(time, temperature) VALUES (now() - 20h, 4), (now() - 8h, 2)");
    const page = await openConsole(cluster);
    await page.getByRole("link", { name: "Explorer", exact: true }).click();
    await find(page);
    await row(page, "temperature").click();
    await page.getByRole("button", { name: "24 hours", pressed: true }).waitFor();
    await page.getByRole("region", { name: "Plot", exact: true }).locator("canvas").waitFor();
    expect(await drawn(page)).toEqual(["root.house.north.roof.temperature"]);
  });

  it("does not list a series below a device that has the name of its alias", async () => {
    await run("CREATE TIMESERIES root.lab.oven.t(probe) DOUBLE", "CREATE TIMESERIES root.lab.oven.probe.id INT32");
    const columns = Array.from({ length: 100 }, (_, at) => ({ name: `s${at}`, type: "DOUBLE" as const, values: [1] }));
    await withSession((session) =>
      session.insert(tabletFromArrays({ device: "root.lab.oven.z", times: [1], columns })),
    );
    const page = await openExplorer();
    for (const name of ["lab", "probe"]) await node(page, name).click();
    await node(page, "id INT32").waitFor();
    expect(await page.getByRole("treeitem", { level: 4 }).count()).toBe(1);
  });

  it("finds series by words, aliases, patterns and tags", async () => {
    await run("INSERT INTO root.db.cpu.hall:7(time, idle) VALUES (1, 1)");
    const page = await openExplorer();
    const [pump, cpu] = ["temp (heat) °C hall:7 root.plant.pump17 DOUBLE", "idle root.db.cpu.hall:7 DOUBLE"];
    await search(page, "PUMP 17 temp");
    await expectRows(page, [pump]);
    expect(await page.locator("mark").allTextContents()).toEqual(["temp", "pump", "17"]);
    await search(page, "it's \\ (");
    await page.getByText("No series match").waitFor();
    for (const pattern of ["root.**.temp;", 'root.*."te', "root.*.it's", "root..*", "root.d**"]) {
      await search(page, pattern);
      await page.getByText(`${pattern} is not a path pattern`).waitFor();
    }
    await search(page, "root.plant.*.temp hea");
    await expectRows(page, [pump]);
    await search(page, "");
    await page.getByRole("button", { name: "Filter by tag" }).click();
    await page.getByLabel("Tag key").selectOption("hall");
    await page.getByLabel("Tag value").selectOption("7");
    await page.getByRole("button", { name: "Add", exact: true }).click();
    await expectRows(page, [cpu, pump]);
    expect(await accessibilityProblems(page)).toEqual([]);
    await search(page, "idle");
    await expectRows(page, [cpu]);
    await page.getByRole("button", { name: "Draw all" }).click();
    expect(await drawn(page)).toEqual(["root.db.cpu.hall:7.idle"]);
  });

  it("keeps odd names as text, and quotes them in its statements", async () => {
    await run(`INSERT INTO root.\`a--b\`."x.""y"(time, "${MARKUP}") VALUES (1, 1)`);
    const page = await openExplorer();
    await node(page, "a--b").click();
    await node(page, '"x.""y"').waitFor();
    await row(page, MARKUP).click();
    expect(await drawn(page)).toEqual([`root.a--b."x.""y"."${MARKUP}"`]);
    await page.getByRole("region", { name: "Plot", exact: true }).locator("canvas").waitFor();
    await search(page, MARKUP);
    await page.getByText("1 series matches").waitFor();
    expect(await page.locator("main img").count()).toBe(0);
  });

  it("shows a user only what they may read, also without a majority", async () => {
    await run(`CREATE USER ann '${PASSWORD}'`, "GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.plant.pump17");
    await caughtUp(rpcAddresses(cluster));
    await run(`ALTER USER root SET PASSWORD '${PASSWORD}'`);
    const page = await openExplorer();
    await logIn(page, "ann", PASSWORD);
    await expectRows(page, ["plant", "pump17", "temp (heat) °C hall:7 DOUBLE"]);
    for (const number of [2, 3]) await killNode(cluster.directory, number);
    await search(page, "temp");
    await expectRows(page, ["temp (heat) °C hall:7 root.plant.pump17 DOUBLE"]);
    await search(page, "");
    await expectRows(page, ["plant", "pump17", "temp (heat) °C hall:7 DOUBLE"]);
    await page.getByText("may be behind the leader").waitFor();
  });
});
