import { type ErrorCode, type QueryRule, RingtideError } from "@ringtide/common";
import { createToken, type IToken, type TokenType } from "chevrotain";
import type { Place } from "./ast.ts";

/** Shortens a piece of input for a message, to at most 40 characters. */
export function shorten(text: string): string {
  return text.length > 40 ? `${text.slice(0, 37)}...` : text;
}

/**
 * What is wrong with a statement, and where. Used only inside of this package: `explain` turns it into the error that
 * callers see.
 */
export class Fault extends Error {
  readonly code: ErrorCode;
  readonly place: Place;
  /** What could have stood there, in the user's words. */
  readonly expected: readonly string[];
  /** Becomes part of the error's details. */
  readonly broken: QueryRule | undefined;

  constructor(code: ErrorCode, place: Place, message: string, expected: readonly string[] = [], broken?: QueryRule) {
    super(message);
    this.code = code;
    this.place = place;
    this.expected = expected;
    this.broken = broken;
  }
}

/** Rejects a statement that parses but is not valid. */
export function refuse(place: Place, message: string, broken?: QueryRule): never {
  throw new Fault("SQL_SEMANTIC", place, message, [], broken);
}

/** Runs a step. When it throws a RingtideError, throws a Fault with this place instead. */
export function locate<T>(place: Place, step: () => T): T {
  try {
    return step();
  } catch (error) {
    if (error instanceof RingtideError) throw new Fault(error.code, place, error.message);
    throw error;
  }
}

/** How long a token is in the statement. A name in back quotes has another image. */
export function lengthOf({ startOffset, endOffset, image }: IToken): number {
  return endOffset === undefined ? image.length : endOffset + 1 - startOffset;
}

/** The longest part of a line that a message shows. */
const MAX_SHOWN = 120;

/** The error for a fault: `line 1:15: …`, the line, and a caret under the place. Columns count UTF-16 units from 1. */
export function explain(text: string, fault: Fault): RingtideError {
  const offset = Math.min(fault.place.offset, text.length);
  const lineStart = offset === 0 ? 0 : text.lastIndexOf("\n", offset - 1) + 1;
  const nextBreak = text.indexOf("\n", offset);
  const lineEnd = nextBreak < 0 ? text.length : nextBreak;
  let line = 1;
  for (let at = text.indexOf("\n"); at >= 0 && at < lineStart; at = text.indexOf("\n", at + 1)) line++;
  const column = offset - lineStart + 1;
  const from = lineEnd - lineStart <= MAX_SHOWN ? lineStart : Math.max(lineStart, offset - MAX_SHOWN / 2);
  const to = Math.min(lineEnd, from + MAX_SHOWN);
  const prefix = from > lineStart ? "…" : "";
  const shown = prefix + printable(text.slice(from, to)) + (to < lineEnd ? "…" : "");
  const length = Math.min(fault.place.length, text.length - offset);
  const carets = "^".repeat(Math.max(1, Math.min(length, to - offset)));
  const pointer = " ".repeat(prefix.length + offset - from) + carets;
  return new RingtideError(fault.code, `line ${line}:${column}: ${fault.message}\n${shown}\n${pointer}`, {
    details: { line, column, offset, length, expected: [...fault.expected], ...fault.broken },
  });
}

/** A piece of the statement in quotes, short enough for a message. */
export function quote(text: string): string {
  return `'${excerpt(text)}'`;
}

/** The text that `quote` puts between the quotes. */
export function excerpt(text: string): string {
  return printable(shorten(text));
}

/** Control characters would move a terminal's cursor away from the caret. */
function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, " ");
}

/**
 * Words that begin or join clauses. In SELECT and WHERE they cannot stand alone as the name of a series. Inside of a
 * path (`d1.from`, `root.sg.where`), in the column list of INSERT and as an alias, every word is just a name.
 */
const RESERVED = [
  "SELECT",
  "FROM",
  "WHERE",
  "AND",
  "OR",
  "NOT",
  "IN",
  "IS",
  "AS",
  "BETWEEN",
  "LIKE",
  "REGEXP",
  "INTO",
  "VALUES",
  "NULL",
  "TRUE",
  "FALSE",
  "NAN",
] as const;

