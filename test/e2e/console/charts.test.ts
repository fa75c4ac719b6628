/** Partial windows, bars, XY plots and calendar ranges, on a node whose clock shows the day after a clock change. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, tabletFromArrays } from "@ringtide/client";
import type { DashboardRange, Panel, PanelResult } from "@ringtide/proto";
import type { Locator, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { wallClockOptions } from "../../support/wall-clock.ts";
import { send, urlOf } from "../http/support.ts";
import { explorerLink, legendOf, readAfter, strokesOf } from "./plot-support.ts";
import { button, execute, run } from "./sql-support.ts";
import { accessibilityProblems, type ConsoleOptions, hasChromium, openConsole } from "./support.ts";

const ZONE = "Europe/Berlin";
/** Yesterday had 23 hours. The early shift lasts until 14:00. */
const NOW_MS = Date.parse("2026-03-30T09:14:00+02:00");
const DAY_MS = 86_400_000;
const STEP_MS = 600_000;
/** 1,647 kWh per shift. */
const KW = 205.875;
const OVEN = "root.mill.oven";
const SHIFTS = `SELECT consumption(kwh) AS energy FROM ${OVEN} GROUP BY time(8h, 6h)`;
const CHARTS: readonly Panel[] = (
  [
    { title: "Shifts", kind: "bars", sql: SHIFTS },
    { title: "Shifts as a line", kind: "plot", sql: SHIFTS },
    { title: "Fan", kind: "xy", sql: `SELECT speed, flow FROM ${OVEN}` },
    { title: "Signals", kind: "plot", sql: `SELECT inlet, outlet, speed, state FROM ${OVEN}` },
    { title: "This shift", kind: "value", sql: SHIFTS },
    { title: "Shift report", kind: "table", sql: SHIFTS },
  ] as const
).map((panel) => ({ ...panel, staleAfterMs: 0 }));

let cluster: LocalClusterState;

async function call<T>(name: string, body: object): Promise<T> {
  const url = `${urlOf(cluster)}/console/${name}`;
  const { status, text } = await send(url, JSON.stringify(body), { "ringtide-console": "1" });
  if (status !== 200) throw new Error(text);
  return JSON.parse(text) as T;
}

function resultOf(sql: string, range: DashboardRange, kind = "bars"): Promise<PanelResult> {
  return call("panel", { kind, sql, range, zone: ZONE });
}

const ticks = (time: string): string => String(Date.parse(time));
const panel = (page: Page, name: string): Locator => page.getByRole("article", { name, exact: true });
const legendIn = (scope: Locator | Page): Promise<string[]> =>
  scope.getByRole("list", { name: "Legend" }).getByRole("listitem").allTextContents();

async function open(fragment: string, options: ConsoleOptions = {}): Promise<Page> {
  const page = await openConsole(cluster, { fragment: "#/connect", timezoneId: ZONE, ...options });
  await page.clock.setSystemTime(NOW_MS);
  await page.evaluate(`location.hash = ${JSON.stringify(fragment)}`);
  return page;
}

/** Presses a key in the plot, and returns the readout. */
async function readIn(scope: Locator, key: string): Promise<string> {
  await scope.locator("canvas").waitFor();
  await scope.getByRole("img").press(key);
  await scope.page().evaluate("new Promise(requestAnimationFrame)");
  return (await scope.getByRole("status").allInnerTexts()).join().replaceAll(/\s+/g, " ");
}

async function downloaded(page: Page, name: string): Promise<Buffer> {
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, name).click()]);
  return readFileSync(await download.path());
}

async function inspect(page: Page, name: string): Promise<void> {
  await expect.poll(() => page.getByText("Loading…").filter({ visible: true }).count()).toBe(0);
  expect.soft(await accessibilityProblems(page), name).toEqual([]);
  const directory = process.env["SCREENSHOTS"];
  if (directory) await page.screenshot({ path: join(directory, `charts-${name}.png`), fullPage: true });
  expect.soft(await page.evaluate("document.documentElement.scrollWidth - innerWidth"), name).toBeLessThanOrEqual(0);
}

