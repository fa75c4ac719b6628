import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { ProbeCounts } from "./count-probe.ts";

const ANSWER_MS = 60_000;

/** Loads the probe into all nodes started from now on. They write their counts to `directory`. */
export function probeNodes(directory: string): void {
  process.env["NODE_OPTIONS"] = `--import=${import.meta.resolve("./count-probe.ts")}`;
  process.env["RINGTIDE_COUNTS"] = directory;
}

export type NodeCounts = ProbeCounts & { readonly sleeps: number };

/** Returns a probed node's counts since it started. */
export async function countsOf(pid: number, directory: string): Promise<NodeCounts> {
  return { ...(await askProbe<ProbeCounts>(pid, directory)), sleeps: sleepsOf(pid) };
}

/** Signals the probe in a node, and returns what it then writes to `directory`. */
export async function askProbe<Answer>(pid: number, directory: string): Promise<Answer> {
  const path = `${directory}/${pid}.json`;
  rmSync(path, { force: true });
  process.kill(pid, "SIGUSR2");
  for (const untilMs = performance.now() + ANSWER_MS; !existsSync(path); await sleep(1))
    if (performance.now() > untilMs) throw new Error(`process ${pid} did not respond within ${ANSWER_MS} ms`);
  return JSON.parse(readFileSync(path, "utf8")) as Answer;
}

function sleepsOf(pid: number): number {
  let sleeps = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const status = readFileSync(`/proc/${pid}/task/${thread}/status`, "utf8");
    sleeps += Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1]);
  }
  return sleeps;
}

export interface SystemCalls {
  readonly calls: number;
  readonly futex: number;
  readonly epoll: number;
  /** Positioned writes. Unless a data file is being written, only the log makes them, and all are durable. */
  readonly durable: number;
}

export function hasStrace(): boolean {
  return spawnSync("strace", ["-V"]).status === 0;
}

/** Counts the system calls of all threads of a process, until the returned function is called. */
export async function traceCalls(pid: number, directory: string): Promise<() => Promise<SystemCalls>> {
  const path = `${directory}/${pid}.strace`;
  const args = ["-c", "-f", "-U", "calls,name", "-o", path, "-p", String(pid)];
  const strace = spawn("strace", args, { stdio: ["ignore", "ignore", "pipe"] });
  const ended = once(strace, "close");
  let said = "";
  const attached = new Promise<boolean>((resolve) =>
    strace.stderr.on("data", (piece) => {
      said += String(piece);
      if (said.includes("attached")) resolve(true);
    }),
  );
  if (!(await Promise.race([attached, ended.then(() => false)])))
    throw new Error(`strace cannot attach to process ${pid}: ${said}`);
  return async () => {
    strace.kill("SIGINT");
    await ended;
    const lines = [...readFileSync(path, "utf8").matchAll(/^\s*(\d+) (\w+)$/gm)];
    const sum = (names: RegExp) =>
      lines.reduce((all, [, calls, name = ""]) => all + (names.test(name) ? Number(calls) : 0), 0);
    return { calls: sum(/^total$/), futex: sum(/^futex/), epoll: sum(/^epoll/), durable: sum(/^pwrite/) };
  };
}
