import { isNode, skipBlank, skipInName } from "@ringtide/common";
import { type IToken, type TokenType, tokenMatcher } from "chevrotain";
import type { ParseOptions } from "../ast/ast.ts";
import { OWN_SYNTAX } from "../syntax.ts";
import { BoundValues } from "./bound-values.ts";
import { type Patterns, patternsFor, withShownChars } from "./patterns.ts";
import { type StoredReading, skipInStoredName } from "./stored-names.ts";
import { endOfText, ownText, type TextSyntax } from "./texts.ts";
import { INTERVAL, markTimes } from "./time-tokens.ts";
import {
  ALERT_KEYWORDS,
  BACKQUOTED,
  Bytes,
  CloseRound,
  Comma,
  DateTime,
  Decimal,
  DoubleQuoted,
  DurationText,
  Fault,
  Identifier,
  Integer,
  K,
  keywordOf,
  lengthOf,
  NAMES_SERIES,
  OpenRound,
  quote,
  REASSIGN_WORDS,
  RootPath,
  SingleQuoted,
  SingleValue,
  SUBSCRIPTION_KEYWORDS,
  SuffixPath,
  symbolOf,
  TOKEN_KEYWORDS,
} from "./tokens.ts";

const SYMBOL = /[<>!=]=|<>|&&?|\|\|?|[<>=!+,;()[\]-]/y;
/** Other numbers may continue as a name, such as `1-phase`, but no name begins with a dot. */
const FRACTION_BEFORE_SIGN = /\.\d+(?:[Ee][+-]?\d+)?(?=[-+/%])/y;
/** After a multiplication and a space. Before a sign, the star is a whole operand. */
const WILDCARD_FACTOR = /(?<=\s)\*(?![-+/%])/y;
const BYTES = /[Xx]'[^']*'/y;

export interface ScanOptions
  extends Pick<ParseOptions, "syntax" | "quotesKeywords" | "seriesInQuotes" | "bound">,
    Pick<TextSyntax, "endsAtBackslashes"> {
  /** Set for a stored statement. */
  readonly storedReading?: StoredReading;
}

interface Scanned {
  readonly tokens: IToken[];
  /** The names that contain what is a comment, an operator or a space elsewhere. */
  readonly joined: readonly IToken[];
}

/** Tokenizes a statement. Throws SQL_SYNTAX for an unterminated string or comment, or an invalid character. */
export function scan(text: string, options: ScanOptions): Scanned {
  const scanned = new Scanner(text, options).scan();
  if ((options.syntax ?? OWN_SYNTAX).hasLocalTime) markTimes(scanned.tokens);
  if (options.seriesInQuotes !== undefined) {
    const offsets = new Set(options.seriesInQuotes);
    for (const token of scanned.tokens) if (offsets.has(token.startOffset)) token.payload = NAMES_SERIES;
  }
  return scanned;
}

/** Keywords in a SELECT that are followed by a value, although they are also valid series names. */
const BEFORE_VALUE: ReadonlySet<TokenType> = new Set([K.BY, K.HAVING, K.CASE, K.WHEN, K.THEN, K.ELSE]);

/** Keywords of SHOW only. Elsewhere they stay names, which released statements may use for properties. */
const OF_SHOW: ReadonlySet<TokenType> = new Set([K.TAG, K.KEY, K.KEYS, K.USAGE, K.MEASUREMENT, K.COLUMNS]);

const BEFORE_ALERT: ReadonlySet<TokenType> = new Set([K.CREATE, K.DROP, K.SHOW, K.TEST, K.PAUSE, K.RESUME]);

const { SELECT, FROM, INTO, LAST, INSERT, VALUES } = K;