beforeAll(async () => {
  vi.stubEnv("NODE_OPTIONS", wallClockOptions(NOW_MS));
  cluster = await startTestCluster({ nodes: 1 }).finally(() => vi.unstubAllEnvs());
  const units = { kwh: "kWh", speed: "rpm", flow: "m³/h", inlet: "°C", outlet: "°C" };
  for (const [name, unit] of Object.entries(units))
    await execute(cluster, `CREATE TIMESERIES ${OVEN}.${name} DOUBLE ATTRIBUTES(unit='${unit}')`);
  const firstMs = Date.parse("2025-12-30T00:00:00Z");
  const times = Array.from({ length: Math.ceil((NOW_MS - firstMs) / STEP_MS) }, (_, at) => firstMs + at * STEP_MS);
  const speedAt = (at: number): number => 500 + ((at * 37) % 1000);
  const numbers = {
    kwh: (at: number) => (at * KW) / 6,
    speed: speedAt,
    flow: (at: number) => speedAt(at) / 4 + (at % 7),
    inlet: (at: number) => 60 + (at % 24),
    outlet: (at: number) => 90 + (at % 36),
  };
  const columns = [
    ...Object.entries(numbers).map(
      ([name, of]) => ({ name, type: "DOUBLE", values: times.map((_, at) => of(at)) }) as const,
    ),
    { name: "state", type: "TEXT", values: times.map((_, at) => (at % 48 < 40 ? "running" : "=1+1")) } as const,
  ];
  const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  await session.insert(tabletFromArrays({ device: OVEN, times, columns })).finally(() => session.close());
  await execute(cluster, "INSERT INTO root.mill.lab(time, moisture) VALUES (now() - 1h, 7.5)");
  const dashboard = { name: "Mill", range: { lastMs: DAY_MS }, panels: CHARTS };
  await call("save-dashboard", { id: "mill", revision: 0, dashboard });
});

afterAll(() => endTestCluster(cluster));

describe("the result of a panel", () => {
  it.each([SHIFTS, `SELECT energy * 1 FROM (${SHIFTS})`])(
    "has a whole first shift over the last 24 hours: %s",
    async (sql) => {
      const { rows, windows } = await resultOf(sql, { lastMs: DAY_MS });
      expect(rows.slice(0, 3).map(([, energy]) => energy)).toEqual([1647, 1647, 1647]);
      expect(windows).toEqual({
        length: "28800000",
        isLabeledByEnd: false,
        partialEnd: { rowsFrom: ticks("2026-03-30T06:00+02:00") },
      });
    },
  );

  it("keeps an exact range, and says which windows it cuts", async () => {
    const { rows, windows } = await resultOf(SHIFTS, { calendar: "yesterday" });
    expect(rows.map(([, energy]) => Number(energy) / KW)).toEqual([5, 8, 8, 2]);
    expect(windows).toMatchObject({
      partialStart: { rowsBefore: ticks("2026-03-29T06:00+02:00"), countedFrom: ticks("2026-03-29T00:00+01:00") },
      partialEnd: { rowsFrom: ticks("2026-03-29T22:00+02:00"), countedUntil: ticks("2026-03-30T00:00+02:00") },
    });
  });

  it("does not read a year for the last hour", async () => {
    const { rows, windows } = await resultOf(`SELECT count(kwh) FROM ${OVEN} GROUP BY time(1y)`, { lastMs: 3_600_000 });
    expect(Number(rows[0]?.[1])).toBeLessThanOrEqual(6);
    expect(windows).toMatchObject({ partialStart: { rowsBefore: ticks("2027-01-01T00:00+01:00") } });
  });

  it.each([
    ["WHERE time >= 0 AND time < 30 GROUP BY time(10ms)", undefined, undefined],
    ["WHERE time >= 5 AND time <= 30 GROUP BY time(10ms)", "10", "30"],
    ["GROUP BY ([5, 35), 10ms)", undefined, undefined],
    ["GROUP BY ([5, 30), 10ms)", undefined, "25"],
    ["GROUP BY ((0, 25], 10ms)", undefined, "21"],
    ["GROUP BY ([0, 40), 30ms, 10ms)", undefined, "20"],
    ["WHERE time >= 12 AND time < 30 GROUP BY ([0, 50), 10ms)", "20", "30"],
    ["WHERE time >= 12 GROUP BY ((0, 50], 10ms)", "21", undefined],
  ])("has partial windows where its own bounds cut them: %s", async (clauses, rowsBefore, rowsFrom) => {
    const sql = `SELECT count(kwh) FROM ${OVEN} ${clauses}`;
    const { windows } = await resultOf(sql, { lastMs: DAY_MS });
    expect([windows?.partialStart?.rowsBefore, windows?.partialEnd?.rowsFrom]).toEqual([rowsBefore, rowsFrom]);
    expect(await call("windows", { sql, zone: ZONE, ageMs: 0 }), "the editor gets the same").toEqual({ windows });
  });

  it("has a note if it aggregates partial windows", async () => {
    const sql = `SELECT min(energy) FROM (${SHIFTS})`;
    expect((await resultOf(sql, { lastMs: DAY_MS })).notes).toEqual([expect.stringContaining("partial window")]);
    const wholeShift = { fromMs: Date.parse("2026-03-02T06:00+01:00"), toMs: Date.parse("2026-03-02T14:00+01:00") };
    expect(await resultOf(sql, wholeShift)).toMatchObject({ rows: [[1647]], notes: [] });
  });

  it("is a uniform sample for an XY plot with many rows, and says so", async () => {
    const { rows, notes } = await resultOf(`SELECT speed, flow FROM ${OVEN}`, { calendar: "thisYear" }, "xy");
    expect(notes).toEqual([
      expect.stringContaining(`sample of ${rows.length.toLocaleString("en-US")} rows out of 12,722`),
    ]);
    expect(rows.length).toBeGreaterThan(7000);
    const middle = rows.filter(([, speed]) => Number(speed) >= 750 && Number(speed) < 1250);
    expect(middle.length / rows.length).toBeCloseTo(0.5, 1);
  });

  it("is refused for an unknown range, zone or age", async () => {
    await expect(resultOf(SHIFTS, { calendar: "tomorrow" } as never)).rejects.toThrow("one of today, yesterday");
    const body = { kind: "bars", sql: SHIFTS, range: { calendar: "today" }, zone: "Mars/Olympus" };
    await expect(call("panel", body)).rejects.toThrow("Mars/Olympus");
    await expect(call("windows", { sql: SHIFTS, zone: ZONE, ageMs: -1 })).rejects.toThrow("REQUEST_INVALID");
  });
});

