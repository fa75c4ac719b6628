/** Running SQL in the console: what runs, how results are shown, and how a query ends. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, tabletFromArrays } from "@ringtide/client";
import { amount, checksSpeed, letTimePass } from "@ringtide/testkit/testing";
import type { Page } from "playwright-core";
import { beforeAll, describe, expect, it } from "vitest";
import { filesEverywhere, NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { longestTaskMs } from "./longest-task.ts";
import { button, cells, editor, execute, openSql, output, REFUSED, run, write } from "./sql-support.ts";
import { accessibilityProblems, hasChromium, screenshot } from "./support.ts";

const BUSY_POINTS = 1_000_000;
/** Returns no row for minutes. The small devices come first, so a replica waits with the large one's windows. */
const ENDLESS = "SELECT count(s) FROM root.busy.* GROUP BY ([0, 10000000), 1ms) HAVING count(s) > 5 ALIGN BY DEVICE";

const windows = (count: number): string =>
  `SELECT count(s) FROM root.few.* GROUP BY ([0, ${count / 5}), 1ms) ALIGN BY DEVICE`;

let cluster: LocalClusterState;

async function insert(...tablets: readonly Parameters<typeof tabletFromArrays>[0][]): Promise<void> {
  const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  await Promise.all(tablets.map((tablet) => session.insert(tabletFromArrays(tablet)))).finally(() => session.close());
}

function points(device: string, count: number): Parameters<typeof tabletFromArrays>[0] {
  const times = Array.from({ length: count }, (_, time) => time);
  return { device, times, columns: [{ name: "s", type: "DOUBLE", values: times }] };
}

const isListed = async (sql: string): Promise<boolean> => (await execute(cluster, "SHOW QUERIES")).includes(sql);
const finished = (page: Page, text: string): Promise<void> =>
  page.getByRole("status").getByText(text, { exact: true }).waitFor();

/** The data files that a compaction has replaced, and that a query still holds open on any node. */
function heldFiles(): string[] {
  const links = cluster.nodes.flatMap(({ pid }) => readdirSync(`/proc/${pid}/fd`).map((fd) => `/proc/${pid}/fd/${fd}`));
  return links.filter((link) => {
    try {
      return readlinkSync(link).endsWith(".tsfile (deleted)");
    } catch {
      return false; // closed in the meantime
    }
  });
}

async function downloaded(page: Page): Promise<AsyncIterable<Buffer> & { readonly path: string }> {
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Download CSV").click()]);
  return Object.assign(await download.createReadStream(), { path: await download.path() });
}