const QUOTES_IN_BACK_QUOTES = /^`["'](?:[^`]|``)*`$/;

class Scanner {
  /** Decides where the tokens end. The values of parameters are masked in it. */
  readonly #text: string;
  readonly #unmasked: string;
  readonly #bound: BoundValues | undefined;
  readonly #texts: TextSyntax;
  readonly #quotesKeywords: boolean | undefined;
  readonly #namesKeepQuotes: boolean;
  readonly #hasAlerts: boolean;
  readonly #hasSubscriptions: boolean;
  readonly #deletesRows: boolean;
  readonly #resolvesQuotedNames: boolean;
  readonly #paths: Patterns;
  readonly #expressions: Patterns;
  readonly #reading: StoredReading | undefined;
  readonly #tokens: IToken[] = [];
  readonly #joined: IToken[] = [];
  /** The start of the last name that belongs in `#joined`. */
  #joinedAt = -1;
  /** The last token of `#operatorAt`. As a wildcard, `*` has the same type. */
  #lastOperator: IToken | undefined;
  /** In a SELECT, expressions are allowed everywhere except in the paths after FROM and INTO. */
  #isSelect = false;
  #isComputed = false;
  /** True after the WHERE of a DELETE. Signs do not end names there, because released deletions have them in tag keys. */
  #isDeletionCondition = false;
  /** True after the keyword ALERT, FIRING or PENDING. */
  #isAlert = false;
  /** True between the WHERE and the WHEN of an alert. */
  #isInAlertWhere = false;
  /** True between INSERT and VALUES, where quoted text is always a name. */
  #isInColumns = false;
  /** Set between INTO and FROM: "list" inside a list of measurements, and "path" outside. */
  #target: "path" | "list" | undefined;

  constructor(text: string, options: ScanOptions) {
    const { syntax = OWN_SYNTAX, quotesKeywords, endsAtBackslashes, storedReading, bound } = options;
    const { paths, expressions } = patternsFor(syntax);
    this.#bound = bound?.length ? new BoundValues(text, bound) : undefined;
    this.#text = this.#bound?.masked ?? text;
    this.#unmasked = text;
    this.#reading = storedReading;
    this.#texts = endsAtBackslashes === undefined ? syntax : { ...syntax, endsAtBackslashes };
    this.#quotesKeywords = quotesKeywords;
    this.#namesKeepQuotes = syntax.namesKeepQuotes;
    this.#hasAlerts = syntax.hasAlerts;
    this.#hasSubscriptions = syntax.hasSubscriptions;
    this.#deletesRows = syntax.deletesRows;
    this.#resolvesQuotedNames = syntax.resolvesQuotedNames;
    this.#paths = paths;
    this.#expressions = expressions;
  }

  scan(): Scanned {
    const text = this.#text;
    for (let at = 0; ; ) {
      const start = skipBlank(text, at);
      if (start >= text.length) break;
      const token = this.#valueAt(start) ?? this.#tokenAt(start);
      this.#tokens.push(token);
      if (this.#joinedAt === start) this.#joined.push(token);
      this.#follow(token.tokenType);
      at = start + lengthOf(token);
    }
    this.#bound?.requireAllIn(this.#tokens);
    return { tokens: this.#tokens, joined: this.#joined };
  }

  #valueAt(at: number): IToken | undefined {
    const value = this.#bound?.tokenAt(at);
    if (value === undefined) return undefined;
    const token = tokenOf(value.image, value.type, at);
    if (value.type === DurationText) token.payload = INTERVAL;
    return token;
  }

  /** Tracks which part of the statement the scanner is in. */
  #follow(type: TokenType): void {
    if (type === INSERT || type === VALUES) this.#isInColumns = type === INSERT && this.#tokens.length === 1;
    if (type === K.WHERE)
      this.#isDeletionCondition = this.#tokens.slice(0, 3).some(({ tokenType }) => tokenType === K.DELETE);
    if (this.#isSelect) this.#followTargets(type);
    if (this.#isAlert) {
      // The conditions begin with WHEN, and end with the duration of OVER.
      const previous = this.#tokens.at(-2)?.tokenType;
      if (type === K.WHERE && previous === RootPath) this.#isInAlertWhere = true;
      else if (type === K.WHEN && (previous === RootPath || previous === CloseRound || this.#isInAlertWhere)) {
        this.#isComputed = true;
        this.#isInAlertWhere = false;
      } else if (type === DurationText && previous === K.OVER) this.#isComputed = false;
    } else if (type === K.ALERT || type === K.FIRING || type === K.PENDING) this.#isAlert = true;
    else if (!this.#isSelect) {
      this.#isSelect = this.#isComputed =
        type === SELECT && (this.#tokens.length <= 4 || this.#tokens.at(-2)?.tokenType === K.BEGIN);
    } else if (type === FROM || type === INTO) this.#isComputed = false;
    else if (type !== RootPath && type !== Comma && type !== Identifier && type !== SuffixPath) this.#isComputed = true;
  }

  #followTargets(type: TokenType): void {
    if (type === INTO) this.#target = "path";
    else if (type === FROM) this.#target = undefined;
    else if (this.#target !== undefined && type === OpenRound) this.#target = "list";
    else if (this.#target !== undefined && type === CloseRound) this.#target = "path";
  }

  /** Matches a path. `rest` continues it after characters that could have ended it. */
  #pathAt(at: number, first: RegExp, rest: RegExp | undefined): string | undefined {
    const path = this.#maskedPathAt(at, first, rest);
    return path === undefined || this.#bound === undefined ? path : this.#unmasked.slice(at, at + path.length);
  }

  #maskedPathAt(at: number, first: RegExp, rest: RegExp | undefined): string | undefined {
    const text = this.#text;
    const path = matchAt(first, text, at);
    if (path === undefined || rest === undefined) return path;
    if (this.#reading === undefined && isKeywordBeforeSpace(text, path, at)) return path;
    for (let end = at + path.length; ; ) {
      const reading = this.#reading;
      const next = reading === undefined ? skipInName(text, at, end) : skipInStoredName(text, at, end, reading);
      if (next === end) return text.slice(at, end);
      this.#joinedAt = at;
      end = next + (matchAt(rest, text, next)?.length ?? 0);
    }
  }

  /** Scans a target of INTO, where numbers and nearly all keywords are names. */
  #targetAt(at: number): IToken | undefined {
    const written = this.#pathAt(at, this.#paths.target, this.#paths.restOfTarget);
    if (written === undefined) return undefined;
    const path = this.#paths.own(written, this.#quotesKeywords);
    const word = wordType(written);
    const isKeyword = this.#target === "path" && (word === FROM || word === K.ALIGNED) && !this.#bound?.hasNameAt(at);
    return tokenOf(path, isKeyword ? word : isNode(path) ? Identifier : SuffixPath, at, written.length);
  }

  #tokenAt(at: number): IToken {
    const target = this.#target === undefined ? undefined : this.#targetAt(at);
    if (target !== undefined) return target;
    const text = this.#text;
    const code = text.charCodeAt(at);
    const patterns = this.#isComputed ? this.#expressions : this.#paths;
    if (code === 0x22 || code === 0x27) return this.#quotedAt(at, patterns);
    if ((code >= 0x30 && code <= 0x39) || code === 0x2e) {
      const numeric = numericAt(text, at, patterns);
      if (numeric !== undefined) return numeric;
    }
    const bytes = (code | 0x20) === 0x78 ? matchAt(BYTES, text, at) : undefined;
    if (bytes !== undefined) return tokenOf(bytes, Bytes, at);
    const operator = this.#operatorAt(at);
    if (operator !== undefined) return operator;
    const word = this.#pathAt(at, patterns.word, patterns.restOfWord);
    if (word !== undefined) return this.#pathToken(word, at, patterns);
    const symbol = matchAt(SYMBOL, text, at);
    const type = symbol === undefined ? undefined : symbolOf(symbol);
    if (symbol !== undefined && type !== undefined) return tokenOf(symbol, type, at);
    throw strangeAt(text, at);
  }

  /**
   * Scans `*`, `/` or `%` as an operator if it follows a value (`a *5`). It could also begin a name, but two values are
   * never adjacent.
   */
  #operatorAt(at: number): IToken | undefined {
    const sign = this.#text.charAt(at);
    const isInExpression = this.#isComputed || (this.#isDeletionCondition && this.#deletesRows);
    if (!isInExpression || (sign !== "*" && sign !== "/" && sign !== "%")) return undefined;
    const last = this.#tokens.at(-1);
    const type = symbolOf(sign);
    if (last === undefined || type === undefined || this.#text.startsWith("/*", at)) return undefined;
    if (last === this.#lastOperator && matchAt(WILDCARD_FACTOR, this.#text, at) !== undefined) return undefined;
    const isKeyword = BEFORE_VALUE.has(last.tokenType) || (last.tokenType === LAST && this.#isBehindSelect());
    const isBehindValue = last.tokenType === CloseRound || (tokenMatcher(last, SingleValue) && !isKeyword);
    if (!isBehindValue) return undefined;
    this.#lastOperator = tokenOf(sign, type, at);
    return this.#lastOperator;
  }

  #isBehindSelect(): boolean {
    return this.#tokens.at(-2)?.tokenType === SELECT;
  }

  #reassignKeyword(word: string): TokenType | undefined {
    const { length } = this.#tokens;
    const expected = REASSIGN_WORDS[length];
    if (expected === undefined || word.toUpperCase() !== expected) return undefined;
    return length === 0 || this.#tokens[0]?.tokenType === K.REASSIGN ? K[expected] : undefined;
  }

  #repairKeyword(word: string): TokenType | undefined {
    const [first, second] = this.#tokens;
    if (first === undefined) return word.toUpperCase() === "REFRESH" ? K.REFRESH : undefined;
    if (first.tokenType !== K.ALTER || (second?.tokenType !== K.CQ && second?.tokenType !== K.CONTINUOUS))
      return undefined;
    return word.toUpperCase() === "REPAIR" ? K.REPAIR : undefined;
  }

  /** Returns a keyword of CREATE, DROP or SHOW of the kind of object that `subject` names. */
  #objectKeyword(word: string, subject: TokenType, keywords: ReadonlyMap<string, TokenType>): TokenType | undefined {
    const [first, second] = this.#tokens;
    const verb = first?.tokenType;
    if (verb !== K.CREATE && verb !== K.DROP && verb !== K.SHOW) return undefined;
    return second === undefined || second.tokenType === subject ? keywords.get(word.toUpperCase()) : undefined;
  }

  #keywordOfStatement(word: string): TokenType | undefined {
    return (
      this.#reassignKeyword(word) ??
      this.#repairKeyword(word) ??
      this.#objectKeyword(word, K.TOKEN, TOKEN_KEYWORDS) ??
      (this.#hasSubscriptions ? this.#objectKeyword(word, K.SUBSCRIPTION, SUBSCRIPTION_KEYWORDS) : undefined) ??
      this.#alertKeyword(word)
    );
  }

  #alertKeyword(word: string): TokenType | undefined {
    const [first, second] = this.#tokens;
    const beginsStatement =
      first === undefined ||
      (this.#tokens.length === 1 && BEFORE_ALERT.has(first.tokenType)) ||
      (this.#tokens.length <= 3 && first.tokenType === K.CREATE && second?.tokenType === K.OR);
    return this.#hasAlerts && (beginsStatement || this.#isAlert) ? ALERT_KEYWORDS.get(word.toUpperCase()) : undefined;
  }

  /** Builds the token for a path. Its image is the path in Ringtide's form. */
  #pathToken(written: string, at: number, { own }: Patterns): IToken {
    const isBound = this.#bound?.hasNameAt(at) === true && wordType(written) !== RootPath;
    const path = own(written, this.#quotesKeywords && !isBound);
    const type =
      isBound || written.startsWith("`") ? backQuotedType(path) : (this.#keywordOfStatement(path) ?? wordType(path));
    const isName = OF_SHOW.has(type) && !this.#tokens.slice(0, 2).some(({ tokenType }) => tokenType === K.SHOW);
    const token = tokenOf(path, isName ? Identifier : type, at, written.length);
    // Quotes inside backquotes are not part of a series name, but they are part of a user or role name.
    if (this.#namesKeepQuotes && QUOTES_IN_BACK_QUOTES.test(written))
      token.payload = written.slice(1, -1).replaceAll("``", "`");
    const isInExpression = this.#isComputed || this.#isDeletionCondition;
    if (type === DoubleQuoted && isInExpression && (isBound || this.#resolvesQuotedNames)) token.payload = BACKQUOTED;
    return token;
  }

  #quotedAt(at: number, { quoted, restOfWord, own }: Patterns): IToken {
    const text = this.#text;
    const isDouble = text.charAt(at) === '"';
    const path = isDouble ? this.#pathAt(at, quoted, restOfWord) : undefined;
    if (path !== undefined) return tokenOf(own(path, this.#quotesKeywords), SuffixPath, at, path.length);
    const end = endOfText(text, at, this.#texts);
    if (end < 0) {
      const message = `the string that begins here has no closing ${text[at]}`;
      throw new Fault("SQL_SYNTAX", { offset: at, length: 1 }, message);
    }
    const written = text.slice(at, end);
    if (this.#namesKeepQuotes && this.#isInColumns) return tokenOf(own(written), DoubleQuoted, at, end - at);
    // A doubled quote means the same as `\"` in a string, and is also valid in a name.
    const image = this.#namesKeepQuotes && isDouble ? withDoubledQuotes(written) : ownText(written, this.#texts);
    if (!isDouble) return tokenOf(image, SingleQuoted, at, end - at);
    // These escapes mean the same in a string as in a name.
    return tokenOf(this.#namesKeepQuotes ? image : withShownChars(image), DoubleQuoted, at, end - at);
  }
}

const SPACE_BEFORE_WORD = /[^\S\0-\x7f]+(?=[^\s,;).-])/y;

/** `skipInName` knows only the keywords of clauses. Pasted text may have a space beyond ASCII after any other too. */
function isKeywordBeforeSpace(text: string, word: string, at: number): boolean {
  if (matchAt(SPACE_BEFORE_WORD, text, at + word.length) === undefined) return false;
  return keywordOf(word) !== undefined || ALERT_KEYWORDS.has(word.toUpperCase());
}

function withDoubledQuotes(quoted: string): string {
  return quoted.replaceAll(/\\./gs, (pair) => (pair === '\\"' ? '""' : pair));
}

function numericAt(text: string, at: number, { numeric }: Patterns): IToken | undefined {
  numeric.lastIndex = at;
  const match = numeric.exec(text);
  if (match === null) {
    const fraction = matchAt(FRACTION_BEFORE_SIGN, text, at);
    return fraction === undefined ? undefined : tokenOf(fraction, Decimal, at);
  }
  if (match[5] !== undefined) return tokenOf(match[0], Integer, at);
  if (match[4] !== undefined) return tokenOf(match[0], Decimal, at);
  return tokenOf(match[0], match[3] === undefined ? DateTime : DurationText, at);
}

function wordType(word: string): TokenType {
  if (/^root(?:\.|$)/i.test(word)) return RootPath;
  if (word.includes(".") || (word.includes("*") && word !== "*")) return SuffixPath;
  return keywordOf(word) ?? symbolOf(word) ?? Identifier;
}

/** A backquoted name is never a keyword. */
function backQuotedType(path: string): TokenType {
  if (!isNode(path)) return SuffixPath;
  return path.startsWith('"') ? DoubleQuoted : Identifier;
}

function strangeAt(text: string, at: number): Fault {
  if (text.startsWith("/*", at))
    return new Fault("SQL_SYNTAX", { offset: at, length: 2 }, "the comment that begins here is not closed with */");
  const strange = String.fromCodePoint(text.codePointAt(at) ?? 0);
  const shown = /[\p{C}\p{Z}]/u.test(strange) ? `with code ${strange.codePointAt(0)}` : quote(strange);
  return new Fault("SQL_SYNTAX", { offset: at, length: strange.length }, `unexpected character ${shown}`);
}

function matchAt(pattern: RegExp, text: string, at: number): string | undefined {
  pattern.lastIndex = at;
  return pattern.exec(text)?.[0];
}

function tokenOf(image: string, type: TokenType, startOffset: number, length = image.length): IToken {
  return {
    image,
    startOffset,
    endOffset: startOffset + length - 1,
    tokenType: type,
    tokenTypeIdx: type.tokenTypeIdx ?? 0,
  };
}
