import { type IOrAlt, type IToken, type ParserMethod, type TokenType, tokenMatcher } from "chevrotain";
import type { Expression, Place } from "../ast/ast.ts";
import { inputOf } from "../checks/calls.ts";
import { isSpan } from "../checks/conditions.ts";
import { RANGE_OF_RUN } from "../checks/continuous.ts";
import { rowWindowsOf } from "../checks/row-windows.ts";
import type { Clause, ClauseBody } from "../checks/select.ts";
import { checkTagKeys } from "../checks/tag-groups.ts";
import { clockOf } from "../time/clock.ts";
import { FillRules } from "./fill-rules.ts";
import { type Operand, pathOf, placeBetween, placeOf } from "./operand.ts";
import {
  CloseRound,
  CloseSquare,
  Comma,
  Equal,
  Fault,
  Identifier,
  Integer,
  K,
  Name,
  OpenRound,
  OpenSquare,
  Operator,
  refuse,
  SingleValue,
  SuffixPath,
} from "./tokens.ts";

/** The highest level in a list of several, because nodes send such a list as a bit mask. */
const MAX_OF_SEVERAL = 30;

const WITH_ARGUMENTS: ReadonlySet<TokenType> = new Set([K.TIME, K.TAGS, K.VARIATION, K.CONDITION, K.SESSION, K.COUNT]);

/** The functions with which the range of time windows can begin. */
const TIME_FUNCTIONS = /^(?:now|today|date_trunc)$/i;

/** Grammar rules for GROUP BY and DISTINCT. */
export class GroupingRules extends FillRules {
  /** True while parsing the body of a continuous query, whose GROUP BY has no range. */
  protected isContinuous = false;

  /** Returns a clause for each entry of the list. */
  protected readonly groupBy: ParserMethod<[], Clause[]> = this.RULE("groupBy", () => {
    const first = this.CONSUME(K.GROUP);
    this.CONSUME(K.BY);
    const clauses = [this.SUBRULE(this.grouping, { ARGS: [first] })];
    this.MANY({ GATE: () => this.syntax.groupsByValues, DEF: () => clauses.push(this.SUBRULE(this.nextGrouping)) });
    return clauses;
  });

  private readonly nextGrouping: ParserMethod<[], Clause> = this.RULE("nextGrouping", () => {
    this.CONSUME(Comma);
    return this.SUBRULE(this.grouping, { ARGS: [this.LA(1)] });
  });

  private readonly grouping: ParserMethod<[IToken], Clause> = this.RULE("grouping", (first: IToken) => {
    const isValue = this.ACTION(() => this.#isValueAt(1));
    const GATE = (): boolean => !isValue;
    const body = this.OR<IOrAlt<ClauseBody>[]>({
      IGNORE_AMBIGUITIES: true,
      MAX_LOOKAHEAD: 1,
      DEF: [
        {
          GATE,
          ALT: (): ClauseBody => {
            this.CONSUME(K.DEVICE);
            return { kind: "alignByDevice" };
          },
        },
        { GATE, ALT: (): ClauseBody => ({ kind: "groupByLevel", levels: this.SUBRULE(this.levels) }) },
        { GATE, ALT: () => this.SUBRULE(this.groupByTags) },
        { GATE, ALT: () => this.SUBRULE(this.groupByTime) },
        { GATE, ALT: () => this.SUBRULE(this.groupByRows) },
        { GATE: () => isValue && this.#isEpisodeKeyword(), ALT: () => this.SUBRULE(this.episode) },
        { GATE: () => isValue, ALT: () => this.SUBRULE(this.groupByValue, { ARGS: [false] }) },
      ],
    });
    return this.ACTION(() => ({ ...body, place: placeBetween(first, this.LA(0)) }));
  });

  /** Tells an expression from the other forms, whose keywords are also valid series names. */
  #isValueAt(at: number): boolean {
    if (!this.syntax.groupsByValues) return false;
    const { tokenType } = this.LA(at);
    const next = this.LA(at + 1);
    if (tokenType === K.DEVICE) return tokenMatcher(next, Operator);
    if (tokenType === K.LEVEL) return next.tokenType !== Equal && next.tokenType !== Integer;
    if (tokenType !== OpenRound) return !WITH_ARGUMENTS.has(tokenType) || next.tokenType !== OpenRound;
    // `(a + b) / 2` is a value, but `(1h)` and `((now() - 1d, now()], 1h)` are windows.
    let inner = at;
    while (this.LA(inner).tokenType === OpenRound) inner++;
    const first = this.LA(inner);
    return first.tokenType === SuffixPath || (tokenMatcher(first, Name) && !TIME_FUNCTIONS.test(first.image));
  }

  /** False if the comma after time windows begins another entry of the list, rather than their LEVEL or TAGS. */
  #continuesWindows(keyword: TokenType): boolean {
    return !this.syntax.groupsByValues || (this.LA(2).tokenType === keyword && !this.#isValueAt(2));
  }

  #isEpisodeKeyword(): boolean {
    return this.LA(2).tokenType === OpenRound && this.LA(1).image.toUpperCase() === "EPISODE";
  }

