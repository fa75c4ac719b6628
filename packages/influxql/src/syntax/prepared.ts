/* Spares repeated queries the parser. The parameters of a SELECT are the literals that its WHERE compares with. */

import { hasCode } from "@ringtide/common";
import { kindOfLiteral, type Parameter, type SplitText, StatementCache } from "@ringtide/sql";
import type { Expression, Select, Statement } from "../ast.ts";
import { literalOf, PARENTHESES } from "./expressions.ts";

export class PreparedQueries {
  readonly #cache = new StatementCache<Select>(copyParentheses);

  /** Returns undefined if the text must be parsed. */
  get(text: SplitText): readonly Statement[] | undefined {
    const select = this.#cache.get(text);
    return select && [select];
  }

  /** `statements` must have been parsed without bound parameters. */
  add(text: SplitText, statements: readonly Statement[]): void {
    const [tree] = statements;
    if (statements.length === 1 && tree?.kind === "select" && this.#cache.isRepeated(text))
      this.#cache.put(text, { tree, parameters: parametersIn(tree.where) });
  }
}

function parametersIn(condition: Expression | undefined): readonly Parameter[] {
  if (condition?.kind === "binary") return [...parametersIn(condition.left), ...parametersIn(condition.right)];
  const isLiteral = condition?.kind === "string" || condition?.kind === "integer" || condition?.kind === "duration";
  return isLiteral ? [{ place: condition.place, node: condition, read }] : [];
}

function read(literal: string, offset: number): Expression | undefined {
  const kind = kindOfLiteral(literal);
  const { length } = literal;
  if (kind === "text") return literalOf({ kind: "string", text: literal.slice(1, -1), offset, length });
  try {
    return kind === "date" ? undefined : literalOf({ kind, text: literal, offset, length });
  } catch (error) {
    // The parser then reports the error in its context.
    if (hasCode(error, "SQL_SYNTAX")) return undefined;
    throw error;
  }
}

function copyParentheses(original: object, copy: object): void {
  const count = PARENTHESES.get(original as Expression);
  if (count !== undefined) PARENTHESES.set(copy as Expression, count);
}
