import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { type DetachedProcess, isDetachedRunning, spawnDetached } from "../src/node/platform/detached.ts";
import type { Platform } from "../src/node/platform/platform.ts";
import { isRunning, signalProcess, startOfProcess } from "../src/node/platform/processes.ts";

/* Linux ignores the flag for an exclusive open, so the tests under Wine check that a held file is recognized. */

const SIGNALS = new URL("../src/node/platform/signals.ts", import.meta.url).href;

/** Starts a process that listens as on the platform, and logs the signal that stops it. */
async function start(platform: Platform, prelude = ""): Promise<DetachedProcess & { log: () => string }> {
  const cwd = mkdtempSync(join(tmpdir(), "ringtide-processes-"));
  const dataDirectory = join(cwd, "data");
  const logFile = join(cwd, "log");
  writeFileSync(
    join(cwd, "main.mjs"),
    `import { onSignals, watchStopFile } from "${SIGNALS}";
    const timer = setInterval(() => undefined, 1000);
    ${prelude}
    onSignals(["SIGTERM"], (signal) => { console.log(signal); clearInterval(timer); }, "${platform}");
    console.log("ready");`,
  );
  const started = spawnDetached(["main.mjs", dataDirectory], { dataDirectory, logFile, cwd, env: {} }, platform);
  onTestFinished(() => {
    if (isDetachedRunning(started, "linux")) process.kill(started.pid, "SIGKILL");
    rmSync(cwd, { recursive: true });
  });
  const log = (): string => readFileSync(logFile, "utf8");
  await eventually("the process is ready", () => log() === "ready\n");
  return { ...started, log };
}

it.each(["linux", "unix"] as const)("%s tells a process from another that has its pid", async (platform) => {
  const { log, ...started } = await start(platform);
  const { pid, dataDirectory } = started;
  const identity = { pid, processStart: startOfProcess(pid, platform), file: dataDirectory };
  expect([isRunning(identity, platform), isDetachedRunning(started, platform)]).toEqual([true, true]);
  // Earlier releases recorded no start time.
  expect(isDetachedRunning({ pid, dataDirectory }, platform)).toBe(true);

  const beforeReboot = { pid, processStart: "1", dataDirectory: dataDirectory.slice(0, -1) };
  expect(isDetachedRunning(beforeReboot, platform)).toBe(false);
  expect(isRunning({ ...identity, processStart: "1" }, platform)).toBe(false);

  signalProcess(identity, "SIGTERM", platform);
  await eventually("the process has ended", () => !isDetachedRunning(started, platform));
  expect(log()).toBe("ready\nSIGTERM\n");
});

it("on Unix, a ps that cannot run does not make a process count as ended", () => {
  vi.stubEnv("PATH", "/nowhere");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(() => startOfProcess(process.ppid, "unix")).toThrow("ENOENT");
});

it("on Windows, a pid whose file is not held belongs to another process", () => {
  const dataDirectory = join(tmpdir(), "ringtide-no-such-node");
  expect(isDetachedRunning({ pid: process.pid, dataDirectory }, "windows")).toBe(false);
});

it.each([
  ["detached process", "data", ""],
  ["process with a run file", "run", 'watchStopFile("run", "windows");'],
])("on Windows, a stop file stops a %s cleanly", async (_, name, prelude) => {
  const { dataDirectory, log } = await start("windows", prelude);
  const file = join(dataDirectory, "..", name);
  // A signal to this pid would fail.
  signalProcess({ pid: Number.NaN, file }, "SIGTERM", "windows");
  await eventually("the process has received SIGTERM", () => log() === "ready\nSIGTERM\n");
  expect(existsSync(`${file}.stop`)).toBe(false);
});

it("on Windows, closing the console stops a process cleanly", async () => {
  const { pid, log } = await start("windows");
  process.kill(pid, "SIGHUP");
  await eventually("the process has received SIGHUP", () => log() === "ready\nSIGHUP\n");
});