  private readonly episode: ParserMethod<[], ClauseBody> = this.RULE("episode", () => {
    this.CONSUME(Identifier);
    this.CONSUME(OpenRound);
    const body = this.SUBRULE(this.groupByValue, { ARGS: [true] });
    this.CONSUME(CloseRound);
    return body;
  });

  private readonly groupByValue: ParserMethod<[boolean], ClauseBody> = this.RULE(
    "groupByValue",
    (isEpisode: boolean) => {
      const operand = this.SUBRULE(this.expression);
      return this.ACTION((): ClauseBody => {
        if (isSpan(operand)) refuse(operand.place, "to group by windows of time, write GROUP BY time(1h)");
        const path = pathOf(operand);
        const expression: Expression =
          path === undefined ? inputOf(operand, this.options).expression : { kind: "series", path };
        return { kind: "groupByValue", expression, isEpisode };
      });
    },
  );

  protected readonly distinct: ParserMethod<[], Place> = this.RULE("distinct", () => {
    const word = this.CONSUME(Identifier);
    return this.ACTION(() => placeOf(word));
  });

  /** Unless a value follows it, `distinct` is a series name. */
  protected isDistinctKeyword(): boolean {
    if (!this.syntax.groupsByValues || !/^distinct$/i.test(this.LA(1).image)) return false;
    const next = this.LA(2);
    if (next.tokenType === OpenRound) return true;
    if (tokenMatcher(next, Operator)) return this.LA(3).tokenType === K.FROM;
    return tokenMatcher(next, SingleValue) && next.tokenType !== K.CONTAINS;
  }

