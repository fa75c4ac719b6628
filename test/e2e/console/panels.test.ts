/** What the panels of a dashboard show: each value with its age, and the one device of a fleet that is over its limit. */
import type { LocalClusterState } from "@ringtide/cli";
import { connect, tabletFromArrays } from "@ringtide/client";
import type { Panel } from "@ringtide/proto";
import type { Locator, Page } from "playwright-core";
import { beforeAll, describe, expect, it } from "vitest";
import { NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { button, execute } from "./sql-support.ts";
import { accessibilityProblems, consoleUrl, hasChromium, openConsole, screenshot } from "./support.ts";

const SCREEN = { width: 1920, height: 1080 };
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const OVEN = "root.shop.oven";
const FLEETS = [500, 5000];

let cluster: LocalClusterState;
let dashboards = 0;

const panel = (page: Page, name: string): Locator => page.getByRole("article", { name, exact: true });

async function textsOf(elements: Locator): Promise<string[]> {
  return (await elements.allInnerTexts()).map((text) => text.replaceAll(/\s+/g, " ").trim());
}

const tiles = (page: Page, name: string): Promise<string[]> => textsOf(panel(page, name).getByRole("listitem"));
const rows = (page: Page, name: string): Promise<string[]> => textsOf(panel(page, name).locator("tbody tr"));
const matching = (...patterns: RegExp[]): unknown[] => patterns.map((pattern) => expect.stringMatching(pattern));

/** Saves a dashboard of the last day, and waits until it is shown. */
async function show(panels: readonly Panel[], parameters = ""): Promise<Page> {
  const id = `panels${++dashboards}`;
  const saved = panels.map((each) => ({ staleAfterMs: HOUR_MS, ...each }));
  const dashboard = { name: id, range: { lastMs: 24 * HOUR_MS }, panels: saved };
  const response = await fetch(`${consoleUrl(cluster)}console/save-dashboard`, {
    method: "POST",
    headers: { "ringtide-console": "1" },
    body: JSON.stringify({ id, revision: 0, dashboard }),
  });
  expect(response.status, await response.text()).toBe(200);
  const page = await openConsole(cluster, { fragment: `#/dashboards?id=${id}${parameters}`, viewport: SCREEN });
  await panel(page, panels[0]?.title ?? "").waitFor();
  await page.getByText("Loading…").first().waitFor({ state: "detached" });
  // The content adapts to its size in the next frame.
  await page.evaluate("new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))");
  return page;
}

/** The number of pixels by which a part of the wall is cut off. */
function overflow(page: Page): Promise<number> {
  return page.evaluate(`Math.max(...[...document.querySelectorAll("html, .panel, .panel-table, .bars")].flatMap((it) =>
    [it.scrollHeight - it.clientHeight, it.scrollWidth - it.clientWidth]))`);
}

/** Comes last in the node's order, and far from the start in any other. */
const hotPump = (size: number): string => `pump${size === 500 ? 99 : 999}`;

/** Each pump has three points at its own times, and the hot one has reported least recently. Only it is above 90, since its last point. */
async function fillFleet(size: number, nowMs: number): Promise<void> {
  const tablets = Array.from({ length: size }, (_, at) => {
    const name = `pump${at + 1}`;
    const isHot = name === hotPump(size);
    const times = [3, 2, 1].map((minutes) => nowMs - (minutes + (isHot ? 5 : 0)) * MINUTE_MS - at);
    const columns = [{ name: "t", type: "DOUBLE", values: [40, 41, isHot ? 97.5 : 50 + (at % 20)] } as const];
    return tabletFromArrays({ device: `root.fleet${size}.${name}`, times, columns });
  });
  const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  await session.insert(tablets).finally(() => session.close());
}

describe.skipIf(!hasChromium)("panels", () => {
  beforeAll(async () => {
    cluster = await sharedCluster({ nodes: 1 });
    await execute(
      cluster,
      `INSERT INTO ${OVEN}(time, state, t) VALUES (now() - 3h, 'heating', 95.5), (now() - 2h, 'idle', 60.5), (now() - 1m, 'idle', 20.5)`,
      "INSERT INTO root.shop.kiln(time, state, t) VALUES (now() - 5h, 'off', 18.5)",
      "INSERT INTO root.line.pump10(time, t) VALUES (now() - 3m, 3), (now() - 1m, 1)",
      "INSERT INTO root.line.pump2(time, t) VALUES (now() - 4m, 4), (now() - 2m, 2)",
    );
    for (const size of FLEETS) await fillFleet(size, Date.now());
  });

  it("show a text beside a number as a value, and only the present one of a computed state", async () => {
    const level = "CASE WHEN t > 90 THEN 'hot' ELSE 'cold' END AS heat";
    const statements = {
      Beside: `SELECT last_value(state) AS state, last_value(t) AS t FROM ${OVEN}`,
      Nested: `SELECT state, t FROM (SELECT last_value(state) AS state, last_value(t) AS t FROM ${OVEN})`,
      Devices: "SELECT last_value(state) AS state, last_value(t) AS t FROM root.shop.* ALIGN BY DEVICE",
      Computed: `SELECT ${level}, t FROM ${OVEN}`,
      Episodes: `SELECT state AS phase, max(t) AS peak FROM ${OVEN} GROUP BY EPISODE(state)`,
      Groups: `SELECT state, max(t) FROM ${OVEN} GROUP BY state`,
    };
    const page = await show(Object.entries(statements).map(([title, sql]) => ({ title, kind: "value", sql })));
    await screenshot(page, "panels-texts");
    expect.soft(await tiles(page, "Beside")).toEqual(matching(/^state idle .* ago$/, /^t 20.5 .* ago$/));
    expect.soft(await tiles(page, "Nested")).toEqual(["state idle", "t 20.5"]);
    expect
      .soft(await tiles(page, "Devices"))
      .toEqual(matching(/^kiln state off Stale: 5 h/, /^kiln t 18.5 Stale/, /^oven state idle/, /^oven t 20.5 .* ago/));
    expect.soft(await tiles(page, "Computed")).toEqual(matching(/^heat cold .* ago$/, /t 20.5 .* ago$/));
    expect.soft(await tiles(page, "Episodes")).toEqual(["phase idle began 2 h ago", "peak 60.5 began 2 h ago"]);
    expect.soft(await tiles(page, "Groups")).toEqual(["heating 95.5", "idle 60.5"]);
  });

  it("mark a value that a filter has left behind, even if values never become stale", async () => {
    const statements = {
      Filtered: `SELECT t FROM ${OVEN} WHERE t > 90`,
      Last: `SELECT round(last_value(t), 1) AS t FROM ${OVEN} WHERE t > 90`,
      Case: `SELECT CASE WHEN t > 90 THEN 95.5 END FROM ${OVEN}`,
      Windows: `SELECT max(t) FROM ${OVEN} GROUP BY time(1m) HAVING max(t) > 90`,
    };
    const page = await show(
      Object.entries(statements).map(([title, sql]) => ({ title, kind: "value", sql, staleAfterMs: 0 })),
    );
    await screenshot(page, "panels-filtered");
    for (const title of Object.keys(statements))
      expect.soft(await tiles(page, title), title).toEqual(matching(/^95.5 Not current: 3(\.\d)? h old$/));
  });

  it.each(FLEETS)(
    "put the one of %i devices that is over its limit first on a wall, and count the rest",
    async (size) => {
      const from = `FROM root.fleet${size}.*`;
      const statements = [
        ["value", "Last values", `SELECT t ${from}`],
        ["value", "Computed values", `SELECT t * 1 ${from}`],
        ["value", "Values by device", `SELECT max(t) ${from} ALIGN BY DEVICE`],
        ["value", "Aggregates", `SELECT max(t) ${from}`],
        ["table", "Last rows", `SELECT LAST t ${from}`],
        ["table", "Rows by device", `SELECT max(t) ${from} ALIGN BY DEVICE`],
        ["table", "Points by device", `SELECT t ${from} ALIGN BY DEVICE`],
        ["table", "Columns", `SELECT t ${from}`],
        ["bars", "Bars by device", `SELECT max(t) ${from} ALIGN BY DEVICE`],
        ["bars", "Bars of columns", `SELECT max(t) ${from}`],
      ] as const;
      const page = await show(
        statements.map(([kind, title, sql]) => ({ title, kind, sql, high: 90 })),
        "&wall=1",
      );
      expect.soft(await overflow(page)).toBe(0);
      await screenshot(page, `panels-wall-${size}`);
      for (const [kind, title] of statements) {
        const shown = await (kind === "value" ? tiles : rows)(page, title);
        const first = [new RegExp(`${hotPump(size)}\\b.*(▲ 97.5|97.5 ▲)`), /pump1\b/, /pump2\b/];
        expect.soft(shown.slice(0, 3), title).toEqual(matching(...first));
        const total = title === "Points by device" ? 3 * size : size;
        const rest =
          kind === "bars"
            ? `Not drawn: ${(total - shown.length).toLocaleString("en-US")} more values`
            : `${shown.length} of ${total.toLocaleString("en-US")} ${kind === "value" ? "values" : "rows"} shown`;
        expect.soft(await panel(page, title).textContent(), title).toContain(rest);
      }
      expect(await accessibilityProblems(page)).toEqual([]);
    },
  );

  it("keep a column that is over its limit in view, and count the violations that do not fit", async () => {
    const wide = `SELECT t FROM ${[5, 6, 7, 8, 9].map((digit) => `root.fleet500.pump${digit}*`).join()}`;
    const panels: Panel[] = [
      { title: "Wide", kind: "table", sql: wide, high: 90 },
      ...(["value", "table", "bars"] as const).map((kind) => ({
        title: kind,
        kind,
        sql: "SELECT max(t) FROM root.fleet500.* ALIGN BY DEVICE",
        high: 0,
      })),
    ];
    const page = await show(panels);
    await screenshot(page, "panels-hidden");
    expect.soft(await panel(page, "value").textContent()).toContain("476 more beyond a limit. 24 of 500 values shown");
    expect.soft(await panel(page, "table").textContent()).toContain("450 more beyond a limit. 50 of 500 rows shown");
    expect.soft(await panel(page, "bars").textContent()).toContain("450 more beyond a limit. Not drawn: 450 more");
    expect((await rows(page, "Wide"))[0]).toContain("▲ 97.5");
    await panel(page, "value").getByRole("button", { name: "Show more" }).click();
    await expect.poll(() => tiles(page, "value")).toHaveLength(48);
    await button(page, "Wall mode").click();
    await expect
      .poll(() => page.locator(".wall .panel-table").first().textContent())
      .toMatch(/97.5.*\d+ of \d+ columns/s);
    await expect.poll(() => overflow(page)).toBe(0);
    await screenshot(page, "panels-hidden-wall");
  });

  it("say that limits are partly checked above 20,000 values", async () => {
    const sqlOf = (columns: number): string =>
      `SELECT ${Array.from({ length: columns }, (_, at) => `max(t) + ${at} AS c${at}`)} FROM root.fleet5000.* ALIGN BY DEVICE`;
    const page = await show([
      { title: "All", kind: "value", sql: sqlOf(4), high: 90 },
      { title: "More", kind: "value", sql: sqlOf(5), high: 90 },
      { title: "Without limits", kind: "value", sql: sqlOf(5) },
    ]);
    const marks = [];
    for (const title of ["All", "More", "Without limits"]) {
      await panel(page, title).getByText("24 of 20,000 values shown").waitFor();
      marks.push(await panel(page, title).getByText("Partly checked").count());
    }
    await screenshot(page, "panels-partly-checked");
    expect(marks).toEqual([0, 1, 0]);
    expect(await panel(page, "More").textContent()).toContain("only its first 20,000 values are shown");
  });

  it("list the newest rows of all devices first, unless the statement sorts them", async () => {
    const points = "SELECT t FROM root.line.*";
    const statements = {
      Points: `${points} ALIGN BY DEVICE`,
      Descending: `${points} ORDER BY time DESC ALIGN BY DEVICE`,
      Windows: "SELECT max(t) FROM root.line.* GROUP BY time(1m) HAVING count(t) > 0 ALIGN BY DEVICE",
      Sorted: `${points} ORDER BY t DESC ALIGN BY DEVICE`,
    };
    const page = await show(Object.entries(statements).map(([title, sql]) => ({ title, kind: "table", sql })));
    const newestFirst = [/pump10 1$/, /pump2 2$/, /pump10 3$/, /pump2 4$/];
    for (const title of Object.keys(statements))
      expect
        .soft(await rows(page, title), title)
        .toEqual(matching(...(title === "Sorted" ? newestFirst.toReversed() : newestFirst)));
  });

  it("put pump2 before pump10, unless the statement sorts by value", async () => {
    const peaks = "SELECT min(t) AS low FROM root.line.*";
    const page = await show([
      { title: "Values", kind: "value", sql: "SELECT t FROM root.line.*" },
      { title: "Rows", kind: "table", sql: `${peaks} ALIGN BY DEVICE` },
      { title: "Columns", kind: "table", sql: "SELECT t FROM root.line.*" },
      { title: "Bars", kind: "bars", sql: `${peaks} ALIGN BY DEVICE` },
      { title: "Lines", kind: "plot", sql: "SELECT t FROM root.line.*" },
      { title: "Devices", kind: "plot", sql: "SELECT t FROM root.line.* ALIGN BY DEVICE" },
      { title: "Ranking", kind: "bars", sql: `${peaks} ORDER BY low ALIGN BY DEVICE` },
    ]);
    const names = async (title: string) => (await textsOf(panel(page, title))).join().match(/pump\d+/g);
    for (const title of ["Values", "Rows", "Columns", "Bars", "Lines", "Devices"])
      expect.soft(await names(title), title).toEqual(["pump2", "pump10"]);
    expect(await names("Ranking")).toEqual(["pump10", "pump2"]);
  });

  it("open a note that is cut off", async () => {
    const missing = Array.from({ length: 6 }, (_, at) => `a_sensor_that_nobody_has_${at}`);
    const noted: Panel = {
      title: "Noted",
      kind: "value",
      sql: `SELECT max(t), ${missing.map((name) => `max(${name})`)} FROM root.line.*`,
    };
    const page = await show(
      [noted, ...Array.from({ length: 3 }, (_, at) => ({ ...noted, title: `Copy ${at}` }))],
      "&wall=1",
    );
    const note = panel(page, "Noted").getByText("a_sensor_that_nobody_has_0");
    const isCutOff = (): Promise<boolean> => note.evaluate((element) => element.scrollWidth > element.clientWidth);
    expect(await isCutOff()).toBe(true);
    await note.click();
    await screenshot(page, "panels-note");
    expect(await isCutOff()).toBe(false);
  });

  it("take a year as a fixed range", async () => {
    const page = await show([{ title: "Oven", kind: "value", sql: `SELECT t FROM ${OVEN}` }]);
    await button(page, "Edit").click();
    await button(page, "Settings").click();
    await page.getByRole("dialog").getByRole("combobox").selectOption("Fixed");
    await page.getByRole("textbox", { name: "From" }).fill("2025");
    await page.getByRole("textbox", { name: "To" }).fill("2026");
    await button(page, "Save").click();
    const chosen = page.locator(".board-toolbar option:checked");
    await expect.poll(() => chosen.textContent()).toBe("2025-01-01 00:00:00 to 2026-01-01 00:00:00");
  });
});
