import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { atExit } from "../../robustness/support/at-exit.ts";

export interface Result {
  readonly passed: number;
  readonly failed: number;
  /** Why the program did not finish. */
  readonly broken?: string;
}

const LIMIT_MS = 10 * 60_000;
const LAST_LINES = 30;

/**
 * Runs a client's checks and prints their results. The library's log is shown only if the program does not finish,
 * because some libraries log every error that a check provokes.
 */
export async function runClient([program = "", ...args]: readonly string[]): Promise<Result> {
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"], timeout: LIMIT_MS, killSignal: "SIGKILL" });
  const settled = atExit(() => child.kill("SIGKILL"));
  const ended = new Promise<string>((resolve) => {
    child.on("error", (error) => resolve(error.message));
    child.on("close", (code, signal) => resolve(`ended with ${signal ?? code}`));
  });
  const counts = { ok: 0, FAILED: 0 };
  const log: string[] = [];
  let isAtEnd = false;
  const read = (line: string) => {
    const word = line.split(" ", 1)[0];
    isAtEnd ||= line === "end";
    if (word === "ok" || word === "FAILED") {
      counts[word]++;
      console.log(`  ${line}`);
    } else {
      log.push(line);
    }
  };
  for (const stream of [child.stdout, child.stderr]) createInterface(stream).on("line", read);
  const how = await ended;
  settled();
  const result = { passed: counts.ok, failed: counts.FAILED };
  if (isAtEnd) return result;
  console.log(log.slice(-LAST_LINES).join("\n"));
  return { ...result, broken: how };
}
