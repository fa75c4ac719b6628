import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fromJsonLines } from "@ringtide/testkit";
import { afterEach, beforeEach, expect, it } from "vitest";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "ringtide-commands-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

/** Starts the program in `file` by name, as `npm run robustness` does. */
function start(file: string, ...args: readonly string[]) {
  const command = [join(import.meta.dirname, "run.ts"), basename(file, ".ts"), ...args];
  return spawn(process.execPath, command, { stdio: ["ignore", "pipe", "ignore"] });
}

it.each([
  ["mixed.ts", "--minutes", "abc"],
  ["mixed.ts", "--history", "/dev/null/history.jsonl"],
  ["kill.ts", "--round", "3"],
  ["leader.ts", "--fault", "flood"],
  ["failover.ts", "--clusters", "3,five"],
])("exits with code 2 if the command cannot run: %s %s %s", async (program, ...args) => {
  const [code] = await once(start(program, ...args), "exit");
  expect(code).toBe(2);
});

it("a run that is interrupted by a signal still writes its history", async () => {
  const path = join(directory, "new", "history.jsonl");
  const run = start("mixed.ts", "--minutes", "60", "--history", path);
  const ended = once(run, "exit");
  let printed = "";
  for await (const text of run.stdout) {
    printed += String(text);
    if (printed.includes("clients are at work")) run.kill("SIGTERM");
  }
  expect(await ended).toEqual([130, null]);
  expect(fromJsonLines(readFileSync(path, "utf8"), path).length).toBeGreaterThan(0);
});
