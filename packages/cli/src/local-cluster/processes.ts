import { spawn } from "node:child_process";
import { closeSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { msText, RingtideError } from "@ringtide/common";
import { HOME, NODE_PROGRAM } from "../installation.ts";
import type { LocalProcess } from "./state.ts";

export const POLL_MS = 50;
const TAIL_LINES = 5;
/** Index of the flags in /proc/PID/stat, counted from the field after the program name. */
const FLAGS_FIELD = 6;
const KERNEL_THREAD = 0x0020_0000;

/** The environment that the scripts in sbin give a node. The caller's own environment takes precedence. */
export const NODE_ENVIRONMENT = {
  UV_THREADPOOL_SIZE: "16",
  MALLOC_ARENA_MAX: "2",
  NODE_OPTIONS: "--max-semi-space-size=16",
  NODE_COMPILE_CACHE: `${HOME}/node_modules/.cache/compiled`,
};

/**
 * Starts a node as a detached process that logs to `logFile`, and returns its pid. With `joins`, the node joins a
 * running cluster unless it is already a member.
 */
export function spawnNode(logFile: string, flags: Readonly<Record<string, string>>, joins: boolean): number {
  // sbin/lib.sh sets this flag unless the machine is small. It cannot be passed in NODE_OPTIONS.
  const v8Flags = process.execArgv.filter((flag) => flag === "--no-memory-reducer");
  return spawnProgram(logFile, [...v8Flags, NODE_PROGRAM, ...(joins ? ["add"] : []), ...flagArguments(flags)]);
}

export function spawnProgram(logFile: string, programAndFlags: readonly string[]): number {
  mkdirSync(dirname(logFile), { recursive: true });
  const out = openSync(logFile, "a");
  try {
    const args = ["--disable-warning=ExperimentalWarning", ...programAndFlags];
    const nodeOptions = `${NODE_ENVIRONMENT.NODE_OPTIONS} ${process.env["NODE_OPTIONS"] ?? ""}`;
    const child = spawn(process.execPath, args, {
      cwd: HOME, // the directory with the configuration
      detached: true,
      stdio: ["ignore", out, out],
      env: { ...NODE_ENVIRONMENT, ...process.env, NODE_OPTIONS: nodeOptions },
    });
    if (child.pid === undefined) throw new RingtideError("INTERNAL", `${process.execPath} could not be started`);
    child.unref();
    return child.pid;
  } finally {
    closeSync(out);
  }
}

function flagArguments(flags: Readonly<Record<string, string>>): string[] {
  return Object.entries(flags).flatMap(([key, value]) => [`--${key}`, value]);
}

/** Whether the node's process is running. Its pid may have been reused by another program or node. */
export function isNodeRunning({ pid, dataDirectory }: LocalProcess): boolean {
  if (pid === 0) return false;
  try {
    process.kill(pid, 0);
  } catch {
    return false;
  }
  try {
    const commandLine = readFileSync(`/proc/${pid}/cmdline`, "utf8");
    return isNodeProcess(readFileSync(`/proc/${pid}/stat`, "utf8"), commandLine, dataDirectory);
  } catch {
    // Without /proc, the existence of the pid is the only check available.
    return process.platform !== "linux";
  }
}

/** Identifies a node by its files in /proc. A process has no command line just after it starts and before it exits. */
export function isNodeProcess(stat: string, commandLine: string, dataDirectory: string): boolean {
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  if (fields[0] === "Z" || (Number(fields[FLAGS_FIELD]) & KERNEL_THREAD) !== 0) return false;
  return commandLine === "" || commandLine.split(/[\0,]/).includes(dataDirectory);
}

/** Sends the signal to a node, and waits until its process has exited. */
export async function endNode(node: LocalProcess, signal: "SIGTERM" | "SIGKILL", timeoutMs: number): Promise<void> {
  if (!isNodeRunning(node)) return;
  process.kill(node.pid, signal);
  const deadline = Date.now() + timeoutMs;
  while (isNodeRunning(node)) {
    if (Date.now() > deadline)
      throw new RingtideError("INTERNAL", `process ${node.pid} did not exit within ${msText(timeoutMs)} of ${signal}`);
    await new Promise((done) => setTimeout(done, POLL_MS));
  }
}

/** The last lines of a node's log, for error messages. */
export function logTail(logFile: string): string {
  return readLog(logFile).trimEnd().split("\n").slice(-TAIL_LINES).join("\n");
}

/** Reads a node's log from a byte offset, for error messages. */
export function readLog(logFile: string, offset = 0): string {
  try {
    return readFileSync(logFile).toString("utf8", offset);
  } catch {
    return "(no log)";
  }
}
