/* The scanner. It reads one token ahead, because only the parser knows whether a slash begins a pattern. */

import type { RingtideError } from "@ringtide/common";
import type { Place } from "@ringtide/sql";
import { errorAt, shown } from "./errors.ts";

/** The limits of Ringtide's SQL. */
export const MAX_LENGTH = 1_048_576;
const MAX_NESTING = 200;

/** A part of the parser. It yields where the work may pause. */
export type Parsing<T> = Generator<void, T>;

export interface Token extends Place {
  /** A keyword in upper case, a symbol, or: identifier, string, integer, number, duration, regex, illegal, EOF. */
  readonly kind: string;
  /** Without quotes and escapes. */
  readonly text: string;
}

/** The tokens that the names after `$` stand for. */
export type Parameters = ReadonlyMap<string, Pick<Token, "kind" | "text">>;

export const KEYWORDS: ReadonlySet<string> = new Set(
  `ALL ALTER ANALYZE AND ANY AS ASC BEGIN BY CARDINALITY CONTINUOUS CREATE DATABASE DATABASES DEFAULT DELETE DESC
  DESTINATIONS DIAGNOSTICS DISTINCT DROP DURATION END EVERY EXACT EXPLAIN FALSE FIELD FOR FROM GRANT GRANTS GROUP GROUPS
  IN INF INSERT INTO KEY KEYS KILL LIMIT MEASUREMENT MEASUREMENTS NAME OFFSET ON OR ORDER PASSWORD POLICIES POLICY
  PRIVILEGES QUERIES QUERY READ REPLICATION RESAMPLE RETENTION REVOKE SELECT SERIES SET SHARD SHARDS SHOW SLIMIT SOFFSET
  STATS SUBSCRIPTION SUBSCRIPTIONS TAG TO TRUE USER USERS VALUES WHERE WITH WRITE`.split(/\s+/),
);

const SPACE = /[ \t\r\n]+|--[^\r\n]*/y;
const WORD = /\w+/y;
const DECIMAL = /\d+\.\d*|\.\d+/y;
const INTEGER_OR_DURATION = /\d[\da-zA-Zµ]*/y;
const SYMBOL = /=~|!~|!=|<>|<=|>=|::|[-+*/%&|^=<>(),;:.]/y;
const QUOTED_END = { "'": /['\\\r\n]/g, '"': /["\\\r\n]/g } as const;
const PATTERN_END = /(?<!\\)\/|[\r\n]/g;

export class Tokens {
  readonly text: string;
  /** The token that `take` returns next. */
  next: Token;
  /** The end of the last token that was taken. */
  #end = 0;
  readonly #parameters: Parameters;
  /** The length of the text with the parameters that were bound so far. */
  #length: number;
  #nesting = 0;
  #steps = 0;

  constructor(text: string, parameters: Parameters) {
    this.text = text;
    this.#parameters = parameters;
    this.#length = text.length;
    this.next = this.#scan(0);
  }

  /** True if no space or comment precedes the next token. */
  get isAdjacent(): boolean {
    return this.next.offset === this.#end;
  }

  /** True on every 256th call. */
  isPauseDue(): boolean {
    return (++this.#steps & 255) === 0;
  }

  take(): Token {
    const token = this.next;
    this.#end = token.offset + token.length;
    this.next = this.#scan(this.#end);
    return token;
  }

  /** Returns the token after `next`. */
  peek(): Token {
    return this.#scan(this.next.offset + this.next.length);
  }

  at(...kinds: readonly string[]): boolean {
    return kinds.includes(this.next.kind);
  }

  accept(kind: string): boolean {
    if (this.next.kind !== kind) return false;
    this.take();
    return true;
  }

  expect(...kinds: readonly string[]): Token {
    if (!this.at(...kinds)) throw this.unexpected(kinds.join(", "));
    return this.take();
  }

  unexpected(expected: string, { kind, text, offset }: Token = this.next): RingtideError {
    return errorAt(
      { offset },
      `found ${kind === "EOF" ? kind : this.#shown(text || kind, offset)}, expected ${expected}`,
    );
  }

  /** After a stray quote or a missing keyword, a password looks like any other token. */
  #shown(text: string, offset: number): string {
    return /\bpassword\b|\bcreate\s+user\s+\S/i.test(this.text.slice(0, offset)) ? "[REDACTED]" : shown(text);
  }

