import { endOfName } from "./sql-names.ts";

/*
 * Strings, comments and words in SQL. The parser, the splitting of scripts and the client library share this code,
 * because they must all find the same strings and comments.
 */

/**
 * Skips white space and comments starting at `from`, and returns the position after them. Comments run from two dashes
 * to the end of the line, or are C-style. Stops at an unterminated comment.
 */
export function skipBlank(text: string, from: number): number {
  let at = from;
  while (at < text.length) {
    const code = text.charCodeAt(at);
    if (code === 0x20 || (code >= 0x09 && code <= 0x0d) || (code >= 0x80 && isSpace(text, at))) {
      at++;
    } else if (text.startsWith("--", at)) {
      const end = text.indexOf("\n", at);
      at = end < 0 ? text.length : end;
    } else if (text.startsWith("/*", at)) {
      const end = text.indexOf("*/", at + 2);
      if (end < 0) return at;
      at = end + 2;
    } else {
      return at;
    }
  }
  return at;
}

/** Pasted text may contain non-ASCII spaces, such as no-break and ideographic spaces. */
function isSpace(text: string, at: number): boolean {
  return text.charAt(at).trim() === "";
}

/**
 * Returns the position after the closing quote of the string that starts at `from` with ' or ", or -1 if it is
 * unterminated. A quote inside the string is doubled or, if `escapes` is set, preceded by a backslash.
 */
export function endOfQuoted(text: string, from: number, escapes = true): number {
  const quote = text.charCodeAt(from);
  for (let at = from + 1; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x5c && escapes) {
      at++;
    } else if (code === quote) {
      if (text.charCodeAt(at + 1) !== quote) return at + 1;
      at++;
    }
  }
  return -1;
}

interface ScanRules {
  /** Whether a backslash escapes a quote inside a string. Default: true. */
  readonly escapes?: boolean;
  /** Makes a backquote that is not closed on its line a symbol, so that a stray one cannot join a script's statements. */
  readonly isScript?: boolean;
}

const BACKQUOTED_LINE = /`[^`\n]*`/y;

/** Steps through any text piece by piece, and skips white space and comments. A path with quoted nodes has several pieces. */
export class SqlScanner {
  /** An `unterminated` string or comment extends to the end of the text. A symbol is one character. */
  kind: "word" | "quoted" | "symbol" | "unterminated" = "symbol";
  start = 0;
  end = 0;
  /** Where the path begins to which the piece belongs. It equals `start` for the first piece, and outside paths. */
  pathStart = 0;
  readonly #sql: string;
  readonly #rules: ScanRules;

  constructor(sql: string, rules: ScanRules = {}) {
    this.#sql = sql;
    this.#rules = rules;
  }

  get text(): string {
    return this.#sql.slice(this.start, this.end);
  }

  /** Moves to the next piece. Returns false, and stays at the last piece, if there is none. */
  next(): boolean {
    const sql = this.#sql;
    const at = skipBlank(sql, this.end);
    if (at >= sql.length) return false;
    const char = sql.charAt(at);
    const isQuote = char === "'" || char === '"' || char === "`";
    const continuesPath = isQuote ? sql.charAt(at - 1) === "." : char === "." && this.kind === "quoted";
    if (at > this.end || !continuesPath) this.pathStart = at;
    this.start = at;
    const end = isQuote ? this.#endOfQuoted(char) : this.#endOfWord(char);
    if (end < 0) this.#take("unterminated", sql.length);
    else if (end === at) this.#take("symbol", at + 1);
    else this.#take(isQuote ? "quoted" : "word", end);
    return true;
  }

  #take(kind: SqlScanner["kind"], end: number): void {
    this.kind = kind;
    this.end = end;
  }

  #endOfQuoted(quote: string): number {
    const { escapes = true, isScript = false } = this.#rules;
    if (quote !== "`" || !isScript) return endOfQuoted(this.#sql, this.start, escapes && quote !== "`");
    BACKQUOTED_LINE.lastIndex = this.start;
    return BACKQUOTED_LINE.test(this.#sql) ? BACKQUOTED_LINE.lastIndex : this.start;
  }

  #endOfWord(first: string): number {
    if (this.#sql.startsWith("/*", this.start)) return -1;
    // Names may contain these operators, but do not begin with them.
    if (first === "-" || first === "+" || first === "&") return this.start;
    return endOfName(this.#sql, this.pathStart, this.start);
  }
}

/** Like `String.trim`, but keeps the spaces beyond ASCII with which the last name ends. */
export function trimSql(sql: string): string {
  const trimmed = sql.trimEnd();
  if (sql.charAt(trimmed.length) < "\x80") return trimmed.trimStart();
  let end = trimmed.length;
  for (const scanner = new SqlScanner(sql); scanner.next(); ) end = Math.max(end, scanner.end);
  return sql.slice(0, end).trimStart();
}

/** True when a statement has the word INTO, so that it may write although it begins with SELECT. */
export function hasInto(sql: string): boolean {
  if (!/into/i.test(sql)) return false;
  for (const scanner = new SqlScanner(sql); scanner.next(); )
    if (scanner.kind === "word" && /(?:^|\*)into$/i.test(scanner.text)) return true;
  return false;
}

/** Returns the first token of a statement in upper case, skipping comments. */
export function firstWordOf(sql: string): string {
  const scanner = new SqlScanner(sql);
  return scanner.next() ? scanner.text.toUpperCase() : "";
}
