/** The explorer page: choosing series and time ranges, zooming, following new rows, and the SQL behind the plot. */
import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { caughtUp, NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { button, dragOver, explorerLink, legendOf, plotOf, readAfter, strokesOf } from "./plot-support.ts";
import { accessibilityProblems, type ConsoleOptions, hasChromium, openConsole } from "./support.ts";

const HOUR = 3_600_000;
const [TEMPERATURE, HUMIDITY] = ["root.home.garden.temperature", "root.home.garden.humidity"];
const [LEVEL, VALVE] = ["root.home.tank.level", "root.home.tank.valve"];
/** The tank has a point for each second of this day. */
const DAY = Date.parse("2024-03-01");
const WHOLE_DAY = `&from=${DAY}&to=${DAY + 24 * HOUR}`;
const NOON = 43_200;

let cluster: LocalClusterState;
let session: Session;

function open(paths: readonly string[], rest = "", options: ConsoleOptions = {}): Promise<Page> {
  return openConsole(cluster, { fragment: explorerLink(paths, rest), ...options });
}

const field = (page: Page, name: string) => page.getByRole("textbox", { name, exact: true });
const rangeOf = (page: Page) => Promise.all(["From", "To"].map((name) => field(page, name).inputValue()));

async function typeRange(page: Page, from: string, to: string): Promise<void> {
  await field(page, "From").fill(from);
  await field(page, "To").fill(to);
  await button(page, "Apply").click();
}

describe.skipIf(!hasChromium)("the explorer", () => {
  beforeAll(async () => {
    cluster = await sharedCluster();
    session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
    // No point is near the start of a range that ends now, so the counts hold however slowly the tests run.
    const hours = Array.from({ length: 20 }, (_, at) => at + 2);
    const garden = [200, 100, ...hours.toReversed()].map((ago) => Date.now() - ago * HOUR);
    const seconds = Array.from({ length: 86_400 }, (_, at) => at);
    await session.insert([
      tabletFromArrays({
        device: "root.home.garden",
        times: garden,
        columns: [
          { name: "temperature", type: "DOUBLE", values: garden.map((_, at) => 10 + at / 2) },
          { name: "humidity", type: "INT32", values: garden.map((_, at) => 40 - at) },
        ],
      }),
      tabletFromArrays({
        device: "root.home.tank",
        times: seconds.map((at) => DAY + 1000 * at),
        columns: [
          { name: "level", type: "INT32", values: seconds.map((at) => (at === NOON ? 1000 : at % 10)) },
          { name: "valve", type: "BOOLEAN", values: seconds.map((at) => at === 1 || at > NOON) },
        ],
      }),
    ]);
    await caughtUp(rpcAddresses(cluster));
  });

  afterAll(() => session.close());

  it("shows last night's temperature after two clicks from the first page, and adds a series with a third", async () => {
    const page = await openConsole(cluster);
    await page.waitForURL(/#\/overview/);
    await page.getByRole("link", { name: "Explorer", exact: true }).click();
    await page.getByText("Choose a series to draw it").waitFor();
    await page.getByText("temperature").click();
    await page.getByText("20 points, not aggregated").waitFor();
    expect(await button(page, "24 hours").getAttribute("aria-pressed")).toBe("true");
    const strokes = await strokesOf(page);
    expect(strokes.map(({ left, right }) => right - left)).toEqual([expect.closeTo(19 / 24, 1)]);
    await page.getByText("humidity").click();
    await page.getByText("40 points").waitFor();
    expect(await readAfter(page, "End")).toContain(`${TEMPERATURE} 20.5 ${HUMIDITY} 19`);
    expect(await accessibilityProblems(page)).toEqual([]);
    await page.reload();
    await page.getByText("40 points").waitFor();
    await button(page, `Remove ${TEMPERATURE}`).click();
    await page.getByText("20 points").waitFor();
    expect(await legendOf(page).allTextContents()).toEqual([`${HUMIDITY} `]);
    await button(page, "Remove all").click();
    await page.getByText("Choose a series to draw it").waitFor();
  });

  it("offers recent ranges, and takes typed ones in the user's time zone", async () => {
    const page = await open([TEMPERATURE], "", { timezoneId: "Asia/Kolkata" });
    await button(page, "7 days").click();
    await page.getByText("21 points").waitFor();
    await button(page, "1 hour").click();
    await page.getByText("No points in this range").waitFor();
    await button(page, "Show all points").click();
    await page.getByText("22 points").waitFor();
    await page.getByRole("treeitem", { name: "level" }).click();
    await page.getByText("86,422 points").waitFor();
    await typeRange(page, "2024-02-30", "2024-03-01");
    await page.getByRole("alert").getByText("From is not a time").waitFor();
    await typeRange(page, "2024-03-02", "2024-03-01");
    await page.getByRole("alert").getByText("From must be earlier than To").waitFor();
    await typeRange(page, "2024-03-01 17:30", "2024-03-01 17:31");
    await page.getByText("60 points").waitFor();
    expect(await readAfter(page, "Home")).toBe(`2024-03-01 17:30:00 ${LEVEL} 1000`);
    await legendOf(page).filter({ hasText: TEMPERATURE }).getByText("none in this range").waitFor();
  });

  it("keeps a spike of one second in a day, and asks for finer steps with each zoom", async () => {
    const page = await open([LEVEL], WHOLE_DAY);
    await page.getByText("86,400 points, drawn as the minimum and maximum of every 2 min").waitFor();
    const [{ low = 1, high = 0 } = {}, ...others] = await strokesOf(page);
    expect([low < 0.1, high > 0.9, others]).toEqual([true, true, []]);
    expect(await readAfter(page, "Home")).toBe(`2024-03-01 00:00:00 ${LEVEL} 0 to 9 (120 points)`);
    await dragOver(page, 0.45, 0.55);
    await page.getByText("of every 10 s").waitFor();
    await dragOver(page, 0.45, 0.55);
    await page.getByText("not aggregated").waitFor();
    await page.goBack();
    await page.getByText("of every 10 s").waitFor();
    await page.goBack();
    await page.getByText("of every 2 min").waitFor();
    for (const [name, from, to] of [
      ["Zoom in", "2024-03-01 06:00:00", "2024-03-01 18:00:00"],
      ["Later", "2024-03-01 12:00:00", "2024-03-02 00:00:00"],
      ["Zoom out", "2024-03-01 06:00:00", "2024-03-02 06:00:00"],
      ["Earlier", "2024-02-29 18:00:00", "2024-03-01 18:00:00"],
    ] as const) {
      await button(page, name).click();
      await expect.poll(() => rangeOf(page)).toEqual([from, to]);
    }
    await page.getByText("64,800 points").waitFor();
  });

  it("copies the SQL behind the plot, whose windows the replicas compute", async () => {
    const page = await open([LEVEL, VALVE], WHOLE_DAY, { permissions: ["clipboard-read"] });
    await page.getByText("172,800 points").waitFor();
    expect(await readAfter(page, "Home")).toContain(`${VALVE} false to true (120 points)`);
    expect(await readAfter(page, "ArrowRight")).toContain(`${VALVE} false (120 points)`);
    expect(await readAfter(page, "End")).toContain(`${VALVE} true (120 points)`);
    await page.getByText("Show the SQL").click();
    await button(page, "Copy").click();
    const statements = (await page.evaluate<string>("navigator.clipboard.readText()")).split(";").filter(Boolean);
    const rowsOf = async (sql: string) => (await (await session.execute(sql)).toArray()).map(({ values }) => values);
    const windows = await rowsOf(statements[0] ?? "");
    expect(windows).toHaveLength(720);
    expect(windows[360]?.slice(0, 3).map(Number)).toEqual([120, 0, 1000]);
    expect(statements).toHaveLength(3);
    for (const sql of statements)
      expect((await rowsOf(`EXPLAIN ${sql}`)).join("\n")).toMatch(/^aggregate .* in 720 windows,a replica/m);
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  it("follows new rows while it is live, as points and as windows, until the user zooms", async () => {
    const insert = (times: number[], value: number) =>
      session.insert(
        tabletFromArrays({
          device: "root.home.meter",
          times,
          columns: [{ name: "power", type: "INT32", values: times.map(() => value) }],
        }),
      );
    const startMs = Date.now() - 60_000;
    await insert([startMs], 1);
    const page = await open(["root.home.meter.power"], "&range=1h");
    await page.getByText("1 point,").waitFor();
    await button(page, "Live").click();
    await insert(
      Array.from({ length: 2000 }, (_, at) => startMs + 1 + at),
      2,
    );
    await page.getByText("2,001 points, drawn as").waitFor();
    await insert([Date.now()], 77);
    await page.getByText("2,002 points").waitFor();
    expect(await readAfter(page, "End")).toContain("power 77 (1 point)");
    await button(page, "Zoom out").click();
    await page.getByRole("button", { name: "Live", pressed: false }).waitFor();
  });

  it("draws the first 50 of 10,000 series, and counts the others", async () => {
    const columns = Array.from({ length: 100 }, (_, at) => ({ name: `s${at}`, type: "INT32" as const, values: [at] }));
    await session.insert(
      columns.map((_, at) => tabletFromArrays({ device: `root.fleet.d${at}`, times: [DAY], columns })),
    );
    const page = await open([], "", { viewport: { width: 360, height: 740 }, colorScheme: "dark" });
    await page.getByRole("searchbox").fill("fleet");
    await page.getByText("10,000 series match").waitFor();
    await button(page, "Draw the first 50").click();
    await page.getByText("The first 50 are drawn, and 9,950 more are not").waitFor();
    await page.getByText("50 points").waitFor();
    expect(await legendOf(page).count()).toBe(50);
    const list = page.getByRole("list", { name: "Chosen series" });
    expect(await list.evaluate((element) => element.scrollHeight - element.clientHeight)).toBe(0);
    expect(await readAfter(page, "Home")).toContain("and 42 more");
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(360);
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  it("says why a series is not drawn, and draws the others", async () => {
    const markup = "<img src=x onerror=alert(1)>";
    await session.execute(`INSERT INTO root.home.door(time, "${markup}", raw) VALUES (1, '${markup}', X'CAFE')`);
    await session.execute("INSERT INTO root.home.door(time, fast) VALUES (now() - 2h, 1), (2100-01-01T00:00:00Z, 2)");
    await session.execute("CREATE TIMESERIES root.home.door.unused DOUBLE");
    const names = [`"${markup}"`, "fast", "unused", "gone", "* WHERE time > 0 --", "raw"];
    const paths = [TEMPERATURE, ...names.map((name) => `root.home.door.${name}`)];
    const page = await open(paths, "", { expectedErrors: [/status of 40[04]/] });
    await page.getByText("21 points").waitFor();
    expect(await legendOf(page).allTextContents()).toEqual([
      `${paths[1]} has no point in this range, and keeps its value of 1970-01-01 00:00:00.001`,
      `${paths[2]} also has points in the future, until 2100-01-01 00:00:00`,
      `${paths[3]} has no points`,
      expect.stringMatching(/gone.*PATH_NOT_FOUND$/),
      expect.stringMatching(/not the path of a series.*PATH_INVALID$/),
      `${paths[6]} is BLOB, which cannot be drawn. Last value, at 1970-01-01 00:00:00.001: 0xcafe`,
      `${TEMPERATURE} `,
    ]);
    await page.getByRole("list", { name: "Legend" }).getByText(markup).waitFor();
    expect([await plotOf(page).count(), await page.locator("main img").count()]).toEqual([1, 0]);
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  it("draws series whose names are keywords", async () => {
    await session.execute("INSERT INTO root.home.disk-1(time, `root`, `from`) VALUES (1, 1, 2)");
    const page = await open(["root.home.disk-1.root", "root.home.disk-1.from"]);
    await page.getByText("2 points").waitFor();
  });

  it("draws the widest range that a link can ask for", async () => {
    const page = await open([LEVEL], "&from=-9999999999999999999&to=9999999999999999999");
    await page.getByText("86,400 points").waitFor();
    expect(await rangeOf(page)).toEqual(["-9223372036854775807", "9223372036854775807"]);
    expect(await readAfter(page, "Home")).toContain(`${LEVEL} 0 to 1000 (86,400 points)`);
  });
});
