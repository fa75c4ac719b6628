/** Plots of a machine's signals: steps, bands, bars and units. */
import type { LocalClusterState } from "@ringtide/cli";
import type { Page } from "playwright-core";
import { beforeAll, describe, expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { button, explorerLink, legendOf, readAfter, readAt, strokesOf } from "./plot-support.ts";
import { execute, MARKUP, openSql, run } from "./sql-support.ts";
import { accessibilityProblems, hasChromium, openConsole } from "./support.ts";

const PRESS = "root.works.press";

let cluster: LocalClusterState;

/** Times are seconds since 1970. */
function insert(name: string, seconds: readonly number[], valueAt: (at: number) => unknown): string {
  const rows = seconds.map((second, at) => `(${1000 * second}, ${String(valueAt(at))})`);
  return `INSERT INTO ${PRESS}(time, ${name}) VALUES ${rows.join()}`;
}

function open(names: readonly string[], from: number, to: number): Promise<Page> {
  const paths = names.map((name) => `${PRESS}.${name}`);
  return openConsole(cluster, { fragment: explorerLink(paths, `&from=${1000 * from}&to=${1000 * to}`) });
}

const itemsOf = (page: Page, name: string) => page.getByRole("list", { name }).getByRole("listitem").allTextContents();
const WHOLE_WIDTH = [{ left: expect.closeTo(0, 1), right: expect.closeTo(1, 1) }];

describe.skipIf(!hasChromium)("the signals of a machine", () => {
  beforeAll(async () => {
    cluster = await sharedCluster({ nodes: 1 });
    const periodic = Array.from({ length: 3000 }, (_, at) => at);
    const irregular = periodic.map((at) => 20_000 + 4 * at + 3 * (at % 2));
    await execute(
      cluster,
      `CREATE TIMESERIES ${PRESS}.pressure DOUBLE ATTRIBUTES(unit='bar')`,
      `CREATE TIMESERIES ${PRESS}.power DOUBLE ATTRIBUTES(unit='${MARKUP}')`,
      "CREATE TIMESERIES root.works.2-b.pressure DOUBLE ATTRIBUTES(unit='bar')",
      "INSERT INTO root.works.2-b(time, pressure) VALUES (1, -2.5)",
      insert("pressure", [10, 1200, 1220, 1800], (at) => [3, 4, 5, 1][at]),
      insert("power", periodic, (at) => at % 7),
      insert("flow", [5, ...irregular], (at) => (at === 0 ? 7 : (at + 1) % 3)),
      insert("state", [10, 1500, 1600], (at) => ["'idle'", "'running'", "'off'"][at]),
      insert("phase", periodic, (at) => (at === 1501 ? "'fault'" : "'running'")),
    );
  });

  it("are steps from the value before the range to its end, unless the user chooses lines", async () => {
    const page = await open(["pressure"], 1000, 2000);
    expect(await strokesOf(page)).toMatchObject(WHOLE_WIDTH);
    expect(await readAfter(page, "Home")).toBe(`1970-01-01 00:00:10 ${PRESS}.pressure 3 bar`);
    expect(await readAt(page, 0.75)).toBe(`As of 1970-01-01 00:20:20 ${PRESS}.pressure 5 bar`);
    await button(page, "Lines").click();
    await page.reload();
    expect(await strokesOf(page)).toMatchObject([{ left: expect.closeTo(0.2, 1), right: expect.closeTo(0.8, 1) }]);
  });

  it("hold the last value of a window", async () => {
    const page = await open(["flow"], 1000, 101_000);
    await page.getByText("3,000 points, drawn as").waitFor();
    expect(await strokesOf(page)).toMatchObject(WHOLE_WIDTH);
    expect(await readAt(page, 0.1)).toMatch(/flow 7$/);
    expect(await readAt(page, 0.9)).toMatch(/flow 1$/);
  });

  it("show in a range without points, unless they are periodic", async () => {
    const page = await open(["pressure", "power"], 5000, 6000);
    expect(await strokesOf(page)).toMatchObject(WHOLE_WIDTH);
    expect(await legendOf(page).allTextContents()).toEqual([
      `${PRESS}.pressure (bar) has no point in this range, and keeps its value of 1970-01-01 00:30:00`,
      expect.stringContaining("and none in this range"),
    ]);
  });

  it("have a band for each text, which marks a state of one second, and a scale for each unit", async () => {
    const page = await open(["state", "phase", "pressure", "power"], 1000, 11_000);
    expect(await readAt(page, 0.5)).toContain(`${PRESS}.state off as of 1970-01-01 00:26:40`);
    expect(await itemsOf(page, "Legend")).toEqual(["(brief changes)", "idle", "off", "running"]);
    expect(await itemsOf(page, "Scales and bands")).toEqual([
      "press.pressure (bar)",
      `press.power (${MARKUP})`,
      "press.state",
      "press.phase",
    ]);
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  it("are bars in a result without a time, with a unit only where it is right", async () => {
    const page = await openSql(cluster);
    const items = "max(pressure), count(pressure), max(pressure) * 2 AS power";
    await run(page, `SELECT ${items} FROM root.works.* ORDER BY max(pressure) DESC LIMIT 5 ALIGN BY DEVICE`);
    await button(page, "Plot").click();
    const chart = page.getByRole("table", { name: "Plot of the result" });
    await chart.getByText("-2.5 bar").waitFor();
    const rows = await chart.locator("tbody tr").allInnerTexts();
    expect(rows.map((row) => row.trim().replaceAll(/\s+/g, " "))).toEqual(["press 5 bar 4 10", "2-b -2.5 bar 1 -5"]);
    expect(await accessibilityProblems(page)).toEqual([]);
  });
});
