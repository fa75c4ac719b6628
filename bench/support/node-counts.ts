import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { ProbeCounts } from "./count-probe.ts";

const ANSWER_MS = 10_000;

/** Nodes that start from now on count what they do, and tell it in this directory. */
export function probeNodes(directory: string): void {
  process.env["NODE_OPTIONS"] = `--import=${import.meta.resolve("./count-probe.ts")}`;
  process.env["RINGTIDE_COUNTS"] = directory;
}

export type NodeCounts = ProbeCounts & { readonly sleeps: number };

/** What a probed node has done since its start. */
export async function countsOf(pid: number, directory: string): Promise<NodeCounts> {
  const path = `${directory}/${pid}.json`;
  rmSync(path, { force: true });
  process.kill(pid, "SIGUSR2");
  for (const untilMs = performance.now() + ANSWER_MS; !existsSync(path); await sleep(1))
    if (performance.now() > untilMs) throw new Error(`process ${pid} has not told its counts within ${ANSWER_MS} ms`);
  return { ...(JSON.parse(readFileSync(path, "utf8")) as ProbeCounts), sleeps: sleepsOf(pid) };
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
  /** Only the log writes at a position while no data file is made, and each of its writes is durable. */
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
    throw new Error(`strace cannot watch process ${pid}: ${said}`);
  return async () => {
    strace.kill("SIGINT");
    await ended;
    const lines = [...readFileSync(path, "utf8").matchAll(/^\s*(\d+) (\w+)$/gm)];
    const sum = (names: RegExp) =>
      lines.reduce((all, [, calls, name = ""]) => all + (names.test(name) ? Number(calls) : 0), 0);
    return { calls: sum(/^total$/), futex: sum(/^futex/), epoll: sum(/^epoll/), durable: sum(/^pwrite/) };
  };
}
