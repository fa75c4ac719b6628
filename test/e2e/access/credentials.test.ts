import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { freePort } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type GuardedNode, startGuardedNode } from "../../support/guarded-node.ts";
import { PROJECT, runScript, temporaryDirectory } from "../../support/scripts.ts";
import { hasTerminal, Terminal } from "../../support/terminal.ts";

/** Tests how the command-line programs pass credentials, against a mock node that checks them. */

const KEY = "0123456789abcdef";
const PASSWORD = "pä ss'w\\ord";

let node: GuardedNode;
let directory: string;
let at: readonly string[];

beforeAll(async () => {
  node = await startGuardedNode({ root: KEY, ann: PASSWORD });
  at = ["-h", node.address.host, "-p", String(node.address.port)];
  directory = temporaryDirectory();
  mkdirSync(`${directory}/data`);
  writeFileSync(`${directory}/data/owner-key`, `${KEY}\n`, { mode: 0o600 });
  writeFileSync(`${directory}/password`, `${PASSWORD}\n`, { mode: 0o600 });
});

afterAll(async () => {
  await node.close();
  rmSync(directory, { recursive: true });
});

describe.concurrent.each([
  ["nodetool.sh", ["doctor"], "nothing is wrong\n"],
  ["start-cli.sh", ["-e", "FLUSH", "--format", "csv"], ""],
])("%s", (script, args, out) => {
  const run = (flags: readonly string[], env: Readonly<Record<string, string>> = {}) =>
    runScript(script, [...at, ...flags, ...args], { cwd: directory, env });

  it("takes user and password from flags, a file and the environment", async () => {
    const done = { code: 0, out, err: "" };
    expect(await run(["-u", "ann", "-pw", PASSWORD])).toEqual(done);
    expect(await run(["--user", "ann", "--password-file", "password"])).toEqual(done);
    expect(await run([], { RINGTIDE_USER: "ann", RINGTIDE_PASSWORD: PASSWORD })).toEqual(done);
  });

  it("explains how to specify a user and a password", async () => {
    const [nobody, silent, wrong] = await Promise.all([run([]), run(["-u", "ann"]), run(["-u", "ann", "-pw", "x"])]);
    expect(nobody).toMatchObject({ code: 1, out: "" });
    expect(nobody.err).toMatch(/^UNAUTHENTICATED: this cluster requires a login: specify a user with -u NAME/);
    expect(silent).toMatchObject({ code: 1, out: "" });
    expect(silent.err).toMatch(/^UNAUTHENTICATED: the password of ann is missing: give it with --password-file FILE/);
    expect(wrong).toMatchObject({ code: 1, out: "", err: "UNAUTHENTICATED: who are you?\n" });
  });

  it.runIf(hasTerminal)("prompts for the password at a terminal, without echoing it", async () => {
    const command = [`'${PROJECT}/sbin/${script}'`, ...at, "-u", "ann", ...args].join(" ");
    const terminal = new Terminal(command, { columns: 100, home: directory });
    await terminal.sees("Password of ann: ");
    terminal.type(`${PASSWORD}\r`);
    expect(await terminal.ended()).toBe(0);
    expect(terminal.screen).not.toContain("ss'w");
  });
});

it.runIf(hasTerminal)("the shell works normally after the password prompt", async () => {
  const command = [`'${PROJECT}/sbin/start-cli.sh'`, ...at, "-u", "ann"].join(" ");
  const terminal = new Terminal(command, { columns: 100, home: directory });
  await terminal.sees("Password of ann: ");
  terminal.type(`${PASSWORD}\r`);
  await terminal.sees("ringtide> ");
  terminal.type("FLUSH;\r");
  await terminal.sees("ok, ");
  terminal.type("exit\r");
  expect(await terminal.ended()).toBe(0);
  expect(node.statements).toContain("FLUSH");
});

describe("set-root-password.sh", () => {
  const alter = (password: string) => `ALTER USER root SET PASSWORD '${password}'`;

  it("gives root a new password with the key of the data directory, and quotes it", async () => {
    const options = { cwd: directory, env: { RINGTIDE_NEW_PASSWORD: "it's \\ new" } };
    const done = { code: 0, out: "root has a new password\n", err: "" };
    expect(await runScript("set-root-password.sh", at, options)).toEqual(done);
    const flags = ["--data", `${directory}/data`, "--password-file", `${directory}/password`];
    expect(await runScript("set-root-password.sh", [...at, ...flags])).toEqual(done);
    expect(node.statements.slice(-2)).toEqual([alter("it''s \\\\ new"), alter("pä ss''w\\\\ord")]);
  });

  it.runIf(hasTerminal)("asks twice at a terminal", async () => {
    const command = [`'${PROJECT}/sbin/set-root-password.sh'`, ...at, "--data", `'${directory}/data'`].join(" ");
    for (const [again, code] of [
      ["secret 1", 0],
      ["secret 2", 1],
    ] as const) {
      const terminal = new Terminal(command, { columns: 100, home: directory });
      await terminal.sees("New password for root: ");
      terminal.type("secret 1\r");
      await terminal.sees("Enter it again: ");
      terminal.type(`${again}\r`);
      await terminal.sees(code === 0 ? "root has a new password" : "the passwords do not match");
      expect(await terminal.ended()).toBe(code);
      expect(terminal.screen).not.toContain("secret");
    }
    expect(node.statements.at(-1)).toBe(alter("secret 1"));
  });

  it("reports a wrong directory, an unreachable node and an invalid password", async () => {
    const run = (...args: string[]) =>
      runScript("set-root-password.sh", args, { cwd: directory, env: { RINGTIDE_NEW_PASSWORD: "abcd" } });
    writeFileSync(`${directory}/owner-key`, "another\n");
    const unusedPort = await freePort();
    const [missing, other, down, short] = await Promise.all([
      run(...at, "--data", "nowhere"),
      run(...at, "--data", "."),
      run("-p", String(unusedPort)),
      runScript("set-root-password.sh", at, { cwd: directory, env: { RINGTIDE_NEW_PASSWORD: "abc" } }),
    ]);
    expect(missing.err).toMatch(/^DISK_NOT_FOUND: nowhere has no owner-key/);
    expect(other.err).toMatch(/^UNAUTHENTICATED: the node at .* rejected the key in \./);
    expect(down.err).toMatch(
      new RegExp(`^NET_UNREACHABLE: cannot connect to 127[.]0[.]0[.]1:${unusedPort}: start the node`),
    );
    expect(short.err).toMatch(/^ACCESS_INVALID: a password needs 4 to 256 characters/);
  });
});
