import { type IToken, type ParserMethod, type TokenType, tokenMatcher } from "chevrotain";
import type { PathText, Place, SelectIntoStatement, SelectItem, SelectStatement } from "../ast/ast.ts";
import { buildSelectInto, type WrittenInto, type WrittenTarget } from "../checks/into.ts";
import { selectedOf } from "../checks/items.ts";
import { checkNamedPaths } from "../checks/named-paths.ts";
import { withoutQuotedAliases } from "../checks/quoted-aliases.ts";
import { buildSelect, type Clause } from "../checks/select.ts";
import { checkOuterQuery, withColumnNames } from "../checks/subqueries.ts";
import { splitByTags } from "../checks/tag-conditions.ts";
import { withGroupKeys } from "../checks/value-groups.ts";
import { placeBetween, placeOf, unquote } from "./operand.ts";
import { ResultRules } from "./result-rules.ts";
import {
  CloseRound,
  Comma,
  DoubleQuoted,
  Fault,
  Identifier,
  K,
  OpenRound,
  Operator,
  refuse,
  SingleQuoted,
  Star,
  SuffixPath,
  Word,
} from "./tokens.ts";

/** Tokens, besides operators, that can follow a series in the select list. */
const BEHIND_SERIES: ReadonlySet<TokenType> = new Set([Comma, K.FROM, K.AS, K.INTO]);

const MIXED =
  "conditions on tags choose series, so only AND can join them to conditions on values or time: add parentheses, or use ALIGN BY TAGS, which allows OR";

export const MAX_SUBQUERY_DEPTH = 8;

interface Subquery {
  readonly select: SelectStatement;
  readonly name: string | undefined;
  readonly place: Place;
}

interface From {
  readonly from: readonly PathText[];
  readonly subquery?: Subquery;
}

/** Grammar rules for SELECT. */
export class SelectRules extends ResultRules {
  #subqueryDepth = 0;

