/** The console with TLS, and in a browser on another machine. The machines are two network namespaces. */
import { readFileSync, rmSync } from "node:fs";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { canTest } from "../../robustness/support/capabilities.ts";
import { MachinePair } from "../../robustness/support/namespaces.ts";
import { launchChromium } from "../../support/chromium.ts";
import { temporaryDirectory } from "../../support/scripts.ts";
import { SECURED_ROOT, sharedCluster } from "../../support/shared-cluster.ts";
import { localCertificateFiles } from "../../support/tls.ts";
import { PORTS, Programs, prints } from "../access/listeners/programs.ts";
import { button, cells, run } from "./sql-support.ts";
import { hasChromium, logIn, openConsole, openUrl, screenshot } from "./support.ts";
import { card, commandOf, goTo } from "./tables.ts";

const LOGGED_OUT = /status of 401/;

/** Logs in, writes, reads, downloads, plots and logs out. Returns the command that Connect shows for curl. */
async function use(page: Page): Promise<string> {
  await logIn(page, "root", SECURED_ROOT.password);
  await goTo(page, "SQL");
  await run(page, "INSERT INTO root.far.d(time, s) VALUES (1, 21.5); SELECT s FROM root.far.d", "Run all");
  await expect.poll(() => cells(page)).toContain("21.5");
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Download CSV").click()]);
  expect(readFileSync(await download.path(), "utf8")).toContain(",21.5");
  await page.goto(new URL("#/explorer?series=root.far.d.s", page.url()).href);
  await page.locator("canvas").first().waitFor();
  await goTo(page, "Connect");
  const command = await commandOf(card(page, "Connect a program"), "/write");
  await button(page, "Log out").click();
  await button(page, "Log in").waitFor();
  expect(await page.context().cookies()).toEqual([]);
  return command;
}

it.skipIf(!hasChromium)("the console works on a node that requires TLS", async () => {
  const cluster = await sharedCluster({ profile: "secured" });
  const page = await openConsole(cluster, { ignoreHTTPSErrors: true, expectedErrors: [LOGGED_OUT] });
  expect(await use(page)).toContain(`--cacert ca.crt "https://${cluster.nodes[0]?.http}/write`);
});

// The tests run in order: root gets its password in the first.
describe.skipIf(!hasChromium || !canTest("the console from another machine", "namespaces"))("another machine", () => {
  let directory: string;
  let machines: MachinePair;
  let programs: Programs;
  let browser: Browser;

  const originOf = (scheme: "http" | "https"): string => `${scheme}://${machines.first.host}:${PORTS.http}`;

  beforeAll(async () => {
    directory = temporaryDirectory();
    machines = await MachinePair.open();
    const { first, second } = machines;
    programs = new Programs(first, directory);
    const files = await localCertificateFiles([first.host]);
    await prints(
      programs.node("start-node.sh", { seed_nodes: "self", tls: "optional", ...files }),
      "ready: clients on",
    );
    const trusts = readFileSync(files.tls_certificate, "utf8");
    browser = await launchChromium(first.host, { through: second.command, trusts });
  });

  afterAll(async () => {
    await browser?.close();
    await programs?.end();
    await machines.close();
    rmSync(directory, { recursive: true });
  });

  it("is refused until root has a password, and then gets the login without a reload", async () => {
    const page = await openUrl(browser, originOf("http"), { expectedErrors: [/status of 403/] });
    await page.getByRole("alert").getByText("this node serves only its own machine").waitFor();
    await screenshot(page, "remote-refused");
    const sql = (await commandOf(page.getByRole("main"))).replace("a long password", SECURED_ROOT.password);
    expect(await programs.run("start-cli.sh", ["-h", machines.first.host, "-e", sql])).toMatchObject({ code: 0 });
    await button(page, "Log in").waitFor();
  });

  it.each(["http", "https"] as const)("uses the console over %s", async (scheme) => {
    const page = await openUrl(browser, originOf(scheme), { expectedErrors: [LOGGED_OUT] });
    await button(page, "Log in").waitFor();
    expect(await page.evaluate("isSecureContext")).toBe(scheme === "https");
    expect(await page.getByText("the password is sent in plain text").count()).toBe(scheme === "https" ? 0 : 1);
    expect(await use(page)).toContain(`"${originOf(scheme)}/write`);
  });
});