const NOT_RESERVED = [
  "CREATE",
  "SET",
  "STORAGE",
  "GROUP",
  "DATABASE",
  "DATABASES",
  "TO",
  "DELETE",
  "DROP",
  "TIMESERIES",
  "WITH",
  "DATATYPE",
  "ENCODING",
  "COMPRESSION",
  "COMPRESSOR",
  "ATTRIBUTES",
  "ALIAS",
  "RENAME",
  "ADD",
  "UPSERT",
  "INSERT",
  "TIME",
  "TIMESTAMP",
  "NOW",
  "ALIGNED",
  "LAST",
  "BY",
  "LEVEL",
  "DEVICE",
  "FILL",
  "PREVIOUS",
  "PREVIOUSUNTILLAST",
  "LINEAR",
  "ALL",
  "ALIGN",
  "ORDER",
  "ASC",
  "DESC",
  "LIMIT",
  "OFFSET",
  "SLIMIT",
  "SOFFSET",
  "DISABLE",
  "WITHOUT",
  "ANY",
  "NULLS",
  "FIRST",
  "SHOW",
  "DEVICES",
  "LATEST",
  "DETAILS",
  "TAGS",
  "TEMPLATE",
  "CHILD",
  "PATHS",
  "NODES",
  "VERSION",
  "DATANODES",
  "COUNT",
  "FLUSH",
  "TTL",
  "UNSET",
  "ON",
  "FULL",
  "MERGE",
  "CLEAR",
  "CACHE",
  "KILL",
  "QUERY",
  "PROCESSLIST",
  "HAVING",
  "VARIATION",
  "CONDITION",
  "SESSION",
  "CONTAINS",
  "FOR",
  "CASE",
  "WHEN",
  "THEN",
  "ELSE",
  "END",
  "BOOLEAN",
  "INT32",
  "INT64",
  "FLOAT",
  "DOUBLE",
  "TEXT",
  "STRING",
  "DATE",
  "BLOB",
] as const;

/** Words of the statements about users and roles. They are not reserved either. */
const ACCESS = ["ALTER", "GRANT", "REVOKE", "LIST", "USER", "ROLE", "PRIVILEGES", "PASSWORD", "OF"] as const;

/** Words of the statements about a running cluster, and about what IoTDB can be extended by. They are not reserved either. */
const MAINTENANCE = [
  "EXPLAIN",
  "ANALYZE",
  "TRACING",
  "OFF",
  "SYSTEM",
  "WRITABLE",
  "READONLY",
  "RUNNING",
  "LOCAL",
  "CLUSTER",
  "LOAD",
  "CONFIGURATION",
  "INF",
  "SETTLE",
  "EXPORT",
  "SNAPSHOT",
  "SQL_DIALECT",
  "TREE",
  "CLUSTERID",
  "CONFIGNODES",
  "REGIONS",
  "DATA",
  "NODEID",
  "VARIABLES",
  "CURRENT_TIMESTAMP",
  "CURRENT_SQL_DIALECT",
  "CURRENT_USER",
  "AVAILABLE",
  "URLS",
  "INFO",
  "TASK",
  "LOCK",
  "RESOURCE",
  "VERBOSE",
  "DEBUG",
  "FUNCTIONS",
  "TRIGGERS",
  "CONTINUOUS",
  "QUERIES",
  "CQS",
  "CQ",
  "RESAMPLE",
  "EVERY",
  "BOUNDARY",
  "RANGE",
  "TIMEOUT",
  "POLICY",
  "BLOCKED",
  "DISCARD",
  "BEGIN",
  "SCHEMA",
  "TEMPLATES",
  "USING",
  "DEACTIVATE",
] as const;

type KeywordName =
  | (typeof RESERVED)[number]
  | (typeof NOT_RESERVED)[number]
  | (typeof ACCESS)[number]
  | (typeof MAINTENANCE)[number];

/** What an expression can consist of without operators: constants and series. */
export const SingleValue = createToken({ name: "SingleValue" });
/** What can stand between two values. */
export const Operator = createToken({ name: "Operator" });
/** What can stand before a value. */
export const Prefix = createToken({ name: "Prefix" });
/** Operators that make a number of two. */
export const Arithmetic = createToken({ name: "Arithmetic" });

/** Any single word. */
export const Word = createToken({ name: "Word" });
/** A word that may stand alone as a series: any word that is not reserved. */
export const Name = createToken({ name: "Name", categories: [Word, SingleValue] });
export const Identifier = createToken({ name: "Identifier", categories: Name });

/** The reserved words that stand in expressions, and as what. */
const IN_EXPRESSIONS: Partial<Record<KeywordName, TokenType>> = {
  AND: Operator,
  OR: Operator,
  NOT: Prefix,
  NULL: SingleValue,
  TRUE: SingleValue,
  FALSE: SingleValue,
  NAN: SingleValue,
};

function keywordTokens(): Record<KeywordName, TokenType> {
  const tokens: Partial<Record<KeywordName, TokenType>> = {};
  for (const name of RESERVED) {
    const role = IN_EXPRESSIONS[name];
    tokens[name] = createToken({ name, categories: role === undefined ? Word : [Word, role] });
  }
  for (const name of [...NOT_RESERVED, ...ACCESS, ...MAINTENANCE])
    tokens[name] = createToken({ name, categories: Name });
  return tokens as Record<KeywordName, TokenType>;
}

/** Token types of the keywords, by name. */
export const K: Readonly<Record<KeywordName, TokenType>> = keywordTokens();

/** Words of IoTDB's language that are refused by name, or have no effect. They are never suggested. */
const REFUSED: ReadonlySet<string> = new Set<KeywordName>(["DISABLE", "DEBUG", "VERBOSE"]);

