import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@ringtide/testkit/testing";
import type { Finished } from "../../../support/scripts.ts";

export interface ProgramOptions {
  readonly cwd: string;
  /** The complete environment. That of the tests would preload a file of the checkout. */
  readonly env: Readonly<Record<string, string>>;
}

/** Returns "" if the process has exited. */
function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, "utf8");
  } catch (error) {
    if (["ENOENT", "ESRCH"].includes((error as NodeJS.ErrnoException).code ?? "")) return "";
    throw error;
  }
}

function runsInGroup(pid: number, group: number): boolean {
  const stat = procFile(pid, "stat");
  const [state, , ownGroup] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return state !== "Z" && Number(ownGroup) === group;
}

/**
 * A command in its own process group. Wine detaches each process from its parent, so only the group connects a batch
 * file with the Node.js that it starts. The output goes to files, because Node.js under Wine cannot write to a Unix pipe.
 */
export class Program {
  readonly #name: string;
  readonly #group: number;
  readonly #outputs = mkdtempSync(join(tmpdir(), "output-"));
  readonly #exited: Promise<number | null>;
  #isRunning = true;

  constructor(command: string, args: readonly string[], options: ProgramOptions) {
    const files = ["out", "err"].map((name) => openSync(join(this.#outputs, name), "a"));
    const child = spawn(command, args, { ...options, detached: true, stdio: ["ignore", ...files] });
    for (const file of files) closeSync(file);
    if (child.pid === undefined) throw new Error(`cannot start ${command} in ${options.cwd}`);
    this.#name = [command, ...args].join(" ");
    this.#group = child.pid;
    this.#exited = once(child, "exit").then(([code]) => {
      this.#isRunning = false;
      return code as number | null;
    });
  }

  /** Standard output and standard error so far. */
  get output(): string {
    return this.#read("out") + this.#read("err");
  }

  #read(name: string): string {
    return readFileSync(join(this.#outputs, name), "utf8");
  }

  async finished(): Promise<Finished> {
    return { code: await this.#exited, out: this.#read("out"), err: this.#read("err") };
  }

  /** Waits until the program has printed the text. Fails with its output if it exits first. */
  prints(text: string): Promise<void> {
    return eventually(`${this.#name} prints '${text}'`, () => {
      if (this.output.includes(text)) return true;
      if (this.#isRunning) return false;
      throw new Error(`${this.#name} exited before it printed '${text}':\n${this.output}`);
    });
  }

  /** The Linux pids of the group's processes whose executable has this name. */
  pidsOf(executable: string): number[] {
    return this.#pids().filter((pid) => procFile(pid, "cmdline").split("\0")[0]?.endsWith(executable));
  }

  #pids(): number[] {
    return readdirSync("/proc")
      .map(Number)
      .filter((pid) => Number.isInteger(pid) && runsInGroup(pid, this.#group));
  }

  /** Ends all processes of the group with SIGKILL. */
  async kill(): Promise<void> {
    if (this.#isRunning) process.kill(-this.#group, "SIGKILL");
    await this.#exited;
    await eventually(`all processes of ${this.#name} have exited`, () => this.#pids().length === 0);
  }
}
