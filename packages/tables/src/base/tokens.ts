/* A tokenizer for PostgreSQL's SQL, with `standard_conforming_strings` on. */
import { SqlError, SqlState } from "./errors.ts";

export interface Token {
  /** A `name` is a quoted identifier, and a `symbol` is a single character. */
  readonly kind: "word" | "name" | "string" | "number" | "parameter" | "symbol";
  /** Words are in lower case. Names and strings are without their quotes and escapes. */
  readonly text: string;
  /** Indexes into the SQL text; `end` is exclusive. */
  readonly start: number;
  readonly end: number;
}

const TOKEN = new RegExp(
  [
    String.raw`(?<space>[ \t-\r]+|--[^\r\n]*)`,
    String.raw`(?<opening>/\*|[eE]?'|"|\$(?:[a-zA-Z_\x80-\uffff][\w\x80-\uffff]*)?\$)`,
    String.raw`(?<word>[a-zA-Z_\x80-\uffff][\w$\x80-\uffff]*)`,
    String.raw`(?<number>(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)`,
    String.raw`(?<parameter>\$\d+)`,
    "[^]",
  ].join("|"),
  "y",
);
const UNQUOTED_KINDS = ["word", "number", "parameter"] as const;
const ESCAPE = /''|\\(?:([0-7]{1,3})|(x[\da-fA-F]{1,2}|u[\da-fA-F]{4}|U000[\da-fA-F]{5})|(.))/gs;
const CONTROL_CHARACTERS: Readonly<Record<string, string>> = { b: "\b", f: "\f", n: "\n", r: "\r", t: "\t" };

/** Omits comments and white space. Fails with a syntax error if a quote or a comment is not closed. */
export function tokenize(sql: string): Token[] {
  const tokens: Token[] = [];
  for (let start = 0, end = 0; start < sql.length; start = end) {
    TOKEN.lastIndex = start;
    const groups = TOKEN.exec(sql)?.groups ?? {};
    const { opening, space } = groups;
    end = opening === undefined ? TOKEN.lastIndex : closingEnd(sql, start, opening);
    if (space !== undefined || opening === "/*") continue;
    const source = sql.slice(start, end);
    if (opening === undefined) {
      const kind = UNQUOTED_KINDS.find((name) => groups[name] !== undefined) ?? "symbol";
      tokens.push({ kind, text: foldCase(source), start, end });
    } else {
      tokens.push({ kind: opening === '"' ? "name" : "string", text: unquote(source, opening), start, end });
    }
  }
  return tokens;
}

/** Both engines ignore case only in ASCII. */
export const foldCase = (name: string): string => name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
export const quoteName = (name: string): string => `"${name.replaceAll('"', '""')}"`;
export const quoteText = (text: string): string => `'${text.replaceAll("'", "''")}'`;

/** Converts an index into the position of an error, which counts code points from 1. */
export function positionAt(sql: string, index: number): number {
  return Array.from(sql.slice(0, index)).length + 1;
}

function closingEnd(sql: string, start: number, opening: string): number {
  const from = start + opening.length;
  if (opening.startsWith("$")) {
    const closing = sql.indexOf(opening, from);
    if (closing >= 0) return closing + opening.length;
  } else if (opening === "/*") {
    let depth = 1;
    for (const mark of sql.slice(from).matchAll(/\/\*|\*\//g)) {
      depth += mark[0] === "/*" ? 1 : -1;
      if (depth === 0) return from + mark.index + 2;
    }
  } else {
    const quote = opening.at(-1);
    for (let at = from; at < sql.length; at++) {
      if (sql[at] === quote && sql[at + 1] !== quote) return at + 1;
      if (sql[at] === quote || (sql[at] === "\\" && opening.length === 2)) at++;
    }
  }
  const subject = opening === "/*" ? "comment" : `quoted ${opening === '"' ? "identifier" : "string"}`;
  throw new SqlError(SqlState.syntaxError, `unterminated ${subject}`, { position: positionAt(sql, start) });
}

function unquote(source: string, opening: string): string {
  if (opening.startsWith("$")) return source.slice(opening.length, -opening.length);
  const content = source.slice(opening.length, -1);
  if (opening.length === 1) return content.replaceAll(opening + opening, opening);
  return content.replace(ESCAPE, (_match, octal?: string, hex?: string, character: string = "'") => {
    if (octal !== undefined) return String.fromCodePoint(Number.parseInt(octal, 8));
    if (hex !== undefined) return String.fromCodePoint(Number.parseInt(hex.slice(1), 16));
    return CONTROL_CHARACTERS[character] ?? character;
  });
}
