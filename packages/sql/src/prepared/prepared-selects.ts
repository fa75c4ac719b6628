/* The parameters of a SELECT: the times and tag values of its WHERE, and the range of its GROUP BY. */

import { RingtideError } from "@ringtide/common";
import { createTokenInstance, type IToken, type TokenType } from "chevrotain";
import type { ParsedStatement, ParseOptions, Place, SelectStatement } from "../ast/ast.ts";
import { callsIn } from "../ast/expressions.ts";
import { timeComparedBy } from "../checks/conditions.ts";
import { hasEmptyRange } from "../checks/select.ts";
import { tagValueOf } from "../checks/tag-conditions.ts";
import { type Operand, operandAt, timeOf } from "../grammar/operand.ts";
import { DateTime, Fault, Integer, SingleQuoted } from "../grammar/tokens.ts";
import { parse } from "../parse.ts";
import { kindOfLiteral, type LiteralKind, type Parameter, type SplitText, StatementCache } from "./statement-cache.ts";

type LiteralUse = Parameters<NonNullable<ParseOptions["onLiteral"]>>[0];

/** The functions with which the parser has read the literal. */
const READERS: Readonly<Record<LiteralUse, (operand: Operand, options: ParseOptions) => object>> = {
  "compared time": timeComparedBy,
  time: timeOf,
  "tag value": tagValueOf,
};

const TOKEN_TYPES: Readonly<Partial<Record<LiteralKind, TokenType>>> = {
  text: SingleQuoted,
  date: DateTime,
  integer: Integer,
};

/** Parses statements, and spares repeated ones the parser. The scope of a text must determine the options. */
export class PreparedSelects {
  readonly #cache = new StatementCache<SelectStatement>();

  /** Returns undefined if the text must be parsed, also if the parser would refuse or doubt one of its literals. */
  get(text: SplitText): SelectStatement | undefined {
    const select = this.#cache.get(text);
    return select?.groupBy !== undefined && hasEmptyRange(select.groupBy) ? undefined : select;
  }

  /** Like `parse`. */
  parse(text: SplitText, options: ParseOptions): ParsedStatement {
    const sql = text.parts.join("");
    if (!this.#cache.isRepeated(text)) return parse(sql, options);
    const literals: Parameter[] = [];
    const onLiteral = (use: LiteralUse, place: Place, node: object): void =>
      void literals.push({ place, node, read: readerOf(use, options) });
    const tree = parse(sql, { ...options, onLiteral });
    if (tree.kind !== "select" || tree.ambiguity !== undefined || tree.doubtfulTime !== undefined) return tree;
    const replaceable = replaceableIn(tree);
    this.#cache.put(text, { tree, parameters: literals.filter(({ node }) => replaceable.has(node)) });
    return tree;
  }
}

/** Elsewhere, the parser compares expressions with each other, so their constants can change the tree. */
function replaceableIn({ where, tagCondition, groupBy }: SelectStatement): ReadonlySet<unknown> {
  const inputs = [where, tagCondition].flatMap((part) => (part ? callsIn(part) : [])).flatMap((call) => call.inputs);
  const constants = inputs.flatMap((input) => (input.kind === "constant" ? input.value : []));
  return new Set([...constants, groupBy?.start, groupBy?.end]);
}

function readerOf(use: LiteralUse, options: ParseOptions): Parameter["read"] {
  const strict = { ...options, onDoubtfulTime: refuseDoubt };
  return (literal, offset) => {
    const type = TOKEN_TYPES[kindOfLiteral(literal)];
    try {
      return type && READERS[use](operandAt(tokenOf(literal, type, offset)), strict);
    } catch (error) {
      // The parser then reports the error in its context.
      if (error instanceof Fault || error instanceof RingtideError) return undefined;
      throw error;
    }
  };
}

function refuseDoubt(message: string, place: Place): never {
  throw new Fault("SQL_SEMANTIC", place, message);
}

function tokenOf(image: string, type: TokenType, offset: number): IToken {
  return createTokenInstance(type, image, offset, offset + image.length - 1, 0, 0, 0, 0);
}
