/** Writing SQL in the console: completion, errors, tabs, history and links. */
import type { LocalClusterState } from "@ringtide/cli";
import type { EditorCompletions, EditorStatements } from "@ringtide/proto";
import type { Page } from "playwright-core";
import { beforeAll, describe, expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import {
  button,
  cells,
  editor,
  execute,
  MARKUP,
  openSql,
  output,
  REFUSED,
  run,
  stored,
  tabs,
  write,
} from "./sql-support.ts";
import { accessibilityProblems, consoleUrl, hasChromium } from "./support.ts";

let cluster: LocalClusterState;

beforeAll(async () => {
  cluster = await sharedCluster();
  await execute(
    cluster,
    "INSERT INTO root.home.kitchen(time, temperature, größe) VALUES (1, 21.5, 2), (2, 22.5, 3)",
    `INSERT INTO root.odd.d(time, "${MARKUP}") VALUES (1, '${MARKUP}')`,
    `INSERT INTO root.odd.many(time, ${Array.from({ length: 250 }, (_, n) => `s${n}`)}) VALUES (1${", 1".repeat(250)})`,
  );
});

/** Calls the node with a text in which `|` marks the cursor. */
async function ask<T>(name: string, marked: string): Promise<T> {
  const body = JSON.stringify({
    text: marked.replace("|", ""),
    ...(marked.includes("|") && { at: marked.indexOf("|") }),
  });
  const headers = { "content-type": "application/json", "ringtide-console": "1" };
  return (await (await fetch(`${consoleUrl(cluster)}console/${name}`, { method: "POST", headers, body })).json()) as T;
}

const underlined = (page: Page): Promise<string[]> => page.locator(".cm-lintRange-error").allTextContents();

describe("the node's calls for the editor", () => {
  it.each([
    ["A|; B;", "A"],
    ["A;| B;", "A"],
    ["A; B;\n\n|", "B"],
    ["A;\n|\nB", "A"],
    ["A\n;|\nB", "A"],
    ["A;\n|  B", "B"],
    ["A;\r\n-- about| B\r\nB", undefined],
    ["A;\n-- B|", undefined],
    ["A;\n|-- B", undefined],
    ["A; -- B|", undefined],
    ["A;\n-- B\n|", undefined],
    ["A\n-- B|", undefined],
    ["A\n/* B|; */\n;", undefined],
    ["/* A|\n */ B", undefined],
    ["A;| -- B", "A"],
    ["A\n-- a| part of\nA;", "A\n-- a part of\nA"],
    ["-- about A\n| A", "A"],
    ["|\nA ';' x; B", "A ';' x"],
    ["-- only| a comment", undefined],
  ])("find the statement at the cursor of %j", async (marked, expected) => {
    const { statements } = await ask<EditorStatements>("statements", marked);
    expect(statements.map(({ from, to }) => marked.replace("|", "").slice(from, to))[0]).toBe(expected);
  });

  it.each([
    ["SELECT größe FROM root.a WHERE s = '😀';\r\nSELECT s\r\nFORM root.a;", ["FORM"]],
    ["SELECT s FROM;", [""]],
    ["SELECT s FROM ", []],
    ["SELECT s FRO", []],
    ["SELECT s FROM root.", []],
    ["SELECT s FROM root.a WHERE s = 'op", []],
  ])("locate the errors of %j, except at an unfinished end", async (text, expected) => {
    const { statements } = await ask<EditorStatements>("statements", text);
    expect(statements.flatMap(({ problem }) => (problem ? text.slice(problem.from, problem.to) : []))).toEqual(
      expected,
    );
  });

  it.each([
    ["SELECT * FROM root.|", ["home", "odd"]],
    ["SELECT * FROM root.home.K|", ["kitchen"]],
    ["SELECT * FROM |", ["root."]],
    ["SHOW VERSION; SELECT avg(te|) FROM root.home.kitchen; SELECT 1 FROM root.odd", ["root.", "temperature"]],
    ["SELECT kitchen.gr| FROM root.home", ["größe"]],
    ['SELECT * FROM root.odd.d, root.home.** WHERE a = "b" AND te|', ["root.", "temperature"]],
    ["INSERT INTO root.home.kitchen(time, te|", ["temperature"]],
    ['SELECT * FROM root.odd.d."<i|', [`"${MARKUP}"`]],
  ])("complete the names of %j", async (marked, expected) => {
    const { options } = await ask<EditorCompletions>("complete", marked);
    expect(options.filter(({ type }) => type === "name").map(({ label }) => label)).toEqual(expected);
  });

  it("state their limits", async () => {
    const { options, note } = await ask<EditorCompletions>("complete", "SHOW TIMESERIES root.odd.many.|");
    expect([options.length, note]).toEqual([200, expect.stringContaining("first 200 names")]);
    for (const text of ["a;".repeat(1001), "a".repeat(2 ** 20 + 1)])
      expect(await ask("statements", text)).toMatchObject({
        error: { code: "REQUEST_INVALID", message: expect.stringContaining("the limit is") },
      });
  });
});

describe.skipIf(!hasChromium)("the SQL editor", () => {
  it("lets a query be written, run and read by keyboard only", async () => {
    const page = await openSql(cluster, { viewport: { width: 360, height: 740 } });
    await editor(page).waitFor();
    const accept = async (typed: string, name: string): Promise<void> => {
      await page.keyboard.type(typed);
      await page.getByRole("option", { name, exact: true, selected: true }).waitFor();
      await page.keyboard.press("Tab");
    };
    await accept("sel", "SELECT");
    await accept(" * FROM root.ho", "home");
    await accept(".", "kitchen");
    await accept(" WHERE temp", "temperature");
    await page.keyboard.type(" > 22");
    await page.keyboard.press("ControlOrMeta+Enter");
    await page.getByRole("status").getByText("1 row").waitFor();
    for (let presses = 0; (await page.getByRole("grid").and(page.locator(":focus")).count()) === 0; presses++) {
      expect(presses).toBeLessThan(15);
      await page.keyboard.press("Tab");
    }
    await page.keyboard.press("End");
    await page.getByRole("gridcell", { name: "22.5", selected: true }).waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(360);
  });

  it("underlines errors while typing and after running, and shows markup as text", async () => {
    const page = await openSql(cluster, { expectedErrors: [REFUSED] });
    await write(page, `SELECT größe FROM root.home.kitchen; -- 😀\r\nSHOW '${MARKUP}';\r\nSELECT s FROM`);
    await expect.poll(() => underlined(page)).toEqual([`'${MARKUP}'`]);
    await page.locator(".cm-lintRange-error").hover();
    await page.locator(".cm-tooltip-lint").getByText("<img src=x").waitFor();
    await run(page, "SELECT größe FROM root.home.kitchen; -- 😀\r\nSHOW VERSION;\r\nSELECT s FRO", "Run all");
    await output(page).getByRole("alert").getByText("Line 3").waitFor();
    await expect.poll(() => underlined(page)).toEqual(["FRO"]);
    await write(page, "SELECT * FROM root.odd.d");
    await page.keyboard.type(".");
    await page.getByRole("option", { name: MARKUP }).click();
    await run(page, `SELECT "${MARKUP}" FROM root.odd.d`);
    await expect.poll(() => cells(page)).toContain(MARKUP);
    await button(page, "History").click();
    await page.getByRole("dialog").getByText(MARKUP).waitFor();
    expect(await page.locator('img[src="x"]').count()).toBe(0);
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  it("offers examples that fit the data, and keeps a searchable history", async () => {
    const page = await openSql(cluster);
    await page.getByRole("button", { name: /Its newest rows.*root.home.kitchen/ }).click();
    await button(page, "Run").click();
    await expect.poll(() => cells(page)).toContain("22.5");
    await run(page, "SHOW DATABASES");
    await expect.poll(() => cells(page)).toContain("root.home");
    await page.reload();
    await button(page, "History").click();
    await page.keyboard.type("kitchen desc");
    const entries = page.getByRole("dialog").getByRole("button", { name: /^S/ });
    await expect.poll(() => entries.count()).toBe(1);
    await entries.click();
    await expect.poll(() => tabs(page)).toEqual(["SHOW DATABASES", expect.stringContaining("ORDER BY TIME DESC")]);
    await button(page, "History").click();
    await button(page, "Clear history").click();
    await page.getByText("The history is empty").waitFor();
  });

  it("keeps tabs through a reload, shares them with a second browser tab, and reopens a closed one", async () => {
    const page = await openSql(cluster);
    await write(page, "-- first\nSHOW VERSION");
    await page.reload();
    const second = await page.context().newPage();
    await second.goto(page.url());
    await button(second, "New tab").click();
    await write(second, "-- second");
    await write(page, "-- changed");
    for (const each of [page, second]) await expect.poll(() => tabs(each)).toEqual(["changed", "second"]);
    await button(page, "Close tab").click();
    await expect.poll(() => tabs(second)).toEqual(["second"]);
    await button(page, "Reopen tab").click();
    await expect.poll(() => tabs(second)).toEqual(["second", "changed"]);
    await second.close();
    for (let count = 2; count <= 20; count++) await button(page, "New tab").press("Enter");
    await page.getByText("At most 20 tabs").waitFor();
  });

  it("fills a new tab from a link and runs nothing, and says when it cannot store text", async () => {
    const page = await openSql(cluster, { permissions: ["clipboard-read"] });
    const sql = "INSERT INTO root.linked.d(time, s) VALUES (1, 'ä & #+%')";
    await write(page, sql);
    await button(page, "Copy link").click();
    const link = await page.evaluate<string>("navigator.clipboard.readText()");
    await write(page, "-- mine");
    await page.goto(link);
    await expect.poll(() => tabs(page)).toEqual(["mine", sql]);
    await page.getByText("Nothing has run in this tab yet").waitFor();
    await page.goto(consoleUrl(cluster, { fragment: "#/explorer?series=root.home.kitchen.temperature" }));
    await page.getByText("Show the SQL").click();
    await page.getByRole("link", { name: "Open in the SQL page" }).click();
    await expect.poll(() => tabs(page)).toEqual(["mine", sql, expect.stringContaining("SELECT")]);
    await page.getByText("Nothing has run in this tab yet").waitFor();
    expect(await execute(cluster, "SHOW DATABASES")).not.toContain("linked");
    // Fills the storage to the last character.
    await page.evaluate(`for (let size = 1 << 22; size >= 1; size >>= 1)
      try { localStorage.setItem("filler", (localStorage.getItem("filler") ?? "") + "x".repeat(size)); } catch {}`);
    await write(page, `-- ${"more ".repeat(200)}`);
    await page.getByRole("alert").getByText("cannot store your tabs").waitFor();
  });

  it("keeps passwords out of storage and links, and everything else in", async () => {
    const page = await openSql(cluster, { permissions: ["clipboard-read"], expectedErrors: [REFUSED] });
    const kept = ["SELECT user FROM root.a.password WHERE user = 'jo';", "GRANT USER jo PRIVILEGES 'ALL' ON root.a;"];
    const lines = [
      "CREATE USER joanna 'first-secret';",
      "alter user joanna\n  set password 'a;secret';",
      "CRAETE USER jo 'secret';",
      "CREATE USR jo secret;",
      "CREATE USER 'secret';",
      "CREATE /* new */ USER jo 'secret';",
      "-- CREATE USER jo 'secret'",
      ...kept,
      "SELECT * FROM root.a\nCREATE USER jo 'secret';",
      "CREATE USER jo 'it's a; secret",
    ];
    await run(page, lines.join("\n"), "Run all");
    await page.getByText("The script stopped at statement").waitFor();
    await button(page, "Copy link").click();
    await button(page, "Close tab").click();
    await button(page, "Reopen tab").click();
    for (const text of [await stored(page), await page.evaluate<string>("navigator.clipboard.readText()")]) {
      expect(text).toContain("joanna");
      expect(text).not.toContain("secret");
    }
    for (const line of kept) expect(await stored(page)).toContain(line);
  });
});
