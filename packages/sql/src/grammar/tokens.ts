import { type ErrorCode, type QueryRule, RingtideError, withoutTokens } from "@ringtide/common";
import { createToken, type IToken, type TokenType } from "chevrotain";
import type { Place } from "../ast/ast.ts";

/** Shortens a piece of input for a message, to at most 40 characters. */
export function shorten(text: string): string {
  return text.length > 40 ? `${withoutTokens(text).slice(0, 37)}...` : text;
}

/**
 * An error in a statement, with its position. It is internal: `explain` converts it to the error that callers see.
 *
 * A message must quote statement text only with `quote`, and contain no other apostrophe, because password masking
 * replaces everything from the first apostrophe to the last. test/compat takes a message with the word "expected" for
 * an unknown statement, so do not add that word to other errors.
 */
export class Fault extends Error {
  readonly code: ErrorCode;
  readonly place: Place;
  /** What is allowed at that position, for `details.expected`. */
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

/** Runs `step`, and converts a RingtideError that it throws to a Fault at `place`. */
export function locate<T>(place: Place, step: () => T): T {
  try {
    return step();
  } catch (error) {
    if (error instanceof RingtideError) throw new Fault(error.code, place, error.message);
    throw error;
  }
}

/** Returns the length of a token in the source. That differs from its image for a backquoted name. */
export function lengthOf({ startOffset, endOffset, image }: IToken): number {
  return endOffset === undefined ? image.length : endOffset + 1 - startOffset;
}

/** The longest part of a line that a message shows. */
const MAX_SHOWN = 120;

/**
 * Converts a fault to an error: `line 1:15: …`, the source line, and carets under the position. Columns count UTF-16
 * code units from 1. Do not change this format: the shell parses it, also in earlier releases.
 */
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

/** Quotes and shortens a piece of the statement for a message. */
export function quote(text: string): string {
  return `'${excerpt(text)}'`;
}

/** The text that `quote` puts between the quotes. */
export function excerpt(text: string): string {
  return printable(shorten(text));
}

/** Replaces control characters, which would misalign the carets in a terminal. */
function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, " ");
}

/**
 * Keywords that begin or join clauses. In SELECT and WHERE they cannot be a bare series name. Inside a path (`d1.from`,
 * `root.sg.where`), in the column list of INSERT and as an alias, any word is a name.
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
  "TAG",
  "KEY",
  "KEYS",
  "MEASUREMENT",
  "COLUMNS",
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

/** Non-reserved keywords for users and roles. */
const ACCESS = ["ALTER", "GRANT", "REVOKE", "LIST", "USER", "ROLE", "PRIVILEGES", "PASSWORD", "OF"] as const;

/** Non-reserved keywords for maintenance, continuous queries and templates. */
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
  "TYPE",
  "NODEID",
  "VARIABLES",
  "USAGE",
  "SETTINGS",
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
  "UNDO",
  "PURGE",
  "DELETION",
  "DELETIONS",
] as const;

/** Keywords only in the statements about alerts. Elsewhere they are identifiers, as they were in earlier releases. */
const ALERT_WORDS = [
  "ALERT",
  "ALERTS",
  "FIRING",
  "HISTORY",
  "PENDING",
  "TEST",
  "SILENT",
  "UNTIL",
  "OVER",
  "LABELS",
  "NOTIFY",
  "PAUSE",
  "RESUME",
  "REPLACE",
  "INSTANCE",
] as const;

/** Keywords only as the first words of a statement, in this order. Elsewhere they are identifiers. */
export const REASSIGN_WORDS = ["REASSIGN", "OWNED"] as const;

/** Keywords only as the first word of a statement, and in ALTER CONTINUOUS QUERY. Elsewhere they are identifiers. */
const REPAIR_WORDS = ["REFRESH", "REPAIR"] as const;

/** Keywords only in the statements about tokens. Elsewhere they are identifiers. */
const TOKEN_WORDS = ["TOKEN", "TOKENS", "EXPIRES", "NEVER"] as const;

/** Keywords only in the statements about subscriptions. Elsewhere they are identifiers. */
const SUBSCRIPTION_WORDS = ["SUBSCRIPTION", "SUBSCRIPTIONS", "START"] as const;

const CONTEXTUAL_WORDS = [
  ...REASSIGN_WORDS,
  ...REPAIR_WORDS,
  ...TOKEN_WORDS,
  ...SUBSCRIPTION_WORDS,
  ...ALERT_WORDS,
] as const;

type KeywordName =
  | (typeof CONTEXTUAL_WORDS)[number]
  | (typeof RESERVED)[number]
  | (typeof NOT_RESERVED)[number]
  | (typeof ACCESS)[number]
  | (typeof MAINTENANCE)[number];

/** Category of constants and series. */
export const SingleValue = createToken({ name: "SingleValue" });
/** Category of binary operators. */
export const Operator = createToken({ name: "Operator" });
/** Category of unary operators. */
export const Prefix = createToken({ name: "Prefix" });
/** Category of binary arithmetic operators. */
export const Arithmetic = createToken({ name: "Arithmetic" });