  readonly select: ParserMethod<[], SelectStatement | SelectIntoStatement> = this.RULE("select", () => {
    const items: SelectItem[] = [];
    const clauses: Clause[] = [];
    this.CONSUME(K.SELECT);
    const distinct = this.OPTION9({ GATE: () => this.isDistinctKeyword(), DEF: () => this.SUBRULE(this.distinct) });
    const last = this.OPTION({ GATE: () => this.#isLastKeyword(), DEF: () => this.CONSUME(K.LAST) });
    this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => items.push(this.SUBRULE(this.selectItem)) });
    const into = this.OPTION1(() => this.SUBRULE(this.into));
    this.CONSUME(K.FROM);
    const { from, subquery }: From = this.OR([
      { ALT: () => ({ from: this.SUBRULE(this.pathsFromRoot) }) },
      { ALT: () => ({ from: [], subquery: this.SUBRULE(this.subquery) }) },
    ]);
    const condition = this.OPTION2(() => {
      this.CONSUME(K.WHERE);
      return this.SUBRULE(this.conditionWithTags);
    });
    this.MANY(() =>
      this.OR9([
        {
          ALT: () => {
            const keys = this.SUBRULE(this.groupBy);
            this.ACTION(() => {
              for (const key of keys) clauses.push(key, ...(key.kind === "groupByTime" ? key.others : []));
            });
          },
        },
        { ALT: () => void clauses.push(this.SUBRULE(this.clause)) },
      ]),
    );
    return this.ACTION(() => {
      const isByTags = clauses.some(({ kind }) => kind === "alignByTags");
      const { where, tagCondition } =
        condition === undefined || subquery !== undefined
          ? { where: condition, tagCondition: undefined }
          : splitByTags(condition, isByTags ? undefined : MIXED);
      const { syntax } = this;
      const hasAliases =
        syntax.resolvesQuotedNames && last === undefined && items.some(({ alias }) => alias !== undefined);
      const resolved = hasAliases ? clauses.map((clause) => withoutQuotedAliases(clause, items, clauses)) : clauses;
      const written = {
        last: last !== undefined,
        distinct,
        items,
        from,
        where,
        clauses: resolved,
        syntax,
      };
      const parts =
        subquery === undefined ? written : { ...withColumnNames(written, subquery.name), subquery: subquery.select };
      const rows = checkNamedPaths(buildSelect(syntax.groupsByValues ? withGroupKeys(parts) : parts));
      if (subquery !== undefined) checkOuterQuery(rows, subquery.place);
      if (rows.rowMarker !== undefined && (into !== undefined || this.#subqueryDepth > 0))
        refuse(placeOf(this.LA(0)), "ALL AS cannot be used with INTO or in a subquery");
      const select = tagCondition === undefined ? rows : { ...rows, tagCondition };
      return into === undefined ? select : buildSelectInto(select, into, this.syntax);
    });
  });

  private readonly subquery: ParserMethod<[], Subquery> = this.RULE("subquery", () => {
    const open = this.CONSUME(OpenRound);
    this.ACTION(() => {
      if (!this.syntax.hasSubqueries)
        throw new Fault("SQL_SYNTAX", placeOf(open), "expected a path from root but found '('", ["a path from root"]);
      // The windows of all levels must fit together, so a continuous query with a subquery has those of a plain SELECT.
      this.isContinuous = false;
      if (++this.#subqueryDepth > MAX_SUBQUERY_DEPTH)
        refuse(placeOf(open), `subqueries are nested deeper than ${MAX_SUBQUERY_DEPTH} levels`);
    });
    const select = this.SUBRULE(this.select);
    const close = this.CONSUME(CloseRound);
    const name = this.OPTION(() =>
      this.OR([
        { ALT: () => this.CONSUME(Identifier).image },
        {
          ALT: () => {
            this.CONSUME(K.AS);
            return this.SUBRULE(this.alias);
          },
        },
      ]),
    );
    return this.ACTION(() => {
      this.#subqueryDepth--;
      const place = placeBetween(open, close);
      return select.kind === "select" ? { select, name, place } : refuse(place, "a subquery cannot have INTO");
    });
  });

  private readonly into: ParserMethod<[], WrittenInto> = this.RULE("into", () => {
    const targets: WrittenTarget[] = [];
    const first = this.CONSUME(K.INTO);
    this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => targets.push(this.SUBRULE(this.target)) });
    return this.ACTION(() => ({ targets, place: placeBetween(first, this.LA(0)) }));
  });

  private readonly target: ParserMethod<[], WrittenTarget> = this.RULE("target", () => {
    const measurements: IToken[] = [];
    const aligned = this.OPTION(() => this.CONSUME(K.ALIGNED));
    const path = this.SUBRULE(this.targetName);
    this.OPTION1(() => {
      this.CONSUME(OpenRound);
      this.AT_LEAST_ONE_SEP({ SEP: Comma, DEF: () => measurements.push(this.SUBRULE1(this.targetName)) });
      this.CONSUME(CloseRound);
    });
    return { isAligned: aligned !== undefined, path, measurements };
  });

  private readonly targetName: ParserMethod<[], IToken> = this.RULE("targetName", () =>
    this.OR([{ ALT: () => this.CONSUME(Identifier) }, { ALT: () => this.CONSUME(SuffixPath) }]),
  );

  private readonly selectItem: ParserMethod<[], SelectItem> = this.RULE("selectItem", () => {
    this.takesFullPaths = false;
    this.takesTags = true;
    const operand = this.SUBRULE(this.expression);
    this.takesFullPaths = true;
    this.takesTags = false;
    const alias = this.OPTION(() => {
      this.CONSUME(K.AS);
      return this.SUBRULE(this.alias);
    });
    return this.ACTION(() => ({ expression: selectedOf(operand, this.options), alias }));
  });

  private readonly alias: ParserMethod<[], string> = this.RULE("alias", () => {
    const token = this.OR([
      { ALT: () => this.CONSUME(Word) },
      { ALT: () => this.CONSUME(DoubleQuoted) },
      { ALT: () => this.CONSUME(SingleQuoted) },
    ]);
    return this.ACTION(() => {
      const alias = token.tokenType === DoubleQuoted || token.tokenType === SingleQuoted ? unquote(token) : token.image;
      if (alias === "") throw new Fault("SQL_SEMANTIC", placeOf(token), "an alias cannot be empty");
      return alias;
    });
  });

  private readonly clause: ParserMethod<[], Clause> = this.RULE("clause", () => {
    const first = this.LA(1);
    const clause = this.OR([
      { ALT: () => this.SUBRULE(this.having) },
      { ALT: () => this.SUBRULE(this.fill) },
      { ALT: () => this.SUBRULE(this.orderBy) },
      { ALT: () => this.SUBRULE(this.limit) },
      { ALT: () => this.SUBRULE(this.offset) },
      { ALT: () => this.SUBRULE(this.alignBy) },
      { ALT: () => this.SUBRULE(this.columnLimit) },
      { ALT: () => this.SUBRULE(this.columnOffset) },
      { ALT: () => this.SUBRULE(this.disableAlign) },
      { ALT: () => this.SUBRULE(this.withoutNull) },
    ]);
    return this.ACTION(() => ({ ...clause, place: placeBetween(first, this.LA(0)) }));
  });

  protected override restart(): void {
    super.restart();
    this.#subqueryDepth = 0;
  }

  /** False in `SELECT last FROM …`, `SELECT last, …` and `SELECT last + 1`: there, `last` is the name of a series. */
  #isLastKeyword(): boolean {
    const next = this.LA(2).tokenType;
    if (next === Star) return BEHIND_SERIES.has(this.LA(3).tokenType);
    return next !== OpenRound && !BEHIND_SERIES.has(next) && !tokenMatcher(this.LA(2), Operator);
  }
}
