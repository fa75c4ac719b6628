import { EmbeddedActionsParser, type IToken, type ParserMethod } from "chevrotain";
import type { Duration, ParseOptions, PathText, TimeExpression } from "../ast/ast.ts";
import { OWN_SYNTAX, type Syntax } from "../syntax.ts";
import { movedTime } from "../time/moved-time.ts";
import { timeCallOf, timeFunctionAt } from "../time/time-calls.ts";
import { parseDuration } from "../time/times.ts";
import { type Operand, patternOf, placeBetween, placeOf, timeAt, timeOf, unquote } from "./operand.ts";
import {
  Bytes,
  CloseRound,
  Comma,
  DateTime,
  Decimal,
  DoubleQuoted,
  DurationText,
  Fault,
  Integer,
  isText,
  K,
  locate,
  Minus,
  OpenRound,
  Plus,
  RootPath,
  refuse,
  SingleQuoted,
  SuffixPath,
  VOCABULARY,
  Word,
} from "./tokens.ts";

/** The largest number in LIMIT, OFFSET, LEVEL and KILL QUERY. */
const MAX_COUNT = 2 ** 31 - 1;
/** The maximum nesting of parentheses. Each level uses stack. */
const MAX_NESTING = 200;

/**
 * The base of the grammar: rules for paths, values, times, durations and counts. Subclasses add clauses and statements.
 * While Chevrotain records the grammar, tokens are dummies, so code that inspects a token must be inside an ACTION.
 */
export class ValueRules extends EmbeddedActionsParser {
  /** Set before each parse. */
  options: ParseOptions = { precision: "ms", zone: "Z" };
  protected nesting = 0;

  protected get syntax(): Syntax {
    return this.options.syntax ?? OWN_SYNTAX;
  }

  /** Validating the grammar would slow down the start of every program, so only a test enables it. */
  constructor(skipValidations = true) {
    super(VOCABULARY, { recoveryEnabled: false, maxLookahead: 2, nodeLocationTracking: "none", skipValidations });
  }

  /** A path from root, wildcards allowed. */
  readonly pathFromRoot: ParserMethod<[], PathText> = this.RULE("pathFromRoot", () => {
    const path = this.CONSUME(RootPath);
    return this.ACTION(() => patternOf(path));
  });

