import { connect } from "@ringtide/client";
import { nullLogger } from "@ringtide/common";
import { expect, onTestFinished, test } from "vitest";
import type { SqlError } from "../src/base/errors.ts";
import { Engines } from "../src/execution/engines.ts";
import { Logins } from "../src/execution/logins.ts";
import { startNode } from "./node.ts";

const PASSWORD = "a long password";
/** Only passed as the client's address; nothing connects to it. */
const OTHER_MACHINE = "203.0.113.9";

test("until root has a password, other machines log in only as created users", async () => {
  const cluster = { addresses: [await startNode()] };
  const engines = new Engines({
    maxEngines: 1,
    spareEngines: 0,
    engineMemoryBytes: 2 ** 28,
    maxScanRows: 1,
    logger: nullLogger,
  });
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
