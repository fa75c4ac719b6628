import { homedir } from "node:os";
import { clearScreenDown, createInterface, cursorTo, type Interface } from "node:readline";
import type { Session } from "@ringtide/client";
import { hasInto, printable, trimSql } from "@ringtide/common";
import { splitStatements } from "@ringtide/sql";
import { type Answer, interruption, plainAnswer } from "./answer.ts";
import { commandOf, HELP } from "./commands.ts";
import { completer } from "./completion.ts";
import { questionBefore } from "./confirm.ts";
import { seriesPrinter } from "./describe.ts";
import { fitted } from "./fit.ts";
import { History } from "./history.ts";
import { Keyboard, linesOf } from "./keyboard.ts";
import { out, say } from "./output.ts";
import { PagedAnswer, pagerCommand, type Screen } from "./pager.ts";
import { plotPrinter, signsFor } from "./plot/plot.ts";
import { runStatement, type ShellOptions, type StatementOptions } from "./statement.ts";
import { TypedBytes } from "./typed-bytes.ts";

const HISTORY_FILE = `${homedir()}/.ringtide_history`;
const PROMPT = "ringtide> ";
const MORE_PROMPT = "       -> ";
/** Commands that need no semicolon. */
const WORDS = /^\s*(?:exit|quit|help)\s*$/i;
const NOT_UTF8 = "SQL_SYNTAX: this terminal does not send UTF-8: change its encoding, or run a file with --encoding\n";
const TOO_LONG = "the pasted text is too long: save it to a file, and run start-cli.sh < FILE\n";

/** Runs the interactive shell until the user exits. It collects lines up to a semicolon and then runs the statement. */
export function runInteractive(session: Session, options: ShellOptions, usesPager: boolean): Promise<void> {
  return new Promise((resolve) => {
    new Shell(session, options, usesPager, resolve).start();
  });
}

/** A queued input line. */
interface Line {
  readonly text: string;
  /** Whether the line was already echoed. Lines pasted or typed during a statement are echoed when they run. */
  readonly isShown: boolean;
}

class Shell {
  readonly #session: Session;
  readonly #options: ShellOptions;
  readonly #leave: () => void;
  readonly #keyboard: Keyboard;
  readonly #input: Interface;
  readonly #bytes: TypedBytes;
  readonly #history = new History(HISTORY_FILE, say);
  #usesPager: boolean;
  #lines: Line[] = [];
  /** The unterminated last line of a paste, which the user can continue typing. */
  #open = "";
  /** The earlier lines of the statement that is being typed. */
  #typed = "";
  /** Set while lines are being run. */
  #running: AbortController | undefined;
  #lastQuery: string | undefined;
  #isClosed = false;

