import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@ringtide/client";
import { nullLogger } from "@ringtide/common";
import { freePorts } from "@ringtide/testkit/testing";
import { expect, onTestFinished, test } from "vitest";
import type { SqlError } from "../src/base/errors.ts";
import { Engines } from "../src/execution/engines.ts";
import { Logins } from "../src/execution/logins.ts";

const PASSWORD = "a long password";
/** Only passed as the client's address; nothing connects to it. */
const OTHER_MACHINE = "203.0.113.9";

async function startNode(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "logins-"));
  const local = (...args: string[]): void =>
    void execFileSync(join(import.meta.dirname, "../../../bin/ringtide"), ["local", ...args, "--dir", directory]);
  local("start", "--nodes", "1", "--base-port", `${await freePorts(10)}`, "--ports-per-node", "10");
  onTestFinished(() => local("stop"));
  return JSON.parse(readFileSync(join(directory, "cluster.json"), "utf8")).nodes[0].rpc;
}

test("until root has a password, other machines log in only as created users", async () => {
  const cluster = { addresses: [await startNode()] };
  const engines = new Engines({ maxEngines: 1, engineMemoryBytes: 2 ** 28, maxScanRows: 1, logger: nullLogger });
  const options = { cluster, consistency: undefined, timeoutMs: 0, filesDir: undefined };
  const strict = new Logins({ ...options, needsPassword: true }, engines);
  const lenient = new Logins({ ...options, needsPassword: false }, engines);
  const attempt = (user: string, password: string, from = OTHER_MACHINE, logins = strict): Promise<string> =>
    logins.logIn(user, password, from).then(
      (login) => login.close().then(() => "accepted"),
      (error: SqlError) => error.state,
    );
  const admin = await connect(cluster);
  onTestFinished(() => admin.close());

  expect(await attempt("root", "root", "::ffff:127.0.0.1")).toBe("accepted");
  expect(await attempt("root", "root", OTHER_MACHINE, lenient)).toBe("accepted");
  for (const user of ["root", "", "ann"]) expect(await attempt(user, PASSWORD)).toBe("28000");

  await admin.execute(`CREATE USER ann '${PASSWORD}'`);
  expect(await attempt("ann", PASSWORD)).toBe("accepted");
  for (const password of ["root", ""]) expect(await attempt("root", password)).toBe("28000");

  await admin.execute(`ALTER USER root SET PASSWORD '${PASSWORD}'`);
  expect(await attempt("root", PASSWORD)).toBe("accepted");
  expect(await attempt("root", "root")).toBe("28P01");
});
