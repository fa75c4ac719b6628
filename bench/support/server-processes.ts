import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";

const POLL_MS = 100;
const LOG_TAIL_CHARACTERS = 2000;

/** Manages the third-party servers that a benchmark starts. None of them outlives the benchmark. */
export class ServerProcesses {
  readonly #children: { readonly process: ChildProcess; readonly logFile: string }[] = [];
  readonly #kill = () => {
    for (const { process: child } of this.#children) child.kill("SIGKILL");
  };
  #hasEnded = false;

  /** Starts a server that writes its output to `logFile`. */
  start(command: string, args: readonly string[], logFile: string): void {
    // A signal may have stopped the benchmark while the server was being set up.
    if (this.#hasEnded) throw new Error(`cannot start ${command}: the benchmark is stopping`);
    // The servers must end before other exit handlers remove their directories.
    if (this.#children.length === 0) process.prependOnceListener("exit", this.#kill);
    const out = openSync(logFile, "a");
    const child = spawn(command, args, { stdio: ["ignore", out, out] });
    closeSync(out);
    child.on("error", (error) => console.error(`${command}: ${error.message}`));
    this.#children.push({ process: child, logFile });
  }

  get pids(): readonly number[] {
    return this.#children.map(({ process: { pid = 0 } }) => pid);
  }

  /** Polls until `isTrue` returns true. Fails if a server exits, or after `timeoutMs`. */
  async until(isTrue: () => Promise<boolean>, timeoutMs: number): Promise<void> {
    const untilMs = performance.now() + timeoutMs;
    while (!(await isTrue())) {
      const ended = this.#children.find(({ process: child }) => hasEnded(child));
      const late = performance.now() > untilMs ? this.#children[0] : undefined;
      const failed = ended ?? late;
      if (failed !== undefined) {
        const what = ended === undefined ? `is not ready after ${timeoutMs} ms` : "has exited";
        const log = readFileSync(failed.logFile, "utf8").slice(-LOG_TAIL_CHARACTERS);
        throw new Error(`${failed.process.spawnfile} ${what}. Its log ends with:\n${log}`);
      }
      await new Promise((wake) => setTimeout(wake, POLL_MS));
    }
  }

  /** Use SIGTERM if the servers' data is needed again. */
  async end(signal: "SIGKILL" | "SIGTERM" = "SIGKILL"): Promise<void> {
    this.#hasEnded = true;
    process.off("exit", this.#kill);
    for (const { process: child } of this.#children) {
      if (hasEnded(child)) continue;
      const ended = once(child, "exit");
      child.kill(signal);
      await ended;
    }
  }
}

function hasEnded({ pid, exitCode, signalCode }: ChildProcess): boolean {
  return pid === undefined || exitCode !== null || signalCode !== null;
}
