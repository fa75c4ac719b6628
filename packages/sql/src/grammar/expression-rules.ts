import { EOF, type IToken, type ParserMethod, type TokenType, tokenMatcher } from "chevrotain";
import type { Expression } from "../ast/ast.ts";
import { silentCallOf } from "../checks/alerts.ts";
import { caseOf } from "../checks/cases.ts";
import { conditionIn, membershipOf, negated, rangeOf, testOf } from "../checks/conditions.ts";
import { type Arguments, functionAt, functionCallOf, type WrittenParameter } from "../checks/function-calls.ts";
import { ONLY_PARTITION_BY, overCallOf } from "../checks/over.ts";
import { isFullPath, NEEDS_RELATIVE_PATH } from "../checks/references.ts";
import { timeCallOf, timeFunctionAt } from "../time/time-calls.ts";
import { type Operand, operandAt, placeBetween, placeOf } from "./operand.ts";
import { type Judge, LEVELS, Terms } from "./terms.ts";
import {
  Arithmetic,
  BACKQUOTED,
  CloseRound,
  Comma,
  ComparisonSign,
  Decimal,
  DoubleQuoted,
  Equal,
  Fault,
  Identifier,
  K,
  lengthOf,
  Name,
  OpenRound,
  Operator,
  ParameterKey,
  Prefix,
  RootPath,
  refuse,
  SingleQuoted,
  SingleValue,
  Star,
  SuffixPath,
  Word,
} from "./tokens.ts";
import { ValueRules } from "./value-rules.ts";

/** Keywords that begin a predicate on the preceding value. */
const TESTS: ReadonlySet<TokenType> = new Set([K.NOT, K.IN, K.CONTAINS, K.BETWEEN, K.LIKE, K.REGEXP, K.IS]);

/** Lookahead limit for finding the WHEN of a CASE. A longer subject that begins with a sign needs parentheses. */
const MAX_SUBJECT_TOKENS = 100;

/** Keywords that can follow an expression. They are also valid series names. */
const AFTER_EXPRESSION: ReadonlySet<TokenType> = new Set([
  ...[K.GROUP, K.HAVING, K.FILL, K.WITHOUT, K.ORDER, K.ASC, K.DESC, K.LIMIT, K.OFFSET, K.SLIMIT, K.SOFFSET],
  ...[K.ALIGN, K.DISABLE, K.THEN, K.ELSE, K.END],
]);

/** Tokens that are almost always a series. */
const ALONE: ReadonlySet<TokenType> = new Set([Identifier, SuffixPath, Star]);
/** Tokens that can follow an expression and are not operators. */
const BEHIND_ALONE: ReadonlySet<TokenType> = new Set([Comma, CloseRound, K.FROM, K.AS]);

const TEXTS: ReadonlySet<TokenType> = new Set([SingleQuoted, DoubleQuoted]);

/** Changes the type of a token whose meaning depends on its context. */
function retype(token: IToken, type: TokenType): void {
  token.tokenType = type;
  token.tokenTypeIdx = type.tokenTypeIdx ?? 0;
}

/** Makes the bare word Infinity a number. It is not reserved, so it names a series wherever this is not called. */
function tellInfinity(token: IToken): void {
  if (token.tokenType !== Identifier || lengthOf(token) !== token.image.length || !/^infinity$/i.test(token.image))
    return;
  retype(token, Decimal);
  token.image = "Infinity";
}

/** Only `substring(s1 FROM 2 FOR 3)` may use keywords instead of commas. */
function requireSubstring(word: IToken, inputs: readonly Operand[], from: IToken): void {
  if (functionAt(word) === "substring" && inputs.length === 1) return;
  throw new Fault("SQL_SYNTAX", placeOf(from), "only substring takes FROM as an argument: substring(s1 FROM 2 FOR 3)");
}

/** Grammar rules for expressions and conditions. */
export class ExpressionRules extends ValueRules {
  readonly #terms = new Terms();
  /** Whether series may be named by full paths from root. */
  protected takesFullPaths = true;
  /** True while parsing a condition that filters rows. */
  #isFilter = false;
  /** Whether `TAGS(key)` may be an operand. */
  protected takesTags = false;