describe.skipIf(!hasChromium)("a dashboard", () => {
  it("completes the first shift of the last 24 hours, and marks the running one in each kind of panel", async () => {
    const page = await open("#/dashboards?id=mill");
    for (const title of ["Shifts", "Shifts as a line"]) {
      expect(await readIn(panel(page, title), "Home")).toBe("2026-03-29 06:00:00 energy 1647 kWh");
      expect(await readIn(panel(page, title), "End")).toMatch(
        /^2026-03-30 06:00:00 .* \(partial window: in progress\)$/,
      );
      expect(await legendIn(panel(page, title))).toEqual(["energy (kWh)", "Partial window: in progress"]);
    }
    await panel(page, "This shift").getByText("In progress").waitFor();
    await panel(page, "Shift report").getByRole("cell", { name: "2026-03-30 06:00:00 In progress" }).waitFor();
    expect(await panel(page, "Shift report").locator(".badge").count()).toBe(1);
  });

  it("has one legend in a panel, which repeats no title", async () => {
    const signals = panel(await open("#/dashboards?id=mill"), "Signals");
    await expect
      .poll(() => legendIn(signals))
      .toEqual(["oven.inlet (°C)", "oven.outlet (°C)", "oven.speed (rpm)", "=1+1", "running"]);
    const titles = signals.getByRole("list", { name: "Scales and bands" }).getByRole("listitem");
    expect(await titles.allTextContents()).toEqual(["°C", "rpm", "oven.state"]);
    expect(await signals.locator(".legend").count()).toBe(1);
  });

  it("has calendar ranges in the viewer's time zone, for one view or saved", async () => {
    const sql = `SELECT consumption(kwh) / ${KW} AS hours, min_time(kwh) AS since FROM ${OVEN}`;
    const dashboard = { name: "Hours", range: { lastMs: DAY_MS }, panels: [{ title: "Hours", kind: "table", sql }] };
    await call("save-dashboard", { id: "hours", revision: 0, dashboard });
    const cellsOf = (page: Page) => async () =>
      (await page.getByRole("cell").allTextContents()).map((text) => text.trim());
    const since = (time: string) => Date.parse(time).toLocaleString("en-US");
    const page = await open("#/dashboards?id=hours");
    for (const [name, hours, start] of [
      ["Today", "9.167", "2026-03-30T00:00+02:00"],
      ["This month", "704.2", "2026-03-01T00:00+01:00"],
      ["This year", "2,120", "2026-01-01T00:00+01:00"],
      ["Yesterday", "23", "2026-03-29T00:00+01:00"],
    ] as const) {
      await page.getByRole("combobox", { name: "Time range" }).selectOption(name);
      await expect.poll(cellsOf(page)).toEqual([hours, since(start)]);
    }
    await page.reload();
    await page.getByRole("cell", { name: "23", exact: true }).waitFor();
    expect(await page.getByText("Stale").count()).toBe(0);
    await button(page, "Edit").click();
    await button(page, "Settings").click();
    await page.getByRole("dialog").getByRole("combobox").selectOption("Yesterday");
    await button(page, "Save").click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    const abroad = await open("#/dashboards?id=hours", { timezoneId: "Asia/Kolkata" });
    await expect.poll(cellsOf(abroad)).toEqual(["24", since("2026-03-29T00:00+05:30")]);
  });

  it.each([360, 1280].flatMap((width) => (["light", "dark"] as const).map((theme) => [theme, width] as const)))(
    "passes axe and fits the window, as does the explorer, %s at %i pixels",
    async (colorScheme, width) => {
      const page = await open("#/dashboards?id=mill&range=yesterday", {
        colorScheme,
        viewport: { width, height: 900 },
      });
      await expect.poll(() => page.locator("canvas").count()).toBe(4);
      expect(await legendIn(panel(page, "Shifts"))).toContain(
        "Partial windows: only from 2026-03-29 00:00; only until 2026-03-30 00:00",
      );
      await inspect(page, `dashboard-${colorScheme}-${width}`);
      for (const [name, link, caption] of [
        ["bars", explorerLink([`${OVEN}.kwh`], "&range=thisMonth&aggregate=consumption"), "per day"],
        ["xy", explorerLink([`${OVEN}.speed`, `${OVEN}.flow`], "&range=7d&lines=xy"), "pairs of values"],
      ] as const) {
        await page.evaluate(`location.hash = ${JSON.stringify(link)}`);
        await page.locator(".caption").getByText(caption).waitFor();
        await inspect(page, `explorer-${name}-${colorScheme}-${width}`);
      }
    },
  );
});

