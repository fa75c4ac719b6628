import { spawn } from "node:child_process";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { isAlive, PROJECT, temporaryDirectory } from "../../support/scripts.ts";

it.each([
  { how: "Ctrl-C", signal: "SIGINT", toGroup: true },
  { how: "kill -9 of the test runner", signal: "SIGKILL", toGroup: false },
] as const)("a run that is ended by $how leaves no process and no directory behind", async ({ signal, toGroup }) => {
  const scratch = temporaryDirectory();
  onTestFinished(() => rmSync(scratch, { recursive: true }));
  const report = join(scratch, "report.json");
  writeFileSync(report, "");
  const config = join(import.meta.dirname, "hanging/vitest.config.ts");
  const runner = spawn(process.execPath, [`${PROJECT}/node_modules/vitest/vitest.mjs`, "run", "--config", config], {
    env: { ...process.env, REPORT: report },
    detached: true, // a process group of its own, as a shell gives it
    stdio: ["ignore", "ignore", "inherit"],
  });
  await eventually("the node runs", () => {
    expect(runner.exitCode).toBeNull();
    return readFileSync(report, "utf8").endsWith("\n");
  });
  const { directory, pids } = JSON.parse(readFileSync(report, "utf8")) as { directory: string; pids: number[] };
  expect(pids.map(isAlive)).toEqual([true, true]);

  process.kill((toGroup ? -1 : 1) * Number(runner.pid), signal);

  await eventually("the worker and the node have ended", () => !pids.some(isAlive));
  await eventually("the node's directory is removed", () => !existsSync(directory));
});
