import { mkdirSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { RingtideError } from "../errors.ts";
import { removeFileSync } from "./platform/files.ts";
import { holdFile, startOfProcess } from "./platform/processes.ts";
import { watchStopFile } from "./platform/signals.ts";

/**
 * Writes `run/PROGRAM-PID.json` in the home directory, by which the stop commands find this process. The file is
 * removed at exit. A file left by a killed process is harmless, because `isRunning` tells that process from any later
 * one with the same pid.
 */
export function writeRunFile(home: string, program: string, facts: Readonly<Record<string, unknown>> = {}): void {
  const { pid } = process;
  const directory = resolve(home, "run");
  const path = resolve(directory, `${program}-${pid}.json`);
  const content = { pid, ...facts, startedAt: new Date().toISOString(), processStart: startOfProcess(pid) };
  mkdirSync(directory, { recursive: true });
  if (holdFile(path) === undefined) throw new RingtideError("DATA_DIR_IN_USE", `another process is using ${path}`);
  watchStopFile(path);
  writeFileSync(path, `${JSON.stringify(content)}\n`);
  process.on("exit", () => removeFileSync(path));
}
