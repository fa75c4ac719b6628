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
import { grammar } from "./grammar.ts";
import {
  Arithmetic,
  Comma,
  DurationText,
  isOfferedKeyword,
  K,
  OpenRound,
  Operator,
  Prefix,
  Semicolon,
  SingleValue,
  VOCABULARY,
} from "./tokens.ts";

/** A token that can come next. */
interface Candidate {
  readonly type: TokenType;
  /** The grammar rules that are open at this place, the innermost last. */
  readonly rules: readonly string[];
}

/** A place in the grammar: production `index` of a sequence. `outer` is where to continue after the sequence. */
interface Position {
  readonly sequence: readonly IProduction[];
  readonly index: number;
  readonly rules: readonly string[];
  readonly outer: Position | undefined;
  /** True when the repetition at `index` was passed at least once: it may end here, or begin again. */
  readonly repeated: boolean;
}

interface Step extends Candidate {
  readonly next: Position;
}

/** The most places to follow at the same time. The grammar is nearly unambiguous, so there are few. */
const MAX_POSITIONS = 32;

/** The tokens that can follow these, according to the grammar. Empty when no statement begins with them. */
function follow(tokens: readonly IToken[]): readonly Candidate[] {
  const start = grammar.getGAstProductions()["statement"]?.definition ?? [];
  let steps = stepsFrom({ sequence: start, index: 0, rules: [], outer: undefined, repeated: false });
  for (const token of tokens) {
    const taken = steps.filter((step) => tokenMatcher(token, step.type));
    steps = taken.slice(0, MAX_POSITIONS).flatMap((step) => stepsFrom(step.next));
  }
  return steps;
}

function stepsFrom(position: Position): Step[] {
  const steps: Step[] = [];
  collect(position, steps);
  return steps;
}

/**
 * Adds every token that can come first from this position on. This ends because no repetition of the grammar is empty.
 */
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

/** Following the grammar takes time for each token. So an error far behind in a long list gets no suggestions. */
const MAX_TOKENS = 2_000;

/** The tokens that can follow these. Empty when no statement begins with them. */
export function candidatesAfter(tokens: readonly IToken[]): readonly Candidate[] {
  const short = withoutEarlierRows(tokens);
  if (short.length > MAX_TOKENS) return [];
  return follow(short).flatMap((candidate) => [candidate, ...keywordsOf(candidate)]);
}

/** The keywords that one token of the grammar stands for. */
function keywordsOf({ type, rules }: Candidate): Candidate[] {
  const keywords = type === Operator ? [K.AND, K.OR] : type === Prefix ? [K.NOT] : [];
  return keywords.map((keyword) => ({ type: keyword, rules }));
}

/**
 * Leaves out all rows of a long INSERT but the last. All rows look alike to the grammar, so the last one decides what
 * can follow.
 */
function withoutEarlierRows(tokens: readonly IToken[]): readonly IToken[] {
  if (tokens.length <= MAX_TOKENS || tokens[0]?.tokenType !== K.INSERT) return tokens;
  const values = tokens.findIndex((token) => token.tokenType === K.VALUES);
  const isRowStart = (token: IToken, index: number) =>
    token.tokenType === OpenRound && tokens[index - 1]?.tokenType === Comma;
  const row = tokens.findLastIndex(isRowStart);
  return values > 0 && row > values ? [...tokens.slice(0, values + 1), ...tokens.slice(row)] : tokens;
}

/** Rules whose tokens are one thing for a user, and what messages call it. The outermost rule counts. */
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

/** The same for rules that contain other rules. The name stands only for the rule's own first token. */
const FIRST_TOKEN_WORDS: ReadonlyMap<string, string> = new Map([["property", "a property"]]);

/** The rules in which values and operators stand. */
const EXPRESSIONS: ReadonlySet<string> = new Set(["expression", "border"]);
/** What else can stand where a value can. Messages do not list it. */
const OTHER_VALUES: ReadonlySet<string> = new Set(["parentheses", "caseExpression", "parameter"]);
/** What else can stand behind a value, beside operators. */
const OTHER_OPERATORS: ReadonlySet<string> = new Set([
  ...["test", "membership", "between", "pattern", "nullTest"],
  ...["functionCall"],
]);

/** Rules that exist only to refuse something by name. */
const REFUSED_RULES: ReadonlySet<string> = new Set(["fillValue", "grantOption"]);

/**
 * What messages call single tokens, where no rule gives them a name. Punctuation keeps its own name inside of such
 * rules too.
 */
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

/**
 * What a message calls the candidates: each name once, keywords as they are. `the end` means that the statement is
 * complete.
 */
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
  // A duration that is added to a time is part of a value, but is not called a value.
  if (type === DurationText && rules.at(-1) === "moment") return TYPE_WORDS.get(type.name);
  // A sign inside of a value is optional. The message names the value, which says more.
  const group =
    rules.map((rule) => RULE_WORDS.get(rule)).find((word) => word !== undefined) ??
    FIRST_TOKEN_WORDS.get(rules.at(-1) ?? "");
  if (group !== undefined && !PUNCTUATION.has(type.name)) return group;
  if (group !== undefined && (type.name === "Plus" || type.name === "Minus")) return group;
  // With a parenthesis, any name could become a function. Behind a series that suggestion does not help.
  if (type === OpenRound && rules.at(-1) === "functionCall") return undefined;
  const word = TYPE_WORDS.get(type.name);
  if (word !== undefined) return word;
  return isOfferedKeyword(type.name) ? type.name : undefined;
}

/** The expected keyword that was probably meant. Two letters may be wrong; in words of less than four letters, one. */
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
