import type { ParserMethod } from "chevrotain";
import type { FillItem, Place } from "../ast/ast.ts";
import type { TypeName } from "../catalogue/data-types.ts";
import type { ClauseBody } from "../checks/select.ts";
import { ExpressionRules } from "./expression-rules.ts";
import { literalOf, placeBetween } from "./operand.ts";
import { CloseRound, CloseSquare, Comma, Fault, K, OpenRound, OpenSquare } from "./tokens.ts";

type FillMethod = Omit<FillItem, "type">;

/** Grammar rules for FILL. */
export class FillRules extends ExpressionRules {
  protected readonly fill: ParserMethod<[], ClauseBody> = this.RULE("fill", (): ClauseBody => {
    const items: { item: FillItem; place: Place }[] = [];
    this.CONSUME(K.FILL);
    const open = this.CONSUME(OpenRound);
    this.OR([
      { ALT: () => this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => items.push(this.SUBRULE(this.fillItem)) }) },
      {
        ALT: () => {
          const method = this.SUBRULE(this.method);
          this.ACTION(() => items.push({ item: { type: "ALL", ...method }, place: placeBetween(open, this.LA(0)) }));
        },
      },
    ]);
    this.CONSUME(CloseRound);
    return { kind: "fill", items };
  });

  private readonly fillItem: ParserMethod<[], { item: FillItem; place: Place }> = this.RULE("fillItem", () => {
    const first = this.LA(1);
    const type = this.OR([
      { ALT: () => this.SUBRULE(this.dataType) },
      {
        ALT: (): "ALL" => {
          this.CONSUME(K.ALL);
          return "ALL";
        },
      },
    ]);
    this.CONSUME(OpenSquare);
    const method = this.SUBRULE(this.method);
    this.CONSUME(CloseSquare);
    return this.ACTION(() => ({ item: { type, ...method }, place: placeBetween(first, this.LA(0)) }));
  });

  private readonly method: ParserMethod<[], FillMethod> = this.RULE("method", () =>
    this.OR([
      { ALT: () => this.SUBRULE(this.previous) },
      { ALT: () => this.SUBRULE(this.linear) },
      { ALT: () => this.SUBRULE(this.fillValue) },
    ]),
  );

  private readonly fillValue: ParserMethod<[], FillMethod> = this.RULE("fillValue", () => {
    const operand = this.SUBRULE(this.value);
    return this.ACTION((): FillMethod => {
      const value = literalOf(operand, this.options);
      if (value.kind === "null")
        throw new Fault(
          "SQL_SEMANTIC",
          operand.place,
          "FILL needs a value, not NULL: without FILL, missing values stay null",
        );
      // A TEXT column is filled with the number as it was typed.
      const typed = operand.kind === "integer" || operand.kind === "decimal" ? { text: operand.text } : {};
      return { method: "value", before: undefined, after: undefined, value: { ...value, ...typed } };
    });
  });

  private readonly previous: ParserMethod<[], FillMethod> = this.RULE("previous", (): FillMethod => {
    const method = this.OR([{ ALT: () => this.CONSUME(K.PREVIOUS) }, { ALT: () => this.CONSUME(K.PREVIOUSUNTILLAST) }]);
    const before = this.OPTION(() => {
      this.CONSUME(Comma);
      return this.SUBRULE(this.duration);
    });
    return { method: method.tokenType === K.PREVIOUS ? "previous" : "untilLast", before, after: undefined };
  });

  private readonly linear: ParserMethod<[], FillMethod> = this.RULE("linear", (): FillMethod => {
    this.CONSUME(K.LINEAR);
    const range = this.OPTION(() => {
      this.CONSUME(Comma);
      const before = this.SUBRULE(this.duration);
      this.CONSUME1(Comma);
      return { before, after: this.SUBRULE1(this.duration) };
    });
    return { method: "linear", before: range?.before, after: range?.after };
  });

  readonly dataType: ParserMethod<[], TypeName> = this.RULE("dataType", () => {
    const token = this.OR([
      { ALT: () => this.CONSUME(K.BOOLEAN) },
      { ALT: () => this.CONSUME(K.INT32) },
      { ALT: () => this.CONSUME(K.INT64) },
      { ALT: () => this.CONSUME(K.FLOAT) },
      { ALT: () => this.CONSUME(K.DOUBLE) },
      { ALT: () => this.CONSUME(K.TEXT) },
      { ALT: () => this.CONSUME(K.STRING) },
      { ALT: () => this.CONSUME(K.DATE) },
      { ALT: () => this.CONSUME(K.TIMESTAMP) },
      { ALT: () => this.CONSUME(K.BLOB) },
    ]);
    return this.ACTION(() => token.tokenType.name as TypeName);
  });
}
