/** Who can reach the console, before and after root gets its password. The node accepts both TLS and plain HTTP. */

import { once } from "node:events";
import { createServer } from "node:http";
import { killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { freePort } from "@ringtide/testkit/testing";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { localCertificateFiles } from "../../support/tls.ts";
import { wallClockOptions } from "../../support/wall-clock.ts";
import { send, urlOf } from "../http/support.ts";
import {
  accessibilityProblems,
  expectErrors,
  hasChromium,
  logIn,
  NODE_DOWN,
  openConsole,
  screenshot,
} from "./support.ts";

const PASSWORD = "a secret";
const fragment = "#/sql";
/** The node treats a request that has passed a proxy as one from another machine. */
const ANOTHER_MACHINE = { host: "testhost", extraHTTPHeaders: { "x-forwarded-for": "10.0.0.9" } };

let cluster: LocalClusterState;

/** Sends a statement as the console does, and returns the status. */
const statusOf = (page: Page, sql: string): Promise<number> =>
  page.evaluate(
    `fetch("sql", { method: "POST", body: ${JSON.stringify(sql)}, headers: { "ringtide-console": "1" } }).then((r) => r.status)`,
  );

/** Serves an empty page on another port of this machine, to which the browser therefore sends the node's cookie too. */
async function foreignOrigin(): Promise<string> {
  const port = await freePort();
  const server = createServer((_, response) => response.setHeader("content-type", "text/html").end("<body>"));
  await once(server.listen(port, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${port}`;
}

/** Opens the foreign page, and checks that the node refuses each kind of request that it can send. */
async function expectRefusals(page: Page, origin: string): Promise<void> {
  const node = urlOf(cluster);
  const q = "CREATE DATABASE root.foreign";
  expectErrors(page, /status of 403|CORS policy|net::ERR_(FAILED|BLOCKED)|frame-ancestors|X-Frame-Options/);
  await page.goto(origin);
  const add = (tag: string, fields: object) =>
    `document.body.appendChild(Object.assign(document.createElement("${tag}"), ${JSON.stringify(fields)}))`;
  const outcome = (element: string) =>
    page.evaluate(`new Promise((end) => Object.assign(${element}, { onload: end, onerror: end })).then((e) => e.type)`);
  const post = (options: object) =>
    `fetch("${node}/sql", ${JSON.stringify({ method: "POST", body: q, credentials: "include", ...options })})`;

  expect(await page.evaluate(`${post({ headers: { "ringtide-console": "1" } })}.catch(String)`)).toMatch(/TypeError/);
  // The page cannot read these responses, but the debugger sees their status.
  const { promise: statuses, resolve } = Promise.withResolvers<number[]>();
  const seen: number[] = [];
  const debug = await page.context().newCDPSession(page);
  debug.on("Network.responseReceivedExtraInfo", ({ statusCode, headers }) => {
    if (headers["content-type"] === "application/json" && seen.push(statusCode) === 3) resolve(seen);
  });
  await debug.send("Network.enable");
  await page.evaluate(`${post({ mode: "no-cors" })}.catch(String)`);
  expect(await outcome(add("script", { src: `${node}/console/session` }))).toBe("error");
  expect(await outcome(add("img", { src: `${node}/sql?q=SHOW+DATABASES` }))).toBe("error");
  expect(await statuses).toEqual([403, 403, 403]);

  await outcome(add("iframe", { src: `${node}/` }));
  expect(page.frames().map((frame) => frame.url())).toEqual([`${origin}/`, "chrome-error://chromewebdata/"]);

  // The form leads to a page without an icon.
  expectErrors(page, /status of 404.*favicon/);
  const form = { method: "POST", action: `${node}/sql`, innerHTML: `<input name="q" value="${q}">` };
  await page.evaluate(`${add("form", form)}.submit()`);
  await page.getByText(`the request comes from a web page of ${origin}`).waitFor();
}

// The tests share the cluster in this order: first a user gets a password, then root.
describe.skipIf(!hasChromium)("the console", () => {
  beforeAll(async () => {
    cluster = await startTestCluster({ nodes: 1, flags: { tls: "optional", ...(await localCertificateFiles()) } });
  });

  afterAll(() => endTestCluster(cluster));

  it("without passwords refuses a foreign page and its frame", async () => {
    const origin = await foreignOrigin();
    await expectRefusals(await openConsole(cluster, { fragment, otherOrigins: [origin] }), origin);
    expect((await send(`${urlOf(cluster)}/sql`, "SHOW DATABASES")).text).not.toContain("root.foreign");
  });

  it.each([
    ["a foreign name that resolves to the node", { host: "rebound.test" }, "does not answer to the name rebound.test"],
    ["another machine", ANOTHER_MACHINE, "this node serves only its own machine"],
  ])("without passwords refuses %s, and says what to do", async (_, options, reason) => {
    const page = await openConsole(cluster, { ...options, expectedErrors: [/status of 403/] });
    await page.getByRole("alert").getByText(reason).waitFor();
    await page.getByText("ALTER USER root SET PASSWORD 'a long password'").waitFor();
    expect(await statusOf(page, "SHOW DATABASES")).toBe(403);
    expect(await accessibilityProblems(page)).toEqual([]);
  });

  it("lets another machine log in as a user with a password, but not with root's initial one", async () => {
    expect((await send(`${urlOf(cluster)}/sql`, `CREATE USER ann '${PASSWORD}'`)).status).toBe(200);
    const page = await openConsole(cluster, { ...ANOTHER_MACHINE, fragment, expectedErrors: [/status of 40[13]/] });
    await page.getByLabel("User", { exact: true }).fill("root");
    await page.getByLabel("Password", { exact: true }).fill("root");
    await page.keyboard.press("Enter");
    await page.getByRole("alert").getByText("has its initial password").waitFor();
    expect(await statusOf(page, "SHOW DATABASES")).toBe(401);
    await logIn(page, "ann", PASSWORD);
  });

  it("warns that there are no passwords, and asks for one once it is set", async () => {
    const page = await openConsole(cluster, { fragment, expectedErrors: [/status of 401/] });
    const warning = page.getByText("This cluster has no passwords");
    await warning.click();
    await page.getByText("ALTER USER root SET PASSWORD 'a long password'").waitFor();
    expect(await statusOf(page, `ALTER USER root SET PASSWORD '${PASSWORD}'`)).toBe(200);
    await logIn(page, "root", PASSWORD);
    expect(await warning.count()).toBe(0);
  });

  it("refuses a foreign page in a browser that is logged in", async () => {
    const origin = await foreignOrigin();
    const page = await openConsole(cluster, { fragment, otherOrigins: [origin] });
    await logIn(page, "root", PASSWORD);
    await expectRefusals(page, origin);
  });

  it("keeps the cookie of a TLS connection from plain HTTP", async () => {
    const [plain, secure] = [urlOf(cluster), urlOf(cluster).replace("http:", "https:")];
    const page = await openConsole(cluster, {
      host: "testhost",
      ignoreHTTPSErrors: true,
      otherOrigins: [secure.replace("127.0.0.1", "testhost")],
    });
    for (const origin of [secure, plain]) {
      await page.goto(`${origin.replace("127.0.0.1", "testhost")}/${fragment}`);
      await logIn(page, "root", PASSWORD);
      expect(await statusOf(page, "SHOW DATABASES")).toBe(200);
    }
    const cookies = (await page.context().cookies()).map(({ name, secure }) => [name, secure]);
    const { port } = new URL(plain);
    expect(Object.fromEntries(cookies)).toEqual({ [`__Host-ringtide-${port}`]: true, [`ringtide-${port}`]: false });
  });

  it("ends a login after a day without use, and keeps its page only for the same user", async () => {
    const link = "#/connect?program=MQTT";
    const page = await openConsole(cluster, { fragment: link, expectedErrors: [NODE_DOWN, /status of (401|503)/] });
    await logIn(page, "root", PASSWORD);
    for (const [days, user, expected] of [
      [1, "root", link],
      [2, "ann", "#/connect"],
    ] as const) {
      await killNode(cluster.directory, 1);
      vi.stubEnv("NODE_OPTIONS", wallClockOptions(Date.now() + days * 25 * 3_600_000));
      await restartNode(cluster.directory, 1).finally(() => vi.unstubAllEnvs());
      await page.getByRole("alert").getByText("Your login has expired").waitFor();
      expect(await statusOf(page, "SHOW DATABASES")).toBe(401);
      await screenshot(page, "login-expired");
      await logIn(page, user, PASSWORD);
      expect(await page.evaluate("location.hash")).toBe(expected);
    }
  });
});
