/*
 * Finds the tokens whose meaning depends on the series that exist, and the names that they can refer to. It reads tokens
 * rather than a syntax tree, because the statement may be valid in only one reading. It leaves all errors to the parser.
 */

import { type BoundValue, MAX_STATEMENT_LENGTH, nameOfNode } from "@ringtide/common";
import { type IToken, type TokenType, tokenMatcher } from "chevrotain";
import type { Place } from "../ast/ast.ts";
import { type SignedText, signsIn } from "./name-operators.ts";
import { placeOf, unquote } from "./operand.ts";
import { scan } from "./scan.ts";
import { MAX_SUBQUERY_DEPTH } from "./select-rules.ts";
import {
  CloseRound,
  Comma,
  DoubleQuoted,
  Fault,
  Identifier,
  isText,
  K,
  keywordOf,
  OpenRound,
  Operator,
  Prefix,
  RootPath,
  SingleValue,
  SuffixPath,
} from "./tokens.ts";

/** A SELECT, an alert or a deletion. */
export interface NameScope {
  /** The paths after FROM or ON. Empty if it reads a subquery, which is the next scope. */
  readonly from: string[];
  readonly aliases: string[];
  /** The keys of GROUP BY TAGS or ALIGN BY TAGS. */
  readonly keys: string[];
  /** The series that are selected without an alias, or may be keys of GROUP BY. */
  readonly series: string[];
  /** The other items without an alias, as written. */
  readonly expressions: string[];
  /** The name by which the outer query knows it. */
  name?: string;
}

export interface ScopedName {
  readonly place: Place;
  readonly scope: number;
  /** `later` is any clause after WHERE. */
  readonly clause: "items" | "where" | "later";
}

export interface SignedName extends ScopedName, SignedText {}

/** A token in double quotes, which the parser may read as a text. */
interface QuotedName extends ScopedName {
  readonly text: string;
}

export interface AmbiguousNames {
  readonly use: "query" | "into" | "stored" | "deletion";
  /** False where a name cannot be a wildcard. */
  readonly takesWildcards: boolean;
  /** The outermost first. */
  readonly scopes: readonly NameScope[];
  readonly signed: readonly SignedName[];
  readonly quoted: readonly QuotedName[];
}