  readonly pathsFromRoot: ParserMethod<[], PathText[]> = this.RULE("pathsFromRoot", () => {
    const paths: PathText[] = [];
    this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => paths.push(this.SUBRULE(this.pathFromRoot)) });
    return paths;
  });

  readonly duration: ParserMethod<[boolean?], Duration> = this.RULE("duration", (mayBeNegative?: boolean) => {
    const minus = this.OPTION(() => this.CONSUME(Minus));
    const text = this.CONSUME(DurationText);
    return this.ACTION(() => {
      if (minus !== undefined && mayBeNegative !== true) {
        throw new Fault("SQL_SEMANTIC", placeBetween(minus, text), "a duration here cannot be negative");
      }
      const duration = locate(placeOf(text), () => parseDuration(text.image, this.options));
      return minus === undefined ? duration : { months: 0 - duration.months, ticks: -duration.ticks };
    });
  });

  /** A time or a value, as in a row of INSERT. */
  readonly value: ParserMethod<[], Operand> = this.RULE("value", () =>
    this.OR([
      { ALT: () => this.SUBRULE(this.number) },
      { ALT: () => this.SUBRULE(this.stringOrWord) },
      { ALT: () => this.SUBRULE(this.moment) },
    ]),
  );

  readonly time: ParserMethod<[], TimeExpression> = this.RULE("time", () => {
    const operand = this.SUBRULE(this.value);
    return this.ACTION(() => {
      const time = timeOf(operand, this.options);
      this.options.onLiteral?.("time", operand.place, time);
      return time;
    });
  });

  /** A count, such as that of LIMIT. `clause` goes into the error's `details`, so do not reword it. */
  readonly count: ParserMethod<[string, number], number> = this.RULE("count", (clause: string, minimum: number) => {
    const operand = this.SUBRULE(this.number);
    return this.ACTION(() => {
      const count = operand.kind === "integer" ? Number(operand.text) : Number.NaN;
      if (count >= minimum && count <= MAX_COUNT) return count;
      return refuse(operand.place, `${clause} takes a whole number from ${minimum} to ${MAX_COUNT}`, {
        rule: "countRange",
        clause,
      });
    });
  });

  /** A tag key or value. It is always read as a string, and needs quotes only if it is not a single token. */
  protected readonly tagText: ParserMethod<[], string> = this.RULE("tagText", () => {
    const sign = this.OPTION(() => this.OR([{ ALT: () => this.CONSUME(Minus) }, { ALT: () => this.CONSUME(Plus) }]));
    const token = this.OR1([
      { ALT: () => this.CONSUME(Word) },
      { ALT: () => this.CONSUME(SingleQuoted) },
      { ALT: () => this.CONSUME(DoubleQuoted) },
      { ALT: () => this.CONSUME(Integer) },
      { ALT: () => this.CONSUME(Decimal) },
      { ALT: () => this.CONSUME(DateTime) },
      { ALT: () => this.CONSUME(DurationText) },
      { ALT: () => this.CONSUME(RootPath) },
      { ALT: () => this.CONSUME(SuffixPath) },
    ]);
    return this.ACTION(() => {
      const isQuoted = isText(token);
      return (sign?.image ?? "") + (isQuoted ? unquote(token) : token.image);
    });
  });

  protected readonly number: ParserMethod<[], Operand> = this.RULE("number", () => {
    const sign = this.OPTION(() => this.OR([{ ALT: () => this.CONSUME(Minus) }, { ALT: () => this.CONSUME(Plus) }]));
    const digits = this.OR1([{ ALT: () => this.CONSUME(Integer) }, { ALT: () => this.CONSUME(Decimal) }]);
    return this.ACTION((): Operand => {
      const kind = digits.tokenType === Integer ? "integer" : "decimal";
      if (sign === undefined) return { kind, text: digits.image, place: placeOf(digits) };
      return { kind, text: sign.image + digits.image, place: placeBetween(sign, digits) };
    });
  });

  protected readonly stringOrWord: ParserMethod<[], Operand> = this.RULE("stringOrWord", () =>
    this.OR([
      { ALT: () => this.stringOperand(this.CONSUME(SingleQuoted)) },
      { ALT: () => this.stringOperand(this.CONSUME(DoubleQuoted)) },
      { ALT: () => this.wordOperand(this.CONSUME(Bytes)) },
      { ALT: () => this.wordOperand(this.CONSUME(K.TRUE)) },
      { ALT: () => this.wordOperand(this.CONSUME(K.FALSE)) },
      { ALT: () => this.wordOperand(this.CONSUME(K.NULL)) },
      { ALT: () => this.wordOperand(this.CONSUME(K.NAN)) },
    ]),
  );

  /** A date, now(), today() or date_trunc of a time, with durations added or subtracted. */
  protected readonly moment: ParserMethod<[], Operand> = this.RULE("moment", () => {
    let time: TimeExpression | undefined;
    const first = this.OR([
      { ALT: () => this.CONSUME(DateTime) },
      {
        ALT: () => {
          const now = this.CONSUME(K.NOW);
          this.enterNesting(this.CONSUME(OpenRound));
          const inputs = this.OPTION(() => {
            const unit = this.stringOperand(this.CONSUME(SingleQuoted));
            this.CONSUME(Comma);
            return [unit, this.SUBRULE(this.value)];
          });
          const close = this.CONSUME(CloseRound);
          this.nesting--;
          time = this.ACTION(() => this.#calledTime(now, inputs ?? [], close));
          return now;
        },
      },
    ]);
    this.MANY(() => {
      const sign = this.OR1([{ ALT: () => this.CONSUME(Plus) }, { ALT: () => this.CONSUME(Minus) }]);
      const span = this.CONSUME(DurationText);
      this.ACTION(() => {
        const start = time ?? timeAt(first, this.options);
        time = movedTime(start, sign, { text: span.image, place: placeOf(span) }, this.options);
      });
    });
    return this.ACTION((): Operand => {
      if (time === undefined && first.tokenType === DateTime)
        return { kind: "date", token: first, place: placeOf(first) };
      return { kind: "time", time: time ?? timeAt(first, this.options), place: placeBetween(first, this.LA(0)) };
    });
  });

  #calledTime(word: IToken, inputs: readonly Operand[], close: IToken): TimeExpression {
    const { options } = this;
    const name = timeFunctionAt(word, options);
    const place = placeBetween(word, close);
    if (name !== undefined)
      return timeOf(timeCallOf(name, { inputs, parameters: [], type: undefined }, place, options), options);
    if (inputs.length > 0) throw new Fault("SQL_SYNTAX", place, "now takes no arguments");
    return timeAt(word, options);
  }

  protected enterNesting(open: IToken): void {
    this.ACTION(() => {
      this.nesting++;
      if (this.nesting > MAX_NESTING)
        throw new Fault("SQL_SYNTAX", placeOf(open), `parentheses are nested deeper than ${MAX_NESTING} levels`);
    });
  }

  private stringOperand(token: IToken): Operand {
    return { kind: "string", token, place: this.ACTION(() => placeOf(token)) };
  }

  private wordOperand(token: IToken): Operand {
    return { kind: "word", token, place: this.ACTION(() => placeOf(token)) };
  }
}
