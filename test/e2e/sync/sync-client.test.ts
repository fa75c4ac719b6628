import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { getPriority } from "node:os";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { afterEach, expect, it, onTestFinished } from "vitest";
import { isAlive, PROJECT, runScript, Script, temporaryDirectory } from "../../support/scripts.ts";

/* Tests the sync client alone, without a source node or a target cluster. */

const scripts: Script[] = [];
const directories: string[] = [];

afterEach(async () => {
  for (const script of scripts.splice(0)) await script.end();
  for (const made of directories.splice(0)) rmSync(made, { recursive: true, force: true });
});

function home(): string {
  const made = temporaryDirectory();
  directories.push(made);
  mkdirSync(`${made}/data`);
  return made;
}

async function startClient(cwd: string, port: number): Promise<Script> {
  const script = new Script("start-sync-client.sh", ["--server_port", `${port}`], { cwd });
  scripts.push(script);
  await eventually(`the client runs: ${script.err}`, () => Promise.resolve(script.err.includes("sending")));
  return script;
}

it("runs once per data directory and target, restarts after kill -9, and is stopped by its script", async () => {
  const [cwd, port] = [home(), await freePort()];
  const first = await startClient(cwd, port);
  const second = await runScript("start-sync-client.sh", ["--server_port", `${port}`], { cwd });
  const lock = `${cwd}/data/sync-client/127.0.0.1-${port}/lock`;
  const { pid } = JSON.parse(readFileSync(lock, "utf8")) as { pid: number };
  expect(second).toMatchObject({ code: 1, err: expect.stringContaining(`DATA_DIR_IN_USE: process ${pid} `) });

  process.kill(pid, "SIGKILL");
  await first.finished();
  const third = await startClient(cwd, port);
  const stopped = await runScript("stop-sync-client.sh", [], { cwd });
  expect(stopped).toMatchObject({ code: 0, out: expect.stringMatching(/^stopped sync client \d+\n$/) });
  expect(await third.finished()).toMatchObject({ code: 0 });
  expect(isAlive(third.child.pid ?? 0)).toBe(false);
  expect((await runScript("stop-sync-client.sh", [], { cwd })).out).toMatch(/^no sync client of /);
});

it("keeps a lower priority with which it was started", async () => {
  const command = [`${PROJECT}/sbin/start-sync-client.sh`, "--server_port", `${await freePort()}`];
  const child = spawn("nice", ["-n", "11", ...command], { cwd: home(), stdio: ["ignore", "ignore", "pipe"] });
  const closed = once(child, "close");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await closed;
  });
  let said = "";
  for await (const text of child.stderr.iterator({ destroyOnReturn: false })) {
    said += String(text);
    if (said.includes("sending the rows")) break;
  }
  child.stderr.resume();
  expect(said).toContain("sending the rows");
  expect(getPriority(child.pid)).toBeGreaterThanOrEqual(Math.min(getPriority() + 11, 19));
});

it("reports in its exit code whether operator action is needed", async () => {
  const cwd = home();
  const retry = ["--once", "--max_number_of_sync_file_retry", "1", "--server_port", `${await freePort()}`];
  const run = (...flags: string[]) => runScript("start-sync-client.sh", [...retry, ...flags], { cwd });
  expect(await run()).toMatchObject({ code: 2, err: expect.stringContaining("data_dirs") });
  expect(await run("--data_dirs", "elsewhere")).toMatchObject({ code: 1, err: expect.stringContaining("data_dirs") });
  expect(await run("--target_path", "f7")).toMatchObject({
    code: 1,
    err: expect.stringContaining("target_path='f7' is not allowed"),
  });
  // It also exits without --once, because retrying would not help.
  const missing = ["--user", "f7", "--password_file", "nothing", "--server_port", `${await freePort()}`];
  expect(await runScript("start-sync-client.sh", missing, { cwd })).toMatchObject({
    code: 1,
    err: expect.stringMatching(/^DISK_NOT_FOUND: password_file .*nothing/),
  });
  expect(readdirSync(`${cwd}/data/sync-client`), "a wrong address leaves nothing behind").toEqual([]);
});