/** A quick test that most statements fail, above all those that write. */
export function mayHaveAmbiguousNames(sql: string): boolean {
  return !/^\s*insert\s/i.test(sql) && /[^\s(][-+/%]|[^\s(.]\*|"/.test(sql) && /select|delete|alert/i.test(sql);
}

/** Returns undefined if the statement has no such names. Only for Ringtide's own syntax. */
export function findAmbiguousNames(sql: string, bound?: readonly BoundValue[]): AmbiguousNames | undefined {
  if (sql.length > MAX_STATEMENT_LENGTH) return undefined;
  try {
    return new NameFinder(sql, scan(sql, { bound }).tokens).find();
  } catch (error) {
    if (error instanceof Fault) return undefined;
    throw error;
  }
}

/** The words whose parentheses contain no expressions. */
const BEFORE_LIST: ReadonlySet<TokenType | undefined> = new Set([K.TAGS, K.IN, K.CONTAINS, K.FILL]);
const BEGINS_LATER_CLAUSE: ReadonlySet<TokenType> = new Set([K.BY, K.HAVING, K.WITHOUT]);
/** Keywords that are valid names too, but follow a value. */
const AFTER_VALUE: ReadonlySet<TokenType> = new Set([
  ...[K.GROUP, K.HAVING, K.FILL, K.WITHOUT, K.ORDER, K.ASC, K.DESC, K.NULLS, K.LIMIT, K.OFFSET, K.SLIMIT, K.SOFFSET],
  ...[K.ALIGN, K.DISABLE, K.WHEN, K.THEN, K.ELSE, K.END, K.CONTAINS, K.FOR, K.UNTIL, K.OVER],
]);
/** Keywords that are valid names too, but precede a value. */
const BEFORE_VALUE = /^(?:by|having|case|when|then|else|until|distinct)$/i;

/** The state of a scope while its tokens are read. */
interface OpenScope {
  readonly index: number;
  clause: ScopedName["clause"] | "into" | "from" | "none";
  /** The number of open parentheses. */
  depth: number;
  /** The first token of the current select item. */
  item: number;
}

class NameFinder {
  readonly #sql: string;
  readonly #tokens: readonly IToken[];
  readonly #scopes: NameScope[] = [];
  readonly #open: OpenScope[] = [];
  readonly #signed: SignedName[] = [];
  readonly #quoted: QuotedName[] = [];
  #use: AmbiguousNames["use"] = "query";
  #isAlert = false;
  #isLast = false;

  constructor(sql: string, tokens: readonly IToken[]) {
    this.#sql = sql;
    this.#tokens = tokens;
  }

  find(): AmbiguousNames | undefined {
    const first = this.#begin();
    if (first === undefined) return undefined;
    for (let at = first; at < this.#tokens.length; ) at = this.#read(at);
    if (this.#scopes.length > MAX_SUBQUERY_DEPTH + 1) return undefined;
    if (this.#signed.length === 0 && this.#quoted.length === 0) return undefined;
    const takesWildcards = this.#use !== "deletion" && !this.#isAlert;
    return { use: this.#use, takesWildcards, scopes: this.#scopes, signed: this.#signed, quoted: this.#quoted };
  }

  #typeAt(at: number): TokenType | undefined {
    return this.#tokens[at]?.tokenType;
  }

  /** Opens the outermost scope, and returns its first token. Undefined for a statement without expressions. */
  #begin(): number | undefined {
    const isStored = this.#typeAt(0) === K.CREATE;
    const types = this.#tokens.slice(0, isStored ? undefined : 4).map(({ tokenType }) => tokenType);
    if (isStored) this.#use = "stored";
    this.#isAlert = isStored && types.slice(0, 4).includes(K.ALERT);
    if (this.#isAlert) return this.#enter("from", types.indexOf(RootPath));
    const verb = types.findIndex((type) => type === K.SELECT || type === K.DELETE);
    if (types[verb] === K.SELECT) {
      this.#isLast = this.#typeAt(verb + 1) === K.LAST && isValue(this.#tokens[verb + 2]);
      return this.#enter("items", verb + (this.#isLast ? 2 : 1));
    }
    if (verb < 0 || types[verb + 1] !== K.FROM) return undefined;
    this.#use = "deletion";
    return this.#enter("from", verb + 2);
  }

  #enter(clause: OpenScope["clause"], at: number): number | undefined {
    this.#open.push({ index: this.#scopes.length, clause, depth: 0, item: at });
    this.#scopes.push({ from: [], aliases: [], keys: [], series: [], expressions: [] });
    return at < 0 ? undefined : at;
  }

  /** Reads the token at `at`, and returns the position of the next one to read. */
  #read(at: number): number {
    const open = this.#open.at(-1) as OpenScope;
    const type = this.#typeAt(at) as TokenType;
    if (open.clause === "from") return this.#readSource(open, at);
    if (type === OpenRound && BEFORE_LIST.has(this.#typeAt(at - 1))) return this.#skipList(open, at);
    if (type === OpenRound) open.depth++;
    else if (type === CloseRound && open.depth > 0) open.depth--;
    else if (type === CloseRound && this.#open.length > 1) this.#open.pop();
    else if (this.#typeAt(at - 1) !== K.AS) {
      if (open.depth === 0) this.#followClauses(open, at);
      this.#readName(open, at);
    }
    return at + 1;
  }

  /** Reads the paths or the subquery after FROM. */
  #readSource(open: OpenScope, at: number): number {
    const token = this.#tokens[at] as IToken;
    const type = token.tokenType;
    const subquery = this.#scopes[open.index + 1];
    if (type === OpenRound && this.#typeAt(at + 1) === K.SELECT && subquery === undefined) {
      this.#enter("items", at + 2);
      return at + 2;
    }
    if (type === RootPath) this.#scopeOf(open).from.push(`root${token.image.slice("root".length)}`);
    else if (subquery !== undefined && (type === Identifier || this.#typeAt(at - 1) === K.AS))
      subquery.name = nameIn(token);
    else if (type !== Comma && type !== K.AS) {
      open.clause = this.#isAlert ? "none" : "where";
      return at;
    }
    return at + 1;
  }

  #skipList(open: OpenScope, first: number): number {
    const hasKeys = open.clause === "later" && this.#typeAt(first - 1) === K.TAGS;
    let depth = 0;
    for (let at = first; at < this.#tokens.length; at++) {
      const token = this.#tokens[at] as IToken;
      if (token.tokenType === OpenRound) depth++;
      else if (token.tokenType === CloseRound && --depth === 0) return at + 1;
      else if (hasKeys && token.tokenType !== Comma) this.#scopeOf(open).keys.push(nameIn(token));
    }
    return this.#tokens.length;
  }

  #followClauses(open: OpenScope, at: number): void {
    const type = this.#typeAt(at) as TokenType;
    if (this.#isAlert) {
      if (type === K.WHEN) open.clause = "where";
      else if (type === K.OVER && this.#typeAt(at + 1) !== OpenRound && endsValue(this.#tokens[at - 1]))
        open.clause = "none";
    } else if (open.clause === "items" || open.clause === "into") {
      if (open.clause === "items" && (type === Comma || type === K.INTO || type === K.FROM)) this.#endItem(open, at);
      if (type === K.INTO && this.#use === "query") this.#use = "into";
      if (type === K.INTO || type === K.FROM) open.clause = type === K.INTO ? "into" : "from";
    } else if (BEGINS_LATER_CLAUSE.has(type)) open.clause = "later";
  }

  #endItem(open: OpenScope, end: number): void {
    const { aliases, series, expressions } = this.#scopeOf(open);
    const tokens = this.#tokens.slice(open.item, end);
    const [first] = tokens;
    const last = tokens.at(-1);
    open.item = end + 1;
    if (first === undefined || last === undefined) return;
    if (tokens.at(-2)?.tokenType === K.AS) aliases.push(nameIn(last));
    else if (tokens.length === (/^distinct$/i.test(first.image) ? 2 : 1)) series.push(last.image);
    else expressions.push(this.#sql.slice(first.startOffset, this.#tokens[end]?.startOffset));
  }

  #readName(open: OpenScope, at: number): void {
    const { index: scope, clause } = open;
    if (clause !== "items" && clause !== "where" && clause !== "later") return;
    const token = this.#tokens[at] as IToken;
    const type = token.tokenType;
    if (type !== DoubleQuoted && type !== Identifier && type !== SuffixPath && type !== RootPath) return;
    if (clause === "later" && type !== SuffixPath) this.#scopeOf(open).series.push(token.image);
    const place = placeOf(token);
    const text = this.#sql.slice(place.offset, place.offset + place.length);
    // SELECT LAST takes no expressions, so only a product needs a lookup: as a wildcard, it would succeed without rows.
    if (this.#isLast && (type === DoubleQuoted || !text.includes("*"))) return;
    if (type === DoubleQuoted) {
      if (text.startsWith('"') && token.payload === undefined)
        this.#quoted.push({ place, scope, clause, text: nameIn(token) });
      return;
    }
    const previous = at === open.item ? undefined : this.#tokens[at - 1];
    const signed = /[-+*/%]/.test(text) ? signedTextOf(text, previous, this.#tokens[at + 1]) : undefined;
    if (signed !== undefined) this.#signed.push({ ...signed, place, scope, clause });
  }

  #scopeOf({ index }: OpenScope): NameScope {
    return this.#scopes[index] as NameScope;
  }
}

function nameIn(token: IToken): string {
  if (!isText(token)) return token.image;
  return token.payload === undefined ? unquote(token, true) : nameOfNode(token.image);
}

function signedTextOf(text: string, previous: IToken | undefined, next: IToken | undefined): SignedText | undefined {
  const isBeforeParenthesis = next?.tokenType === OpenRound;
  const isBeforeValue = isBeforeParenthesis || isValue(next);
  const signs = signsIn(text, isBeforeValue || (next !== undefined && tokenMatcher(next, Prefix)));
  if (signs.length === 0) return undefined;
  const lastWord = text.slice((signs.at(-1) as number) + 1);
  const startsWithKeyword = endsValue(previous) && keywordOf(text.slice(0, signs[0])) !== undefined;
  const beginsCase = keywordOf(lastWord) === K.CASE && (isBeforeValue || next?.tokenType === K.WHEN);
  const endsWithKeyword = isBeforeParenthesis || beginsCase;
  const mayBeName = !startsWithKeyword && !isBeforeParenthesis && !(isBeforeValue && lastWord === "");
  return { text, signs, mayBeName, startsWithKeyword, endsWithKeyword };
}

/** True for a token that cannot follow a value. */
function isValue(token: IToken | undefined): boolean {
  if (token === undefined || AFTER_VALUE.has(token.tokenType)) return false;
  return tokenMatcher(token, SingleValue) && !tokenMatcher(token, Operator);
}

/** True for a token that no value can follow. */
function endsValue(token: IToken | undefined): boolean {
  if (token === undefined) return false;
  if (token.tokenType === CloseRound) return true;
  const lastWord = token.image.split(/[-+*/%]/).at(-1) as string;
  return tokenMatcher(token, SingleValue) && lastWord !== "" && !BEFORE_VALUE.test(lastWord);
}
