import type { IToken, ParserMethod } from "chevrotain";
import type { Statement } from "../ast/ast.ts";
import { nameOf } from "../checks/access.ts";
import { buildContinuousQuery, buildLocalTimeQuery, type Resample, type WrittenSpan } from "../checks/continuous.ts";
import { AccessRules } from "./access-rules.ts";
import { placeBetween, placeOf } from "./operand.ts";
import { Comma, Fault, K } from "./tokens.ts";

/** Grammar rules for continuous queries. */
export class ContinuousRules extends AccessRules {
  protected readonly reassignOwned: ParserMethod<[], Statement> = this.RULE("reassignOwned", () => {
    this.CONSUME(K.REASSIGN);
    this.CONSUME(K.OWNED);
    this.CONSUME(K.BY);
    const from = this.SUBRULE(this.accessName);
    this.CONSUME(K.TO);
    const to = this.SUBRULE1(this.accessName);
    return this.ACTION((): Statement => ({ kind: "reassignOwned", from: nameOf(from), to: nameOf(to) }));
  });

  protected readonly newContinuousQuery: ParserMethod<[], Statement> = this.RULE("newContinuousQuery", () => {
    const name = this.SUBRULE(this.continuousName);
    const resample = this.OPTION(() => this.SUBRULE(this.resample));
    const policy = this.OPTION1(() => {
      this.CONSUME(K.TIMEOUT);
      this.CONSUME(K.POLICY);
      return this.OR([{ ALT: () => this.CONSUME(K.BLOCKED) }, { ALT: () => this.CONSUME(K.DISCARD) }]);
    });
    const local = this.OPTION2(() => {
      const first = this.CONSUME(K.WITH);
      this.CONSUME(K.LOCAL);
      this.CONSUME(K.TIME);
      this.ACTION(() => {
        if (!this.syntax.hasLocalTime)
          throw new Fault("SQL_SYNTAX", placeOf(first), "WITH LOCAL TIME is not available to IoTDB clients");
      });
      return first;
    });
    const begin = this.CONSUME(K.BEGIN);
    this.isContinuous = local === undefined;
    const body = this.SUBRULE(this.select);
    this.isContinuous = false;
    this.CONSUME(K.END);
    return this.ACTION(() => {
      const written = { name, resample: resample ?? {}, discards: policy?.tokenType === K.DISCARD, body };
      const tokens = this.input.slice(this.input.indexOf(begin) + 1);
      const { subquery } = body.kind === "select" ? body : body.select;
      const build = (local ?? subquery) === undefined ? buildContinuousQuery : buildLocalTimeQuery;
      return build({ ...written, tokens, place: placeOf(begin) }, this.options);
    });
  });

  protected readonly oldContinuousQuery: ParserMethod<[], Statement> = this.RULE("oldContinuousQuery", () => {
    const name = this.SUBRULE(this.continuousName);
    return this.ACTION((): Statement => ({ kind: "dropContinuousQuery", name: nameOf(name) }));
  });

  protected readonly refreshContinuousQuery: ParserMethod<[], Statement> = this.RULE("refreshContinuousQuery", () => {
    this.CONSUME(K.REFRESH);
    const name = this.SUBRULE(this.continuousName);
    this.CONSUME(K.FROM);
    const from = this.SUBRULE(this.time);
    this.CONSUME(K.TO);
    const to = this.SUBRULE1(this.time);
    return this.ACTION((): Statement => ({ kind: "refreshContinuousQuery", name: nameOf(name), from, to }));
  });

  protected readonly alterContinuousQuery: ParserMethod<[], Statement> = this.RULE("alterContinuousQuery", () => {
    this.CONSUME(K.ALTER);
    const name = this.SUBRULE(this.continuousName);
    const word = this.OR([{ ALT: () => this.CONSUME(K.WITH) }, { ALT: () => this.CONSUME(K.WITHOUT) }]);
    this.CONSUME(K.REPAIR);
    return this.ACTION(
      (): Statement => ({ kind: "alterContinuousQuery", name: nameOf(name), repairs: word.tokenType === K.WITH }),
    );
  });

  private readonly continuousName: ParserMethod<[], IToken> = this.RULE("continuousName", () => {
    this.OR([
      { ALT: () => this.CONSUME(K.CQ) },
      {
        ALT: () => {
          this.CONSUME(K.CONTINUOUS);
          return this.CONSUME(K.QUERY);
        },
      },
    ]);
    return this.SUBRULE(this.accessName);
  });

  /** IoTDB 0.13 has FOR before BOUNDARY. Later releases have RANGE after it. */
  private readonly resample: ParserMethod<[], Resample> = this.RULE("resample", () => {
    this.CONSUME(K.RESAMPLE);
    const every = this.OPTION(() => {
      this.CONSUME(K.EVERY);
      return this.SUBRULE(this.span);
    });
    const length = this.OPTION1(() => {
      this.CONSUME(K.FOR);
      return this.SUBRULE1(this.span);
    });
    const boundary = this.OPTION2(() => {
      this.CONSUME(K.BOUNDARY);
      return this.SUBRULE(this.time);
    });
    const range = this.OPTION3(() => {
      this.CONSUME(K.RANGE);
      const start = this.SUBRULE2(this.span);
      const end = this.OPTION4(() => {
        this.CONSUME(Comma);
        return this.SUBRULE3(this.span);
      });
      return { start, end };
    });
    return { every, length, boundary, range };
  });

  protected readonly span: ParserMethod<[], WrittenSpan> = this.RULE("span", () => {
    const first = this.LA(1);
    const duration = this.SUBRULE(this.duration);
    return this.ACTION(() => ({ duration, text: first.image, place: placeBetween(first, this.LA(0)) }));
  });
}