describe.skipIf(!hasChromium)("results on the SQL page", () => {
  beforeAll(async () => {
    cluster = await sharedCluster();
    await insert(...[1, 2, 3, 4, 5].map((n) => points(`root.few.d${n}`, 3)));
  });

  it("come from the selection, the statement at the cursor, or a script up to its first error", async () => {
    const page = await openSql(cluster, { expectedErrors: [REFUSED] });
    const insertAt = (time: number, value: string) =>
      `INSERT INTO root.script.d(time, s) VALUES (${time}, ${value});\n`;
    await run(page, insertAt(1, "1") + insertAt(2, "'text'") + insertAt(3, "3"), "Run all");
    await page.getByText("The script stopped at statement 2 of 3").waitFor();
    await page.getByLabel("Statement").selectOption({ index: 0 });
    await finished(page, "Done, wrote 1 row");
    await run(page, `${insertAt(4, "4")}SELECT count(s) FROM root.script.d`);
    await expect.poll(() => cells(page)).toEqual(["1"]);
    await write(page, "SELECT s FROM root.few.d1 LIMIT 2");
    await editor(page).press("Home");
    for (const _ of "SELECT s FROM root.few.d1") await page.keyboard.press("Shift+ArrowRight");
    await page.keyboard.press("ControlOrMeta+Enter");
    await finished(page, "3 rows");
    await button(page, "New tab").click();
    await run(page, "SELECT * FROM root.few.nothing*");
    await output(page).locator(".notice").getByText("nothing*").waitFor();
    await page.getByRole("link", { name: "Connect" }).click();
    await page.getByRole("link", { name: "SQL", exact: true }).click();
    await page.getByRole("button", { name: /LIMIT 2/ }).click();
    await finished(page, "3 rows");
  });

  it("show every value exactly, in the chosen time zone", async () => {
    await insert({
      device: "root.exact.d",
      times: [-1, 0, 1, 2],
      columns: [
        { name: "a", type: "DOUBLE", values: [Number.NaN, Infinity, -Infinity, -0] },
        { name: "b", type: "INT64", values: [2n ** 53n + 1n, -(2n ** 63n), null, 0n] },
        { name: "c", type: "TEXT", values: ["null", "", null, `=${"long ".repeat(100)}end`] },
      ],
    });
    const page = await openSql(cluster, { timezoneId: "Asia/Tokyo", permissions: ["clipboard-read"] });
    await run(page, "SELECT a, b, c FROM root.exact.d");
    await expect
      .poll(() => cells(page))
      .toEqual([
        ...["1970-01-01T08:59:59.999+09:00", "NaN", "9007199254740993", "null"],
        ...["1970-01-01T09:00:00.000+09:00", "Infinity", "-9223372036854775808", "empty text"],
        ...["1970-01-01T09:00:00.001+09:00", "-Infinity", "no value", "no value"],
        ...["1970-01-01T09:00:00.002+09:00", "-0", "0", expect.stringContaining("long")],
      ]);
    await page.getByRole("columnheader", { name: "root.exact.d.b INT64" }).waitFor();
    await page.getByRole("gridcell", { name: "long" }).click();
    await page.getByRole("region", { name: "Current cell" }).getByText("long end").waitFor();
    await page.getByRole("gridcell", { name: "NaN" }).click();
    for (const key of ["Shift+ArrowRight", "Shift+ArrowDown", "ControlOrMeta+c"]) await page.keyboard.press(key);
    const copied = await page.evaluate("navigator.clipboard.readText()");
    expect(copied).toBe("NaN\t9007199254740993\nInfinity\t-9223372036854775808");
    await page.getByRole("gridcell", { name: "-0", exact: true }).click();
    for (const key of ["Shift+End", "ControlOrMeta+c"]) await page.keyboard.press(key);
    expect(await page.evaluate("navigator.clipboard.readText()")).toMatch(/^-0\t0\t"?'=long/);
    expect(await accessibilityProblems(page)).toEqual([]);
    expect(readFileSync((await downloaded(page)).path, "utf8")).toMatch(/00\.002\+09:00,-0,0,"?'=long/);
  });

  it("are shown as a plot or a plan, and a change is never run again", async () => {
    const page = await openSql(cluster);
    await run(page, "SELECT s FROM root.few.d1");
    await button(page, "Plot").click();
    await output(page).locator("canvas").waitFor();
    await button(page, "Plan").click();
    const plan = page.getByRole("list", { name: "Plan" });
    await plan.getByText("1 series", { exact: true }).waitFor();
    await button(page, "Analyze").click();
    await plan.getByText("received").waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
    await run(page, "EXPLAIN SELECT s FROM root.few.*");
    await plan.getByText("5 series").waitFor();
    await run(page, "SELECT s INTO root.copy.d(s) FROM root.few.d1");
    await page.getByRole("gridcell", { name: "root.copy.d.s" }).waitFor();
    expect(await output(page).getByRole("button").allTextContents()).toEqual([]);
  });

  it("stop at 100,000 of 50 million rows, end the query, and offer all rows as CSV", async () => {
    const page = await openSql(cluster);
    await write(page, windows(50_000_000));
    const longestMs = await longestTaskMs(page, async () => {
      await button(page, "Run").click();
      await page.getByText("at most 100,000 rows").waitFor();
      await expect.poll(() => isListed(windows(50_000_000))).toBe(false);
      await page.getByRole("grid").press("ControlOrMeta+End");
      await page.getByRole("gridcell", { name: "1970-01-01T00:01:39.999Z" }).waitFor();
      expect((await cells(page)).length).toBeLessThan(200);
    });
    if (checksSpeed) expect(longestMs).toBeLessThan(100);
    const rows = amount(150_000, 50_000_000);
    await run(page, windows(rows));
    await page.getByText("at most 100,000 rows").waitFor();
    let lines = 0;
    for await (const chunk of await downloaded(page)) lines += chunk.toString("latin1").split("\n").length - 1;
    expect(lines).toBe(rows + 1);
  });

  it("are downloaded with the range of the table, although now() has moved and rows have arrived", async () => {
    // The range begins among these points for ten minutes.
    const firstMs = Date.now() - 3_600_000;
    const times = Array.from({ length: 30_000 }, (_, at) => firstMs + 20 * at);
    await insert({ device: "root.moving.d", times, columns: [{ name: "s", type: "DOUBLE", values: times }] });
    const page = await openSql(cluster);
    const afterRun = async (items: string): Promise<string[]> => {
      await button(page, "New tab").click();
      await run(page, `SELECT ${items} FROM root.moving.d WHERE time > now() - 1h`);
      await page
        .getByRole("status")
        .getByText(/^[\d,]+ rows?$/)
        .waitFor();
      if (items === "s") await execute(cluster, "INSERT INTO root.moving.d(time, s) VALUES (now(), -1)");
      await letTimePass(40);
      return readFileSync((await downloaded(page)).path, "utf8")
        .trim()
        .split(/\r?\n/)
        .slice(1);
    };
    const lines = await afterRun("s");
    expect(await page.getByRole("status").textContent()).toContain(`${lines.length.toLocaleString("en-US")} rows`);
    expect(lines[0]).toContain((await cells(page))[0]);
    await execute(cluster, "INSERT INTO root.moving.d(time, s) VALUES (now() + 1d, -2)");
    expect((await afterRun("s * 2")).at(-1)).toMatch(/,-4(\.0)?$/);
    expect(await afterRun("count(s)")).toEqual(await cells(page));
  });

  it("say why a download has failed, before or after its first rows, and later also when", async () => {
    await execute(cluster, "INSERT INTO root.retyped.d(time, s) VALUES (1, 1)");
    const page = await openSql(cluster);
    const failure = page.getByRole("alert").filter({ hasText: "The download failed" });
    await run(page, "SELECT avg(s) FROM root.retyped.d");
    await finished(page, "1 row");
    await execute(cluster, "DELETE TIMESERIES root.retyped.d.s", "INSERT INTO root.retyped.d(time, s) VALUES (1, 'a')");
    await button(page, "Download CSV").click();
    await failure.getByText("TEXT").first().waitFor();

    await run(page, windows(50_000_000));
    await page.getByText("at most 100,000 rows").waitFor();
    await Promise.all([page.waitForEvent("download"), button(page, "Download CSV").click()]);
    await execute(cluster, "KILL ALL QUERIES");
    await failure.getByText("QUERY_CANCELLED").waitFor();
    await failure.getByText(/at [\d-]{10} \d\d:\d\d:\d\d$/).waitFor();
    await screenshot(page, "sql-download-failed");
  });

  it("stop at 32 MiB, and have elements for few of 10,000 columns", async () => {
    const times = Array.from({ length: 50 }, (_, time) => time);
    const values = times.map(() => "x".repeat(10_000));
    await insert({ device: "root.texts.d", times, columns: [{ name: "t", type: "TEXT", values }] });
    const page = await openSql(cluster);
    await run(page, `SELECT ${new Array(100).fill("t")} FROM root.texts.d`);
    await page.getByText("at most 32.0 MiB").waitFor();
    await run(page, `SELECT ${new Array(9999).fill("s")}, s AS final FROM root.few.d1`);
    await finished(page, "3 rows");
    await page.getByRole("grid").press("End");
    await page.getByRole("columnheader", { name: "final" }).waitFor();
    expect((await cells(page)).length).toBeLessThan(100);
  });

  it.runIf(process.platform === "linux")("end on all nodes with Stop, a closed tab or a closed page", async () => {
    await insert(
      points("root.busy.z", BUSY_POINTS),
      ...Array.from({ length: 300 }, (_, n) => points(`root.busy.a${n}`, 1)),
    );
    await execute(cluster, "FLUSH");
    await filesEverywhere(rpcAddresses(cluster));
    const page = await openSql(cluster);
    for (const end of [
      () => button(page, "Stop").click(),
      () => button(page, "Close tab").click(),
      () => page.close(),
    ]) {
      await execute(cluster, "INSERT INTO root.busy.z(time, s) VALUES (0, 0)", "FLUSH");
      await run(page, ENDLESS);
      await expect.poll(() => isListed(ENDLESS)).toBe(true);
      await execute(cluster, "FULL MERGE");
      await expect.poll(heldFiles).not.toEqual([]);
      await end();
      await expect.poll(() => isListed(ENDLESS)).toBe(false);
      await expect.poll(heldFiles).toEqual([]);
    }
  });
});