  protected readonly conditionWithTags: ParserMethod<[], Expression> = this.RULE("conditionWithTags", () => {
    this.takesTags = true;
    const condition = this.SUBRULE(this.condition);
    this.takesTags = false;
    return condition;
  });

  protected readonly condition: ParserMethod<[], Expression> = this.RULE("condition", () => {
    this.#isFilter = true;
    const operand = this.SUBRULE(this.expression);
    this.#isFilter = false;
    return this.ACTION(() => conditionIn(operand, this.options));
  });

  protected readonly expression: ParserMethod<[], Operand> = this.RULE("expression", () => {
    const alone = this.ACTION(() => this.#aloneValue());
    return alone ?? this.#joined(Operator, true);
  });

  /**
   * Fast path for the most common expressions: a single series, or a function of one. The result is the same as that of
   * the general rules.
   */
  #aloneValue(): Operand | undefined {
    if (ALONE.has(this.LA(1).tokenType) && BEHIND_ALONE.has(this.LA(2).tokenType))
      return operandAt(this.CONSUME1(SingleValue));
    const isCall = this.LA(2).tokenType === OpenRound && this.LA(4).tokenType === CloseRound;
    if (
      !isCall ||
      this.LA(1).tokenType === K.TAGS ||
      !tokenMatcher(this.LA(1), Name) ||
      !ALONE.has(this.LA(3).tokenType) ||
      !BEHIND_ALONE.has(this.LA(5).tokenType)
    )
      return undefined;
    const word = this.CONSUME1(Name);
    this.CONSUME1(OpenRound);
    const inputs = [operandAt(this.CONSUME1(SingleValue))];
    return this.#callOf(word, { inputs, parameters: [], type: undefined }, this.CONSUME1(CloseRound));
  }

