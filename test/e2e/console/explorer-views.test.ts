/** What the explorer says about meters, how it writes names, numbers and months, and what its URL shares. */
import { readFileSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import type { Locator, Page } from "playwright-core";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { button, explorerLink, legendOf, plotOf, readAfter, strokesOf } from "./plot-support.ts";
import { cells, execute, openSql, run } from "./sql-support.ts";
import { accessibilityProblems, type ConsoleOptions, hasChromium, openConsole, screenshot } from "./support.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const MARCH_MS = Date.parse("2025-03-01T00:00:00Z");
const METER = "root.site.meter.kwh";
const TEN_DAYS = `&from=${MARCH_MS}&to=${MARCH_MS + 10 * DAY_MS}&aggregate=consumption&per=1d`;
const ROOM = ["root.site.room.inside", "root.site.room.outside"];

let cluster: LocalClusterState;

async function open(paths: readonly string[], rest = "", options: ConsoleOptions = {}): Promise<Page> {
  const page = await openConsole(cluster, { fragment: explorerLink(paths, rest), ...options });
  await plotOf(page).waitFor();
  return page;
}

const rangeOf = (page: Page): Promise<string[]> =>
  Promise.all(["From", "To"].map((name) => page.getByRole("textbox", { name, exact: true }).inputValue()));
const hashOf = (page: Page): Promise<string> => page.evaluate<string>("location.hash");

describe.skipIf(!hasChromium)("the explorer", () => {
  beforeAll(async () => {
    cluster = await sharedCluster({ nodes: 1 });
    // Hourly from March 1 to noon of March 7, but not from noon of March 3 to noon of March 5.
    const hours = Array.from({ length: 6 * 24 + 13 }, (_, hour) => hour).filter((hour) => hour <= 60 || hour >= 108);
    const readings = hours.map((hour) => `(${MARCH_MS + hour * HOUR_MS}, ${(8120.1 + 1.2 * hour).toFixed(1)})`);
    const months = Array.from({ length: 12 }, (_, month) => `(${Date.UTC(2025, month, 15)}, ${month + 1})`);
    const pumps = Array.from({ length: 120 }, (_, at) => `pump${at + 1}`);
    await execute(
      cluster,
      `INSERT INTO root.site.meter(time, kwh) VALUES ${readings.join()}`,
      `INSERT INTO root.site.sales(time, tons) VALUES ${months.join()}`,
      "INSERT INTO root.site.room(time, inside, outside) VALUES (now() - 3h, 20, 15), (now() - 2h, 21, 17)",
      `INSERT INTO root.pumps(time, ${pumps.join()}) VALUES (1, ${pumps.map(() => 1).join()})`,
      "CREATE TIMESERIES root.site.a.flow DOUBLE TAGS(pump='pump10')",
      "CREATE TIMESERIES root.site.b.flow DOUBLE TAGS(pump='pump2')",
    );
  });

  it("draws nothing for a silent meter, and marks the days of an outage as estimates", async () => {
    const page = await open([METER], TEN_DAYS);
    const days = [await readAfter(page, "Home")];
    while (days.length < 7) days.push(await readAfter(page, "ArrowRight"));
    await screenshot(page, "explorer-meter");
    const estimated = "(estimated between readings)";
    expect
      .soft(days.map((text) => /\([a-z ]+( .*)?\)$/.exec(text)?.[0]))
      .toEqual([
        undefined,
        undefined,
        estimated,
        estimated,
        estimated,
        undefined,
        expect.stringContaining("only until"),
      ]);
    expect.soft(await readAfter(page, "End")).toMatch(/^2025-03-07 /);
    expect.soft((await strokesOf(page)).at(-1)?.right).toBeCloseTo(0.7, 1);
    expect.soft(await legendOf(page).textContent()).toContain("has no data after 2025-03-07 12:00:00");
    expect.soft(await page.getByRole("list", { name: "Legend" }).textContent()).toContain("Estimated between readings");
    expect(await accessibilityProblems(page)).toEqual([]);
    const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Download CSV").click()]);
    const lines = readFileSync(await download.path(), "utf8")
      .trim()
      .split(/\r?\n/)
      .slice(1);
    expect(lines.map((line) => line.endsWith(","))).toEqual(Array.from({ length: 10 }, (_, day) => day >= 7));
    await button(page, "7 days").click();
    await expect.poll(() => page.getByText("No points in this range").count()).toBe(1);
  });

  it("rounds the noise of a difference, as does the table of the SQL page", async () => {
    expect.soft(await readAfter(await open([METER], TEN_DAYS), "Home")).toMatch(/ 28\.8$/);
    const page = await openSql(cluster);
    await run(page, `SELECT consumption(kwh) FROM root.site.meter WHERE time < ${MARCH_MS + DAY_MS}`);
    await page.getByRole("gridcell").click();
    expect(await cells(page)).toEqual(["28.8"]);
    expect(await page.getByRole("region", { name: "Current cell" }).textContent()).toMatch(/28\.[78]\d{10}/);
  });

  it("shares the zone, the scales and the range in its URL", async () => {
    const page = await open(ROOM, "", { timezoneId: "Asia/Tokyo", permissions: ["clipboard-read"] });
    await button(page, "Separate scales").click();
    await page.getByRole("button", { name: "Separate scales", pressed: true }).waitFor();
    const first = await readAfter(page, "Home");
    const fragment = await hashOf(page);
    expect.soft(fragment).toContain("range=24h");
    const other = await openConsole(cluster, { fragment, timezoneId: "America/Chicago" });
    expect.soft(await readAfter(other, "Home")).toBe(first);
    expect(await button(other, "Separate scales").getAttribute("aria-pressed")).toBe("true");
    await screenshot(other, "explorer-shared");
    await button(other, "Use America/Chicago").click();
    await expect.poll(() => readAfter(other, "Home")).not.toBe(first);
    await other.getByLabel("Time zone").selectOption("UTC");
    await expect.poll(() => hashOf(other)).toContain("zone=UTC");

    await button(page, "Copy link").click();
    const link = new URL(await page.evaluate<string>("navigator.clipboard.readText()"));
    expect(link.hash).toMatch(/from=\d+&to=\d+/);
    await other.goto(link.href);
    await expect.poll(() => rangeOf(other)).toEqual(await rangeOf(page));
  });

  it("opens a link without a zone, or with an unknown one, in the user's zone", async () => {
    for (const zone of ["", "&zone=Mars/Olympus"]) {
      const page = await open([METER], `&from=${MARCH_MS}&to=${MARCH_MS + DAY_MS}${zone}`, {
        timezoneId: "Asia/Tokyo",
      });
      expect(await rangeOf(page)).toEqual(["2025-03-01 09:00:00", "2025-03-02 09:00:00"]);
      await expect.poll(() => hashOf(page)).toContain("zone=Asia%2FTokyo");
    }
  });

  it("reads a year or a month as its start, and refuses a date without dashes", async () => {
    const page = await open(["root.site.sales.tons"]);
    const apply = async (from: string, to: string): Promise<void> => {
      await page.getByRole("textbox", { name: "From", exact: true }).fill(from);
      await page.getByRole("textbox", { name: "To", exact: true }).fill(to);
      await button(page, "Apply").click();
    };
    await apply("2025", "2026");
    await expect.poll(() => rangeOf(page)).toEqual(["2025-01-01 00:00:00", "2026-01-01 00:00:00"]);
    await apply("2025-03", "2025-05");
    await expect.poll(() => rangeOf(page)).toEqual(["2025-03-01 00:00:00", "2025-05-01 00:00:00"]);
    await apply("20250301", "2026");
    await page.getByRole("alert").getByText("From is not a time").waitFor();
  });

  it("names every month of a year", async () => {
    const page = await openConsole(cluster, { fragment: "#/explorer" });
    await page.evaluate(`{
      const { fillText } = CanvasRenderingContext2D.prototype;
      window.drawnTexts = new Set();
      CanvasRenderingContext2D.prototype.fillText = function (...args) { drawnTexts.add(args[0]); fillText.apply(this, args); };
    }`);
    const year = `&from=${Date.UTC(2025, 0)}&to=${Date.UTC(2026, 0)}&aggregate=sum&per=1mo`;
    await page.evaluate(`location.hash = ${JSON.stringify(explorerLink(["root.site.sales.tons"], year))}`);
    expect(await strokesOf(page)).toHaveLength(12);
    await screenshot(page, "explorer-months");
    const months = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec 2025".split(" ");
    expect(await page.evaluate("[...drawnTexts]")).toEqual(expect.arrayContaining(months));
  });

  it("puts pump2 before pump10 in a long level and among tags, as does the list of alerts", async () => {
    for (const name of ["pump10", "pump2"])
      await execute(cluster, `CREATE ALERT ${name} ON root.site.room WHEN last_value(inside) > 90 OVER 2h EVERY 1h`);
    onTestFinished(async () => void (await execute(cluster, "DROP ALERT pump10", "DROP ALERT pump2")));
    const page = await open(["root.pumps.pump1"]);
    const pumpsIn = async (elements: Locator): Promise<string[]> => {
      await elements.getByText("pump10").first().waitFor({ state: "attached" });
      return [...new Set((await elements.allInnerTexts()).join().match(/pump\d+/g))];
    };
    const hundred = Array.from({ length: 100 }, (_, at) => `pump${at + 1}`);
    expect.soft(await pumpsIn(page.getByRole("tree"))).toEqual(hundred);
    await page.getByRole("button", { name: "Filter by tag" }).click();
    await page.getByLabel("Tag key").selectOption("pump");
    expect.soft(await pumpsIn(page.getByLabel("Tag value"))).toEqual(["pump2", "pump10"]);
    await page.getByRole("link", { name: "Alerts", exact: true }).click();
    expect(await pumpsIn(page.getByRole("table", { name: "Rules" }))).toEqual(["pump2", "pump10"]);
  });

  it("opens the notes that it hides, as does the SQL page", async () => {
    const names = ["a", "b", "c", "d", "e"];
    const spiky = [8120, 8121, 99_999, 8123, 8124].map((kwh, at) => `(${MARCH_MS + at * HOUR_MS}, ${kwh})`);
    for (const name of names)
      await execute(cluster, `INSERT INTO root.spiky.${name}(time, kwh) VALUES ${spiky.join()}`);
    const explorer = await open(
      names.map((name) => `root.spiky.${name}.kwh`),
      TEN_DAYS,
    );
    const sql = await openSql(cluster);
    await run(
      sql,
      [...names.map((name) => `SELECT consumption(kwh) FROM root.spiky.${name}`), "SHOW VERSION"].join(";\n"),
      "Run all",
    );
    for (const page of [explorer, sql]) {
      const shown = page.locator(".notice").filter({ hasText: "root.spiky", visible: true });
      await page.getByText(/2 more notes/).click();
      await screenshot(page, page === sql ? "sql-notes" : "explorer-notes");
      expect.soft(await shown.count()).toBe(names.length);
    }
  });
});
