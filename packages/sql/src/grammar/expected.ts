import { editDistance } from "@ringtide/common";
import {
  Alternation,
  Alternative,
  type IProduction,
  type IToken,
  NonTerminal,
  Option,
  Repetition,
  RepetitionMandatory,
  RepetitionMandatoryWithSeparator,
  RepetitionWithSeparator,
  Terminal,
  type TokenType,
  tokenMatcher,
} from "chevrotain";
import { OWN_SYNTAX, type Syntax } from "../syntax.ts";
import { loadGrammar } from "./grammar.ts";
import {
  ALERT_KEYWORDS,
  Arithmetic,
  Comma,
  DurationText,
  Identifier,
  isOfferedKeyword,
  K,
  OpenRound,
  Operator,
  Prefix,
  Semicolon,
  SingleValue,
  SUBSCRIPTION_KEYWORDS,
  VOCABULARY,
} from "./tokens.ts";

/** A token that can come next. */
interface Candidate {
  readonly type: TokenType;
  /** The grammar rules that are active at this position, innermost last. */
  readonly rules: readonly string[];
}

/** A position in the grammar: production `index` of a sequence. `outer` is where to continue after the sequence. */
interface Position {
  readonly sequence: readonly IProduction[];
  readonly index: number;
  readonly rules: readonly string[];
  readonly outer: Position | undefined;
  /** True if the repetition at `index` has matched at least once, so it may either end or repeat. */
  readonly repeated: boolean;
}

interface Step extends Candidate {
  readonly next: Position;
}

/** The maximum number of positions tracked at once. The grammar is nearly unambiguous, so there are few. */
const MAX_POSITIONS = 32;

/** Rules that begin with a word that is a keyword only there. The scanner reads it as an identifier. */
const CONTEXTUAL_KEYWORDS: ReadonlyMap<string, string> = new Map([
  ["distinct", "DISTINCT"],
  ["episode", "EPISODE"],
]);

export function contextualKeywordOf({ type, rules }: Candidate): string | undefined {
  return type === Identifier ? CONTEXTUAL_KEYWORDS.get(rules.at(-1) ?? "") : undefined;
}

/** The rules that need `Syntax.groupsByValues`. */
const VALUE_GROUP_RULES: ReadonlySet<string> = new Set(["distinct", "episode", "groupByValue", "nextGrouping"]);

function accepts(step: Step, token: IToken): boolean {
  const keyword = contextualKeywordOf(step);
  return keyword === undefined ? tokenMatcher(token, step.type) : keyword === token.image.toUpperCase();
}

/** Walks the grammar and returns the tokens that can follow `tokens`. */
function follow(tokens: readonly IToken[], syntax: Syntax): readonly Candidate[] {
  const start = loadGrammar().getGAstProductions()["statement"]?.definition ?? [];
  let steps = stepsFrom({ sequence: start, index: 0, rules: [], outer: undefined, repeated: false });
  for (const token of tokens) {
    const taken = steps.filter((step) => accepts(step, token));
    steps = taken.slice(0, MAX_POSITIONS).flatMap((step) => stepsFrom(step.next));
    if (!syntax.groupsByValues) steps = steps.filter(({ rules }) => !rules.some((rule) => VALUE_GROUP_RULES.has(rule)));
  }
  return steps;
}

function stepsFrom(position: Position): Step[] {
  const steps: Step[] = [];
  collect(position, steps);
  return steps;
}

/** Adds every token that can come first at this position. It terminates because no repetition can match nothing. */
function collect(position: Position, steps: Step[]): void {
  const { sequence, index, rules, outer, repeated } = position;
  const production = sequence[index];
  const after: Position = { sequence, index: index + 1, rules, outer, repeated: false };
  if (production === undefined) {
    if (outer !== undefined) collect(outer, steps);
  } else if (production instanceof Terminal) {
    steps.push({ type: production.terminalType, rules, next: after });
  } else if (production instanceof NonTerminal) {
    const inner = [...rules, production.nonTerminalName];
    collect({ sequence: production.definition, index: 0, rules: inner, outer: after, repeated: false }, steps);
  } else if (production instanceof Alternation) {
    for (const alternative of production.definition) enter([alternative], after, steps);
  } else if (production instanceof Alternative) {
    enter(production.definition, after, steps);
  } else if (production instanceof Option) {
    enter(production.definition, after, steps);
    collect(after, steps);
  } else {
    repeat(production, { ...position, repeated: true }, after, repeated, steps);
  }
}

