import type { ParserMethod } from "chevrotain";
import type { Expression, OrderItem, WithoutNull } from "../ast/ast.ts";
import { selectedOf } from "../checks/items.ts";
import type { ClauseBody, CountClause } from "../checks/select.ts";
import { checkTagKeys } from "../checks/tag-groups.ts";
import { GroupingRules } from "./grouping-rules.ts";
import { placeBetween, placeOf } from "./operand.ts";
import { CloseRound, Comma, Fault, Identifier, K, OpenRound, refuse } from "./tokens.ts";

type NamedColumn = WithoutNull["columns"][number];

/** Grammar rules for the clauses that filter, order and align a result. */
export class ResultRules extends GroupingRules {
  protected readonly orderBy: ParserMethod<[], ClauseBody> = this.RULE("orderBy", (): ClauseBody => {
    const items: OrderItem[] = [];
    this.CONSUME(K.ORDER);
    this.CONSUME(K.BY);
    this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => items.push(this.SUBRULE(this.orderItem)) });
    return { kind: "orderBy", items };
  });

  private readonly orderItem: ParserMethod<[], OrderItem> = this.RULE("orderItem", () => {
    const column = this.SUBRULE(this.namedColumn);
    const order = this.OPTION(() => this.OR([{ ALT: () => this.CONSUME(K.ASC) }, { ALT: () => this.CONSUME(K.DESC) }]));
    const nulls = this.OPTION1(() => {
      this.CONSUME(K.NULLS);
      return this.OR1([{ ALT: () => this.CONSUME(K.FIRST) }, { ALT: () => this.CONSUME(K.LAST) }]);
    });
    return { ...column, descending: order?.tokenType === K.DESC, nullsFirst: nulls?.tokenType === K.FIRST };
  });

  /** A result column, named by its expression or its alias. */
  private readonly namedColumn: ParserMethod<[], NamedColumn> = this.RULE("namedColumn", () => {
    const operand = this.SUBRULE(this.expression);
    return this.ACTION((): NamedColumn => {
      const isTime = operand.kind === "series" && operand.isTime;
      const expression: Expression = isTime ? { kind: "time" } : selectedOf(operand, this.options);
      return { expression, place: operand.place };
    });
  });

  protected readonly withoutNull: ParserMethod<[], ClauseBody> = this.RULE("withoutNull", (): ClauseBody => {
    const columns: NamedColumn[] = [];
    this.CONSUME(K.WITHOUT);
    this.CONSUME(K.NULL);
    const quantifier = this.OR([{ ALT: () => this.CONSUME(K.ANY) }, { ALT: () => this.CONSUME(K.ALL) }]);
    this.OPTION(() => {
      this.CONSUME(OpenRound);
      this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => columns.push(this.SUBRULE(this.namedColumn)) });
      this.CONSUME(CloseRound);
    });
    return { kind: "withoutNull", quantifier: quantifier.tokenType === K.ANY ? "any" : "all", columns };
  });

  readonly limit: ParserMethod<[], CountClause<"limit">> = this.RULE("limit", (): CountClause<"limit"> => {
    this.CONSUME(K.LIMIT);
    return { kind: "limit", count: this.SUBRULE(this.count, { ARGS: ["LIMIT", 1] }) };
  });

  readonly offset: ParserMethod<[], CountClause<"offset">> = this.RULE("offset", (): CountClause<"offset"> => {
    this.CONSUME(K.OFFSET);
    return { kind: "offset", count: this.SUBRULE(this.count, { ARGS: ["OFFSET", 0] }) };
  });

  protected readonly columnLimit: ParserMethod<[], ClauseBody> = this.RULE("columnLimit", (): ClauseBody => {
    this.CONSUME(K.SLIMIT);
    return { kind: "columnLimit", count: this.SUBRULE(this.count, { ARGS: ["SLIMIT", 1] }) };
  });

  protected readonly columnOffset: ParserMethod<[], ClauseBody> = this.RULE("columnOffset", (): ClauseBody => {
    this.CONSUME(K.SOFFSET);
    return { kind: "columnOffset", count: this.SUBRULE(this.count, { ARGS: ["SOFFSET", 0] }) };
  });

  protected readonly alignBy: ParserMethod<[], ClauseBody> = this.RULE("alignBy", (): ClauseBody => {
    this.CONSUME(K.ALIGN);
    this.CONSUME(K.BY);
    return this.OR([
      {
        ALT: (): ClauseBody => {
          const by = this.OR1([{ ALT: () => this.CONSUME(K.DEVICE) }, { ALT: () => this.CONSUME(K.TIME) }]);
          const rowMarker = this.OPTION({
            GATE: () => by.tokenType === K.DEVICE && !this.isContinuous,
            DEF: () => {
              this.CONSUME(K.ALL);
              this.CONSUME(K.AS);
              return this.CONSUME(Identifier).image;
            },
          });
          return by.tokenType === K.DEVICE ? { kind: "alignByDevice", rowMarker } : { kind: "alignByTime" };
        },
      },
      { ALT: () => this.SUBRULE(this.alignByTags) },
    ]);
  });

  private readonly alignByTags: ParserMethod<[], ClauseBody> = this.RULE("alignByTags", () => {
    const keys: string[] = [];
    const first = this.CONSUME(K.TAGS);
    this.CONSUME(OpenRound);
    this.MANY_SEP({
      SEP: Comma,
      DEF: () => {
        keys.push(this.SUBRULE(this.tagText));
        this.ACTION(() => {
          if (this.LA(0).image === "*")
            refuse(placeOf(this.LA(0)), "ALIGN BY TAGS takes keys, not *: list them, or use ALIGN BY DEVICE");
        });
      },
    });
    const last = this.CONSUME(CloseRound);
    return this.ACTION(
      (): ClauseBody => ({ kind: "alignByTags", keys: checkTagKeys("ALIGN BY TAGS", keys, placeBetween(first, last)) }),
    );
  });

  protected readonly disableAlign: ParserMethod<[], ClauseBody> = this.RULE("disableAlign", (): ClauseBody => {
    const token = this.CONSUME(K.DISABLE);
    this.CONSUME(K.ALIGN);
    return this.ACTION((): ClauseBody => {
      if (this.syntax.hasDisableAlign) return { kind: "disableAlign" };
      throw new Fault(
        "UNSUPPORTED",
        placeBetween(token, this.LA(0)),
        "DISABLE ALIGN is not supported here: query each series separately, or skip the null values",
      );
    });
  });
}
