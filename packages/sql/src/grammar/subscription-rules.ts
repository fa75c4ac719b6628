import type { IToken, ParserMethod } from "chevrotain";
import type { Statement } from "../ast/ast.ts";
import { nameOf } from "../checks/access.ts";
import { AlertRules } from "./alert-rules.ts";
import { placeOf } from "./operand.ts";
import { K, refuse } from "./tokens.ts";

/** A name is part of a URL, where it should need no escapes. */
const NAME = /^[\w-]{1,64}$/;

/** Grammar rules for subscriptions. */
export class SubscriptionRules extends AlertRules {
  protected readonly createSubscription: ParserMethod<[], Statement> = this.RULE("createSubscription", () => {
    this.CONSUME(K.SUBSCRIPTION);
    const name = this.SUBRULE(this.accessName);
    this.CONSUME(K.ON);
    const path = this.SUBRULE(this.pathFromRoot);
    const from = this.OPTION(() => {
      this.CONSUME(K.FROM);
      return this.OR([{ ALT: () => this.CONSUME(K.NOW) }, { ALT: () => this.CONSUME(K.START) }]);
    });
    return this.ACTION(
      (): Statement => ({
        kind: "createSubscription",
        name: newName(name),
        path,
        isFromStart: from?.tokenType === K.START,
      }),
    );
  });

  protected readonly dropSubscription: ParserMethod<[], Statement> = this.RULE("dropSubscription", () => {
    this.CONSUME(K.SUBSCRIPTION);
    const name = this.SUBRULE(this.accessName);
    return this.ACTION((): Statement => ({ kind: "dropSubscription", name: nameOf(name) }));
  });

  protected readonly showSubscriptions: ParserMethod<[], Statement> = this.RULE("showSubscriptions", (): Statement => {
    this.CONSUME(K.SUBSCRIPTIONS);
    return { kind: "showSubscriptions" };
  });
}

function newName(token: IToken): string {
  const name = nameOf(token);
  if (!NAME.test(name))
    refuse(placeOf(token), "the name of a subscription must have 1 to 64 of the characters A-Z, a-z, 0-9, _ and -");
  return name;
}