const keywordByText: ReadonlyMap<string, TokenType> = new Map(Object.entries(K));
/** For each first letter, a bit for each length of a keyword. Few other words have both in common with one. */
const keywordLengths = new Int32Array(32);
for (const word of keywordByText.keys()) {
  const letter = word.charCodeAt(0) & 31;
  keywordLengths[letter] = (keywordLengths[letter] ?? 0) | (1 << word.length);
}

/** The token type of a keyword, in any case. Undefined for other words. */
export function keywordOf(word: string): TokenType | undefined {
  const lengths = keywordLengths[word.charCodeAt(0) & 31] ?? 0;
  if (word.length > 31 || (lengths & (1 << word.length)) === 0) return undefined;
  return keywordByText.get(word) ?? keywordByText.get(word.toUpperCase());
}

/** True for keywords that may be suggested to a user. */
export function isOfferedKeyword(name: string): boolean {
  return keywordByText.has(name) && !REFUSED.has(name);
}

/** The keywords of the language, upper case. They are not case-sensitive. */
export const KEYWORDS: readonly string[] = [...RESERVED, ...NOT_RESERVED, ...ACCESS, ...MAINTENANCE].filter(
  (name) => !REFUSED.has(name),
);

const single = (name: string) => createToken({ name, categories: SingleValue });

/** `root.sg.d1`, wildcards allowed. */
export const RootPath = single("RootPath");
/** Several nodes or wildcards below a prefix: `d1.s1`, `*`, `**.s1`. */
export const SuffixPath = single("SuffixPath");
export const SingleQuoted = single("SingleQuoted");
export const DoubleQuoted = single("DoubleQuoted");
/** `'k'` in `top_k(s, 'k'='2')`. The grammar tells it from other texts. */
export const ParameterKey = createToken({ name: "ParameterKey" });
/** `X'CAFE'`. */
export const Bytes = single("Bytes");
export const DateTime = single("DateTime");
export const DurationText = single("DurationText");
export const Decimal = single("Decimal");
export const Integer = single("Integer");

/** Signs that compare two values. */
const ComparisonSign = createToken({ name: "ComparisonSign", categories: Operator });
export const Equal = createToken({ name: "Equal", categories: ComparisonSign });
const Unequal = createToken({ name: "Unequal", categories: ComparisonSign });
export const AndSign = createToken({ name: "AndSign", categories: Operator });
export const OrSign = createToken({ name: "OrSign", categories: Operator });
const NotSign = createToken({ name: "NotSign", categories: Prefix });
export const Plus = createToken({ name: "Plus", categories: [Operator, Arithmetic, Prefix] });
export const Minus = createToken({ name: "Minus", categories: [Operator, Arithmetic, Prefix] });
/** Alone: all series, or multiplied by. */
export const Star = createToken({ name: "Star", categories: [SuffixPath, Operator, Arithmetic] });
/** Alone: the series of that name, or divided by. */
export const Slash = createToken({ name: "Slash", categories: [Identifier, Operator, Arithmetic] });
export const Percent = createToken({ name: "Percent", categories: [Identifier, Operator, Arithmetic] });
export const Comma = createToken({ name: "Comma" });
export const Semicolon = createToken({ name: "Semicolon" });
export const OpenRound = createToken({ name: "OpenRound" });
export const CloseRound = createToken({ name: "CloseRound" });
export const OpenSquare = createToken({ name: "OpenSquare" });
export const CloseSquare = createToken({ name: "CloseSquare" });

const SYMBOLS: ReadonlyMap<string, TokenType> = new Map([
  ["<", Unequal],
  ["<=", Unequal],
  [">", Unequal],
  [">=", Unequal],
  ["!=", Unequal],
  ["<>", Unequal],
  ["=", Equal],
  ["==", Equal],
  ["&", AndSign],
  ["&&", AndSign],
  ["|", OrSign],
  ["||", OrSign],
  ["!", NotSign],
  ["+", Plus],
  ["-", Minus],
  ["*", Star],
  ["/", Slash],
  ["%", Percent],
  [",", Comma],
  [";", Semicolon],
  ["(", OpenRound],
  [")", CloseRound],
  ["[", OpenSquare],
  ["]", CloseSquare],
]);

/** The type of an operator or punctuation mark. */
export function symbolOf(text: string): TokenType | undefined {
  return SYMBOLS.get(text);
}

/** Everything that the grammar knows. */
export const VOCABULARY: TokenType[] = [
  SingleValue,
  Operator,
  Prefix,
  Arithmetic,
  Word,
  Name,
  Identifier,
  ...Object.values(K),
  RootPath,
  SuffixPath,
  SingleQuoted,
  DoubleQuoted,
  ParameterKey,
  Bytes,
  DateTime,
  DurationText,
  Decimal,
  Integer,
  ComparisonSign,
  ...new Set(SYMBOLS.values()),
];
