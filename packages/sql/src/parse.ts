import { type DoubtfulBound, doubtOnBound, hasSeparator, MAX_STATEMENT_LENGTH, RingtideError } from "@ringtide/common";
import { type IToken, type TokenType, tokenMatcher } from "chevrotain";
import type { ParsedStatement, ParseOptions, Place, Statement, TimeLiteral } from "./ast/ast.ts";
import { isBoundName } from "./grammar/bound-values.ts";
import { candidatesAfter, nearestKeyword, wordsFor } from "./grammar/expected.ts";
import { loadGrammar } from "./grammar/grammar.ts";
import { placeOf } from "./grammar/operand.ts";
import { ambiguous, checkNames, hintOn, isUnquotedName, noteOn } from "./grammar/readings.ts";
import { refusalOf } from "./grammar/refused.ts";
import { type ScanOptions, scan } from "./grammar/scan.ts";
import { isCutShort, type StoredReading } from "./grammar/stored-names.ts";
import {
  DateTime,
  explain,
  Fault,
  K,
  lengthOf,
  Percent,
  quote,
  RootPath,
  Semicolon,
  Slash,
  Star,
  shorten,
  Word,
} from "./grammar/tokens.ts";
import { withoutPasswords, withoutPasswordsIn } from "./passwords.ts";
import { OWN_SYNTAX, type Syntax } from "./syntax.ts";
import { withAdviceOnDate } from "./time/typed-times.ts";

/**
 * Parses one statement, optionally followed by a semicolon. Throws a RingtideError (SQL_SYNTAX, SQL_SEMANTIC,
 * UNSUPPORTED, PATH_INVALID, VALUE_OUT_OF_RANGE or TIME_OUT_OF_RANGE) whose message shows the position. Its `details`
 * are {line, column, offset, length, expected}, in UTF-16 code units: line and column count from 1, offset from 0.
 * `expected` lists what is allowed at that position.
 */
export function parse(sql: string, options: ParseOptions): ParsedStatement {
  return parseWith(parseTyped, sql, options);
}

/** Parses the text of a stored continuous query or alert. Without `hasWholeNames`, names end as they did up to 0.4.0. */
export function parseStored(sql: string, options: ParseOptions, hasWholeNames: boolean): ParsedStatement {
  return parseWith((text, how) => readStored(text, how, hasWholeNames).statement, sql, options);
}

/** Returns the tokens that `parseStored` reads, also for an invalid statement. Throws a Fault if it cannot be scanned. */
export function storedTokens(
  sql: string,
  options: ParseOptions & ScanOptions,
  hasWholeNames: boolean,
): readonly IToken[] {
  const parsed = orFault(() => readStored(sql, options, hasWholeNames));
  if (!(parsed instanceof Fault)) return parsed.tokens;
  return scan(sql, { ...options, storedReading: hasWholeNames ? "usual" : "short" }).tokens;
}

type Read = (sql: string, options: ParseOptions & ScanOptions) => ParsedStatement;

function parseWith(read: Read, sql: string, options: ParseOptions): ParsedStatement {
  const { syntax = OWN_SYNTAX } = options;
  try {
    if (sql.length > MAX_STATEMENT_LENGTH) throw tooLong(sql);
    const statement = read(sql, options);
    if (options.bound?.length) requireSameAsText(sql, statement, options);
    // A table scan backquotes every field, and must find the series `level` in clusters of any age.
    const isTableScan = statement.kind === "select" && statement.rowMarker !== undefined;
    return isTableScan && options.quotesKeywords ? parse(sql, { ...options, quotesKeywords: false }) : statement;
  } catch (error) {
    if (!(error instanceof Fault)) throw error;
    const statement = error.code === "SQL_SYNTAX" ? parseOtherwise(read, sql, options, syntax) : undefined;
    if (statement !== undefined) return statement;
    const refusal = error.code === "SQL_SYNTAX" ? refusalOf(sql, syntax) : undefined;
    const mayQuote = options.checksTimes === true && withoutPasswords(sql, syntax) === sql;
    const fault = refusal ?? (mayQuote ? withAdviceOnDate(sql, error) : error);
    throw explain(...withoutPasswordsIn(sql, withAdviceOnString(fault, options), syntax));
  }
}

/** Names and durations are strings in most programs, but a string parameter is a text. */
function withAdviceOnString(fault: Fault, { bound = [] }: ParseOptions): Fault {
  const { code, place, message, expected, broken } = fault;
  const isAtString = bound.some(
    ({ kind, offset }) => kind === "string" && offset >= place.offset && offset < place.offset + place.length,
  );
  if (!isAtString || (code !== "SQL_SYNTAX" && code !== "SQL_SEMANTIC")) return fault;
  const advice = "A string parameter is a text: pass a name as an identifier, and a length of time as a duration";
  return new Fault(code, place, `${message}. ${advice}`, expected, broken);
}

