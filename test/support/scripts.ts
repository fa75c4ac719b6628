import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

export const PROJECT = resolve(dirname(fileURLToPath(import.meta.url)), "../..");

/** Creates a temporary directory. Its name contains a space, because scripts often mishandle spaces. */
export function temporaryDirectory(): string {
  return mkdtempSync(join(tmpdir(), "ringtide test-"));
}

export interface ScriptOptions {
  /** The checkout that has the script. Default: this one. */
  readonly checkout?: string;
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Standard input. Default: none. */
  readonly input?: string | Uint8Array;
  /** A wrapper command that execs the script, such as `unshare --mount`. */
  readonly through?: readonly string[];
}

export interface Finished {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** The sync client would otherwise use the proxy of the machine that runs the tests. */
const NO_PROXY_SETTINGS = { https_proxy: "", HTTPS_PROXY: "", no_proxy: "", NO_PROXY: "" };

/** A running script of `sbin`, with its output so far. */
export class Script {
  readonly child: ChildProcess;
  out = "";
  err = "";
  readonly #finished: Promise<Finished>;

  constructor(name: string, args: readonly string[], options: ScriptOptions = {}) {
    const [command = "", ...others] = [
      ...(options.through ?? []),
      join(options.checkout ?? PROJECT, "sbin", name),
      ...args,
    ];
    const child = spawn(command, others, {
      cwd: options.cwd ?? tmpdir(),
      env: { ...process.env, ...NO_PROXY_SETTINGS, ...options.env },
      stdio: ["pipe", "pipe", "pipe"],
    });
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      this.out += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.err += text;
    });
    child.stdin.on("error", () => undefined); // the script may end before it has read all input
    if (options.input !== undefined) child.stdin.end(options.input);
    this.child = child;
    this.#finished = once(child, "close").then(([code]) => ({
      code: code as number | null,
      out: this.out,
      err: this.err,
    }));
  }

  finished(): Promise<Finished> {
    return this.#finished;
  }

  /** Kills the script if it is still running, for example after a failed test. */
  async end(): Promise<void> {
    if (this.child.exitCode === null && this.child.signalCode === null) this.child.kill("SIGKILL");
    await this.#finished;
  }
}

/** Runs a script of `sbin` to completion. */
export function runScript(name: string, args: readonly string[], options: ScriptOptions = {}): Promise<Finished> {
  return new Script(name, args, { input: "", ...options }).finished();
}

/** Returns whether the process is running. A zombie counts as not running. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    if (process.platform !== "linux") return true;
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    return !stat.slice(stat.lastIndexOf(")") + 2).startsWith("Z");
  } catch {
    return false; // it may also disappear between the two calls
  }
}
