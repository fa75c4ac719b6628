import { readFileSync, writeFileSync } from "node:fs";
import { printable, withoutTokens } from "@ringtide/common";
import { oneLine } from "@ringtide/sql";

const ENTRIES_MAX = 1000;
/** Longer statements are not saved, since they are impractical to recall with the arrow keys. */
const STATEMENT_LENGTH_MAX = 10_000;
/** Matches statements that contain a password, which must not be written to a file. */
const HAS_PASSWORD = /^(?:create|alter)\s+user\b/i;

/** Returns false if the entry has control characters that the terminal would interpret. */
const isShowable = (entry: string): boolean => {
  const line = entry.replaceAll("\t", " ");
  return line === printable(line);
};

/** The statement history, which is saved to a file with one statement per line. */
export class History {
  /** Newest first. Readline uses this same list and adds every typed line to it; `restore` removes those lines. */
  readonly shown: string[];
  readonly #path: string;
  readonly #say: (text: string) => void;
  readonly #entries: string[];
  #isSaved = true;
  #complained = false;

  constructor(path: string, say: (text: string) => void) {
    this.#path = path;
    this.#say = say;
    this.#entries = this.#read();
    this.shown = [...this.#entries];
  }

  restore(): void {
    this.shown.splice(0, this.shown.length, ...this.#entries);
  }

  /** Adds a statement without its semicolon, or a line that begins with a backslash. */
  add(statement: string): void {
    if (statement.length > STATEMENT_LENGTH_MAX) return;
    const entry = statement.startsWith("\\") ? statement : `${oneLine(statement)};`;
    if (HAS_PASSWORD.test(entry) || withoutTokens(entry) !== entry || !isShowable(entry)) return;
    const earlier = this.#entries.indexOf(entry);
    if (earlier >= 0) this.#entries.splice(earlier, 1);
    this.#entries.unshift(entry);
    this.#entries.length = Math.min(this.#entries.length, ENTRIES_MAX);
    this.#isSaved = false;
    this.restore();
  }

  save(): void {
    if (this.#isSaved) return;
    this.#isSaved = true;
    try {
      writeFileSync(this.#path, `${this.#entries.join("\n")}\n`, { mode: 0o600 });
    } catch (error) {
      this.#complain("written", error);
    }
  }

  #read(): string[] {
    try {
      const lines = readFileSync(this.#path, "utf8").split("\n");
      return lines.filter((line) => line !== "" && isShowable(line)).slice(0, ENTRIES_MAX);
    } catch (error) {
      if (!(error instanceof Error && "code" in error && error.code === "ENOENT")) this.#complain("read", error);
      return []; // ENOENT: this is the first use
    }
  }

  /** Reports the first failure to read or write the history file. The shell continues without it. */
  #complain(done: string, error: unknown): void {
    if (this.#complained) return;
    this.#complained = true;
    this.#say(`the history file cannot be ${done}: ${error instanceof Error ? error.message : String(error)}\n`);
  }
}