function repeat(production: IProduction, again: Position, after: Position, repeated: boolean, steps: Step[]): void {
  const isSeparated =
    production instanceof RepetitionMandatoryWithSeparator || production instanceof RepetitionWithSeparator;
  const isMandatory =
    production instanceof RepetitionMandatory || production instanceof RepetitionMandatoryWithSeparator;
  if (!isSeparated && !(production instanceof RepetitionMandatory) && !(production instanceof Repetition)) return;
  const separator = isSeparated && repeated ? [new Terminal({ terminalType: production.separator })] : [];
  enter([...separator, ...production.definition], again, steps);
  if (repeated || !isMandatory) collect(after, steps);
}

function enter(sequence: readonly IProduction[], outer: Position, steps: Step[]): void {
  collect({ sequence, index: 0, rules: outer.rules, outer, repeated: false }, steps);
}

/** Walking the grammar costs time per token, so an error late in a long statement gets no suggestions. */
const MAX_TOKENS = 2_000;

/** Returns the tokens that can follow `tokens`, or none if no statement begins with them. */
export function candidatesAfter(tokens: readonly IToken[], syntax: Syntax = OWN_SYNTAX): readonly Candidate[] {
  const short = withoutEarlierRows(tokens);
  if (short.length > MAX_TOKENS) return [];
  const hasInto = short.some(({ tokenType }) => tokenType === K.INTO);
  return follow(short, syntax)
    .filter(({ type, rules }) => syntax.hasAlerts || !(ALERT_KEYWORDS.has(type.name) || rules.includes("createAlert")))
    .filter(({ type }) => syntax.hasSubscriptions || !SUBSCRIPTION_KEYWORDS.has(type.name))
    .filter(({ rules }) => hasInto || !rules.includes("withTags"))
    .flatMap((candidate) => [candidate, ...keywordsOf(candidate)]);
}

/** Expands a token category to the keywords in it. */
function keywordsOf({ type, rules }: Candidate): Candidate[] {
  const keywords = type === Operator ? [K.AND, K.OR] : type === Prefix ? [K.NOT] : [];
  return keywords.map((keyword) => ({ type: keyword, rules }));
}

/** Drops all rows of a long INSERT except the last, which alone determines what can follow. */
function withoutEarlierRows(tokens: readonly IToken[]): readonly IToken[] {
  if (tokens.length <= MAX_TOKENS || tokens[0]?.tokenType !== K.INSERT) return tokens;
  const values = tokens.findIndex((token) => token.tokenType === K.VALUES);
  const isRowStart = (token: IToken, index: number) =>
    token.tokenType === OpenRound && tokens[index - 1]?.tokenType === Comma;
  const row = tokens.findLastIndex(isRowStart);
  return values > 0 && row > values ? [...tokens.slice(0, values + 1), ...tokens.slice(row)] : tokens;
}

/**
 * Names for rules that users see as one item. The outermost matching rule wins. Do not reword these or the other names
 * in this file: applications receive them in `details.expected`.
 */
const RULE_WORDS: ReadonlyMap<string, string> = new Map([
  ["pathFromRoot", "a path from root"],
  ["column", "a measurement"],
  ["alias", "a name"],
  ["targetName", "a name or a path"],
  ["time", "a time"],
  ["value", "a value"],
  ["count", "a whole number"],
  ["duration", "a duration such as 10m"],
  ["dataType", "a data type"],
  ["propertyValue", "a value"],
  ["accessName", "a name"],
  ["password", "a password in quotes"],
  ["privilege", "a privilege"],
]);

/** Like `RULE_WORDS`, for rules that contain other rules. The name applies only to the rule's own first token. */
const FIRST_TOKEN_WORDS: ReadonlyMap<string, string> = new Map([["property", "a property"]]);

/** The rules that consist of values and operators. */
const EXPRESSIONS: ReadonlySet<string> = new Set(["expression", "border"]);
/** Other rules that can replace a value. Messages do not list them. */
const OTHER_VALUES: ReadonlySet<string> = new Set(["parentheses", "caseExpression", "tagOperand", "parameter"]);
/** Rules, besides operators, that can follow a value. */
const OTHER_OPERATORS: ReadonlySet<string> = new Set([
  ...["test", "membership", "between", "pattern", "nullTest"],
  ...["functionCall"],
]);

