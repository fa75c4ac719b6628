/** The console of a cluster with passwords: logins, privileges and downloads. */
import { readFileSync } from "node:fs";
import { killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import type { ConsoleDownload, ConsoleSession } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { type Answer, basic, send, UNCOMPRESSED, urlOf } from "../http/support.ts";
import {
  accessibilityProblems,
  consoleUrl,
  expectErrors,
  hasChromium,
  logIn,
  NODE_DOWN,
  openConsole,
} from "./support.ts";

const PASSWORD = "a secret";
const CONSOLE = { "ringtide-console": "1" };
const SELECT = "SELECT s FROM root.a.d";
const fragment = "#/sql";

let cluster: LocalClusterState;

const call = (path: string, body?: object | string, headers: Record<string, string> = CONSOLE): Promise<Answer> =>
  send(`${urlOf(cluster)}/${path}`, typeof body === "object" ? JSON.stringify(body) : body, headers);

async function asRoot(sql: string): Promise<string> {
  const { status, text } = await call("sql", sql, basic("root", PASSWORD));
  expect(status, text).toBe(200);
  return text;
}

async function createUser(name: string, privileges?: string): Promise<void> {
  await asRoot(`CREATE USER "${name}" '${PASSWORD}'`);
  if (privileges !== undefined) await asRoot(`GRANT USER "${name}" PRIVILEGES ${privileges} ON root`);
}

/** Logs in without a browser, and returns the headers that the console would send. */
async function headersOf(user: string): Promise<Record<string, string> & { readonly cookie: string }> {
  const { status, text, headers } = await call("console/login", { user, password: PASSWORD });
  expect(status, text).toBe(200);
  return { ...CONSOLE, cookie: headers.get("set-cookie")?.split(";")[0] ?? "" };
}

const sessionOf = async (headers: Record<string, string>): Promise<ConsoleSession> =>
  JSON.parse((await call("console/session", undefined, headers)).text) as ConsoleSession;

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const pagesOf = (page: Page) => page.getByRole("navigation", { name: "Pages" }).getByRole("link").allInnerTexts();

beforeAll(async () => {
  cluster = await startTestCluster();
  expect((await call("sql", `ALTER USER root SET PASSWORD '${PASSWORD}'`, {})).status).toBe(200);
  await asRoot("INSERT INTO root.a.d(time, s) VALUES (1, '=1+1')");
  await createUser("nobody");
});

afterAll(() => endTestCluster(cluster));

describe.skipIf(!hasChromium)("the login form", () => {
  it("refuses a wrong password, and logs in and out by keyboard", async () => {
    const page = await openConsole(cluster, { fragment, expectedErrors: [/status of 401.*console\/login/] });
    await page.locator("input[name=user]:focus").waitFor();
    await page.keyboard.type("root");
    await page.keyboard.press("Tab");
    await page.keyboard.type(`${PASSWORD}x\n`);
    await page.getByRole("alert").getByText("The user or the password is wrong").waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
    await page.keyboard.type(`${PASSWORD}\n`);
    await page.getByRole("heading", { name: "SQL", exact: true }).waitFor();
    // The editor loads later and takes the focus, which would send the key for the logout to it.
    await page.locator(".cm-content:focus").waitFor();
    const name = `ringtide-${new URL(page.url()).port}`;
    const cookies = await page.context().cookies();
    expect(cookies).toMatchObject([{ name, httpOnly: true, sameSite: "Strict", secure: false }]);
    // A call of the page may be on its way during the logout.
    expectErrors(page, /status of 401/);
    await button(page, "Log out").press("Enter");
    await button(page, "Log in").waitFor();
    expect(await page.context().cookies()).toEqual([]);
    await page.getByRole("alert").waitFor({ state: "detached" });
    expect((await call("sql", SELECT, { ...CONSOLE, cookie: `${name}=${cookies[0]?.value}` })).status).toBe(401);
  });

  it("leads to an overview that shows a sender's wrong password as a note", async () => {
    expect((await call("write?db=a", "m v=1", basic("stranger", "wrong"))).status).toBe(401);
    const page = await openConsole(cluster);
    await logIn(page, "root", PASSWORD);
    await page.locator(".notice.info", { hasText: "sender-refused" }).first().waitFor();
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  it("returns when the password changes", async () => {
    await createUser("ann", "READ_TIMESERIES");
    const page = await openConsole(cluster, { fragment, expectedErrors: [/status of 401/] });
    await logIn(page, "ann", PASSWORD);
    await asRoot("ALTER USER ann SET PASSWORD 'another one'");
    await page.getByRole("alert").getByText("your password has changed").waitFor();
    await logIn(page, "ann", "another one");
  });

  it("says so if the browser does not keep the cookie", async () => {
    const page = await openConsole(cluster, { fragment });
    await page.route("**/console/session", async (route) => {
      await page.context().clearCookies();
      await route.continue();
    });
    await page.getByLabel("User", { exact: true }).fill("root");
    await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
    await page.keyboard.press("Enter");
    await page.getByRole("alert").getByText("allow cookies for this site").waitFor();
    await page.unrouteAll({ behavior: "wait" });
  });

  it("works over plain HTTP from another machine, and shows a name with HTML as text", async () => {
    const name = "<img src=x onerror=alert(1)>";
    await createUser(name);
    const extraHTTPHeaders = { "x-forwarded-for": "10.0.0.9" };
    const page = await openConsole(cluster, { fragment: "#/tasks", host: "db.test", extraHTTPHeaders });
    await page.getByText("the password is sent in plain text").waitFor();
    await logIn(page, name, PASSWORD);
    await page.getByText(name, { exact: true }).waitFor();
    await page.getByText(`GRANT USER "${name}"`).waitFor();
    expect(await page.locator("img[src=x]").count()).toBe(0);
  });

  it("offers a user only what the privileges allow", async () => {
    const page = await openConsole(cluster, { fragment: "#/overview" });
    await logIn(page, "nobody", PASSWORD);
    await page.getByText("This page needs the privilege MONITOR").waitFor();
    expect(await pagesOf(page)).toEqual(["Dashboards", "Explorer", "SQL", "Alerts", "Deletions", "Import", "Connect"]);
  });

  it("keeps the logins of three nodes on one host apart", async () => {
    const page = await openConsole(cluster, { fragment, expectedErrors: [/status of 401/] });
    for (const node of [1, 2, 3]) {
      await page.goto(consoleUrl(cluster, { node, fragment }));
      await logIn(page, "root", PASSWORD);
    }
    const cookies = await page.context().cookies();
    expect(new Set(cookies.flatMap(({ name, value }) => [name, value])).size).toBe(6);
    await button(page, "Log out").click();
    await button(page, "Log in").waitFor();
    await page.goto(consoleUrl(cluster, { fragment }));
    await button(page, "Log out").waitFor();
  });
});

describe("the cookie", () => {
  it("counts only with the console's header, which turns off basic authentication and its dialog", async () => {
    const headers = await headersOf("root");
    const cached = { ...CONSOLE, ...basic("root", PASSWORD) };
    const answers = await Promise.all(
      [headers, { cookie: headers.cookie }, cached].map((as) => call("sql", SELECT, as)),
    );
    expect(answers.map((answer) => [answer.status, answer.headers.has("www-authenticate")])).toEqual([
      [200, false],
      [401, true],
      [401, false],
    ]);
    for (const as of [{ cookie: headers.cookie }, cached])
      expect(Object.keys(await sessionOf(as))).toEqual(["release"]);
    expect((await call("console/login", { user: "root", password: PASSWORD }, {})).status).toBe(400);
    for (const body of ["[]", "{", { user: 1 }]) expect((await call("console/login", body)).status).toBe(400);
  });

  it("gives the reports only to a user with MONITOR", async () => {
    await createUser("monitor", "MONITOR");
    const callers = [CONSOLE, await headersOf("nobody"), await headersOf("monitor")];
    for (const name of ["cluster", "history", "usage", "queries", "tasks", "protocols"]) {
      const answers = await Promise.all(callers.map((as) => call(`console/${name}`, undefined, as)));
      expect([name, ...answers.map(({ status }) => status)]).toEqual([name, 401, 403, 200]);
    }
  });

  it("does not let a user with MONITOR cancel queries, and ends when the user is dropped", async () => {
    await createUser("watcher", "MONITOR");
    const watcher = await headersOf("watcher");
    expect((await sessionOf(watcher)).login?.may).toEqual({ monitor: true, listQueries: true, cancelQueries: false });
    expect((await call("sql", "KILL ALL QUERIES", watcher)).status).toBe(403);
    await asRoot("DROP USER watcher");
    await createUser("watcher");
    expect((await sessionOf(watcher)).login).toBeUndefined();
  });

  it("is audited at the form only, and its errors do not count against the protocol", async () => {
    const lines = () => readFileSync(cluster.nodes[0]?.logFile ?? "", "utf8").split("\n");
    const audited = (user: string) => lines().filter((line) => line.includes("audit: log-in") && line.includes(user));
    const counters = async () =>
      (await call("metrics", undefined, basic("root", PASSWORD))).text.match(/^ringtide_protocol_refused.*/gm);
    await createUser("polling");
    const before = await counters();
    expect((await call("console/login", { user: "first-guess", password: "wrong" })).status).toBe(401);
    const headers = await headersOf("polling");
    for (const as of [headers, CONSOLE]) {
      await sessionOf(as);
      expect((await call("sql", "SELEC", as)).status).toBe(as === headers ? 400 : 401);
    }
    expect((await call("console/login", { user: "last-guess", password: "wrong" })).status).toBe(401);
    await eventually("the last refusal is audited", () => audited("last-guess").length === 1);
    const all = audited("");
    expect(all.slice(all.findIndex((line) => line.includes("first-guess")))).toEqual(
      ["first-guess", "polling", "last-guess"].map((user): unknown => expect.stringContaining(user)),
    );
    expect(await counters()).toEqual(before);
  });
});

describe("a download", () => {
  async function prepare(body: object, headers: Record<string, string>): Promise<string> {
    const { status, text } = await call("console/download", body, headers);
    expect(status, text).toBe(200);
    return (JSON.parse(text) as ConsoleDownload).url;
  }
  const get = (url: string) => call(url, undefined, {});

  it("is a file that can be fetched once, in which a formula stays text", async () => {
    const url = await prepare({ q: SELECT, zone: "+01:00", for_spreadsheets: false }, await headersOf("root"));
    const { text, headers } = await get(url);
    expect(text).toMatch(/^Time,root.a.d.s\r?\n1970-01-01T01:00:00.001\+01:00,"?'=1\+1/);
    expect(headers.get("content-disposition")).toMatch(/^attachment; filename="ringtide-\d{8}T\d{6}Z.csv"$/);
    expect((await get(url)).status).toBe(403);
  });

  it("refuses changes, bad parameters, and too many that have not started", async () => {
    const headers = await headersOf("nobody");
    const status = async (body: object) => (await call("console/download", body, headers)).status;
    const bodies = [{ q: "DELETE DATABASE root.a" }, { q: "SELEC" }, {}, { q: SELECT, zome: "UTC" }];
    for (const body of [...bodies, { q: SELECT, zone: "Mars" }]) expect(await status(body)).toBe(400);
    // The URLs expire, so a slow machine needs more of them.
    await eventually("the limit is reached", async () => (await status({ q: SELECT })) === 503);
  });

  it("uses the user's current privileges and password", async () => {
    await createUser("reader", "READ_TIMESERIES");
    const headers = await headersOf("reader");
    const [first, second] = [await prepare({ q: SELECT }, headers), await prepare({ q: SELECT }, headers)];
    await asRoot("REVOKE USER reader PRIVILEGES READ_TIMESERIES ON root");
    expect(await get(first)).toMatchObject({ status: 403, text: expect.stringContaining("READ_TIMESERIES") as string });
    await asRoot("ALTER USER reader SET PASSWORD 'another one'");
    expect(await get(second)).toMatchObject({ status: 403, text: expect.stringContaining("new password") as string });
  });

  it("ends with the login that prepared it, but not with the user's other logins", async () => {
    const [first, second] = [await headersOf("root"), await headersOf("root")];
    const [ended, kept] = [await prepare({ q: SELECT }, first), await prepare({ q: SELECT }, second)];
    expect((await call("console/logout", {}, first)).status).toBe(200);
    expect(await get(ended)).toMatchObject({ status: 403, text: expect.stringContaining("has ended") as string });
    expect((await get(kept)).status).toBe(200);
  });

  it("ends its query when it is canceled", async () => {
    const q = "SELECT count(s) FROM root.a.d GROUP BY ([0, 900000), 1ms)";
    const isRunning = async () => (await asRoot("SHOW QUERIES")).includes("900000");
    const response = await fetch(`${urlOf(cluster)}/${await prepare({ q }, await headersOf("root"))}`, {
      headers: UNCOMPRESSED,
    });
    expect(await isRunning()).toBe(true);
    await response.body?.cancel();
    await eventually("the query has ended", async () => !(await isRunning()));
  });
});

describe.skipIf(!hasChromium)("a login", () => {
  it("survives kill -9 of its node, and the loss of the majority", async () => {
    const page = await openConsole(cluster, { fragment, expectedErrors: [NODE_DOWN, /status of 503/] });
    await logIn(page, "root", PASSWORD);
    await killNode(cluster.directory, 1);
    const banner = page.getByText("The page continues by itself");
    await banner.waitFor();
    await restartNode(cluster.directory, 1);
    await banner.waitFor({ state: "detached" });
    await button(page, "Log out").waitFor();

    const [{ name, value } = { name: "", value: "" }] = await page.context().cookies();
    const ports = async () =>
      (await sessionOf({ ...CONSOLE, cookie: `${name}=${value}` })).login?.nodes.map((node) => node.ports.http?.port);
    await eventually("the node knows all ports", async () => (await ports())?.includes(undefined) === false);
    for (const node of [2, 3]) await killNode(cluster.directory, node);
    expect((await ports())?.toSorted()).toEqual(cluster.nodes.map(({ http = "" }) => Number(http.split(":")[1])));
    await page.reload();
    await button(page, "Log out").waitFor();
    // The overview is needed most now, also by a user who has yet to log in.
    await eventually("a new login gets the report", async () => {
      const { headers } = await call("console/login", { user: "root", password: PASSWORD });
      const cookie = headers.get("set-cookie")?.split(";")[0] ?? "";
      return (await call("console/cluster", undefined, { ...CONSOLE, cookie })).status === 200;
    });
  });
});
