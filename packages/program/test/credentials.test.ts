import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { credentialsOf } from "../src/index.ts";

const TOKEN = "rt_".padEnd(46, "a");

it.each([
  ["s07", "secret", { user: "s07", password: "secret" }],
  ["", TOKEN, { user: "", password: TOKEN }],
  ["", "secret", undefined],
])("a service with the user '%s' and %s in its password file logs in with %o", (user, password, expected) => {
  const home = mkdtempSync(join(tmpdir(), "credentials-"));
  onTestFinished(() => rmSync(home, { recursive: true }));
  writeFileSync(join(home, "password"), password, { mode: 0o600 });
  const config = { user, passwordFile: "password", tls: false, tlsCa: "", tlsUnverified: false };
  expect(credentialsOf(config, home)()).toEqual(expected);
});
