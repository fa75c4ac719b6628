import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { stripVTControlCharacters } from "node:util";
import { eventually } from "@ringtide/testkit/testing";

/** The maximum number of screen characters that a failure message shows. */
const SHOWN_MAX = 2000;

type Maker = (command: string) => { readonly program: string; readonly args: readonly string[] };

/** Programs that run a command in a new terminal and pass our input to it. */
const MAKERS: readonly { readonly has: () => boolean; readonly make: Maker }[] = [
  {
    has: () => spawnSync("script", ["--version"]).stdout?.includes("util-linux") === true,
    make: (command) => ({ program: "script", args: ["-qfec", command, "/dev/null"] }),
  },
  {
    has: () => spawnSync("python3", ["-c", "import pty"]).status === 0,
    make: (command) => ({
      program: "python3",
      args: [
        "-c",
        "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(['bash', '-c', sys.argv[1]])))",
        command,
      ],
    }),
  },
];

const maker = MAKERS.find(({ has }) => has());

/** Whether the machine has a program that can create a pseudo-terminal. */
export const hasTerminal = maker !== undefined;

export interface TerminalOptions {
  readonly columns: number;
  readonly rows?: number;
  readonly home: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** Runs a command in a pseudo-terminal. Tests type input, and read the screen's text without control sequences. */
export class Terminal {
  readonly #child: ChildProcess;
  readonly #ended: Promise<number | null>;
  #screen = "";
  #seen = 0;

  constructor(command: string, options: TerminalOptions) {
    if (maker === undefined) throw new Error("this machine has neither script(1) nor python3");
    const { program, args } = maker.make(`stty cols ${options.columns} rows ${options.rows ?? 40}; exec ${command}`);
    const child = spawn(program, args, {
      env: { ...process.env, HOME: options.home, SHELL: "/bin/bash", TERM: "xterm", ...options.env },
      stdio: ["pipe", "pipe", "inherit"],
    });
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      this.#screen += text;
    });
    this.#child = child;
    this.#ended = once(child, "close").then(([code]) => code as number | null);
  }

  type(text: string | Uint8Array): void {
    this.#child.stdin?.write(text);
  }

  /**
   * Waits until the text appears on the screen after the previous match. Returns the output from the previous match to
   * the end of this one.
   */
  async sees(text: string): Promise<string> {
    let shown = "";
    let at = -1;
    try {
      await eventually(`'${text}' on the screen`, () => {
        shown = stripVTControlCharacters(this.#screen);
        at = shown.indexOf(text, this.#seen);
        return at >= 0;
      });
    } catch (error) {
      throw new Error(
        `${String(error)}; what it shows instead: ${JSON.stringify(shown.slice(this.#seen).slice(-SHOWN_MAX))}`,
      );
    }
    const from = this.#seen;
    this.#seen = at + text.length;
    return shown.slice(from, this.#seen);
  }

  /** Everything that was shown so far, with its control sequences. */
  get screen(): string {
    return this.#screen;
  }

  /** Resolves with the exit code when the command exits. */
  ended(): Promise<number | null> {
    return this.#ended;
  }

  async end(): Promise<void> {
    if (this.#child.exitCode === null) this.#child.kill("SIGKILL");
    await this.#ended;
  }
}