  /** GROUP BY VARIATION, CONDITION, SESSION or COUNT. Options such as `KEEP >= 3` are parsed as expressions. */
  private readonly groupByRows: ParserMethod<[], ClauseBody> = this.RULE("groupByRows", () => {
    const written: Operand[] = [];
    const word = this.OR([
      { ALT: () => this.CONSUME(K.VARIATION) },
      { ALT: () => this.CONSUME(K.CONDITION) },
      { ALT: () => this.CONSUME(K.SESSION) },
      { ALT: () => this.CONSUME(K.COUNT) },
    ]);
    this.CONSUME(OpenRound);
    this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => written.push(this.SUBRULE(this.expression)) });
    this.CONSUME(CloseRound);
    return this.ACTION((): ClauseBody => ({ kind: "groupByRows", groupBy: rowWindowsOf(word, written, this.options) }));
  });

  private readonly groupByTags: ParserMethod<[], ClauseBody> = this.RULE("groupByTags", () => {
    const keys: string[] = [];
    const first = this.CONSUME(K.TAGS);
    this.CONSUME(OpenRound);
    this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => keys.push(this.SUBRULE(this.tagText)) });
    const last = this.CONSUME(CloseRound);
    return this.ACTION(
      (): ClauseBody => ({ kind: "groupByTags", keys: checkTagKeys("GROUP BY TAGS", keys, placeBetween(first, last)) }),
    );
  });

  protected readonly having: ParserMethod<[], ClauseBody> = this.RULE("having", (): ClauseBody => {
    this.CONSUME(K.HAVING);
    return { kind: "having", condition: this.SUBRULE(this.condition) };
  });

  protected readonly level: ParserMethod<[], number> = this.RULE("level", () => {
    this.CONSUME(K.LEVEL);
    this.CONSUME(Equal);
    return this.SUBRULE(this.count, { ARGS: ["LEVEL", 0] });
  });

  private readonly levels: ParserMethod<[], readonly number[]> = this.RULE("levels", () => {
    const levels = [this.SUBRULE(this.level)];
    this.MANY({
      // Anything but a number is the next entry of GROUP BY.
      GATE: () => !this.syntax.groupsByValues || /^[-+]?[\d.]*$/.test(this.LA(2).image),
      DEF: () => {
        this.CONSUME(Comma);
        levels.push(this.SUBRULE(this.count, { ARGS: ["LEVEL", 0] }));
      },
    });
    return this.ACTION(() => {
      const most = Math.max(...levels);
      if (levels.length > 1 && most > MAX_OF_SEVERAL)
        throw new Fault(
          "SQL_SEMANTIC",
          placeOf(this.LA(0)),
          `in a list of levels, the maximum is ${MAX_OF_SEVERAL}, not ${most}`,
        );
      return [...new Set(levels)].sort((a, b) => a - b);
    });
  });

  private readonly groupByTime: ParserMethod<[], ClauseBody> = this.RULE("groupByTime", () => {
    const time = this.OPTION3(() => this.CONSUME(K.TIME));
    const open = this.CONSUME(OpenRound);
    const range = this.OPTION4(() => this.SUBRULE(this.timeRange));
    const interval = this.SUBRULE(this.duration);
    // The second duration is the offset of GROUP BY time(), and otherwise the step.
    const isClock = range === undefined && !this.isContinuous;
    const second = this.OPTION(() => {
      this.CONSUME2(Comma);
      return this.SUBRULE1(this.duration, { ARGS: [isClock] });
    });
    // Some IoTDB releases allow FILL here.
    const fill = this.OPTION2(() => {
      const first = this.LA(1);
      const body = this.SUBRULE(this.fill);
      return this.ACTION((): Clause => ({ ...body, place: placeBetween(first, this.LA(0)) }));
    });
    const close = this.CONSUME2(CloseRound);
    const levels = this.OPTION1({
      GATE: () => this.#continuesWindows(K.LEVEL),
      DEF: () => {
        this.CONSUME3(Comma);
        return this.SUBRULE(this.levels);
      },
    });
    const tags = this.OPTION5({
      GATE: () => this.#continuesWindows(K.TAGS),
      DEF: () => {
        const comma = this.CONSUME4(Comma);
        const body = this.SUBRULE(this.groupByTags);
        return this.ACTION((): Clause => ({ ...body, place: placeBetween(comma, this.LA(0)) }));
      },
    });
    return this.ACTION((): ClauseBody => {
      const clause = { kind: "groupByTime", levels, others: [fill, tags].filter((one) => one !== undefined) } as const;
      if (!isClock) return { ...clause, groupBy: { ...(range ?? RANGE_OF_RUN), interval, step: second ?? interval } };
      const place = placeBetween(open, close);
      if (time === undefined && second !== undefined)
        refuse(
          place,
          "GROUP BY needs a time range for a step: ([start, end), 1h, 15m). For an offset, write time(1h, 15m)",
        );
      // IoTDB rejects this form outside continuous queries.
      if (time === undefined && this.syntax.schedules !== "own")
        refuse(placeOf(open), "GROUP BY needs a time range here: ([start, end), 1h)");
      return { ...clause, clock: clockOf(interval, second, place, this.options) };
    });
  });

  private readonly timeRange: ParserMethod<[], typeof RANGE_OF_RUN> = this.RULE("timeRange", () => {
    const left = this.OR([{ ALT: () => this.CONSUME(OpenSquare) }, { ALT: () => this.CONSUME(OpenRound) }]);
    const start = this.SUBRULE(this.time);
    this.CONSUME(Comma);
    const end = this.SUBRULE1(this.time);
    const right = this.OR1([{ ALT: () => this.CONSUME(CloseRound) }, { ALT: () => this.CONSUME(CloseSquare) }]);
    this.CONSUME1(Comma);
    return this.ACTION(() => {
      const bounds = left.image + right.image;
      if (bounds === "[)" || bounds === "(]") return { start, end, bounds } as const;
      throw new Fault(
        "SQL_SEMANTIC",
        placeBetween(left, right),
        "the range of GROUP BY must be [start, end) or (start, end]: exactly one end is inclusive",
      );
    });
  });

  protected override restart(): void {
    super.restart();
    this.isContinuous = false;
  }
}