/** Continuous queries and alerts are stored as text, so that must mean the same as the statement with its parameters. */
function requireSameAsText(sql: string, statement: ParsedStatement, { bound = [], ...options }: ParseOptions): void {
  if (statement.kind !== "createAlert" && statement.kind !== "createContinuousQuery") return;
  const asText = orFault(() => parseTyped(sql, options));
  if (!(asText instanceof Fault) && jsonOfTree(asText) === jsonOfTree(statement)) return;
  const { offset = 0, length = 1 } = bound.find(isBoundName) ?? {};
  const message =
    "a stored statement would read a parameter as a keyword or a text: write that name into the statement, in backquotes";
  throw new Fault("SQL_SEMANTIC", { offset, length }, message);
}

function jsonOfTree(statement: ParsedStatement): string {
  return JSON.stringify(statement, (_, value: unknown) => (typeof value === "bigint" ? String(value) : value));
}

/** True if a valid statement depends on `Syntax.resolvesQuotedNames`, which must then be stored with its text. */
export function needsQuotedNames(sql: string, options: ParseOptions): boolean {
  if (!/["`]/.test(sql)) return false;
  const treeWith = (resolvesQuotedNames: boolean): string =>
    jsonOfTree(parse(sql, { ...options, syntax: { ...(options.syntax ?? OWN_SYNTAX), resolvesQuotedNames } }));
  try {
    return treeWith(true) !== treeWith(false);
  } catch (error) {
    if (error instanceof RingtideError) return true;
    throw error;
  }
}

function parseTyped(sql: string, options: ParseOptions & ScanOptions): ParsedStatement {
  const { tokens, joined } = scan(sql, options);
  if ((options.syntax ?? OWN_SYNTAX).refusesAmbiguity) refuseDatesAsFactors(tokens);
  if (!hasSeparator(sql) && !sql.includes("/*")) return parseTokens(tokens, options);
  const statement = orFault(() => parseTokens(tokens, options));
  if (statement instanceof Fault) throw withHint(statement, joined);
  checkNames(sql, statement, tokens, joined);
  const [first] = joined;
  if (statement.kind === "createAlert" || statement.kind === "createContinuousQuery")
    requireSameWhenStored(
      sql,
      tokens,
      { ...options, bound: undefined },
      statement.kind === "createAlert" || first !== undefined,
    );
  if (first === undefined) return statement;
  return { ...statement, ambiguity: { note: noteOn(sql, joined), hint: hintOn(first) } };
}

const PRODUCT_SIGNS: ReadonlySet<TokenType | undefined> = new Set([Star, Slash, Percent]);

/** `kw * 3600/12/24` would multiply by the ticks of a day in the year 3600. */
function refuseDatesAsFactors(tokens: readonly IToken[]): void {
  const isSign = (at: number): boolean => PRODUCT_SIGNS.has(tokens[at]?.tokenType);
  const date = tokens.find(
    ({ tokenType, image }, at) =>
      tokenType === DateTime && /^[-/\d]+$/.test(image) && (isSign(at - 1) || isSign(at + 1)),
  );
  if (date === undefined) return;
  const spaced = date.image.replaceAll(/[-/]/g, " $& ");
  const message = `${quote(date.image)} is a date, which cannot be multiplied or divided: write ${spaced} for the calculation`;
  throw new Fault("SQL_SEMANTIC", placeOf(date), message);
}

function withHint(fault: Fault, joined: readonly IToken[]): Fault {
  const { offset, length } = fault.place;
  const name = joined.findLast(({ startOffset }) => startOffset < offset + Math.max(length, 1));
  if (name === undefined) return fault;
  return new Fault(fault.code, fault.place, `${fault.message}. ${hintOn(name)}`, fault.expected, fault.broken);
}

/** Every node parses the stored text, including those of the previous release. */
function requireSameWhenStored(
  sql: string,
  tokens: readonly IToken[],
  options: ParseOptions & ScanOptions,
  hasWholeNames: boolean,
): void {
  const parsed = orFault(() => readStored(sql, options, hasWholeNames));
  const stored = parsed instanceof Fault ? scan(sql, { ...options, storedReading: "usual" }).tokens : parsed.tokens;
  const other = tokens.find(
    (token, at) => token.startOffset !== stored[at]?.startOffset || token.image !== stored[at]?.image,
  );
  if (other !== undefined) throw ambiguous(other);
  if (parsed instanceof Fault) throw parsed;
}

interface Parsed {
  readonly statement: ParsedStatement;
  readonly tokens: readonly IToken[];
}

/** Takes the first of the readings `usual`, `long` and `short` in which the text is valid. */
function readStored(sql: string, options: ParseOptions & ScanOptions, hasWholeNames: boolean): Parsed {
  const read = (storedReading: StoredReading): Parsed => {
    const { tokens } = scan(sql, { ...options, storedReading });
    const statement = parseTokens(tokens, options);
    const cut = tokens.find(
      (token) =>
        token.tokenType === RootPath && isUnquotedName(sql, token) && isCutShort(sql, token.image, endOf(token)),
    );
    if (hasWholeNames && cut !== undefined) throw ambiguous(cut);
    return { statement, tokens };
  };
  if (!hasWholeNames) return read("short");
  const usual = orFault(() => read("usual"));
  const long = orFault(() => read("long"));
  if (usual instanceof Fault) return long instanceof Fault ? read("short") : long;
  // What looked like a comment is the rest of a name if the statement goes on after it.
  const end = endOf(usual.tokens.at(-1));
  const goesOn =
    !(long instanceof Fault) && sql.includes("--", end) && long.tokens.some(({ startOffset }) => startOffset > end);
  return goesOn ? long : usual;
}

function orFault<T>(step: () => T): T | Fault {
  try {
    return step();
  } catch (error) {
    if (error instanceof Fault) return error;
    throw error;
  }
}

/**
 * In a syntax where a backslash is an ordinary character but may also escape a quote, `\'` is ambiguous. This retries
 * the parse with the other reading, in which the string ends there: `'C:\'`.
 */
function parseOtherwise(
  read: Read,
  sql: string,
  options: ParseOptions,
  { keepsBackslashes, escapesQuotes }: Syntax,
): Statement | undefined {
  if (!keepsBackslashes || !escapesQuotes || sql.length > MAX_STATEMENT_LENGTH || !/\\['"]/.test(sql)) return undefined;
  const statement = orFault(() => read(sql, { ...options, endsAtBackslashes: true }));
  return statement instanceof Fault ? undefined : statement;
}

/** Builds the error for an oversized statement. If one string is the cause, the error points at it. */
function tooLong(sql: string): Fault {
  const message = `the statement has ${sql.length} characters, but the limit is ${MAX_STATEMENT_LENGTH}`;
  // A string that makes up more than half of the statement covers its middle, so look for the quotes around that.
  const middle = sql.length >>> 1;
  const from = Math.max(sql.lastIndexOf("'", middle), sql.lastIndexOf('"', middle)) + 1;
  const ends = [sql.indexOf("'", middle + 1), sql.indexOf('"', middle + 1)].filter((end) => end > 0);
  const length = Math.min(...ends, sql.length) - from;
  if (from === 0 || length <= middle) return new Fault("SQL_SYNTAX", { offset: 0, length: 1 }, message);
  const why = `the string that begins here has ${length}. Use a tablet or writer of the client library to insert longer strings`;
  return new Fault("SQL_SYNTAX", { offset: from, length: 1 }, `${message}; ${why}`);
}

function parseTokens(tokens: IToken[], options: ParseOptions): ParsedStatement {
  const grammar = loadGrammar();
  let doubt: Fault | undefined;
  const onDoubtfulTime = (message: string, place: Place): void => {
    doubt ??= new Fault("SQL_SEMANTIC", place, message);
  };
  const needsUniqueTimes = options.checksTimes === true && writesOrDeletes(tokens);
  const bounds: DoubtfulBound[] = [];
  const noteBound = (ticks: bigint, literal: TimeLiteral): void => {
    const bound = doubtOnBound(literal.text, literal.ticks, options.precision, ticks < 0n ? `${ticks}` : `+${ticks}`);
    if (bound !== undefined) bounds.push({ ...bound, ticks });
  };
  const onTimeBound = needsUniqueTimes ? noteBound : undefined;
  grammar.begin(tokens, { ...options, needsUniqueTimes, onDoubtfulTime, onTimeBound });
  const statement = grammar.statement();
  const [error] = grammar.errors;
  if (error === undefined) {
    const checked = bounds.length === 0 ? statement : withBounds(statement, bounds);
    return doubt === undefined ? checked : withDoubt(checked, doubt);
  }
  const found = tokens.indexOf(error.token);
  throw syntaxFault(tokens, found < 0 ? tokens.length : found, options);
}

function writesOrDeletes(tokens: readonly IToken[]): boolean {
  const type = tokens.find(({ tokenType }) => tokenType !== K.EXPLAIN && tokenType !== K.VERBOSE)?.tokenType;
  return type === K.INSERT || type === K.DELETE;
}

function withBounds(statement: Statement, doubtfulBounds: readonly DoubtfulBound[]): Statement {
  if (statement.kind === "explainDeletion" && statement.deletion.kind === "deleteData")
    return { ...statement, deletion: { ...statement.deletion, doubtfulBounds } };
  return statement.kind === "deleteData" ? { ...statement, doubtfulBounds } : statement;
}

function withDoubt(statement: Statement, doubt: Fault): ParsedStatement {
  switch (statement.kind) {
    // Rows that are numbered from 0 pass through such times.
    case "insert":
      return statement;
    case "select":
    case "selectInto":
    case "explain":
    case "deleteData":
    case "explainDeletion":
      return { ...statement, doubtfulTime: doubt.message };
    default:
      throw doubt;
  }
}

/** `index` is the token at which the parser failed. Because of lookahead, that may be one token too early. */
function syntaxFault(tokens: readonly IToken[], index: number, { syntax }: ParseOptions): Fault {
  let at = index;
  let candidates = candidatesAfter(tokens.slice(0, at), syntax);
  for (let found = tokens[at]; found !== undefined; found = tokens[at]) {
    const token = found;
    if (!candidates.some(({ type }) => tokenMatcher(token, type))) break;
    const next = candidatesAfter(tokens.slice(0, at + 1), syntax);
    if (next.length === 0) break;
    candidates = next;
    at++;
  }
  const isComplete = at === tokens.length && candidates.some(({ type }) => type === Semicolon);
  if (isComplete && index < at) {
    // The statement is ambiguous, and the parser chose the reading that fails.
    at = index;
    candidates = [];
  }
  const before = tokens[at - 1];
  if (before?.tokenType === Semicolon) {
    const place = placeOf(tokens[at] ?? before);
    return new Fault("SQL_SYNTAX", place, "only one statement is allowed, but this follows a semicolon");
  }
  const found = tokens[at];
  const expected = wordsFor(candidates);
  const place = found === undefined ? { offset: endOf(before), length: 0 } : placeOf(found);
  const shown = found === undefined ? "the end of the statement" : quote(found.image);
  if (tokens.length === 0) {
    return new Fault("SQL_SYNTAX", place, `the statement is empty: expected ${listed(expected)}`, expected);
  }
  const wanted = expected.length === 0 ? `unexpected ${shown}` : `expected ${listed(expected)} but found ${shown}`;
  const isWord = found !== undefined && tokenMatcher(found, Word);
  const nearest = isWord ? nearestKeyword(found.image, candidates) : undefined;
  const habit = isWord ? adviceOnHabit(found.image, candidates, nearest) : undefined;
  const advice =
    adviceOnJoin(tokens) ??
    (tokens.some(({ tokenType }) => tokenType === K.ALERT)
      ? undefined
      : adviceOnStandardSql(`${before?.image} ${found?.image}`.toUpperCase())) ??
    habit ??
    (nearest && `did you mean ${nearest}?`);
  return new Fault("SQL_SYNTAX", place, advice === undefined ? wanted : `${wanted}; ${advice}`, expected);
}

/** The parser fails before it reaches JOIN, at the name or the alias of the first table. */
function adviceOnJoin(tokens: readonly IToken[]): string | undefined {
  const from = tokens.findIndex(({ tokenType }) => tokenType === K.FROM);
  const next = tokens.slice(from).find(({ image }) => /^(?:JOIN|WHERE|BY)$/i.test(image));
  if (from < 0 || next?.image.toUpperCase() !== "JOIN") return undefined;
  return "for JOIN, run `ringtide tables` and connect with a PostgreSQL client";
}

/** `pair` is the last accepted token and the rejected one, in upper case. */
function adviceOnStandardSql(pair: string): string | undefined {
  if (pair === ") OVER")
    return "OVER must directly follow an aggregate, as in sum(s1) OVER (), and is not available to IoTDB clients";
  return pair === "( SELECT" ? "a subquery is allowed only in FROM" : undefined;
}

/** Returns advice for a word that InfluxQL allows in this position. */
function adviceOnHabit(
  word: string,
  candidates: ReturnType<typeof candidatesAfter>,
  nearest: string | undefined,
): string | undefined {
  const isIn = (rule: string) => candidates.some(({ rules }) => rules.includes(rule));
  if (word.toLowerCase() === "none" && isIn("fillValue")) return "to leave out empty windows, use HAVING count(s1) > 0";
  const mayBeKey = nearest === undefined && candidates.some(({ type }) => type === K.TAGS);
  if (!mayBeKey || !(isIn("groupByTags") || isIn("alignByTags"))) return undefined;
  return `to group by a tag, end the query with ALIGN BY TAGS(${shorten(word)})`;
}

function endOf(token: IToken | undefined): number {
  return token === undefined ? 0 : token.startOffset + lengthOf(token);
}

function listed(words: readonly string[]): string {
  const last = words.at(-1) ?? "";
  return words.length < 2 ? last : `${words.slice(0, -1).join(", ")} or ${last}`;
}