/** Rules whose tokens messages never suggest. */
const REFUSED_RULES: ReadonlySet<string> = new Set(["fillValue", "grantOption"]);

/** Names for single tokens that no rule names. Punctuation keeps its own name even inside a named rule. */
const TYPE_WORDS: ReadonlyMap<string, string> = new Map([
  ["RootPath", "a path from root"],
  ["Integer", "a whole number"],
  ["Decimal", "a number"],
  ["DurationText", "a duration such as 10m"],
  ["ComparisonSign", "a comparison"],
  ["Equal", "'='"],
  ["AndSign", "AND"],
  ["OrSign", "OR"],
  ["NotSign", "NOT"],
  ["Plus", "'+'"],
  ["Minus", "'-'"],
  ["Comma", "','"],
  ["OpenRound", "'('"],
  ["CloseRound", "')'"],
  ["OpenSquare", "'['"],
  ["CloseSquare", "']'"],
]);

const PUNCTUATION: ReadonlySet<string> = new Set(
  VOCABULARY.map((type) => type.name).filter((name) => TYPE_WORDS.get(name)?.startsWith("'") === true),
);

/** Returns the names of the candidates, without duplicates. `the end` means that the statement may end here. */
export function wordsFor(candidates: readonly Candidate[]): string[] {
  const words = new Set<string>();
  let isComplete = false;
  const hasValue = candidates.some(({ type }) => type === SingleValue);
  const hasOperator = candidates.some(({ type }) => type === Operator || type === Arithmetic);
  for (const { type, rules } of candidates) {
    const rule = rules.at(-1) ?? "";
    if (type === Semicolon) isComplete = true;
    else if (type === SingleValue) words.add("a function").add("a series").add("a value");
    else if (type === Operator || type === Arithmetic) words.add("an operator");
    else if (EXPRESSIONS.has(rule) || (hasValue && OTHER_VALUES.has(rule))) continue;
    else if ((hasOperator || hasValue) && OTHER_OPERATORS.has(rule) && !PUNCTUATION.has(type.name)) continue;
    else {
      const word = wordFor(type, rules);
      if (word !== undefined) words.add(word);
    }
  }
  if (isComplete) words.add("the end");
  return [...words];
}

function wordFor(type: TokenType, rules: readonly string[]): string | undefined {
  if (rules.some((rule) => REFUSED_RULES.has(rule))) return undefined;
  // A duration that is added to a time is part of a value, but is reported as a duration.
  if (type === DurationText && rules.at(-1) === "moment") return TYPE_WORDS.get(type.name);
  // The sign of a value is optional, so naming the value is more helpful.
  const group =
    rules.map((rule) => RULE_WORDS.get(rule)).find((word) => word !== undefined) ??
    FIRST_TOKEN_WORDS.get(rules.at(-1) ?? "");
  if (group !== undefined && !PUNCTUATION.has(type.name)) return group;
  if (group !== undefined && (type.name === "Plus" || type.name === "Minus")) return group;
  // A parenthesis would turn any name into a function call, which is not a helpful suggestion after a series.
  if (type === OpenRound && rules.at(-1) === "functionCall") return undefined;
  // Not every dialect has subqueries.
  if (type === OpenRound && rules.at(-1) === "subquery") return undefined;
  const word = TYPE_WORDS.get(type.name);
  if (word !== undefined) return word;
  return isOfferedKeyword(type.name) ? type.name : undefined;
}

/** Returns the keyword that was probably meant: within edit distance 2, or 1 for words of under four letters. */
export function nearestKeyword(word: string, candidates: readonly Candidate[]): string | undefined {
  const upper = word.toUpperCase();
  if (upper.length < 2 || upper.length > 20) return undefined;
  let best: string | undefined;
  let bestDistance = upper.length < 4 ? 2 : 3;
  for (const { type } of candidates) {
    if (!isOfferedKeyword(type.name)) continue;
    const distance = editDistance(upper, type.name);
    if (distance < bestDistance) {
      best = type.name;
      bestDistance = distance;
    }
  }
  return best;
}
