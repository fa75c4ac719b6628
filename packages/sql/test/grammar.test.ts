import { expect, test } from "vitest";
import { Grammar } from "../src/grammar/grammar.ts";
import { K } from "../src/grammar/tokens.ts";
import { ValueRules } from "../src/grammar/value-rules.ts";

test("the grammar has no ambiguous rules", () => {
  expect(() => new Grammar(false)).not.toThrow();
});

class Ambiguous extends ValueRules {
  constructor(skipValidations: boolean) {
    super(skipValidations);
    this.performSelfAnalysis();
  }

  readonly twice = this.RULE("twice", () => {
    this.OR([{ ALT: () => this.CONSUME1(K.SELECT) }, { ALT: () => this.CONSUME2(K.SELECT) }]);
  });
}

test("an ambiguous rule would be found", () => {
  expect(() => new Ambiguous(false)).toThrow("Ambiguous Alternatives");
});
