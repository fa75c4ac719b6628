import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Position of the start time in /proc/PID/stat, counted from the field after the program's name. */
const START_TIME_FIELD = 19;

/**
 * Returns a process's start time as sbin/lib.sh reads it: clock ticks since boot on Linux, a date elsewhere, or an
 * empty string if the process does not exist. It distinguishes processes that reuse a pid.
 */
export function startOfProcess(pid: number): string {
  try {
    if (process.platform === "linux") {
      const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
      const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
      return fields[0] === "Z" ? "" : (fields[START_TIME_FIELD] ?? "");
    }
    const env = { ...process.env, LC_ALL: "C", TZ: "UTC" };
    return execFileSync("ps", ["-p", String(pid), "-o", "lstart="], { env, encoding: "utf8" }).trim();
  } catch {
    return "";
  }
}

/**
 * Writes `run/PROGRAM-PID.json` in the home directory, by which the stop scripts find this process. The file is removed
 * at exit. A file left by a killed process is harmless, because its `processStart` differs from that of any later
 * process with the same pid.
 */
export function writeRunFile(home: string, program: string, facts: Readonly<Record<string, unknown>> = {}): void {
  const directory = join(home, "run");
  const path = join(directory, `${program}-${process.pid}.json`);
  const { pid } = process;
  const content = { pid, ...facts, startedAt: new Date().toISOString(), processStart: startOfProcess(pid) };
  mkdirSync(directory, { recursive: true });
  writeFileSync(path, `${JSON.stringify(content)}\n`);
  process.on("exit", () => rmSync(path, { force: true }));
}