/** Any single word. */
export const Word = createToken({ name: "Word" });
/** Any word that is not reserved, and so can be a bare series name. */
export const Name = createToken({ name: "Name", categories: [Word, SingleValue] });
export const Identifier = createToken({ name: "Identifier", categories: Name });

/** The categories of the reserved words that occur in expressions. */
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
  for (const name of [...NOT_RESERVED, ...ACCESS, ...MAINTENANCE, ...CONTEXTUAL_WORDS])
    tokens[name] = createToken({ name, categories: Name });
  return tokens as Record<KeywordName, TokenType>;
}

export const K: Readonly<Record<KeywordName, TokenType>> = keywordTokens();

/** IoTDB keywords that are rejected or ignored. They are never suggested. */
const REFUSED: ReadonlySet<string> = new Set<KeywordName>(["DISABLE", "DEBUG", "VERBOSE"]);

export const ALERT_KEYWORDS: ReadonlyMap<string, TokenType> = new Map(ALERT_WORDS.map((word) => [word, K[word]]));

export const TOKEN_KEYWORDS: ReadonlyMap<string, TokenType> = new Map(TOKEN_WORDS.map((word) => [word, K[word]]));

export const SUBSCRIPTION_KEYWORDS: ReadonlyMap<string, TokenType> = new Map(
  SUBSCRIPTION_WORDS.map((word) => [word, K[word]]),
);

const OF_SOME_STATEMENTS: ReadonlySet<string> = new Set(CONTEXTUAL_WORDS);
const keywordByText: ReadonlyMap<string, TokenType> = new Map(
  Object.entries(K).filter(([word]) => !OF_SOME_STATEMENTS.has(word)),
);
/** For each first letter, a bit mask of keyword lengths. It rules out most other words without a map lookup. */
const keywordLengths = new Int32Array(32);
for (const word of keywordByText.keys()) {
  const letter = word.charCodeAt(0) & 31;
  keywordLengths[letter] = (keywordLengths[letter] ?? 0) | (1 << word.length);
}

/** Returns the token type of a keyword, ignoring case, or undefined for other words. */
export function keywordOf(word: string): TokenType | undefined {
  const lengths = keywordLengths[word.charCodeAt(0) & 31] ?? 0;
  if (word.length > 31 || (lengths & (1 << word.length)) === 0) return undefined;
  return keywordByText.get(word) ?? keywordByText.get(word.toUpperCase());
}

/** True for keywords that may be suggested to a user. */
export function isOfferedKeyword(name: string): boolean {
  return Object.hasOwn(K, name) && !REFUSED.has(name);
}

/** The keywords of the language, upper case. They are not case-sensitive. */
export const KEYWORDS: readonly string[] = [
  ...RESERVED,
  ...NOT_RESERVED,
  ...ACCESS,
  ...MAINTENANCE,
  ...CONTEXTUAL_WORDS,
].filter((name) => !REFUSED.has(name));

const single = (name: string) => createToken({ name, categories: SingleValue });

/** `root.sg.d1`, wildcards allowed. */
export const RootPath = single("RootPath");
/** Several nodes or wildcards below a prefix: `d1.s1`, `*`, `**.s1`. */
export const SuffixPath = single("SuffixPath");
export const SingleQuoted = single("SingleQuoted");
export const DoubleQuoted = single("DoubleQuoted");
/** The payload of a DoubleQuoted token that was written in backquotes, and so is a name wherever one is allowed. */
export const BACKQUOTED: unique symbol = Symbol("backquoted");
/** The payload of a DoubleQuoted token that is in `ParseOptions.seriesInQuotes`. */
export const NAMES_SERIES: unique symbol = Symbol("names a series");
/** `'k'` in `top_k(s, 'k'='2')`. The grammar, not the scanner, distinguishes it from other strings. */
export const ParameterKey = createToken({ name: "ParameterKey" });
/** `X'CAFE'`. */
export const Bytes = single("Bytes");
export const DateTime = single("DateTime");
export const DurationText = single("DurationText");
export const Decimal = single("Decimal");
export const Integer = single("Integer");

export const ComparisonSign = createToken({ name: "ComparisonSign", categories: Operator });
export const Equal = createToken({ name: "Equal", categories: ComparisonSign });
const Unequal = createToken({ name: "Unequal", categories: ComparisonSign });
export const AndSign = createToken({ name: "AndSign", categories: Operator });
export const OrSign = createToken({ name: "OrSign", categories: Operator });
const NotSign = createToken({ name: "NotSign", categories: Prefix });
export const Plus = createToken({ name: "Plus", categories: [Operator, Arithmetic, Prefix] });
export const Minus = createToken({ name: "Minus", categories: [Operator, Arithmetic, Prefix] });
/** A lone `*`: a wildcard or multiplication. */
export const Star = createToken({ name: "Star", categories: [SuffixPath, Operator, Arithmetic] });
/** A lone `/`: a series name or division. */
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

export function symbolOf(text: string): TokenType | undefined {
  return SYMBOLS.get(text);
}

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

export function isText({ tokenType }: IToken): boolean {
  return tokenType === SingleQuoted || tokenType === DoubleQuoted;
}
