import type { ParserMethod } from "chevrotain";
import type { Expression, Statement, TimeExpression } from "../ast/ast.ts";
import { nameOf } from "../checks/access.ts";
import { buildAlert, checkedCondition, fixedTicks, type WrittenLabel } from "../checks/alerts.ts";
import type { WrittenSpan } from "../checks/continuous.ts";
import { splitByTags } from "../checks/tag-conditions.ts";
import { checkTagKeys } from "../checks/tag-groups.ts";
import { ContinuousRules } from "./continuous-rules.ts";
import { placeBetween, placeOf } from "./operand.ts";
import { CloseRound, Comma, Equal, K, OpenRound, refuse } from "./tokens.ts";

const WHERE_USAGE =
  "the WHERE of an alert tests only tags, as in TAGS(kind) != 'spare': put conditions on values or hour(now()) after WHEN";

/** Grammar rules for alerts. */
export class AlertRules extends ContinuousRules {
  protected readonly createAlert: ParserMethod<[], Statement> = this.RULE("createAlert", () => {
    const replace = this.OPTION4(() => {
      this.CONSUME(K.OR);
      return this.CONSUME(K.REPLACE);
    });
    this.CONSUME(K.ALERT);
    const name = this.SUBRULE(this.accessName);
    this.CONSUME(K.ON);
    const paths = this.SUBRULE(this.pathsFromRoot);
    const tagCondition = this.OPTION6(() => this.SUBRULE(this.alertWhere));
    const tagKeys = this.OPTION(() => this.SUBRULE(this.alertTags));
    this.CONSUME(K.WHEN);
    const when = this.SUBRULE(this.alertCondition);
    const forAfterWhen = this.OPTION7(() => this.SUBRULE(this.alertFor));
    const until = this.OPTION1(() => {
      this.CONSUME(K.UNTIL);
      return this.SUBRULE1(this.alertCondition);
    });
    this.ACTION(() => {
      // The general syntax error would suggest OR.
      if (until !== undefined && this.LA(1).tokenType === K.FOR)
        refuse(placeOf(this.LA(1)), "FOR applies to WHEN, not to UNTIL: write it before UNTIL or after OVER");
    });
    this.CONSUME(K.OVER);
    const over = this.SUBRULE(this.span);
    const forAfterOver = this.OPTION8(() => this.SUBRULE1(this.alertFor));
    const every = this.OPTION2(() => {
      this.CONSUME(K.EVERY);
      return this.SUBRULE1(this.span);
    });
    const forAfterEvery = this.OPTION9(() => this.SUBRULE2(this.alertFor));
    const forSpans = [forAfterWhen, forAfterOver, forAfterEvery].filter((span) => span !== undefined);
    const labels: WrittenLabel[] = [];
    this.OPTION3(() => {
      this.CONSUME(K.LABELS);
      this.CONSUME(OpenRound);
      this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => labels.push(this.SUBRULE(this.alertLabel)) });
      this.CONSUME(CloseRound);
    });
    const receiver = this.OPTION5(() => {
      this.CONSUME(K.NOTIFY);
      return this.SUBRULE1(this.accessName);
    });
    return this.ACTION(() =>
      buildAlert(
        {
          name,
          paths,
          tagCondition,
          tagKeys,
          when,
          until,
          over,
          forSpans,
          every,
          labels,
          receiver,
          orReplace: replace !== undefined,
        },
        this.options,
      ),
    );
  });

  private readonly alertWhere: ParserMethod<[], Expression> = this.RULE("alertWhere", () => {
    const first = this.CONSUME(K.WHERE);
    const written = this.SUBRULE(this.conditionWithTags);
    return this.ACTION(() => {
      const { where, tagCondition } = splitByTags(written, WHERE_USAGE);
      if (where === undefined && tagCondition !== undefined) return tagCondition;
      return refuse(placeBetween(first, this.LA(0)), WHERE_USAGE);
    });
  });

  private readonly alertFor: ParserMethod<[], WrittenSpan> = this.RULE("alertFor", () => {
    this.CONSUME(K.FOR);
    return this.SUBRULE(this.span);
  });

  private readonly alertTags: ParserMethod<[], readonly string[]> = this.RULE("alertTags", () => {
    const keys: string[] = [];
    const first = this.CONSUME(K.BY);
    this.CONSUME(K.TAGS);
    this.CONSUME(OpenRound);
    this.MANY_SEP({ SEP: Comma, DEF: () => keys.push(this.SUBRULE(this.tagText)) });
    const last = this.CONSUME(CloseRound);
    return this.ACTION(() => {
      const place = placeBetween(first, last);
      if (keys.includes("*")) refuse(place, "BY TAGS takes keys, not *: omit it to watch each device");
      return checkTagKeys("BY TAGS", keys, place);
    });
  });

  private readonly alertCondition: ParserMethod<[], Expression> = this.RULE("alertCondition", () => {
    const first = this.LA(1);
    const condition = this.SUBRULE(this.condition);
    return this.ACTION(() => checkedCondition(condition, placeBetween(first, this.LA(0))));
  });

  private readonly alertLabel: ParserMethod<[], WrittenLabel> = this.RULE("alertLabel", () => {
    const name = this.SUBRULE(this.accessName);
    this.CONSUME(Equal);
    const value = this.SUBRULE(this.tagText);
    return this.ACTION(() => ({ name: nameOf(name), value, place: placeBetween(name, this.LA(0)) }));
  });

  protected readonly dropAlert: ParserMethod<[], Statement> = this.RULE("dropAlert", () => {
    this.CONSUME(K.ALERT);
    const name = this.SUBRULE(this.accessName);
    return this.ACTION((): Statement => ({ kind: "dropAlert", name: nameOf(name) }));
  });

  protected readonly pauseAlert: ParserMethod<[], Statement> = this.RULE("pauseAlert", () => {
    this.CONSUME(K.PAUSE);
    this.CONSUME(K.ALERT);
    const name = this.SUBRULE(this.accessName);
    const instance = this.OPTION(() => this.SUBRULE(this.alertInstance));
    const until: TimeExpression = this.OR([
      {
        ALT: () => {
          this.CONSUME(K.UNTIL);
          return this.SUBRULE(this.time);
        },
      },
      {
        ALT: () => {
          this.CONSUME(K.FOR);
          const span = this.SUBRULE(this.span);
          return this.ACTION((): TimeExpression => ({ kind: "now", offset: fixedTicks(span) }));
        },
      },
    ]);
    return this.ACTION((): Statement => ({ kind: "pauseAlert", name: nameOf(name), instance, until }));
  });

  protected readonly resumeAlert: ParserMethod<[], Statement> = this.RULE("resumeAlert", () => {
    this.CONSUME(K.RESUME);
    this.CONSUME(K.ALERT);
    const name = this.SUBRULE(this.accessName);
    const instance = this.OPTION(() => this.SUBRULE(this.alertInstance));
    return this.ACTION((): Statement => ({ kind: "resumeAlert", name: nameOf(name), instance }));
  });

  private readonly alertInstance: ParserMethod<[], string> = this.RULE("alertInstance", () => {
    this.CONSUME(K.INSTANCE);
    return this.SUBRULE(this.tagText);
  });

  protected readonly testAlert: ParserMethod<[], Statement> = this.RULE("testAlert", () => {
    this.CONSUME(K.TEST);
    this.CONSUME(K.ALERT);
    const name = this.SUBRULE(this.accessName);
    return this.ACTION((): Statement => ({ kind: "testAlert", name: nameOf(name) }));
  });

  protected readonly showAlertHistory: ParserMethod<[], Statement> = this.RULE("showAlertHistory", () => {
    this.CONSUME(K.ALERT);
    this.CONSUME(K.HISTORY);
    const name = this.OPTION({
      GATE: () => this.LA(1).tokenType !== K.LIMIT,
      DEF: () => this.SUBRULE(this.accessName),
    });
    const limit = this.OPTION1(() => this.SUBRULE(this.limit));
    return this.ACTION(
      (): Statement => ({ kind: "showAlertHistory", name: name && nameOf(name), limit: limit?.count }),
    );
  });

  protected readonly showAlerts: ParserMethod<[], Statement> = this.RULE("showAlerts", (): Statement => {
    const state = this.OPTION(() =>
      this.OR([{ ALT: () => this.CONSUME(K.FIRING) }, { ALT: () => this.CONSUME(K.PENDING) }]),
    );
    this.CONSUME(K.ALERTS);
    if (state === undefined) return { kind: "showAlerts" };
    return { kind: state.tokenType === K.FIRING ? "showFiringAlerts" : "showPendingAlerts" };
  });
}
