import { mkdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { msText, RingtideError } from "@ringtide/common";
import { type DetachedProcess, isDetachedRunning, signalProcess, spawnDetached } from "@ringtide/common/node";
import { HOME, NODE_PROGRAM } from "../installation.ts";
import type { LocalNode } from "./state.ts";

export const POLL_MS = 50;
const TAIL_LINES = 5;

/** The environment that the scripts in sbin give a node. The caller's own environment takes precedence. */
export const NODE_ENVIRONMENT = {
  UV_THREADPOOL_SIZE: "16",
  MALLOC_ARENA_MAX: "2",
  NODE_OPTIONS: "--max-semi-space-size=16",
  NODE_COMPILE_CACHE: `${HOME}/node_modules/.cache/compiled`,
};

/** The flags of Node.js that sbin/lib.sh may give a program that starts nodes. */
const INHERITED_FLAGS = ["--no-memory-reducer", "--no-async-context-frame", "--no-force-async-hooks-checks"];

type Files = Pick<LocalNode, "logFile" | "dataDirectory">;

/** Starts a node as a detached process. With `joins`, the node joins a running cluster unless it is already a member. */
export function spawnNode(files: Files, flags: Readonly<Record<string, string>>, joins: boolean): DetachedProcess {
  const runtimeFlags = process.execArgv.filter((flag) => INHERITED_FLAGS.includes(flag));
  return spawnProgram(files, [...runtimeFlags, NODE_PROGRAM, ...(joins ? ["add"] : []), ...flagArguments(flags)]);
}

export function spawnProgram({ logFile, dataDirectory }: Files, programAndFlags: readonly string[]): DetachedProcess {
  mkdirSync(dirname(logFile), { recursive: true });
  const nodeOptions = `${NODE_ENVIRONMENT.NODE_OPTIONS} ${process.env["NODE_OPTIONS"] ?? ""}`;
  return spawnDetached(["--disable-warning=ExperimentalWarning", ...programAndFlags], {
    dataDirectory,
    logFile,
    cwd: HOME, // the directory with the configuration
    env: { ...NODE_ENVIRONMENT, ...process.env, NODE_OPTIONS: nodeOptions },
  });
}

function flagArguments(flags: Readonly<Record<string, string>>): string[] {
  return Object.entries(flags).flatMap(([key, value]) => [`--${key}`, value]);
}

export function isNodeRunning(node: DetachedProcess): boolean {
  return isDetachedRunning(node);
}

/** Sends the signal to a node, and waits until its process has exited. */
export async function endNode(node: DetachedProcess, signal: "SIGTERM" | "SIGKILL", timeoutMs: number): Promise<void> {
  if (!isNodeRunning(node)) return;
  signalProcess({ pid: node.pid, file: node.dataDirectory }, signal);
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
