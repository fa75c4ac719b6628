import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { pagerSupport } from "@ringtide/common/node";
import { type Answer, interruption } from "./answer.ts";
import { out } from "./output.ts";
import { widthOf } from "./width.ts";

/**
 * Default options for less: exit on Ctrl-C, leave the text on the screen, show line numbers in the prompt, and buffer
 * at most 64 MiB.
 */
const LESS = "-KXMB -b65536";
/** More than the pipe to a pager can hold: once this much has been written, the pager is certainly reading. */
const CHARACTERS_KEPT = 1024 * 1024;
const SYSTEM = pagerSupport();
/** The lines below a result: the row count and the prompt. */
const ROWS_BELOW = 2;

/** The terminal. The shell must release it while a pager uses it. */
export interface Screen {
  readonly rows: number;
  readonly columns: number;
  release(): void;
  takeBack(): void;
}

/** Returns the pager command, or undefined if $PAGER is empty, or is not set and the system has no pager. */
export function pagerCommand(environment: NodeJS.ProcessEnv): string | undefined {
  const command = environment["PAGER"] ?? SYSTEM.defaultCommand;
  return command.trim() === "" ? undefined : command;
}

/** Sends a result that exceeds the screen to a pager. Prints it directly if it fits or the pager cannot start. */
export class PagedAnswer implements Answer {
  readonly #command: string;
  readonly #screen: Screen;
  readonly #left = new AbortController();
  /** Text that may still have to be printed, because it fits the screen so far or the pager may not have started. */
  #kept: string[] | undefined = [];
  #keptCharacters = 0;
  #rows = 0;
  #pager: ChildProcess | undefined;
  /** Resolves when the pager has released the terminal. Undefined while the result fits the screen. */
  #ended: Promise<void> | undefined;

  constructor(command: string, screen: Screen) {
    this.#command = command;
    this.#screen = screen;
  }

  get left(): AbortSignal {
    return this.#left.signal;
  }

  async write(text: string, signal: AbortSignal): Promise<void> {
    this.#keep(text);
    if (this.#ended !== undefined) return this.#pass(text, signal);
    this.#rows += rowsOf(text, this.#screen);
    if (this.#rows + ROWS_BELOW <= this.#screen.rows) return;
    this.#ended = this.#start();
    await this.#pass((this.#kept ?? []).join(""), signal);
  }

  async end(): Promise<boolean> {
    if (this.#ended === undefined) {
      await this.#printKept();
      return false;
    }
    this.#pager?.stdin?.end();
    await this.#ended;
    return true;
  }

  #keep(text: string): void {
    this.#kept?.push(text);
    this.#keptCharacters += text.length;
    if (this.#ended !== undefined && this.#keptCharacters > CHARACTERS_KEPT) this.#kept = undefined;
  }

  async #printKept(): Promise<void> {
    const text = (this.#kept ?? []).join("");
    this.#kept = undefined;
    await out(text);
  }

  async #start(): Promise<void> {
    const ignore = () => undefined; // Ctrl-C is meant for the pager
    process.on("SIGINT", ignore);
    this.#screen.release();
    this.#pager = SYSTEM.start(this.#command, {
      stdio: ["pipe", "inherit", "inherit"],
      env: { LESS, LESSCHARSET: "utf-8", ...process.env },
    });
    // The pager may end before it has read everything.
    this.#pager.stdin?.on("error", () => undefined);
    const hasRun = await once(this.#pager, "close").then(
      ([code]) => !SYSTEM.notRunCodes.includes(code),
      () => false,
    );
    this.#pager = undefined;
    this.#screen.takeBack();
    process.off("SIGINT", ignore);
    if (this.#kept !== undefined && !hasRun) return this.#printKept();
    this.#left.abort(interruption());
  }

  /** Writes to the pager, and resolves when more can be written. Rejects if the user has quit the pager. */
  async #pass(text: string, signal: AbortSignal): Promise<void> {
    const input = this.#pager?.stdin;
    if (input === undefined || input === null) await (this.#left.signal.aborted ? undefined : out(text, signal));
    else if (!input.write(text)) {
      // `once` of node:events would reject when the pipe fails.
      const hasRoom = new Promise((resolve) => input.once("drain", resolve));
      await Promise.race([hasRoom, this.#ended]);
    }
    signal.throwIfAborted();
  }
}

/** Counts the screen lines that a text occupies, up to a full screen. */
function rowsOf(text: string, { rows, columns }: Screen): number {
  let count = 0;
  for (let from = 0; from < text.length && count < rows; ) {
    const end = text.indexOf("\n", from);
    const line = text.slice(from, end < 0 ? text.length : end);
    count += Math.max(Math.ceil(widthOf(line) / columns), 1);
    from += line.length + 1;
  }
  return count;
}