  #callOf(word: IToken, written: Arguments, close: IToken): Operand {
    if (word.tokenType === K.SILENT) return silentCallOf(written, placeBetween(word, close));
    const name = timeFunctionAt(word, this.options);
    if (name === undefined) return functionCallOf(word, written, close, this.options);
    return timeCallOf(name, written, placeBetween(word, close), this.options);
  }

  /** A bound of BETWEEN. It excludes AND, which belongs to the BETWEEN. */
  private readonly border: ParserMethod<[], Operand> = this.RULE("border", () => {
    return this.#joined(Arithmetic, false);
  });

  /**
   * Parses values separated by operators. All operators share one rule, so that each parenthesis uses little stack.
   * `Terms` applies their precedence.
   */
  #joined(operators: TokenType, hasTests: boolean): Operand {
    const terms = this.#terms;
    this.ACTION(() => terms.begin(this.options));
    this.AT_LEAST_ONE_SEP({
      SEP: operators,
      DEF: () => {
        this.ACTION(() => terms.next(this.LA(0)));
        const isCompared = this.ACTION(() => !hasTests || tokenMatcher(this.LA(0), ComparisonSign));
        this.MANY(() => {
          const sign = this.CONSUME(Prefix);
          this.ACTION(() => terms.prefix(sign));
        });
        this.ACTION(() => {
          if (isCompared) tellInfinity(this.LA(1));
          this.#tellKeyword();
        });
        const value = this.OR([
          { ALT: () => this.SUBRULE(this.parentheses) },
          { IGNORE_AMBIGUITIES: true, ALT: () => this.SUBRULE(this.caseExpression) },
          { IGNORE_AMBIGUITIES: true, ALT: () => this.SUBRULE(this.tagOperand) },
          { ALT: () => this.#singleValue() },
        ]);
        this.ACTION(() => terms.value(value));
        if (hasTests) this.MANY1(() => this.SUBRULE(this.test));
      },
    });
    return this.ACTION(() => terms.end());
  }

  /** A constant, a series, or a function with its arguments. */
  #singleValue(): Operand {
    const token = this.CONSUME(SingleValue);
    const call = this.OPTION(() => this.SUBRULE(this.functionCall, { ARGS: [token] }));
    return call ?? this.ACTION(() => this.#valueAt(token));
  }

  private readonly tagOperand: ParserMethod<[], Operand> = this.RULE("tagOperand", () => {
    const first = this.CONSUME(K.TAGS);
    this.CONSUME(OpenRound);
    const text = this.SUBRULE(this.tagText);
    const last = this.CONSUME(CloseRound);
    return this.ACTION((): Operand => {
      const place = placeBetween(first, last);
      if (!this.takesTags)
        refuse(
          place,
          "TAGS(key) is allowed only in the WHERE of SELECT, DELETE and SHOW TAG, and in the items of ALIGN BY TAGS",
        );
      return { kind: "series", path: { text, place, isTag: true }, isTime: false, place };
    });
  });

  private readonly parentheses: ParserMethod<[], Operand> = this.RULE("parentheses", () => {
    this.enterNesting(this.CONSUME(OpenRound));
    const operand = this.SUBRULE(this.expression);
    this.CONSUME(CloseRound);
    this.nesting--;
    return operand;
  });

  /** The argument list after a function name. */
  private readonly functionCall: ParserMethod<[IToken], Operand> = this.RULE("functionCall", (word: IToken) => {
    const inputs: Operand[] = [];
    const parameters: WrittenParameter[] = [];
    const open = this.CONSUME(OpenRound);
    this.enterNesting(open);
    this.ACTION(() => {
      // Report an unknown function before any error in its arguments.
      if (word.tokenType !== K.NOW && word.tokenType !== K.SILENT && timeFunctionAt(word, this.options) === undefined)
        functionAt(word);
    });
    const called = this.ACTION(() => this.#withDistinct(word));
    this.MANY_SEP({
      SEP: Comma,
      DEF: () => {
        this.ACTION(() => this.#tellParameter());
        this.OR([
          { ALT: () => parameters.push(this.SUBRULE(this.parameter)) },
          {
            ALT: () => {
              inputs.push(this.SUBRULE(this.expression));
              this.OPTION1(() => {
                const from = this.CONSUME(K.FROM);
                this.ACTION(() => requireSubstring(word, inputs, from));
                inputs.push(this.SUBRULE(this.number));
                this.OPTION2(() => {
                  this.CONSUME(K.FOR);
                  inputs.push(this.SUBRULE1(this.number));
                });
              });
            },
          },
        ]);
      },
    });
    const type = this.OPTION(() => {
      this.CONSUME(K.AS);
      return this.CONSUME1(Name);
    });
    const close = this.CONSUME(CloseRound);
    this.nesting--;
    const call = this.ACTION((): Operand => {
      const isNow = word.tokenType === K.NOW && /^now$/i.test(word.image) && this.LA(-1) === open;
      if (isNow) return { kind: "time", time: { kind: "now", offset: 0n }, place: placeBetween(word, close) };
      return this.#callOf(called, { inputs, parameters, type }, close);
    });
    const keys = this.OPTION3({ GATE: () => this.#tellOver(), DEF: () => this.SUBRULE(this.over) });
    return this.ACTION(() =>
      keys === undefined ? call : overCallOf(call, keys, placeBetween(word, this.LA(0)), this.options),
    );
  });

  /** `OVER ([PARTITION BY key, …])` */
  private readonly over: ParserMethod<[], readonly Operand[]> = this.RULE("over", () => {
    const keys: Operand[] = [];
    this.CONSUME(K.OVER);
    this.enterNesting(this.CONSUME(OpenRound));
    this.OPTION({
      GATE: () => /^partition$/i.test(this.LA(1).image),
      DEF: () => {
        this.CONSUME(Name);
        this.CONSUME(K.BY);
        this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => keys.push(this.SUBRULE(this.expression)) });
      },
    });
    this.ACTION(() => {
      if (tokenMatcher(this.LA(1), Word)) throw new Fault("SQL_SYNTAX", placeOf(this.LA(1)), ONLY_PARTITION_BY);
    });
    this.CONSUME(CloseRound);
    this.nesting--;
    return keys;
  });

  /** Makes `over` a keyword if a parenthesis follows. In an alert, OVER with a duration ends the condition instead. */
  #tellOver(): boolean {
    const isOver = this.syntax.hasSubqueries && this.LA(2).tokenType === OpenRound && /^over$/i.test(this.LA(1).image);
    if (isOver) retype(this.LA(1), K.OVER);
    return isOver;
  }

  /** `'k'='2'` */
  private readonly parameter: ParserMethod<[], WrittenParameter> = this.RULE("parameter", () => {
    const key = this.CONSUME(ParameterKey);
    this.CONSUME(Equal);
    return { key, value: this.CONSUME(SingleValue) };
  });

  private readonly caseExpression: ParserMethod<[], Operand> = this.RULE("caseExpression", () => {
    const first = this.CONSUME(K.CASE);
    const pairs: Operand[] = [];
    this.enterNesting(first);
    const subject = this.OPTION({
      GATE: () => this.LA(1).tokenType !== K.WHEN,
      DEF: () => this.SUBRULE(this.expression),
    });
    this.AT_LEAST_ONE(() => {
      this.CONSUME(K.WHEN);
      pairs.push(this.SUBRULE1(this.expression));
      this.CONSUME(K.THEN);
      pairs.push(this.SUBRULE2(this.expression));
    });
    const other = this.OPTION1(() => {
      this.CONSUME(K.ELSE);
      return this.SUBRULE3(this.expression);
    });
    const end = this.CONSUME(K.END);
    this.nesting--;
    return this.ACTION(() => caseOf({ subject, pairs, other, place: placeBetween(first, end) }, this.options));
  });

  /** A predicate that follows a value: IN, BETWEEN, LIKE, REGEXP or IS NULL. */
  private readonly test: ParserMethod<[], void> = this.RULE("test", () => {
    const isNegated = this.OPTION(() => this.CONSUME(K.NOT)) !== undefined;
    const judge = this.OR([
      { ALT: () => this.SUBRULE(this.membership, { ARGS: [isNegated] }) },
      { ALT: () => this.SUBRULE(this.between) },
      { ALT: () => this.SUBRULE(this.pattern) },
      { ALT: () => this.SUBRULE(this.nullTest) },
    ]);
    this.ACTION(() => this.#terms.test(judge, isNegated && judge.level !== LEVELS.in));
  });

  private readonly membership: ParserMethod<[boolean], Judge> = this.RULE("membership", (isNegated: boolean) => {
    const members: Operand[] = [];
    // In IoTDB, CONTAINS is a synonym of IN.
    this.OR([{ ALT: () => this.CONSUME(K.IN) }, { ALT: () => this.CONSUME(K.CONTAINS) }]);
    this.CONSUME(OpenRound);
    this.ACTION(() => {
      for (let at = 1; this.LA(at).tokenType !== CloseRound && this.LA(at).tokenType !== EOF; at++)
        tellInfinity(this.LA(at));
    });
    this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => members.push(this.SUBRULE(this.value)) });
    this.CONSUME(CloseRound);
    return { level: LEVELS.in, judge: (subject: Operand) => membershipOf(subject, members, isNegated, this.options) };
  });

  private readonly between: ParserMethod<[], Judge> = this.RULE("between", () => {
    this.CONSUME(K.BETWEEN);
    const low = this.SUBRULE(this.border);
    this.CONSUME(K.AND);
    const high = this.SUBRULE1(this.border);
    const isFilter = this.#isFilter;
    return {
      level: LEVELS.between,
      judge: (subject: Operand) => rangeOf([subject, low, high], isFilter, this.options),
    };
  });

  private readonly pattern: ParserMethod<[], Judge> = this.RULE("pattern", () => {
    const operator = this.OR([{ ALT: () => this.CONSUME(K.LIKE) }, { ALT: () => this.CONSUME(K.REGEXP) }]);
    const text = this.OR1([{ ALT: () => this.CONSUME(SingleQuoted) }, { ALT: () => this.CONSUME(DoubleQuoted) }]);
    const name = operator.tokenType === K.LIKE ? "like" : "regexp";
    return { level: LEVELS.like, judge: (subject: Operand) => testOf(name, subject, text, this.options) };
  });

  private readonly nullTest: ParserMethod<[], Judge> = this.RULE("nullTest", () => {
    this.CONSUME(K.IS);
    const not = this.OPTION(() => this.CONSUME(K.NOT));
    const end = this.CONSUME(K.NULL);
    return {
      level: LEVELS.isNull,
      judge: (subject: Operand) => {
        const isNull = testOf("is null", subject, end, this.options);
        return not === undefined ? isNull : negated(isNull, this.options);
      },
    };
  });

  /** Reads `count(DISTINCT s)` as `count_distinct(s)`. Unless a value follows it, `distinct` is a series name. */
  #withDistinct(word: IToken): IToken {
    if (word.tokenType !== K.COUNT || this.LA(1).image.toLowerCase() !== "distinct") return word;
    const next = this.LA(2);
    // The signs `*`, `/` and `%` can also be names.
    const isOperator = tokenMatcher(next, Arithmetic) && this.LA(3).tokenType !== CloseRound;
    const isValue = tokenMatcher(next, SingleValue) && !isOperator;
    if (!isValue && next.tokenType !== OpenRound) return word;
    this.CONSUME1(SingleValue);
    return { ...word, image: "count_distinct", endOffset: word.startOffset + word.image.length - 1 };
  }

  #valueAt(token: IToken): Operand {
    const operand = operandAt(token);
    if (token.tokenType !== RootPath || this.takesFullPaths) return operand;
    // `buildSelect` rejects it unless ALIGN BY follows.
    if (this.syntax.hasSubqueries && operand.kind === "series" && isFullPath(operand.path))
      return { ...operand, path: { ...operand.path, isReference: true } };
    return refuse(placeOf(token), NEEDS_RELATIVE_PATH);
  }

  /** Decides whether `case` or `tags` is the keyword or a series name. */
  #tellKeyword(): void {
    const word = this.LA(1);
    if (word.tokenType === K.TAGS && this.LA(2).tokenType !== OpenRound) retype(word, Identifier);
    if (word.tokenType !== K.CASE) return;
    const next = this.LA(2);
    const isValue = next.tokenType === OpenRound || (tokenMatcher(next, SingleValue) && !tokenMatcher(next, Operator));
    const isCase = next.tokenType === K.WHEN || (isValue && !AFTER_EXPRESSION.has(next.tokenType));
    if (isCase) return;
    // Distinguish `CASE -5 WHEN …` from `case - 5`.
    if (!this.#hasWhen(2)) retype(word, Identifier);
  }

  /** True if WHEN follows the expression that starts at token `first`, within `MAX_SUBJECT_TOKENS`. */
  #hasWhen(first: number): boolean {
    let depth = 0;
    let needsValue = true;
    for (let at = first; at < first + MAX_SUBJECT_TOKENS; at++) {
      const token = this.LA(at);
      if (token.tokenType === OpenRound) depth++;
      else if (token.tokenType === CloseRound) depth--;
      else if (depth === 0) {
        // Where a value is needed, `when` is the name of a series.
        if (needsValue) needsValue = tokenMatcher(token, Prefix);
        else if (token.tokenType === K.WHEN) return true;
        else if (tokenMatcher(token, Operator) || TESTS.has(token.tokenType)) needsValue = true;
        else return false;
      }
      if (depth < 0) return false;
      if (token.tokenType === CloseRound) needsValue = false;
    }
    return false;
  }

  /**
   * Retypes the next token as ParameterKey if it is a quoted string followed by `=`, as in `top_k(s, 'k'='2')`. A
   * double-quoted token may also name a series, so it is retyped only if a string follows the `=`.
   */
  #tellParameter(): void {
    if (this.LA(2).tokenType !== Equal) return;
    const key = this.LA(1);
    const value = this.LA(3);
    const isBeforeText = TEXTS.has(value.tokenType) && key.payload !== BACKQUOTED && value.payload !== BACKQUOTED;
    if (key.tokenType === SingleQuoted || (key.tokenType === DoubleQuoted && isBeforeText)) retype(key, ParameterKey);
  }

  /** Resets any state left by a parse that failed. */
  protected restart(): void {
    this.nesting = 0;
    this.#terms.clear();
    this.takesFullPaths = true;
    this.#isFilter = false;
    this.takesTags = false;
  }
}
