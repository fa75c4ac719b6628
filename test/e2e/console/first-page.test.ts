/** The files of the console, as a browser and a cache receive them. */
import { readdirSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import { beforeAll, describe, expect, it } from "vitest";
import { CHECKOUT_CONSOLE } from "../../../scripts/distribution/console.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { accessibilityProblems, consoleUrl, expectErrors, hasChromium, openConsole } from "./support.ts";

let cluster: LocalClusterState;

beforeAll(async () => {
  cluster = await sharedCluster();
});

const get = (path: string, headers: Record<string, string> = {}, node = 1): Promise<Response> =>
  fetch(`${consoleUrl(cluster, { node })}${path}`, { headers });

describe("the files of the console", () => {
  it("are all served, and take at most 300 KB compressed", async () => {
    const names = readdirSync(CHECKOUT_CONSOLE).filter((name) => !/[.](gz|tmp)$/.test(name));
    expect(names).toContain("sql.js");
    let bytes = 0;
    for (const path of names.map((name) => (name === "index.html" ? "" : `console/${name}`))) {
      const [packed, plain] = [await get(path), await get(path, { "accept-encoding": "gzip;q=0, br" })];
      const encodings = [packed, plain].map(({ headers }) => headers.get("content-encoding"));
      expect([path, packed.status, ...encodings]).toEqual([path, 200, "gzip", null]);
      expect(await packed.text()).toBe(await plain.text());
      bytes += Number(packed.headers.get("content-length"));
    }
    console.log(`all files of the console: ${bytes} bytes`);
    expect(bytes).toBeLessThanOrEqual(300_000);
  });

  it("allow only the node's own scripts, and no frame around them", async () => {
    const headers = Object.fromEntries((await get("")).headers);
    expect(headers).toMatchObject({
      "content-type": "text/html; charset=utf-8",
      "x-content-type-options": "nosniff",
      "x-frame-options": "DENY",
      "referrer-policy": "same-origin",
    });
    expect(headers["content-security-policy"]?.split("; ")).toEqual(
      expect.arrayContaining(["default-src 'none'", "script-src 'self'", "frame-ancestors 'none'"]),
    );
  });

  it("are not sent again to a browser that has them from any node", async () => {
    const { headers } = await get("console/app.js");
    expect([headers.get("cache-control"), headers.get("vary")]).toEqual(["no-cache", "Accept-Encoding"]);
    const etag = headers.get("etag") ?? "";
    expect((await get("console/app.js", { "if-none-match": `"other", W/${etag}` }, 2)).status).toBe(304);
    expect((await get("console/app.css", { "if-none-match": etag })).status).toBe(200);
    expect((await get("console/app.js", { "if-none-match": etag, "accept-encoding": "identity" })).status).toBe(200);
  });

  it("are one entry in the list of pages", async () => {
    const text = await (await get("nothing")).text();
    expect(text).toMatch(/ \/(,|$)/m);
    expect(text).not.toContain("/console/");
  });
});

describe.skipIf(!hasChromium)("the first page", () => {
  it("takes at most 100 KB as transferred", async () => {
    const page = await openConsole(cluster, { fragment: "#/overview" });
    await page.getByRole("link", { name: "SQL", exact: true }).waitFor();
    const entries = await page.evaluate<{ name: string; transferSize?: number }[]>(
      "performance.getEntries().map((entry) => entry.toJSON())",
    );
    expect(entries.map(({ name }) => name)).toContain(`${consoleUrl(cluster)}console/app.js`);
    const bytes = entries.reduce((sum, { transferSize = 0 }) => sum + transferSize, 0);
    console.log(`first page of the console: ${bytes} bytes`);
    expect(bytes).toBeGreaterThan(10_000);
    expect(bytes).toBeLessThanOrEqual(100_000);
  });

  it("works over plain HTTP after a reload, and runs no inline script", async () => {
    const page = await openConsole(cluster, { host: "testhost", fragment: "#/connect" });
    await page.reload();
    await page.getByRole("link", { name: "SQL", exact: true }).waitFor();
    expect(await page.evaluate("isSecureContext")).toBe(false);
    expectErrors(page, /inline.*Content Security Policy/);
    await page.evaluate(`document.body.append(Object.assign(document.createElement("script"), { text: "ran = 1" }))`);
    expect(await page.evaluate("typeof ran")).toBe("undefined");
    await page.evaluate(`document.querySelector("main").append(document.createElement("button"))`);
    expect(await accessibilityProblems(page)).toContainEqual(expect.stringMatching(/^button-name/));
  });
});
