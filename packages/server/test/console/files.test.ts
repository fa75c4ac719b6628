import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { HttpRequest } from "@ringtide/http";
import { expect, it, onTestFinished } from "vitest";
import { consoleFileRoutes, consoleUrl } from "../../src/console/files.ts";

it("/ names the command that builds a missing console, and serves each new build without a restart", async () => {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-console-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const route = consoleFileRoutes(directory).find(({ path }) => path === "/");
  const get = async (headers: Readonly<Record<string, string | undefined>> = {}) =>
    route?.handle({ header: (name) => headers[name] } as HttpRequest);
  expect(await get()).toMatchObject({ status: 503, body: expect.stringContaining("npm run build:console") });

  let etag: string | undefined;
  for (const text of ["one", "two"]) {
    writeFileSync(join(directory, "new"), text);
    renameSync(join(directory, "new"), join(directory, "index.html"));
    const response = await get({ "if-none-match": etag });
    expect(response).toMatchObject({ status: 200, body: Buffer.from(text) });
    etag = response?.headers?.["etag"];
  }
});

it.each([
  ["10.0.0.7", "db1", "off", "http://10.0.0.7:18080/"],
  ["0.0.0.0", "db1", "optional", "http://db1:18080/"],
  ["::", "fd00::1", "required", "https://[fd00::1]:18080/"],
  ["::1", "db1", "off", "http://[::1]:18080/"],
] as const)("the log has a usable URL for a node that listens on %s", (host, clusterRpcIp, tls, url) => {
  expect(consoleUrl({ host, port: 18080 }, { clusterRpcIp, tls })).toBe(url);
});