  /** The place from `first` to the last token that was taken. */
  since({ offset }: Place): Place {
    return { offset, length: this.#end - offset };
  }

  /** Takes an opening parenthesis. Each level uses stack. */
  open(): void {
    const token = this.expect("(");
    if (++this.#nesting > MAX_NESTING) throw errorAt(token, `parentheses are nested deeper than ${MAX_NESTING} levels`);
  }

  close(): void {
    this.expect(")");
    this.#nesting--;
  }

  /** Takes a pattern, if one comes next. */
  takePattern(): Token | undefined {
    const { kind, offset } = this.next;
    if (kind !== "/") return kind === "regex" ? this.take() : undefined;
    PATTERN_END.lastIndex = offset + 1;
    const end = PATTERN_END.exec(this.text);
    if (end?.[0] !== "/") throw errorAt({ offset }, "bad regex: the closing / is missing");
    const text = this.text.slice(offset + 1, end.index).replaceAll("\\/", "/");
    this.next = { kind: "regex", text, offset, length: end.index + 1 - offset };
    return this.take();
  }

  #scan(from: number): Token {
    const offset = this.#afterSpace(from);
    const first = this.text[offset];
    if (first === undefined) return { kind: "EOF", text: "", offset, length: 0 };
    if (first === "'" || first === '"') return this.#quoted(offset, first);
    if (first === "$") return this.#bound(offset);
    const token = (kind: string, text: string): Token => ({ kind, text, offset, length: text.length });
    // The first character rules out most patterns.
    const isDigit = first >= "0" && first <= "9";
    const decimal = isDigit || first === "." ? this.#match(DECIMAL, offset) : undefined;
    if (decimal !== undefined) return token("number", decimal);
    const digits = isDigit ? this.#match(INTEGER_OR_DURATION, offset) : undefined;
    if (digits !== undefined) return token(/\D/.test(digits) ? "duration" : "integer", digits);
    const word = first >= "A" ? this.#match(WORD, offset) : undefined;
    if (word !== undefined) {
      const upper = word.toUpperCase();
      return KEYWORDS.has(upper) ? token(upper, upper) : token("identifier", word);
    }
    if (this.text.startsWith("/*", offset)) throw errorAt({ offset }, "the comment has no closing */");
    const symbol = this.#match(SYMBOL, offset);
    if (symbol !== undefined) return token(symbol === "<>" ? "!=" : symbol, symbol);
    return token("illegal", String.fromCodePoint(this.text.codePointAt(offset) ?? 0));
  }

  #afterSpace(from: number): number {
    for (let at = from; ; ) {
      while (this.text[at] === " ") at++;
      const next = this.text[at];
      if (next === undefined || (next > " " && next !== "/" && next !== "-")) return at;
      const commentEnd = this.text.startsWith("/*", at) ? this.text.indexOf("*/", at + 2) : -1;
      const length = commentEnd >= 0 ? commentEnd + 2 - at : this.#match(SPACE, at)?.length;
      if (length === undefined) return at;
      at += length;
    }
  }

  #match(pattern: RegExp, at: number): string | undefined {
    pattern.lastIndex = at;
    return pattern.test(this.text) ? this.text.slice(at, pattern.lastIndex) : undefined;
  }

  #quoted(offset: number, quote: keyof typeof QUOTED_END): Token {
    const ends = QUOTED_END[quote];
    let text = "";
    for (let at = offset + 1; ; at += 2) {
      ends.lastIndex = at;
      const end = ends.test(this.text) ? ends.lastIndex - 1 : this.text.length;
      text += this.text.slice(at, end);
      at = end;
      if (this.text[at] === quote)
        return { kind: quote === "'" ? "string" : "identifier", text, offset, length: at + 1 - offset };
      if (this.text[at] !== "\\") throw errorAt({ offset }, `the closing ${quote} is missing on this line`);
      const escaped = this.text[at + 1] ?? "";
      if (!/[n\\"']/.test(escaped)) throw errorAt({ offset: at }, "bad escape: write a backslash as \\\\");
      text += escaped === "n" ? "\n" : escaped;
    }
  }

  #bound(offset: number): Token {
    const quoted = this.text[offset + 1] === '"' ? this.#quoted(offset + 1, '"') : undefined;
    const name = quoted?.text ?? this.#match(WORD, offset + 1) ?? "";
    if (name === "") throw errorAt({ offset }, "empty bound parameter");
    const value = this.#parameters.get(name);
    if (value === undefined) throw errorAt({ offset }, `missing parameter: ${this.#shown(name, offset)}`);
    this.#length += value.text.length;
    if (this.#length > MAX_LENGTH)
      throw errorAt({ offset }, `with its parameters, the query has more than ${MAX_LENGTH} characters`);
    return { ...value, offset, length: 1 + (quoted?.length ?? name.length) };
  }
}
