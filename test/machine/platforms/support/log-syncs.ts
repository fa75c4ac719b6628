import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Program } from "./program.ts";

/** A system call. `began` and `ended` are line numbers in the trace, which orders the events of all threads. */
interface Call {
  readonly text: string;
  readonly began: number;
  readonly ended: number;
}

/** Wine implements sockets with recvmsg and sendmsg, WriteFile with pwrite64, and FlushFileBuffers with fsync. */
const TRACED = "recvmsg,sendmsg,pwrite64,fsync,fdatasync";

/** strace prints a call in two lines if another thread makes a call in the meantime. */
function callsIn(trace: string): Call[] {
  const calls: Call[] = [];
  const unfinished = new Map<string, Omit<Call, "ended">>();
  for (const [at, line] of trace.split("\n").entries()) {
    const [, thread = "", text = ""] = /^(\d+) +(.*)/.exec(line) ?? [];
    if (text.endsWith("<unfinished ...>")) {
      unfinished.set(thread, { text, began: at });
    } else {
      const first = text.startsWith("<... ") ? unfinished.get(thread) : undefined;
      calls.push({ text: (first?.text ?? "") + text, began: first?.began ?? at, ended: at });
    }
  }
  return calls;
}

/** Returns the system calls of a process while `work` runs. */
export async function traceCalls(pid: number, work: () => Promise<void>): Promise<readonly Call[]> {
  const file = join(tmpdir(), `trace-${pid}`);
  const args = ["--follow-forks", "--decode-fds=path", "-s", "1024", "-e", TRACED, "-o", file, "-p", String(pid)];
  const strace = new Program("strace", args, { cwd: tmpdir(), env: { PATH: process.env["PATH"] ?? "" } });
  try {
    await strace.prints("attached");
    await work();
  } finally {
    // Unlike SIGKILL, this lets strace write the rest of its output.
    for (const tracer of strace.pidsOf("strace")) process.kill(tracer, "SIGTERM");
    await strace.finished();
  }
  return callsIn(readFileSync(file, "utf8"));
}

export const DURABLE_WRITE = ["request", "log write", "log sync", "response"];

/**
 * Lists the steps of the HTTP write that contains `marker`. A step counts only if it begins after the previous one has
 * ended, and ends before the response begins. Requests must not overlap.
 */
export function stepsOf(calls: readonly Call[], marker: string): string[] {
  const firstAfter = (previous: Call | undefined, matches: (text: string) => boolean) =>
    previous && calls.find(({ began, text }) => began > previous.ended && matches(text));
  const request = calls.find(({ text }) => text.startsWith("recvmsg(") && text.includes(marker));
  const response = firstAfter(request, (text) => text.startsWith("sendmsg(") && text.includes("HTTP/1.1 204"));
  const write = firstAfter(request, (text) => /^pwrite64\(.*\/segment-\d+\.log>/.test(text) && text.includes(marker));
  const segment = /<[^>]+>/.exec(write?.text ?? "")?.[0] ?? "";
  const sync = firstAfter(write, (text) => /^f(data)?sync\(.* = 0$/.test(text) && text.includes(segment));
  const isInTime = (call: Call | undefined) => call !== undefined && call.ended < (response?.began ?? 0);
  const happened = [request !== undefined, isInTime(write), isInTime(sync), response !== undefined];
  return DURABLE_WRITE.filter((_, step) => happened[step]);
}
