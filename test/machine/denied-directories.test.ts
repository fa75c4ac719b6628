import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, rmSync } from "node:fs";
import { afterAll, expect, it } from "vitest";
import { skipOrFail } from "../robustness/support/capabilities.ts";
import { PROJECT, runScript, temporaryDirectory } from "../support/scripts.ts";

const directory = temporaryDirectory();
const closed = `${directory}/closed`;
/** Root can write everywhere except on a read-only file system. */
const isRoot = process.getuid?.() === 0;
mkdirSync(closed);
chmodSync(closed, 0o555);
const isClosed =
  !isRoot ||
  (spawnSync("mount", ["--bind", closed, closed]).status === 0 &&
    spawnSync("mount", ["-o", "remount,bind,ro", closed]).status === 0);
if (!isClosed)
  skipOrFail("directories that cannot be written", "root can write everywhere, and mounting is not allowed here");

afterAll(() => {
  if (isRoot && isClosed) spawnSync("umount", ["-l", closed]);
  rmSync(directory, { recursive: true, force: true });
});

it.runIf(isClosed)("a node reports at startup which directory is not writable, and its setting", async () => {
  const start = (...args: string[]) => runScript("start-node.sh", ["-c", `${PROJECT}/conf`, ...args]);
  for (const [key, path, ...args] of [
    ["--home", closed, "--home", `${closed}/home`],
    ["data_dirs", closed, "--home", directory, "--data_dirs", "closed/data"],
    ["log_dir", closed, "--home", directory, "--log_dir", closed],
  ] as const) {
    const { code, err } = await start(...args);
    expect({ key, code }).toEqual({ key, code: 1 });
    expect(err).toMatch(/^DISK_DENIED: [^\n]* \((EROFS|EACCES)\)[^\n]*\n$/);
    expect(err).toContain(path);
    expect(err).toContain(`(set by ${key})\n`);
  }
});

it.runIf(isClosed)("a local cluster reports which directory it cannot create", async () => {
  const { code, err } = await runScript("local-cluster.sh", ["start", "--nodes", "1", "--dir", `${closed}/cluster`]);
  expect(code).toBe(1);
  expect(err).toMatch(/^DISK_DENIED: mkdir of [^\n]*closed\/cluster failed: [^\n]* \((EROFS|EACCES)\)\n$/);
});