  constructor(session: Session, options: ShellOptions, usesPager: boolean, leave: () => void) {
    this.#session = session;
    this.#options = {
      ...options,
      answer: () => this.#answer(),
      say: (text) => say(fitted(text, process.stdout.columns || Infinity)),
    };
    this.#usesPager = usesPager;
    this.#leave = leave;
    this.#keyboard = new Keyboard(process.stdin, process.stdout, (bytes) => this.#paste(bytes));
    this.#input = createInterface({
      input: this.#keyboard,
      output: process.stdout,
      terminal: true,
      prompt: PROMPT,
      history: this.#history.shown,
      completer: completer(session, () => this.#typed),
    });
    this.#bytes = new TypedBytes(this.#keyboard);
  }

  start(): void {
    this.#input.on("history", () => this.#history.restore());
    this.#input.on("line", (text) => this.#take([{ text, isShown: this.#running === undefined }]));
    this.#input.on("SIGINT", () => this.#interrupt());
    this.#input.on("SIGCONT", () => {
      // The user has returned after Ctrl-Z.
      this.#screen.takeBack();
      this.#input.prompt(true);
    });
    this.#input.on("close", () => {
      this.#isClosed = true;
      this.#running?.abort(interruption());
      this.#history.save();
      this.#keyboard.destroy();
      this.#leave();
    });
    this.#input.prompt();
  }

  #take(lines: readonly Line[]): void {
    for (const { text, isShown } of lines) {
      this.#lines.push({ text: this.#open + text, isShown: isShown && this.#open === "" });
      this.#open = "";
    }
    if (this.#running !== undefined) return; // #work takes these lines too
    this.#work().catch((error: unknown) => {
      say(`${String(error)}\n`);
      this.#input.close();
    });
  }

  #paste(bytes: Buffer | undefined): void {
    const lines = bytes === undefined ? undefined : linesOf(bytes);
    if (lines === undefined) {
      say(`\n${bytes === undefined ? TOO_LONG : NOT_UTF8}`);
      if (this.#running === undefined) this.#prompt();
      return;
    }
    const [first = "", ...others] = lines;
    if (this.#running === undefined) {
      // The first line continues the text that is typed already.
      this.#input.write(others.length === 0 ? first : `${first}\n`);
      if (others.length === 0) return;
    } else others.unshift(first);
    const open = others.pop() ?? "";
    this.#take(others.map((text) => ({ text, isShown: false })));
    this.#open += open;
  }

  async #work(): Promise<void> {
    while (this.#lines.length > 0 && !this.#isClosed) {
      const lines = this.#lines;
      this.#lines = [];
      const abort = new AbortController();
      this.#running = abort;
      for (const { text, isShown } of lines) {
        if (abort.signal.aborted) break;
        if (!isShown) this.#show(text);
        await this.#runLine(text, abort.signal);
      }
    }
    this.#running = undefined;
    if (this.#isClosed) return;
    this.#history.save();
    if (this.#typed === "") this.#bytes.forget();
    this.#prompt();
  }

  #prompt(): void {
    this.#input.setPrompt(this.#typed === "" ? PROMPT : MORE_PROMPT);
    this.#input.prompt(true);
    const open = this.#open;
    this.#open = "";
    if (open !== "") this.#input.write(open);
  }

  /** Shows a line as if it were typed now. Unfinished text at the prompt appears again with the next prompt. */
  #show(text: string): void {
    cursorTo(process.stdout, 0);
    clearScreenDown(process.stdout);
    process.stdout.write(`${this.#typed === "" ? PROMPT : MORE_PROMPT}${printable(text.replaceAll("\t", "    "))}\n`);
  }

  async #runLine(line: string, signal: AbortSignal): Promise<void> {
    const isFirst = this.#typed === "";
    if (isFirst && /^\s*\\/.test(line)) return this.#runCommand(trimSql(line), signal);
    this.#typed += isFirst && WORDS.test(line) ? `${line};\n` : `${line}\n`;
    // Only a line with `;` or the end of a comment can end a statement. So long statements are not parsed again with
    // every line.
    if (!isFirst && !/;|\*\//.test(line)) return;
    const { statements, rest } = splitStatements(this.#typed);
    this.#typed = rest.trim() === "" ? "" : rest;
    for (const statement of statements) if (!signal.aborted) await this.#runStatement(statement, signal);
  }

  async #runStatement(sql: string, signal: AbortSignal): Promise<void> {
    if (/^help$/i.test(sql)) return out(HELP);
    if (WORDS.test(sql)) return this.#input.close();
    this.#history.add(sql);
    if (/^select\b/i.test(sql) && !hasInto(sql)) this.#lastQuery = sql;
    await this.#execute(sql, signal);
  }

  async #runCommand(line: string, signal: AbortSignal): Promise<void> {
    const command = commandOf(line);
    if (command.kind === "leave") return this.#input.close();
    this.#history.add(line);
    switch (command.kind) {
      case "help":
        return out(HELP);
      case "run":
        return this.#execute(command.sql, signal);
      case "describe":
        return this.#execute(`SHOW TIMESERIES ${command.path}`, signal, { print: seriesPrinter(command.path) });
      case "plot": {
        if (hasInto(command.sql ?? "")) return say("\\plot does not run SELECT INTO, because that would write data\n");
        this.#lastQuery = command.sql ?? this.#lastQuery;
        if (this.#lastQuery === undefined) return say("no previous SELECT to plot; use \\plot SELECT ...\n");
        return this.#execute(this.#lastQuery, signal, { print: plotPrinter(this.#screen.rows, signsFor(process.env)) });
      }
      case "import":
      case "export": {
        if (this.#bytes.spoiled(line)) return say(NOT_UTF8);
        const { runCsvCommand } = await import("./csv-commands.ts"); // on demand, to keep startup fast
        return runCsvCommand(this.#session, command, this.#options, signal);
      }
      case "pager":
        this.#usesPager = command.isOn ?? !this.#usesPager;
        return say(`the pager is ${this.#usesPager ? "on" : "off"}\n`);
      case "unknown":
        return say(`${command.message}\n`);
    }
  }

  async #execute(sql: string, signal: AbortSignal, options?: StatementOptions): Promise<void> {
    if (await this.#isMeant(sql, signal)) await runStatement(this.#session, sql, this.#options, signal, options);
  }

  #answer(): Answer {
    // Some terminals, such as serial ones, report no size, so the shell cannot tell when a result needs a pager.
    const command = this.#usesPager && process.stdout.rows > 0 ? pagerCommand(process.env) : undefined;
    return command === undefined ? plainAnswer() : new PagedAnswer(command, this.#screen);
  }

  get #screen(): Screen {
    return {
      rows: process.stdout.rows,
      columns: process.stdout.columns,
      release: () => this.#keyboard.release(),
      takeBack: () => this.#keyboard.takeBack(),
    };
  }

  /** Decides whether to run a statement, asking the user before a large deletion. Prints the reason if not. */
  async #isMeant(statement: string, signal: AbortSignal): Promise<boolean> {
    if (this.#bytes.spoiled(statement)) {
      say(NOT_UTF8);
      return false;
    }
    const { precision, zone } = this.#options.style;
    try {
      const question = await questionBefore(this.#session, statement, { precision, zone }, signal);
      if (question === undefined || (await this.#confirms(question, signal))) return true;
      say("nothing was deleted\n");
    } catch (error) {
      if (!signal.aborted) throw error;
      say("\nnothing was deleted\n");
    }
    return false;
  }

  /** Rejects when the signal aborts before the user answers. */
  async #confirms(question: string, signal: AbortSignal): Promise<boolean> {
    const { promise: answer, resolve, reject } = Promise.withResolvers<string>();
    const onAbort = () => reject(signal.reason);
    signal.addEventListener("abort", onAbort, { once: true });
    try {
      this.#input.question(printable(question), { signal }, resolve);
      return /^\s*y(?:es)?\s*$/i.test(await answer);
    } finally {
      signal.removeEventListener("abort", onAbort);
    }
  }

  #interrupt(): void {
    this.#lines = [];
    this.#open = "";
    this.#typed = "";
    if (this.#running !== undefined) {
      this.#running.abort(interruption());
      return;
    }
    this.#input.setPrompt(PROMPT);
    process.stdout.write("^C\n");
    // Go to the end of the line, then delete everything before the cursor.
    this.#input.write(null, { ctrl: true, name: "e" });
    this.#input.write(null, { ctrl: true, name: "u" });
    this.#input.prompt();
  }
}