describe.skipIf(!hasChromium)("the explorer", () => {
  it("aggregates by the days of the user's calendar, and hands the same to a file and a dashboard", async () => {
    const page = await open(explorerLink([`${OVEN}.kwh`, `${OVEN}.state`]));
    await button(page, "This month").click();
    await page.getByRole("combobox", { name: "Aggregate" }).selectOption("Consumption of a meter");
    await page.getByText("Consumption of a meter per day, from 2026-03-01 00:00 to 2026-03-31 00:00.").waitFor();
    await legendOf(page).getByText("is TEXT: not aggregated").waitFor();
    const csv = String(await downloaded(page, "Download CSV"))
      .trim()
      .split(/\r?\n/);
    expect(csv).toHaveLength(31);
    expect(csv.slice(28, 30)).toEqual([
      `2026-03-28T00:00:00.000+01:00,${24 * KW}`,
      `2026-03-29T00:00:00.000+01:00,${23 * KW}`,
    ]);
    await button(page, `Remove ${OVEN}.state`).click();
    await expect.poll(async () => (await strokesOf(page)).length).toBe(30);
    const [whole, short] = (await strokesOf(page)).slice(27);
    expect([whole?.low, (short?.high ?? 0) / (whole?.high ?? 1)]).toEqual([
      expect.closeTo(0, 1),
      expect.closeTo(23 / 24, 2),
    ]);
    expect(await readAfter(page, "End")).toContain("partial window: in progress");
    await button(page, "Add to dashboard").click();
    await page.getByRole("combobox", { name: "Dashboard" }).selectOption("New dashboard");
    await page.getByRole("textbox", { name: "Name" }).fill("Energy");
    await button(page, "Add").click();
    const added = panel(page, "Consumption of a meter per day: oven.kwh");
    expect(await readIn(added, "Home")).toBe(`2026-03-01 00:00:00 consumption(${OVEN}.kwh) ${24 * KW} kWh`);
    expect(await page.getByRole("combobox", { name: "Time range" }).locator(":checked").textContent()).toBe(
      "This month",
    );
  });

  it("reads whole windows, and says when an interval has too many", async () => {
    const page = await open(explorerLink([`${OVEN}.speed`], "&range=24h&aggregate=count&per=1d"));
    await page.getByText("Count per day, from 2026-03-29 00:00 to 2026-03-31 00:00.").waitFor();
    expect(await readAfter(page, "Home")).toBe(`2026-03-29 00:00:00 count(${OVEN}.speed) ${23 * 6}`);
    await page.getByRole("combobox", { name: "per" }).selectOption("second");
    await page.getByText(/Count per minute.* Per second, this range has more than 10,000 windows/).waitFor();
  });

  it("marks the days in which a file begins and ends, but not those that its interval covers", async () => {
    const hourly = (first: string, hours: number) =>
      Array.from({ length: hours }, (_, at) => `(${Date.parse(first) + at * 3_600_000}, 1)`).join();
    await execute(
      cluster,
      `INSERT INTO root.file.d(time, cut) VALUES ${hourly("2026-02-01T15:00+01:00", 43)}`,
      `INSERT INTO root.file.d(time, whole) VALUES ${hourly("2026-02-01T01:00+01:00", 71)}`,
    );
    const page = await open(explorerLink(["root.file.d.cut", "root.file.d.whole"], "&range=all&aggregate=sum&per=1d"));
    await expect
      .poll(() => legendIn(page))
      .toEqual(["Partial windows: only from 2026-02-01 15:00; only until 2026-02-03 09:00"]);
  });

  it("follows new points in an aggregate, and averages many points for bars", async () => {
    await execute(
      cluster,
      "INSERT INTO root.mill.gate(time, trucks) VALUES (now() - 3d, 1), (now() - 2d, 2), (now() - 1d, 3), (now(), 4)",
    );
    const page = await open(explorerLink(["root.mill.gate.trucks"], "&range=7d&aggregate=sum&live=1"));
    expect(await readAfter(page, "End")).toContain("trucks) 4 (partial");
    await execute(cluster, "INSERT INTO root.mill.gate(time, trucks) VALUES (now() + 1s, 10)");
    await expect.poll(() => readAfter(page, "End")).toContain("trucks) 14 (partial");
    expect(await strokesOf(page)).toHaveLength(4);
    const dense = await open(explorerLink([`${OVEN}.speed`], "&range=thisYear"));
    await dense.getByText("12,722 points").waitFor();
    await button(dense, "Bars").click();
    await dense.getByText("Average per day").waitFor();
  });

  it("downloads all points of yesterday, with texts that stay texts", async () => {
    const page = await open(explorerLink([`${OVEN}.speed`, `${OVEN}.state`]));
    await button(page, "Yesterday").click();
    await page.getByText(`${2 * 23 * 6} points`).waitFor();
    expect(await legendOf(page).getByText("future").count()).toBe(0);
    const csv = String(await downloaded(page, "Download CSV"))
      .trim()
      .split(/\r?\n/);
    expect([csv.length, csv[1]]).toEqual([1 + 23 * 6, expect.stringMatching(/^2026-03-29T00:00:00.000\+01:00,/)]);
    expect(new Set(csv.slice(1).map((line) => line.split(",")[2]))).toEqual(new Set(["running", "'=1+1"]));
    expect((await downloaded(page, "Download Excel")).subarray(0, 2).toString()).toBe("PK");
  });

  it("draws one series over another, and pairs different timestamps by an aggregate", async () => {
    const page = await open(explorerLink([`${OVEN}.speed`], "&range=yesterday"));
    await button(page, "XY").click();
    await page.getByText("needs two series with numbers").waitFor();
    await page.getByRole("treeitem", { name: "flow" }).click();
    await page.getByText("138 pairs of values").waitFor();
    expect(await readAfter(page, "Home")).toMatch(
      /^2026-03-29 \S+ root.mill.oven.speed 5\d\d rpm root.mill.oven.flow 1[23]\d/,
    );
    await button(page, "Swap axes").click();
    await legendOf(page).getByText(`${OVEN}.flow (m³/h) is the x-axis`).waitFor();
    const apart = await open(explorerLink([`${OVEN}.inlet`, "root.mill.lab.moisture"], "&range=today&lines=xy"));
    await apart.getByText("No row has both an x and a y").waitFor();
    await apart.getByRole("combobox", { name: "Aggregate" }).selectOption("Average");
    await apart.getByText(/1 pair of values. Not drawn: \d+ rows with only an x or only a y/).waitFor();
  });
});

describe.skipIf(!hasChromium)("the SQL page", () => {
  it("marks the shift that a statement cuts, and adds its bars to a dashboard", async () => {
    const page = await open("#/sql");
    await run(page, SHIFTS.replace("GROUP", "WHERE time >= now() - 24h GROUP"));
    await button(page, "Plot").click();
    await button(page, "Bars").click();
    await expect
      .poll(() => legendIn(page))
      .toContainEqual(expect.stringMatching(/^Partial windows: only from 2026-03-29 \S+; in progress$/));
    await inspect(page, "sql");
    await button(page, "Add to dashboard").click();
    await page.getByRole("dialog").getByRole("button", { name: "Bars", pressed: true }).waitFor();
    await panel(page, "Preview").locator("canvas").waitFor();
    await inspect(page, "form");
  });
});
