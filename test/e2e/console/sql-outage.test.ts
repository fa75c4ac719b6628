/** The SQL page of a cluster with passwords and nanoseconds, whose serving node dies. */
import { killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import type { Request } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { button, cells, editor, execute, openSql, run, stored, tabs, write } from "./sql-support.ts";
import { consoleUrl, hasChromium, logIn, NODE_DOWN } from "./support.ts";

const LOGGED_OUT = /status of 401/;

const SLOW = "SELECT count(s) FROM root.open.d";

describe.skipIf(!hasChromium)("the SQL page with passwords", () => {
  let cluster: LocalClusterState;

  beforeAll(async () => {
    cluster = await startTestCluster({ flags: { timestamp_precision: "ns" } });
    await execute(
      cluster,
      "INSERT INTO root.open.d(time, s) VALUES (-1, 1), (1700000000123456789, 2)",
      "INSERT INTO root.hidden.d(time, s) VALUES (1, 1)",
      "CREATE USER reader 'password of reader'",
      "GRANT USER reader PRIVILEGES READ_TIMESERIES ON root.open",
      "ALTER USER root SET PASSWORD 'password of root'",
    );
  });

  afterAll(() => endTestCluster(cluster));

  it("shows each user only their own text and the paths that they may read", async () => {
    const page = await openSql(cluster, { expectedErrors: [LOGGED_OUT] });
    await logIn(page, "root", "password of root");
    await run(page, "SELECT s FROM root.open.d");
    await expect
      .poll(() => cells(page))
      .toEqual(["1969-12-31T23:59:59.999999999Z", "1", "2023-11-14T22:13:20.123456789Z", "2"]);
    await button(page, "Log out").click();
    await logIn(page, "reader", "password of reader");
    await page.getByRole("button", { name: /latest values.*root.open.d/ }).waitFor();
    await write(page, "SELECT * FROM root");
    await page.keyboard.type(".");
    await expect.poll(() => page.getByRole("listbox").getByRole("option").allTextContents()).toEqual(["open"]);
    await button(page, "Log out").click();
    await logIn(page, "root", "password of root");
    expect(await editor(page).textContent()).toBe("SELECT s FROM root.open.d");
  });

  it("removes the last user's series from the URL at the logout, also in other tabs and behind Back", async () => {
    const fragment = "#/explorer?series=root.hidden.d.s";
    const page = await openSql(cluster, { fragment, expectedErrors: [LOGGED_OUT] });
    await logIn(page, "root", "password of root");
    expect(page.url()).toContain("root.hidden");
    const other = await page.context().newPage();
    await other.goto(page.url());
    await button(other, "Log out").waitFor();
    await page.goto(consoleUrl(cluster, { fragment: `${fragment}&range=all` }));
    await button(page, "Log out").click();
    await button(page, "Log in").waitFor();
    expect(new URL(page.url()).hash).toBe("#/explorer");
    await logIn(page, "reader", "password of reader");
    await page.goBack();
    await other.getByText("reader", { exact: true }).waitFor();
    for (const tab of [page, other]) await expect.poll(() => tab.evaluate("location.hash")).toBe("#/explorer");
    expect(await page.evaluate('localStorage["ringtide.explorer.reader"] ?? ""')).not.toContain("hidden");
  });

  it("stops a running query at the logout", async () => {
    const page = await openSql(cluster, { expectedErrors: [LOGGED_OUT] });
    await logIn(page, "root", "password of root");
    const isSlow = (request: Request) => request.postData() === SLOW;
    // The request is held, so the query cannot end by itself.
    await page.route("**/sql?*", (route) => (isSlow(route.request()) ? undefined : route.continue()));
    await Promise.all([page.waitForRequest(isSlow), run(page, SLOW)]);
    await Promise.all([page.waitForEvent("requestfailed", isSlow), button(page, "Log out").click()]);
  });

  it("says that a change has an unknown outcome when the node dies, and keeps the text", async () => {
    const page = await openSql(cluster, { expectedErrors: [LOGGED_OUT, NODE_DOWN, /status of 503/] });
    await logIn(page, "root", "password of root");
    // The node dies after it has split the text, and before it answers the statement.
    await page.route("**/sql?*", async (route) => {
      if (route.request().postData()?.startsWith("INSERT") === true) await killNode(cluster.directory, 1);
      await route.continue();
    });
    await run(page, "INSERT INTO root.open.d(time, s) VALUES (5, 5)");
    await page.getByText("The outcome is unknown").waitFor();
    await run(page, "CREATE USER typed_meanwhile 'secret'");
    await page.getByText("Nothing was run").waitFor();
    await expect.poll(() => stored(page)).toContain("typed_meanwhile");
    expect(await stored(page)).not.toContain("secret");
    await restartNode(cluster.directory, 1);
    await page.getByText("which serves this page").waitFor({ state: "detached" });
    expect(await editor(page).textContent()).toBe("CREATE USER typed_meanwhile 'secret'");
  });

  it("takes the tabs along to another node, from any page and after a reload", async () => {
    const page = await openSql(cluster, { node: 3, expectedErrors: [LOGGED_OUT, NODE_DOWN] });
    await logIn(page, "root", "password of root");
    await write(page, "CREATE USER jo 'secret'");
    // Chromium takes minutes to insert so many lines as typed text.
    for (const [title, rest] of [
      ["long", "\n-- line".repeat(13_000)],
      ["ä & #+%", ""],
    ]) {
      await page.goto(
        consoleUrl(cluster, { node: 3, fragment: `#/sql?q=${encodeURIComponent(`-- ${title}${rest}`)}` }),
      );
      await expect.poll(() => tabs(page)).toContain(title);
    }
    await page.getByRole("button", { name: /^CREATE USER/ }).click();
    await page.getByRole("link", { name: "Tasks" }).click();
    // The node learns the addresses of the others after the first request for them.
    await page.waitForResponse(
      async (response) => response.url().endsWith("/session") && !(await response.text()).includes('"ports":{}'),
    );
    await page.reload();
    await page.getByRole("heading", { name: "Tasks", level: 1 }).waitFor();
    await killNode(cluster.directory, 3);
    await page.getByRole("link", { name: "Continue on node 2" }).click();
    await logIn(page, "root", "password of root");
    await page.waitForURL(consoleUrl(cluster, { node: 2, fragment: "#/tasks" }));
    await page.getByRole("link", { name: "SQL", exact: true }).click();
    await page.getByText("still on the previous node: 1 tab").waitFor();
    expect(await tabs(page)).toEqual(["CREATE USER jo /* password not saved */", "ä & #+%"]);
    expect(await editor(page).textContent()).toBe("CREATE USER jo /* password not saved */");
  });
});
