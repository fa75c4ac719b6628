import { type ParserMethod, tokenMatcher } from "chevrotain";
import type { Search } from "../ast/ast.ts";
import { seriesIn } from "../ast/expressions.ts";
import { DATA_TYPES } from "../catalogue/data-types.ts";
import { MaintenanceRules } from "./maintenance-rules.ts";
import { placeBetween, placeOf } from "./operand.ts";
import { CloseRound, Comma, Equal, excerpt, Fault, K, OpenRound, Operator, Prefix, quote, refuse } from "./tokens.ts";

/** Each term is a pass over the names of the series. */
const MAX_TERMS = 32;

/** Grammar rules for the WHERE of SHOW and COUNT. */
export class SearchRules extends MaintenanceRules {
  protected readonly seriesSearch: ParserMethod<[], Search> = this.RULE("seriesSearch", () => {
    this.CONSUME(K.WHERE);
    return this.OR({
      IGNORE_AMBIGUITIES: true,
      DEF: [
        { GATE: () => this.#isAboutTime(), ALT: () => this.SUBRULE(this.timeSearch) },
        {
          ALT: (): Search => {
            this.CONSUME(K.TIMESERIES);
            return this.OR1({
              IGNORE_AMBIGUITIES: true,
              DEF: [
                {
                  GATE: () => this.LA(2).tokenType === K.ALL && this.LA(3).tokenType === OpenRound,
                  ALT: () => this.SUBRULE(this.termsSearch),
                },
                { ALT: () => this.SUBRULE(this.pathSearch) },
              ],
            });
          },
        },
        { ALT: () => this.SUBRULE(this.typeSearch) },
        {
          ALT: (): Search => {
            this.CONSUME(K.TAGS);
            this.CONSUME(OpenRound);
            const key = this.SUBRULE(this.tagText);
            this.CONSUME(CloseRound);
            return this.SUBRULE(this.tagSearch, { ARGS: [key] });
          },
        },
        { ALT: () => this.SUBRULE1(this.tagSearch, { ARGS: [this.SUBRULE1(this.tagText)] }) },
      ],
    });
  });

  protected readonly deviceSearch: ParserMethod<[], Search> = this.RULE("deviceSearch", () => {
    this.CONSUME(K.WHERE);
    return this.OR({
      IGNORE_AMBIGUITIES: true,
      DEF: [
        {
          ALT: (): Search => {
            this.CONSUME(K.DEVICE);
            return this.SUBRULE(this.pathSearch);
          },
        },
        { ALT: () => this.SUBRULE(this.templateSearch) },
        { ALT: () => this.SUBRULE(this.timeSearch) },
      ],
    });
  });

  private readonly pathSearch: ParserMethod<[], Search> = this.RULE("pathSearch", (): Search => {
    this.CONSUME(K.CONTAINS);
    return { kind: "path", part: this.SUBRULE(this.tagText) };
  });

  private readonly termsSearch: ParserMethod<[], Search> = this.RULE("termsSearch", (): Search => {
    const first = this.CONSUME(K.CONTAINS);
    this.CONSUME(K.ALL);
    this.CONSUME(OpenRound);
    const words: string[] = [];
    const tags: (readonly [string, string])[] = [];
    this.AT_LEAST_ONE_SEP({
      SEP: Comma,
      DEF: () => {
        const text = this.SUBRULE(this.tagText);
        const value = this.OPTION(() => {
          this.CONSUME(Equal);
          return this.SUBRULE1(this.tagText);
        });
        if (value === undefined) words.push(text);
        else tags.push([text, value]);
      },
    });
    const last = this.CONSUME(CloseRound);
    return this.ACTION((): Search => {
      if (words.length + tags.length <= MAX_TERMS) return { kind: "terms", words, tags };
      throw new Fault("SQL_SEMANTIC", placeBetween(first, last), `a search takes at most ${MAX_TERMS} words and tags`);
    });
  });

  private readonly tagSearch: ParserMethod<[string], Search> = this.RULE("tagSearch", (key: string): Search => {
    const sign = this.OR([{ ALT: () => this.CONSUME(Equal) }, { ALT: () => this.CONSUME(K.CONTAINS) }]);
    return { kind: "tag", key, value: this.SUBRULE(this.tagText), isPart: sign.tokenType === K.CONTAINS };
  });

  private readonly typeSearch: ParserMethod<[], Search> = this.RULE("typeSearch", () => {
    this.CONSUME(K.DATATYPE);
    this.CONSUME(Equal);
    const name = this.SUBRULE(this.tagText);
    return this.ACTION((): Search => {
      const type = DATA_TYPES.find((one) => one === name.toUpperCase());
      if (type !== undefined) return { kind: "type", type };
      const message = `${quote(name)} is not a data type: use one of ${DATA_TYPES.join(", ")}`;
      return refuse(placeOf(this.LA(0)), message, { rule: "unknownType", quoted: excerpt(name) });
    });
  });

  private readonly templateSearch: ParserMethod<[], Search> = this.RULE("templateSearch", () => {
    this.CONSUME(K.TEMPLATE);
    return this.OR([
      {
        ALT: (): Search => {
          this.CONSUME(K.IS);
          const not = this.OPTION(() => this.CONSUME(K.NOT));
          this.CONSUME(K.NULL);
          return { kind: "template", name: undefined, negated: not !== undefined };
        },
      },
      {
        ALT: (): Search => {
          const sign = this.CONSUME(Operator);
          const name = this.SUBRULE(this.tagText);
          const negated = sign.tokenType !== Equal;
          this.ACTION(() => {
            if (negated && sign.image !== "!=" && sign.image !== "<>")
              throw new Fault("SQL_SYNTAX", placeOf(sign), "TEMPLATE takes =, !=, IS NULL or IS NOT NULL");
          });
          return { kind: "template", name, negated };
        },
      },
    ]);
  });

  private readonly timeSearch: ParserMethod<[], Search> = this.RULE("timeSearch", () => {
    const first = this.LA(1);
    const condition = this.SUBRULE(this.condition);
    return this.ACTION((): Search => {
      if (seriesIn(condition).length === 0) return { kind: "time", condition };
      const message = "SHOW and COUNT can filter by schema or by time, but not by value";
      throw new Fault("SQL_SEMANTIC", placeBetween(first, this.LA(0)), message);
    });
  });

  /** Distinguishes a time condition from a tag condition. A tag named `time` needs TAGS(time). */
  #isAboutTime(): boolean {
    const [first, second, third] = [this.LA(1), this.LA(2), this.LA(3)];
    const isTime = ({ tokenType }: typeof first) => tokenType === K.TIME || tokenType === K.TIMESTAMP;
    if (isTime(first) || first.tokenType === OpenRound || tokenMatcher(first, Prefix)) return true;
    return first.tokenType === K.NOW
      ? second.tokenType === OpenRound
      : second.tokenType !== Equal && isTime(third) && tokenMatcher(second, Operator);
  }
}
